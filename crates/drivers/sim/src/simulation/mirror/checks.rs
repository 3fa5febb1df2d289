//! Compares the logs on the disks of both clusters.

use std::ops::Range;

use ottla_admin::only;
use ottla_collections::{OrdMap, OrdSet};
use ottla_mirror::Failure;
use ottla_protocol::ids::LogId;
use ottla_protocol::messages::FetchRequest;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::records::{BatchView, TransactionResult, batches};
use ottla_storage_api::log::PendingBatch;

use super::super::transport::Route;
use super::workload::{COMPACTED, GROUP, INPUT, MAX_PARTITIONS, OUTPUT, TOPICS, TRIMMED};
use super::world::{DESTINATION, SOURCE, World};
use super::{Checked, Mirroring, SECOND_US};
use crate::history::Excuse;

/// The bit that a copy's producer ids have.
const FOREIGN_PRODUCER: i64 = 1 << 62;

/// A record or a marker, without its offset.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    timestamp: i64,
    /// The producer of a transaction.
    producer: Option<i64>,
    /// Whether a marker commits.
    marker: Option<bool>,
}

/// A partition as its leader has it.
#[derive(Debug, Clone)]
pub(super) struct Log {
    pub(super) offsets: Range<i64>,
    /// The end of the records that earlier leaders have written.
    epoch_start: i64,
    entries: OrdMap<i64, Entry>,
}

/// Everything that the source has ever committed, by topic name, partition and offset.
#[derive(Debug, Default)]
pub(super) struct Written(OrdSet<(String, i32, i64, Entry)>);

/// What the operator has done, as far as it excuses anything.
#[derive(Debug, Default)]
pub(super) struct Facts {
    pub(super) recreated: OrdSet<&'static str>,
    /// Whether the source has lost records that it had committed.
    pub(super) has_source_lost_records: bool,
    pub(super) has_short_tombstones: bool,
    pub(super) replaced_copies: u32,
}

impl Written {
    pub(super) fn add(&mut self, topic: Option<&str>, log: LogId, batch: &PendingBatch) {
        let Some(topic) = topic.filter(|topic| TOPICS.contains(topic)) else { return };

        // A leader does not write the base offset into the producer's bytes.
        let view = BatchView::parse(&batch.bytes).expect("a committed batch is valid");
        let shift = batch.base_offset.get() - view.header().base_offset.get();
        for (offset, entry) in decode(&view) {
            self.0.insert((topic.to_owned(), log.partition.get(), offset + shift, entry));
        }
    }
}

impl Log {
    /// Returns the records that `read_committed` delivers, or `None` if a transaction is open.
    fn committed(&self) -> Option<OrdMap<i64, &Entry>> {
        let mut committed = OrdMap::new();
        let mut open = OrdMap::<i64, Vec<_>>::new();
        for (offset, entry) in &self.entries {
            match (entry.producer, entry.marker) {
                (Some(producer), Some(true)) => committed.extend(open.remove(&producer).unwrap_or_default()),
                (Some(producer), Some(false)) => _ = open.remove(&producer),
                (Some(producer), None) => open.entry(producer).or_default().push((*offset, entry)),
                (None, _) => _ = committed.insert(*offset, entry),
            }
        }
        open.is_empty().then_some(committed)
    }

    /// Returns the latest committed value of each key that has one.
    fn table(&self) -> Option<OrdMap<Option<&[u8]>, &[u8]>> {
        let mut table = OrdMap::new();
        for entry in self.committed()?.into_values() {
            match &entry.value {
                Some(value) => table.insert(entry.key.as_deref(), &value[..]),
                None => table.remove(&entry.key.as_deref()),
            };
        }
        Some(table)
    }
}

impl Mirroring {
    /// Neither side may have deleted a record of the topics whose policy keeps everything.
    pub(super) fn check_retention(&self) -> Checked {
        for (cluster, topic) in [SOURCE, DESTINATION].into_iter().flat_map(|at| [(at, INPUT), (at, OUTPUT)]) {
            if let Some(start @ 1..) = self.read_log(cluster, topic, 0).map(|log| log.offsets.start) {
                let detail = format_args!("{topic} starts at offset {start} in cluster {cluster}");
                return Err(self.testbed.anomaly("held-record-deleted", detail));
            }
        }
        Ok(())
    }

