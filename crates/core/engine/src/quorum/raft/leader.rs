//! The leader role: starts the epoch, appends records, and advances the high watermark.

use alloc::format;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{NodeId, Offset, Timestamp};
use ottla_protocol::messages::{MetadataRecord, voters_record};
use ottla_protocol::records::BatchBuilder;
use ottla_storage_api::log::StorageError;

use super::batches::{self, Batch, Content, Entry, MAX_BATCH_BYTES, VersionedRecord};
use super::fetches::ParkedFetch;
use super::messages;
use super::peers::{ReplicaKey, RequestState};
use super::pending_change;
use super::{AppendError, Fatal, Raft, RaftEvent, Role, voters};
use crate::interface::effect::Effects;
use crate::interface::peer::CallId;
use crate::primitives::time::{Mono, Now};

/// How long the leader tracks an observer after its last fetch, in ms.
pub(super) const OBSERVER_SESSION_TIMEOUT_MS: i64 = 300_000;

/// The state of the leader role.
#[derive(Debug)]
pub(super) struct Leader {
    /// The start offset of this leader's epoch.
    pub(super) epoch_start: Offset,
    /// Whether `RaftEvent::Elected` has been emitted.
    pub(super) is_announced: bool,
    /// The progress of the other voters, and of the observers. An observer is dropped once it has been silent for
    /// `OBSERVER_SESSION_TIMEOUT_MS`.
    pub(super) replicas: OrdMap<ReplicaKey, Progress>,
    /// Fetches waiting for new records or a new high watermark.
    pub(super) parked: Vec<ParkedFetch>,
    /// Whether the voter set has this leader's current endpoints.
    pub(super) is_endpoint_current: bool,
    /// The voter change in progress.
    pub(super) voter_change: Option<pending_change::Pending>,
    /// The directory ids and endpoints reported by the followers of a static quorum.
    pub(super) static_voters: OrdMap<NodeId, voters_record::Voter>,
    /// How long the leader may go without fetches from a majority before it resigns.
    check_quorum_timeout_ms: i64,
    /// Until when the voters may take to start fetching, if the election was slow.
    pub(super) no_quorum_check_before: Mono,
}

/// A replica's replication progress.
#[derive(Debug, Clone, Copy)]
pub(super) struct Progress {
    /// The replica's log end offset, or `None` before its first fetch.
    pub(super) end_offset: Option<Offset>,
    /// The time of the replica's last request. Before its first request, the time when the leader began to track it.
    pub(super) last_contact: Mono,
    /// The time of the last fetch, and the leader's log end offset at that time.
    pub(super) last_fetch: Option<(Mono, Offset)>,
    /// The last time that the replica was caught up.
    pub(super) caught_up_at: Option<Mono>,
    /// Until when the replica's latest report of a hung disk counts.
    pub(super) stalled_until: Option<Mono>,
    /// Until when the observer's latest request to become a voter counts.
    pub(super) waiting_until: Option<Mono>,
    /// The state of the BeginQuorumEpoch request to a voter; `None` for an observer.
    begin_epoch_request: Option<RequestState>,
}

impl Progress {
    const fn new(now: Mono, begin_epoch_request: Option<RequestState>) -> Self {
        Self {
            end_offset: None,
            last_contact: now,
            last_fetch: None,
            caught_up_at: None,
            stalled_until: None,
            waiting_until: None,
            begin_epoch_request,
        }
    }

    pub(super) const fn is_voter(&self) -> bool {
        self.begin_epoch_request.is_some()
    }

    /// Records a fetch at `end_offset`. `leader_end` is the leader's current log end offset.
    fn record_fetch(&mut self, now: Mono, end_offset: Offset, leader_end: Offset) {
        self.end_offset = Some(end_offset);
        if end_offset >= leader_end {
            self.caught_up_at = Some(now);
        } else if let Some((at, previous_end)) = self.last_fetch
            && end_offset >= previous_end
        {
            self.caught_up_at = Some(at);
        }

        self.last_fetch = Some((now, leader_end));
    }
}

impl Leader {
    /// Returns the leader's next deadline. `needed` is the number of other voters required for a majority.
    pub(super) fn next_deadline(&self, needed: usize) -> Option<Mono> {
        let begin_epoch_request = self.replicas.values().filter_map(|replica| replica.begin_epoch_request?.due());
        let parked = self.parked.iter().map(|fetch| fetch.deadline);
        let change = self.voter_change.as_ref().and_then(pending_change::Pending::next_deadline);
        begin_epoch_request.chain(parked).chain(self.check_quorum_deadline(needed)).chain(change).min()
    }

