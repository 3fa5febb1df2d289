//! The server-side assignors of consumer groups (KIP-848) and share groups (KIP-932).
//!
//! All assignors are pure functions: the same members and partitions give the same assignment on every node.

mod exchange;
mod racks;
mod range;
mod simple;
#[cfg(test)]
mod tests;
mod uniform;

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{PartitionId, TopicId};

pub use racks::Racks;
pub use range::range;
pub use simple::simple;
pub use uniform::uniform;

/// Partition sets by topic id.
pub type Partitions = OrdMap<TopicId, OrdSet<PartitionId>>;

type TopicIdPartition = (TopicId, PartitionId);

/// A group member as input to an assignor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Subscriber {
    /// The member id.
    pub member_id: Arc<str>,
    /// The instance id of a static member.
    pub instance_id: Option<Arc<str>>,
    /// The member's rack, if any.
    pub rack: Option<Arc<str>>,
    /// The subscribed topics. Topics that do not exist are ignored.
    pub topics: OrdSet<TopicId>,
    /// The previous target assignment.
    pub target: Partitions,
}

impl Subscriber {
    /// Returns the partitions of the previous target whose topics are still subscribed.
    fn subscribed_targets(&self) -> impl Iterator<Item = TopicIdPartition> {
        let subscribed = self.target.iter().filter(|(topic, _)| self.topics.contains(topic));
        subscribed.flat_map(|(topic, partitions)| partitions.iter().map(move |partition| (*topic, *partition)))
    }
}

fn partitions_of(topic: TopicId, count: i32) -> impl Iterator<Item = TopicIdPartition> {
    (0..count).map(move |partition| (topic, PartitionId::new(partition)))
}

/// Returns the indexes of the members subscribed to each topic.
fn subscribers(members: &[Subscriber]) -> OrdMap<TopicId, Vec<usize>> {
    let mut subscribers: OrdMap<TopicId, Vec<usize>> = OrdMap::new();
    for (at, member) in members.iter().enumerate() {
        for topic in &member.topics {
            subscribers.entry(*topic).or_default().push(at);
        }
    }
    subscribers
}
