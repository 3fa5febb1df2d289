//! A shard: one partition of `__transaction_state`. This module loads the shard's transactional ids, writes their
//! state, and handles transaction timeouts and id expiry.

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::records::Compression;
use ottla_protocol::transaction::TransactionState;

use super::deleted_topics::LastResults;
use super::operation::{Completion, Operation};
use super::record::TransactionRecord;
use super::state::{Environment, Transaction};
use super::{Shared, Transactions};
use crate::config::NodeConfig;
use crate::context::Context;
use crate::coordinators::shard::{LogEntry, Shard, Write, WriteOptions};
use crate::interface::event::{Caller, Cause, EventKind, TransactionChange};
use crate::metadata::{TRANSACTION_TOPIC, TRANSACTION_VERSION};
use crate::primitives::time::{Mono, Now};

/// How long a request waits for its record to be committed.
const WRITE_TIMEOUT_MS: i64 = 5_000;

/// The backoff before the coordinator retries a failed write that it started itself, such as an abort after a timeout.
const WRITE_RETRY_MS: i64 = 500;

/// The timeout value of a transaction that never times out, because an external coordinator decides its outcome
/// (KIP-939). Only Apache Kafka writes this value.
const NO_TIMEOUT_MS: i32 = i32::MAX;

/// The transactional ids in one partition of `__transaction_state`.
#[derive(Debug, Default)]
pub(crate) struct TransactionShard {
    pub(super) entries: OrdMap<Arc<str>, Entry>,
    /// The ids whose committed state [is open](is_open). This index avoids scanning `entries`, which can hold millions
    /// of ids.
    pub(super) open: OrdSet<Arc<str>>,
    /// Filled while the shard loads, because the last coordinator may not have passed them to the backup.
    last_results: LastResults,
    /// Whether the ids from the log have entered their states.
    pub(super) is_loaded: bool,
}

/// One transactional id.
///
/// Besides its committed [`Transaction`], an id is in one of these states:
///
/// | state | condition | operations |
/// |---|---|---|
/// | ready | neither of the others | run at once |
/// | writing | `is_writing` | are parked |
/// | sending markers | it is prepared, and `unwritten_markers > 0` | are parked, or fail |
///
/// Invariants: at most one write other than a completion is pending. `committed` changes only when a record commits.
/// Parked operations run in the order of their arrival.
#[derive(Debug, Default)]
pub(super) struct Entry {
    /// The state according to the committed records. `None` until the id's first record is committed.
    pub(super) committed: Option<Transaction>,
    /// The offset of the record that the state was loaded from, until a producer gets a new epoch.
    pub(super) loaded_from: Option<Offset>,
    /// Whether a record other than `CompleteCommit` or `CompleteAbort` is being written for this id. At most one such
    /// write is pending at a time.
    pub(super) is_writing: bool,
    /// How many markers of the prepared transaction are not acknowledged yet.
    pub(super) unwritten_markers: usize,
    /// How many of those are for `__consumer_offsets`, and are sent only after the others.
    pub(super) deferred_markers: usize,
    /// The operations that wait for a write or for markers, oldest first, each with its deadline.
    pub(super) parked: VecDeque<(Mono, Operation)>,
    /// The client that holds the current epoch, if it has contacted this coordinator.
    pub(super) owner: Option<Arc<Caller>>,
    /// Whether the coordinator has reported that the previous producer instance was fenced.
    pub(super) is_fencing_reported: bool,
    /// Whether the timeout of the open transaction has been reported. Its abort may take several attempts.
    is_timeout_reported: bool,
    /// The bytes charged to the [`memory`](super::memory) budget for this id.
    pub(super) charged_bytes: usize,
    /// Whether this coordinator has seen it change after a transaction had completed.
    is_reused: bool,
    /// Its time in the index of [disposable](super::disposable) ids.
    pub(super) disposable_since: Option<Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    /// Depending on the id's state: abort its transaction, retry the write of its `CompleteCommit` or `CompleteAbort`
    /// record, or expire the id.
    State(Arc<str>),
    /// The oldest parked operation of this id has reached its deadline.
    Parked(Arc<str>),
}

