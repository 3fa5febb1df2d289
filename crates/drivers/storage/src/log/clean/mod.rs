//! Log compaction (KIP-58, KIP-534): retains the latest record of each key, preserving order and offsets.
//!
//! A cleaning round covers the sealed segments from the log start offset up to the last stable offset. It stops earlier
//! at the recovery checkpoint, at a dirty segment with records newer than `min.compaction.lag.ms`, or when the offset
//! map fills up. The round builds an offset map from the committed records of the dirty segments, rewrites all covered
//! segments without the superseded records, and swaps in the results ([`swap`]). Small adjacent segments are merged.
//! Readers that hold an old segment can continue to read it.
//!
//! Within the covered segments:
//!
//! - A record with a value is retained unless the offset map has a later offset for its key.
//! - A tombstone follows the same rule, but is also removed at its batch's delete horizon. The first round that retains
//!   the tombstone sets the horizon to the current time plus `delete.retention.ms`.
//! - Records without a key and records of aborted transactions are always removed.
//! - A transaction marker is retained while its transaction has a batch in the log ([`transactions`]). The first round
//!   that finds no such batch gives the marker a delete horizon. If the marker is an abort marker, that round also
//!   removes its index entry.
//!
//! A batch that loses all its records is dropped. However, its header is retained if the batch holds a producer's last
//! sequence number, starts a leader epoch, or is the last batch of an output segment or of the offset map's range. A
//! marker that meets one of these conditions is retained whole, and so is a producer's last marker.
//!
//! A round runs when the dirty ratio exceeds `min.cleanable.dirty.ratio` ([`range`]), when a dirty record approaches
//! `max.compaction.lag.ms` ([`deadline`]), or when a purge of the backup waits for a tombstone ([`purge`]).
//!
//! A round is spread over several jobs, so that the engine can limit the cleaner's I/O without blocking a thread. A job
//! that exhausts its budget stores the round's state in the `Log`, and the next job resumes from it. Until the round
//! ends, its segments must stay in place, so retention skips the log. Truncation, deletion and shutdown abandon the
//! round.
//!
//! As in Apache Kafka, each replica compacts on its own. The log records the tombstones and markers that have expired
//! as its [omissions](super::omissions), so that a follower notices if it has missed any.

mod deadline;
mod filter;
mod mapping;
mod offset_map;
mod output;
mod purge;
mod range;
mod records;
mod rewriting;
mod scan;
mod swap;
mod transactions;

use std::sync::atomic::Ordering;

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_storage_api::log::{CleanReport, LogClean, StorageError, StorageErrorKind};
use parking_lot::MutexGuard;

use self::filter::RecordFilter;
use self::mapping::Mapping;
use self::range::CleanDecision;
use self::rewriting::Rewriting;
use self::scan::{Budget, Progress};
use super::Log;
use crate::error::missing;

pub(crate) use self::purge::DirtyTombstones;
pub(super) use self::swap::recover_swap_files;

/// A log's paused cleaning round, if it has one.
#[derive(Debug, Default)]
pub(crate) struct PausedRound(Option<Box<Round>>);

/// The state of a cleaning round between two jobs. A round goes from `Mapping` to `Rewriting`, and can be abandoned in
/// either state.
///
/// # Invariants
///
/// - Only the round itself replaces its segments. Whatever else changes them abandons the round first.
/// - The first dirty offset advances only after every group has been swapped in, so an abandoned round is repeated.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "`PausedRound` boxes the whole enum")]
enum Round {
    /// Reads the dirty segments to build the offset map. No file has changed.
    Mapping(Mapping),
    /// Rewrites one group of segments after another. The finished groups are already swapped in.
    Rewriting(Rewriting),
}

impl PausedRound {
    pub(super) const fn exists(&self) -> bool {
        self.0.is_some()
    }

    /// Abandons the round and removes its incomplete files. The next job starts a new round.
    pub(super) fn abandon(&mut self) {
        if let Some(Round::Rewriting(rewriting)) = self.0.take().map(|round| *round) {
            rewriting.abandon();
        }
    }

    fn pause(&mut self, round: Round) -> CleanReport {
        assert!(self.0.is_none(), "a log has at most one cleaning round");

        self.0 = Some(Box::new(round));
        CleanReport { is_paused: true, ..CleanReport::default() }
    }
}

impl Log {
    /// Resumes the paused round, or starts a round if one is due. A pending truncation aborts the round, and the report
    /// then requests a retry. `awaited` are the tombstones for which a purge waits.
    ///
    /// `cleaned_to` returns the offset at which the previous round ended. `save` persists the first dirty offset, and
    /// is called both before and after the segments are rewritten. `save` must first persist
    /// [`Log::checkpoint_offset`], so that recovery never scans compacted segments.
    pub(crate) fn clean(
        &self,
        job: &LogClean,
        awaited: DirtyTombstones,
        cleaned_to: impl FnOnce() -> Option<Offset>,
        save: impl Fn(Offset) -> Result<(), StorageError>,
    ) -> Result<CleanReport, StorageError> {
        let mut paused = self.cleaning.lock();
        if self.derived().has_damage() {
            // A damaged record or marker may be what supersedes or aborts another record.
            paused.abandon();
            return Ok(CleanReport::default());
        }

        let mut budget = Budget { used_bytes: 0, max_bytes: job.max_io_bytes };
        let first_dirty = self.first_dirty(cleaned_to());
        let report = match self.advance_round(&mut paused, first_dirty, awaited, job, &mut budget, save) {
            Err(error) if self.was_round_interrupted(&error) => {
                CleanReport { next_check_in_ms: Some(0), ..CleanReport::default() }
            }
            other => other?,
        };
        Ok(CleanReport { io_bytes: budget.used_bytes, ..report })
    }

