//! What a replica knows about its records in remote storage (KIP-405).

use alloc::sync::Arc;
use core::ops::Range;

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_storage_api::remote::{Lineage, RemoteSegment};

/// A replica's remote segments, and its wait for the state at their end. A wait ends with its leader epoch.
#[derive(Debug, Default)]
pub(crate) struct Tier {
    /// `None` until the broker has loaded the segments' metadata, and after a truncation.
    lineage: Option<Lineage>,
    /// The end of the segments that this broker has found in its own store.
    found_end: Offset,
    /// The leader epoch in which the replica waits for the state at the end of the remote records.
    restart_epoch: Option<LeaderEpoch>,
    /// The latest leader epoch in which the replica has led and was not behind remote storage.
    checked_epoch: LeaderEpoch,
}

impl Tier {
    pub(crate) const fn lineage(&self) -> Option<&Lineage> {
        self.lineage.as_ref()
    }

    /// Replaces the lineage. Records that the new one lacks no longer count as found.
    pub(crate) fn set_lineage(&mut self, lineage: Option<Lineage>, local_start: Offset) {
        let uploaded_end = lineage.as_ref().map_or(local_start, |lineage| lineage.uploaded_end(local_start));
        self.found_end = self.stored_end(local_start..uploaded_end);
        self.lineage = lineage;
    }

    /// Discards the lineage. The segments below the new log end offset still count as found.
    pub(crate) fn on_truncated(&mut self, end: Offset) {
        self.lineage = None;
        self.found_end = self.found_end.min(end);
    }

    /// Returns the first of the `uploaded` offsets whose segment has not been found, or else their end.
    pub(crate) fn stored_end(&self, uploaded: Range<Offset>) -> Offset {
        self.found_end.max(uploaded.start).min(uploaded.end)
    }

    /// Counts the segments as found, as far as they continue the lineage at `stored_end`.
    pub(crate) fn on_segments_found(&mut self, segments: &[Arc<RemoteSegment>], stored_end: Offset) {
        let Some(lineage) = &self.lineage else { return };
        for link in lineage.contiguous_from(stored_end) {
            let is_found = segments.iter().any(|segment| segment.id == link.segment.id);
            if !is_found {
                break;
            }

            if link.is_whole() {
                self.found_end = link.offsets.end;
            }
        }
    }

    pub(crate) fn is_checked(&self, epoch: LeaderEpoch) -> bool {
        self.checked_epoch >= epoch
    }

    pub(crate) const fn on_checked(&mut self, epoch: LeaderEpoch) {
        self.checked_epoch = epoch;
    }

    pub(crate) fn awaits_restart(&self, epoch: LeaderEpoch) -> bool {
        self.restart_epoch == Some(epoch)
    }

    pub(crate) const fn begin_restart(&mut self, epoch: LeaderEpoch) {
        self.restart_epoch = Some(epoch);
    }

    pub(crate) const fn end_restart(&mut self) {
        self.restart_epoch = None;
    }
}
