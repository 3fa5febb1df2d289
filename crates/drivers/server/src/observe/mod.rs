//! Converts the node's events into metric counters, log lines and the event history.

pub(crate) mod events;
mod log_levels;
pub(crate) mod targets;
mod traffic;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ottla_engine::event::{DamageChange, Level, Loggers, TransactionChange};
use ottla_engine::metadata::MetadataEventKind;
use ottla_engine::{Event, EventKind, Observer};
use ottla_protocol::records::TransactionResult;
use tracing::Span;

use crate::driver::histogram::Histogram;
use crate::observe::events::EventLog;
pub use log_levels::LogLevels;
use targets::Component;
pub(crate) use traffic::{Traffic, TrafficCounters};

/// The number of dropped log lines. Global, because all nodes in a process share one log.
pub(crate) static DROPPED_LOG_LINES: AtomicU64 = AtomicU64::new(0);

/// Adds one to the metric `ottla_log_lines_dropped_total`.
pub fn count_dropped_log_line() {
    DROPPED_LOG_LINES.fetch_add(1, Ordering::Relaxed);
}

/// Counters since startup. Only the observer writes them, under the core lock.
#[derive(Debug, Default)]
pub struct Counters {
    pub(crate) events: AtomicU64,
    pub(crate) alarms: AtomicU64,
    pub(crate) traffic: TrafficCounters,
    pub(crate) batches_failed: AtomicU64,
    pub(crate) batches_duplicate: AtomicU64,
    pub(crate) segments_rolled: AtomicU64,
    pub(crate) segments_removed: AtomicU64,
    pub(crate) compactions: AtomicU64,
    pub(crate) bytes_compacted: AtomicU64,
    pub(crate) logs_uncleanable: AtomicU64,
    pub(crate) bytes_scrubbed: AtomicU64,
    pub(crate) damaged_ranges_found: AtomicU64,
    pub(crate) bytes_repaired: AtomicU64,
    pub(crate) rebuilds: AtomicU64,
    pub(crate) partitions_online: AtomicU64,
    pub(crate) partitions_offline: AtomicU64,
    pub(crate) flushes: AtomicU64,
    pub(crate) transactions_committed: AtomicU64,
    pub(crate) transactions_aborted: AtomicU64,
    pub(crate) transactions_timed_out: AtomicU64,
    pub(crate) producers_fenced: AtomicU64,
    pub(crate) rebalances: AtomicU64,
    pub(crate) offset_commits: AtomicU64,
    pub(crate) ack_time: Histogram,
}

/// The production observer. It runs under the core lock, so the process's `tracing` subscriber must not block.
#[derive(Debug)]
pub struct EventObserver {
    counters: Arc<Counters>,
    history: Arc<EventLog>,
    /// Identifies the node in log lines when several nodes share a process.
    span: Span,
    levels: Option<LogLevels>,
}

impl EventObserver {
    /// Creates an observer that updates `counters` and `history`, and logs within the caller's current span.
    pub(crate) fn new(counters: Arc<Counters>, history: Arc<EventLog>) -> Self {
        Self { counters, history, span: Span::current(), levels: LogLevels::current() }
    }
}

impl Observer for EventObserver {
    fn is_enabled(&self) -> bool {
        true
    }

    fn event(&mut self, event: &Event) {
        self.counters.count(event);
        self.history.observe(event);
        let _node = self.span.enter();
        log_event(event);
    }

    fn loggers(&self) -> Option<&dyn Loggers> {
        self.levels.as_ref().map(|levels| levels as _)
    }
}