    /// After a planned promotion, an application must see no difference.
    pub(super) fn check_equality(&mut self) -> Checked {
        for (topic, index) in all_partitions() {
            let difference = match (self.read_log(SOURCE, topic, index), self.read_log(DESTINATION, topic, index)) {
                (None, None) => None,
                (Some(mut source), Some(copy)) => {
                    let has_lost_trim = topic == TRIMMED && self.has_lost_trim(&source, index, copy.offsets.start);
                    if self.excuses.exemptions().exempts("wrong-copy", Excuse::UndoneDeletion, has_lost_trim) {
                        source.offsets.start = copy.offsets.start;
                    }
                    find_difference(&source, &copy, topic == COMPACTED)
                }
                (Some(_), None) | (None, Some(_)) => Some("only one side has it".to_owned()),
            };
            if let Some(difference) = difference {
                return Err(self.testbed.anomaly("wrong-copy", format_args!("{topic}-{index}: {difference}")));
            }
        }

        let input_end = self.read_log(SOURCE, INPUT, 0).map_or(0, |log| log.offsets.end);
        let original = self.read_commit(SOURCE)?.map(|(offset, output_end)| (offset.min(input_end), output_end));
        let copied = self.read_commit(DESTINATION)?;

        // A source that loses its end, or the topic, can lose the group's offset too. The copy then keeps it.
        let may_be_deleted = self.facts.has_source_lost_records && original.is_none();
        if original != copied && !may_be_deleted {
            return Err(self.testbed.anomaly("wrong-copy", format_args!("the commit is {copied:?}, not {original:?}")));
        }
        Ok(())
    }

    /// Returns whether a failover of the source has undone a trim to `offset`, which the mirror may have followed.
    fn has_lost_trim(&self, source: &Log, index: i32, offset: i64) -> bool {
        let was_attempted = self.testbed.world.trims.borrow().contains(&(index, offset));
        was_attempted && source.offsets.start < offset && offset <= source.epoch_start
    }

    /// After a forced promotion, the copies may lack their ends, but must be usable.
    pub(super) fn check_failover(&mut self) -> Checked {
        for (topic, index) in all_partitions() {
            let Some(copy) = self.read_log(DESTINATION, topic, index) else { continue };
            let is_invented = |(offset, entry): &(&i64, &Entry)| {
                entry.marker != Some(false)
                    && !self.testbed.written.0.contains(&(topic.into(), index, **offset, (*entry).clone()))
            };

            let problem = match copy.entries.iter().find(is_invented) {
                Some((offset, _)) => format!("the source has never had the record at offset {offset}"),
                None if copy.committed().is_none() => "a transaction is open".to_owned(),
                None => continue,
            };
            return Err(self.testbed.anomaly("wrong-copy", format_args!("{topic}-{index}: {problem}")));
        }

        let Some((offset, output_end)) = self.read_commit(DESTINATION)? else { return Ok(()) };
        let end_of = |topic| self.read_log(DESTINATION, topic, 0).map_or(0, |log| log.offsets.end);
        let has_same_output = !self.facts.has_source_lost_records && self.facts.replaced_copies == 0;
        if offset > end_of(INPUT) || (has_same_output && output_end > end_of(OUTPUT)) {
            let detail = format!(
                "the commit {offset} needs {output_end} offsets of output; the ends are {} and {}",
                end_of(INPUT),
                end_of(OUTPUT)
            );
            return Err(self.testbed.anomaly("commit-ahead", detail));
        }
        Ok(())
    }

    pub(super) fn check_failure(&self, topic: &str, failure: &Failure) -> Checked {
        let has_changed = self.facts.recreated.contains(topic) || self.facts.has_source_lost_records;
        let is_excused = match failure {
            Failure::Recreated | Failure::Truncated { .. } | Failure::Overlap { .. } => has_changed,
            Failure::OvertakenByCompaction { .. } => topic == COMPACTED && self.facts.has_short_tombstones,
            Failure::Unrecognizable { .. } => has_changed || (topic == COMPACTED && self.testbed.hides_topic_ids),
            Failure::OpenTransactions { .. } => topic == TRIMMED,
            Failure::UnknownOrigin { .. } | Failure::OldFormat { .. } => false,
        };
        if is_excused { Ok(()) } else { Err(self.testbed.anomaly("false-alarm", format_args!("{topic}: {failure}"))) }
    }

