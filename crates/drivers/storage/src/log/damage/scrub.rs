//! Scans segments for damage: in steps for the background scrubber, and at once for a suspect segment.

use std::sync::Arc;

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::StorageError;

use super::SaveCheckpoint;
use super::indexes::IndexCheck;
use crate::FileMode;
use crate::coverage;
use crate::damage::{install_copy, write_copy};
use crate::error::{IoResultExt, ignore_full_disk, into_fatal};
use crate::log::Log;
use crate::segment::{Boundary, Damage, Expected, Found, Segment, TrustEvent, Verifier};

/// A scan of a suspect segment checks this often whether it must abort, in bytes.
const ABORT_CHECK_BYTES: u64 = 8 << 20;

/// The progress of the background scrubber in one log.
#[derive(Debug)]
pub(crate) struct LogScrubber {
    /// The segments below this offset are done.
    pub(crate) next_offset: Offset,
    /// The log end offset when the scrubber reached the log. Otherwise a fast producer could keep it there forever.
    end_offset: Offset,
    scan: Option<SegmentScan>,
    /// The log's count of truncations at the last step.
    truncations: u64,
}

/// The progress of a scan of one segment, which covers the batches that the segment had at the start.
#[derive(Debug)]
struct SegmentScan {
    segment: Arc<Segment>,
    is_active: bool,
    expected: Expected,
    at: Boundary,
    indexes: IndexCheck,
    damage: Vec<Damage>,
    has_corrected_epochs: bool,
    is_done: bool,
}

impl LogScrubber {
    /// Starts with the segment that contains `from`.
    pub(crate) fn new(log: &Log, from: Offset) -> Self {
        let end_offset = log.offsets().end;
        Self { next_offset: from, end_offset, scan: None, truncations: 0 }
    }

    pub(crate) fn is_done(&self) -> bool {
        self.next_offset >= self.end_offset
    }

    /// Scans about `max_bytes` of one segment, and returns the number of bytes. Makes the segment suspect if anything
    /// differs from what is known about it.
    pub(crate) fn advance(&mut self, log: &Log, max_bytes: u64) -> Result<u64, StorageError> {
        let _cleaning = log.cleaning.lock();
        log.check_not_aborted()?;

        let (truncations, _) = log.changes();
        let was_truncated = truncations != self.truncations;
        self.truncations = truncations;

        let segments = {
            // Wait for an append in progress, because the segments that it creates may still be rolled back.
            let _writer = log.writer.lock();
            log.segments_from(self.next_offset)
        };
        let segment = segments.first().expect("an open log always has a segment");

        let next_offset = segments.get(1).map_or(self.end_offset, |next| next.base);

        // A paused scan is valid only for the same segment, and only if the log was not truncated.
        let paused = self.scan.take().filter(|scan| !was_truncated && Arc::ptr_eq(&scan.segment, segment));
        let is_first_step = paused.is_none();
        let mut scan = paused.unwrap_or_else(|| SegmentScan::new(log, segment));
        if is_first_step {
            segment.txn_index.scrub();
        }

        let is_missing = segment.is_file_missing()?;
        let read_bytes = if is_missing { 0 } else { scan.advance(log, max_bytes)? };

        if is_missing || scan.has_new_findings() || (is_first_step && log.has_corrupt_snapshot(segment)?) {
            segment.suspect_anywhere();
        } else if !scan.is_done {
            self.scan = Some(scan);
            return Ok(read_bytes);
        }

        self.next_offset = next_offset;

        if self.is_done() || scan.has_corrected_epochs {
            ignore_full_disk(log.repair_epochs_file(scan.has_corrected_epochs))?;
        }
        if self.is_done() {
            log.repair_bounds_file()?;
        }

        Ok(read_bytes)
    }
}

impl SegmentScan {
    fn new(log: &Log, segment: &Arc<Segment>) -> Self {
        let was_active = Arc::ptr_eq(segment, &log.active());
        let indexes = IndexCheck::new(segment);
        let _writer = log.writer.lock();

        Self {
            segment: Arc::clone(segment),
            is_active: was_active,
            expected: log.expected(segment),
            at: Boundary::new(0, segment.base),
            indexes,
            damage: Vec::new(),
            has_corrected_epochs: false,
            is_done: false,
        }
    }

    /// Returns whether the scan so far has found wrong indexes, or other damage than the segment is known to have.
    fn has_new_findings(&self) -> bool {
        let known = self.segment.health().damage;
        let is_known = if self.is_done { known == self.damage } else { known.starts_with(&self.damage) };
        !is_known || !self.indexes.is_valid || self.indexes.is_sparse
    }

