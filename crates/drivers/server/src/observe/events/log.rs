//! The history, and the queue in front of it.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use ottla_access::quota::TokenBucket;
use ottla_engine::config::NodeConfig;
use ottla_engine::metadata::MetadataEventKind;
use ottla_engine::{Event, EventKind, Mono, Now};
use ottla_timeline::{Category, History, Query, Record, RecordKey};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;

use super::{convert, file};
use crate::driver::wall;

/// The sustained rate of each category's events, which bounds the work that a flood can cause.
const EVENTS_PER_SECOND: f64 = 100.0;
/// A failover of this many seconds' worth of events is kept whole.
const BURST_SECONDS: f64 = 50.0;
/// The estimated memory of a queued event, without its text.
const EVENT_BYTES: usize = 256;

/// The events of this node, and its copies of other nodes' events.
#[derive(Debug)]
pub(crate) struct EventLog {
    node: i32,
    max_bytes: usize,
    path: PathBuf,
    queue: Mutex<Queue>,
    /// Read from the file on first use, so that it does not delay the start.
    history: OnceLock<Mutex<History>>,
    changed: watch::Sender<()>,
    next_seq: AtomicU64,
    dropped: AtomicU64,
}

#[derive(Debug, Default)]
struct Queue {
    entries: Vec<Queued>,
    limits: [Limit; Category::ALL.len()],
}

#[derive(Debug)]
enum Queued {
    Event(Box<Event>),
    Record(Box<Record>),
}

#[derive(Debug, Default)]
struct Limit {
    rate: TokenBucket,
    queued_bytes: usize,
    dropped: u64,
}

impl EventLog {
    pub(crate) fn new(config: &NodeConfig) -> Arc<Self> {
        Arc::new(Self {
            node: config.node_id.get(),
            max_bytes: config.memory.event_history_bytes.try_into().unwrap_or(usize::MAX),
            path: Path::new(&config.metadata_log_dir).join("ottla.events"),
            queue: Mutex::default(),
            history: OnceLock::new(),
            changed: watch::Sender::new(()),
            next_seq: AtomicU64::new(0),
            dropped: AtomicU64::new(0),
        })
    }

    pub(crate) const fn is_enabled(&self) -> bool {
        self.max_bytes > 0
    }

    /// Returns the number of events that were dropped since startup.
    pub(crate) fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }

    /// Queues an event of the engine, if it belongs in the history. Does not block.
    pub(crate) fn observe(&self, event: &Event) {
        if convert::is_notable(event) {
            let entry = || Some((convert::text_bytes(event)?, Queued::Event(Box::new(event.clone()))));
            self.push(Category::of(event.kind.name()), event.at, entry);
        } else if let EventKind::Metadata(
            MetadataEventKind::BrokerFenced { .. } | MetadataEventKind::BrokerUnfenced { .. },
        ) = event.kind
        {
            // Another broker may have to keep the copies.
            self.changed.send_replace(());
        }
    }

    /// Queues an event that the engine does not report, and sets its key. Does not block.
    pub(crate) fn add(&self, mut record: Record, now: Now) {
        record.key.time_ms = now.wall.get();
        self.push(record.category(), now.mono, || {
            let text_bytes = convert::subject_bytes(&record.on.to_string())? + EVENT_BYTES;
            Some((text_bytes, Queued::Record(Box::new(record))))
        });
    }

    /// Adds the copy of another node's record. May block.
    pub(crate) fn store(&self, record: &Record) {
        self.history().insert(record);
        self.changed.send_replace(());
    }

    /// See [`History::select`]. May block.
    pub(crate) fn select(&self, query: &Query) -> Vec<Arc<str>> {
        self.history().select(query)
    }

    /// Returns [`History::inserted_from`], and the position after those records. May block.
    pub(super) fn lines(&self, position: u64, node: Option<i32>) -> (Vec<Arc<str>>, u64) {
        let history = self.history();
        (history.inserted_from(position, node), history.position())
    }

    pub(super) const fn node(&self) -> i32 {
        self.node
    }

    pub(super) const fn max_bytes(&self) -> usize {
        self.max_bytes
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn subscribe(&self) -> watch::Receiver<()> {
        self.changed.subscribe()
    }

    /// `entry` returns the size of its text too, or `None` if it cannot be kept.
    fn push(&self, category: Category, now: Mono, entry: impl FnOnce() -> Option<(usize, Queued)>) {
        if !self.is_enabled() {
            return;
        }

        let mut queue = self.queue.lock();
        let limit = &mut queue.limits[category as usize];
        let is_first = limit.queued_bytes == 0 && limit.dropped == 0;

        let mut rate = limit.rate;
        if rate.take(1.0, EVENTS_PER_SECOND, BURST_SECONDS, now.as_micros()) >= 0.0
            && limit.queued_bytes < self.max_bytes / Category::ALL.len()
            && let Some((text_bytes, entry)) = entry()
        {
            limit.rate = rate;
            limit.queued_bytes += EVENT_BYTES + text_bytes;
            queue.entries.push(entry);
        } else {
            limit.dropped += 1;
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }

        drop(queue);
        if is_first {
            self.changed.send_replace(());
        }
    }

    /// Returns the history, with all events that have been queued.
    fn history(&self) -> MutexGuard<'_, History> {
        let mut history = self.history.get_or_init(|| Mutex::new(file::read(&self.path, self.max_bytes))).lock();
        for entry in self.take_queued() {
            let mut record = match entry {
                Queued::Event(event) => convert::to_record(&event),
                Queued::Record(record) => *record,
            };
            record.key.node = self.node;
            record.key.seq = self.next_seq.fetch_add(1, Ordering::Relaxed);
            history.insert(&record);
        }

        history
    }

    fn take_queued(&self) -> Vec<Queued> {
        let key = RecordKey { time_ms: wall().get(), ..RecordKey::default() };
        let mut queue = self.queue.lock();
        let mut entries = std::mem::take(&mut queue.entries);
        for (category, limit) in Category::ALL.into_iter().zip(&mut queue.limits) {
            if limit.dropped > 0 {
                entries.push(Queued::Record(Box::new(Record::dropped(key, category, limit.dropped))));
            }
            limit.queued_bytes = 0;
            limit.dropped = 0;
        }

        entries
    }
}

#[cfg(test)]
mod tests {
    use ottla_timeline::Id;

    use super::*;

    #[test]
    fn a_flood_is_counted_and_leaves_room_for_other_categories() {
        let dir = tempfile::tempdir().unwrap();
        let log =
            EventLog::new(&NodeConfig { metadata_log_dir: dir.path().display().to_string(), ..Default::default() });
        let now = Now { mono: Mono::from_micros(1), wall: wall() };
        let add = |kind| log.add(Record::new(RecordKey::default(), kind, Id::Cluster), now);
        (0..20_000).for_each(|_| add("member.joined"));
        add("config.changed");
        let records: Vec<_> = log.lines(0, None).0.iter().map(|it| Record::from_json(it).unwrap()).collect();
        let [kept @ .., change, dropped] = &records[..] else { panic!("{records:?}") };
        assert_eq!((&*change.kind, &*dropped.kind), ("config.changed", "events.dropped"));
        assert_eq!(dropped.d["count"], 20_000 - kept.len());
        assert_eq!(dropped.d["count"], log.dropped());
    }
}