impl Counters {
    #[expect(clippy::wildcard_enum_match_arm, reason = "other events only increment the total")]
    fn count(&self, event: &Event) {
        add(&self.events, 1);
        match &event.kind {
            EventKind::LogAppended { part, base, leo, bytes, is_fetched, .. } => {
                self.traffic.add(&part.topic, |counts| {
                    let (records, size_bytes) = if *is_fetched {
                        (&mut counts.replication_records_in, &mut counts.replication_bytes_in)
                    } else {
                        (&mut counts.records_in, &mut counts.bytes_in)
                    };
                    *records += leo.distance_from(*base);
                    *size_bytes += bytes;
                })
            }
            EventKind::FetchCompleted { part, bytes, .. } => self.traffic.add(&part.topic, |it| it.bytes_out += bytes),
            EventKind::Metadata(MetadataEventKind::TopicDeleted { topic, .. }) => self.traffic.remove_topic(topic),
            EventKind::ProducerAcked { latency_us, is_duplicate, .. } => {
                add(&self.batches_duplicate, u64::from(*is_duplicate));
                self.ack_time.observe(Duration::from_micros(*latency_us));
            }
            EventKind::ProducerFailed { .. } => add(&self.batches_failed, 1),
            EventKind::LogRolled { .. } => add(&self.segments_rolled, 1),
            EventKind::LogExpired { removed, .. } => add(&self.segments_removed, u64::from(*removed)),
            EventKind::LogCompacted { bytes_before, bytes_after, .. } => {
                add(&self.compactions, 1);
                add(&self.bytes_compacted, bytes_before.saturating_sub(*bytes_after));
            }
            EventKind::LogsScrubbed { bytes, .. } => add(&self.bytes_scrubbed, *bytes),
            EventKind::LogDamage { change: DamageChange::Found { .. }, .. } => add(&self.damaged_ranges_found, 1),
            EventKind::LogDamage { change: DamageChange::Repaired { bytes, .. }, .. } => {
                add(&self.bytes_repaired, *bytes)
            }
            EventKind::LogDamage { change: DamageChange::Rebuilt { .. }, .. } => add(&self.rebuilds, 1),
            EventKind::LogUncleanable { .. } => add(&self.logs_uncleanable, 1),
            EventKind::LogFlushed { .. } => add(&self.flushes, 1),
            EventKind::PartitionOnline { .. } => add(&self.partitions_online, 1),
            EventKind::PartitionOffline { .. } => add(&self.partitions_offline, 1),
            EventKind::Group { change, .. } => add(&self.rebalances, u64::from(change.completes_rebalance())),
            EventKind::OffsetCommitted { .. } => add(&self.offset_commits, 1),
            EventKind::Transaction { change, .. } => self.count_transaction(change),
            _ => {}
        }

        if event.kind.level() == Level::Alarm {
            add(&self.alarms, 1);
        }
    }

    fn count_transaction(&self, change: &TransactionChange) {
        let counter = match change {
            // Count a transaction when it enters `PrepareCommit` or `PrepareAbort`, which decides its result. A new
            // coordinator that loads this state emits no event for it, so the transaction is not counted twice.
            TransactionChange::State { state, .. } => match state.prepared_result() {
                Some(TransactionResult::Commit) => &self.transactions_committed,
                Some(TransactionResult::Abort) => &self.transactions_aborted,
                None => return,
            },
            TransactionChange::TimedOut { .. } => &self.transactions_timed_out,
            TransactionChange::Fenced { .. } => &self.producers_fenced,
            TransactionChange::Expired => return,
        };
        add(counter, 1);
    }
}

/// Adds to a counter. There is only one writer at a time, so no atomic read-modify-write is needed.
fn add(counter: &AtomicU64, amount: u64) {
    counter.store(counter.load(Ordering::Relaxed).wrapping_add(amount), Ordering::Relaxed);
}

/// Logs an event. Trace events occur on every append and fetch, and are formatted only if that level is enabled.
fn log_event(event: &Event) {
    let seq = event.seq;
    let kind = &event.kind;

    // `tracing` needs the target and the level as constants.
    macro_rules! log_to {
        ($target:expr) => {
            match kind.level() {
                Level::Trace => tracing::trace!(target: $target, seq, cause = event.describe_cause(), "{kind}"),
                Level::Info => tracing::debug!(target: $target, seq, cause = event.describe_cause(), "{kind}"),
                Level::Notice => tracing::info!(target: $target, seq, cause = event.describe_cause(), "{kind}"),
                Level::Alarm => tracing::warn!(target: $target, seq, cause = event.describe_cause(), "{kind}"),
            }
        };
    }

    match Component::of(kind) {
        Component::Controller => log_to!(targets::CONTROLLER),
        Component::Partition => log_to!(targets::PARTITION),
        Component::Replica => log_to!(targets::REPLICA),
        Component::Log => log_to!(targets::LOG),
        Component::Cleaner => log_to!(targets::CLEANER),
        Component::Group => log_to!(targets::GROUP),
        Component::Transaction => log_to!(targets::TRANSACTION),
        Component::Other => log_to!(targets::EVENT),
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::ProducerIdAndEpoch;
    use ottla_protocol::transaction::TransactionState;

    use super::*;

    #[test]
    fn each_transaction_outcome_is_counted_once() {
        let counters = Counters::default();
        let producer = ProducerIdAndEpoch::new(7, 0);
        for state in TransactionState::ALL {
            counters.count_transaction(&TransactionChange::State { state, producer });
        }
        counters.count_transaction(&TransactionChange::TimedOut { producer, timeout_ms: 1, client: None });
        counters.count_transaction(&TransactionChange::Expired);
        let Counters { transactions_committed, transactions_aborted, transactions_timed_out, producers_fenced, .. } =
            counters;
        let counts = [transactions_committed, transactions_aborted, transactions_timed_out, producers_fenced];
        assert_eq!(counts.map(AtomicU64::into_inner), [1, 1, 1, 0]);
    }
}
