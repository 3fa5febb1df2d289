//! The sticky task assignor.
//!
//! Active tasks are balanced: the counts of two members differ by at most one. Within that bound, a task stays where it
//! is, or else goes to a process that already has its state. Standby tasks then fill up the least loaded members. A
//! process never gets the same task twice.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cmp::Reverse;

use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_protocol::ids::PartitionId;

use super::tasks::{Role, Tasks};

/// The name of the assignor in configs and in StreamsGroupDescribe.
pub(super) const NAME: &str = "sticky";

/// Placing a task compares all zones. If there are more than this, tags are ignored: with so many distinct values, the
/// replicas of a task rarely share one anyway.
const MAX_ZONES: usize = 64;

/// A member as input to the assignor.
#[derive(Debug)]
pub(super) struct Candidate<'a> {
    pub(super) process_id: &'a str,
    /// The member's value for each tag in `streams.rack.aware.assignment.tags`. Equal values make up a *zone*.
    pub(super) tags: Vec<Option<&'a str>>,
    /// The previous target assignment.
    pub(super) target: Option<&'a Tasks>,
    /// The subtopology, partition and offset sum of each task whose state the member has on disk.
    pub(super) offsets: &'a [(Arc<str>, PartitionId, i64)],
}

/// The tasks of one subtopology.
#[derive(Debug)]
pub(super) struct TaskSet<'a> {
    pub(super) subtopology: &'a Arc<str>,
    pub(super) count: i32,
    /// The desired number of standby replicas per task, which is 0 for a subtopology without state.
    pub(super) standbys: usize,
}

/// How recent a member's copy of a task's state is. The best comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    Active,
    Standby,
    OnDisk(Reverse<i64>),
}

#[derive(Debug)]
struct Task<'a> {
    subtopology: &'a Arc<str>,
    partition: PartitionId,
    standbys: usize,
    /// The members that have the task's state, best first.
    claims: Vec<(Claim, usize)>,
    /// The members that get the task. The first one gets it as an active task.
    holders: Vec<usize>,
}

/// Returns the target of each member, in the order of `members`.
pub(super) fn assign(members: &[Candidate<'_>], sets: &[TaskSet<'_>]) -> Vec<Tasks> {
    let mut targets = alloc::vec![Tasks::new(); members.len()];
    if members.is_empty() {
        return targets;
    }
    let mut loads = Loads::new(members);
    let mut tasks = list_tasks(members, sets, loads.processes.len());
    // Keep tasks in partition order, so that a member that must shed some gives up a few of each subtopology. Place the
    // others in subtopology order, which spreads each subtopology over the members.
    let mut by_partition: Vec<usize> = (0..tasks.len()).collect();
    by_partition.order_by_key(|index| tasks[*index].partition);

    loads.set_quota(tasks.len());
    for is_owner_only in [true, false] {
        for index in &by_partition {
            let task = &mut tasks[*index];
            if task.holders.is_empty() {
                let member = if is_owner_only { loads.owner(task) } else { loads.claimant(task) };
                loads.give(task, member);
            }
        }
    }
    for task in tasks.iter_mut().filter(|task| task.holders.is_empty()) {
        loads.give(task, loads.least_loaded(task).map(|(_, member)| member));
    }

    loads.set_quota(tasks.iter().map(|task| 1 + task.standbys).sum());
    for index in &by_partition {
        let task = &mut tasks[*index];
        while task.holders.len() <= task.standbys && loads.give(task, loads.claimant(task)) {}
    }
    for task in &mut tasks {
        while task.holders.len() <= task.standbys && loads.give(task, loads.least_loaded(task).map(|it| it.1)) {}
    }

    for task in tasks {
        for (rank, member) in task.holders.into_iter().enumerate() {
            let role = if rank == 0 { Role::Active } else { Role::Standby };
            targets[member].entry(role.of(task.subtopology)).or_default().insert(task.partition);
        }
    }
    targets
}

fn list_tasks<'a>(members: &[Candidate<'_>], sets: &[TaskSet<'a>], processes: usize) -> Vec<Task<'a>> {
    let mut tasks = Vec::new();
    let mut ranges = OrdMap::new();
    for TaskSet { subtopology, count, standbys } in sets {
        let start = tasks.len();
        let standbys = (*standbys).min(processes - 1);
        let task = |partition| Task { subtopology, partition, standbys, claims: Vec::new(), holders: Vec::new() };
        tasks.extend((0..*count).map(PartitionId::new).map(task));
        ranges.insert(&***subtopology, start..tasks.len());
    }

    let mut add_claim = |subtopology: &str, partition: PartitionId, claim, member| {
        let index = ranges.get(subtopology).zip(usize::try_from(partition.get()).ok());
        if let Some(index) = index.and_then(|(range, partition)| range.clone().nth(partition)) {
            tasks[index].claims.push((claim, member));
        }
    };

    for (index, member) in members.iter().enumerate() {
        for (key, partitions) in member.target.into_iter().flatten() {
            let claim = if key.role == Role::Active { Claim::Active } else { Claim::Standby };
            partitions.iter().for_each(|partition| add_claim(&key.subtopology, *partition, claim, index));
        }

        for (subtopology, partition, offset) in member.offsets {
            add_claim(subtopology, *partition, Claim::OnDisk(Reverse(*offset)), index);
        }
    }

    tasks.iter_mut().for_each(|task| task.claims.order());
    tasks
}

/// Orders processes by load: the task count of the least loaded member, the average count, and the process's index.
type Rank = (usize, usize, usize);

#[derive(Debug, Default)]
struct Process {
    zone: usize,
    /// The task count and index of each member.
    members: OrdSet<(usize, usize)>,
    tasks: usize,
}

impl Process {
    fn idlest(&self) -> (usize, usize) {
        *self.members.first().expect("a process exists only if it has a member")
    }

    fn rank(&self, index: usize) -> Rank {
        (self.idlest().0, self.tasks * 1024 / self.members.len(), index)
    }
}

/// The number of tasks that each member and each process has been given so far.
#[derive(Debug, Default)]
struct Loads<'a> {
    /// The process and the task count of each member.
    members: Vec<(usize, usize)>,
    processes: Vec<Process>,
    /// The tag values and the processes of each zone.
    zones: Vec<(&'a [Option<&'a str>], OrdSet<Rank>)>,
    /// The number of tasks that every member should get.
    quota: usize,
    /// The number of members that may still get one task more than `quota`.
    spare: usize,
}

