//! The state machine of one partition replica: offsets, acknowledgements and replication.
//!
//! A replica starts in `Opening`. It becomes `Online` when its log opens, or `Offline` if the log fails to open. If the
//! disk is too full to open the log, it stays in `Opening`.
//!
//! An `Online` replica handles these events:
//!
//! - [`Replica::append`], or batches from the leader: append to the log.
//! - An append completes: flush if the topic requires it, and acknowledge.
//! - A flush completes: flush again if appends are waiting, and acknowledge.
//! - An append fails on a full disk: fail all in-flight appends and reopen the log ([`reopen`]).
//! - A follower's log diverges from the leader's: truncate. If the replica is elected in the meantime, it serves
//!   nothing until the truncation completes.
//! - Any other write error, a log directory failure or an invariant violation: go `Offline` and fail all waiters.
//!
//! An unexpected disk report in `Opening` or `Online` also takes the replica `Offline` and fails all waiters. A replica
//! never leaves `Offline`.
//!
//! An offset passes through four stages:
//!
//! 1. *Assigned* (below `next_offset`): its append is in flight.
//! 2. *Written* (below `log_end_offset`).
//! 3. *Ackable* (below `ackable_offset`): written, and flushed if the topic's flush settings require it. This satisfies
//!    `acks=1`.
//! 4. *Committed* (below `high_watermark`): every in-sync replica had the record while the ISR satisfied
//!    `min.insync.replicas`. A leader derives the high watermark from its followers' fetches ([`leadership`]). A
//!    follower takes it from the leader's responses ([`following`]).
//!
//! The log owns the producer state and the leader epoch cache ([`DerivedState`]). The replica layers its in-flight
//! appends ([`unwritten`]) and its current leader epoch ([`epochs`]) on top of them.

mod acks;
mod append;
mod disk_full;
mod epochs;
mod flush;
mod following;
mod invariants;
mod leadership;
mod leading;
mod log_start;
mod parked_reads;
mod progress;
mod recent;
mod remote;
mod reopen;
mod replicas;
mod report;
mod restore;
#[cfg(test)]
pub(crate) mod tests;
mod throttle;
mod transactions;
mod unwritten;

use alloc::collections::VecDeque;
use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, PartitionEpoch, Uuid};
use ottla_protocol::log::{DerivedState, LogConfig, LogId, LogOpen, LogState, StorageError, StorageErrorKind};
use ottla_protocol::remote::Lineage;

use crate::config::TopicConfig;
use crate::interface::effect::Effects;
use crate::interface::event::{Cause, DamageChange, EventKind, Events, Isolation, PartitionName};
use crate::metadata::HostedPartition;
use crate::primitives::time::{Mono, Now};

pub(crate) use acks::{Acked, Acks, AppendError, Completion, MarkerSlot, ProduceSlot, Waiter};
pub(crate) use append::Append;
pub(crate) use disk_full::DiskFull;
pub(crate) use following::FetchPosition;
pub(crate) use leadership::{FollowerPosition, IdleFetch};
pub(crate) use leading::{IsrOutcome, IsrProposal};
pub(crate) use parked_reads::ParkedReads;
pub(crate) use progress::{Advance, FetchIsolation};
pub(crate) use replicas::Replicas;
pub use report::{LeaderReport, ReplicaReport, ReplicationReport};
pub(crate) use throttle::Throttle;
pub(crate) use transactions::{Guard, Marker, TransactionCheck};

use acks::AckQueue;
use append::InFlight;
use leadership::Leadership;
use log_start::LogStartTarget;
use progress::WrittenAppend;
use recent::RecentAppends;
use reopen::ReopenReason;
use transactions::Verifications;
use unwritten::Unwritten;

/// The availability of a replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum State {
    /// The log is being opened or created.
    Opening,
    /// The log is open and usable.
    Online,
    /// The log is unusable until the node restarts. If the log is corrupt, the broker may instead replace it with a new
    /// log and a new `Replica`.
    Offline,
}

