//! Finds, records and repairs damage in an open log (ADR 0019).
//!
//! A segment becomes suspect when a read, compaction, recovery or the scrubber meets damage. A scan then locates the
//! damage and rebuilds wrong indexes, and [`repair`] replaces each damaged range with another replica's batches.
//! [`Trust`](crate::segment::Trust) has the states.
//!
//! The producer state and the transaction indexes are derived from the batches. If they were derived while batches
//! were damaged, or if they contradict the batches, they are rebuilt once no damage is left ([`rebuild`]). So is
//! a single transaction index that is not known to be intact ([`txn_index`]).
//!
//! Every operation here holds `cleaning`, which keeps the segments in place. Only the batches of sealed segments are
//! modified, so appends continue.

mod indexes;
mod rebuild;
mod repair;
mod scrub;
mod txn_index;

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use ottla_protocol::records::BatchHeader;
use ottla_storage_api::log::{DamagedRange, StorageError};

use self::repair::is_made_up;
pub(crate) use self::scrub::LogScrubber;
pub(super) use self::txn_index::IndexRebuild;
use super::Log;
use crate::FileMode;
use crate::damage::remove_indexes;
use crate::error::{IoResultExt, failed_midway, ignore_full_disk};
use crate::files::names::REBUILD_MARKER;
use crate::segment::{Damage, Expected, MAX_RELATIVE_OFFSET, Segment, TrustEvent};

/// A callback that persists the log's recovery point.
pub(crate) type SaveCheckpoint<'a> = &'a dyn Fn() -> Result<(), StorageError>;

impl Log {
    /// Returns whether [`Log::examine`] has work to do.
    pub(crate) fn needs_examination(&self) -> bool {
        let damage = self.derived().damage();
        let is_rebuild_due = damage.rebuild_from.is_some() || self.first_index_to_rebuild().is_some();
        self.first_suspect().is_some() || (is_rebuild_due && damage.ranges.is_empty())
    }

    /// Scans one suspect segment, or rebuilds the derived state of one segment. Returns a description of the files that
    /// were rebuilt, if any.
    pub(crate) fn examine(&self, save: SaveCheckpoint<'_>) -> Result<Option<String>, StorageError> {
        let mut paused_round = self.cleaning.lock();
        self.check_not_aborted()?;

        if let Some(segment) = self.first_suspect() {
            paused_round.abandon();
            let rebuilt = self.examine_segment(&segment, save)?;
            // Only now, because the scan itself meets the damage again. So does any read that it has missed.
            segment.update_trust(TrustEvent::Scanned);
            return Ok(rebuilt);
        }

        let damage = self.derived().damage();
        if !damage.ranges.is_empty() {
            return Ok(None);
        }
        if let Some(from) = damage.rebuild_from {
            paused_round.abandon();
            return self.rebuild_segment(from);
        }

        let Some(segment) = self.first_index_to_rebuild() else { return Ok(None) };
        let was_wrong = self.rebuild_txn_index(&segment)? == IndexRebuild::Replaced;
        Ok(was_wrong.then(|| format!("the transaction index of {}", segment.path().display())))
    }

    fn first_index_to_rebuild(&self) -> Option<Arc<Segment>> {
        let segments = self.segments.read().clone();
        segments.into_iter().find(|segment| segment.txn_index.awaits_rebuild())
    }

    pub(super) fn first_suspect(&self) -> Option<Arc<Segment>> {
        self.segments.read().iter().find(|segment| segment.is_suspect()).cloned()
    }

    /// Requests a rebuild if the producer state that was just replayed may lack batches. Replay skips damage and makes
    /// the segment suspect.
    pub(super) fn check_replay(&self, from: Offset) -> Result<(), StorageError> {
        let segments = self.segments_from(from);
        match segments.iter().find(|segment| segment.is_suspect() || !segment.health().damage.is_empty()) {
            Some(skipped) => self.request_rebuild(skipped.base),
            None => Ok(()),
        }
    }

    /// Records that the derived state is unreliable from `from` on.
    pub(super) fn request_rebuild(&self, from: Offset) -> Result<(), StorageError> {
        self.derived.update_damage(|damage| damage.rebuild_from = Some(damage.rebuild_from.unwrap_or(from).min(from)));
        let marker = self.file(REBUILD_MARKER);
        let created = self.disk().open(&marker, FileMode::Create).context("create", &marker);
        ignore_full_disk(created.and_then(|_| self.sync_dir(&self.dir)))
    }

    /// Makes the segments' damage visible to the engine.
    pub(super) fn publish_damage(&self) {
        let mut ranges = Vec::new();
        for segment in self.segments.read().iter() {
            ranges.extend(segment.health().damage.iter().map(|damage| describe(segment, damage)));
        }
        self.derived.update_damage(|damage| damage.ranges = ranges);
    }

