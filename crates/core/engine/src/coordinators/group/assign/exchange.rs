//! Improves the rack locality of an assignment without making it less balanced.
//!
//! A partition is *local* to a member if it has a replica in the member's rack. Members with the same subscription and
//! rack form a *cohort*. Partitions that have the same subscribers and are local to the same cohorts are of the same
//! *kind*. Such partitions are interchangeable, so the algorithm tracks only the number of partitions of each kind in
//! each cohort.
//!
//! The algorithm searches for cycles of moves. Cohort A gives cohort B a partition that is local to B. B passes another
//! partition to the next cohort without losing locality, and so on, until A receives a partition. A cycle may leave out
//! one of its moves, provided that the balance does not get worse. The cohort that would have passed on a partition
//! then ends up with one more, and the next cohort ends up with one fewer. Each cycle makes at least one more partition
//! local, so the search terminates. If all members have the same subscription and the search stays within `MAX_STEPS`,
//! the result is optimal.

use alloc::collections::VecDeque;
use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, Order as _};

/// The maximum amount of work for the search, counted in cohorts and moves examined. Only groups with hundreds of
/// different subscriptions reach this limit. Some partitions may then stay non-local.
const MAX_STEPS: usize = 500_000;

/// A cohort that a partition may be assigned to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Candidate {
    pub(super) cohort: usize,
    /// Whether the partition has a replica in the cohort's rack.
    pub(super) is_local: bool,
}

/// A partition, or a set of partitions that must be assigned together.
pub(super) struct Item<T> {
    pub(super) value: T,
    /// The eligible cohorts, sorted and without duplicates.
    pub(super) candidates: Vec<Candidate>,
    /// The cohort that owned the item in the previous assignment.
    pub(super) previous_owner: Option<usize>,
}

/// Assigns items to cohorts, and then moves items until no single move improves the balance. `members` holds the number
/// of members in each cohort, which must not be zero. Among items of one kind, earlier items have priority for staying
/// with their previous owner.
pub(super) fn assign_balanced<T>(members: &[usize], items: Vec<Item<T>>) -> Vec<Vec<T>> {
    let (mut table, kinds) = Table::new(members, &items, true);
    let average = items.len() / members.iter().sum::<usize>().max(1);
    for (kind, _) in kinds.iter().zip(&items).filter(|(_, item)| item.previous_owner.is_none()) {
        table.add_unowned(*kind, average);
    }

    let mut steps_left = MAX_STEPS;
    loop {
        while table.balance() {}
        if !table.improve_locality(&mut steps_left) {
            return table.distribute(items, &kinds);
        }
    }
}

/// Exchanges items between cohorts without changing any cohort's item count. Every item must have a previous owner.
pub(super) fn exchange<T>(members: &[usize], items: Vec<Item<T>>) -> Vec<Vec<T>> {
    let (mut table, kinds) = Table::new(members, &items, false);
    let mut steps_left = MAX_STEPS;
    while table.improve_locality(&mut steps_left) {}
    table.distribute(items, &kinds)
}

struct Cohort {
    members: usize,
    load: usize,
    /// The number of items of each kind.
    counts: OrdMap<usize, usize>,
}

impl Cohort {
    /// Returns the item count of the cohort's least loaded member.
    const fn min_load(&self) -> usize {
        self.load / self.members
    }

    /// Returns the item count of the cohort's most loaded member.
    const fn max_load(&self) -> usize {
        self.load.div_ceil(self.members)
    }
}

/// One step of a cycle, which moves one item of `kind` between two cohorts. If `kind` is `None`, the step moves
/// nothing: `from` keeps the item that it received in the previous step, and `to` gives up an item without receiving
/// one.
#[derive(Clone, Copy)]
struct Step {
    from: usize,
    to: usize,
    kind: Option<usize>,
}

/// An assignment in progress. Cohorts and kinds are identified by index.
struct Table {
    cohorts: Vec<Cohort>,
    /// The eligible cohorts for each kind.
    kinds: Vec<Vec<Candidate>>,
    /// Whether a cycle may change the item counts of cohorts.
    may_change_loads: bool,
}

impl Table {
    /// Creates a table with every item at its previous owner. Also returns the kind of each item.
    fn new<T>(members: &[usize], items: &[Item<T>], may_change_loads: bool) -> (Self, Vec<usize>) {
        let cohorts =
            members.iter().map(|members| Cohort { members: *members, load: 0, counts: OrdMap::new() }).collect();
        let mut table = Self { cohorts, kinds: Vec::new(), may_change_loads };

        let mut known: OrdMap<&[Candidate], usize> = OrdMap::new();
        let mut kinds = Vec::with_capacity(items.len());
        for item in items {
            let kind = *known.entry(&item.candidates).or_insert_with(|| {
                table.kinds.push(item.candidates.clone());
                table.kinds.len() - 1
            });
            if let Some(previous_owner) = item.previous_owner {
                table.add(previous_owner, kind);
            }

            kinds.push(kind);
        }

        (table, kinds)
    }

