//! One member of the KRaft metadata quorum, as a sans-IO state machine (KIP-595, KIP-630, KIP-853, KIP-996).
//!
//! | role | event | next role | action |
//! |---|---|---|---|
//! | `Starting` | the log is loaded | `Unattached`, `Follower` or `Resigned`, according to `quorum-state` | |
//! | `Starting` | the log is loaded, and this node is the only voter | `Leader` | |
//! | `Unattached` | a leader is discovered | `Follower` | start fetching |
//! | `Unattached`, `Follower` | a voter's election or fetch timeout expires | `Prospective` | send pre-votes |
//! | `Prospective` | a majority grants the pre-vote | `Candidate` | bump the epoch; send Vote |
//! | `Prospective` | the pre-vote fails or times out | `Follower` or `Unattached` | |
//! | `Candidate` | a majority grants the vote | `Leader` | append LeaderChange; send BeginQuorumEpoch |
//! | `Candidate` | the election times out | `Prospective` | send pre-votes |
//! | `Leader` | the majority is lost, the node shuts down, etc. (see `resigned`) | `Resigned` | send EndQuorumEpoch |
//! | `Resigned` | the election timeout expires | `Unattached` | bump the epoch |
//! | any | a message carries a higher epoch | `Follower` or `Unattached` | |
//!
//! An observer replicates the log but is not a voter and never starts an election ([`observer`]).
//!
//! The member notifies the rest of the node through [`RaftEvent`]s. It delivers committed batches in order and exactly
//! once, skipping those that a loaded snapshot covers. A batch comes from memory if it is still buffered, and otherwise
//! from disk ([`committed`]). Outgoing requests and responses are held back until pending writes of `quorum-state`
//! complete, unless the disk hangs ([`stalled`]).

mod absent_controllers;
mod ballot;
pub mod batches;
mod candidate;
mod committed;
mod describe;
mod election;
mod fetches;
mod follower;
pub(crate) mod forced_recovery;
mod founding;
mod keep_alive;
mod kraft_version;
mod leader;
mod listeners;
mod log;
mod log_end;
mod messages;
mod observer;
pub mod peers;
mod pending_change;
mod prospective;
mod recovery;
mod repair;
mod requests;
mod resigned;
mod salvage;
mod setup;
mod slow_elections;
mod snapshot_download;
pub mod snapshot_file;
mod snapshots;
mod sole_voter;
mod spare_voters;
mod stalled;
mod startup;
mod startup_damage;
pub mod state_file;
mod status;
#[cfg(test)]
pub(crate) mod tests;
mod unattached;
pub mod voter_changes;
mod voter_requests;
pub mod voters;

use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LogId, NodeId, Offset, Uuid};
use ottla_protocol::messages::{RequestBody, ResponseBody};
use ottla_storage_api::log::{DiskReport, FlushReport, MetadataFile, MetadataRebuild, StorageError, StorageErrorKind};

use crate::interface::effect::{Claim, Effects};
use crate::interface::input::RequestId;
use crate::primitives::random::Random;
use crate::primitives::time::{Mono, Now};

pub use log_end::LogEnd;
pub use messages::VoterChange;
pub use setup::{AutoJoin, RaftSetup, Timeouts};
pub(crate) use spare_voters::VoterReplacement;
pub use status::QuorumStatus;

use crate::interface::peer::{Call, Endpoint};
use crate::primitives::snapshot_id::SnapshotId;
use absent_controllers::AbsentControllers;
use ballot::Ballot;
use batches::{Batch, Entry};
use committed::Committed;
use follower::Follower;
use founding::Founding;
use leader::Leader;
use log::{LoadPurpose, MetadataLog};
use messages::LeaderAndEpoch;
pub use messages::build_status_request;
use peers::{Calls, ReplicaKey};
use recovery::Recovery;
use repair::Repair;
use resigned::Resigned;
use salvage::Salvage;
use slow_elections::ElectionSpeed;
use snapshots::Snapshots;
use sole_voter::Survey;
use stalled::DiskState;
use state_file::QuorumState;
use unattached::Unattached;
use voter_changes::VoterChangeError;
use voters::VoterHistory;

