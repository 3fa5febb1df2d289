//! The state machine of one partition replica: offsets, acknowledgements and replication.
//!
//! The types in [`state`] own the state. The handlers in the other modules pass values between those types, and turn
//! the results into effects and events.
//!
//! A replica starts in `Opening`. It becomes `Online` when its log opens, or `Offline` if the log fails to open. If the
//! disk is too full to open the log, it stays in `Opening`.
//!
//! An `Online` replica handles these events:
//!
//! - [`Replica::append`], or batches from the leader: append to the log.
//! - An append completes: flush if the topic requires it, and acknowledge.
//! - A flush completes: flush again if appends are waiting, and acknowledge.
//! - An append fails on a full disk: fail all in-flight appends and reopen the log ([`opening`]).
//! - A follower's log diverges from the leader's: truncate. If the replica is elected in the meantime, it serves
//!   nothing until the truncation completes.
//! - Any other write error, a log directory failure or an invariant violation: go `Offline` and fail all waiters.
//!
//! An unexpected disk report in `Opening` or `Online` also takes the replica `Offline` and fails all waiters. A replica
//! never leaves `Offline`.
//!
//! An offset passes through five stages:
//!
//! 1. *Assigned* (below `next_offset`): its append is in flight.
//! 2. *Written* (below `log_end_offset`).
//! 3. *Ackable* (below `ackable_offset`): written, and flushed if `flush.messages` or `flush.ms` require it. This
//!    satisfies `acks=1` only if flushes are off.
//! 4. *Committable* (below `committable_offset`): flushed, unless `ottla.flush.before.ack` is off. A follower reports
//!    only this offset to its leader.
//! 5. *Committed* (below `high_watermark`): every in-sync replica had the record while the ISR satisfied
//!    `min.insync.replicas`. A leader derives the high watermark from its followers' fetches ([`leading`]). A
//!    follower takes it from the leader's responses ([`following`]).
//!
//! The log owns the producer state and the leader epoch cache ([`DerivedState`]). The replica layers its in-flight
//! appends ([`LogTail`]) and its current leader epoch ([`epochs`]) on top of them.

mod append;
mod epochs;
mod failures;
mod following;
mod forecast;
mod hold;
mod leading;
mod log_start;
mod losses;
mod omissions;
mod opening;
mod parked_reads;
mod progress;
mod purge;
mod remote;
mod replicas;
mod report;
mod restore;
mod stalls;
mod state;
#[cfg(test)]
pub(crate) mod tests;
mod throttle;
mod write_rate;

use alloc::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Offset, Uuid};
use ottla_storage_api::log::{DerivedState, LogConfig, Verification};

use crate::config::{ThrottledReplicas, TopicConfig};
use crate::interface::effect::Effects;
use crate::interface::event::{Events, Isolation, PartitionName};
use crate::metadata::HostedPartition;
use crate::primitives::time::{Mono, Now};

pub(crate) use append::Append;
pub(crate) use failures::unclean_election_command;
pub(crate) use following::FetchPosition;
pub(crate) use leading::IsrProposal;
pub(crate) use omissions::Source;
pub(crate) use opening::DiskFull;
pub(crate) use parked_reads::ParkedReads;
pub(crate) use progress::{Advance, FetchIsolation};
pub(crate) use replicas::{PRODUCER_BYTES, Replicas};
pub use report::{LeaderReport, ReplicaReport, ReplicationReport};
pub(crate) use stalls::ReplicationProgress;
pub(crate) use state::acks::{Acked, Acks, AppendError, Completion, MarkerSlot, ProduceSlot, Waiter};
pub(crate) use state::bounds::{Proposer, RetentionBy};
pub(crate) use state::leadership::{FollowerPosition, FollowerProgress, Followers, IdleFetch};
pub(crate) use state::role::IsrOutcome;
pub(crate) use state::verifications::{Guard, Marker, TransactionCheck};
pub(crate) use throttle::Throttle;

use hold::HoldState;
use losses::LossState;
use purge::PurgeState;
use state::acks::Waiters;
use state::availability::Availability;
use state::bounds::LogBounds;
use state::flusher::Flusher;
use state::role::Role;
use state::tail::LogTail;
use state::tier::Tier;
use state::verifications::Verifications;
use state::watermarks::Watermarks;
use write_rate::WriteRate;

