//! Marks a log whose records are committed without a flush.
//!
//! The setting can change while a node is down, so only this marker tells whether its crash may have lost records. The
//! marker is not flushed itself, which would delay the first append.

use std::sync::atomic::Ordering;

use ottla_storage_api::log::{FlushScope, StorageError};

use super::Log;
use crate::FileMode;
use crate::error::{IoResultExt as _, ignore_full_disk};
use crate::files::names::UNFLUSHED_MARKER;
use crate::segment::remove_if_exists;

impl Log {
    /// Must be called before each append.
    pub(super) fn mark_if_unflushed(&self) -> Result<(), StorageError> {
        if self.config().flush_scope != FlushScope::Essential || self.has_unflushed_marker.swap(true, Ordering::Relaxed)
        {
            return Ok(());
        }

        let marker = self.file(UNFLUSHED_MARKER);
        ignore_full_disk(self.disk().open(&marker, FileMode::Create).context("create", &marker).map(drop))
    }

    /// Must be called after each flush.
    pub(super) fn unmark_if_flushed(&self) -> Result<(), StorageError> {
        if !self.has_unflushed_marker.load(Ordering::Relaxed) || self.config().flush_scope != FlushScope::Everything {
            return Ok(());
        }

        self.has_unflushed_marker.store(false, Ordering::Relaxed);
        remove_if_exists(self.disk(), &self.file(UNFLUSHED_MARKER))?;
        self.sync_dir(&self.dir)
    }
}
