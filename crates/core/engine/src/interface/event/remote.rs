//! The events of tiered storage (KIP-405) and backups.

use alloc::sync::Arc;
use core::ops::Range;

use ottla_extension::event::names::*;
use ottla_protocol::ids::Offset;

use super::level::Level::{Alarm, Info, Notice};
use super::table::events;

events! {
    /// Something that has happened to a partition's records in remote storage.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum RemoteChange;

    /// A segment is in remote storage.
    Uploaded { offsets: Range<Offset>, bytes: u32 }
        => Info, REMOTE_UPLOADED, { from: offsets.start, to: offsets.end, bytes };

    /// That many segments have been deleted from remote storage.
    Deleted { segments: u32 } => Info, REMOTE_DELETED, { segments };

    /// A follower continues at `to`, after the remote records, instead of copying them.
    Skipped { to: Offset } => Notice, REMOTE_SKIPPED, { to };

    /// An operation has failed, and is retried. `reason` has the operation and its error.
    Failed { reason: Arc<str> } => Alarm, REMOTE_FAILED, { reason };
}
