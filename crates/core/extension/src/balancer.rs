//! What only the active controller knows about self-healing (ADR 0034). With it, a client can compute the same plan.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::status::{BrokerCondition, BrokerStatus};

/// `ottla.balancer.mode`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum BalancerMode {
    /// Health checks show no plan.
    Off,
    /// Health checks show the plan, and an operator applies it.
    #[default]
    Recommend,
    /// The controller applies the plan.
    On,
}

/// The settings of the controller's balancer, and the states of the brokers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BalancerStatus {
    /// `ottla.balancer.mode`.
    pub mode: BalancerMode,
    /// Whether the cluster was created without `ottla.auto.replication.enable`, and nobody has
    /// set it since.
    #[serde(default)]
    pub has_old_defaults: bool,
    /// Whether the controller is adding replicas that partitions have by default, or is about to.
    #[serde(default)]
    pub is_growing: bool,
    /// Why the cluster must not be healed, such as a broker that runs Apache Kafka.
    pub pause: Option<String>,
    /// Why the controller's last round has made no moves.
    pub last_pause: Option<String>,
    /// `ottla.balancer.max.disk.percent`.
    pub max_disk_percent: u8,
    /// The rate of the balancer's moves.
    pub throttle_bytes_per_second: u64,
    /// `ottla.balancer.excluded.topics`.
    pub excluded_topics: Vec<String>,
    /// The registered brokers that are not up, with their conditions.
    pub conditions: Vec<(i32, BrokerCondition)>,
    /// The unfenced brokers and the voters that have not reported back since maintenance was last requested, or since
    /// this controller became active, and the leaders that a follower has yet to reach. Their conditions may be
    /// outdated.
    pub unconfirmed: Vec<i32>,
    /// The brokers that have been down, stalled or crashing for so long that their replicas are replaced.
    pub gone: Vec<i32>,
    /// The new brokers that the balancer has begun to fill.
    pub filling: Vec<i32>,
    /// The brokers in maintenance.
    pub maintenance: Vec<i32>,
    /// The brokers whose removal has begun.
    pub decommissioning: Vec<i32>,
    /// The topics and indexes of the partitions that the balancer is moving.
    pub moves: Vec<(String, i32)>,
    /// The change of voters that is due.
    pub voter: Option<VoterReplacement>,
}

/// The replacement of a voter that has been down for too long.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VoterReplacement {
    /// The voter to remove.
    pub dead: i32,
    /// The controller to add first, unless the number of voters is even.
    pub spare: Option<i32>,
}

impl BalancerStatus {
    /// Returns the status of a registered broker.
    #[must_use]
    pub fn broker(&self, id: i32) -> BrokerStatus {
        let listed = self.conditions.iter().find(|(broker, _)| *broker == id);
        BrokerStatus {
            condition: listed.map_or(BrokerCondition::Up, |(_, condition)| *condition),
            is_gone: self.gone.contains(&id),
            is_in_maintenance: self.maintenance.contains(&id),
            is_being_removed: self.decommissioning.contains(&id),
        }
    }

    /// Returns whether the balancer is moving a partition.
    #[must_use]
    pub fn is_moving(&self, topic: &str, partition: i32) -> bool {
        self.moves.iter().any(|(name, index)| name == topic && *index == partition)
    }
}