/// One replica of one partition.
///
/// Its state has two independent dimensions:
///
/// - [`Availability`]: opening, online (possibly while the log is reopened or truncated), or offline.
/// - [`Role`]: leader or follower, in one leader epoch.
///
/// Invariants, while the replica is online:
///
/// - `log_start_offset <= last_stable_offset <= high_watermark <= ackable_offset <= log_end_offset <= next_offset`, and
///   `flushed_offset <= next_offset`.
/// - Only a truncation lowers the high watermark.
/// - Only a leader has waiters, and each of them completes exactly once.
///
/// The offsets depend on the storage's reports and on damaged files, so a wrong order does not stop the node. It is
/// checked after every change, and takes only this replica offline ([`failures`]).
#[derive(Debug)]
pub(crate) struct Replica {
    pub(crate) log: LogId,
    pub(crate) name: PartitionName,
    pub(crate) config: TopicConfig,
    /// Whether the log has damage that no other replica can repair.
    pub(crate) has_unrepairable_damage: bool,
    /// Whether it has such damage, and no other.
    pub(crate) is_all_damage_unrepairable: bool,
    /// The `directory.id` of the log directory, once known.
    log_dir: Option<Uuid>,
    /// The log's producer state and leader epoch cache.
    derived: DerivedState,
    /// The number of producers when [`Replicas`] last counted them.
    counted_producers: usize,
    availability: Availability,
    role: Role,
    bounds: LogBounds,
    hold: HoldState,
    purge: PurgeState,
    tail: LogTail,
    flusher: Flusher,
    watermarks: Watermarks,
    waiters: Waiters,
    verifications: Verifications,
    losses: LossState,
    tier: Tier,
    write_rate: WriteRate,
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
        Self {
            log: hosted.log,
            name: PartitionName { topic: hosted.topic.clone(), partition: hosted.log.partition },
            config,
            has_unrepairable_damage: false,
            is_all_damage_unrepairable: false,
            log_dir: hosted.log_dir,
            derived: DerivedState::default(),
            counted_producers: 0,
            availability: Availability::default(),
            role: Role::new(node, hosted, lag_time_max_ms, now.mono),
            bounds: LogBounds::default(),
            hold: HoldState::default(),
            purge: PurgeState::default(),
            tail: LogTail::default(),
            flusher: Flusher::default(),
            watermarks: Watermarks::default(),
            waiters: Waiters::default(),
            verifications: Verifications::default(),
            losses: LossState::new(hosted.losses.clone()),
            tier: Tier::default(),
            write_rate: WriteRate::default(),
            last_append_event: 0,
        }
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
        let previous_epoch = self.leader_epoch();
        if !self.role.apply(hosted, self.next_offset(), now.mono) {
            return Advance::default();
        }

        self.losses.recorded.clone_from(&hosted.losses);

        if self.leader_epoch() > previous_epoch {
            // Drop the pending transaction verifications when the leader epoch changes. As a follower, this replica may
            // fetch the marker that ends a transaction, and a fetched marker does not invalidate the verification.
            self.verifications.clear();
        }

        if !self.is_leader() {
            self.fail_waiting(ErrorCode::NotLeaderOrFollower, done);
        }

