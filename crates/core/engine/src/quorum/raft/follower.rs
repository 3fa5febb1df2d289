//! The follower role: fetches from the leader, starting at the local log end offset, and truncates records that diverge
//! from the leader's log.
//!
//! | state | event | next state | action |
//! |---|---|---|---|
//! | `Due` | the fetch is due | `Sent` | send Fetch |
//! | `Sent` | the response has records | `Writing` | append; a voter also flushes |
//! | `Sent` | the response has a diverging epoch | `Writing` | truncate |
//! | `Sent` | the response has a snapshot id | `Snapshot` | send FetchSnapshot for each chunk |
//! | `Writing` | the write is slow | `Writing` | repeat the last Fetch ([`super::keep_alive`]) |
//! | `Writing` | the write completes | `Due` | |
//! | `Snapshot` | the last chunk arrives | `PersistingSnapshot` | write the snapshot |
//! | `PersistingSnapshot` | the snapshot is durable | `Writing` | reset the log to the snapshot's end offset |

use alloc::format;
use alloc::vec::Vec;

use bytes::BytesMut;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::messages::FetchResponse;
use ottla_protocol::records::Records;

use super::batches::Entry;
use super::keep_alive::KeepAlive;
use super::messages::{self, FetchPosition, FetchResult, MAX_WAIT_MS};
use super::peers::RequestState;
use super::unattached::Unattached;
use super::{Fatal, Raft, Role, batches};
use crate::interface::effect::Effects;
use crate::interface::peer::{CallId, Endpoint};
use crate::primitives::coverage;
use crate::primitives::snapshot_id::SnapshotId;
use crate::primitives::time::{Mono, Now};

/// Backoff before the next fetch after a disk-full error, in ms.
const NO_SPACE_BACKOFF_MS: i64 = 1000;

/// After the leader's process dies, the voters start elections one after another, this many ms apart. The gap is
/// slightly longer than an election takes on a local network.
const ELECTION_STAGGER_MS: i64 = 50;

/// How long an observer lets the voters elect a successor to a leader that has resigned, before it asks them, in ms.
const SUCCESSION_MS: i64 = 200;

/// The state of the follower role.
#[derive(Debug)]
pub(super) struct Follower {
    /// The leader's endpoint.
    pub(super) endpoint: Endpoint,
    /// When the fetch timeout expires.
    pub(super) deadline: Mono,
    /// Whether a fetch has succeeded since this member became a follower. While the flag is set, this member rejects
    /// pre-votes. The flag is cleared when the leader resigns or refuses a connection, and when this member starts to
    /// write a downloaded snapshot.
    pub(super) has_fetched: bool,
    pub(super) fetch_state: FetchState,
    /// The state of the keep-alive fetch. Set when fetched records are appended, and cleared at the next regular fetch.
    pub(super) keep_alive: Option<KeepAlive>,
    /// The state of this member's AddRaftVoter, RemoveRaftVoter or UpdateRaftVoter request.
    pub(super) voter_request: RequestState,
}

/// The state of the fetch loop.
#[derive(Debug)]
pub(super) enum FetchState {
    Due(Mono),
    Sent(CallId),
    /// Waiting for the log to be persisted up to this offset.
    Writing(Offset),
    Snapshot(SnapshotDownload),
    /// Writing a downloaded snapshot to disk. Holds the snapshot's entries. The fetch timeout is suspended during the
    /// write.
    PersistingSnapshot(SnapshotId, Vec<Entry>),
}

/// A snapshot download in progress.
#[derive(Debug)]
pub(super) struct SnapshotDownload {
    pub(super) id: SnapshotId,
    pub(super) bytes: BytesMut,
    pub(super) request: RequestState,
}

impl Follower {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let fetch = match &self.fetch_state {
            FetchState::Due(at) => Some(*at),
            FetchState::Snapshot(download) => download.request.due(),
            FetchState::Writing(_) => self.keep_alive.and_then(|it| it.request.due()),
            FetchState::Sent(_) => None,
            FetchState::PersistingSnapshot(..) => return None,
        };
        [fetch, self.voter_request.due(), Some(self.deadline)].into_iter().flatten().min()
    }
}

