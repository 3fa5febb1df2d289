//! The input and the output of the planners.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_client::TopicPartition;
use schemars::JsonSchema;
use serde::Serialize;

/// The brokers of a cluster, and where its replicas are.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Layout {
    /// The live brokers and their racks. Brokers without a rack count as one rack.
    pub brokers: BTreeMap<i32, Option<String>>,
    /// The brokers whose log directories are all cordoned. Balancing and draining give them no replicas.
    pub cordoned: BTreeSet<i32>,
    /// The partitions that a plan may move.
    pub partitions: Vec<Placement>,
}

/// Where the replicas of a partition are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Placement {
    /// The partition.
    pub partition: TopicPartition,
    /// The brokers that have a replica. The first is the preferred leader.
    pub replicas: Vec<i32>,
    /// The size of the largest replica, if a broker reported one.
    pub size_bytes: Option<u64>,
}

/// A set of reassignments, and their effect on the brokers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Plan {
    /// The partitions whose replicas change.
    pub moves: Vec<Move>,
    /// The load of each broker, counting only the partitions of the [`Layout`].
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
}

/// The reason that no plan exists.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PlanError {
    /// The broker is not live, and has no replicas.
    #[error("broker {0} is not in the cluster")]
    UnknownBroker(i32),
    /// The broker has replicas, but is not live.
    #[error("broker {0} has replicas, but is not running")]
    BrokerDown(i32),
    /// The requested replicas are empty, or name a broker twice.
    #[error("a partition needs at least one replica, and each replica needs its own broker")]
    InvalidReplicas,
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

impl Layout {
    /// Plans to put every partition on `replicas`, which may change the replication factor.
    ///
    /// # Errors
    /// Fails if `replicas` is empty, has duplicates, or would add a replica to a broker that is not live.
    pub fn plan_move(&self, replicas: &[i32]) -> Result<Plan, PlanError> {
        if replicas.is_empty() || BTreeSet::from_iter(replicas).len() < replicas.len() {
            return Err(PlanError::InvalidReplicas);
        }
        for broker in replicas.iter().filter(|broker| !self.brokers.contains_key(broker)) {
            match self.partitions.iter().filter(|it| it.replicas.contains(broker)).count() {
                0 => return Err(PlanError::UnknownBroker(*broker)),
                count if count < self.partitions.len() => return Err(PlanError::BrokerDown(*broker)),
                _ => {}
            }
        }
        Ok(self.plan(vec![replicas.to_vec(); self.partitions.len()]))
    }

    /// Returns the plan that assigns the replicas `targets[i]` to `self.partitions[i]`.
    pub(super) fn plan(&self, targets: Vec<Vec<i32>>) -> Plan {
        let mut loads: BTreeMap<_, _> = self.brokers.keys().map(|broker| (*broker, BrokerLoad::default())).collect();
        let mut moves = Vec::new();
        for (Placement { partition, replicas, size_bytes }, to) in self.partitions.iter().zip(targets) {
            for (index, broker) in replicas.iter().enumerate() {
                let load = loads.entry(*broker).or_default();
                load.replicas_before += 1;
                load.leaders_before += usize::from(index == 0);
            }
            for (index, broker) in to.iter().enumerate() {
                let load = loads.entry(*broker).or_default();
                load.replicas_after += 1;
                load.leaders_after += usize::from(index == 0);
            }
            if to != *replicas {
                let topic = Arc::clone(&partition.topic);
                let partition = partition.partition.get();
                moves.push(Move {
                    topic,
                    partition,
                    from: replicas.clone(),
                    to,
                    size_bytes: *size_bytes,
                    ..Move::default()
                });
            }
        }
        Plan { moves, brokers: loads.into_iter().map(|(broker, load)| BrokerLoad { broker, ..load }).collect() }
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
        crate::total(self.moves.iter().flat_map(|it| it.added().map(|_| it.size_bytes)))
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
