//! Startup: opens the log, reads it to the end, and restores the member's role from `quorum-state`.

use alloc::format;
use alloc::string::String;

use bytes::Bytes;
use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{DiskJob, LogState, MetadataRebuild, StartupScan, StorageError};

use super::log::LoadPurpose;
use super::log_end::LogEnd;
use super::messages::LeaderAndEpoch;
use super::peers::ReplicaKey;
use super::snapshot_file;
use super::voters::{self, Voters};
use super::{Fatal, Raft, RaftEvent, Role, batches, forced_recovery, storage_error};
use crate::config::SoleVoter;
use crate::interface::effect::{Effect, Effects};
use crate::metadata::METADATA_TOPIC;
use crate::primitives::snapshot_id::SnapshotId;
use crate::primitives::time::Now;

impl Raft {
    /// Starts the member from the state found on disk.
    ///
    /// # Errors
    ///
    /// Fails if the snapshot cannot be decoded, or if records are lost and no other controller is known.
    pub fn start(&mut self, now: Now, found: &StartupScan, effects: &mut Effects) -> Result<(), Fatal> {
        if let Some((end_offset, epoch, bytes)) = &found.snapshot {
            let id = SnapshotId { end_offset: *end_offset, epoch: *epoch };
            let entries = snapshot_file::read(bytes).map_err(|reason| {
                Fatal(format!("the metadata snapshot that ends at {end_offset} cannot be read: {reason}"))
            })?;

            self.voters.reset_to_snapshot(id.end_offset, &entries);
            self.committed.reset_to(id.end_offset);
            self.high_watermark = id.end_offset;
            self.snapshots.set_newest(id);
            self.events.push_back(RaftEvent::Snapshot(id, entries));
        }

        self.assess_damage(found, effects)?;
        self.startup_rebuild = found.metadata_damage.as_ref().map(|damage| MetadataRebuild {
            open: self.log.open_request(),
            start: damage.start,
            batches: damage.intact.clone(),
            salvaged: found.salvaged_batches.clone(),
        });

        if let Some(saved) = self.persisted_state {
            self.leader_and_epoch = LeaderAndEpoch { epoch: saved.leader_epoch, leader: saved.leader, endpoint: None };
            self.voted = saved.voted.map(|(id, directory)| ReplicaKey { id, directory });
        }

        if self.is_recovering() {
            self.persist_quorum_state(effects);
        }

        self.snapshots.schedule_next(now);
        self.open_log(effects);
        Ok(())
    }

    /// At startup, opens or rebuilds the log once `quorum-state` is written. Both erase the evidence of a loss.
    pub(super) fn open_log(&mut self, effects: &mut Effects) {
        if matches!(self.role, Role::Starting) && self.pending_state_writes == 0 {
            effects.push(match self.startup_rebuild.take() {
                Some(rebuild) => Effect::Disk(DiskJob::RebuildMetadataLog(rebuild.into())),
                None => self.log.open_effect(),
            });
        }
    }

    /// Handles an `Opened` report, which storage sends at startup and after a truncation or rollback.
    pub(super) fn on_opened(&mut self, now: Now, state: LogState, effects: &mut Effects) -> Result<(), Fatal> {
        if self.log.directory().is_none() {
            return self.on_first_opened(now, &state, effects);
        }

        self.log.on_truncated(&state)?;
        if matches!(self.role, Role::Starting) {
            return self.continue_loading(now, self.committed.next(), effects);
        }

        self.on_log_written(now, effects);
        Ok(())
    }

    /// Reconciles the log with the newest snapshot at startup, and begins to read it.
    fn on_first_opened(&mut self, now: Now, state: &LogState, effects: &mut Effects) -> Result<(), Fatal> {
        let newest = self.snapshots.newest();
        self.log.on_opened(state, newest);

        if let Some(flushed) = state.lost_below.filter(|flushed| *flushed > self.snapshot_end()) {
            self.begin_recovery(LogEnd { offset: flushed, ..self.log.end() });
        }

        // The log can be behind the snapshot or diverge from it, if the node has crashed before flushing the log, or
        // before resetting it to a fetched snapshot.
        let superseding = newest.filter(|id| state.log_end_offset < id.end_offset || !self.log.matches_snapshot(*id));
        match superseding {
            // A forced recovery makes this node the sole voter, which appends as soon as it starts. So it has to wait
            // until the old log is gone.
            Some(id) if forced_recovery::is_between_offsets(state.log_end_offset, id.end_offset) => {
                self.log.reset_to_snapshot(id, effects);
                return Ok(());
            }
            // The leader has the records after the snapshot.
            Some(id) if !self.is_standalone() => self.log.reset_to_snapshot(id, effects),
            Some(_) | None => self.log.check_covers_snapshot(newest)?,
        }

        self.continue_loading(now, self.committed.next(), effects)
    }

    /// Returns whether this member is alone, and so cannot fetch lost records from another member.
    fn is_standalone(&self) -> bool {
        self.voters.current().len() <= 1 && self.setup.bootstrap.is_empty()
    }

    /// Reads the next part of the log, or finishes startup at the log end. Even the uncommitted end of the log is
    /// needed, because a voter set takes effect as soon as it is appended (KIP-853).
    fn continue_loading(&mut self, now: Now, from: Offset, effects: &mut Effects) -> Result<(), Fatal> {
        if from < self.log.end_offset() {
            self.log.load(from, LoadPurpose::Start, effects);
            return Ok(());
        }

        if self.begin_founding(now) {
            return self.replay_deferred_requests(now, effects);
        }
        self.finish_startup(now, effects)
    }

