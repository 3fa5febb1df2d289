//! The second phase of a cleaning round: rewrites the covered segments, one group at a time.

use std::collections::VecDeque;

use ottla_storage_api::log::{CleanerStats, StorageError};

use super::filter::{FilterResult, RecordFilter};
use super::output::Output;
use super::range::SealedSegment;
use super::range::total_bytes;
use super::records::corrupt_batch;
use super::scan::{Budget, Progress, Scan};
use super::transactions::BatchKind;
use crate::log::Log;

/// A round that is rewriting segments.
#[derive(Debug)]
pub(super) struct Rewriting {
    /// The groups of segments that remain. Each group becomes one segment.
    groups: VecDeque<Vec<SealedSegment>>,
    pub(super) filter: RecordFilter,
    /// The position in the first group.
    scan: Scan,
    /// The incomplete output of the first group, while the round is paused.
    output: Option<Output>,
    /// The totals of the completed groups.
    pub(super) stats: CleanerStats,
}

impl Rewriting {
    /// Prepares to rewrite `segments` up to the end of the filter's offset map.
    pub(super) fn new(log: &Log, mut segments: Vec<SealedSegment>, filter: RecordFilter) -> Self {
        segments.truncate(segments.partition_point(|sealed| sealed.segment.base < filter.end()));
        let groups = log.groups(&segments).into_iter().map(<[_]>::to_vec).collect();
        let stats = CleanerStats { first_dirty_offset: filter.end(), ..CleanerStats::default() };
        Self { groups, filter, scan: Scan::default(), output: None, stats }
    }

    /// Continues rewriting the remaining groups and swapping them in. After an error, the round cannot continue.
    pub(super) fn advance(&mut self, log: &Log, budget: &mut Budget) -> Result<Progress, StorageError> {
        while let Some(group) = self.groups.pop_front() {
            let (Some(first), Some(last)) = (group.first(), group.last()) else { continue };
            let mut output = match self.output.take() {
                Some(output) => output,
                None => Output::create(log, first.segment.base)?,
            };

            // Merging segments is a change even if every batch is retained.
            output.is_changed |= group.len() > 1;

            let progress = self.write_group(log, &group, &mut output, budget).inspect_err(|_| output.abandon())?;
            if progress == Progress::Paused {
                self.output = Some(output);
                self.groups.push_front(group);
                return Ok(Progress::Paused);
            }

            self.stats.segments_before += u32::try_from(group.len()).unwrap_or(u32::MAX);
            self.stats.segments_after += 1;
            self.stats.size_bytes_before += total_bytes(&group);

            if output.is_changed {
                output.finish().inspect_err(|_| output.abandon())?;
                self.stats.size_bytes_after += output.size_bytes();
                log.swap(&group, &output, last.next_base)?;
            } else {
                self.stats.size_bytes_after += first.segment.size_bytes();
                output.discard()?;
            }

            self.scan.move_to(0);
        }

        Ok(Progress::Done)
    }

    /// Abandons a paused round. The groups that are already swapped in stay compacted.
    pub(super) fn abandon(self) {
        if let Some(output) = self.output {
            output.abandon();
        }
    }

    /// Filters a group's batches and writes the retained ones.
    fn write_group(
        &mut self,
        log: &Log,
        group: &[SealedSegment],
        output: &mut Output,
        budget: &mut Budget,
    ) -> Result<Progress, StorageError> {
        let Self { filter, scan, .. } = self;
        while let Some(sealed) = group.get(scan.segment) {
            let mut cursor = scan.resume(log, sealed)?;
            while let Some(found) = cursor.next_batch()? {
                if budget.is_exhausted() {
                    return Ok(Progress::Paused);
                }

                let batch = scan.load(log, &cursor, &found, budget)?;
                let corrupt = |reason: String| corrupt_batch(&sealed.segment, &found, &reason);

                // Batches beyond the offset map are not filtered, but they must still be classified, so that aborted
                // transactions keep their index entries (KAFKA-13727).
                let kind = scan.classify(log, sealed, &found, &batch)?;
                let is_end = scan.segment + 1 == group.len() && found.end() == cursor.state.size_bytes;
                let result = filter
                    .filter_batch(log, &found.header, &batch, kind, is_end, &mut output.omitted)
                    .map_err(corrupt)?;
                write_batch(&batch, kind, &result, output, budget)?;
            }

            scan.move_to(scan.segment + 1);
        }

        Ok(Progress::Done)
    }
}

/// Writes what the filter has retained of a batch, and the transaction index entry of an abort marker.
fn write_batch(
    batch: &[u8],
    kind: BatchKind,
    result: &FilterResult,
    output: &mut Output,
    budget: &mut Budget,
) -> Result<(), StorageError> {
    if let BatchKind::Marker(Some(entry)) = &kind {
        output.write_aborted(entry)?;
    }
    output.is_changed |= !matches!(result, FilterResult::Unchanged);

    let retained: &[u8] = match result {
        FilterResult::Unchanged => batch,
        FilterResult::Rewritten(rewritten) => rewritten,
        FilterResult::Dropped => {
            output.has_dropped_marker |= kind == BatchKind::MarkerWithoutData;
            return Ok(());
        }
    };
    budget.charge(retained);
    output.write(retained)
}