    /// Returns when the check-quorum timeout expires, or `None` if the leader is a majority by itself.
    fn check_quorum_deadline(&self, needed: usize) -> Option<Mono> {
        let voters = self.replicas.values().filter(|replica| replica.is_voter());
        let majority_seen_at = reached_by(voters.map(|voter| voter.last_contact).collect(), needed)?;
        Some(majority_seen_at.plus_ms(self.check_quorum_timeout_ms).max(self.no_quorum_check_before))
    }

    /// Returns the end of the records that another voter has acknowledged in this epoch.
    fn acknowledged_end(&self, voter: ReplicaKey) -> Offset {
        let replica = self.replicas.iter().find(|(key, _)| voter.matches(**key));
        replica.and_then(|(_, progress)| progress.end_offset).unwrap_or(Offset::ZERO)
    }
}

impl Raft {
    /// Becomes the leader and appends the LeaderChange record. In a new quorum, also appends the initial voter set.
    pub(super) fn become_leader(&mut self, now: Now, granting: impl Iterator<Item = NodeId>, effects: &mut Effects) {
        assert_eq!(self.leader_and_epoch.leader, None, "epoch {} already has a leader", self.epoch());

        let me = self.me();
        let current = self.voters.current().to_vec();
        self.leader_and_epoch.leader = Some(self.setup.node);
        self.leader_and_epoch.endpoint = self.setup.endpoint();

        let others = current.iter().filter(|voter| !voter.key.matches(me));
        let progress = Progress::new(now.mono, Some(RequestState::Due(now.mono)));
        let leader = Leader {
            epoch_start: self.log.end_offset(),
            is_announced: false,
            replicas: others.map(|voter| (voter.key, progress)).collect(),
            parked: Vec::new(),
            is_endpoint_current: !self.has_endpoint_changed(),
            voter_change: None,
            static_voters: OrdMap::new(),
            // As in Kafka, the check-quorum timeout is 1.5 times the fetch timeout.
            check_quorum_timeout_ms: self.setup.timeouts.fetch_ms * 3 / 2,
            no_quorum_check_before: now.mono.plus_ms(self.backoff_ms()),
        };
        self.transition_to(Role::Leader(leader), effects);

        let mut controls = Vec::from([voters::leader_change(self.setup.node, &current, granting)]);
        if self.log.is_new() && self.log.end_offset() == Offset::ZERO {
            controls.extend(self.voters.latest().to_controls());
        }

        let batch = batches::encode_controls(&controls, now.wall)
            .expect("the control records that start an epoch are always encodable");
        self.append_batch(batch, controls.into_iter().map(Content::Control), now.wall, effects);
        self.advance_high_watermark(effects);
        self.tick_leader(now, effects);
    }

    pub(super) fn tick_leader(&mut self, now: Now, effects: &mut Effects) {
        // A founder was elected with an empty log, and is no longer a voter when it resigns after its removal.
        self.remember_voting();

        let needed = self.other_voters_needed();
        let Role::Leader(leader) = &mut self.role else { unreachable!("the caller is the leader") };
        let has_lost_quorum = leader.check_quorum_deadline(needed).is_some_and(|at| at <= now.mono);

        leader.replicas.retain(|_, replica| {
            replica.is_voter() || now.mono < replica.last_contact.plus_ms(OBSERVER_SESSION_TIMEOUT_MS)
        });

        if has_lost_quorum || self.must_resign() {
            return self.resign(now, effects);
        }

        self.send_begin_quorum_epoch(now);
        self.call_absent_controllers(now);
        self.expire_fetches(now);
        self.expire_change(now);
        self.maybe_update_own_endpoint(now, effects);
    }

    /// Returns whether the leader must resign or update its endpoint now.
    pub(super) fn has_immediate_work(&self) -> bool {
        self.must_resign() || self.must_update_endpoint()
    }

    /// Returns whether this leader must resign. It must resign if its log has failed or hangs, or if its removal from
    /// the voter set is committed. In each case, it resigns only if another voter can take over.
    fn must_resign(&self) -> bool {
        let is_removed = !self.is_voter() && self.high_watermark > self.voters.changed_at();
        let has_successor = self.majority() > usize::from(self.is_voter());
        ((self.log.is_offline() || is_removed) && has_successor) || self.must_resign_for_stall()
    }

    /// Returns the number of other voters that this leader needs for a majority.
    pub(super) fn other_voters_needed(&self) -> usize {
        self.majority() - usize::from(self.is_voter())
    }

