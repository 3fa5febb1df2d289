//! The faults that change a cluster once. Each is both a command and a body of `POST /actions`.

use std::time::Duration;

use clap::Subcommand;
use ottla_client::TopicPartition;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::rebalance::TemporaryMembers;
use super::{members, partitions};
use crate::error::{Error, Result};
use crate::own_cluster::OwnCluster;

/// How long an action may take.
const TIMEOUT: Duration = Duration::from_secs(30);
const NEEDS_ONE_ID: &str = "name either a group or a transactional id";

/// Any action.
#[derive(Debug)]
pub enum Action {
    /// Needs access to the nodes.
    Node(NodeAction),
    /// Needs only the Kafka protocol.
    Client(ClientAction),
}

/// Stops or starts a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Subcommand, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
pub enum NodeAction {
    /// Shut a node down, after it has handed over its partitions.
    StopNode {
        /// The node's id.
        node: i32,
    },
    /// Stop a node at once, like a killed process.
    KillNode {
        /// The node's id.
        node: i32,
    },
    /// Start a node again, with its ports and data.
    StartNode {
        /// The node's id.
        node: i32,
    },
}

/// A fault that a client with all permissions can cause.
#[derive(Debug, Subcommand, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
pub enum ClientAction {
    /// Make another broker the leader of a partition.
    MoveLeader {
        /// The topic.
        topic: String,
        /// The partition.
        partition: i32,
        /// The new leader [default: another replica, or else another broker].
        #[arg(long, value_name = "ID")]
        node: Option<i32>,
    },
    /// Make another broker the coordinator of a group or a transactional id.
    MoveCoordinator {
        /// The group.
        #[arg(long)]
        group: Option<String>,
        /// The transactional id.
        #[arg(long, value_name = "ID")]
        transactional_id: Option<String>,
        /// The new coordinator [default: any other broker].
        #[arg(long, value_name = "ID")]
        node: Option<i32>,
    },
    /// Make a member join a consumer group, and leave once another has revoked a partition.
    Rebalance {
        /// The group.
        group: String,
    },
    /// Remove the members of a group, as if their sessions had expired.
    EvictMember {
        /// The group.
        group: String,
        /// Remove only the members with this client.id.
        #[arg(long, value_name = "ID")]
        client_id: Option<String>,
    },
    /// Fence a transactional producer, and abort its open transaction.
    FenceProducer {
        /// The producer's transactional.id.
        transactional_id: String,
    },
    /// Delete the records of a topic, as retention would.
    DeleteRecords {
        /// The topic.
        topic: String,
        /// Only in this partition.
        #[arg(long, value_name = "N")]
        partition: Option<i32>,
        /// Only the records before this offset.
        #[arg(long, value_name = "N")]
        offset: Option<u64>,
    },
    /// Delete the committed offsets of a group, as if they had expired.
    ExpireOffsets {
        /// The group.
        group: String,
        /// Only those of this topic.
        #[arg(long)]
        topic: Option<String>,
    },
}

impl TryFrom<Value> for Action {
    type Error = String;

    fn try_from(json: Value) -> Result<Self, String> {
        let name = json["action"].as_str().unwrap_or_default().replace('_', "-");
        let action = if NodeAction::has_subcommand(&name) {
            serde_json::from_value(json).map(Self::Node)
        } else if ClientAction::has_subcommand(&name) {
            serde_json::from_value(json).map(Self::Client)
        } else {
            let all = ClientAction::augment_subcommands(NodeAction::augment_subcommands(clap::Command::default()));
            let names = Vec::from_iter(all.get_subcommands().map(|it| it.get_name().replace('-', "_")));
            return Err(format!("`action` must be one of {}", names.join(", ")));
        };

        match action.map_err(|error| error.to_string())? {
            Self::Client(ClientAction::MoveCoordinator { group, transactional_id, .. })
                if group.is_some() == transactional_id.is_some() =>
            {
                Err(NEEDS_ONE_ID.to_owned())
            }
            action @ (Self::Node(_) | Self::Client(_)) => Ok(action),
        }
    }
}

impl Action {
    /// Returns the id of the node that the action names, if any.
    #[must_use]
    pub const fn node(&self) -> Option<i32> {
        match self {
            Self::Node(action) => Some(action.node()),
            Self::Client(ClientAction::MoveLeader { node, .. } | ClientAction::MoveCoordinator { node, .. }) => *node,
            Self::Client(_) => None,
        }
    }
}

impl NodeAction {
    /// Returns the node's id.
    #[must_use]
    pub const fn node(self) -> i32 {
        let (Self::StopNode { node } | Self::KillNode { node } | Self::StartNode { node }) = self;
        node
    }
}

impl ClientAction {
    /// Returns, as a sentence, what has been done.
    ///
    /// # Errors
    /// What the action refers to does not exist or is in the wrong state, or the cluster does not respond.
    pub async fn perform(&self, cluster: OwnCluster<'_>, temporary: &TemporaryMembers) -> Result<String, String> {
        within_timeout(self.try_perform(cluster, temporary)).await
    }

    async fn try_perform(&self, cluster: OwnCluster<'_>, temporary: &TemporaryMembers) -> Result<String> {
        let admin = &cluster.admin().await?;
        match self {
            Self::MoveLeader { topic, partition, node } => {
                let partition = TopicPartition::new(topic.as_str(), *partition);
                let leader = partitions::move_leader(admin, &partition, *node).await?;
                Ok(format!("Node {leader} leads {partition}."))
            }
            Self::MoveCoordinator { group, transactional_id, node } => {
                let id = group.as_ref().or(transactional_id.as_ref()).ok_or_else(|| Error::usage(NEEDS_ONE_ID))?;
                let coordinator = partitions::move_coordinator(admin, group.is_some(), id, *node).await?;
                Ok(format!("Node {coordinator} coordinates {id}."))
            }
            Self::Rebalance { group } => {
                temporary.add(cluster, admin, group).await?;
                Ok(format!("The group {group} is rebalancing."))
            }
            Self::EvictMember { group, client_id } => {
                Ok(format!("Evicted {}.", members::evict(admin, group, client_id.as_deref()).await?.join(", ")))
            }
            Self::FenceProducer { transactional_id: id } => {
                // Fencing would create an id that does not exist.
                for described in admin.describe_transactions([id.clone()]).await.into_values() {
                    described.map_err(|error| Error::from(error).context(format!("cannot fence {id}")))?;
                }
                admin.fence_producer(id).await?;
                Ok(format!("Fenced the producer of {id}."))
            }
            Self::DeleteRecords { topic, partition, offset } => {
                partitions::delete_records(admin, topic, *partition, *offset).await
            }
            Self::ExpireOffsets { group, topic } => members::expire_offsets(admin, group, topic.as_deref()).await,
        }
    }
}

/// Limits the time of a change to the cluster, and converts its error to text.
pub(super) async fn within_timeout<T>(change: impl Future<Output = Result<T>>) -> Result<T, String> {
    match tokio::time::timeout(TIMEOUT, Box::pin(change)).await {
        Ok(result) => result.map_err(|error| error.to_string()),
        Err(_) => Err(format!("no effect after {} s; is a majority of the nodes running?", TIMEOUT.as_secs())),
    }
}
