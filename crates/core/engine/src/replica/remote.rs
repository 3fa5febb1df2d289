//! The records of a tiered replica that are in remote storage (KIP-405).
//!
//! `log_start_offset <= local_log_start_offset`, and the records in between exist only remotely. The leader epoch cache
//! covers them too, which is how a replica recognizes the segments of its own history.

use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_storage_api::log::{DiskJob, LogPrefix, LogRead, LogRestart, LogSearch, OffsetQuery, Ticket};
use ottla_storage_api::remote::{Lineage, RemoteJob, RemoteSegment};

use super::Replica;
use crate::interface::effect::{Effect, Effects};

impl Replica {
    pub(crate) fn is_tiered(&self) -> bool {
        self.config.log.tiering.is_some()
    }

    /// Returns whether the log is tiered, and `remote.log.copy.disable` is off.
    pub(crate) fn uploads_segments(&self) -> bool {
        self.config.log.tiering.is_some_and(|tiering| !tiering.is_copy_disabled)
    }

    /// Returns whether the record at `offset` exists only in remote storage.
    pub(crate) fn is_remote(&self, offset: Offset) -> bool {
        (self.bounds.start()..self.bounds.local_start()).contains(&offset)
    }

    /// Returns the remote segments, or `None` until the broker has loaded their metadata.
    pub(crate) const fn lineage(&self) -> Option<&Lineage> {
        self.tier.lineage()
    }

    pub(crate) fn set_lineage(&mut self, lineage: Option<Lineage>) {
        self.tier.set_lineage(lineage, self.bounds.local_start());
    }

    /// Returns the first local offset whose segment this broker has not found in its own store.
    pub(crate) fn stored_end(&self) -> Offset {
        self.tier.stored_end(self.bounds.local_start()..self.uploaded_end())
    }

    pub(crate) fn on_segments_found(&mut self, segments: &[Arc<RemoteSegment>]) {
        self.tier.on_segments_found(segments, self.stored_end());
    }

    /// Returns the first local offset that is not known to be in remote storage.
    pub(crate) fn uploaded_end(&self) -> Offset {
        let local_start = self.local_log_start_offset();
        match self.lineage() {
            Some(lineage) if self.is_tiered() && !self.is_truncating() => lineage.uploaded_end(local_start),
            Some(_) | None => local_start,
        }
    }

    /// Returns the last offset that is in remote storage, if any is (KIP-1005).
    pub(crate) fn highest_remote_offset(&self) -> Option<Offset> {
        let last = Offset::from_wire(self.uploaded_end().get() - 1)?;
        if last < self.log_start_offset() {
            return None;
        }

        let is_uploaded = self.lineage()?.contiguous_from(last).next().is_some();
        is_uploaded.then_some(last)
    }

    /// Returns the job that reads remote records.
    pub(crate) fn remote_read(&self, read: LogRead) -> RemoteJob {
        RemoteJob::Read(read, self.lineage().cloned().unwrap_or_default())
    }

    /// Replaces the lineage of a job, if segments have been uploaded since it was taken. Returns whether they have.
    pub(crate) fn renew_lineage(&self, lineage: &mut Lineage) -> bool {
        let end = |lineage: &Lineage| lineage.from(Offset::ZERO).last().map(|link| link.offsets.end);
        let Some(own) = self.lineage() else { return false };
        let has_grown = end(own) > end(lineage);
        if has_grown {
            lineage.clone_from(own);
        }
        has_grown
    }

    /// Returns the job that reads batches into memory, from whichever tier has them.
    pub(crate) fn load(&self, ticket: Ticket, read: LogRead) -> Effect {
        if self.is_remote(read.from) {
            return Effect::Remote(ticket, Box::new(self.remote_read(read)));
        }
        Effect::Disk(DiskJob::Load(ticket, Vec::from([read]), read.max_bytes.into()))
    }

    /// Returns the job that looks up an offset. A tiered log may delete local segments at any time, so its searches
    /// always cover both tiers.
    pub(crate) fn find_offset(&self, ticket: Ticket, query: OffsetQuery, upper: Offset) -> Effect {
        let search = LogSearch { log: self.log, query, upper, skips_damage: self.is_all_damage_unrepairable };
        if !self.is_tiered() {
            return Effect::Disk(DiskJob::FindOffset(ticket, search));
        }

        let lineage = self.lineage().cloned().unwrap_or_default();
        Effect::Remote(ticket, Box::new(RemoteJob::FindOffset(search, lineage)))
    }

    /// Returns whether this replica has been elected with an empty log, for example after its disk was replaced, and
    /// has yet to find out whether it must continue after remote records. It serves no requests meanwhile.
    pub(crate) fn awaits_tier(&self) -> bool {
        self.next_offset() == self.log_start_offset()
            && self.is_tiered()
            && self.is_leader()
            && !self.tier.is_checked(self.leader_epoch())
    }

    pub(crate) const fn on_tier_checked(&mut self) {
        self.tier.on_checked(self.leader_epoch());
    }

    /// Stops fetching until [`Self::end_restart`] is called, or the leader epoch changes.
    pub(crate) const fn begin_restart(&mut self) {
        self.tier.begin_restart(self.leader_epoch());
    }

    /// Returns whether this replica waits for the state at the end of the remote records.
    pub(crate) fn awaits_restart(&self) -> bool {
        self.tier.awaits_restart(self.leader_epoch()) && self.is_online()
    }

    /// Empties the log and continues after a prefix with this log start offset, which was chosen in `leader_epoch`
    /// (KIP-1023). Without a prefix, only resumes fetching. Returns whether the log is being restarted.
    pub(crate) fn end_restart(
        &mut self,
        leader_epoch: LeaderEpoch,
        prefix: Option<(Offset, LogPrefix)>,
        effects: &mut Effects,
    ) -> bool {
        if leader_epoch != self.leader_epoch() || !self.awaits_restart() {
            return false;
        }

        self.tier.end_restart();
        let Some((log_start_offset, prefix)) = prefix else { return false };
        if prefix.end_offset <= self.next_offset() {
            return false;
        }

        let restart = LogRestart { log: self.log, log_start_offset, prefix };
        self.start_truncation(DiskJob::Restart(Box::new(restart)), effects);
        self.is_truncating()
    }
}
