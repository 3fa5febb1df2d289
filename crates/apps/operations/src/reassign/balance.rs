//! Plans to even out the replicas and the preferred leaders of the brokers.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use super::draft::Draft;
use super::plan::{Layout, Plan, PlanError};

impl Layout {
    /// Plans to balance the brokers, in this order of priority:
    ///
    /// 1. Spread each partition's replicas evenly over the racks.
    /// 2. Even out the number of replicas per broker, as far as the racks allow. A replica moves only if the target has
    ///    at least two fewer replicas than the source, so a balanced cluster copies nothing.
    /// 3. Even out the preferred leaders by reordering replicas, which copies nothing either.
    ///
    /// The plan balances counts, not bytes or traffic.
    ///
    /// # Errors
    /// Fails if a broker that has replicas is not live, because the result would be unbalanced once it returns.
    pub fn plan_balance(&self) -> Result<Plan, PlanError> {
        let mut hosts = self.partitions.iter().flat_map(|it| &it.replicas);
        if let Some(broker) = hosts.find(|it| !self.brokers.contains_key(it)) {
            return Err(PlanError::BrokerDown(*broker));
        }
        let brokers: Vec<_> = self.brokers.keys().copied().filter(|it| !self.cordoned.contains(it)).collect();
        let mut draft = Draft::new(self);
        for partition in 0..self.partitions.len() {
            while let Some((source, target)) = rack_move(&draft, partition, &brokers) {
                draft.replace(partition, source, target);
            }
        }
        while let Some((partition, source, target)) = replica_move(&draft, &brokers) {
            draft.replace(partition, source, target);
        }
        while let Some(changes) = leader_changes(&draft, &brokers) {
            changes.into_iter().for_each(|(partition, leader)| draft.prefer(partition, leader));
        }
        Ok(draft.into_plan())
    }
}

/// Returns the source and the target of a move that spreads the partition more evenly over the racks.
fn rack_move(draft: &Draft<'_>, partition: usize, brokers: &[i32]) -> Option<(i32, i32)> {
    let neighbors = |broker| draft.rack_count(partition, broker, broker);
    let source =
        draft.replicas(partition).iter().copied().max_by_key(|it| (neighbors(*it), draft.replica_count(*it)))?;
    let target = draft.best_target(partition, source, brokers)?;
    (draft.rack_count(partition, target, source) < neighbors(source)).then_some((source, target))
}

/// Returns the partition, source and target of a move that evens out the replica counts. Tries the most loaded source
/// and the least loaded target first.
fn replica_move(draft: &Draft<'_>, brokers: &[i32]) -> Option<(usize, i32, i32)> {
    let mut by_load = brokers.to_vec();
    by_load.sort_by_key(|it| draft.replica_count(*it));
    by_load.iter().rev().find_map(|&source| {
        let mut lighter = by_load.iter().take_while(|it| draft.replica_count(**it) + 1 < draft.replica_count(source));
        lighter.find_map(|&target| Some((cheapest_partition(draft, source, target)?, source, target)))
    })
}

/// Returns the best partition to move from `source` to `target`, excluding moves that would worsen a partition's spread
/// over the racks.
fn cheapest_partition(draft: &Draft<'_>, source: i32, target: i32) -> Option<usize> {
    let movable = draft.hosted(source).filter(|&it| {
        !draft.replicas(it).contains(&target)
            && draft.rack_count(it, target, source) <= draft.rack_count(it, source, source)
    });
    movable.min_by_key(|&it| {
        let placement = &draft.layout.partitions[it];
        // Prefer a replica that the plan already moves, because redirecting it copies no extra data.
        let needs_copy = placement.replicas.contains(&source);
        // Prefer a topic that has more replicas on the source than on the target. If size were the only criterion, a
        // new broker would receive just the smallest topic and get little traffic.
        let topic_excess = draft.topic_count(it, source).cast_signed() - draft.topic_count(it, target).cast_signed();
        // If the target needs more leaderships, moving a preferred leader saves reordering another partition later.
        let is_leader = draft.replicas(it).first() == Some(&source);
        let should_lead = draft.leader_count(target) + 1 < draft.leader_count(source);
        (needs_copy, Reverse(topic_excess), is_leader != should_lead, placement.size_bytes.unwrap_or(u64::MAX))
    })
}

/// Returns the preferred leader changes that shift one leadership from some broker to another broker that leads at
/// least two fewer partitions.
fn leader_changes(draft: &Draft<'_>, brokers: &[i32]) -> Option<Vec<(usize, i32)>> {
    let mut by_load = brokers.to_vec();
    by_load.sort_by_key(|it| draft.leader_count(*it));
    let least = draft.leader_count(*by_load.first()?);
    let mut sources = by_load.into_iter().rev().take_while(|it| draft.leader_count(*it) > least + 1);
    sources.find_map(|source| leader_chain(draft, source))
}

/// Returns the changes that shift one leadership from `source` to a broker that leads at least two fewer partitions.
/// These brokers may have no partition in common, so this searches breadth-first for a chain of brokers, each of which
/// takes over one leadership and gives up another.
fn leader_chain(draft: &Draft<'_>, source: i32) -> Option<Vec<(usize, i32)>> {
    let mut chains = BTreeMap::from([(source, Vec::new())]);
    let mut queue = VecDeque::from([source]);
    while let Some(broker) = queue.pop_front() {
        let chain = chains[&broker].clone();
        let known = queue.len();
        for partition in draft.hosted(broker).filter(|it| draft.replicas(*it).first() == Some(&broker)) {
            for &follower in draft.replicas(partition) {
                chains.entry(follower).or_insert_with(|| {
                    queue.push_back(follower);
                    [&chain[..], &[(partition, follower)]].concat()
                });
            }
        }
        let least = queue.iter().skip(known).min_by_key(|it| draft.leader_count(**it));
        if let Some(target) = least.filter(|it| draft.leader_count(**it) + 1 < draft.leader_count(source)) {
            return chains.remove(target);
        }
    }
    None
}
