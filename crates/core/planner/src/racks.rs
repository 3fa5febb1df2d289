//! Spreads each partition evenly over the racks.
//!
//! A partition's most crowded replica moves to a rack that has fewer of its replicas, until there is no such rack.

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

/// Returns the source and the target of a move that spreads the partition more evenly.
fn find_move(draft: &Draft<'_>, partition: usize, one_per_rack: &[usize]) -> Option<(usize, usize)> {
    // The source shares its rack with the most other replicas. Among equals, the more loaded broker gives up its
    // replica.
    let (class, _) = draft.class_and_weight(partition);
    let neighbors = |broker| draft.rack_count(partition, broker, broker);
    let replicas = draft.replicas(partition).iter().copied();
    let source = replicas.max_by_key(|&broker| (neighbors(broker), draft.brokers[broker].load[class as usize]))?;

    let is_better = |target: &usize| draft.rack_count(partition, *target, source) < neighbors(source);

    // Most partitions are in order, which the racks alone show.
    if !draft.is_free(partition) || !one_per_rack.iter().any(is_better) {
        return None;
    }

    let target = draft.best_target(partition, Some(source), Urgency::Optional).filter(is_better)?;
    Some((source, target))
}