/// A leader that resigns because its disk is full waits this many ms before it starts another election.
const NO_SPACE_BACKOFF_MS: i64 = 5000;

/// An unrecoverable error that stops the node, with a message for the operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fatal(pub String);

/// A notification to the rest of the node. Events must be handled in order.
#[derive(Debug, Clone, PartialEq)]
pub enum RaftEvent {
    /// A snapshot was loaded. Its entries replace all state below its end offset.
    Snapshot(SnapshotId, Vec<Entry>),
    /// The next batch is committed.
    Committed(Batch),
    /// All records that were committed when this member joined the quorum have been delivered. Emitted once.
    CaughtUp,
    /// This node became the quorum leader. All records of earlier epochs have been delivered.
    Elected {
        /// The new leader epoch.
        epoch: i32,
    },
    /// This node is no longer the leader. Its uncommitted records may or may not commit.
    LeadershipLost,
    /// An append failed on a full disk. That append and all later ones were rolled back.
    AppendFailed {
        /// The first offset that was rolled back.
        from: Offset,
        /// The error from storage.
        error: StorageError,
    },
    /// The outcome of the [`Raft::change_voters`] call with this id.
    VotersChanged(u64, Result<(), VoterChangeError>),
    /// A snapshot is due. The node should call [`Raft::write_snapshot`].
    SnapshotDue,
    /// A snapshot requested with `write_snapshot` is durable.
    SnapshotWritten(SnapshotId),
    /// This member may have lost votes or records. The node should call [`Raft::finish_recovery`] when it can.
    Recovering,
    /// A file is damaged. Holds a description for the operator.
    Damaged(String),
    /// All damaged files have been replaced.
    Repaired,
    /// The leader of another quorum calls this member as its voter. The node must stop.
    Claimed(Claim),
    /// A timer has found that this member cannot start.
    Failed(Fatal),
}

/// The reason that an append was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppendError {
    /// This node is not the leader.
    NotLeader,
    /// The metadata log directory has failed.
    Offline,
    /// The log is being rolled back after a disk-full error, or is being truncated.
    Full,
    /// The records do not fit in one batch, so they cannot be appended atomically.
    TooLarge,
    /// A record cannot be encoded at its version.
    NotEncodable,
}

#[derive(Debug)]
enum Role {
    Starting,
    Unattached(Unattached),
    Prospective(Ballot),
    Candidate(Ballot),
    Follower(Follower),
    Leader(Leader),
    Resigned(Resigned),
}

/// One member of the quorum. The [module's table](self) has its roles and their transitions.
///
/// Invariants:
///
/// - The epoch never decreases, and a vote never changes within its epoch.
/// - A member leads at most once per epoch.
/// - No vote and no request of a new epoch leaves the node before `quorum-state` has it.
/// - The log is never truncated below `high_watermark`. A leader that asks for that stops the node with [`Fatal`].
/// - At most one voter change is uncommitted.
#[derive(Debug)]
pub struct Raft {
    setup: RaftSetup,
    random: Random,
    role: Role,
    /// The current epoch and its leader, if known.
    leader_and_epoch: LeaderAndEpoch,
    /// The candidate that this member voted for in the current epoch.
    voted: Option<ReplicaKey>,
    /// The contents of `quorum-state`, including writes in flight.
    persisted_state: Option<QuorumState>,
    /// `persisted_state` as it is in the file.
    persisted_file: Bytes,
    /// The number of `quorum-state` writes in flight. Outgoing messages wait until it is zero.
    pending_state_writes: u32,
    speed: ElectionSpeed,
    disk: DiskState,
    voters: VoterHistory,
    log: MetadataLog,
    committed: Committed,
    snapshots: Snapshots,
    /// The offset after the last committed record.
    high_watermark: Offset,
    /// The highest high watermark that a leader has reported to this member.
    leader_high_watermark: Offset,
    /// This member is caught up once it has delivered the records below this offset. `None` until the leader reports
    /// its high watermark.
    catching_up_to: Option<Offset>,
    has_caught_up: bool,
    /// Whether this incarnation's broker has registered with the controller. A successful registration rules out a
    /// duplicate node id. A node without the broker role counts as registered.
    is_registered: bool,
    /// The last leader whose listener refused a connection.
    dead_leader: Option<NodeId>,
    /// The earliest time at which this member may start an election.
    no_election_before: Mono,
    /// Whether this member has been a voter at any time since the process started. Such a member does not auto-join
    /// again after it is removed from the voter set.
    was_voter: bool,
    /// See [`Self::set_other_controllers`].
    other_controllers: usize,
    /// Present while this member may lack votes or records that it once had ([`recovery`]).
    recovery: Option<Recovery>,
    /// The voters that have asked this incarnation to found the quorum with them.
    founders: OrdSet<NodeId>,
    /// Present while this member listens before it founds a cluster ([`founding`]).
    founding: Option<Founding>,
    absent_controllers: AbsentControllers,
    salvage: Salvage,
    survey: Survey,
    repair: Repair,
    /// The rebuild of a log that was damaged at startup, until `quorum-state` records the loss.
    startup_rebuild: Option<MetadataRebuild>,
    is_shutting_down: bool,
    calls: Calls,
    responses: Vec<(RequestId, ResponseBody)>,
    /// Requests received before the log and the election state were loaded.
    deferred_requests: Vec<(RequestId, RequestBody)>,
    /// The listener that each in-flight request arrived on. Recorded only if it differs from the listener that this
    /// member uses for outgoing connections.
    other_listeners: OrdMap<RequestId, Arc<str>>,
    events: VecDeque<RaftEvent>,
}

