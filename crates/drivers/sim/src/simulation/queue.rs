//! The event queue, ordered by time and then by insertion order.

use std::cmp::{Ordering, Reverse};
use std::collections::BinaryHeap;

#[derive(Debug)]
pub(super) struct Queue<T> {
    items: BinaryHeap<Reverse<Due<T>>>,
    next: u64,
}

#[derive(Debug)]
struct Due<T> {
    at: u64,
    number: u64,
    /// Boxed, because the heap moves its entries often and events are large.
    item: Box<T>,
}

impl<T> Due<T> {
    const fn order(&self) -> (u64, u64) {
        (self.at, self.number)
    }
}

impl<T> PartialEq for Due<T> {
    fn eq(&self, other: &Self) -> bool {
        self.order() == other.order()
    }
}

impl<T> Eq for Due<T> {}

impl<T> PartialOrd for Due<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> Ord for Due<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.order().cmp(&other.order())
    }
}

impl<T> Default for Queue<T> {
    fn default() -> Self {
        Self { items: BinaryHeap::new(), next: 0 }
    }
}

impl<T> Queue<T> {
    pub(super) fn push(&mut self, at: u64, item: T) {
        self.items.push(Reverse(Due { at, number: self.next, item: Box::new(item) }));
        self.next += 1;
    }

    #[cfg(test)]
    pub(super) fn retain(&mut self, keep: impl Fn(&T) -> bool) {
        self.items.retain(|Reverse(due)| keep(&due.item));
    }

    pub(super) fn next_time(&self) -> Option<u64> {
        self.items.peek().map(|Reverse(due)| due.at)
    }

    pub(super) fn pop(&mut self) -> Option<(u64, T)> {
        self.items.pop().map(|Reverse(due)| (due.at, *due.item))
    }
}
