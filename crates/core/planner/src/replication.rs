//! Raises the replication factor.

use alloc::vec::Vec;

use ottla_collections::Order as _;

use crate::draft::Draft;
use crate::outcome::{Blocked, Obstacle};

/// Returns one entry for each partition that keeps too few replicas.
pub(crate) fn raise(draft: &mut Draft<'_>, min_replicas: usize) -> Vec<Blocked> {
    let mut blocked = Vec::new();
    for partition in 0..draft.layout.partitions.len() {
        let Some(&broker) = draft.placement(partition).replicas.first() else { continue };
        if let Err(obstacle) = add_replicas(draft, partition, min_replicas) {
            blocked.push(Blocked { partition, broker, obstacle });
        }
    }

    blocked
}

/// Gives each partition its wanted replicas, or as many as there are brokers for.
pub(crate) fn grow(draft: &mut Draft<'_>) {
    for partition in 0..draft.layout.partitions.len() {
        let count_before = draft.replicas(partition).len();
        // A partition that cannot grow now is planned again later.
        _ = add_replicas(draft, partition, draft.placement(partition).wanted_replicas);

        if draft.replicas(partition).len() > count_before {
            rotate_leader(draft, partition);
        }
    }
}

fn add_replicas(draft: &mut Draft<'_>, partition: usize, count: usize) -> Result<(), Obstacle> {
    while draft.replicas(partition).len() < count {
        let target = draft.required_target(partition, None)?;
        draft.extend(partition, target);
    }
    Ok(())
}

/// Lets the replicas take turns as the preferred leader. The first broker would otherwise lead every partition.
fn rotate_leader(draft: &mut Draft<'_>, partition: usize) {
    let mut replicas = draft.replicas(partition).to_vec();
    replicas.order();
    draft.prefer(partition, replicas[partition % replicas.len()]);
}
