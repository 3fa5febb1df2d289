//! Rack-aware assignment. Partitions are assigned first to cohorts of members in the same rack, and then to the members
//! of each cohort.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_protocol::ids::{PartitionId, TopicId};

use super::exchange::{Candidate, Item, assign_balanced, exchange};
use super::{Subscriber, TopicIdPartition, partitions_of};

/// The racks that host replicas of each partition, by topic id and partition index. Empty if the assignment is not
/// rack-aware.
pub type Racks = OrdMap<TopicId, Vec<OrdSet<Arc<str>>>>;

fn has_replica(racks: &Racks, (topic, partition): TopicIdPartition, rack: &str) -> bool {
    let partitions = racks.get(&topic).zip(usize::try_from(partition.get()).ok());
    partitions.and_then(|(partitions, at)| partitions.get(at)).is_some_and(|racks| racks.contains(rack))
}

/// Returns the rack of each member, or `None` if the member has no rack or its rack hosts no replicas.
pub(super) fn effective_racks<'a>(members: &'a [Subscriber], racks: &Racks) -> Vec<Option<&'a str>> {
    let known: OrdSet<&str> = racks.values().flatten().flatten().map(|rack| &**rack).collect();
    members.iter().map(|member| member.rack.as_deref().filter(|rack| known.contains(rack))).collect()
}

/// A set of members (by index) with the same subscription and rack, and the partitions assigned to that set.
pub(super) struct Cohort {
    pub(super) members: Vec<usize>,
    pub(super) partitions: OrdSet<TopicIdPartition>,
}

/// Assigns partitions to cohorts. The priorities are balance, then rack locality, then stickiness.
pub(super) fn cohorts(members: &[Subscriber], topics: &OrdMap<TopicId, i32>, racks: &Racks) -> Vec<Cohort> {
    let mut by_subscription_and_rack: OrdMap<(&OrdSet<TopicId>, Option<&str>), Vec<usize>> = OrdMap::new();
    for (at, (member, rack)) in members.iter().zip(effective_racks(members, racks)).enumerate() {
        by_subscription_and_rack.entry((&member.topics, rack)).or_default().push(at);
    }

    let mut cohorts_by_topic: OrdMap<TopicId, Vec<(usize, Option<&str>)>> = OrdMap::new();
    let mut previous_owners: OrdMap<TopicIdPartition, (usize, usize)> = OrdMap::new();
    for (cohort, ((subscribed, rack), member_indexes)) in by_subscription_and_rack.iter().enumerate() {
        for topic in *subscribed {
            cohorts_by_topic.entry(*topic).or_default().push((cohort, *rack));
        }

        for member in member_indexes.iter().filter_map(|at| members.get(*at)) {
            for (nth, tp) in member.subscribed_targets().enumerate() {
                previous_owners.entry(tp).or_insert((nth, cohort));
            }
        }
    }

    let mut items = Vec::new();
    for (topic, cohorts) in &cohorts_by_topic {
        for tp in partitions_of(*topic, topics.get(topic).copied().unwrap_or(0)) {
            let is_local = |rack: &Option<&str>| rack.is_some_and(|rack| has_replica(racks, tp, rack));
            let candidates =
                cohorts.iter().map(|(cohort, rack)| Candidate { cohort: *cohort, is_local: is_local(rack) }).collect();
            let previous_owner = previous_owners.get(&tp).map(|(_, cohort)| *cohort);
            items.push(Item { value: tp, candidates, previous_owner });
        }
    }

    // Sort by position in the previous owner's assignment. Earlier items have priority for staying with their owner, so
    // the members with the most partitions lose partitions first.
    items.order_by_key(|item| previous_owners.get(&item.value).map_or(usize::MAX, |(nth, _)| *nth));

    let sizes: Vec<usize> = by_subscription_and_rack.values().map(Vec::len).collect();
    let shares = assign_balanced(&sizes, items);
    let cohort =
        |(members, share): (_, Vec<TopicIdPartition>)| Cohort { members, partitions: share.into_iter().collect() };
    by_subscription_and_rack.into_values().zip(shares).map(cohort).collect()
}

/// Exchanges partitions between the members' ranges to improve rack locality, keeping the size of each range. `members`
/// holds the rack of each member, in the same order as `ranges`.
pub(super) fn exchange_ranges(
    members: &[Option<&str>],
    ranges: Vec<Vec<PartitionId>>,
    topics: &[TopicId],
    racks: &Racks,
) -> Vec<Vec<PartitionId>> {
    let mut by_rack: OrdMap<Option<&str>, Vec<usize>> = OrdMap::new();
    for (at, rack) in members.iter().enumerate() {
        by_rack.entry(*rack).or_default().push(at);
    }

    let mut items = Vec::new();
    let lengths: Vec<usize> = ranges.iter().map(Vec::len).collect();

    for (rack, range) in members.iter().zip(ranges) {
        let previous_owner = by_rack.keys().position(|other| other == rack);
        for number in range {
            // In co-partitioned topics, partitions with the same index stay together. Prefer the rack that hosts the
            // largest number of these partitions.
            let count = |rack: &Option<&str>| {
                rack.map_or(0, |rack| topics.iter().filter(|topic| has_replica(racks, (**topic, number), rack)).count())
            };
            let counts: Vec<usize> = by_rack.keys().map(count).collect();
            let most = counts.iter().copied().max().unwrap_or(0).max(1);
            let candidates =
                counts.iter().enumerate().map(|(cohort, count)| Candidate { cohort, is_local: *count == most });
            items.push(Item { value: number, candidates: candidates.collect(), previous_owner });
        }
    }

    let sizes: Vec<usize> = by_rack.values().map(Vec::len).collect();
    let mut ranges: Vec<(usize, Vec<PartitionId>)> = Vec::new();
    for (member_indexes, mut share) in by_rack.into_values().zip(exchange(&sizes, items)) {
        share.order();
        let mut share = share.into_iter();
        ranges.extend(member_indexes.into_iter().map(|at| {
            let length = lengths.get(at).copied().unwrap_or(0);
            (at, share.by_ref().take(length).collect())
        }));
    }

    ranges.order_by_key(|(at, _)| *at);
    ranges.into_iter().map(|(_, range)| range).collect()
}