impl Raft {
    /// Creates a member in the `Starting` role.
    #[must_use]
    pub fn new(setup: RaftSetup) -> Self {
        Self {
            log: MetadataLog::new(setup.log, setup.log_dir),
            snapshots: Snapshots::new(setup.log),
            random: Random::stream(setup.seed, "elections"),
            voters: VoterHistory::new(setup.voters.clone(), setup.listener.clone()),
            calls: Calls::new(setup.timeouts.request_ms),
            setup,
            role: Role::Starting,
            leader_and_epoch: LeaderAndEpoch::default(),
            voted: None,
            persisted_state: None,
            persisted_file: Bytes::new(),
            pending_state_writes: 0,
            speed: ElectionSpeed::default(),
            disk: DiskState::default(),
            committed: Committed::default(),
            high_watermark: Offset::ZERO,
            leader_high_watermark: Offset::ZERO,
            catching_up_to: None,
            has_caught_up: false,
            is_registered: false,
            dead_leader: None,
            no_election_before: Mono::default(),
            was_voter: false,
            other_controllers: 0,
            recovery: None,
            founders: OrdSet::new(),
            founding: None,
            absent_controllers: AbsentControllers::new(),
            salvage: Salvage::default(),
            survey: Survey::default(),
            repair: Repair::default(),
            startup_rebuild: None,
            is_shutting_down: false,
            responses: Vec::new(),
            deferred_requests: Vec::new(),
            other_listeners: OrdMap::new(),
            events: VecDeque::new(),
        }
    }

    /// Returns whether a disk report must be passed to [`Self::step`].
    #[must_use]
    pub fn owns(report: &DiskReport) -> bool {
        match report {
            DiskReport::Opened(log, _) => *log == LogId::METADATA,
            DiskReport::Appended(log, _) => *log == LogId::METADATA,
            DiskReport::Flushed(log, _) => *log == LogId::METADATA,
            DiskReport::RecordsLoaded(log, _) => *log == LogId::METADATA,
            DiskReport::QuorumStateWritten(_)
            | DiskReport::SnapshotWritten(..)
            | DiskReport::SnapshotRead(_)
            | DiskReport::MetadataVerified(_)
            | DiskReport::MetadataLogRebuilt(_) => true,
            DiskReport::Read(..)
            | DiskReport::OffsetFound(..)
            | DiskReport::Forecast(..)
            | DiskReport::LogStartAdvanced(..)
            | DiskReport::UploadFound(..)
            | DiskReport::RetentionApplied(..)
            | DiskReport::Cleaned(..)
            | DiskReport::Scrubbed(_)
            | DiskReport::StrayMarked
            | DiskReport::StrayInspected(_)
            | DiskReport::Repaired(..)
            | DiskReport::Moved(..)
            | DiskReport::Deleted(..)
            | DiskReport::LogDirsDescribed(..)
            | DiskReport::LogDirFailed(_) => false,
        }
    }

