//! Group details that are available only on the coordinator.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::Order as _;

use super::GroupCoordinator;
use super::activity::select_empty;
use super::group::Group;
use crate::coordinators::group::history::Rebalance;
use crate::metadata::Image;

/// A group's details, including those that no Kafka API returns, such as its memory use and rebalance history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupReport {
    /// The group id.
    pub id: Arc<str>,
    /// The generation of a classic group, or the group epoch (KIP-848).
    pub generation: i32,
    /// The state as Kafka names it, such as `Stable`.
    pub state: &'static str,
    /// The number of members.
    pub members: usize,
    /// The approximate memory of the group in the memory pool, in bytes. Excludes offsets.
    pub held_bytes: usize,
    /// The most recent rebalances, oldest first.
    pub rebalances: Vec<Rebalance>,
}

/// The groups whose lag is measured periodically and that have metrics: all groups with members, and a selection of the
/// others (`ottla.group.lag.max.empty.groups`).
#[derive(Debug, Default)]
pub struct MonitoredGroups {
    /// The priority and the id of each group. The highest priority is 0.
    pub(super) groups: Vec<(usize, Arc<str>)>,
    /// The number of groups that are left out.
    pub unmonitored: usize,
}

impl MonitoredGroups {
    /// Returns the ids. The groups with members and one group of each cohort come first, in the order of their ids, so
    /// that abandoned groups cannot use up a limit on metric series before them.
    #[must_use]
    pub fn into_ids(mut self) -> Vec<Arc<str>> {
        self.groups.order();
        self.groups.into_iter().map(|(_, id)| id).collect()
    }
}

impl GroupCoordinator {
    /// Selects the groups to monitor, of which at most `max_empty` have no members. Does not visit the other groups.
    pub(crate) fn monitored(&self, max_empty: u32) -> MonitoredGroups {
        let indexes = || self.shards().map(|(_, shard)| &shard.activity);
        let mut groups = select_empty(indexes(), max_empty as usize);
        groups.extend(indexes().flat_map(|index| index.active()).map(|id| (0, id.clone())));
        let total: usize = self.shards().map(|(_, shard)| shard.groups.len()).sum();
        MonitoredGroups { unmonitored: total - groups.len(), groups }
    }

    /// Returns the report for one group, or `None` if the group does not exist or this node has not loaded it.
    pub(crate) fn report(&self, id: &str, image: &Image) -> Option<GroupReport> {
        let (id, group) = self.find(id, image).ok()?.1.groups.get_key_value(id)?;
        Some(report(id, group))
    }
}

fn report(id: &Arc<str>, group: &Group) -> GroupReport {
    GroupReport {
        id: id.clone(),
        generation: group.members.generation(),
        state: group.members.listing().state,
        members: group.members.count(),
        held_bytes: group.memory_bytes(id),
        rebalances: group.history.to_vec(),
    }
}
