//! A group and its lag.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_client_core::requests::{CommittedOffsets, ShareOffsets};
use ottla_client_core::{GroupType, MemberDescription, TopicPartition};
use ottla_collections::OrdMap;
use ottla_extension::rebalance::Restarts;
use ottla_protocol::ids::{NodeId, Offset};

use crate::partition::PartitionLag;
use crate::share::Delivery;
use crate::verdict::{Membership, Verdict};

/// A group, as its coordinator described it. Topics that did not exist at that time are left out.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Group {
    /// The group id.
    pub id: Arc<str>,
    /// The group type.
    pub group_type: GroupType,
    /// The group epoch (KIP-848). `None` for a classic group, since no request returns its generation.
    pub epoch: Option<i32>,
    /// The state as Kafka names it, such as `Stable`.
    pub state: String,
    /// The name of the assignor; empty if none is selected.
    pub assignor: String,
    /// The members, sorted by id.
    pub members: Vec<Arc<MemberDescription>>,
    /// The offsets that the group has stored.
    pub offsets: Offsets,
}

/// The offsets that a group has stored. A group has only one of the two kinds.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Offsets {
    /// The committed offsets of a classic, consumer or streams group.
    pub committed: CommittedOffsets,
    /// The start offsets and the lag of a share group.
    pub share: ShareOffsets,
    /// The topics without an offset whose offsets a committing consumer has looked up. Empty for a group with members,
    /// whose subscriptions are more recent.
    pub uncommitted_topics: Vec<Arc<str>>,
    /// The topics whose consumers keep restarting. `None` if the coordinator cannot report that, as with Apache Kafka.
    pub restarts: Option<OrdMap<Arc<str>, Restarts>>,
    /// The ms since the group was last active in each topic, if it is known not to be active there now.
    pub idle_ms: OrdMap<Arc<str>, u64>,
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
    /// All partitions of the topics that the group has offsets in or consumes, in sorted order.
    pub partitions: Vec<PartitionLag>,
}

impl Group {
    /// Returns the member with this id.
    #[must_use]
    pub fn member(&self, id: &str) -> Option<&Arc<MemberDescription>> {
        self.members.get(self.members.binary_search_by(|it| it.id.as_str().cmp(id)).ok()?)
    }

    /// Returns the topics that the group mentions, with repetitions.
    pub(crate) fn topics(&self) -> impl Iterator<Item = &Arc<str>> {
        let assigned = self.members.iter().flat_map(|member| member.assignment.iter().flatten());
        let subscribed = self.members.iter().flat_map(|member| &member.subscription);
        let partitions = self.offsets.partitions().chain(assigned);
        let looked_up =
            self.offsets.uncommitted_topics.iter().chain(self.offsets.restarts.iter().flat_map(OrdMap::keys));
        partitions.map(|partition| &partition.topic).chain(subscribed).chain(looked_up)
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

impl Offsets {
    /// Iterates over the partitions. A share group has state for a partition before it has a start offset there.
    pub fn partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        self.committed.keys().chain(self.share.keys())
    }

    /// Returns the restarts of a topic's consumers, if they keep restarting.
    pub(crate) fn restarts_in(&self, topic: &str) -> Option<&Restarts> {
        self.restarts.as_ref()?.get(topic)
    }

    /// Returns the committed offset or the start offset in a partition, if it is known.
    #[must_use]
    pub fn get(&self, partition: &TopicPartition) -> Option<Offset> {
        self.committed.get(partition).copied().or_else(|| self.share.get(partition)?.ok()?.start_offset)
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

    /// Returns the first of the partitions with the largest lag, counting unknown lag as the largest. One that is
    /// stuck at an offset precedes all others. It is caught up only if every partition is.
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

    /// Returns the total of a count in the reports of the partition leaders, or `None` if one of them is missing.
    pub fn total_deliveries(&self, count: impl Fn(&Delivery) -> Option<u64>) -> Option<u64> {
        self.partitions.iter().map(|lag| count(lag.delivery()?)).reduce(|a, b| Some(a?.saturating_add(b?)))?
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
