//! Properties of the sticky assignor.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use proptest::prelude::*;

use super::super::assignor::{Candidate, TaskSet, assign};
use super::super::tasks::{Role, Tasks};

const PROCESSES: [&str; 4] = ["a", "b", "c", "d"];

fn run(processes: &[usize], previous: &[Tasks], counts: &[i32], standbys: usize) -> Vec<Tasks> {
    let ids: [Arc<str>; 3] = ["0", "1", "2"].map(Arc::from);
    let sets = ids.iter().zip(counts).map(|(subtopology, count)| TaskSet { subtopology, count: *count, standbys });
    let members = processes.iter().enumerate().map(|(index, process)| Candidate {
        process_id: PROCESSES[*process],
        tags: Vec::new(),
        target: previous.get(index),
        offsets: &[],
    });
    assign(&members.collect::<Vec<_>>(), &sets.collect::<Vec<_>>())
}

fn active(tasks: &Tasks) -> OrdSet<(&str, i32)> {
    let active = tasks.iter().filter(|(key, _)| key.role == Role::Active);
    active.flat_map(|(key, ids)| ids.iter().map(|id| (&*key.subtopology, id.get()))).collect()
}

proptest! {
    /// Every process counts when standbys are placed (KAFKA-20899).
    #[test]
    fn new_member_keeps_the_assignment_complete_balanced_and_sticky(
        processes in prop::collection::vec(0..4_usize, 2..8),
        counts in prop::collection::vec(1..9, 1..4),
        standbys in 0..3_usize,
    ) {
        let before = run(&processes[..processes.len() - 1], &[], &counts, standbys);
        let after = run(&processes, &before, &counts, standbys);
        let mut holders = OrdMap::<_, Vec<_>>::new();
        for (process, tasks) in processes.iter().zip(&after) {
            for (key, ids) in tasks {
                ids.iter().for_each(|id| holders.entry((&key.subtopology, id)).or_default().push((process, key.role)));
            }
        }
        prop_assert_eq!(holders.len(), usize::try_from(counts.iter().sum::<i32>()).unwrap());
        let replicas = (1 + standbys).min(OrdSet::from_iter(&processes).len());
        for list in holders.values() {
            prop_assert_eq!(list.iter().filter(|(_, role)| *role == Role::Active).count(), 1);
            let distinct: OrdSet<_> = list.iter().map(|(process, _)| process).collect();
            prop_assert_eq!((list.len(), distinct.len()), (replicas, replicas));
        }
        let sizes = || after.iter().map(|tasks| active(tasks).len());
        prop_assert!(sizes().max().unwrap() - sizes().min().unwrap() <= 1);
        for (before, after) in before.iter().zip(&after) {
            prop_assert!(active(after).is_subset(&active(before)), "active tasks move only to the new member");
        }
    }
}

#[test]
fn each_subtopology_is_spread_over_the_members() {
    let targets = run(&[0, 1], &run(&[0], &[], &[4, 4], 0), &[4, 4], 0);
    assert!(targets.iter().flatten().all(|(_, partitions)| partitions.len() == 2), "{targets:?}");
}