    fn is_local(&self, kind: usize, cohort: usize) -> bool {
        let candidates = &self.kinds[kind];
        candidates.binary_search_by_key(&cohort, |candidate| candidate.cohort).is_ok_and(|at| candidates[at].is_local)
    }

    fn add(&mut self, cohort: usize, kind: usize) {
        let cohort = &mut self.cohorts[cohort];
        cohort.load += 1;
        *cohort.counts.entry(kind).or_default() += 1;
    }

    /// Removes one item of `kind` from a cohort. Returns `false` if the cohort has none.
    fn take(&mut self, cohort: usize, kind: usize) -> bool {
        let cohort = &mut self.cohorts[cohort];
        let Some(count) = cohort.counts.get_mut(&kind) else { return false };
        *count -= 1;

        if *count == 0 {
            cohort.counts.remove(&kind);
        }

        cohort.load -= 1;
        true
    }

    /// Adds an item that has no previous owner. Prefers a local cohort whose members have fewer than `average` items,
    /// and otherwise picks the least loaded cohort.
    fn add_unowned(&mut self, kind: usize, average: usize) {
        let rank = |candidate: &&Candidate| {
            let min_load = self.cohorts[candidate.cohort].min_load();
            (if min_load < average { 0 } else { min_load }, !candidate.is_local, min_load)
        };
        if let Some(candidate) = self.kinds[kind].iter().min_by_key(rank) {
            self.add(candidate.cohort, kind);
        }
    }

    /// Moves one item out of each overloaded cohort, most loaded first. Returns whether any item moved.
    fn balance(&mut self) -> bool {
        let min_load = self.cohorts.iter().map(Cohort::min_load).min().unwrap_or(0);
        let mut fullest: Vec<usize> =
            (0..self.cohorts.len()).filter(|at| self.cohorts[*at].max_load() > min_load + 1).collect();
        fullest.order_by_key(|at| core::cmp::Reverse(self.cohorts[*at].max_load()));

        let mut has_moved = false;
        for from in fullest {
            if let Some(step) = self.best_move(from) {
                self.apply(step);
                has_moved = true;
            }
        }

        has_moved
    }

    /// Returns the best move out of `from` that improves balance, if any. Prefers the least loaded destination, then
    /// the smallest loss of locality.
    fn best_move(&self, from: usize) -> Option<Step> {
        let Cohort { counts, .. } = &self.cohorts[from];
        let moves = counts.keys().flat_map(move |kind| {
            let was_local = self.is_local(*kind, from);
            self.kinds[*kind].iter().map(move |to| {
                let loss = u8::from(was_local) + u8::from(!to.is_local);
                ((self.cohorts[to.cohort].min_load(), loss), *kind, to.cohort)
            })
        });

        let best = moves.filter(|((min_load, _), ..)| min_load + 1 < self.cohorts[from].max_load()).min();
        best.map(|(_, kind, to)| Step { from, to, kind: Some(kind) })
    }

    fn apply(&mut self, step: Step) {
        if let Some(kind) = step.kind
            && self.take(step.from, kind)
        {
            self.add(step.to, kind);
        }
    }

    /// Searches for a cycle for each non-local item and applies it. Returns whether any cycle was applied.
    fn improve_locality(&mut self, steps_left: &mut usize) -> bool {
        let mut dead_ends = vec![false; self.cohorts.len()];
        let mut has_moved = false;
        for from in 0..self.cohorts.len() {
            let kinds = self.cohorts[from].counts.keys().copied();
            let remote: Vec<usize> = kinds.filter(|kind| !self.is_local(*kind, from)).collect();
            for kind in remote {
                while self.cohorts[from].counts.contains_key(&kind)
                    && let Some(cycle) = self.find_cycle(from, kind, &mut dead_ends, steps_left)
                {
                    cycle.into_iter().for_each(|step| self.apply(step));
                    has_moved = true;
                }
            }
        }

        has_moved
    }

