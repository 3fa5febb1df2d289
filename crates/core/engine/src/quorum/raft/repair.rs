//! Repairs the files of a running member from its memory (docs/adr/0020-metadata-repair.md).
//!
//! The node has the committed records in its image, and the member keeps the later batches. So damage that is found
//! while the node runs loses nothing, and the member keeps its role:
//!
//! | damaged file | repair |
//! |---|---|
//! | `quorum-state` | write it again |
//! | snapshot | write a new snapshot |
//! | segment | write a new snapshot, then replace the log with the batches after it |
//!
//! Damage is found when a file is read for another member, or by a periodic verification.

use alloc::string::String;

use ottla_collections::OrdSet;
use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{DiskJob, LogState, MetadataFile, StorageError, StorageErrorKind};

use super::{Fatal, Raft, RaftEvent, Role, storage_error};
use crate::interface::effect::{Effect, Effects};
use crate::primitives::backoff::{Backoff, Delays};
use crate::primitives::coverage;
use crate::primitives::time::{Mono, Now};

/// The minimum time between two rebuilds of the log. It doubles with each rebuild until a verification finds no damage,
/// because every rebuild keeps the old segments.
const REBUILD_DELAYS: Delays = Delays { initial_ms: 500, max_ms: i64::MAX };

/// The damage that awaits repair, and the verification timer.
#[derive(Debug, Default)]
pub(super) struct Repair {
    pub(super) damaged: OrdSet<MetadataFile>,
    /// When the next verification is due. `None` while one is in flight, or if verification is disabled.
    verify_at: Option<Mono>,
    is_rebuilding: bool,
    /// The end of the backoff after a rebuild.
    rebuild_at: Option<Mono>,
    backoff: Backoff,
}

impl Raft {
    pub(super) fn schedule_verification(&mut self, now: Now) {
        self.repair.verify_at = self.setup.log.verify_interval_ms.map(|ms| now.mono.plus_ms(ms));
    }

    /// Returns when [`Self::advance_repair`] is next due.
    pub(super) fn repair_deadline(&self) -> Option<Mono> {
        let rebuild_at = if self.is_log_damaged() { self.repair.rebuild_at } else { None };
        [self.repair.verify_at, rebuild_at].into_iter().flatten().min()
    }

    pub(super) fn is_log_damaged(&self) -> bool {
        self.repair.damaged.contains(&MetadataFile::Segment)
    }

    /// Records damage, which [`Self::advance_repair`] then repairs.
    pub(super) fn on_damage(&mut self, file: MetadataFile, detail: String) {
        if self.repair.damaged.insert(file) {
            self.snapshots.end_backoff();
            self.events.push_back(RaftEvent::Damaged(detail));
        }
    }

    pub(super) fn on_repaired(&mut self, file: MetadataFile) {
        if self.repair.damaged.remove(&file) && self.repair.damaged.is_empty() {
            self.events.push_back(RaftEvent::Repaired);
        }
    }

    pub(super) fn on_verified(
        &mut self,
        now: Now,
        damaged: impl IntoIterator<Item = (MetadataFile, String)>,
        effects: &mut Effects,
    ) {
        self.schedule_verification(now);
        for (file, detail) in damaged {
            self.on_damage(file, detail);
            if file == MetadataFile::QuorumState {
                self.write_quorum_state(effects);
            }
        }

        if self.repair.damaged.is_empty() {
            self.repair.backoff.forget_failures();
        }
    }

    /// Returns whether the repair needs a new snapshot. It does if the latest one is damaged, or if the batches after
    /// it are needed but no longer in memory.
    pub(super) fn needs_snapshot_for_repair(&self) -> bool {
        let lacks_batches =
            self.is_log_damaged() && !self.repair.is_rebuilding && self.log.first_in_memory() > self.snapshot_end();
        let can_write = self.committed.next() > Offset::ZERO && !matches!(self.role, Role::Starting);
        (lacks_batches || self.repair.damaged.contains(&MetadataFile::Snapshot)) && can_write
    }

    /// Starts the verification or the rebuild of the log, if one is due.
    pub(super) fn advance_repair(&mut self, now: Now, effects: &mut Effects) {
        self.repair.rebuild_at.take_if(|at| *at <= now.mono);
        let is_verification_due = self.repair.verify_at.take_if(|at| *at <= now.mono).is_some();
        if self.log.is_offline() || matches!(self.role, Role::Starting) {
            return;
        }

        if is_verification_due {
            self.start_verification(now, effects);
        }

        if self.is_log_damaged() && self.may_rebuild() {
            self.repair.is_rebuilding = true;
            self.log.rebuild_from_memory(self.snapshots.newest(), effects);
        }
    }

    /// Verifies the files, unless some are already known to be damaged.
    fn start_verification(&mut self, now: Now, effects: &mut Effects) {
        if !self.repair.damaged.is_empty() {
            return self.schedule_verification(now);
        }

        let snapshot = self.snapshots.newest().map(|id| (id.end_offset, id.epoch));
        let quorum_state = self.persisted_file.clone();
        effects.push(Effect::Disk(DiskJob::VerifyMetadata { snapshot, quorum_state }));
    }

    fn may_rebuild(&self) -> bool {
        if self.repair.is_rebuilding || self.repair.rebuild_at.is_some() {
            return false;
        }

        // Wait for the pending appends. If one of them fails on a full disk, the new log must not contain its batch.
        if !self.log.is_stable() || self.log.written_offset() != self.log.end_offset() {
            return false;
        }

        // The snapshot and the batches in memory must add up to the whole log.
        !self.needs_snapshot_for_repair() && self.snapshot_end() <= self.log.end_offset()
    }

    pub(super) fn on_rebuilt(&mut self, now: Now, report: Result<LogState, StorageError>) -> Result<(), Fatal> {
        coverage::QUORUM_REBUILDS_LOG.hit();
        self.repair.is_rebuilding = false;
        self.repair.backoff.record_failure(now.mono, REBUILD_DELAYS);
        self.repair.rebuild_at = Some(self.repair.backoff.until());

        match report {
            Ok(state) => {
                self.log.on_rebuilt(&state);
                self.on_repaired(MetadataFile::Segment);
                Ok(())
            }
            Err(error) if error.kind == StorageErrorKind::Full => Ok(()),
            Err(error) => Err(storage_error(error)),
        }
    }
}