    /// Handles the completion of a disk job that this member requested.
    ///
    /// # Errors
    ///
    /// Fails if the metadata log has an I/O error or cannot be decoded.
    #[expect(clippy::wildcard_enum_match_arm, reason = "`owns` filters out the other reports")]
    pub fn step(&mut self, now: Now, report: DiskReport, effects: &mut Effects) -> Result<(), Fatal> {
        if matches!(report, DiskReport::Flushed(..)) {
            self.disk.completed_flushes += 1;
        } else {
            self.disk.completed_jobs += 1;
        }

        match report {
            DiskReport::Opened(_, report) => self.on_opened(now, *report.map_err(storage_error)?, effects)?,
            DiskReport::RecordsLoaded(_, report) => self.on_loaded(now, report, effects)?,
            DiskReport::QuorumStateWritten(report) => {
                report.map_err(storage_error)?;
                self.on_quorum_state_written(now, effects);
            }
            DiskReport::Appended(_, Ok(report)) => self.on_appended(now, report.log_end_offset, effects),
            DiskReport::Appended(_, Err(error)) => self.on_append_failed(now, error, effects)?,
            DiskReport::Flushed(_, report) => self.on_flushed(now, report, effects)?,
            DiskReport::SnapshotWritten(end_offset, report) if self.snapshots.is_being_written(end_offset) => {
                match report {
                    Ok(()) => self.on_snapshot_written(now, effects),
                    Err(error) if error.kind == StorageErrorKind::Full => self.postpone_snapshot(now),
                    Err(error) => return Err(storage_error(error)),
                }
            }
            // This snapshot was downloaded from the leader.
            DiskReport::SnapshotWritten(end_offset, report) => {
                report.map_err(storage_error)?;
                self.on_snapshot_persisted(now, end_offset, effects);
            }
            DiskReport::SnapshotRead(report) => self.on_snapshot_read(report),
            DiskReport::MetadataVerified(report) => self.on_verified(now, report.map_err(storage_error)?, effects),
            DiskReport::MetadataLogRebuilt(report) if matches!(self.role, Role::Starting) => {
                self.on_opened(now, *report.map_err(storage_error)?, effects)?;
                self.on_repaired(MetadataFile::Segment);
            }
            DiskReport::MetadataLogRebuilt(report) => self.on_rebuilt(now, report.map(|state| *state))?,
            report => unreachable!("unexpected disk report for the quorum: {report:?}"),
        }

        self.advance_repair(now, effects);
        self.maybe_request_snapshot(now);
        self.time_state_write(now);
        Ok(())
    }

    fn on_quorum_state_written(&mut self, now: Now, effects: &mut Effects) {
        assert!(
            self.pending_state_writes > 0,
            "the storage has reported a write of quorum-state that was not requested"
        );
        self.pending_state_writes -= 1;
        self.disk.is_stalled = false;

        self.on_state_written(now);
        self.on_repaired(MetadataFile::QuorumState);
        self.open_log(effects);
        self.advance_high_watermark(effects);
    }

    fn on_appended(&mut self, now: Now, log_end_offset: Offset, effects: &mut Effects) {
        self.log.on_appended(log_end_offset);
        self.on_log_written(now, effects);

        // The followers flush the records while this leader does (Raft thesis, section 10.2.1).
        if self.is_leader() {
            self.complete_fetches(effects);
        }
    }

