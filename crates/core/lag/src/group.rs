//! A group and its lag.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_client_core::MemberDescription;
use ottla_client_core::requests::CommittedOffsets;
use ottla_protocol::ids::NodeId;

use crate::partition::PartitionLag;
use crate::verdict::{Membership, Verdict};

/// A group, as its coordinator described it. Topics that did not exist at that time are left out.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Group {
    /// The group id.
    pub id: Arc<str>,
    /// The group epoch (KIP-848). `None` for a classic group, since no request returns its generation.
    pub epoch: Option<i32>,
    /// The state as Kafka names it, such as `Stable`.
    pub state: String,
    /// The name of the assignor; empty if none is selected.
    pub assignor: String,
    /// The members, sorted by id.
    pub members: Vec<Arc<MemberDescription>>,
    /// The committed offsets.
    pub committed: CommittedOffsets,
}

/// A group and its lag.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GroupLag {
    /// The group, as its coordinator last described it.
    pub group: Arc<Group>,
    /// The broker that coordinates the group; `None` if its `__consumer_offsets` partition has no leader.
    pub coordinator: Option<NodeId>,
    /// False if the coordinator did not respond, in which case the description is stale and the lag is unknown.
    pub is_current: bool,
    /// Every existing partition that is assigned or has a committed offset, in sorted order.
    pub partitions: Vec<PartitionLag>,
}

impl Group {
    /// Returns the group type as reported by ListGroups: `classic` or `consumer`.
    #[must_use]
    pub const fn group_type(&self) -> &'static str {
        if self.epoch.is_some() { "consumer" } else { "classic" }
    }

    pub(crate) fn membership(&self) -> Membership {
        match &*self.state {
            "Empty" => Membership::Empty,
            "Stable" => Membership::Stable,
            _ => Membership::Rebalancing,
        }
    }

    /// Returns whether the epoch or the member ids differ from `earlier`. This only approximates a rebalance: a classic
    /// group can rebalance with the same members, and a static member can be replaced without a rebalance.
    pub(crate) fn has_rebalanced_since(&self, earlier: &Self) -> bool {
        self.epoch != earlier.epoch || !self.members.iter().map(|it| &it.id).eq(earlier.members.iter().map(|it| &it.id))
    }
}

impl GroupLag {
    /// Returns Kafka's name for the group state, or `Unknown` if the coordinator did not respond.
    #[must_use]
    pub fn state(&self) -> &str {
        if self.is_current { &self.group.state } else { "Unknown" }
    }

    /// Returns the total lag in records, or `None` if there are no partitions or any partition's lag is unknown.
    #[must_use]
    pub fn records(&self) -> Option<u64> {
        PartitionLag::total(&self.partitions)
    }

    /// Returns the total lag of the partitions whose lag is known, or `None` if there are none.
    #[must_use]
    pub fn known_records(&self) -> Option<u64> {
        self.partitions.iter().filter_map(|lag| lag.records).reduce(u64::saturating_add)
    }

    /// Returns the largest time lag in ms, or `None` if there are no partitions or any partition's time lag is unknown.
    #[must_use]
    pub fn age_ms(&self) -> Option<u64> {
        self.partitions.iter().map(|lag| lag.age_ms).reduce(|a, b| Some(a?.max(b?)))?
    }

    /// Returns the first of the partitions with the largest lag, counting unknown lag as the largest. It is caught up
    /// only if every partition is.
    #[must_use]
    pub fn slowest(&self) -> Option<&PartitionLag> {
        self.partitions.iter().rev().max_by_key(|lag| lag.severity())
    }

    /// Returns the verdict of the [slowest](Self::slowest) partition, unless it is provisional.
    #[must_use]
    pub fn conclusive_verdict(&self) -> Option<Verdict> {
        self.slowest()?.conclusive_verdict()
    }

    /// Returns whether no verdict is provisional, so that more measurements are not needed.
    #[must_use]
    pub fn is_conclusive(&self) -> bool {
        !self.partitions.iter().any(|lag| lag.is_provisional)
    }

    /// Splits the lag by topic.
    pub fn by_topic(&self) -> impl Iterator<Item = Self> {
        let topics = self.partitions.chunk_by(|a, b| a.partition.topic == b.partition.topic);
        topics.map(|partitions| Self { group: Arc::clone(&self.group), partitions: partitions.to_vec(), ..*self })
    }
}

/// Returns the partitions of the groups whose coordinator has responded.
pub(crate) fn current_partitions(groups: &mut [GroupLag]) -> impl Iterator<Item = &mut PartitionLag> {
    groups.iter_mut().filter(|lag| lag.is_current).flat_map(|lag| &mut lag.partitions)
}
