//! Counts the segments of a node in its memory pool, and decides when small ones may no longer roll (ADR 0033).

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_protocol::ids::PartitionName;
use ottla_storage_api::memory::{MemoryPool, SEGMENT_BYTES, StateKind, Usage};
use parking_lot::Mutex;

/// The size at which a segment may roll however many there are.
const MIN_SCARCE_SEGMENT_BYTES: u64 = 64 << 20;
/// A log with fewer segments is the last to be affected.
const FEW_SEGMENTS: usize = 8;

/// The memory of all segments.
#[derive(Debug, Default)]
pub(crate) struct SegmentMemory {
    pub(crate) pool: Arc<MemoryPool>,
    postponed_rolls: AtomicU64,
    /// The log with the most segments among those that were due to roll since the usage was last low.
    largest: Mutex<Option<(usize, PartitionName)>>,
}

/// The status of the segments' memory, for metrics and health checks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SegmentStats {
    /// The memory in use.
    pub usage: Usage,
    /// Whether the logs with many segments now write larger ones than they are configured to.
    pub is_postponing: bool,
    /// The batches that did not start a new segment for that reason.
    pub postponed_rolls: u64,
    /// The log with the most segments among those that were due to roll since the usage was last low.
    pub largest: Option<PartitionName>,
}

/// Keeps a segment's memory in the pool until it is dropped.
#[derive(Debug)]
pub(crate) struct CountedSegment(Arc<MemoryPool>);

impl Drop for CountedSegment {
    fn drop(&mut self) {
        self.0.release(StateKind::Segments, SEGMENT_BYTES);
    }
}

impl SegmentMemory {
    pub(crate) fn count_segment(&self) -> CountedSegment {
        self.pool.add(StateKind::Segments, SEGMENT_BYTES);
        CountedSegment(Arc::clone(&self.pool))
    }

    /// Returns whether the log `name`, which has `segments`, may roll one of `size_bytes`.
    pub(crate) fn allows_roll(&self, name: &PartitionName, segments: usize, size_bytes: u64) -> bool {
        let usage = self.usage();
        self.note_size(name, segments, usage);

        let is_spared = segments < FEW_SEGMENTS && usage.used_bytes <= 7 * usage.free_bytes();
        let is_allowed = !is_short(usage) || is_spared || size_bytes >= MIN_SCARCE_SEGMENT_BYTES;
        self.postponed_rolls.fetch_add(u64::from(!is_allowed), Ordering::Relaxed);
        is_allowed
    }

    /// Returns whether the logs with many segments now write larger ones than they are configured to.
    pub(crate) fn is_postponing(&self) -> bool {
        is_short(self.usage())
    }

    pub(crate) fn stats(&self) -> SegmentStats {
        SegmentStats {
            usage: self.usage(),
            is_postponing: self.is_postponing(),
            postponed_rolls: self.postponed_rolls.load(Ordering::Relaxed),
            largest: self.largest.lock().as_ref().map(|(_, name)| name.clone()),
        }
    }

    fn usage(&self) -> Usage {
        self.pool.usage(StateKind::Segments)
    }

    fn note_size(&self, name: &PartitionName, segments: usize, usage: Usage) {
        let mut largest = self.largest.lock();
        if usage.is_low() {
            *largest = None;
        } else if largest.as_ref().is_none_or(|(count, other)| segments > *count || name == other) {
            *largest = Some((segments, name.clone()));
        }
    }
}

/// Returns whether memory is scarce, and segments take more of it than is left. So other state alone postpones no roll.
const fn is_short(usage: Usage) -> bool {
    usage.is_scarce() && usage.used_bytes > usage.free_bytes()
}
