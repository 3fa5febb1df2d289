//! Spreads each partition evenly over the racks.
//!
//! A partition's most crowded replica moves to a rack that has fewer of its replicas, as long as such a rack has a
//! broker that can take it.

use alloc::vec::Vec;

use ottla_collections::OrdMap;

use crate::draft::{Draft, Urgency};
use crate::outcome::Reason;

pub(crate) fn repair(draft: &mut Draft<'_>) {
    let open = draft.brokers.iter().enumerate().filter(|(_, it)| it.accepts_replicas);
    let one_per_rack: Vec<usize> = OrdMap::from_iter(open.map(|(index, it)| (it.rack, index))).into_values().collect();
    for partition in 0..draft.layout.partitions.len() {
        while let Some((source, target)) = find_move(draft, partition, &one_per_rack) {
            draft.replace(partition, source, target, Reason::Racks);
        }
    }
}

/// Returns the source and the target of a move that spreads the partition more evenly. `one_per_rack` has one broker
/// of each rack that accepts replicas. A partition that is pinned, being moved or lacks a replica is left alone.
fn find_move(draft: &Draft<'_>, partition: usize, one_per_rack: &[usize]) -> Option<(usize, usize)> {
    if !draft.may_move_optionally(partition) {
        return None;
    }

    // The source shares its rack with the most other replicas. Among equals, the more loaded broker gives up its
    // replica.
    let (class, _) = draft.class_and_weight(partition);
    let other_replicas_in_rack = |broker| draft.rack_count(partition, broker, broker);
    let replicas = draft.replicas(partition).iter().copied();
    let source =
        replicas.max_by_key(|&broker| (other_replicas_in_rack(broker), draft.brokers[broker].load[class as usize]))?;

    // Skip the search over all brokers if no rack is less crowded, which is the usual case.
    let is_less_crowded =
        |target: &usize| draft.rack_count(partition, *target, source) < other_replicas_in_rack(source);
    if !one_per_rack.iter().any(is_less_crowded) {
        return None;
    }

    let target = draft.best_target(partition, Some(source), Urgency::Optional).filter(is_less_crowded)?;
    Some((source, target))
}
