//! Lets the reads of one range share its verification, if they happen at about the same time (ADR 0019).
//!
//! Bytes that were verified moments ago are still in the page cache, like those that were appended moments ago. Older
//! results are worthless, because the kernel may have evicted the pages and loaded them from a damaged disk again.

use std::collections::VecDeque;
use std::ops::Range;

use ottla_collections::OrdMap;
use ottla_protocol::ids::Offset;
use ottla_storage_api::log::Verification;
use parking_lot::{Condvar, Mutex};

/// The most ranges that a node remembers. With reads of 1 MiB, that covers a second at 2 GiB/s.
const MAX_RANGES: usize = 2048;
/// The most ranges of a segment that a lookup examines. They overlap only if readers seek, so the first usually fits.
const MAX_CANDIDATES: usize = 4;

/// The ranges of segment files that reads have recently verified, or are verifying.
#[derive(Debug, Default)]
pub(crate) struct VerifiedRanges {
    state: Mutex<State>,
    /// Signalled whenever a verification ends.
    ended: Condvar,
}

/// Identifies the content of a segment file. An append does not change it, but a truncation does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SegmentVersion {
    /// See [`VerifiedRanges::next_segment_id`].
    pub(crate) id: u64,
    pub(crate) truncations: u64,
}

/// The batches that a read needs verified.
#[derive(Debug, Clone)]
pub(crate) struct Wanted {
    pub(crate) segment: SegmentVersion,
    /// Their positions in the file.
    pub(crate) bytes: Range<u64>,
    /// When the read was issued, in µs on a monotonic clock.
    pub(crate) now_us: u64,
}

/// The end of a verified range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct VerifiedEnd {
    pub(crate) position: u64,
    /// The offset after the last batch.
    pub(crate) next_offset: Offset,
}

/// What other reads have done for a read. Reads that need the rest of its range wait until this is dropped.
#[derive(Debug)]
pub(crate) struct Claim<'a> {
    /// The wanted batches before this point are intact. It may lie beyond them.
    pub(crate) verified_to: Option<VerifiedEnd>,
    /// Whether the wanted batches follow a range that was verified recently.
    pub(crate) is_sequential: bool,
    ranges: &'a VerifiedRanges,
    /// The rest of the wanted range, if there is one.
    rest: Option<Key>,
}

#[derive(Debug, Default)]
struct State {
    entries: OrdMap<Key, Entry>,
    /// The keys from oldest to newest. Includes those of failed verifications, which have no entry.
    order: VecDeque<Key>,
    next_number: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    segment: SegmentVersion,
    /// The position after the range.
    end: u64,
    /// Tells ranges with the same end apart.
    number: u64,
}

#[derive(Debug, Clone, Copy)]
struct Entry {
    start: u64,
    expires_us: u64,
    progress: Progress,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    Running,
    Intact { next_offset: Offset },
}

impl VerifiedRanges {
    /// Returns an id that no other segment of this node has had, even one with the same file name.
    pub(crate) fn next_segment_id(&self) -> u64 {
        self.state.lock().take_number()
    }

    /// Finds out how much of a range other reads have verified, and leaves the rest to the caller.
    ///
    /// Waits for a verification that is running, which would otherwise be repeated. That takes no longer than reading
    /// the same bytes would.
    pub(crate) fn claim(&self, wanted: &Wanted) -> Claim<'_> {
        let mut state = self.state.lock();
        let is_sequential = state.has_range_before(wanted);

        let mut verified_to = None;
        let mut position = wanted.bytes.start;
        while position < wanted.bytes.end {
            match state.range_at(position, wanted) {
                Some((_, Progress::Running)) => self.ended.wait(&mut state),
                Some((end, Progress::Intact { next_offset })) => {
                    position = end;
                    verified_to = Some(VerifiedEnd { position, next_offset });
                }
                None => break,
            }
        }

        let rest = (position < wanted.bytes.end).then(|| state.insert(position, wanted));
        Claim { verified_to, is_sequential, ranges: self, rest }
    }
}

