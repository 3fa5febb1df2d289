//! The inputs of a lag measurement, collected from coordinators and partition leaders with standard Kafka requests.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::{Offset, ProducerId, TopicId};
use ottla_protocol::log::LogId;

use super::verdict::Membership;

/// A partition of an existing topic. Ordered by topic name, then by partition.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct TopicPartition {
    /// The topic name.
    pub topic: Arc<str>,
    /// The topic id and partition index.
    pub log: LogId,
}

/// A group's members and committed offsets. The members come from DescribeGroups or ConsumerGroupDescribe, and the
/// offsets from OffsetFetch.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct GroupDescription {
    /// The group id.
    pub id: Arc<str>,
    /// The group epoch (KIP-848). `None` for a classic group, since no request returns its generation.
    pub epoch: Option<i32>,
    /// The state as Kafka names it, such as `Stable`.
    pub state: String,
    /// The name of the assignor; empty if none is selected.
    pub assignor: String,
    /// The members, sorted by id.
    pub members: Vec<Arc<Member>>,
    /// The committed offsets.
    pub committed: BTreeMap<TopicPartition, Offset>,
}

/// A member of a group.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Member {
    /// The member id.
    pub id: String,
    /// The member's `client.id`.
    pub client_id: String,
    /// The member's IP address.
    pub client_host: String,
    /// Whether the member has a `group.instance.id` (KIP-345).
    pub is_static: bool,
    /// The subscribed topics. Empty during a classic rebalance.
    pub subscribed: Vec<TopicId>,
    /// The assigned partitions. Empty during a classic rebalance.
    pub assigned: Vec<TopicPartition>,
}

/// The result of querying a partition's offsets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PartitionStatus {
    /// The leader returned these offsets.
    Online(LogBounds),
    /// The partition has no leader, or the leader's log directory has failed.
    Offline,
    /// The leader did not return offsets.
    Unknown,
}

/// The offsets of a partition's leader, from ListOffsets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogBounds {
    /// The first offset that is not deleted.
    pub log_start_offset: Offset,
    /// The end offset for `read_committed` consumers, exclusive.
    pub last_stable_offset: Offset,
    /// The end offset for all other consumers, exclusive.
    pub high_watermark: Offset,
}

/// The open transaction that holds back a partition's last stable offset, from DescribeProducers and ListTransactions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BlockingTransaction {
    /// The id of the transaction's producer.
    pub producer_id: ProducerId,
    /// The offset of the transaction's first record in the partition.
    pub first_offset: Offset,
    /// What the transaction coordinators know about the transaction.
    pub status: TransactionStatus,
}

/// What the transaction coordinators know about a transaction that is open in a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TransactionStatus {
    /// The coordinator of this transactional id will end the transaction.
    Open(Arc<str>),
    /// No coordinator has an open transaction for the producer, so no timeout will end it (KIP-664).
    Hanging,
    /// A coordinator did not respond, or the transaction ended during the measurement.
    Unknown,
}

impl TransactionStatus {
    /// Returns the name used in the HTTP API.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Open(_) => "open",
            Self::Hanging => "hanging",
            Self::Unknown => "unknown",
        }
    }

    /// Returns the transactional id, if a transaction coordinator reported it.
    #[must_use]
    pub const fn transactional_id(&self) -> Option<&Arc<str>> {
        match self {
            Self::Open(id) => Some(id),
            Self::Hanging | Self::Unknown => None,
        }
    }
}

impl GroupDescription {
    /// Returns the group type as reported by ListGroups: `classic` or `consumer`.
    #[must_use]
    pub const fn group_type(&self) -> &'static str {
        if self.epoch.is_some() { "consumer" } else { "classic" }
    }

    /// Returns every partition that is assigned or has a committed offset, with its owner.
    #[must_use]
    pub fn partitions(&self) -> BTreeMap<&TopicPartition, Option<&Arc<Member>>> {
        let mut partitions: BTreeMap<_, _> = self.committed.keys().map(|partition| (partition, None)).collect();
        for member in &self.members {
            partitions.extend(member.assigned.iter().map(|partition| (partition, Some(member))));
        }
        partitions
    }

    pub(super) fn membership(&self) -> Membership {
        match &*self.state {
            "Empty" | "Dead" => Membership::Empty,
            "Stable" => Membership::Stable,
            _ => Membership::Rebalancing,
        }
    }

    /// Returns whether the epoch or the member ids differ from `earlier`. This only approximates a rebalance: a classic
    /// group can rebalance with the same members, and a static member can be replaced without a rebalance.
    pub(super) fn has_rebalanced_since(&self, earlier: &Self) -> bool {
        self.epoch != earlier.epoch || !self.members.iter().map(|it| &it.id).eq(earlier.members.iter().map(|it| &it.id))
    }
}
