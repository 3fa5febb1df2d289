//! Indexes groups by their activity, so that monitoring does not have to visit abandoned groups (ADR 0012).
//!
//! An application that generates its group id leaves an empty group behind at every start. Only a limited number of
//! empty groups is monitored, and those must include the stopped groups of other applications. So the limit is shared
//! equally between *cohorts*: sets of groups that probably belong to one application.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_protocol::ids::Timestamp;

use crate::coordinators::group::modern::hash_bytes;

/// The number of hash buckets for cohorts, which bounds the work of a selection. Cohorts that collide count as one.
const COHORTS: u64 = 1_021;
/// The number of topics that determine a cohort, which bounds the work for each offset commit.
const COHORT_TOPICS: usize = 8;
/// A cohort with more than this many times the limit is mostly unmonitored in any case, so it gets only a sample.
const OVERSIZED_FACTOR: usize = 10;
/// The number of groups in that sample.
const SAMPLE_ROUNDS: usize = 20;

/// A group's place in the index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Activity {
    /// The group has members, or may have them in its committed state.
    Active,
    Empty {
        cohort: Cohort,
        /// When the group last had a member or committed an offset; 0 if that is unknown.
        since: Timestamp,
    },
}

/// Identifies the groups that have offsets for the same topics, and similar ids.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Cohort(u16);

/// The time of an empty group's last activity, and its id.
type EmptyGroup = (Timestamp, Arc<str>);

/// The groups of one shard by their activity.
#[derive(Debug, Default)]
pub(super) struct ActivityIndex {
    active: OrdSet<Arc<str>>,
    /// Every cohort in the map has at least one group.
    empty: OrdMap<Cohort, OrdSet<EmptyGroup>>,
}

impl Cohort {
    /// Generated ids usually differ only in a number or a UUID. So ids count as similar if they agree in their length,
    /// and in the first byte that is not a hexadecimal digit.
    pub(super) fn of<'a>(id: &str, topics: impl Iterator<Item = &'a str>) -> Self {
        let length = (id.len() as u64).to_be_bytes();
        let letter = id.bytes().find(|byte| !byte.is_ascii_hexdigit());
        let hash = hash_bytes(topics.take(COHORT_TOPICS).flat_map(str::bytes).chain(length).chain(letter));
        Self((hash % COHORTS) as u16)
    }
}

impl ActivityIndex {
    /// Moves a group from `*indexed` to `current`, and stores `current` in `indexed`. `None` is outside the index.
    pub(super) fn update(&mut self, id: &Arc<str>, indexed: &mut Option<Activity>, current: Option<Activity>) {
        if *indexed == current {
            return;
        }

        match current {
            Some(Activity::Active) => _ = self.active.insert(id.clone()),
            Some(Activity::Empty { cohort, since }) => {
                self.empty.entry(cohort).or_default().insert((since, id.clone()));
            }
            None => {}
        }

        match core::mem::replace(indexed, current) {
            Some(Activity::Active) => _ = self.active.remove(id),
            Some(Activity::Empty { cohort, since }) => {
                let groups = self.empty.get_mut(&cohort).expect("a cohort is kept while it has a group");
                groups.remove(&(since, id.clone()));
                if groups.is_empty() {
                    self.empty.remove(&cohort);
                }
            }
            None => {}
        }
    }

    /// Returns the ids of the active groups, in order.
    pub(super) fn active(&self) -> impl Iterator<Item = &Arc<str>> {
        self.active.iter()
    }
}

/// Selects up to `max` empty groups in rounds, and returns each with the number of its round.
///
/// A round takes one group from every cohort. Even rounds take the group that was active last, which may have just
/// failed. Odd rounds take the one that has been idle longest, which is likely to be furthest behind.
pub(super) fn select_empty<'a>(shards: impl Iterator<Item = &'a ActivityIndex>, max: usize) -> Vec<(usize, Arc<str>)> {
    let mut cohorts = OrdMap::<Cohort, (usize, Vec<_>)>::new();
    for (cohort, groups) in shards.flat_map(|index| &index.empty) {
        let (size, shards) = cohorts.entry(*cohort).or_default();
        *size += groups.len();
        shards.push(groups.iter());
    }

    let mut selected = Vec::new();
    let mut round = 0;
    while selected.len() < max && !cohorts.is_empty() {
        let mut taken = Vec::new();
        cohorts.retain(|_, (size, shards)| {
            if round >= SAMPLE_ROUNDS && *size > max.saturating_mul(OVERSIZED_FACTOR) {
                return false;
            }

            let group = if round % 2 == 0 { take_last(shards) } else { take_first(shards) };
            taken.extend(group);
            group.is_some()
        });

        // If the round does not fit, prefer the groups that were active last.
        taken.order();

        let remaining = max - selected.len();
        selected.extend(taken.into_iter().rev().take(remaining).map(|(_, id)| (round, id.clone())));
        round += 1;
    }

    selected
}

/// Takes the smallest item of several sorted iterators.
fn take_first<T: Ord>(sorted: &mut [impl Iterator<Item = T> + Clone]) -> Option<T> {
    let (_, index) = sorted.iter().enumerate().filter_map(|(index, it)| Some((it.clone().next()?, index))).min()?;
    sorted[index].next()
}

/// Takes the largest item of several sorted iterators.
fn take_last<T: Ord>(sorted: &mut [impl DoubleEndedIterator<Item = T> + Clone]) -> Option<T> {
    sorted.iter_mut().max_by_key(|it| (**it).clone().next_back())?.next_back()
}
