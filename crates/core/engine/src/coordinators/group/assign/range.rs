//! The range assignor: each member gets consecutive partitions of every topic. Topics with the same subscribers and
//! partition count are co-partitioned, so partitions with the same index go to the same member.
//!
//! For rack-aware assignment, members then exchange partitions, similar to the client-side assignor of KIP-881. This
//! preserves range sizes and co-partitioning.

use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{PartitionId, TopicId};

use super::racks::{Racks, effective_racks, exchange_ranges};
use super::{Partitions, Subscriber, subscribers};

/// Assigns the partitions of `topics`, which maps topic ids to partition counts. Returns one assignment per member, in
/// the order of `members`.
#[must_use]
pub fn range(members: &[Subscriber], topics: &OrdMap<TopicId, i32>, racks: &Racks) -> Vec<Partitions> {
    // Static members come first, sorted by instance id, so that they keep their ranges after a restart.
    let rank =
        |at: &usize| members.get(*at).map(|m| (m.instance_id.is_none(), m.instance_id.clone(), m.member_id.clone()));

    // Group the topics by subscribers and partition count.
    let mut copartitioned: OrdMap<(Vec<usize>, i32), Vec<TopicId>> = OrdMap::new();
    for (topic, member_indexes) in subscribers(members) {
        let count = topics.get(&topic).copied().unwrap_or(0);
        copartitioned.entry((member_indexes, count)).or_default().push(topic);
    }

    let in_racks = effective_racks(members, racks);
    let mut assigned = vec![Partitions::new(); members.len()];
    for ((mut member_indexes, count), topics) in copartitioned {
        member_indexes.sort_by_cached_key(rank);
        let mut ranges = split_into_ranges(count, member_indexes.len());
        if !racks.is_empty() {
            let in_racks: Vec<_> = member_indexes.iter().filter_map(|at| in_racks.get(*at).copied()).collect();
            ranges = exchange_ranges(&in_racks, ranges, &topics, racks);
        }

        for (at, partitions) in member_indexes.iter().zip(ranges).filter(|(_, partitions)| !partitions.is_empty()) {
            if let Some(assignment) = assigned.get_mut(*at) {
                assignment.extend(topics.iter().map(|topic| (*topic, partitions.iter().copied().collect())));
            }
        }
    }

    assigned
}

/// Splits `count` partitions into one range per member. If they do not divide evenly, the first ranges get one extra
/// partition each.
fn split_into_ranges(count: i32, members: usize) -> Vec<Vec<PartitionId>> {
    let each = count.unsigned_abs() as usize / members;
    let rest = count.unsigned_abs() as usize % members;
    let mut numbers = (0..count).map(PartitionId::new);
    (0..members).map(|nth| numbers.by_ref().take(each + usize::from(nth < rest)).collect()).collect()
}
