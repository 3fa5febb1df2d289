//! The question with which a leader learns how far the groups of a held topic have read, and its answer (ADR 0048).
//!
//! Both travel in ReadShareGroupStateSummary. Only brokers may send that API, and without topics it asks nothing of
//! Apache Kafka.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_protocol::ids::{LogId, Offset, PartitionId, TopicId};
use serde::{Deserialize, Serialize};

use super::hold::Hold;

/// Asks some shards of the coordinators for the slowest group in each of some partitions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PositionQuery {
    /// Partitions of `__consumer_offsets` or `__share_group_state` that the receiver leads.
    pub shards: Vec<LogId>,
    /// What the sender wants to know.
    pub topics: Vec<HeldTopic>,
}

/// A topic with held retention.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldTopic {
    /// The topic id.
    pub id: TopicId,
    /// The groups that count, according to the sender's metadata.
    pub hold: Hold,
    /// The partitions that the sender leads.
    pub partitions: BTreeSet<PartitionId>,
}

/// The answer to a [`PositionQuery`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Positions {
    /// The shards that the answer covers. The sender has to ask again for the others.
    pub shards: Vec<LogId>,
    /// The slowest group of those shards, for each partition in which a group counts.
    pub slowest: Vec<(LogId, Position)>,
    /// Whether a share group counts, whose positions only the share coordinators have.
    pub has_share_groups: bool,
    /// The share groups that count only because they are active in a topic, which those coordinators cannot know.
    #[serde(default)]
    pub active_share_groups: Vec<(TopicId, Arc<str>)>,
}

/// How far a group has read a partition. A slower position is less, and an unknown one is the least.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Position {
    /// The first offset that the group still needs, if that is known.
    pub offset: Option<Offset>,
    /// The group id.
    pub group: Arc<str>,
}
