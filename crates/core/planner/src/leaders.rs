//! Evens out the preferred leaders by reordering replicas, which copies nothing.
//!
//! One pass first hands each partition whose leader has more than the mean to a follower that has less. Two brokers
//! that still differ by two or more may have no partition in common. So the rest is done with *chains*: A gives a
//! leadership to B, and B another one to C, which changes only the counts of A and C. Each chain narrows a gap, so the
//! search ends.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use crate::draft::Draft;

pub(crate) fn even_out(draft: &mut Draft<'_>) {
    let open: Vec<usize> = (0..draft.brokers.len()).filter(|broker| draft.brokers[*broker].accepts_replicas).collect();
    let Some(mean) = draft.layout.partitions.len().checked_div(open.len()) else { return };

    // The search for chains would visit a broker's partitions again for each of these changes.
    for partition in 0..draft.layout.partitions.len() {
        hand_to_follower(draft, partition, mean);
    }

    let mut has_changed = true;
    while has_changed {
        has_changed = false;
        for &source in &open {
            while let Some(changes) = find_chain(draft, source, &open) {
                for (partition, leader) in changes {
                    draft.prefer(partition, leader);
                }
                has_changed = true;
            }
        }
    }
}

/// Prefers the follower that leads the fewest partitions, if it is below the mean and the leader is above it.
fn hand_to_follower(draft: &mut Draft<'_>, partition: usize, mean: usize) {
    let Some(&leader) = draft.replicas(partition).first() else { return };
    let Some(follower) = successors(draft, partition).min_by_key(|broker| draft.brokers[*broker].leaders) else {
        return;
    };

    if draft.brokers[follower].leaders < mean && draft.brokers[leader].leaders > mean {
        draft.prefer(partition, follower);
    }
}

/// Returns the followers that could become the partition's preferred leader.
fn successors<'a>(draft: &'a Draft<'_>, partition: usize) -> impl Iterator<Item = usize> + 'a {
    let followers = if draft.may_move_optionally(partition) { &draft.replicas(partition)[1..] } else { &[] };
    followers.iter().copied().filter(|it| draft.brokers[*it].accepts_replicas)
}

/// Returns the changes that shift one leadership from `source` to a broker that leads at least two fewer partitions,
/// each as a partition and its new leader. The search is breadth-first, so the chain is as short as possible.
fn find_chain(draft: &Draft<'_>, source: usize, open: &[usize]) -> Option<Vec<(usize, usize)>> {
    let is_end = |broker: &usize| draft.brokers[*broker].leaders + 1 < draft.brokers[source].leaders;
    if !open.iter().any(is_end) {
        return None;
    }

    // For each broker that has been reached, the partition that it would take over.
    let mut taken: Vec<Option<usize>> = draft.brokers.iter().map(|_| None).collect();
    let mut queue = VecDeque::from([source]);
    while let Some(broker) = queue.pop_front() {
        let known = queue.len();
        for partition in draft.hosted(broker).filter(|it| draft.replicas(*it)[0] == broker) {
            for follower in successors(draft, partition) {
                if follower != source && taken[follower].is_none() {
                    taken[follower] = Some(partition);
                    queue.push_back(follower);
                }
            }
        }

        let least = queue.iter().skip(known).copied().min_by_key(|reached| draft.brokers[*reached].leaders);
        let Some(mut end) = least.filter(is_end) else { continue };

        // Follow the chain back to the source.
        let mut changes = Vec::new();
        while let Some(partition) = taken[end] {
            changes.push((partition, end));
            end = draft.replicas(partition)[0];
        }

        return Some(changes);
    }

    None
}
