//! Moves every replica off some brokers, whether those are up or not.

use alloc::vec::Vec;
use core::cmp::Reverse;

use ottla_collections::{OrdMap, Order as _};

use crate::draft::Draft;
use crate::outcome::{Blocked, Reason};

/// Returns the replicas that have to stay.
pub(crate) fn evacuate(draft: &mut Draft<'_>, brokers: &OrdMap<i32, Reason>) -> Vec<Blocked> {
    let mut replicas = Vec::new();
    for (id, reason) in brokers {
        let Some(source) = draft.index_of(*id) else { continue };
        draft.brokers[source].accepts_replicas = false;
        draft.brokers[source].accepts_required_replicas = false;
        replicas.extend(draft.hosted(source).map(|partition| (partition, source, *reason)));
    }

    // Place the largest first, while there is the most space.
    replicas.order_by_key(|&(partition, source, reason)| {
        (Reverse(draft.placement(partition).known_bytes()), partition, source, reason)
    });

    let mut blocked = Vec::new();
    for (partition, source, reason) in replicas {
        match draft.required_target(partition, Some(source)) {
            Ok(target) => {
                draft.replace(partition, source, target, reason);
                if draft.replicas(partition)[0] == target {
                    prefer_least_leading(draft, partition, brokers);
                }
            }
            Err(obstacle) => blocked.push(Blocked { partition, broker: draft.brokers[source].id, obstacle }),
        }
    }

    blocked
}

/// Gives a partition that has lost its preferred leader to the replica whose broker leads the fewest.
fn prefer_least_leading(draft: &mut Draft<'_>, partition: usize, evacuated: &OrdMap<i32, Reason>) {
    let replicas = draft.replicas(partition);
    let stays = |it: &usize| draft.brokers[*it].is_up && !evacuated.contains_key(&draft.brokers[*it].id);

    // The count of the first replica already includes this partition.
    let others = |it: &usize| draft.brokers[*it].leaders - usize::from(*it == replicas[0]);
    if let Some(leader) = replicas.iter().copied().filter(stays).min_by_key(others) {
        draft.prefer(partition, leader);
    }
}