/// One replica of one partition.
///
/// Invariant: `log_start_offset <= last_stable_offset <= high_watermark <= log_end_offset <=
/// next_offset`. The offsets are meaningful only while the replica is `Online`.
#[derive(Debug)]
pub(crate) struct Replica {
    pub(crate) log: LogId,
    pub(crate) name: PartitionName,
    pub(crate) config: TopicConfig,
    node: NodeId,
    state: State,
    leader: Option<NodeId>,
    leader_epoch: LeaderEpoch,
    /// On a leader, the log end offset at the start of its current epoch.
    leader_epoch_start: Offset,
    /// The leader epoch in which this replica gave up leadership without waiting for the metadata to show a new leader.
    resigned_epoch: Option<LeaderEpoch>,
    partition_epoch: PartitionEpoch,
    /// The size of the partition's replica set.
    replica_count: usize,
    /// Present only while this replica is the leader.
    leadership: Option<Leadership>,
    /// On a follower, the high watermark in the leader's latest response.
    leader_high_watermark: Offset,
    /// `replica.lag.time.max.ms`.
    lag_time_max_ms: i64,
    /// The `directory.id` of the log directory, once known.
    log_dir: Option<Uuid>,
    log_start_offset: Offset,
    /// The base offset of the first segment on this disk, or a lower offset if that is below `log_start_offset`.
    local_start: Offset,
    /// The log's remote segments; `None` until the broker has loaded their metadata.
    lineage: Option<Lineage>,
    /// See [`Self::stored_end`].
    found_end: Offset,
    /// The leader epoch in which this follower waits for the state at the end of the remote records.
    restart_epoch: Option<LeaderEpoch>,
    /// The latest leader epoch in which this replica has led and was not [behind remote storage](Self::awaits_tier).
    tier_checked_epoch: LeaderEpoch,
    log_start_target: LogStartTarget,
    log_end_offset: Offset,
    /// The base offset for the next batch.
    next_offset: Offset,
    ackable_offset: Offset,
    high_watermark: Offset,
    last_stable_offset: Offset,
    /// The number of bytes committed since `last_stable_offset` was last equal to `high_watermark`.
    unstable_bytes: u64,
    /// All written records below this offset are durable. This offset may be ahead of `log_end_offset`, because a flush
    /// can cover appends that the storage has not reported yet.
    flushed_offset: Offset,
    /// The end offset of the flush in flight, if any. An offline replica still waits for its report.
    flush_in_flight: Option<Offset>,
    /// Whether the flush of a deleted log with the same id is still in flight. This replica starts none until then.
    pub(crate) is_flush_blocked: bool,
    /// Whether this follower has stopped fetching until the flush in flight is reported, because it must truncate.
    is_truncation_postponed: bool,
    /// The `flush.ms` deadline.
    flush_due: Option<Mono>,
    /// The log's producer state and leader epoch cache.
    derived: DerivedState,
    in_flight: VecDeque<InFlight>,
    /// The producer state including the appends in `in_flight`.
    unwritten: Unwritten,
    verifications: Verifications,
    /// Set while the log is being truncated or reopened.
    reopening: Option<ReopenReason>,
    /// Why the replica went offline.
    failure: Option<Arc<str>>,
    /// Whether the log could not be opened because the disk is full.
    is_disk_full: bool,
    /// Whether the replica is offline because its log is corrupt, or is in doubt after an invariant violation.
    is_corrupt: bool,
    /// Whether the log has damage that no other replica can repair.
    pub(crate) has_unrepairable_damage: bool,
    recent_appends: RecentAppends,
    awaiting_flush: VecDeque<WrittenAppend>,
    /// Appends that are ackable but not yet below the high watermark.
    awaiting_commit: VecDeque<WrittenAppend>,
    leader_acks: AckQueue,
    all_acks: AckQueue,
    /// The sequence number of the latest append event, used as the cause of later events.
    last_append_event: u64,
}