    /// Returns whether a round failed with `error` only because [`Log::interrupt_cleaning`] aborted it, so that it can
    /// be retried.
    fn was_round_interrupted(&self, error: &StorageError) -> bool {
        error.kind == StorageErrorKind::Missing && !self.is_cleaning_stopped.load(Ordering::Acquire)
    }

    /// Runs the paused round, or a new one if one is due, until it ends or exhausts `budget`.
    fn advance_round(
        &self,
        paused: &mut PausedRound,
        first_dirty: Offset,
        awaited: DirtyTombstones,
        job: &LogClean,
        budget: &mut Budget,
        save: impl Fn(Offset) -> Result<(), StorageError>,
    ) -> Result<CleanReport, StorageError> {
        self.check_not_aborted()?;

        let round = match paused.0.take() {
            Some(round) => *round,
            None => match self.select_segments(first_dirty, awaited, job.now)? {
                CleanDecision::Due(segments) => {
                    let dedupe_buffer_bytes = usize::try_from(job.dedupe_buffer_bytes).unwrap_or(usize::MAX);
                    Round::Mapping(Mapping::new(segments, first_dirty, dedupe_buffer_bytes))
                }
                CleanDecision::Later(at) => {
                    let next_check_in_ms = at.map(|at| at.get().saturating_sub(job.now.get()).max(0));
                    return Ok(CleanReport { next_check_in_ms, ..CleanReport::default() });
                }
            },
        };

        let mut rewriting = match round {
            Round::Mapping(mut mapping) => match mapping.advance(self, budget)? {
                Progress::Paused => return Ok(paused.pause(Round::Mapping(mapping))),
                Progress::Done => self.begin_rewriting(mapping, job.now, &save)?,
            },
            Round::Rewriting(rewriting) => rewriting,
        };

        // A follower may have started to copy the log since the last job.
        rewriting.filter.retained_from = self.retained_from(job.retained_from);
        if rewriting.advance(self, budget)? == Progress::Paused {
            return Ok(paused.pause(Round::Rewriting(rewriting)));
        }

        save(rewriting.stats.first_dirty_offset)?;

        // Request another round, because this round may have stopped early when its offset map filled up.
        Ok(CleanReport { cleaned: Some(rewriting.stats), next_check_in_ms: Some(0), ..CleanReport::default() })
    }

    /// Persists what must be durable before the first record is removed, and enters the second phase.
    fn begin_rewriting(
        &self,
        mapping: Mapping,
        now: Timestamp,
        save: impl Fn(Offset) -> Result<(), StorageError>,
    ) -> Result<Rewriting, StorageError> {
        if mapping.scan.transactions.has_ongoing() {
            // At least one transaction has records in the range of the offset map and a marker beyond that range.
            // Flush the marker first. If a power loss removed the marker, the transaction could still be aborted after
            // its records had replaced committed ones.
            self.flush(self.offsets().high_watermark)?;
        }

        save(mapping.first_dirty)?;
        self.record_compaction()?;

        let filter = RecordFilter::new(self, mapping.offset_map, mapping.first_dirty, now);
        Ok(Rewriting::new(self, mapping.segments, filter))
    }

    pub(crate) fn abandon_paused_round(&self) {
        self.cleaning.lock().abandon();
    }

    /// Aborts a running or paused round, and waits for it to end. It is retried once the guard has been dropped.
    pub(crate) fn interrupt_cleaning(&self) -> MutexGuard<'_, PausedRound> {
        self.is_cleaning_interrupted.store(true, Ordering::Release);
        let mut paused = self.cleaning.lock();
        paused.abandon();
        self.is_cleaning_interrupted.store(false, Ordering::Release);
        paused
    }

    /// Aborts a running or paused round, waits for it to end, and prevents further rounds. Called before the log is
    /// deleted or closed.
    pub(crate) fn stop_cleaning(&self) -> MutexGuard<'_, PausedRound> {
        self.is_cleaning_stopped.store(true, Ordering::Release);
        let mut paused = self.cleaning.lock();
        paused.abandon();
        paused
    }

    pub(super) fn check_not_aborted(&self) -> Result<(), StorageError> {
        let is_aborted =
            self.is_cleaning_stopped.load(Ordering::Acquire) || self.is_cleaning_interrupted.load(Ordering::Acquire);
        if is_aborted { Err(missing(self.id)) } else { Ok(()) }
    }
}
