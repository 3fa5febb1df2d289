//! The representation: a sorted list of entries, divided into chunks so that an insertion moves few of them.

use alloc::vec::Vec;
use core::borrow::Borrow;
use core::cmp::Ordering;
use core::ops::Bound;

/// The size of the largest chunk that a map keeps after its last entry is removed.
const RETAINED_BYTES: usize = 512;

/// The place of an entry, or of the gap before it. `index` may be the length of the chunk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    pub(crate) chunk: usize,
    pub(crate) index: usize,
}

/// Entries in ascending order of their keys.
///
/// No chunk is empty or has more than [`Self::CAPACITY`] entries, and any two adjacent chunks together have more than
/// half that number. So memory is proportional to the number of entries. The exception is a map without entries, which
/// may keep one small chunk: many maps hold an entry only while a request is in flight.
#[derive(Clone)]
pub(crate) struct Chunks<K, V> {
    pub(crate) list: Vec<Vec<(K, V)>>,
    pub(crate) len: usize,
}

impl<K, V> Chunks<K, V> {
    /// The maximum number of entries in a chunk: a power of two, for about 4 KiB.
    pub(crate) const CAPACITY: usize = match size_of::<(K, V)>() {
        0..=32 => 128,
        size @ 33..=512 => 4096 / size.next_power_of_two(),
        _ => 8,
    };

    pub(crate) const fn new() -> Self {
        Self { list: Vec::new(), len: 0 }
    }

    /// Returns the position of `key`, or as the error the position at which it belongs.
    #[inline]
    pub(crate) fn search<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Position, Position>
    where
        K: Borrow<Q>,
    {
        // Most maps that a request consults are empty or have one chunk. Only that decision is inlined, to keep the
        // code small.
        if self.len == 0 {
            return Err(Position::default());
        }

        let chunk = if self.list.len() == 1 { 0 } else { self.find_chunk(key) };
        match Self::search_chunk(&self.list[chunk], key) {
            Ok(index) => Ok(Position { chunk, index }),
            Err(index) => Err(Position { chunk, index }),
        }
    }

    #[inline(never)]
    fn find_chunk<Q: Ord + ?Sized>(&self, key: &Q) -> usize
    where
        K: Borrow<Q>,
    {
        self.list[1..].partition_point(|chunk| chunk[0].0.borrow() <= key)
    }

    #[inline(never)]
    fn search_chunk<Q: Ord + ?Sized>(entries: &[(K, V)], key: &Q) -> Result<usize, usize>
    where
        K: Borrow<Q>,
    {
        let mut low = 0;
        let mut high = entries.len();
        while low < high {
            let index = low + (high - low) / 2;
            match entries[index].0.borrow().cmp(key) {
                Ordering::Less => low = index + 1,
                Ordering::Equal => return Ok(index),
                Ordering::Greater => high = index,
            }
        }

        Err(low)
    }

    /// Returns the gaps at the start and at the end of a range, or `None` if the range has no entries.
    pub(crate) fn span<Q: Ord + ?Sized>(&self, start: Bound<&Q>, end: Bound<&Q>) -> Option<(Position, Position)>
    where
        K: Borrow<Q>,
    {
        let last = self.last()?;
        let gap = |key, after: bool| match self.search(key) {
            Ok(position) => Position { index: position.index + usize::from(after), ..position },
            Err(position) => position,
        };

        let start = match start {
            Bound::Included(key) => gap(key, false),
            Bound::Excluded(key) => gap(key, true),
            Bound::Unbounded => Position::default(),
        };

        let end = match end {
            Bound::Included(key) => gap(key, true),
            Bound::Excluded(key) => gap(key, false),
            Bound::Unbounded => Position { index: last.index + 1, ..last },
        };
        (start < end).then_some((start, end))
    }

    pub(crate) fn first(&self) -> Option<Position> {
        (self.len > 0).then_some(Position { chunk: 0, index: 0 })
    }