    /// Asks the source's leaders, because a transaction stays open even if its records have been deleted.
    pub(super) fn source_has_open_transaction(&mut self) -> Checked<bool> {
        for (topic, index) in all_partitions() {
            let Some(log) = self.read_log(SOURCE, topic, index) else { continue };

            let partitions =
                vec![FetchPartition { partition: index, fetch_offset: log.offsets.end, ..Default::default() }];
            let topics = vec![FetchTopic { topic: topic.into(), partitions, ..Default::default() }];
            let request = FetchRequest { topics, ..Default::default() };
            let fetched = self.testbed.execute(10 * SECOND_US, async move |world| {
                let mut response = world.request(SOURCE, Route::Leader(topic, index), 12, request).await?;
                response.responses.pop()?.partitions.pop()
            })?;

            if fetched.flatten().is_some_and(|it| it.error_code == 0 && it.last_stable_offset < it.high_watermark) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    pub(super) fn read_log(&self, cluster: usize, topic: &str, index: i32) -> Option<Log> {
        let log = self.testbed.find_log(cluster, topic, index)?;
        let cluster = &self.testbed.clusters[cluster];
        let leader = &cluster.machines[cluster.leader_of(log.topic_id, index)?];

        let offsets = leader.start_of(log)?.get()..leader.end_of(log)?.get();
        let bytes = leader.dump(log.topic_id, index);
        let batches = Vec::from_iter(batches(&bytes).map(|batch| batch.expect("a log has valid batches")));

        let epoch = cluster.metadata.partition(log)?.leader_epoch;
        let last_earlier = batches.iter().map(BatchView::header).rfind(|header| header.leader_epoch != Some(epoch));
        let epoch_start = last_earlier.map_or(offsets.start, |header| header.next_offset().get());

        let entries = batches.iter().flat_map(decode).filter(|(offset, _)| offsets.contains(offset)).collect();
        Some(Log { offsets, epoch_start, entries })
    }

    /// Returns the group's offset, and the end of the output that it had written by then.
    fn read_commit(&mut self, cluster: usize) -> Checked<Option<(i64, i64)>> {
        let read = async move |world: &World| only(world.admin(cluster).list_commits(vec![GROUP.into()], false).await);
        let Some(Ok(mut commits)) = self.testbed.execute(100 * SECOND_US, read)? else {
            return Err(self.testbed.anomaly("no-recovery", "the group has no coordinator"));
        };

        let commit = commits.pop_first().and_then(|(_, commit)| commit.ok());
        Ok(commit.and_then(|commit| Some((commit.offset.get(), commit.metadata.parse().ok()?))))
    }
}

fn all_partitions() -> impl Iterator<Item = (&'static str, i32)> {
    TOPICS.into_iter().flat_map(|topic| (0..MAX_PARTITIONS).map(move |index| (topic, index)))
}

fn find_difference(source: &Log, copy: &Log, is_compacted: bool) -> Option<String> {
    if source.offsets != copy.offsets {
        return Some(format!("the offsets are {:?} instead of {:?}", copy.offsets, source.offsets));
    }

    // Both sides compact by now, each at its own pace.
    if is_compacted {
        let is_unequal =
            |(offset, entry): (&i64, &Entry)| copy.entries.get(offset).is_some_and(|copied| copied != entry);
        let differs = source.entries.iter().any(is_unequal) || source.table() != copy.table();
        return differs.then(|| format!("the keys are {:?} instead of {:?}", copy.table(), source.table()));
    }

    let offset = source.offsets.clone().find(|offset| source.entries.get(offset) != copy.entries.get(offset))?;
    Some(format!("offset {offset} has {:?} instead of {:?}", copy.entries.get(&offset), source.entries.get(&offset)))
}

fn decode(batch: &BatchView<'_>) -> Vec<(i64, Entry)> {
    let header = batch.header();
    let producer = if header.attributes.is_transactional() { header.producer_id } else { None };
    let records =
        batch.records().expect("the workload does not compress").map(|record| record.expect("a log has valid records"));

    let entries = records.map(|record| {
        let entry = Entry {
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
            headers: record.headers().map(|header| (header.key.to_vec(), header.value.map(<[u8]>::to_vec))).collect(),
            timestamp: record.timestamp.get(),
            producer: producer.map(|id| id.get() & !FOREIGN_PRODUCER),
            marker: batch.transaction_result().map(|result| result == TransactionResult::Commit),
        };
        (record.offset.get(), entry)
    });
    entries.collect()
}
