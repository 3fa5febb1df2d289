//! A sort that is compiled once.
//!
//! The standard library compiles a whole sort for each comparison function. This one sorts the positions of the items
//! through a trait object, and then moves each item to its place. That is slower, and allocates.

use alloc::vec::Vec;
use core::cmp::Ordering;

/// The stable sorts of a slice, for code that does not run for every batch of records.
pub trait Order<T> {
    /// Like [`slice::sort`].
    fn order(&mut self)
    where
        T: Ord,
    {
        self.order_by(T::cmp);
    }

    /// Like [`slice::sort_by_key`].
    fn order_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.order_by(|left, right| key(left).cmp(&key(right)));
    }

    /// Like [`slice::sort_by`].
    fn order_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);
}

impl<T> Order<T> for [T] {
    fn order_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let swaps = plan_swaps(self.len(), &mut |left, right| compare(&self[left], &self[right]));
        for (position, other) in swaps.into_iter().enumerate() {
            self.swap(position, other);
        }
    }
}

/// Returns, for each position in turn, the position to swap it with. Returns nothing if the items are in order.
#[inline(never)]
fn plan_swaps(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    if (1..len).all(|position| compare(position - 1, position).is_le()) {
        return Vec::new();
    }

    let mut sources: Vec<usize> = (0..len).collect();
    sources.sort_by(|left, right| compare(*left, *right));

    for position in 0..len {
        // If the item was at an earlier position, the swap there has moved it away, perhaps more than once.
        let mut source = sources[position];
        while source < position {
            source = sources[source];
        }
        sources[position] = source;
    }
    sources
}
