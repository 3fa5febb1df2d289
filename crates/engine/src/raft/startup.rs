//! Startup: opens the log, reads it to the end, and restores the member's role from `quorum-state`.

use alloc::format;
use alloc::string::String;

use bytes::Bytes;
use ottla_protocol::ids::Offset;
use ottla_protocol::log::{LogState, StartupScan};

use super::log::LoadPurpose;
use super::messages::LeaderAndEpoch;
use super::peers::ReplicaKey;
use super::snapshot_file::{self, SnapshotId};
use super::state_file::QuorumState;
use super::voters::{self, Voters};
use super::{Fatal, Raft, RaftEvent, TOPIC, batches};
use crate::effect::Effects;
use crate::time::Now;

impl Raft {
    /// Starts the member from the state found on disk.
    ///
    /// # Errors
    ///
    /// Fails if `quorum-state` or the snapshot cannot be read, or if the log is lost and no other controller is
    /// configured.
    pub fn start(&mut self, now: Now, found: &StartupScan, effects: &mut Effects) -> Result<(), Fatal> {
        let saved = found.quorum_state.as_ref().map(|bytes| QuorumState::from_json(bytes)).transpose();
        self.persisted_state = saved.map_err(|reason| {
            Fatal(format!(
                "__cluster_metadata-0/quorum-state is corrupt: {reason}. See \"The \
                 quorum-state file is corrupt\" in docs/operating.md"
            ))
        })?;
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
        self.start_recovery(found, effects)?;
        self.snapshots.schedule_next(now);
        effects.push(self.log.open_effect());
        Ok(())
    }

    /// Handles an `Opened` report, which storage sends at startup and after a truncation or rollback.
    pub(super) fn on_opened(&mut self, now: Now, state: LogState, effects: &mut Effects) -> Result<(), Fatal> {
        if self.log.directory().is_some() {
            self.log.on_truncated(&state)?;
            self.on_log_written(now, effects);
            return Ok(());
        }
        let newest = self.snapshots.newest();
        self.log.on_opened(&state, newest);
        match newest.filter(|id| state.log_end_offset < id.end_offset || !self.log.matches_snapshot(*id)) {
            // The log is behind the snapshot or diverges from it: the node crashed before flushing the log, or before
            // resetting it to a fetched snapshot. Discard the log, and fetch the records after the snapshot from the
            // leader.
            Some(id) if !self.is_standalone() => self.log.reset_to_snapshot(id, effects),
            _ => self.log.check_covers_snapshot(newest)?,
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
        self.restore_role(now, effects)?;
        for (request, body) in core::mem::take(&mut self.deferred_requests) {
            self.on_request(now, request, &body, effects)?;
        }
        Ok(())
    }

    /// Handles the completion of the oldest log read.
    pub(super) fn on_loaded(&mut self, now: Now, bytes: &Bytes, effects: &mut Effects) -> Result<(), Fatal> {
        let purpose = self.log.take_load_purpose();
        if let LoadPurpose::Fetch(request, epoch) = purpose {
            self.on_fetch_loaded(request, epoch, bytes.clone());
            return Ok(());
        }
        let corrupt = |reason: String| Fatal(format!("{TOPIC}-0 cannot be read: {reason}"));
        let batches = batches::decode(bytes).map_err(corrupt)?;
        let end = batches.last().map(|batch| batch.end_offset);
        let end = end.ok_or_else(|| corrupt(format!("it ends before offset {}", self.log.end_offset())))?;
        if purpose == LoadPurpose::Committed {
            self.committed.on_loaded(batches, self.high_watermark, &mut self.events);
            self.deliver_committed(effects);
            return Ok(());
        }
        self.snapshots.on_appended(bytes.len() as u64);
        for batch in batches {
            self.voters.on_appended(&batch);
            self.committed.on_read(batch);
        }
        self.continue_loading(now, end, effects)
    }

    /// Restores the persisted epoch and vote, and enters the initial role.
    fn restore_role(&mut self, now: Now, effects: &mut Effects) -> Result<(), Fatal> {
        let me = self.me();
        if self.voters.current().is_empty() && self.setup.bootstrap.is_empty() {
            if self.log.is_new() {
                self.voters.bootstrap(Voters::standalone(me, self.setup.endpoints.clone()));
            } else {
                self.voters.set_standalone(me);
            }
        }
        let saved = self.persisted_state.map_or(LeaderAndEpoch::default(), |saved| LeaderAndEpoch {
            epoch: saved.leader_epoch,
            leader: saved.leader,
            endpoint: None,
        });
        let epoch_of_log = self.log.end().0;
        if saved.epoch >= epoch_of_log {
            self.voted =
                self.persisted_state.and_then(|saved| saved.voted).map(|(id, directory)| ReplicaKey { id, directory });
            self.leader_and_epoch = saved;
        } else {
            self.leader_and_epoch = LeaderAndEpoch { epoch: epoch_of_log, leader: None, endpoint: None };
        }
        self.check_epoch()?;
        let current = self.voters.current();
        let is_reachable = |voter: &voters::Voter| voter.key.id != me.id && voter.endpoint.is_some();
        if !self.is_voter() && self.setup.bootstrap.is_empty() && !current.iter().any(is_reachable) {
            return Err(Fatal(format!(
                "the voters in the metadata log are {}, and this node ({me}) is not one of them: start it with --join \
                 to run it as a broker of that cluster",
                voters::names(current)
            )));
        }
        if self.is_only_voter() {
            return self.elect_self(now, effects);
        }
        match self.leader_and_epoch.leader {
            Some(leader) if leader == me.id => self.resign(now, effects),
            Some(leader) => self.become_follower(now, self.leader_and_epoch.epoch, leader, None, effects),
            None => {
                let election_at = self.random_election_deadline(now);
                self.become_unattached(now, self.leader_and_epoch.epoch, election_at, effects);
            }
        }
        Ok(())
    }

    /// Makes a sole voter the leader in one step, with a single write of `quorum-state`.
    fn elect_self(&mut self, now: Now, effects: &mut Effects) -> Result<(), Fatal> {
        self.enter_epoch(self.leader_and_epoch.epoch.saturating_add(1));
        self.become_leader(now, core::iter::once(self.setup.node), effects);
        Ok(())
    }
}
