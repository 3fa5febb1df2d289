//! Evens out the preferred leaders by reordering replicas, which copies nothing.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use crate::draft::Draft;

pub(crate) fn even_out(draft: &mut Draft<'_>) {
    let open: Vec<usize> = (0..draft.brokers.len()).filter(|it| draft.brokers[*it].accepts_replicas).collect();
    let Some(mean) = draft.layout.partitions.len().checked_div(open.len()) else { return };

    // One pass makes most changes. The search for chains would visit a broker's partitions again for each of them.
    for partition in 0..draft.layout.partitions.len() {
        let Some(&leader) = draft.replicas(partition).first() else { continue };
        let count = |broker: usize| draft.brokers[broker].leaders;
        let least = successors(draft, partition).min_by_key(|it| count(*it));
        if let Some(follower) = least.filter(|it| count(*it) < mean && count(leader) > mean) {
            draft.prefer(partition, follower);
        }
    }

    let mut has_changed = true;
    while has_changed {
        has_changed = false;
        for &source in &open {
            while let Some(changes) = find_chain(draft, source, &open) {
                changes.into_iter().for_each(|(partition, leader)| draft.prefer(partition, leader));
                has_changed = true;
            }
        }
    }
}

/// Returns the followers that could become the partition's preferred leader.
fn successors<'a>(draft: &'a Draft<'_>, partition: usize) -> impl Iterator<Item = usize> + 'a {
    let followers = if draft.is_free(partition) { &draft.replicas(partition)[1..] } else { &[] };
    followers.iter().copied().filter(|it| draft.brokers[*it].accepts_replicas)
}

/// Returns the changes that shift one leadership from `source` to a broker that leads at least two fewer partitions.
/// These brokers may have no partition in common, so this searches breadth-first for a chain of brokers, each of which
/// takes over one leadership and gives up another.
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

        let least = queue.iter().skip(known).copied().min_by_key(|it| draft.brokers[*it].leaders);
        let Some(mut end) = least.filter(is_end) else { continue };

        let mut changes = Vec::new();
        while let Some(partition) = taken[end] {
            changes.push((partition, end));
            end = draft.replicas(partition)[0];
        }

        return Some(changes);
    }

    None
}
