//! Raises the replication factor.

use alloc::vec::Vec;

use crate::draft::Draft;
use crate::outcome::Blocked;

/// Returns one entry for each partition that keeps too few replicas.
pub(crate) fn raise(draft: &mut Draft<'_>, min_replicas: usize) -> Vec<Blocked> {
    let mut blocked = Vec::new();
    for partition in 0..draft.layout.partitions.len() {
        let Some(&broker) = draft.placement(partition).replicas.first() else { continue };
        while draft.replicas(partition).len() < min_replicas {
            match draft.required_target(partition, None) {
                Ok(target) => draft.extend(partition, target),
                Err(obstacle) => {
                    blocked.push(Blocked { partition, broker, obstacle });
                    break;
                }
            }
        }
    }

    blocked
}