    /// Returns what a scan of `segment` should find.
    pub(super) fn expected(&self, segment: &Segment) -> Expected {
        let state = segment.state();
        let allows_gaps = self.allows_gaps_in(segment.base);

        // Apache Kafka's compaction can remove the last batches of a segment, so a gap there is not damage by itself.
        let is_end_exact = (!allows_gaps || segment.trust().is_marked())
            && state.next_offset.get() - segment.base.get() <= MAX_RELATIVE_OFFSET + 1;
        let size_bytes = state.size_bytes;
        let end_offset = state.next_offset;
        let epochs_end = self.offsets().end;
        Expected { size_bytes, end_offset, is_end_exact, allows_gaps, epochs: self.derived().epochs(), epochs_end }
    }

    /// Corrects the leader epoch cache if it contradicts an intact batch. Returns whether it did.
    fn correct_epoch(&self, header: &BatchHeader) -> bool {
        let epoch = header.leader_epoch.unwrap_or(LeaderEpoch::new(0));
        let is_right = self.derived().with_epochs(|epochs| epochs.covers(epoch, &self.retained_offsets(header)));
        if is_right || is_made_up(header) {
            return false;
        }

        // Retention may have advanced the log start offset before the lock is taken.
        let _writer = self.writer.lock();
        let offsets = self.retained_offsets(header);
        self.derived.update_epochs(|epochs| epochs.correct(epoch, &offsets));
        self.epochs_file.mark_dirty();
        self.mark_modified();
        true
    }

    /// Returns the offsets of a batch that are at or above the log start offset.
    fn retained_offsets(&self, header: &BatchHeader) -> Range<Offset> {
        header.base_offset.max(self.offsets().start)..header.next_offset()
    }

    /// Makes `segment` a sealed segment below the persisted recovery point, so that neither appends nor crash recovery
    /// touch it. Returns the base offset of the next segment, or `None` if `segment` is an empty active segment.
    pub(super) fn seal(&self, segment: &Segment, save: SaveCheckpoint<'_>) -> Result<Option<Offset>, StorageError> {
        let next_base = self.roll_past(segment, &self.writer.lock())?;
        self.maybe_advance_checkpoint(Timestamp::default())?;
        save().map(|()| next_base)
    }

    /// Rolls `segment` if it is the active segment. Returns like [`Log::seal`].
    fn roll_past(&self, segment: &Segment, _writer: &super::Writer) -> Result<Option<Offset>, StorageError> {
        self.mark_modified();
        let end = self.offsets().end;
        match self.segments_from(segment.base).get(1) {
            Some(next) => Ok(Some(next.base)),
            None if end == segment.base => Ok(None),
            None => self.roll(segment, end).map(|_| Some(end)),
        }
    }

    /// Replaces a sealed segment with one that has new indexes, after `change` has replaced any of its other files.
    /// `damage` is what remains damaged. Current readers keep the old files.
    fn reload(
        &self,
        old: &Segment,
        next_base: Offset,
        damage: Vec<Damage>,
        change: impl FnOnce() -> Result<(), StorageError>,
    ) -> Result<(), StorageError> {
        old.pin_files()?;
        remove_indexes(self.disk(), &self.dir, old.base)?;
        change()?;

        let (new, _) = Segment::load(&self.shared, &self.dir, old.base, next_base).map_err(failed_midway)?;
        new.txn_index.expect(old.txn_index.checksum());
        new.inherit_arrival(old.arrived_at());
        let is_damaged = !damage.is_empty();
        new.update_health(|health| health.damage = damage);

        if old.trust().is_marked() {
            new.update_trust(TrustEvent::Marked);
        }
        if !is_damaged && next_base <= self.checkpoint_offset() {
            self.grow_bounds(&|bounds| bounds.replace(new.extent(next_base)))?;
        }

        let indexed = new.rebuild_indexes(Some(next_base), self.config().index_interval_bytes);
        let indexed = indexed.and_then(|()| new.set_marked(is_damaged));
        new.close_indexes();

        if indexed.is_err() {
            new.suspect_anywhere();
        }

        let mut segments = self.segments.write();
        let at = segments.partition_point(|segment| segment.base < old.base);
        segments.splice(at..=at, [Arc::new(new)]);
        drop(segments);
        self.removals.fetch_add(1, Ordering::AcqRel);
        self.publish_damage();
        indexed
    }
}

fn describe(segment: &Segment, damage: &Damage) -> DamagedRange {
    let Damage { bytes, offsets, reason, .. } = damage;
    DamagedRange {
        offsets: offsets.clone(),
        size_bytes: (!bytes.is_empty()).then_some(bytes.end - bytes.start),
        detail: format!("{} at byte {}: {reason}", segment.path().display(), bytes.start),
    }
}