    /// Scans about `max_bytes`, and returns the number of bytes.
    fn advance(&mut self, log: &Log, max_bytes: u64) -> Result<u64, StorageError> {
        let start = self.at.position;
        let file = self.segment.file_for_scrubbing(start.saturating_add(max_bytes), self.is_active)?;
        let mut verifier = Verifier::new(file, self.expected.clone(), self.at);
        while !self.is_done && verifier.boundary().position - start < max_bytes {
            match verifier.next() {
                Some(Found::Batch(batch)) => {
                    // The index entries after damage may or may not account for the damaged batches.
                    if self.damage.is_empty() {
                        self.indexes.observe(&batch);
                    }
                    self.has_corrected_epochs |= log.correct_epoch(&batch.header);
                }
                Some(Found::Damage(damage)) => {
                    verifier.check_reads().context("read", self.segment.path())?;
                    self.damage.push(damage);
                }
                None => self.is_done = true,
            }
        }

        self.at = verifier.boundary();
        if self.is_done && self.damage.is_empty() {
            self.indexes.finish(!self.is_active, log.config().index_interval_bytes);
        }

        Ok(self.at.position - start)
    }
}

impl Log {
    /// Locates the damage in the suspect segments of a log that has just been opened, so that the engine knows of it
    /// before it serves the log.
    pub(in crate::log) fn scan_suspects(&self) -> Result<(), StorageError> {
        let segments = self.segments.read().clone();
        for segment in segments.iter().filter(|segment| segment.is_suspect()) {
            let scan = self.scan_segment(segment)?;
            if scan.damage.is_empty() {
                // The leader epochs may have been corrected. Without a damage marker, the next start would not do so.
                ignore_full_disk(self.repair_epochs_file(true))?;
            } else {
                segment.update_trust(TrustEvent::Scanned);
            }
        }

        Ok(())
    }

    /// Locates the damage in a segment, and rebuilds its wrong indexes and its producer snapshot.
    pub(super) fn examine_segment(
        &self,
        segment: &Arc<Segment>,
        save: SaveCheckpoint<'_>,
    ) -> Result<Option<String>, StorageError> {
        if segment.is_file_missing()? && self.restore_file(segment, save)? {
            return Ok(Some(format!("{} was deleted while it was open", segment.path().display())));
        }

        let was_marked = segment.trust().is_marked();
        let scan = self.scan_segment(segment)?;
        ignore_full_disk(self.repair_epochs_file(scan.has_corrected_epochs))?;

        let mut rebuilt = Vec::new();
        if scan.has_corrected_epochs {
            rebuilt.push("the leader epochs");
        }
        if self.has_corrupt_snapshot(segment)? && self.rebuild_snapshot(segment.base)? {
            rebuilt.push("the producer snapshot");
        }

        // A segment that was marked has had a repair interrupted, so its indexes may not cover the repaired batches.
        let has_wrong_indexes = !scan.indexes.is_valid || (was_marked && scan.damage.is_empty());
        if has_wrong_indexes || scan.indexes.is_sparse {
            match self.seal(segment, save)? {
                Some(next_base) => self.reload(segment, next_base, scan.damage, || Ok(()))?,
                None => segment.set_marked(false)?,
            }
        }

        if has_wrong_indexes {
            rebuilt.push("the indexes");
        }

        if rebuilt.is_empty() {
            return Ok(None);
        }
        Ok(Some(format!("{} of {}", rebuilt.join(" and "), segment.path().display())))
    }

    /// Scans a whole segment, and records its damage.
    fn scan_segment(&self, segment: &Arc<Segment>) -> Result<SegmentScan, StorageError> {
        let mut scan = SegmentScan::new(self, segment);
        while !scan.is_done {
            self.check_not_aborted()?;
            scan.advance(self, ABORT_CHECK_BYTES)?;
        }

        // Failed reads are damage only if the device still works.
        if !segment.is_file_missing()? && segment.trust().is_marked() {
            // The process may have been killed before it flushed the batches that a repair had written.
            let disk = self.disk();
            let path = segment.path();
            let file = disk.open(path, FileMode::Write).context("open", path)?;
            file.sync_data().map_err(into_fatal).context("flush", path)?;
        }

        segment.update_health(|health| health.damage.clone_from(&scan.damage));
        self.publish_damage();

        if !scan.damage.is_empty() {
            ignore_full_disk(segment.set_marked(true))?;
        }

        Ok(scan)
    }

    /// Re-creates a segment file that was deleted. Returns whether its content was saved from a handle that was still
    /// open. Otherwise the new file is empty.
    fn restore_file(&self, segment: &Segment, save: SaveCheckpoint<'_>) -> Result<bool, StorageError> {
        let path = segment.path();
        if let Ok(file) = segment.file()
            && segment.size_bytes() > 0
            && segment.pin_files().is_ok()
            && let Some(next_base) = self.seal(segment, save)?
        {
            coverage::REPAIR_SAVES_DELETED_FILE.hit();
            let copy = write_copy(self.disk(), path, &*file, segment.size_bytes(), &(0..0), &[])?;
            let install = || install_copy(self.disk(), &self.dir, &copy, path);
            self.reload(segment, next_base, segment.health().damage, install)?;
            return Ok(true);
        }

        segment.recreate_file()?;
        self.sync_dir(&self.dir)?;
        Ok(false)
    }
}
