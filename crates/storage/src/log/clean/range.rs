//! Whether a round is worth while, which segments it takes, and which of them become one.

use std::sync::Arc;

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::log::StorageFault;

use super::Log;
use crate::fault::corrupt;
use crate::segment::{Found, MAX_RELATIVE_OFFSET, Segment};

/// A segment that nothing is appended to any more.
#[derive(Debug, Clone)]
pub(super) struct Ended {
    pub(super) segment: Arc<Segment>,
    /// The base of the segment after it.
    pub(super) next_base: Offset,
}

/// Whether a round is worth while.
#[derive(Debug)]
pub(super) enum Outlook {
    /// It is, of these segments.
    Due(Vec<Ended>),
    /// It is not, and will not be before this time unless a segment ends.
    Later(Option<Timestamp>),
}

impl Log {
    /// Where the dirty part begins: at the log's start, unless a round ended within the log.
    pub(super) fn first_dirty(&self, cleaned_to: Option<Offset>) -> Offset {
        let marks = self.marks();
        cleaned_to.filter(|to| (marks.start..=marks.end).contains(to)).unwrap_or(marks.start)
    }

    /// Whether a round is worth while, and of which segments.
    pub(super) fn outlook(&self, first_dirty: Offset, now: Timestamp) -> Result<Outlook, StorageFault> {
        let (mut ended, grown_at) = self.cleanable(first_dirty, now)?;
        let (clean, dirty) = ended.split_at(ended.partition_point(|ended| ended.next_base <= first_dirty));
        let overdue_at = self.overdue_at(dirty)?;
        if !self.is_dirty_enough(clean, dirty) && overdue_at.is_none_or(|at| now <= at) {
            return Ok(Outlook::Later([grown_at, overdue_at].into_iter().flatten().min()));
        }
        // In the clean part as well: Apache Kafka leaves transactions there.
        let mut count = 0;
        for Ended { segment, .. } in &ended {
            if segment.has_transactions()? {
                break;
            }
            count += 1;
        }
        ended.truncate(count);
        let is_dirty = ended.last().is_some_and(|last| last.next_base > first_dirty);
        Ok(if is_dirty { Outlook::Due(ended) } else { Outlook::Later(None) })
    }

    /// The segments that a round may take, from the front on, and when there may be more though none ends.
    fn cleanable(&self, first_dirty: Offset, now: Timestamp) -> Result<(Vec<Ended>, Option<Timestamp>), StorageFault> {
        let segments = {
            // Between two appends: one that begins segments may yet be undone.
            let _writer = self.writer.lock();
            self.segments_from(self.marks().start)
        };
        let upper = self.marks().high_watermark.min(self.settled_point());
        let lag_ms = self.config().min_compaction_lag_ms;
        let mut ended = Vec::new();
        for (segment, next) in segments.iter().zip(segments.iter().skip(1)) {
            if next.base > upper {
                return Ok((ended, Some(now)));
            }
            if lag_ms > 0 && next.base > first_dirty {
                let grown_at = segment.largest_timestamp()?.get().saturating_add(lag_ms);
                if now.get() < grown_at {
                    return Ok((ended, Some(Timestamp::new(grown_at))));
                }
            }
            ended.push(Ended { segment: Arc::clone(segment), next_base: next.base });
        }
        Ok((ended, None))
    }

    /// By `min.cleanable.dirty.ratio`.
    fn is_dirty_enough(&self, clean: &[Ended], dirty: &[Ended]) -> bool {
        let size_bytes = |part: &[Ended]| part.iter().map(|ended| u128::from(ended.segment.size_bytes())).sum::<u128>();
        let (clean, dirty) = (size_bytes(clean), size_bytes(dirty));
        dirty * 1_000_000 > (clean + dirty) * u128::from(self.config().min_cleanable_dirty_ratio_ppm)
    }

    /// When the oldest dirty record has waited for `max.compaction.lag.ms`.
    fn overdue_at(&self, dirty: &[Ended]) -> Result<Option<Timestamp>, StorageFault> {
        let Some(lag_ms) = self.config().max_compaction_lag_ms else { return Ok(None) };
        let mut oldest: Option<Timestamp> = None;
        for Ended { segment, .. } in dirty {
            let first = segment.first_timestamp()?.filter(|first| first.get() >= 0);
            oldest = [oldest, first].into_iter().flatten().min();
        }
        Ok(oldest.map(|oldest| Timestamp::new(oldest.get().saturating_add(lag_ms))))
    }

    /// Neighbours that fit into one segment, by their sizes before the cleaning.
    pub(super) fn groups<'a>(&self, mut segments: &'a [Ended]) -> Vec<&'a [Ended]> {
        let config = self.config();
        let mut groups = Vec::new();
        while let Some(first) = segments.first() {
            let (mut size_bytes, mut entries) = (0, 0);
            let fitting = segments.iter().take(self.shared.open_files.max_merged_segments()).take_while(
                |Ended { segment, next_base }| {
                    size_bytes += segment.size_bytes();
                    entries += segment.offsets.file().len().max(segment.times.file().len()) + 1;
                    size_bytes <= u64::from(config.segment_bytes)
                        && entries * INDEX_ENTRY_BYTES <= config.segment_index_bytes as usize
                        && next_base.get() - first.segment.base.get() <= MAX_RELATIVE_OFFSET
                },
            );
            let (group, rest) = segments.split_at(fitting.count().max(1));
            groups.push(group);
            segments = rest;
        }
        groups
    }
}

/// The larger of the two kinds of index entries.
const INDEX_ENTRY_BYTES: usize = 12;

/// A batch that cannot be read: to go on without it were to lose what it holds.
pub(super) fn broken(segment: &Segment, found: &Found, why: &str) -> StorageFault {
    corrupt("compact", segment.path().display(), &format!("the batch at byte {} is damaged: {why}", found.position))
}