    pub(super) fn finish_startup(&mut self, now: Now, effects: &mut Effects) -> Result<(), Fatal> {
        self.restore_role(now, effects)?;
        self.replay_deferred_requests(now, effects)
    }

    fn replay_deferred_requests(&mut self, now: Now, effects: &mut Effects) -> Result<(), Fatal> {
        for (request, body) in core::mem::take(&mut self.deferred_requests) {
            self.on_request(now, request, &body, effects)?;
        }

        Ok(())
    }

    /// Handles the completion of the oldest log read.
    pub(super) fn on_loaded(
        &mut self,
        now: Now,
        loaded: Result<Bytes, StorageError>,
        effects: &mut Effects,
    ) -> Result<(), Fatal> {
        let (purpose, from) = self.log.take_load();
        if let LoadPurpose::Fetch(request, epoch) = purpose {
            return self.on_fetch_loaded(request, epoch, from, loaded);
        }

        // The startup scan has just verified these batches. If they are damaged now, the next startup repairs them.
        let bytes = &loaded.map_err(storage_error)?;
        let corrupt = |reason: String| Fatal(format!("{METADATA_TOPIC}-0 cannot be read: {reason}"));
        let batches = batches::decode(bytes).map_err(corrupt)?;
        let end = batches.last().map(|batch| batch.end_offset);
        let end = end.ok_or_else(|| corrupt(format!("it ends before offset {}", self.log.end_offset())))?;

        if purpose == LoadPurpose::Committed {
            self.committed.on_loaded(batches, self.high_watermark, &mut self.events);
            self.deliver_committed(effects);
            return Ok(());
        }

        self.snapshots.on_appended(bytes.len() as u64);
        self.log.retain(bytes);

        for batch in batches {
            self.voters.on_appended(&batch);
            self.committed.on_read(batch);
        }

        self.continue_loading(now, end, effects)
    }

    /// Enters the initial role.
    fn restore_role(&mut self, now: Now, effects: &mut Effects) -> Result<(), Fatal> {
        if self.voters.current().is_empty() && self.setup.bootstrap.is_empty() {
            self.become_sole_voter()?;
        }

        self.enter_epoch(self.log.end().epoch);
        self.confirm_recovery()?;
        self.schedule_verification(now);
        self.check_epoch()?;
        self.check_can_reach_quorum()?;

        if self.is_only_voter() {
            self.check_may_run_alone()?;
            self.elect_self(now, effects);
            return Ok(());
        }

        match self.leader_and_epoch.leader {
            // A leader that has restarted may have lost records of its epoch, and must not lead in it again.
            Some(leader) if leader == self.setup.node => self.resign(now, effects),
            Some(leader) => self.become_follower(now, self.epoch(), leader, None, effects),
            None => {
                let election_at = self.random_election_deadline(now);
                self.become_unattached(now, self.epoch(), election_at, effects);
            }
        }

        Ok(())
    }

    /// Makes this node the voter set, because neither its log nor its configuration names a controller.
    fn become_sole_voter(&mut self) -> Result<(), Fatal> {
        if self.setup.sole_voter != SoleVoter::Allowed {
            return Err(Fatal(format!(
                "this node belongs to the existing cluster {}, but knows none of its controllers. Start it with \
                 --join, and with a controller address that no other node advertises. To create a new cluster \
                 instead, use an empty data directory",
                self.setup.cluster_id
            )));
        }

        if self.log.is_new() {
            self.voters.bootstrap(Voters::standalone(self.me(), self.setup.endpoints.clone()));
        } else {
            self.voters.set_standalone(self.me());
        }
        Ok(())
    }

    /// Fails if this node is not a voter, and has no address at which to find one.
    fn check_can_reach_quorum(&self) -> Result<(), Fatal> {
        let me = self.me();
        let voters = self.voters.current();
        let knows_other_voter = voters.iter().any(|voter| voter.key.id != me.id && voter.endpoint.is_some());
        if self.is_voter() || knows_other_voter || !self.setup.bootstrap.is_empty() {
            return Ok(());
        }

        Err(Fatal(format!(
            "the voters in the metadata log are {}, and this node ({me}) is not one of them: start it with --join to \
             run it as a broker of that cluster",
            voters::names(voters)
        )))
    }

    /// Fails if the configuration of the only voter shows that it was not meant to be a quorum by itself.
    fn check_may_run_alone(&self) -> Result<(), Fatal> {
        let me = self.me();
        if !self.setup.is_controller {
            return Err(Fatal(format!(
                "this node ({me}) is the only voter in its metadata log, but is not a controller: add \
                 --controller-port, and controller to its process.roles if that is set"
            )));
        }

        if self.setup.sole_voter == SoleVoter::Forbidden {
            return Err(Fatal(format!(
                "this node ({me}) is the only voter in its metadata log, so it would run a cluster of its own instead \
                 of joining one. To join, use an empty data directory. If this is the cluster's only controller, \
                 start it without --join"
            )));
        }

        Ok(())
    }

    /// Makes a sole voter the leader in one step, with a single write of `quorum-state`.
    fn elect_self(&mut self, now: Now, effects: &mut Effects) {
        self.enter_epoch(self.leader_and_epoch.epoch.saturating_add(1));
        self.become_leader(now, core::iter::once(self.setup.node), effects);
    }
}
