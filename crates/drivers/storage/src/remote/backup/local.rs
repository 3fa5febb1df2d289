//! Reads a leader's log, and decides how much of an earlier copy agrees with it.

use std::ops::Range;

use bytes::{Bytes, BytesMut};
use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::records::batches;
use ottla_storage_api::log::{EpochCache, LogRead, Verification};
use ottla_storage_api::remote::LogBackup;

use super::manifest::{LogManifest, Segment, fingerprint};
use crate::log::{Destination, Log};
use crate::remote::bucket::Outcome;

/// The state of the local log.
#[derive(Debug)]
pub(super) struct View {
    /// From the log start offset to the log end offset.
    offsets: Range<Offset>,
    epochs: EpochCache,
    pub(super) truncations: u64,
    pub(super) size_bytes: u64,
    /// `delete.retention.ms` if the log is compacted.
    pub(super) delete_retention_ms: Option<i64>,
}

/// The next batches of a log.
#[derive(Debug)]
pub(super) struct Slice {
    pub(super) batches: Bytes,
    pub(super) end: Offset,
    /// Whether compaction has removed any of their records.
    pub(super) has_gaps: bool,
    /// Whether a copy that ends here has caught up.
    pub(super) is_last: bool,
    pub(super) epochs: EpochCache,
    /// The count of replaced segments before the read, and after it.
    pub(super) removals: Range<u64>,
}

impl View {
    /// Fails if the log is no longer that of the leader in `epoch`, which has committed the records below `end`.
    pub(super) fn of(log: &Log, epoch: LeaderEpoch, end: Offset) -> Outcome<Self> {
        let (truncations, _) = log.changes();
        let offsets = log.offsets();

        let epochs = log.epochs();
        let is_deposed = epochs.latest().is_some_and(|latest| latest > epoch);
        let (truncations_after, _) = log.changes();
        if offsets.end < end || is_deposed || truncations_after != truncations {
            return Err(log.changed_error());
        }

        let delete_retention_ms = log.allows_gaps().then_some(log.config().delete_retention_ms);
        let size_bytes = log.size_bytes();
        Ok(Self { offsets: offsets.start..offsets.end, epochs, truncations, size_bytes, delete_retention_ms })
    }

    /// Removes from a manifest what this log has deleted, has uploaded as segments, or has lost in an unclean election.
    /// `writer` is the epoch of the leader that has written the manifest.
    pub(super) fn reconcile(&self, manifest: &mut LogManifest, writer: Option<LeaderEpoch>, leader: &LogBackup) {
        let valid = self.agreed_offsets(manifest, writer);
        let uploaded_end = reconcile_segments(manifest, &valid, leader);

        // Keep the parts that continue the segments without a gap.
        let mut end = uploaded_end;
        manifest.parts.retain(|part| {
            let is_next = part.offsets().contains(&end) && part.offsets().end <= valid.end;
            if is_next {
                end = part.offsets().end;
            }
            is_next
        });

        manifest.header.start = valid.start.get();
        manifest.header.uploaded_end = uploaded_end.get();
        manifest.header.end = manifest.header.end.clamp(uploaded_end.get(), end.get());
        set_epochs(manifest, &self.epochs);
    }

    /// Returns the offsets from the manifest's new start up to the first record in which it may differ from this log.
    fn agreed_offsets(&self, manifest: &LogManifest, writer: Option<LeaderEpoch>) -> Range<Offset> {
        // This replica may have missed a deletion. After an unclean election, it may instead have other records there.
        let old_start = manifest.offsets().start;
        let is_start_shared =
            old_start <= self.offsets.end && self.epochs.epoch_at(Offset::new(old_start.get() - 1)) <= writer;
        let start = if is_start_shared { self.offsets.start.max(old_start) } else { self.offsets.start };
        if start < old_start {
            return start..start;
        }

        let in_both = start..self.offsets.end.min(manifest.copied_end());
        start..self.epochs.first_difference(&manifest.epochs(), &in_both)
    }
}