impl Raft {
    /// Becomes a follower of `leader`. If the leader's endpoint is unknown, becomes unattached and continues discovery
    /// instead.
    pub(super) fn become_follower(
        &mut self,
        now: Now,
        epoch: i32,
        leader: NodeId,
        endpoint: Option<Endpoint>,
        effects: &mut Effects,
    ) {
        self.enter_epoch(epoch);

        // Keep `dead_leader` if the leader is unchanged. After a failed pre-vote, this member follows the same leader
        // again, and that leader may still be dead.
        self.dead_leader = self.dead_leader.filter(|dead| *dead == leader);

        let is_same_leader = self.leader_and_epoch.leader == Some(leader);
        let known = if is_same_leader { self.leader_and_epoch.endpoint.take() } else { None };
        self.leader_and_epoch.leader = Some(leader);
        self.leader_and_epoch.endpoint = endpoint.or(known).or_else(|| self.endpoint_of(leader));

        if !self.has_founded_with(leader) {
            self.recover_if_empty(effects);
        }

        let deadline = now.mono.plus_ms(self.setup.timeouts.fetch_ms + self.backoff_ms());
        let role = match self.leader_and_epoch.endpoint.clone() {
            Some(endpoint) => {
                if self.must_flush() {
                    self.log.flush(effects);
                }

                let end_offset = self.log.end_offset();
                let fetch_state =
                    if self.may_fetch() { FetchState::Due(now.mono) } else { FetchState::Writing(end_offset) };
                let voter_request = self.initial_voter_request(now);
                Role::Follower(Follower {
                    endpoint,
                    deadline,
                    has_fetched: false,
                    fetch_state,
                    keep_alive: None,
                    voter_request,
                })
            }
            None => Role::Unattached(Unattached::new(deadline, now.mono.plus_ms(self.setup.timeouts.retry_backoff_ms))),
        };
        self.transition_to(role, effects);
    }

    pub(super) fn tick_follower(&mut self, now: Now, effects: &mut Effects) {
        let Role::Follower(follower) = &self.role else { unreachable!("the caller is a follower") };
        let is_timeout_suspended = matches!(follower.fetch_state, FetchState::PersistingSnapshot(..));
        if follower.deadline <= now.mono && !is_timeout_suspended {
            return self.on_fetch_timeout(now, effects);
        }

        self.maybe_send_voter_request(now);
        let Role::Follower(follower) = &self.role else { unreachable!("a voter request keeps the role") };
        match &follower.fetch_state {
            FetchState::Due(at) if *at <= now.mono => self.send_fetch(effects),
            FetchState::Snapshot(_) => self.send_fetch_snapshot(now),
            FetchState::Writing(_) => self.maybe_send_keep_alive(now),
            FetchState::Due(_) | FetchState::Sent(_) | FetchState::PersistingSnapshot(..) => {}
        }
    }

    /// Handles a refused connection to the leader. This member assumes that the leader's process has died. The voters
    /// skip the fetch timeout and start elections one after another, in order of node id.
    pub(super) fn on_leader_connection_refused(&mut self, now: Now, id: CallId) {
        let leader = self.leader_and_epoch.leader;
        let rank = self.voter_ids().filter(|voter| *voter < self.setup.node && Some(*voter) != leader).count();
        let election_at = now.mono.plus_ms(i64::try_from(rank).unwrap_or(0) * ELECTION_STAGGER_MS);

        if let Role::Follower(follower) = &mut self.role
            && matches!(follower.fetch_state, FetchState::Sent(sent) if sent == id)
        {
            follower.has_fetched = false;
            follower.deadline = follower.deadline.min(election_at);
            self.dead_leader = leader;
        }
    }

    /// Makes an observer look for the successor soon. Only voters get EndQuorumEpoch, and a leader that was removed
    /// from the voter set is not told who has succeeded it.
    fn on_leader_resigned(&mut self, now: Now) {
        if !self.is_in_voter_set()
            && let Role::Follower(follower) = &mut self.role
        {
            follower.deadline = follower.deadline.min(now.mono.plus_ms(SUCCESSION_MS));
        }
    }

    /// Starts a pre-vote, or becomes unattached if this member cannot be a candidate now.
    pub(super) fn on_fetch_timeout(&mut self, now: Now, effects: &mut Effects) {
        if self.can_be_candidate() && self.no_election_before <= now.mono {
            self.become_prospective(now, effects);
        } else {
            let election_at = self.random_election_deadline(now);
            self.become_unattached(now, self.leader_and_epoch.epoch, election_at, effects);
        }
    }

