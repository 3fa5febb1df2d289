//! The events of tiered storage (KIP-405) and backups.

use alloc::sync::Arc;
use core::ops::Range;

use ottla_protocol::ids::Offset;

use super::Level;
use super::field::FieldValue;

/// Something that has happened to a partition's records in remote storage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RemoteChange {
    /// A segment is in remote storage (`remote.uploaded`).
    Uploaded {
        /// Its offsets.
        offsets: Range<Offset>,
        /// Its size.
        bytes: u32,
    },
    /// Segments have been deleted from remote storage (`remote.deleted`).
    Deleted {
        /// Their number.
        segments: u32,
    },
    /// A follower continues after the remote records instead of copying them (`remote.skipped`).
    Skipped {
        /// The offset at which it continues.
        to: Offset,
    },
    /// An operation has failed, and is retried (`remote.failed`).
    Failed {
        /// The operation and its error.
        reason: Arc<str>,
    },
}

impl RemoteChange {
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::Uploaded { .. } => "remote.uploaded",
            Self::Deleted { .. } => "remote.deleted",
            Self::Skipped { .. } => "remote.skipped",
            Self::Failed { .. } => "remote.failed",
        }
    }

    pub(super) const fn level(&self) -> Level {
        match self {
            Self::Uploaded { .. } | Self::Deleted { .. } => Level::Info,
            Self::Skipped { .. } => Level::Notice,
            Self::Failed { .. } => Level::Alarm,
        }
    }

    pub(super) fn fields(&self, visit: &mut dyn FnMut(&'static str, FieldValue<'_>)) {
        match self {
            Self::Uploaded { offsets, bytes } => {
                visit("from", FieldValue::Integer(offsets.start.get()));
                visit("to", FieldValue::Integer(offsets.end.get()));
                visit("bytes", FieldValue::Integer((*bytes).into()));
            }
            Self::Deleted { segments } => visit("segments", FieldValue::Integer((*segments).into())),
            Self::Skipped { to } => visit("to", FieldValue::Integer(to.get())),
            Self::Failed { reason } => visit("reason", FieldValue::Text(reason)),
        }
    }
}
