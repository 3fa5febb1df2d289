//! The files into which a cleaning round compacts one group of segments.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_extension::omissions::Omissions;
use ottla_protocol::ids::Offset;
use ottla_storage_api::log::StorageError;

use crate::error::IoResultExt;
use crate::files::bounds::IndexChecksum;
use crate::files::names::{CLEANED, FileKind, append_suffix};
use crate::index::AbortedEntry;
use crate::log::Log;
use crate::segment::remove_if_exists;
use crate::{Disk, DiskFile, FileMode};

/// Buffered bytes are written once they reach this size.
const BUFFER_BYTES: usize = 1 << 20;

/// Writes `<base>.log.cleaned` and `<base>.txnindex.cleaned`.
#[derive(Debug)]
pub(super) struct Output {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    base: Offset,
    log: CleanedFile,
    /// The transaction index file, created when the first entry is written.
    txn_index: Option<CleanedFile>,
    pub(super) txn_checksum: IndexChecksum,
    /// The tombstones and markers that were dropped because they have expired.
    pub(super) omitted: Omissions,
    /// Whether the output differs from its first source segment.
    pub(super) is_changed: bool,
    /// Whether a transaction marker was dropped.
    pub(super) has_dropped_marker: bool,
}

impl Output {
    pub(super) fn create(log: &Log, base: Offset) -> Result<Self, StorageError> {
        let disk = Arc::clone(&log.shared.disk);
        let dir = log.dir.clone();
        let log = CleanedFile::create(&*disk, &FileKind::Log.path(&dir, base))?;
        Ok(Self {
            disk,
            dir,
            base,
            log,
            txn_index: None,
            txn_checksum: IndexChecksum::default(),
            omitted: Omissions::default(),
            is_changed: false,
            has_dropped_marker: false,
        })
    }

    pub(super) fn write(&mut self, batch: &[u8]) -> Result<(), StorageError> {
        self.log.write(batch)
    }

    /// Adds an entry to the transaction index.
    pub(super) fn write_aborted(&mut self, entry: &AbortedEntry) -> Result<(), StorageError> {
        let file = match &mut self.txn_index {
            Some(file) => file,
            none => {
                none.insert(CleanedFile::create(&*self.disk, &FileKind::TransactionIndex.path(&self.dir, self.base))?)
            }
        };
        self.txn_checksum.add(entry);
        file.write(&entry.encode())
    }

    pub(super) const fn has_txn_index(&self) -> bool {
        self.txn_index.is_some()
    }

    /// Writes the buffers and syncs the files.
    pub(super) fn finish(&mut self) -> Result<(), StorageError> {
        if let Some(txn_index) = &mut self.txn_index {
            txn_index.finish()?;
        }
        self.log.finish()
    }

    /// Returns the size of the finished `.log.cleaned` file.
    pub(super) const fn size_bytes(&self) -> u64 {
        self.log.written
    }

    /// Removes the files.
    pub(super) fn discard(&self) -> Result<(), StorageError> {
        if let Some(txn_index) = &self.txn_index {
            remove_if_exists(&*self.disk, &txn_index.path)?;
        }
        remove_if_exists(&*self.disk, &self.log.path)
    }

    /// Frees the space of an incomplete output. If the removal fails, the next startup deletes the files.
    pub(super) fn abandon(&self) {
        let _ignored = self.discard();
    }
}

/// A buffered writer for a `.cleaned` file.
#[derive(Debug)]
struct CleanedFile {
    path: PathBuf,
    file: Arc<dyn DiskFile>,
    written: u64,
    buffer: Vec<u8>,
}

impl CleanedFile {
    /// Creates the file that will replace `target`.
    fn create(disk: &dyn Disk, target: &Path) -> Result<Self, StorageError> {
        let path = append_suffix(target, CLEANED);
        let file = disk.open(&path, FileMode::CreateEmpty).context("create", &path)?;
        Ok(Self { path, file, written: 0, buffer: Vec::new() })
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), StorageError> {
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() >= BUFFER_BYTES { self.write_buffered() } else { Ok(()) }
    }

    fn finish(&mut self) -> Result<(), StorageError> {
        self.write_buffered()?;
        self.file.sync_data().context("flush", &self.path)
    }

    fn write_buffered(&mut self) -> Result<(), StorageError> {
        if !self.buffer.is_empty() {
            self.file.write_at(self.written, &[IoSlice::new(&self.buffer)]).context("write to", &self.path)?;
            self.written += self.buffer.len() as u64;
            self.buffer.clear();
        }
        Ok(())
    }
}