        self.maybe_advance_high_watermark(now, done, effects, events)
    }

    /// Applies a topic's config. Returns the part that the storage needs, unless the config is unchanged.
    pub(crate) fn configure(&mut self, config: TopicConfig) -> Option<Arc<LogConfig>> {
        if self.config == config {
            return None;
        }

        if self.config.hold() != config.hold() {
            self.revoke_release();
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
        if self.reports_storage_error() {
            return Err(ErrorCode::KafkaStorageError);
        }

        match current_leader_epoch {
            Some(epoch) if epoch < self.leader_epoch() => return Err(ErrorCode::FencedLeaderEpoch),
            Some(epoch) if epoch > self.leader_epoch() => return Err(ErrorCode::UnknownLeaderEpoch),
            Some(_) | None => {}
        }

        if self.is_serving() { Ok(()) } else { Err(ErrorCode::NotLeaderOrFollower) }
    }

    /// Returns whether clients are told that the log is unusable. A follower with a corrupt log does not tell them:
    /// replication repairs the log, and they only need to find the leader.
    fn reports_storage_error(&self) -> bool {
        let awaits_repair = self.is_corrupt() && !self.is_leader();
        (self.availability.is_offline() && !awaits_repair) || self.availability.is_awaiting_space()
    }

    fn is_serving(&self) -> bool {
        // A new leader must not serve records that it is about to truncate.
        let has_doomed_records = self.is_leader() && self.is_truncating();
        self.is_online() && !has_doomed_records && !self.awaits_tier() && !self.role.has_resigned()
    }

    /// Returns the exclusive upper bound for reads with this isolation.
    pub(crate) const fn fetch_bound(&self, isolation: FetchIsolation) -> Offset {
        match isolation {
            FetchIsolation::LogEnd => self.log_end_offset(),
            FetchIsolation::Committed(Isolation::ReadUncommitted) => self.high_watermark(),
            FetchIsolation::Committed(Isolation::ReadCommitted) => self.last_stable_offset(),
        }
    }

    pub(crate) const fn leader(&self) -> Option<NodeId> {
        self.role.leader()
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.role.leadership().is_some()
    }

    /// Returns when this replica became the leader in its current epoch, or `None` if it does not lead.
    pub(crate) fn leader_since(&self) -> Option<Mono> {
        self.role.leadership().map(|leadership| leadership.began_at)
    }

    pub(crate) fn is_online(&self) -> bool {
        self.availability.is_online()
    }

    pub(crate) fn is_opening(&self) -> bool {
        self.availability.is_opening()
    }

    /// Returns whether no append, flush or reopen is in flight.
    pub(crate) fn is_idle(&self) -> bool {
        self.tail.in_flight_count() == 0 && !self.is_flushing() && !self.is_reopening()
    }

    /// Returns whether the log must be replaced before this replica can serve again.
    pub(crate) const fn is_corrupt(&self) -> bool {
        self.availability.is_corrupt()
    }

    /// Returns how a read that starts at `offset` verifies its batches.
    pub(crate) fn verification(&self, offset: Offset, now: Mono) -> Verification {
        if self.tail.is_recent(offset, now) {
            Verification::Skipped
        } else {
            Verification::Shared { now_us: now.as_micros() }
        }
    }

    /// Returns the size of the partition's replica set.
    pub(crate) const fn replica_count(&self) -> usize {
        self.role.replica_count()
    }

    pub(crate) const fn leader_epoch(&self) -> LeaderEpoch {
        self.role.leader_epoch()
    }

    pub(crate) const fn log_dir(&self) -> Option<Uuid> {
        self.log_dir
    }

    /// Records that the log has moved to another log directory, or is to be created there.
    pub(crate) const fn set_log_dir(&mut self, log_dir: Uuid) {
        self.log_dir = Some(log_dir);
    }

    pub(crate) const fn log_end_offset(&self) -> Offset {
        self.tail.end_offset()
    }

    /// Returns the log end offset including all in-flight appends.
    pub(crate) const fn next_offset(&self) -> Offset {
        self.tail.next_offset()
    }

    pub(crate) const fn high_watermark(&self) -> Offset {
        self.watermarks.high_watermark()
    }

    pub(crate) const fn last_stable_offset(&self) -> Offset {
        self.watermarks.last_stable_offset()
    }

    /// Returns the log's producer state and leader epoch cache.
    pub(crate) const fn derived(&self) -> &DerivedState {
        &self.derived
    }

    /// Returns the sequence number of the latest append event.
    pub(crate) const fn last_append_event(&self) -> u64 {
        self.last_append_event
    }

    /// Returns the rate at which producers have written to this replica in the last minute or two.
    pub(crate) const fn written_bytes_per_second(&self, now: Mono) -> u64 {
        self.write_rate.bytes_per_second(now)
    }

    /// Returns whether `leader.replication.throttled.replicas` lists this replica.
    pub(crate) fn is_leader_throttled(&self) -> bool {
        self.is_listed(self.config.leader_throttled_replicas.as_deref())
    }

    /// Returns whether `follower.replication.throttled.replicas` lists this replica.
    pub(crate) fn is_follower_throttled(&self) -> bool {
        self.is_listed(self.config.follower_throttled_replicas.as_deref())
    }

    /// Returns whether the leader's throttle may hold back this follower.
    pub(crate) fn throttles_follower(&self, node: NodeId) -> bool {
        let replicas = self.config.leader_throttled_replicas.as_deref();
        self.is_listed(replicas) && !self.isr().contains(&node) && !self.is_spared_by_move(node, replicas)
    }

    /// Returns whether this follower's own throttle may hold it back while it is outside the ISR.
    pub(crate) fn throttles_own_fetches(&self) -> bool {
        let replicas = self.config.follower_throttled_replicas.as_deref();
        self.is_listed(replicas) && !self.is_spared_by_move(self.role.node(), replicas)
    }

    /// The throttle of a move is for the replicas that it adds. An original replica that has returned must not wait
    /// behind them. Only `*` means every replica.
    fn is_spared_by_move(&self, node: NodeId, replicas: Option<&ThrottledReplicas>) -> bool {
        let adding = self.role.adding();
        matches!(replicas, Some(ThrottledReplicas::Listed(_))) && !adding.is_empty() && !adding.contains(&node)
    }

    fn is_listed(&self, replicas: Option<&ThrottledReplicas>) -> bool {
        replicas.is_some_and(|replicas| replicas.contains(self.log.partition, self.role.node()))
    }
}