impl Shard for TransactionShard {
    type Record = TransactionRecord;
    type Completion = Completion;
    type Timer = Timer;
    type Shared = Shared;

    const TOPIC: &'static str = TRANSACTION_TOPIC;

    fn write_options(_config: &NodeConfig) -> WriteOptions {
        WriteOptions { compression: Compression::None, timeout_ms: WRITE_TIMEOUT_MS }
    }

    fn replay(&mut self, entry: LogEntry<TransactionRecord>, _now: Now) {
        let LogEntry::Record { record: TransactionRecord { id, transaction, .. }, offset, .. } = entry else { return };
        match transaction {
            Some(transaction) => {
                self.last_results.replay(&transaction);

                let entry = self.entries.entry(id).or_default();
                entry.set_committed(Some(transaction));
                entry.loaded_from = Some(offset);
            }
            None => drop(self.entries.remove(&id)),
        }
    }

    fn on_loaded(shard: &mut Transactions<'_>, took_us: u64, cx: &mut Context<'_>) {
        shard.shared.memory.on_loaded(shard.log, cx);
        let last_results = core::mem::take(&mut shard.state.last_results);
        shard.shared.last_transactions.extend(last_results.in_deleted_topics(cx.image));

        let ids: Vec<_> = shard.state.entries.keys().cloned().collect();
        for id in &ids {
            shard.enter_state(id, cx);
        }
        shard.state.is_loaded = true;

        let partition = shard.log.partition;
        let ids = ids.len();
        cx.events.report(Cause::Node, || EventKind::TransactionsLoaded { partition, ids, took_us });
    }

    fn on_committed(
        shard: &mut Transactions<'_>,
        entry: LogEntry<TransactionRecord>,
        cause: Cause,
        cx: &mut Context<'_>,
    ) {
        let LogEntry::Record { record, .. } = entry else {
            unreachable!("this coordinator writes no markers to its own log")
        };
        let Some(entry) = shard.state.entries.get_mut(&record.id) else { return };
        if !record.is_completion() {
            entry.is_writing = false;
        }

        let TransactionRecord { id, transaction, .. } = record;
        let change = transaction.as_ref().map_or(TransactionChange::Expired, |transaction| TransactionChange::State {
            state: transaction.state,
            producer: transaction.producer,
        });
        if entry.committed != transaction {
            cx.events.report(cause, || EventKind::Transaction { id: id.clone(), change });
        }

        entry.set_committed(transaction);
        entry.is_timeout_reported = false;
        shard.enter_state(&id, cx);
        shard.resume(&id, cx);
    }

    fn on_discarded(shard: &mut Transactions<'_>, record: TransactionRecord, cx: &mut Context<'_>) {
        let Some(entry) = shard.state.entries.get_mut(&record.id) else { return };
        if !record.is_completion() {
            entry.is_writing = false;
        }

        if record.transaction.is_none() {
            shard.shared.no_reclaim_before = cx.now.mono.plus_ms(WRITE_RETRY_MS);
        }

        shard.charge(&record.id);
        shard.schedule(&record.id, WRITE_RETRY_MS, cx);
        shard.resume(&record.id, cx);
    }

    fn on_write_complete(
        shard: &mut Transactions<'_>,
        completion: Completion,
        result: Result<(), ErrorCode>,
        cx: &mut Context<'_>,
    ) {
        shard.complete(completion, result, cx);
    }

    fn on_timer(shard: &mut Transactions<'_>, timer: Timer, cx: &mut Context<'_>) {
        match timer {
            Timer::State(id) => shard.on_state_timer(&id, cx),
            Timer::Parked(id) => shard.resume(&id, cx),
        }
    }

