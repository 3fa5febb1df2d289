//! A plan of moves, as commands show it.

use std::sync::Arc;

use ottla_client::TopicPartition;
use ottla_extension::status::BrokerStatus;
use ottla_text::shell::Command;
use schemars::JsonSchema;
use serde::Serialize;

use crate::failure::{Error, Failure, Rejection};

/// A set of reassignments, and their effect on the brokers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Plan {
    /// The partitions whose replicas change.
    pub moves: Vec<Move>,
    /// The load of each broker, counting only the partitions of the [`Layout`](super::Layout).
    pub brokers: Vec<BrokerLoad>,
}

/// The reassignment of one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Move {
    /// The topic name.
    pub topic: Arc<str>,
    /// The partition index.
    pub partition: i32,
    /// The current replicas, with the preferred leader first.
    pub from: Vec<i32>,
    /// The new replicas, with the preferred leader first.
    pub to: Vec<i32>,
    /// The size of one replica, if known.
    pub size_bytes: Option<u64>,
    /// Why the planner moves the partition, or that self-healing has started the move.
    pub reason: Option<String>,
    /// The rate of the move's throttle, if it is known to have one. All throttled moves on a broker share its rate.
    pub throttle_bytes_per_second: Option<u64>,
}

/// The load of a broker before and after a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct BrokerLoad {
    /// The node id.
    pub broker: i32,
    /// The number of replicas now.
    pub replicas_before: usize,
    /// The number of replicas afterwards.
    pub replicas_after: usize,
    /// The number of partitions that have this broker as their preferred leader now.
    pub leaders_before: usize,
    /// The number of partitions that have this broker as their preferred leader afterwards.
    pub leaders_after: usize,
    /// The size of its replicas now, as far as it is known.
    pub bytes_before: u64,
    /// The size of its replicas afterwards.
    pub bytes_after: u64,
}

/// The reason that no plan exists.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PlanError {
    /// The broker is not registered, and has no replicas.
    #[error("broker {0} is not in the cluster")]
    UnknownBroker(i32),
    /// The broker is registered or has replicas, but is not live.
    #[error("broker {0} is not running")]
    BrokerDown(i32),
    /// The plan needs a broker that is running, but takes no replicas now.
    #[error("broker {broker} is needed for this, but is {status}")]
    OutOfService {
        /// The broker's id.
        broker: i32,
        /// Its status.
        status: BrokerStatus,
    },
    /// A replica of the partition is in a failed log directory.
    #[error("{0} has a replica in a failed log directory")]
    ReplicaOffline(TopicPartition),
    /// The requested replicas are empty, or name a broker twice.
    #[error("a partition needs at least one replica, and each replica needs its own broker")]
    InvalidReplicas,
    /// Every broker that could take a replica would be left nearly full.
    #[error("no other broker has enough disk space for {0}")]
    NoSpace(TopicPartition),
    /// Too few brokers would be left for a partition's replicas.
    #[error(
        "{partition} has replication factor {replication_factor}, but the remaining brokers can hold only {brokers}"
    )]
    TooFewBrokers {
        /// The partition.
        partition: TopicPartition,
        /// Its number of replicas.
        replication_factor: usize,
        /// The number of brokers that could hold them.
        brokers: usize,
    },
}

impl From<PlanError> for Error {
    fn from(error: PlanError) -> Self {
        let rejection = |failure| Rejection::new(failure, error.to_string());
        Self::from(match error {
            PlanError::UnknownBroker(_) => rejection(Failure::NotFound).hint("`ottla broker list` shows the brokers"),
            PlanError::BrokerDown(id) => {
                let remove = Command::new("broker remove").arg(id);
                rejection(Failure::Conflict).hint(format!("start it, or remove it with `{remove}`"))
            }
            PlanError::OutOfService { .. } => {
                rejection(Failure::Conflict).hint("`ottla cluster health` says how to bring it back into service")
            }
            PlanError::ReplicaOffline(_) => rejection(Failure::Conflict)
                .hint("`ottla cluster health` names the directory; repair it, and restart its node"),
            PlanError::InvalidReplicas => rejection(Failure::Invalid),
            PlanError::TooFewBrokers { .. } => rejection(Failure::Conflict)
                .hint("add a broker first, or stop this one and drop its replicas with `ottla partition move`"),
            PlanError::NoSpace(_) => rejection(Failure::Conflict).hint("add a broker first, or free disk space"),
        })
    }
}

impl Plan {
    /// Returns the number of replicas that must be copied.
    #[must_use]
    pub fn new_replicas(&self) -> usize {
        self.moves.iter().map(|it| it.added().count()).sum()
    }

    /// Returns the number of bytes that must be copied, or `None` if the size of a copied partition is unknown.
    #[must_use]
    pub fn copy_bytes(&self) -> Option<u64> {
        crate::total(self.moves.iter().flat_map(|planned| planned.added().map(|_| planned.size_bytes)))
    }
}

impl Move {
    /// Returns the partition that moves.
    #[must_use]
    pub fn topic_partition(&self) -> TopicPartition {
        TopicPartition::new(Arc::clone(&self.topic), self.partition)
    }

    /// Returns the brokers that get a new replica. There are none if only the order of the replicas changes.
    pub fn added(&self) -> impl Iterator<Item = i32> {
        self.to.iter().copied().filter(|broker| !self.from.contains(broker))
    }

    /// Returns whether the move adds a replica.
    #[must_use]
    pub fn copies_data(&self) -> bool {
        self.added().next().is_some()
    }

    /// Records the intended throttle, without changing the cluster. A move that copies no data is not throttled.
    pub fn set_throttle(&mut self, bytes_per_second: Option<u64>) {
        self.throttle_bytes_per_second = if self.copies_data() { bytes_per_second } else { None };
    }
}