    /// Updates the tracked replicas after a voter set change, and schedules BeginQuorumEpoch for new voters.
    pub(super) fn update_voter_states(&mut self, now: Now) {
        let me = self.me();
        let Role::Leader(leader) = &mut self.role else { return };
        let voters = self.voters.current();

        // The keys of static voters have no directory ids, but the upgrade to `kraft.version` 1 adds them. Move each
        // voter's progress from its old key to its new key.
        for (old_key, progress) in core::mem::take(&mut leader.replicas) {
            let voter = voters.iter().find(|voter| old_key.matches(voter.key));
            leader.replicas.insert(voter.map_or(old_key, |voter| voter.key), progress);
        }

        // Promote observers, and demote former voters.
        for (key, replica) in &mut leader.replicas {
            let is_listed = voters.iter().any(|voter| voter.key.matches(*key));
            if !is_listed {
                replica.begin_epoch_request = None;
            } else if !replica.is_voter() {
                replica.begin_epoch_request = Some(RequestState::Due(now.mono));
                replica.last_contact = now.mono;
            }
        }

        // Start to track the voters that have never fetched.
        for voter in voters.iter().filter(|voter| !voter.key.matches(me)) {
            if !leader.replicas.keys().any(|key| voter.key.matches(*key)) {
                leader.replicas.insert(voter.key, Progress::new(now.mono, Some(RequestState::Due(now.mono))));
            }
        }
    }

    /// Sends the BeginQuorumEpoch requests that are due. As in Kafka, a voter gets one whenever it has not fetched for
    /// a while. Its response tells this leader if that voter has recovered the quorum without the others (ADR 0041).
    fn send_begin_quorum_epoch(&mut self, now: Now) {
        let node = self.setup.node;
        let epoch = self.leader_and_epoch.epoch;
        let Role::Leader(leader) = &mut self.role else { unreachable!("the caller is the leader") };
        for (key, replica) in &mut leader.replicas {
            if !replica.begin_epoch_request.is_some_and(|request| request.is_due(now.mono)) {
                continue;
            }

            replica.begin_epoch_request = Some(match self.voters.endpoint_of(*key) {
                Some(to) => {
                    let own = &self.setup.endpoints;
                    let body = messages::build_begin_epoch_request(&self.setup.cluster_id, *key, node, epoch, own);
                    RequestState::Sent(self.calls.send(to, body))
                }
                None => RequestState::Done,
            });
        }
    }

    /// Handles a BeginQuorumEpoch response or a failed request, and schedules the next request.
    pub(super) fn on_begin_epoch_response(&mut self, now: Now, id: CallId, is_acked: bool) {
        let timeouts = self.setup.timeouts;
        let next_at = now.mono.plus_ms(if is_acked { timeouts.fetch_ms } else { timeouts.retry_backoff_ms });
        self.on_absent_response(id, next_at);

        let Role::Leader(leader) = &mut self.role else { return };
        let mut requests = leader.replicas.values_mut().filter_map(|replica| replica.begin_epoch_request.as_mut());
        if let Some(request) = requests.find(|request| **request == RequestState::Sent(id)) {
            *request = RequestState::Due(next_at);
        }
    }

    /// Records that a replica has sent a request in this epoch. The request counts as contact for check-quorum, even if
    /// the replica is far behind.
    pub(super) fn record_contact(&mut self, now: Now, replica: ReplicaKey) {
        let Role::Leader(leader) = &mut self.role else { unreachable!("the leader epoch was checked") };
        if let Some((_, progress)) = leader.replicas.iter_mut().find(|(known, _)| known.matches(replica)) {
            progress.last_contact = now.mono;
            if let Some(request) = &mut progress.begin_epoch_request {
                *request = RequestState::Due(now.mono.plus_ms(self.setup.timeouts.fetch_ms));
            }
        }
    }

    /// Records a replica's fetch offset and advances the high watermark if possible.
    pub(super) fn record_progress(&mut self, now: Now, replica: ReplicaKey, end_offset: Offset, effects: &mut Effects) {
        let leader_end = self.log.end_offset();
        let Role::Leader(leader) = &mut self.role else { unreachable!("the leader epoch was checked") };

        // Look up the key with `matches`, because a static voter is tracked without its directory id.
        let known = leader.replicas.keys().copied().find(|known| known.matches(replica)).unwrap_or(replica);
        let progress = leader.replicas.entry(known).or_insert(Progress::new(now.mono, None));
        progress.last_contact = now.mono;
        progress.record_fetch(now.mono, end_offset, leader_end);

        self.maybe_add_new_voter(now, effects);
        self.advance_high_watermark(effects);
    }

    /// Checks that records can be appended now.
    ///
    /// # Errors
    ///
    /// Fails if this node is not the leader, its log is offline, or a truncation or a rollback after a disk-full error
    /// is pending.
    pub fn check_appends(&self) -> Result<(), AppendError> {
        if matches!(self.role, Role::Leader(_)) { self.log.check_appends() } else { Err(AppendError::NotLeader) }
    }