    fn on_unloaded(shard: &mut Transactions<'_>, cx: &mut Context<'_>) {
        let log = shard.log;
        shard.shared.memory.on_unloaded(log);
        shard.shared.markers.remove_where(|marker| marker.shard == log);

        for (id, entry) in core::mem::take(shard.state).entries {
            if let Some(updated_at) = entry.disposable_since {
                shard.shared.disposable.remove(&id, updated_at);
            }

            for (_, operation) in entry.parked {
                shard.shared.respond(operation.reply, Err(ErrorCode::NotCoordinator), cx);
            }
        }
    }
}

impl TransactionShard {
    /// Returns the ids that have an open transaction, in order.
    pub(super) fn open_entries(&self) -> impl Iterator<Item = (&Arc<str>, &Entry)> {
        self.open.iter().filter_map(|id| self.entries.get_key_value(id))
    }
}

/// Returns whether a transaction in this state can hold back the last stable offset of its partitions.
pub(super) const fn is_open(state: TransactionState) -> bool {
    matches!(state, TransactionState::Ongoing) || state.prepared_result().is_some()
}

impl TransactionRecord {
    fn is_completion(&self) -> bool {
        self.transaction.as_ref().is_some_and(|transaction| transaction.state.completed_result().is_some())
    }
}

impl Transactions<'_> {
    /// Queues the record of an id's next state.
    pub(super) fn write(
        &mut self,
        id: &Arc<str>,
        mut transaction: Option<Transaction>,
        completion: Option<Completion>,
        cause: Cause,
        cx: &Context<'_>,
    ) {
        if let Some(transaction) = &mut transaction
            && cx.config.remote_storage.backup_interval_ms.is_some()
        {
            transaction.add_topic_ids(cx.image);
        }

        let is_flexible = cx.image.feature_level(TRANSACTION_VERSION) >= 1;
        let record = TransactionRecord { id: id.clone(), transaction, is_flexible };
        let entry = self.state.entries.entry(id.clone()).or_default();
        if !record.is_completion() {
            assert!(!entry.is_writing, "transactional id {id} has two writes pending");
            entry.is_writing = true;
        }

        self.writes.push(Write::new([record].into(), completion, cause), cx.now.mono);
    }

    /// Starts the work that an id's newly committed or loaded state requires.
    fn enter_state(&mut self, id: &Arc<str>, cx: &mut Context<'_>) {
        self.charge(id);
        let entry = self.state.entries.get(id).expect("the caller has looked the id up");
        if entry.committed.as_ref().is_some_and(|it| is_open(it.state)) {
            self.state.open.insert(id.clone());
        } else {
            self.state.open.remove(id);
        }

        if entry.committed.as_ref().is_some_and(|it| it.state.prepared_result().is_some()) {
            self.timers.cancel(&Timer::State(id.clone()));
            self.send_markers(id, cx);
        } else {
            self.schedule(id, 0, cx);
        }
    }

    /// Sets an id's state timer, at least `min_delay_ms` from now.
    fn schedule(&mut self, id: &Arc<str>, min_delay_ms: i64, cx: &Context<'_>) {
        // A timestamp from another node's clock may lie in the future. Even then, wait no longer than the full period.
        let remaining = |since: Timestamp, period_ms: i64| {
            period_ms.saturating_sub(cx.now.wall.get().saturating_sub(since.get()).max(0))
        };

        let transaction = self.state.entries.get(id).and_then(|entry| entry.committed.as_ref());
        let delay_ms = transaction.and_then(|transaction| match transaction.state {
            TransactionState::Ongoing if transaction.timeout_ms == NO_TIMEOUT_MS => None,
            TransactionState::Ongoing => {
                Some(remaining(transaction.started_at.unwrap_or(transaction.updated_at), transaction.timeout_ms.into()))
            }
            TransactionState::PrepareCommit | TransactionState::PrepareAbort => Some(0),
            TransactionState::Empty | TransactionState::CompleteCommit | TransactionState::CompleteAbort => {
                Some(remaining(transaction.updated_at, cx.config.transactions.id_expiration_ms))
            }
        });

        match delay_ms {
            Some(ms) => self.timers.set(Timer::State(id.clone()), cx.now.mono.plus_ms(ms.max(min_delay_ms))),
            None => self.timers.cancel(&Timer::State(id.clone())),
        }
    }

    fn on_state_timer(&mut self, id: &Arc<str>, cx: &mut Context<'_>) {
        // Do nothing while a write is pending. The timer is set again when that write completes.
        let Some(entry) = self.state.entries.get_mut(id).filter(|entry| !entry.is_writing) else { return };
        let Some(transaction) = &entry.committed else { return };
        match transaction.state {
            TransactionState::Ongoing => {
                if !entry.is_timeout_reported {
                    entry.is_timeout_reported = true;
                    let Transaction { producer, timeout_ms, .. } = *transaction;
                    let change = TransactionChange::TimedOut { producer, timeout_ms, client: entry.owner.clone() };
                    cx.events.report(Cause::Timer, || EventKind::Transaction { id: id.clone(), change });
                }

                // The abort fences the producer, but no other producer has taken over. Do not report a takeover when
                // the producer's next request is rejected.
                entry.is_fencing_reported = true;

                let next = self.shared.with_environment(cx, |env| transaction.fence(env));
                self.write(id, Some(next), None, Cause::Timer, cx);
            }
            TransactionState::PrepareCommit | TransactionState::PrepareAbort => self.complete_if_marked(id, cx),
            TransactionState::Empty | TransactionState::CompleteCommit | TransactionState::CompleteAbort => {
                self.write(id, None, None, Cause::Timer, cx);
            }
        }
    }

    /// Writes the `CompleteCommit` or `CompleteAbort` record of a prepared transaction, if all its markers are
    /// acknowledged.
    pub(super) fn complete_if_marked(&mut self, id: &Arc<str>, cx: &Context<'_>) {
        let Some(entry) = self.state.entries.get(id) else { return };
        let (Some(prepared), Some(completed)) = (&entry.committed, entry.completed(cx.now.wall)) else { return };

        let mut results = LastResults::default();
        results.replay(prepared);
        self.shared.last_transactions.extend(results.in_deleted_topics(cx.image));

        self.write(id, Some(completed), None, Cause::Node, cx);
    }
}