impl Replica {
    /// Creates a replica in the `Opening` state.
    pub(crate) fn new(
        node: NodeId,
        hosted: &HostedPartition,
        config: TopicConfig,
        lag_time_max_ms: i64,
        now: Now,
    ) -> Self {
        let leads = hosted.leader == Some(node);
        Self {
            log: hosted.log,
            name: PartitionName { topic: hosted.topic.clone(), partition: hosted.log.partition },
            config,
            node,
            state: State::Opening,
            leader: hosted.leader,
            leader_epoch: hosted.leader_epoch,
            leader_epoch_start: Offset::ZERO,
            resigned_epoch: None,
            partition_epoch: hosted.partition_epoch,
            replica_count: hosted.replicas.len(),
            leadership: leads.then(|| Leadership::begin(node, &hosted.replicas, &hosted.isr, now.mono)),
            leader_high_watermark: Offset::ZERO,
            lag_time_max_ms,
            log_dir: hosted.log_dir,
            log_start_offset: Offset::ZERO,
            local_start: Offset::ZERO,
            lineage: None,
            found_end: Offset::ZERO,
            restart_epoch: None,
            tier_checked_epoch: LeaderEpoch::new(0),
            log_start_target: LogStartTarget::default(),
            log_end_offset: Offset::ZERO,
            next_offset: Offset::ZERO,
            ackable_offset: Offset::ZERO,
            high_watermark: Offset::ZERO,
            last_stable_offset: Offset::ZERO,
            unstable_bytes: 0,
            flushed_offset: Offset::ZERO,
            flush_in_flight: None,
            is_flush_blocked: false,
            is_truncation_postponed: false,
            flush_due: None,
            derived: DerivedState::default(),
            in_flight: VecDeque::new(),
            unwritten: Unwritten::default(),
            verifications: Verifications::default(),
            reopening: None,
            failure: None,
            is_disk_full: false,
            is_corrupt: false,
            has_unrepairable_damage: false,
            recent_appends: RecentAppends::default(),
            awaiting_flush: VecDeque::new(),
            awaiting_commit: VecDeque::new(),
            leader_acks: AckQueue::default(),
            all_acks: AckQueue::default(),
            last_append_event: 0,
        }
    }

    /// Brings the replica online. The high watermark starts at its checkpoint, or at the log end offset if this replica
    /// is the only ISR member and satisfies `min.insync.replicas`.
    pub(crate) fn on_opened(&mut self, state: LogState, events: &mut Events<'_>) {
        self.state = State::Online;
        self.is_disk_full = false;
        self.log_dir = Some(state.log_dir);
        self.log_start_offset = state.log_start_offset;
        self.local_start = state.local_log_start_offset;
        self.log_end_offset = state.log_end_offset;
        self.next_offset = state.log_end_offset;
        self.ackable_offset = state.log_end_offset;
        let is_alone = self.isr() == [self.node] && self.has_min_isr();
        self.high_watermark = if is_alone { state.log_end_offset } else { state.high_watermark };
        self.flushed_offset = state.recovery_point;
        self.leader_epoch_start = state.log_end_offset;
        self.derived = state.derived;
        self.last_stable_offset = self.compute_last_stable_offset();
        if state.truncated_bytes > 0 {
            events.report(Cause::Node, || EventKind::LogTruncated {
                part: self.name.clone(),
                node: self.node,
                to: self.log_end_offset,
                bytes: state.truncated_bytes,
            });
        }
        for kept_in in state.kept_files {
            let part = self.name.clone();
            let node = self.node;
            let change = DamageChange::Cut { kept_in };
            events.report(Cause::Storage, || EventKind::LogDamage { part, node, change });
        }
        if let Some(expected) = state.lost_below {
            events.report(Cause::Storage, || EventKind::LossDetected {
                part: self.name.clone(),
                node: self.node,
                expected,
                got: self.log_end_offset,
            });
        }
        events.report(Cause::Node, || EventKind::PartitionOnline {
            part: self.name.clone(),
            epoch: self.leader_epoch,
            start: self.log_start_offset,
            leo: self.log_end_offset,
        });
    }

