//! Storage faults that only the scripted tests inject.

use std::io::IoSlice;
use std::path::{Path, PathBuf};

use ottla_protocol::ids::LogId;
use ottla_storage::{Disk as _, FileMode};

use super::super::raw;
use super::Machine;

/// The position of the magic byte in a record batch.
const MAGIC_POSITION: u64 = 16;

impl Machine {
    /// The directory of an open log.
    pub(crate) fn directory_of(&self, log: LogId) -> PathBuf {
        self.opened(log).unwrap().path.clone()
    }

    /// Fills the disk so that it stays full even when the node deletes files.
    pub(crate) fn exhaust_disk(&mut self) {
        self.disk_faults.capacity_bytes = Some(1);
        self.disk.set_faults(self.disk_faults.clone());
    }

    /// Makes every batch header in a log's directory unreadable.
    pub(crate) fn corrupt_batches(&self, directory: &Path) {
        for batch in raw::stored(&self.disk, directory) {
            self.disk.flip_bit(&batch.file, batch.bytes.start + MAGIC_POSITION, 6).unwrap();
        }
    }

    /// Writes the corrupt output of an interrupted compaction into a log's directory, so that the log cannot be opened.
    pub(crate) fn corrupt_compaction(&self, directory: &Path) {
        let file = self.disk.open(&directory.join("00000000000000000000.log.swap"), FileMode::CreateEmpty).unwrap();
        file.write_at(0, &[IoSlice::new(&[0xff; 100])]).unwrap();
    }

    /// The number of stray directories beside a log's directory.
    pub(crate) fn count_sibling_strays(&self, directory: &Path) -> usize {
        let entries = self.disk.list(directory.parent().unwrap()).unwrap();
        entries.iter().filter(|entry| entry.name.ends_with("-stray")).count()
    }
}