impl Entry {
    fn set_committed(&mut self, next: Option<Transaction>) {
        if let Some(previous) = &self.committed
            && let Some(next) = &next
            && previous.state.completed_result().is_some()
            && next.state.completed_result().is_none()
        {
            self.is_reused = true;
        }

        self.committed = next;
    }

    /// Returns whether the id has had at most one transaction, and has none open.
    pub(super) fn is_disposable(&self) -> bool {
        // Compaction may have removed the evidence of reuse. But one transaction bumps the epoch at most once.
        let is_unused =
            |transaction: &Transaction| !is_open(transaction.state) && transaction.producer.epoch.get() <= 1;
        !self.is_reused && self.committed.as_ref().is_some_and(is_unused)
    }

    /// Returns the `CompleteCommit` or `CompleteAbort` state if the transaction is prepared and all its markers are
    /// acknowledged.
    ///
    /// Operations act on that state before its record is committed. This is safe for two reasons. If the record is
    /// lost, a new coordinator merely sends the markers again. Also, any later record for the id supersedes this
    /// record.
    pub(super) fn completed(&self, now: Timestamp) -> Option<Transaction> {
        let transaction = self.committed.as_ref()?;
        if transaction.state.prepared_result().is_none() || self.unwritten_markers != 0 {
            return None;
        }
        Some(transaction.complete(now))
    }
}

impl Shared {
    pub(super) fn with_environment<T>(&mut self, cx: &Context<'_>, run: impl FnOnce(&mut Environment<'_>) -> T) -> T {
        let cluster_version = cx.image.feature_level(TRANSACTION_VERSION);
        run(&mut Environment { now: cx.now.wall, cluster_version, new_producer_id: &mut || self.producer_ids.take() })
    }
}