/// Drops the manifest's remote segments unless they end within `valid`, and adopts the leader's if those reach further.
/// Returns the offset at which the segments end.
fn reconcile_segments(manifest: &mut LogManifest, valid: &Range<Offset>, leader: &LogBackup) -> Offset {
    let mut uploaded_end = Offset::new(manifest.header.uploaded_end);
    if uploaded_end > valid.end || uploaded_end <= valid.start {
        uploaded_end = valid.start;
        manifest.segments.clear();
    }

    // A leader may not know of all segments yet, even of those whose records it has deleted before a restart. And its
    // lineage lacks those that it is about to delete.
    if let Some(lineage) = &leader.lineage
        && leader.offsets.start <= valid.start
    {
        let later = lineage.from(uploaded_end);
        if let Some(last) = later.iter().rfind(|link| link.is_whole() && link.offsets.end <= leader.uploaded_end) {
            uploaded_end = last.offsets.end;
            let links = lineage.from(valid.start).iter().take_while(|link| link.offsets.start < uploaded_end);
            manifest.segments = links.map(|link| Segment::of(&link.segment)).collect();
        }
    }

    manifest.segments.retain(|segment| segment.end > valid.start.get());
    uploaded_end
}

/// Stores in a manifest the part of `epochs` that covers its copied records.
pub(super) fn set_epochs(manifest: &mut LogManifest, epochs: &EpochCache) {
    let epochs = epochs.slice(&(manifest.offsets().start..manifest.copied_end()));
    manifest.header.leader_epochs = epochs.entries().iter().map(|(epoch, at)| (epoch.get(), at.get())).collect();
}

impl Slice {
    /// Reads about `max_bytes` of the committed `offsets`. Fails if the log's count of `truncations` has changed, or if
    /// retention has deleted the first of them.
    pub(super) fn read(log: &Log, mut offsets: Range<Offset>, max_bytes: u64, truncations: u64) -> Outcome<Self> {
        let (_, removals_before) = log.changes();

        // Compaction may have removed records in favour of later ones, so those must be in the backup too.
        if log.allows_gaps() {
            offsets.end = offsets.end.max(log.offsets().high_watermark);
        }

        let (bytes, end) = read_batches(log, offsets.clone(), max_bytes)?;
        let epochs = log.epochs();
        let (truncations_after, removals_after) = log.changes();
        if truncations_after != truncations || (bytes.is_empty() && !offsets.is_empty()) {
            return Err(log.changed_error());
        }

        let has_gaps = log.allows_gaps() && has_gaps(&bytes, offsets.start);
        let is_last = end >= offsets.end && removals_before == removals_after;
        Ok(Self { batches: bytes, end, has_gaps, is_last, epochs, removals: removals_before..removals_after })
    }
}

/// Returns the [`fingerprint`] of the batch with the last offset below `end`, if the log can read it. A cluster that
/// runs on old copies of its disks uses epochs twice, so those cannot show that its records differ.
pub(super) fn fingerprint_before(log: &Log, end: Offset) -> Option<u32> {
    let (bytes, _) = read_batches(log, Offset::from_wire(end.get() - 1)?..log.offsets().end, 1).ok()?;
    let header = *batches(&bytes).next()?.ok()?.header();
    if header.base_offset < end { fingerprint(&header) } else { None }
}

/// Returns whether the batches lack any record from offset `next` to their end.
fn has_gaps(bytes: &[u8], mut next: Offset) -> bool {
    for batch in batches(bytes).flatten() {
        let header = batch.header();
        let offset_count = header.next_offset().get() - header.base_offset.get();
        if header.base_offset > next || i64::from(header.record_count) != offset_count {
            return true;
        }

        next = header.next_offset();
    }

    false
}

/// Reads about `max_bytes` of verified batches. Returns them with the offset after them.
pub(super) fn read_batches(log: &Log, mut offsets: Range<Offset>, max_bytes: u64) -> Outcome<(Bytes, Offset)> {
    let mut bytes = BytesMut::new();
    while !offsets.is_empty() && (bytes.len() as u64) < max_bytes {
        let read = LogRead {
            log: log.id,
            from: offsets.start,
            upper: offsets.end,
            max_bytes: u32::try_from(max_bytes - bytes.len() as u64).unwrap_or(u32::MAX),
            at_least_one: bytes.is_empty(),
            with_aborted: false,
            verification: Verification::Required,
        };

        let slice = log.read(&read, Destination::Memory)?;
        let Some(batches) = slice.records.in_memory().filter(|batches| !batches.is_empty()) else { break };
        bytes.extend_from_slice(batches);
        offsets.start = slice.next_offset;
    }

    Ok((bytes.freeze(), offsets.start))
}
