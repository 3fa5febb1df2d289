//! What links a problem to its cause.

use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_extension::problem::Awaited;
use ottla_protocol::ids::NodeId;

/// A part of the system that one problem can disrupt, and whose disruption can explain another problem.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Component {
    /// The active controller.
    Controller,
    /// A whole node.
    Node(NodeId),
    /// A broker's ability to keep its replicas in sync.
    Replication(NodeId),
    /// The logs on a broker's disks.
    Logs(NodeId),
    /// One broker's replica of a partition.
    Replica(TopicPartition, NodeId),
    /// The reads and writes of a partition.
    Partition(TopicPartition),
    /// The writes to at least one partition of a topic.
    TopicWrites(Arc<str>),
    /// The store of tiered records and backups.
    ObjectStore,
    /// The cluster's backup.
    Backup,
    /// The access of every client that is no super user.
    Access,
    /// The progress of a group.
    Group(Arc<str>),
}

impl Component {
    /// Returns the components that a node waits for.
    pub(crate) fn of_awaited(awaited: &Awaited) -> Vec<Self> {
        match awaited {
            Awaited::Brokers(nodes) => nodes.iter().copied().map(Self::Logs).collect(),
            Awaited::Leader(name) => {
                vec![Self::Partition(TopicPartition { topic: Arc::clone(&name.topic), partition: name.partition })]
            }
            Awaited::Writes(topic) => vec![Self::TopicWrites(Arc::clone(topic))],
        }
    }

    /// Returns the larger component that this one fails with.
    pub(crate) const fn parent(&self) -> Option<Self> {
        match self {
            Self::Replica(_, node) => Some(Self::Replication(*node)),
            Self::Replication(node) | Self::Logs(node) => Some(Self::Node(*node)),
            Self::Backup => Some(Self::ObjectStore),
            Self::Controller
            | Self::Node(_)
            | Self::Partition(_)
            | Self::TopicWrites(_)
            | Self::ObjectStore
            | Self::Access
            | Self::Group(_) => None,
        }
    }
}
