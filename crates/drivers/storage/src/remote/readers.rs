//! Estimates how many readers share the cache.
//!
//! A consumer reads its partitions in turn. If the cache cannot keep a chunk for each of them, every chunk is evicted
//! before its next read. The number of other segments that are read between two reads of one segment shows that, and
//! needs no clock.

use std::collections::VecDeque;
use std::ops::RangeInclusive;

use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::remote::RemoteSegment;

/// A reader needs its current chunk and the next, and the cache also holds indexes and finished chunks.
const CHUNKS_PER_READER: usize = 4;
/// Bounds the work for one read. A larger cache is treated as one of this size.
const MAX_CHUNKS: usize = 4096;

#[derive(Debug)]
pub(super) struct Readers {
    cache_chunks: usize,
    /// The most recent reader comes first.
    recent: VecDeque<Reader>,
    count: usize,
}

#[derive(Debug)]
struct Reader {
    log: LogId,
    /// The offsets at which it may continue: those of its segment, and the first of the next.
    offsets: RangeInclusive<Offset>,
    /// Whether it has read from this segment while the readers exceeded the cache.
    is_exact: bool,
}

impl Readers {
    /// Creates the estimate for a cache that has room for `cache_chunks` chunks.
    pub(super) fn new(cache_chunks: u64) -> Self {
        let cache_chunks = usize::try_from(cache_chunks).unwrap_or(MAX_CHUNKS).clamp(CHUNKS_PER_READER, MAX_CHUNKS);
        Self { cache_chunks, recent: VecDeque::new(), count: 0 }
    }

    /// Records a read of `segment` that starts at `from`.
    pub(super) fn record(&mut self, segment: &RemoteSegment, from: Offset) {
        let max_count = 2 * self.capacity();
        let distance = self.recent.iter().position(|it| it.log == segment.log && it.offsets.contains(&from));

        let offsets = segment.offsets.start..=segment.offsets.end;
        let mut is_exact = false;
        if let Some(distance) = distance {
            is_exact = self.recent.remove(distance).is_some_and(|it| it.is_exact && it.offsets == offsets);
            // The estimate falls slowly, because readers do not take their turns in a strict order.
            self.count = self.count.saturating_sub(1).max(distance + 1);
        } else {
            self.count = max_count.min(self.count + 1);
        }

        self.recent.push_front(Reader { log: segment.log, offsets, is_exact });
        self.recent.truncate(max_count);
    }

    /// Decides whether a recorded read should download [only its batches](super::exact). Its reader then continues to
    /// do so in this segment, because its current chunk contains what it has already downloaded.
    pub(super) fn choose_exact(&mut self, log: LogId, from: Offset) -> bool {
        let is_cache_short = self.exceed_cache();
        let Some(reader) = self.recent.iter_mut().find(|it| it.log == log && it.offsets.contains(&from)) else {
            return is_cache_short;
        };

        reader.is_exact |= is_cache_short;
        reader.is_exact
    }

    /// Returns how many chunks may be downloaded ahead of each reader.
    pub(super) fn read_ahead_chunks(&self) -> usize {
        if self.exceed_cache() { 0 } else { self.cache_chunks / 2 / self.count.max(1) }
    }

    /// Returns whether there are too many readers to cache whole chunks for each.
    const fn exceed_cache(&self) -> bool {
        self.count > self.capacity()
    }

    const fn capacity(&self) -> usize {
        self.cache_chunks / CHUNKS_PER_READER
    }
}