    /// Returns the parameters of this member's next Fetch request.
    pub(super) fn fetch_position(&self) -> FetchPosition {
        // Cap `max_wait_ms`, so that the leader responds before the fetch timeout or the request timeout expires.
        let shortest_ms = self.setup.timeouts.fetch_ms.min(self.setup.timeouts.request_ms);
        let max_wait_ms = i32::try_from(shortest_ms / 2).unwrap_or(i32::MAX);

        // The leader counts a fetch with a replica id toward the majority.
        let may_acknowledge = self.is_trusted_in(self.epoch()) && !self.disk.is_stalled;

        FetchPosition {
            replica: may_acknowledge.then_some(self.me()),
            stalled_node: self.disk.is_stalled.then_some(self.setup.node),
            epoch: self.leader_and_epoch.epoch,
            log_end: self.log.end(),
            high_watermark: (self.high_watermark > Offset::ZERO).then_some(self.high_watermark),
            max_wait_ms: MAX_WAIT_MS.min(max_wait_ms),
        }
    }

    fn send_fetch(&mut self, effects: &mut Effects) {
        if !self.may_fetch() {
            return self.await_log_writes(effects);
        }

        let position = self.fetch_position();
        let Role::Follower(follower) = &mut self.role else { unreachable!("the caller is a follower") };
        let id = self.calls.send(&follower.endpoint, messages::build_fetch_request(&self.setup.cluster_id, position));
        follower.fetch_state = FetchState::Sent(id);
        follower.keep_alive = None;
    }

    /// Handles a Fetch response, or a failed request (`None`).
    pub(super) fn on_fetch_response(
        &mut self,
        now: Now,
        id: CallId,
        response: Option<FetchResponse>,
        effects: &mut Effects,
    ) -> Result<(), Fatal> {
        if self.is_keep_alive(id) {
            self.on_keep_alive_response(now, response);
            return Ok(());
        }

        let Role::Follower(follower) = &mut self.role else { return Ok(()) };
        if !matches!(follower.fetch_state, FetchState::Sent(sent) if sent == id) {
            return Ok(());
        }

        let retry_at = now.mono.plus_ms(self.setup.timeouts.retry_backoff_ms);
        follower.fetch_state = FetchState::Due(retry_at);
        let Some((result, leader_high_watermark)) = response.and_then(messages::parse_fetch_response) else {
            return Ok(());
        };

        if !matches!(result, FetchResult::Error(_)) {
            follower.deadline = now.mono.plus_ms(self.setup.timeouts.fetch_ms);
            follower.has_fetched = true;
            follower.fetch_state = FetchState::Due(now.mono);
            self.speed.leaderless_epochs = 0;
        }

        match result {
            FetchResult::Error(code) => return self.on_fetch_error(now, code),
            FetchResult::Records(records) => self.on_fetched_records(now, records, leader_high_watermark, effects)?,
            FetchResult::Diverging(..) if !self.log.knows_all_epochs() => self.schedule_fetch(retry_at),
            FetchResult::Diverging(epoch, end_offset) => self.truncate_diverging(epoch, end_offset, effects)?,
            FetchResult::Snapshot(id) => {
                let download = SnapshotDownload { id, bytes: BytesMut::new(), request: RequestState::Due(now.mono) };
                follower.fetch_state = FetchState::Snapshot(download);
            }
        }

        self.tick_follower(now, effects);
        Ok(())
    }

    fn on_fetch_error(&mut self, now: Now, code: ErrorCode) -> Result<(), Fatal> {
        if code == ErrorCode::InconsistentClusterId && !self.has_other_endpoints() {
            return Err(Fatal(format!(
                "the quorum leader does not belong to cluster {}: check controller.quorum.bootstrap.servers and the \
                 cluster id that the log directories were formatted with",
                self.setup.cluster_id
            )));
        }

        if code == ErrorCode::NotLeaderOrFollower {
            self.on_leader_resigned(now);
        }
        Ok(())
    }

    /// Appends fetched records, and adopts the leader's high watermark. A follower does that nowhere else, because only
    /// a response with records, even with none, shows that the local log is a prefix of the leader's.
    fn on_fetched_records(
        &mut self,
        now: Now,
        mut records: Records,
        leader_high_watermark: Option<Offset>,
        effects: &mut Effects,
    ) -> Result<(), Fatal> {
        if let Some(limit) = self.append_limit(leader_high_watermark)
            && let Some(bytes) = records.in_memory().filter(|bytes| !bytes.is_empty())
        {
            records = Records::Memory(batches::batches_below(bytes, limit));
            // The leader would return the uncommitted records again at once.
            self.schedule_fetch(now.mono.plus_ms(self.setup.timeouts.retry_backoff_ms));
        }
        self.append_fetched(now, &records, effects)?;

        if let Some(committed_end) = leader_high_watermark {
            self.catching_up_to.get_or_insert(committed_end);
            self.leader_high_watermark = self.leader_high_watermark.max(committed_end);
            self.high_watermark = self.high_watermark.max(committed_end.min(self.log.end_offset()));
        }

        self.deliver_committed(effects);
        Ok(())
    }