    /// Appends records as one batch. The caller must call [`Self::flush`] before the end of the step.
    ///
    /// # Errors
    ///
    /// Fails without appending if [`Self::check_appends`] fails, or if the batch is too large or cannot be encoded.
    pub fn append(
        &mut self,
        records: Vec<VersionedRecord>,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<(), AppendError> {
        self.check_appends()?;
        let batch = batches::encode_records(&records, now).map_err(|_| AppendError::NotEncodable)?;
        if batch.size_bytes() > MAX_BATCH_BYTES {
            return Err(AppendError::TooLarge);
        }

        self.append_batch(batch, records.into_iter().map(|versioned| Content::Record(versioned.record)), now, effects);
        Ok(())
    }

    /// Requests a flush of all records appended since the last call. The leader's replica counts toward a commit only
    /// once it is flushed.
    pub fn flush(&mut self, effects: &mut Effects) {
        if matches!(self.role, Role::Leader(_)) {
            self.log.flush(effects);
        }
    }

    /// Returns the appended but uncommitted metadata records, in log order.
    pub fn uncommitted(&self) -> impl Iterator<Item = &MetadataRecord> {
        let holds_records = |event: &RaftEvent| matches!(event, RaftEvent::Committed(_) | RaftEvent::Snapshot(..));
        debug_assert!(!self.events.iter().any(holds_records), "committed records are still queued as events");
        self.committed.uncommitted()
    }

    pub(super) fn append_batch(
        &mut self,
        batch: BatchBuilder,
        contents: impl Iterator<Item = Content>,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        let base_offset = self.log.end_offset();
        let epoch = self.leader_and_epoch.epoch;
        let size_bytes = self.log.append(batch, epoch, now, effects);
        let offsets = (base_offset.get()..).map(Offset::new);
        let entries =
            offsets.zip(contents).map(|(offset, content)| Entry { offset, timestamp: now, content }).collect();
        self.snapshots.on_appended(size_bytes.into());

        let batch = Batch { base_offset, end_offset: self.log.end_offset(), epoch, size_bytes, entries };
        self.voters.on_appended(&batch);
        self.committed.on_appended(batch);
    }

    /// Returns whether this member is the leader and has committed a record in its own epoch.
    pub(super) fn has_committed_in_epoch(&self) -> bool {
        matches!(&self.role, Role::Leader(leader) if self.high_watermark > leader.epoch_start)
    }

    /// Commits the records that a majority of the voters has flushed, and completes what has waited for them. Does
    /// nothing unless this member is the leader.
    pub(super) fn advance_high_watermark(&mut self, effects: &mut Effects) {
        let Role::Leader(leader) = &self.role else { return };
        let reached = self.majority_end(leader);

        // Records of earlier epochs commit only together with a record of this epoch; otherwise a later leader might
        // lack them (Raft paper, section 5.4.2). A sole voter is exempt, because no other node can become the leader.
        let may_commit = reached > leader.epoch_start || self.is_own_majority();
        if may_commit && reached > self.high_watermark {
            self.high_watermark = reached;
            self.speed.leaderless_epochs = 0;
        }

        self.complete_fetches(effects);
        self.deliver_committed(effects);
        self.finish_change();
    }

    /// Returns the end of the records that a majority of the voters has flushed.
    fn majority_end(&self, leader: &Leader) -> Offset {
        // For records of this epoch, the leader counts itself only once the epoch is persisted in `quorum-state`.
        let flushed = self.log.flushed_offset();
        let own_end = if self.pending_state_writes == 0 { flushed } else { flushed.min(leader.epoch_start) };

        let me = self.me();
        let mut ends = Vec::new();
        for voter in self.voters.current() {
            ends.push(if voter.key.matches(me) { own_end } else { leader.acknowledged_end(voter.key) });
        }

        reached_by(ends, self.majority()).unwrap_or(Offset::ZERO)
    }

    /// Rolls back the append that failed on a full disk, and all later ones.
    pub(super) fn on_no_space(&mut self, now: Now, error: StorageError, effects: &mut Effects) {
        if let Some(from) = self.log.undo_appends(effects) {
            self.voters.truncate(from);
            self.update_voter_states(now);
            self.undo_change(from);
            self.committed.truncate(from);
            self.events.push_back(RaftEvent::AppendFailed { from, error });
        }
    }

    /// Fails if the epoch has reached its maximum value.
    pub(super) fn check_epoch(&self) -> Result<(), Fatal> {
        if self.leader_and_epoch.epoch == i32::MAX {
            return Err(Fatal(format!(
                "the quorum epoch has reached its maximum value, {}",
                self.leader_and_epoch.epoch
            )));
        }
        Ok(())
    }
}

/// Returns the highest value that at least `count` of the `values` have reached, or `None` if `count` is 0 or too high.
fn reached_by<T: Ord + Copy>(mut values: Vec<T>, count: usize) -> Option<T> {
    values.sort_unstable_by(|a, b| b.cmp(a));
    values.get(count.checked_sub(1)?).copied()
}