    /// Rolls back the appends after a full disk. Any other error is fatal.
    fn on_append_failed(&mut self, now: Now, error: StorageError, effects: &mut Effects) -> Result<(), Fatal> {
        if error.kind != StorageErrorKind::Full {
            return Err(storage_error(error));
        }

        if !self.is_leader() {
            self.on_follower_no_space(now, effects);
        } else if self.other_voters_needed() > 0 {
            // Resign, because another voter may have space. The backoff avoids an election loop if all disks are full.
            self.on_no_space(now, error, effects);
            self.no_election_before = now.mono.plus_ms(NO_SPACE_BACKOFF_MS);
            self.resign(now, effects);
        } else if self.has_committed_in_epoch() {
            // A sole voter keeps leading, and rejects changes until it has space.
            self.on_no_space(now, error, effects);
        } else {
            // A sole voter cannot even start its epoch.
            return Err(storage_error(error));
        }

        Ok(())
    }

    fn on_flushed(
        &mut self,
        now: Now,
        report: Result<FlushReport, StorageError>,
        effects: &mut Effects,
    ) -> Result<(), Fatal> {
        let up_to = match report {
            Ok(report) => report.up_to,
            // The flush overlapped with a rebuild, which closes the log for a moment. It is requested again.
            Err(error) if error.kind == StorageErrorKind::Missing => Offset::ZERO,
            Err(error) => return Err(storage_error(error)),
        };

        self.log.on_flushed(up_to);
        self.on_log_written(now, effects);
        self.advance_high_watermark(effects);
        Ok(())
    }

    /// Runs the timers that are due. Call this at [`Self::next_deadline`].
    pub fn tick(&mut self, now: Now, effects: &mut Effects) {
        self.suspend_timeouts(now);
        match &self.role {
            Role::Starting => self.tick_founding(now, effects),
            Role::Unattached(_) => self.tick_unattached(now, effects),
            Role::Prospective(_) | Role::Candidate(_) => self.tick_ballot(now, effects),
            Role::Follower(_) => self.tick_follower(now, effects),
            Role::Leader(_) => self.tick_leader(now, effects),
            Role::Resigned(_) => self.tick_resigned(now, effects),
        }

        self.tick_survey(now);
        self.tick_salvage(now, effects);
        self.advance_repair(now, effects);
        self.maybe_request_snapshot(now);
        self.time_state_write(now);
    }