    /// Returns whether this member has a non-empty log and knows of other endpoints to try. If so, a cluster id
    /// mismatch is not fatal, because a node of another cluster may have taken over a former leader's address.
    fn has_other_endpoints(&self) -> bool {
        let me = self.setup.node;
        let voters = self.voters.current().iter().filter(|voter| voter.key.id != me && voter.endpoint.is_some());
        self.log.end_offset() > Offset::ZERO && voters.count() + self.setup.bootstrap.len() > 1
    }

    pub(super) fn append_fetched(&mut self, now: Now, records: &Records, effects: &mut Effects) -> Result<(), Fatal> {
        let bytes = &records.in_memory().map(batches::complete_batches).unwrap_or_default();
        if bytes.is_empty() {
            return Ok(());
        }

        let corrupt = |reason| Fatal(format!("the leader sent records that cannot be read: {reason}"));
        let batches = batches::decode(bytes).map_err(corrupt)?;
        self.start_keep_alive(now);

        let size_bytes = self.log.append_fetched(bytes, now.wall, effects).map_err(corrupt)?;
        self.snapshots.on_appended(size_bytes);

        for batch in batches {
            self.voters.on_appended(&batch);
            self.committed.on_appended(batch);
        }

        self.await_log_writes(effects);
        Ok(())
    }

    /// Truncates the log to where it diverges from the leader's. Fails if that would remove committed records.
    fn truncate_diverging(&mut self, epoch: i32, end_offset: Offset, effects: &mut Effects) -> Result<(), Fatal> {
        coverage::QUORUM_FOLLOWER_HAS_DIVERGED.hit();
        let to = self.log.truncation_offset(epoch, end_offset);
        if to < self.high_watermark {
            return Err(Fatal(format!(
                "the quorum leader lacks the committed records from offset {to} (high watermark {}): the quorum has \
                 lost data, or the leader belongs to another cluster",
                self.high_watermark
            )));
        }

        self.log.truncate(to, effects);
        self.voters.truncate(to);
        self.committed.truncate(to);
        self.await_log_writes(effects);
        Ok(())
    }

    /// Rolls back the appends that failed on a full disk, and refetches them after a backoff.
    pub(super) fn on_follower_no_space(&mut self, now: Now, effects: &mut Effects) {
        if let Some(from) = self.log.undo_appends(effects) {
            self.voters.truncate(from);
            self.committed.truncate(from);
            self.schedule_fetch(now.mono.plus_ms(NO_SPACE_BACKOFF_MS));
        }
    }

    fn schedule_fetch(&mut self, at: Mono) {
        if let Role::Follower(follower) = &mut self.role {
            follower.fetch_state = FetchState::Due(at);
        }
    }

    /// Pauses fetching until the pending log writes complete, unless the disk hangs. Requests a flush if one is
    /// required.
    pub(super) fn await_log_writes(&mut self, effects: &mut Effects) {
        if self.must_flush() {
            self.log.flush(effects);
        }

        let end_offset = self.log.end_offset();
        if self.follows_in_memory() {
            self.schedule_fetch(Mono::default());
        } else if let Role::Follower(follower) = &mut self.role {
            follower.fetch_state = FetchState::Writing(end_offset);
        }
    }

    /// Returns whether this member may acknowledge the records below `up_to` to the leader. A voter or a recovering
    /// member must have flushed those records, while an observer only needs to have written them. Returns `false` while
    /// a truncation is pending.
    pub(super) fn is_persisted(&self, up_to: Offset) -> bool {
        let persisted = if self.must_flush() { self.log.flushed_offset() } else { self.log.written_offset() };
        up_to <= persisted && self.log.is_stable()
    }

    /// Resumes fetching if a completed disk operation has persisted the log.
    pub(super) fn on_log_written(&mut self, now: Now, effects: &mut Effects) {
        let Role::Follower(Follower { fetch_state: FetchState::Writing(up_to), .. }) = self.role else { return };
        if !self.is_persisted(up_to) {
            // Request the flush again, in case the earlier flush request was ignored because a truncation was pending.
            if self.must_flush() {
                self.log.flush(effects);
            }
        } else if let Role::Follower(follower) = &mut self.role {
            follower.fetch_state = FetchState::Due(now.mono);
            self.tick_follower(now, effects);
        }
    }
}
