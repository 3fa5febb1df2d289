//! Group details that are available only on the coordinator.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::GroupCoordinator;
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
    /// The approximate memory charged to `ottla.group.memory.max.bytes` for the group, in bytes. Excludes offsets.
    pub held_bytes: usize,
    /// The most recent rebalances, oldest first.
    pub rebalances: Vec<Rebalance>,
}

impl GroupCoordinator {
    /// Returns a report for every group that this node coordinates.
    pub(crate) fn reports(&self) -> Vec<GroupReport> {
        self.shards().flat_map(|(_, shard)| &shard.groups).map(|(id, group)| report(id, group)).collect()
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