    pub(crate) fn last(&self) -> Option<Position> {
        Some(Position { index: self.list.last()?.len().checked_sub(1)?, chunk: self.list.len() - 1 })
    }

    pub(crate) fn get(&self, at: Position) -> (&K, &V) {
        let (key, value) = &self.list[at.chunk][at.index];
        (key, value)
    }

    pub(crate) fn get_mut(&mut self, at: Position) -> (&K, &mut V) {
        let (key, value) = &mut self.list[at.chunk][at.index];
        (key, value)
    }

    pub(crate) fn value_mut(&mut self, at: Position) -> &mut V {
        self.get_mut(at).1
    }

    /// Inserts an entry at the position that [`Self::search`] returned for its key.
    pub(crate) fn insert(&mut self, mut at: Position, key: K, value: V) -> &mut V {
        if self.list.is_empty() {
            // Most maps never have a second chunk.
            self.list.reserve_exact(1);
            self.list.push(Vec::new());
        } else if self.list[at.chunk].len() == Self::CAPACITY {
            // Ascending keys, such as offsets and ids, leave full chunks behind.
            let appends = at.index == Self::CAPACITY && at.chunk == self.list.len() - 1;
            let middle = if appends { Self::CAPACITY } else { Self::CAPACITY / 2 };
            let upper = self.list[at.chunk].split_off(middle);
            self.list.insert(at.chunk + 1, upper);

            if at.index >= middle {
                at = Position { chunk: at.chunk + 1, index: at.index - middle };
            }
        }

        self.list[at.chunk].insert(at.index, (key, value));
        self.len += 1;
        self.value_mut(at)
    }

    #[inline(never)]
    pub(crate) fn remove(&mut self, at: Position) -> (K, V) {
        let entry = self.list[at.chunk].remove(at.index);
        self.len -= 1;

        if let [only] = &self.list[..] {
            if self.len == 0 && only.capacity() * size_of::<(K, V)>() > RETAINED_BYTES {
                self.list.clear();
            }
        } else if self.list[at.chunk].is_empty() {
            self.list.remove(at.chunk);
        } else {
            self.merge_with_previous(at.chunk + 1);
            self.merge_with_previous(at.chunk);
        }

        entry
    }

    fn merge_with_previous(&mut self, chunk: usize) {
        if let Some([previous, next]) = chunk.checked_sub(1).and_then(|previous| self.list.get_mut(previous..=chunk))
            && Self::merge(next, previous)
        {
            self.list.remove(chunk);
        }
    }

    /// Moves the entries of `next` to `previous` if the two chunks violate the invariants, and returns whether it did.
    fn merge(next: &mut Vec<(K, V)>, previous: &mut Vec<(K, V)>) -> bool {
        let merges = previous.is_empty() || next.is_empty() || previous.len() + next.len() <= Self::CAPACITY / 2;
        if merges {
            previous.append(next);
        }
        merges
    }

    /// Takes a trait object, so that it is instantiated once per type of map instead of once per caller.
    pub(crate) fn retain(&mut self, keep: &mut dyn FnMut(&K, &mut V) -> bool) {
        self.len = 0;
        for chunk in &mut self.list {
            chunk.retain_mut(|(key, value)| keep(key, value));
            self.len += chunk.len();
        }

        self.list.dedup_by(Self::merge);
        if self.len == 0 {
            self.list = Vec::new();
        }
    }

    /// Removes the entries from `at` on, and returns them.
    pub(crate) fn split_off(&mut self, at: Position) -> Self {
        if self.len == 0 {
            return Self::new();
        }

        let mut list = self.list.split_off(at.chunk + 1);
        let first = self.list[at.chunk].split_off(at.index);
        if !first.is_empty() {
            list.insert(0, first);
        }

        if at.index == 0 {
            self.list.pop();
        }

        let mut upper = Self { len: list.iter().map(Vec::len).sum(), list };
        self.len -= upper.len;
        self.merge_with_previous(at.chunk);
        upper.merge_with_previous(1);
        upper
    }
}
