//! What is known about a segment's damage.

use std::io;
use std::path::Path;
use std::sync::Arc;

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_storage_api::log::StorageError;

use super::{Damage, Segment, Trust, TrustEvent};
use crate::error::{IoResultExt, corrupt, into_fatal, is_bad_medium};
use crate::files::names::FileKind;
use crate::{DiskFile, FileMode};

/// The damage of one segment.
#[derive(Debug, Clone, Default)]
pub(crate) struct Health {
    /// The damaged ranges, in order.
    pub(crate) damage: Vec<Damage>,
    trust: Trust,
}

impl Segment {
    pub(crate) fn health(&self) -> Health {
        self.health.lock().as_deref().cloned().unwrap_or_default()
    }

    pub(crate) fn update_health(&self, update: impl FnOnce(&mut Health)) {
        update(self.health.lock().get_or_insert_default());
    }

    /// Returns the known damage that covers `offset`, if any.
    pub(crate) fn damage_at(&self, offset: Offset) -> Option<Damage> {
        self.health.lock().as_ref()?.damage.iter().find(|damage| damage.offsets.contains(&offset)).cloned()
    }

    /// Returns the last known damage that ends at or below `offset`, if any.
    pub(super) fn damage_before(&self, offset: Offset) -> Option<Damage> {
        self.health.lock().as_ref()?.damage.iter().rfind(|damage| damage.offsets.end <= offset).cloned()
    }

    pub(crate) fn trust(&self) -> Trust {
        self.health.lock().as_ref().map_or(Trust::Trusted, |health| health.trust)
    }

    pub(crate) fn update_trust(&self, event: TrustEvent) {
        self.update_health(|health| health.trust = health.trust.after(event));
    }

    pub(crate) fn is_suspect(&self) -> bool {
        self.trust().is_suspect()
    }

    /// Requests a scan of the segment.
    pub(crate) fn suspect_anywhere(&self) {
        self.update_trust(TrustEvent::Suspected);
    }

    /// Forgets the damage in bytes that were truncated.
    pub(super) fn truncate_damage(&self, end: Offset) {
        if let Some(health) = &mut *self.health.lock() {
            health.damage.retain(|damage| damage.offsets.start < end);
        }
    }

    /// Requests a scan of the segment, unless the damage that was met at `position` is already known.
    pub(crate) fn suspect(&self, position: u64) {
        self.suspect_unless_known(|damage| (damage.bytes.start..=damage.bytes.end).contains(&position));
    }

    fn suspect_unless_known(&self, explains: impl Fn(&Damage) -> bool) {
        self.update_health(|health| {
            if !health.damage.iter().any(explains) {
                health.trust = health.trust.after(TrustEvent::Suspected);
            }
        });
    }

    /// Like [`Self::suspect`], and returns the error for the operation that met the damage.
    pub(crate) fn damaged(&self, position: u64, reason: &str) -> StorageError {
        self.suspect(position);
        corrupt("read", self.path().display(), &format!("{reason} at byte {position}"))
    }

    /// Adds context to the result of reading the segment's file at `path`. If the read has failed although the
    /// directory can still be listed, only the file is damaged, for example by a bad sector. The log directory then
    /// stays online.
    pub(crate) fn check_read<T>(&self, result: io::Result<T>, path: &Path) -> Result<T, StorageError> {
        match result {
            Err(error) if is_bad_medium(&error) && self.shared.disk.list(&self.dir).is_ok() => {
                self.suspect_unless_known(|damage| damage.is_unreadable);
                Err(corrupt("read", path.display(), &error.to_string()))
            }
            other => other.context("read", path),
        }
    }

    /// Creates an empty file in place of the segment's deleted one.
    pub(crate) fn recreate_file(&self) -> Result<(), StorageError> {
        self.file.close();
        self.shared.disk.open(self.path(), FileMode::Create).context("create", self.path()).map(drop)
    }

    /// Durably creates or removes the damage marker file.
    pub(crate) fn set_marked(&self, is_marked: bool) -> Result<(), StorageError> {
        if self.trust().is_marked() == is_marked {
            return Ok(());
        }

        let disk = self.shared.disk.as_ref();
        let path = FileKind::DamageMarker.path(&self.dir, self.base);
        if is_marked {
            disk.open(&path, FileMode::Create).context("create", &path)?;
        } else {
            super::remove_if_exists(disk, &path)?;
        }

        disk.sync_dir(&self.dir).map_err(into_fatal).context("flush", &self.dir)?;
        self.update_trust(if is_marked { TrustEvent::Marked } else { TrustEvent::Unmarked });
        Ok(())
    }

    /// Returns whether the segment's file has been removed from its directory.
    pub(crate) fn is_file_missing(&self) -> Result<bool, StorageError> {
        match self.shared.disk.file_len(self.path()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(true),
            other => other.map(|_| false).context("stat", self.path()),
        }
    }

    /// Returns the file's modification time. A missing file is damage, not a failure of the log directory.
    pub(crate) fn modified(&self) -> Result<Timestamp, StorageError> {
        match self.shared.disk.modified(self.path()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.suspect_anywhere();
                Err(corrupt("stat", self.path().display(), "the file is missing"))
            }
            other => other.context("stat", self.path()),
        }
    }

    /// Returns a handle that reads the bytes below `end` from the device instead of the page cache.
    pub(crate) fn file_for_scrubbing(&self, end: u64, is_active: bool) -> Result<Arc<dyn DiskFile>, StorageError> {
        // An uncached read first writes back the pages that it covers, which would stall appends to the last page. The
        // end of an active segment may also still be in the journal.
        const ACTIVE_TAIL_BYTES: u64 = 2 << 20;

        let is_in_use = is_active && end.saturating_add(ACTIVE_TAIL_BYTES) > self.size_bytes();
        let file = self.file()?;
        if is_in_use || (self.file.is_journaled() && file.descriptor(0..end).is_none()) {
            return Ok(file);
        }
        self.shared.disk.open(self.path(), FileMode::Uncached).context("open", self.path())
    }
}