    /// Applies a new leader, ISR or replica set. A state with an older partition epoch is ignored.
    pub(crate) fn on_state_changed(
        &mut self,
        hosted: &HostedPartition,
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Advance {
        if hosted.partition_epoch < self.partition_epoch {
            return Advance::default();
        }
        let has_changed = hosted.partition_epoch > self.partition_epoch;
        self.partition_epoch = hosted.partition_epoch;
        self.leader = if self.resigned_epoch == Some(hosted.leader_epoch) { None } else { hosted.leader };
        self.replica_count = hosted.replicas.len();
        let is_new_epoch = hosted.leader_epoch > self.leader_epoch;
        self.leader_epoch = hosted.leader_epoch;
        if is_new_epoch {
            // Drop the pending transaction verifications when the leader epoch changes. As a follower, this replica may
            // fetch the marker that ends a transaction, and a fetched marker does not invalidate the verification.
            self.verifications.clear();
        }
        match &mut self.leadership {
            _ if self.leader != Some(self.node) => self.leadership = None,
            Some(leadership) if !is_new_epoch => {
                leadership.set_replicas(self.node, &hosted.replicas);
                // Confirm the ISR only if this state is new. The AlterPartition response may already have delivered the
                // same state, and confirming the ISR again would clear a newer ISR proposal that is in flight.
                if has_changed {
                    leadership.confirm(&hosted.isr);
                }
            }
            Some(_) | None => {
                self.leadership = Some(Leadership::begin(self.node, &hosted.replicas, &hosted.isr, now.mono));
                if self.is_online() {
                    self.leader_epoch_start = self.next_offset;
                }
            }
        }
        if !self.is_leader() {
            self.fail_waiting(ErrorCode::NotLeaderOrFollower, done);
        }
        if self.is_online() {
            self.advance_offsets(Cause::Node, now, done, effects, events)
        } else {
            Advance::default()
        }
    }

    /// Takes the replica offline and fails all unacknowledged appends.
    pub(crate) fn fail(
        &mut self,
        cause: Cause,
        reason: &str,
        done: &mut impl Extend<Completion>,
        events: &mut Events<'_>,
    ) {
        if self.state == State::Offline {
            return;
        }
        self.state = State::Offline;
        self.failure = Some(reason.into());
        self.in_flight.clear();
        self.unwritten.clear();
        self.reopening = None;
        self.awaiting_flush.clear();
        self.awaiting_commit.clear();
        self.flush_due = None;
        self.fail_waiting(ErrorCode::KafkaStorageError, done);
        let part = self.name.clone();
        events.report(cause, || EventKind::PartitionOffline { part, reason: reason.into() });
    }

    /// Fails all appends that are waiting for an acknowledgement.
    pub(crate) fn fail_waiting(&mut self, code: ErrorCode, done: &mut impl Extend<Completion>) {
        self.leader_acks.fail_all(code, done);
        self.all_acks.fail_all(code, done);
    }

    /// Takes the replica offline after a storage error.
    pub(crate) fn on_storage_error(
        &mut self,
        error: &StorageError,
        done: &mut impl Extend<Completion>,
        events: &mut Events<'_>,
    ) {
        self.is_corrupt |= error.kind == StorageErrorKind::Corrupt;
        self.fail(Cause::Storage, &error.detail, done, events);
    }

    /// Takes the replica offline because the broker has restarted without its log directory.
    pub(crate) fn on_log_dir_missing(&mut self, error: &StorageError, events: &mut Events<'_>) {
        let otherwise = if self.replica_count > 1 {
            "the log will be replicated again once another replica becomes the leader"
        } else if self.is_tiered() {
            "move the partition and force an election, to continue after its remote records"
        } else {
            "restore any backup to another directory, and then delete the topic to continue without its records"
        };
        self.fail(Cause::Storage, &format!("{}. Otherwise {otherwise}", error.detail), &mut Vec::new(), events);
    }

    pub(crate) fn configure(&mut self, config: TopicConfig) -> Option<Arc<LogConfig>> {
        if self.config == config {
            return None;
        }
        self.config = config;
        Some(self.config.log.clone())
    }

    /// Checks that this replica is the leader and can serve requests. The request's leader epoch, if any, is validated
    /// first (KIP-320).
    pub(crate) fn check_leader(&self, current_leader_epoch: Option<LeaderEpoch>) -> Result<(), ErrorCode> {
        self.check_readable(current_leader_epoch)?;
        if self.is_leader() { Ok(()) } else { Err(ErrorCode::NotLeaderOrFollower) }
    }

    /// Checks that this replica can serve reads, as either leader or follower.
    pub(crate) fn check_readable(&self, current_leader_epoch: Option<LeaderEpoch>) -> Result<(), ErrorCode> {
        // A follower with a corrupt log does not return a storage error: replication repairs the log, and clients only
        // need to find the leader.
        let has_failed = self.state == State::Offline && (self.is_leader() || !self.is_corrupt);
        if has_failed || (self.is_opening() && self.is_disk_full) {
            return Err(ErrorCode::KafkaStorageError);
        }
        match current_leader_epoch {
            Some(epoch) if epoch < self.leader_epoch => return Err(ErrorCode::FencedLeaderEpoch),
            Some(epoch) if epoch > self.leader_epoch => return Err(ErrorCode::UnknownLeaderEpoch),
            Some(_) | None => {}
        }
        // A new leader must not serve records that it is about to truncate.
        let is_ready = self.is_online() && !(self.is_leader() && self.is_truncating()) && !self.awaits_tier();
        let has_resigned = self.resigned_epoch == Some(self.leader_epoch);
        if is_ready && !has_resigned { Ok(()) } else { Err(ErrorCode::NotLeaderOrFollower) }
    }

    /// Returns the exclusive upper bound for reads with this isolation.
    pub(crate) const fn fetch_bound(&self, isolation: FetchIsolation) -> Offset {
        match isolation {
            FetchIsolation::LogEnd => self.log_end_offset,
            FetchIsolation::Committed(Isolation::ReadUncommitted) => self.high_watermark,
            FetchIsolation::Committed(Isolation::ReadCommitted) => self.last_stable_offset,
        }
    }

    pub(crate) const fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.leader == Some(self.node)
    }