    /// Returns when [`Self::tick`] is next due, or `None` if no timer is set.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        let role = match &self.role {
            Role::Starting => self.founding.as_ref().map(|founding| founding.deadline),
            Role::Unattached(it) => it.next_deadline(),
            Role::Prospective(ballot) | Role::Candidate(ballot) => ballot.next_deadline(),
            Role::Follower(it) => it.next_deadline(),
            Role::Leader(_) if self.has_immediate_work() => Some(Mono::from_micros(0)),
            Role::Leader(it) => it.next_deadline(self.other_voters_needed()),
            Role::Resigned(it) => it.next_deadline(),
        };
        let deadlines =
            [role, self.snapshot_deadline(), self.survey_deadline(), self.salvage_deadline(), self.repair_deadline()];
        deadlines.into_iter().chain([self.absent_controllers_deadline()]).flatten().min()
    }

    /// Takes the next queued event.
    pub fn next_event(&mut self) -> Option<RaftEvent> {
        self.events.pop_front()
    }

    /// Takes the requests to send to other members. The caller passes each outcome to [`Self::on_response`].
    pub fn take_calls(&mut self) -> Vec<Call> {
        let mut calls = core::mem::take(&mut self.calls.outgoing);
        if self.pending_state_writes > 0 {
            self.calls.outgoing = calls.extract_if(.., |call| !self.may_send_early(&call.body)).collect();
        }
        calls
    }

    /// Takes the responses that are ready to send to other members.
    pub fn take_responses(&mut self) -> Vec<(RequestId, ResponseBody)> {
        let mut responses = core::mem::take(&mut self.responses);
        if self.pending_state_writes > 0 {
            self.responses = responses.extract_if(.., |(_, response)| !self.may_respond_early(response)).collect();
        }

        for (request, response) in &mut responses {
            self.translate_endpoints(*request, response);
        }
        responses
    }

    /// Handles a log directory failure. If the directory holds the metadata log, this member can no longer append. The
    /// node keeps serving from its other directories, and stops only if one of this member's disk jobs fails.
    pub fn on_log_dir_failed(&mut self, log_dir: Uuid) {
        if self.log.directory() == Some(log_dir) {
            self.log.go_offline();
        }
    }

    /// Records that this incarnation's broker has registered with the controller, or that the node has no broker role.
    /// From then on, this member may request changes to its own entry in the voter set.
    pub const fn mark_registered(&mut self) {
        self.is_registered = true;
    }

    const fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns the leader's endpoint if this member is a follower.
    #[must_use]
    pub fn leader(&self) -> Option<&Endpoint> {
        match &self.role {
            Role::Follower(it) => Some(&it.endpoint),
            Role::Starting
            | Role::Unattached(_)
            | Role::Prospective(_)
            | Role::Candidate(_)
            | Role::Leader(_)
            | Role::Resigned(_) => None,
        }
    }

    /// Returns whether this member follows a leader that has responded to it. Being a follower is not enough: after a
    /// failed pre-vote, a voter follows its last leader again, even if that leader is dead.
    #[must_use]
    pub const fn has_leader_contact(&self) -> bool {
        let Role::Follower(follower) = &self.role else { return false };
        follower.has_fetched || matches!(follower.fetch_state, follower::FetchState::PersistingSnapshot(..))
    }

    /// Returns the leader of the current epoch, if known.
    #[must_use]
    pub const fn leader_id(&self) -> Option<NodeId> {
        self.leader_and_epoch.leader
    }

    /// Returns the node ids of the current voters.
    pub fn voter_ids(&self) -> impl Iterator<Item = NodeId> {
        self.voters.current().iter().map(|voter| voter.key.id)
    }

    /// Returns the last leader whose listener refused a connection, which suggests that its process has died. The value
    /// is cleared when this member follows a different leader.
    #[must_use]
    pub const fn dead_leader(&self) -> Option<NodeId> {
        self.dead_leader
    }

    /// Returns the current epoch, or 0 before the first election.
    #[must_use]
    pub const fn epoch(&self) -> i32 {
        self.leader_and_epoch.epoch
    }

    /// Returns the offset of the next record to append.
    #[must_use]
    pub const fn log_end_offset(&self) -> Offset {
        self.log.end_offset()
    }

    /// Returns the `directory.id` of the metadata log directory, once the log is open.
    #[must_use]
    pub fn directory(&self) -> Option<Uuid> {
        self.log.directory()
    }

    /// Returns whether all records that were committed when this member joined have been delivered.
    #[must_use]
    pub const fn has_caught_up(&self) -> bool {
        self.has_caught_up
    }

    /// Returns `true` if this node's own appends are committed and no snapshot is being written. A follower does not
    /// wait for the leader's records to commit.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        let is_non_leader = !matches!(self.role, Role::Starting | Role::Leader(_));
        (is_non_leader || self.committed.next() >= self.log.end_offset()) && !self.snapshots.is_writing()
    }

    /// Returns this replica's key.
    fn me(&self) -> ReplicaKey {
        ReplicaKey { id: self.setup.node, directory: self.log.directory().unwrap_or_default() }
    }

    /// Delivers newly committed batches, then emits `Elected` and `CaughtUp` if they are due.
    fn deliver_committed(&mut self, effects: &mut Effects) {
        if let Some(from) = self.committed.deliver(self.high_watermark, &mut self.events) {
            self.log.load(from, LoadPurpose::Committed, effects);
        }
        if !self.is_log_damaged() {
            self.log.release(self.committed.next());
        }

        if let Role::Leader(leader) = &mut self.role
            && !leader.is_announced
            && self.committed.next() >= leader.epoch_start
        {
            leader.is_announced = true;
            self.mark_caught_up();
            self.events.push_back(RaftEvent::Elected { epoch: self.leader_and_epoch.epoch });
        }

        if self.catching_up_to.is_some_and(|end| end <= self.committed.next()) {
            self.mark_caught_up();
        }
    }

    fn mark_caught_up(&mut self) {
        if !self.has_caught_up {
            self.has_caught_up = true;
            self.events.push_back(RaftEvent::CaughtUp);
        }
    }
}

fn storage_error(error: StorageError) -> Fatal {
    Fatal(format!("the metadata log has failed: {error}"))
}
