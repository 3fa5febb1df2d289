//! Sets of tasks. A task is one partition of a subtopology.

use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::PartitionId;

use crate::coordinators::group::modern::Assignment;

/// What a member does with a task.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    /// Processes the task's input.
    Active,
    /// Keeps a replica of the task's state, so that it can take over quickly.
    Standby,
    /// Restores the task's state before the task moves. The protocol has this role, but no assignor uses it yet.
    Warmup,
}

impl Role {
    /// The roles in the order of the lists in requests, responses and records.
    pub(super) const ALL: [Self; 3] = [Self::Active, Self::Standby, Self::Warmup];

    pub(super) fn of(self, subtopology: &Arc<str>) -> TaskKey {
        TaskKey { role: self, subtopology: subtopology.clone() }
    }
}

/// What the tasks in one entry of an assignment have in common.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::coordinators::group) struct TaskKey {
    pub(super) role: Role,
    pub(super) subtopology: Arc<str>,
}

/// The tasks of one member, in all roles. No entry is empty.
pub(super) type Tasks = Assignment<TaskKey>;

/// Converts the lists of a message, one per role. `fields` returns the subtopology id and the partitions of an entry.
pub(super) fn from_lists<T>(lists: [&[T]; 3], fields: impl Fn(&T) -> (&str, &[i32])) -> Tasks {
    let mut tasks = Tasks::new();
    for (role, list) in Role::ALL.into_iter().zip(lists) {
        for (subtopology, partitions) in list.iter().map(&fields).filter(|(_, partitions)| !partitions.is_empty()) {
            let key = TaskKey { role, subtopology: subtopology.into() };
            tasks.entry(key).or_default().extend(partitions.iter().copied().map(PartitionId::new));
        }
    }
    tasks
}

/// The inverse of [`from_lists`].
pub(super) fn to_lists<T>(tasks: &Tasks, entry: impl Fn(String, Vec<i32>) -> T) -> [Vec<T>; 3] {
    let mut lists = [const { Vec::new() }; 3];
    for (key, partitions) in tasks {
        lists[key.role as usize]
            .push(entry(key.subtopology.to_string(), partitions.iter().map(|it| it.get()).collect()));
    }
    lists
}
