//! What only Ottla's active controller knows about self-healing (ADR 0034).

use std::collections::BTreeMap;

use ottla_client::admin::Reassignment;
use ottla_client::{Admin, ErrorCode, Result, TopicPartition};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// `ottla.balancer.mode`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum BalancerMode {
    /// Health checks show no plan.
    Off,
    /// Health checks show the plan, and an operator applies it.
    Recommend,
    /// The controller applies the plan.
    On,
}

/// The settings of the controller's balancer, and the states of the brokers.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct BalancerStatus {
    /// `ottla.balancer.mode`.
    pub mode: BalancerMode,
    /// Why the cluster must not be healed, such as a broker that runs Apache Kafka.
    pub(crate) pause: Option<String>,
    /// Why the controller's last round has made no moves.
    pub(crate) last_pause: Option<String>,
    pub(crate) max_disk_percent: u8,
    /// The rate of the balancer's moves.
    pub throttle_bytes_per_second: u64,
    pub(crate) excluded_topics: Vec<String>,
    pub(crate) gone: Vec<i32>,
    pub(crate) filling: Vec<i32>,
    /// The brokers in maintenance.
    pub maintenance: Vec<i32>,
    /// The brokers whose removal has begun.
    pub decommissioning: Vec<i32>,
    /// The topics and indexes of the partitions that the balancer is moving.
    pub(crate) moves: Vec<(String, i32)>,
    pub(crate) voter: Option<VoterReplacement>,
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
    /// Returns the status, or `None` if the active controller runs Apache Kafka.
    ///
    /// # Errors
    /// Fails without DESCRIBE on the cluster, or if the controller does not respond in time.
    pub async fn read(admin: &Admin) -> Result<Option<Self>> {
        Ok(read_moves(admin).await?.1)
    }

    pub(crate) fn is_moving(&self, topic: &str, partition: i32) -> bool {
        self.moves.iter().any(|it| (&*it.0, it.1) == (topic, partition))
    }
}

/// Returns the reassignments in progress, and the status at the same moment.
pub(crate) async fn read_moves(
    admin: &Admin,
) -> Result<(BTreeMap<TopicPartition, Reassignment>, Option<BalancerStatus>)> {
    let (running, json) = admin.list_reassignments_and_balancer().await?;
    let status = json.map(|json| serde_json::from_slice(&json).map_err(|_| ErrorCode::CorruptMessage)).transpose()?;
    Ok((running, status))
}