    /// Finds the shortest cycle that starts by moving an item of `kind` from `first` to a cohort where it is local.
    ///
    /// `dead_ends` marks the cohorts that an earlier search visited without finding a cycle. A search skips the marked
    /// cohorts unless `first` is marked too. A mark can become outdated when a cycle is applied, so each call to
    /// `improve_locality` starts without marks.
    fn find_cycle(
        &self,
        first: usize,
        kind: usize,
        dead_ends: &mut [bool],
        steps_left: &mut usize,
    ) -> Option<Vec<Step>> {
        let skips_dead_ends = !dead_ends[first];
        let mut predecessors: Vec<Option<Step>> = vec![None; self.cohorts.len()];
        let mut reached = VecDeque::new();

        let local = self.kinds[kind]
            .iter()
            .filter(|candidate| candidate.is_local && !(skips_dead_ends && dead_ends[candidate.cohort]));
        for candidate in local {
            predecessors[candidate.cohort] = Some(Step { from: first, to: candidate.cohort, kind: Some(kind) });
            reached.push_back(candidate.cohort);
        }

        while let Some(at) = reached.pop_front() {
            *steps_left = steps_left.checked_sub(self.cohorts.len())?;
            for step in self.next_steps(at) {
                *steps_left = steps_left.checked_sub(1)?;
                if predecessors[step.to].is_none() && !(skips_dead_ends && dead_ends[step.to]) {
                    predecessors[step.to] = Some(step);
                    reached.push_back(step.to);
                }

                if step.to == first {
                    return Some(trace(first, &predecessors));
                }
            }
        }

        for (is_dead_end, _) in dead_ends.iter_mut().zip(&predecessors).filter(|(_, step)| step.is_some()) {
            *is_dead_end = true;
        }

        None
    }

    /// Returns the steps that can continue a cycle at `from` without reducing locality or balance.
    fn next_steps(&self, from: usize) -> impl Iterator<Item = Step> {
        let Cohort { counts, .. } = &self.cohorts[from];
        let min_load = self.cohorts[from].min_load();
        let fuller =
            (0..self.cohorts.len()).filter(move |to| self.may_change_loads && self.cohorts[*to].max_load() > min_load);

        let passed_on = counts.keys().flat_map(move |kind| {
            let is_local = self.is_local(*kind, from);
            let candidates = self.kinds[*kind].iter().filter(move |candidate| candidate.is_local || !is_local);
            candidates.map(move |candidate| Step { from, to: candidate.cohort, kind: Some(*kind) })
        });
        fuller.map(move |to| Step { from, to, kind: None }).chain(passed_on)
    }

    /// Distributes the items according to the table, keeping each with its previous owner where possible.
    fn distribute<T>(mut self, items: Vec<Item<T>>, kinds: &[usize]) -> Vec<Vec<T>> {
        let mut shares: Vec<Vec<T>> = self.cohorts.iter().map(|cohort| Vec::with_capacity(cohort.load)).collect();
        let mut moving = Vec::new();
        for (item, kind) in items.into_iter().zip(kinds) {
            match item.previous_owner {
                Some(previous_owner) if self.take(previous_owner, *kind) => shares[previous_owner].push(item.value),
                Some(_) | None => moving.push((item.value, *kind)),
            }
        }

        for (value, kind) in moving {
            let cohorts: Vec<usize> = self.kinds[kind].iter().map(|candidate| candidate.cohort).collect();
            if let Some(cohort) = cohorts.into_iter().find(|cohort| self.take(*cohort, kind)) {
                shares[cohort].push(value);
            }
        }

        shares
    }
}

/// Reconstructs the cycle through `first` from the predecessors recorded by the search.
fn trace(first: usize, predecessors: &[Option<Step>]) -> Vec<Step> {
    let mut cycle = Vec::new();
    let mut at = first;
    while let Some(step) = predecessors[at] {
        cycle.push(step);
        at = step.from;
        if at == first {
            break;
        }
    }

    cycle
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_that_exceeds_its_work_limit_moves_nothing() {
        let candidates = |local| (0..2).map(|cohort| Candidate { cohort, is_local: cohort == local }).collect();
        let items = || {
            [0, 1]
                .map(|previous_owner| Item {
                    value: previous_owner,
                    candidates: candidates(1 - previous_owner),
                    previous_owner: Some(previous_owner),
                })
                .into()
        };
        assert_eq!(exchange(&[1, 1], items()), [[1], [0]]);
        let (mut table, kinds) = Table::new(&[1, 1], &items(), false);
        // The search needs a budget of 3: visiting a cohort costs 2 (the number of cohorts), and examining that
        // cohort's only move costs 1.
        assert!(!table.improve_locality(&mut 2));
        assert_eq!(table.distribute(items(), &kinds), [[0], [1]]);
    }
}
