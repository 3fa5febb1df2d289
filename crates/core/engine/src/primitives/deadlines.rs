//! Timers that are cheap to postpone. They are stored in a table keyed by purpose and in a queue ordered by time.
//!
//! Every heartbeat postpones a deadline, and few deadlines ever expire. Postponing therefore updates only the table,
//! and the timer is requeued when its old queue entry comes due.

use ottla_collections::{OrdMap, OrdSet};

use crate::primitives::time::Mono;

/// A set of timers with at most one deadline per purpose.
#[derive(Debug)]
pub(crate) struct Deadlines<T> {
    /// One entry for each timer in `table`. An entry's time is the timer's deadline, or an earlier time if the timer
    /// has been postponed.
    queue: OrdSet<(Mono, T)>,
    table: OrdMap<T, Deadline>,
}

#[derive(Debug)]
struct Deadline {
    queued_at: Mono,
    due: Mono,
}

impl<T> Default for Deadlines<T> {
    fn default() -> Self {
        Self { queue: OrdSet::new(), table: OrdMap::new() }
    }
}

impl<T: Ord + Clone> Deadlines<T> {
    pub(crate) fn set(&mut self, timer: T, at: Mono) {
        if let Some(deadline) = self.table.get_mut(&timer) {
            deadline.due = at;
            if deadline.queued_at <= at {
                return;
            }

            let before = core::mem::replace(&mut deadline.queued_at, at);
            self.queue.remove(&(before, timer.clone()));
        } else {
            self.table.insert(timer.clone(), Deadline { queued_at: at, due: at });
        }

        self.queue.insert((at, timer));
    }

    pub(crate) fn cancel(&mut self, timer: &T) {
        if let Some((timer, deadline)) = self.table.remove_entry(timer) {
            self.queue.remove(&(deadline.queued_at, timer));
        }
    }

    pub(crate) fn is_set(&self, timer: &T) -> bool {
        self.table.contains_key(timer)
    }

    /// Returns when to call [`pop_due`](Self::pop_due) next, which may be earlier than the next deadline. `None` if no
    /// timer is set.
    pub(crate) fn next(&self) -> Option<Mono> {
        self.queue.first().map(|(at, _)| *at)
    }

    pub(crate) fn pop_due(&mut self, now: Mono) -> Option<T> {
        while self.next()? <= now {
            let (_, timer) = self.queue.pop_first()?;
            let deadline = self.table.get_mut(&timer)?;
            if deadline.due <= now {
                self.table.remove(&timer);
                return Some(timer);
            }

            deadline.queued_at = deadline.due;
            self.queue.insert((deadline.due, timer));
        }

        None
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;
    use alloc::vec::Vec;

    use proptest::prelude::*;

    use super::*;

    #[derive(Debug, Clone)]
    enum Op {
        Set(u8, u64),
        Cancel(u8),
        Advance(u64),
    }

    fn ops() -> impl Strategy<Value = Vec<Op>> {
        let op = prop_oneof![
            (0..4_u8, 0..50_u64).prop_map(|(timer, after)| Op::Set(timer, after)),
            (0..4_u8).prop_map(Op::Cancel),
            (0..30_u64).prop_map(Op::Advance),
        ];
        prop::collection::vec(op, 0..60)
    }

    proptest! {
        #[test]
        fn timers_fire_only_at_their_most_recently_set_deadline(ops in ops()) {
            let mut timers = Deadlines::default();
            let mut expected: BTreeMap<u8, Mono> = BTreeMap::new();
            let mut now = Mono::from_micros(0);
            for op in ops {
                match op {
                    Op::Set(timer, after) => {
                        let at = Mono::from_micros(now.as_micros() + after);
                        timers.set(timer, at);
                        expected.insert(timer, at);
                    }
                    Op::Cancel(timer) => {
                        timers.cancel(&timer);
                        expected.remove(&timer);
                    }
                    Op::Advance(time) => {
                        now = Mono::from_micros(now.as_micros() + time);
                        let mut fired: Vec<u8> = core::iter::from_fn(|| timers.pop_due(now)).collect();
                        fired.sort_unstable();
                        let due: Vec<u8> = expected.extract_if(.., |_, at| *at <= now).map(|(timer, _)| timer).collect();
                        prop_assert_eq!(fired, due);
                        prop_assert!(timers.next().is_none_or(|next| next > now), "the next wake-up must be in the future");
                    }
                }
                for timer in 0..4 {
                    prop_assert_eq!(timers.is_set(&timer), expected.contains_key(&timer));
                }
                prop_assert!(expected.values().all(|at| timers.next().is_some_and(|next| next <= *at)));
            }
        }
    }
}