impl<'a> Loads<'a> {
    fn new(members: &'a [Candidate<'a>]) -> Self {
        let mut loads = Self::default();
        let has_zones = members.iter().map(|member| &member.tags).collect::<OrdSet<_>>().len() <= MAX_ZONES;

        let mut processes = OrdMap::new();
        let mut zones = OrdMap::new();
        for (index, member) in members.iter().enumerate() {
            let process = *processes.entry(member.process_id).or_insert_with(|| {
                let tags = if has_zones { &member.tags[..] } else { &[] };
                let zone = *zones.entry(tags).or_insert_with(|| {
                    loads.zones.push((tags, OrdSet::new()));
                    loads.zones.len() - 1
                });
                loads.processes.push(Process { zone, ..Process::default() });
                loads.processes.len() - 1
            });
            loads.processes[process].members.insert((0, index));
            loads.members.push((process, 0));
        }

        for (index, process) in loads.processes.iter().enumerate() {
            loads.zones[process.zone].1.insert(process.rank(index));
        }

        loads
    }

    fn set_quota(&mut self, tasks: usize) {
        self.quota = tasks / self.members.len();
        let above_quota = self.members.iter().filter(|(_, count)| *count > self.quota).count();
        self.spare = (tasks % self.members.len()).saturating_sub(above_quota);
    }

    fn has_capacity(&self, member: usize) -> bool {
        self.members[member].1 < self.quota + usize::from(self.spare > 0)
    }

    /// Makes `member` the task's next holder. Returns `false` if there is no member.
    fn give(&mut self, task: &mut Task<'_>, member: Option<usize>) -> bool {
        let Some(member) = member else { return false };
        let (index, count) = self.members[member];
        let process = &mut self.processes[index];
        let ranks = &mut self.zones[process.zone].1;
        ranks.remove(&process.rank(index));
        process.members.remove(&(count, member));

        process.members.insert((count + 1, member));
        process.tasks += 1;
        ranks.insert(process.rank(index));
        self.members[member].1 += 1;
        self.spare = self.spare.saturating_sub(usize::from(count == self.quota));
        task.holders.push(member);
        true
    }

    /// Returns the task's previous active owner, if it can keep the task.
    fn owner(&self, task: &Task<'_>) -> Option<usize> {
        let (claim, member) = *task.claims.first()?;
        (claim == Claim::Active && self.has_capacity(member)).then_some(member)
    }

    /// Returns a member with spare capacity whose process has the task's state, unless another zone is a better place.
    fn claimant(&self, task: &Task<'_>) -> Option<usize> {
        let (fewest_shared_tags, _) = self.least_loaded(task)?;
        task.claims.iter().find_map(|(_, member)| {
            let index = self.members[*member].0;
            let process = &self.processes[index];
            let is_eligible = !self.holds(index, task) && self.shared_tags(process.zone, task) <= fewest_shared_tags;
            [*member, process.idlest().1].into_iter().find(|member| is_eligible && self.has_capacity(*member))
        })
    }

    /// Returns the least loaded member among those whose process does not hold the task, and whose zone shares the
    /// fewest tags with the task's holders. Also returns that number of tags.
    fn least_loaded(&self, task: &Task<'_>) -> Option<(usize, usize)> {
        let best = self.zones.iter().enumerate().filter_map(|(zone, (_, ranks))| {
            Some((self.shared_tags(zone, task), ranks.iter().find(|rank| !self.holds(rank.2, task))?))
        });
        best.min().map(|(shared_tags, rank)| (shared_tags, self.processes[rank.2].idlest().1))
    }

    fn holds(&self, process: usize, task: &Task<'_>) -> bool {
        task.holders.iter().any(|holder| self.members[*holder].0 == process)
    }

    /// Counts the tag values that a zone has in common with the holders of a task.
    fn shared_tags(&self, zone: usize, task: &Task<'_>) -> usize {
        let tags_of = |holder: &usize| self.zones[self.processes[self.members[*holder].0].zone].0;
        let pairs = task.holders.iter().flat_map(|holder| tags_of(holder).iter().zip(self.zones[zone].0));
        pairs.filter(|(theirs, ours)| theirs == ours).count()
    }
}