    pub(crate) fn is_online(&self) -> bool {
        self.state == State::Online
    }

    pub(crate) fn is_opening(&self) -> bool {
        self.state == State::Opening
    }

    /// Returns whether no append, flush or reopen is in flight.
    pub(crate) fn is_idle(&self) -> bool {
        self.in_flight.is_empty() && self.flush_in_flight.is_none() && !self.is_reopening()
    }

    /// Returns whether the log must be replaced before this replica can serve again.
    pub(crate) const fn is_corrupt(&self) -> bool {
        self.is_corrupt
    }

    /// Returns whether the records from `offset` on were appended so recently that a read need not verify them.
    pub(crate) fn is_recent(&self, offset: Offset, now: Mono) -> bool {
        self.recent_appends.contains(offset, now)
    }

    /// Returns the size of the partition's replica set.
    pub(crate) const fn replica_count(&self) -> usize {
        self.replica_count
    }

    pub(crate) const fn leader_epoch(&self) -> LeaderEpoch {
        self.leader_epoch
    }

    pub(crate) const fn log_dir(&self) -> Option<Uuid> {
        self.log_dir
    }

    /// Records that the log has moved to another log directory, or is to be created there.
    pub(crate) const fn set_log_dir(&mut self, log_dir: Uuid) {
        self.log_dir = Some(log_dir);
    }

    pub(crate) const fn log_start_offset(&self) -> Offset {
        self.log_start_offset
    }

    pub(crate) const fn log_end_offset(&self) -> Offset {
        self.log_end_offset
    }

    /// Returns the log end offset including all in-flight appends.
    pub(crate) const fn next_offset(&self) -> Offset {
        self.next_offset
    }

    pub(crate) const fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    pub(crate) const fn last_stable_offset(&self) -> Offset {
        self.last_stable_offset
    }

    /// Returns the log's producer state and leader epoch cache.
    pub(crate) const fn derived(&self) -> &DerivedState {
        &self.derived
    }

    /// Returns the sequence number of the latest append event.
    pub(crate) const fn last_append_event(&self) -> u64 {
        self.last_append_event
    }

    /// Returns the parameters for opening the log.
    pub(crate) fn to_open(&self) -> LogOpen {
        LogOpen {
            log: self.log,
            topic: self.name.topic.clone(),
            config: self.config.log.clone(),
            log_dir: self.log_dir,
            has_remote_leader: self.leader.is_some_and(|leader| leader != self.node),
        }
    }
}