impl Claim<'_> {
    /// Records that the batches up to `end` are intact. Has no effect unless those are all the wanted ones.
    pub(crate) fn complete(self, end: VerifiedEnd) {
        let Some(key) = self.rest.filter(|key| key.end == end.position) else { return };
        if let Some(entry) = self.ranges.state.lock().entries.get_mut(&key) {
            entry.progress = Progress::Intact { next_offset: end.next_offset };
        }
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        let Some(key) = self.rest else { return };

        let mut state = self.ranges.state.lock();
        if state.entries.get(&key).is_some_and(|entry| entry.progress == Progress::Running) {
            state.entries.remove(&key);
        }
        drop(state);

        self.ranges.ended.notify_all();
    }
}

impl State {
    const fn take_number(&mut self) -> u64 {
        self.next_number += 1;
        self.next_number
    }

    /// Returns whether a recent range ends where the wanted one starts.
    fn has_range_before(&self, wanted: &Wanted) -> bool {
        let first = Key { segment: wanted.segment, end: wanted.bytes.start, number: 0 };
        let newest = self.entries.range(first..Key { number: u64::MAX, ..first }).next_back();
        newest.is_some_and(|(_, entry)| wanted.now_us < entry.expires_us)
    }

    /// Returns the end and the progress of a range that contains `position`, and that the read may rely on.
    fn range_at(&self, position: u64, wanted: &Wanted) -> Option<(u64, Progress)> {
        let first = Key { segment: wanted.segment, end: position + 1, number: 0 };
        for (key, entry) in self.entries.range(first..Key { end: u64::MAX, ..first }).take(MAX_CANDIDATES) {
            if entry.start <= position && wanted.now_us < entry.expires_us {
                return Some((key.end, entry.progress));
            }
        }
        None
    }

    /// Records that the wanted range is being verified from position `start` on.
    fn insert(&mut self, start: u64, wanted: &Wanted) -> Key {
        self.make_room(wanted.now_us);

        let key = Key { segment: wanted.segment, end: wanted.bytes.end, number: self.take_number() };
        let expires_us = wanted.now_us.saturating_add(u64::from(Verification::RECENT_MS) * 1000);
        self.entries.insert(key, Entry { start, expires_us, progress: Progress::Running });
        self.order.push_back(key);
        key
    }

    /// Drops the oldest ranges while they have expired, or while there is no room for another.
    fn make_room(&mut self, now_us: u64) {
        while let Some(oldest) = self.order.front() {
            let is_recent = self.entries.get(oldest).is_some_and(|entry| now_us < entry.expires_us);
            if is_recent && self.order.len() < MAX_RANGES {
                return;
            }

            self.entries.remove(oldest);
            self.order.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wanted(bytes: Range<u64>) -> Wanted {
        Wanted { segment: SegmentVersion { id: 1, truncations: 0 }, bytes, now_us: 0 }
    }

    fn end(position: u64) -> VerifiedEnd {
        VerifiedEnd { position, next_offset: Offset::new(7) }
    }

    #[test]
    fn the_number_of_ranges_is_bounded() {
        let ranges = VerifiedRanges::default();
        for start in 0..3 * MAX_RANGES as u64 {
            ranges.claim(&wanted(start..start + 1)).complete(end(start + 1));
        }

        let state = ranges.state.lock();
        assert_eq!((state.entries.len(), state.order.len()), (MAX_RANGES, MAX_RANGES));
    }

    #[test]
    fn a_concurrent_read_relies_on_a_verification_only_if_that_succeeds() {
        for verified in [None, Some(end(50)), Some(end(100))] {
            let ranges = VerifiedRanges::default();
            let first = ranges.claim(&wanted(0..100));

            let seen = std::thread::scope(|scope| {
                let second = scope.spawn(|| ranges.claim(&wanted(0..100)).verified_to);
                match verified {
                    Some(end) => first.complete(end),
                    None => drop(first),
                }
                second.join().unwrap()
            });

            assert_eq!(seen, verified.filter(|end| end.position == 100));
        }
    }
}
