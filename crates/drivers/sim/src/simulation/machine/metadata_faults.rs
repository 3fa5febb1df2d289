//! Damages the files of a machine's metadata log, and restores an outdated image of its disk.

use std::io::IoSlice;
use std::path::{Path, PathBuf};

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage::{Disk as _, FileMode, MemDisk, Operation};
use ottla_storage_api::log::{DiskJob, DiskReport};

use super::Machine;
use crate::history::{Excuse, Tally};

/// `ottla.metadata.log.verify.interval.ms` in plans that damage the metadata log.
pub(crate) const VERIFY_METADATA_MS: u64 = 700;
/// A lost write leaves this many bytes of zeros.
const SECTOR_BYTES: u64 = 512;

/// A way in which a disk damages a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FileDamage {
    FlippedBit,
    LostWrite,
    Truncated,
    Missing,
    Unreadable,
}

impl FileDamage {
    pub(crate) const ALL: [Self; 5] =
        [Self::FlippedBit, Self::LostWrite, Self::Truncated, Self::Missing, Self::Unreadable];
}

#[derive(Debug, Default)]
pub(super) struct MetadataFaults {
    /// The disk as it was at an earlier boot, and where its logs had been damaged by then.
    old_disk: Option<(MemDisk, OrdMap<LogId, Offset>)>,
    /// The file that cannot be read, until the node has noticed.
    unreadable: Option<String>,
    /// Whether a segment or snapshot was damaged since the last boot.
    is_damaged: bool,
}

impl Machine {
    /// Returns the metadata log's segments and snapshots, and `quorum-state`.
    pub(crate) fn metadata_files(&self) -> Vec<PathBuf> {
        let dir = Path::new(self.plan.log_dirs[0]).join("__cluster_metadata-0");
        let names = self.disk.list(&dir).unwrap_or_default().into_iter().map(|entry| entry.name);
        let is_wanted = |name: &String| [".log", ".checkpoint", "quorum-state"].iter().any(|end| name.ends_with(end));
        names.filter(is_wanted).map(|name| dir.join(name)).collect()
    }

    /// Damages a file. `place`, modulo the file's size in bits, selects where.
    pub(crate) fn damage_metadata(&mut self, now: u64, path: &Path, damage: FileDamage, place: u64) {
        let len = self.disk.file_len(path).unwrap_or(0);
        let position = (place / 8).checked_rem(len).unwrap_or(0);
        self.log_fault(now, format_args!("{damage:?}: {} at byte {position} of {len}", path.display()));
        self.metadata_faults.is_damaged |= !path.ends_with("quorum-state");

        let sector = position - position % SECTOR_BYTES;
        let zeros = vec![0; usize::try_from(SECTOR_BYTES.min(len - sector)).unwrap_or(0)];
        let file = self.disk.open(path, FileMode::Write);

        // The damage has no effect on an empty file, or if the disk is full.
        let _ = match damage {
            FileDamage::FlippedBit => self.disk.flip_bit(path, position, u8::try_from(place % 8).unwrap_or(0)),
            FileDamage::LostWrite => file.and_then(|file| file.write_at(sector, &[IoSlice::new(&zeros)])),
            FileDamage::Truncated => file.and_then(|file| file.set_len(position)),
            FileDamage::Missing => self.disk.remove_file(path),
            FileDamage::Unreadable => {
                self.metadata_faults.unreadable = Some(path.display().to_string());
                Ok(())
            }
        };
    }

    /// Replaces the disk with an image from an earlier boot. Returns `false` if there is none.
    pub(crate) fn restore_old_disk(&mut self, now: u64) -> bool {
        let Some((old_disk, damaged)) = self.metadata_faults.old_disk.take() else { return false };
        self.log_fault(now, format_args!("the disk is outdated"));

        let cleaned = std::mem::take(&mut self.log_history.cleaned);
        self.replace_disk();
        self.disk = old_disk;
        self.log_history.cleaned = cleaned;
        self.log_history.damaged = damaged;
        true
    }

    /// Keeps an image of the stopped node's disk, unless an older one has yet to be restored.
    pub(crate) fn keep_old_disk(&mut self) {
        if self.plan.swaps_disks && self.incarnation > 0 && self.metadata_faults.old_disk.is_none() {
            self.metadata_faults.old_disk = Some((self.disk.copy(), self.log_history.damaged.clone()));
        }
    }

    /// Discards the image that [`Self::restore_old_disk`] would use.
    pub(crate) fn discard_old_disk(&mut self) {
        self.metadata_faults.old_disk = None;
    }

    /// Exempts a damaged metadata log from the comparison with its content before the restart.
    pub(super) fn forget_damaged_metadata(&mut self) {
        if std::mem::take(&mut self.metadata_faults.is_damaged) {
            self.exemptions.add("recovery-lost-data", Excuse::Damage, Tally { examined: 1, exempted: 1 });
            self.log_history.forget(LogId::METADATA);
        }
    }

    /// Runs the startup scan, for which the unreadable file fails.
    pub(super) fn scan_with_read_errors<T>(&mut self, scan: impl FnOnce() -> T) -> T {
        let found = self.with_read_errors(scan);
        self.metadata_faults.unreadable = None;
        found
    }

    /// Executes a job. The unreadable file fails for the jobs that read the metadata log's files.
    pub(super) fn execute_with_read_errors(&mut self, job: DiskJob) -> Option<DiskReport> {
        let manager = &self.process.as_ref()?.manager;
        let is_verification = matches!(job, DiskJob::VerifyMetadata { .. });
        let is_read = matches!(job, DiskJob::ReadSnapshot { .. } | DiskJob::LoadRecords { log: LogId::METADATA, .. });
        if !is_verification && !is_read {
            return manager.execute(job);
        }

        let report = self.with_read_errors(|| manager.execute(job))?;
        if is_verification || matches!(report, DiskReport::SnapshotRead(Err(_)) | DiskReport::RecordsLoaded(_, Err(_)))
        {
            self.metadata_faults.unreadable = None;
        }

        Some(report)
    }

    fn with_read_errors<T>(&self, read: impl FnOnce() -> T) -> T {
        let Some(path) = &self.metadata_faults.unreadable else { return read() };
        let mut faults = self.disk_faults.clone();
        faults.failing.push((Operation::Read, path.clone()));
        self.disk.set_faults(faults);

        let result = read();
        self.disk.set_faults(self.disk_faults.clone());
        result
    }
}
