//! Takes a broker out of leadership without moving data, and finds out when it is safe to stop (ADR 0034).

use futures_util::future::try_join;
use ottla_client::admin::ConfigResource;
use ottla_client::{Admin, NodeId};
use ottla_config::balancer::MAINTENANCE_BROKERS;
use ottla_planner::{PartitionState, QuorumAfterStop, Stop};
use ottla_text::shell::Command;
use schemars::JsonSchema;
use serde::Serialize;

use crate::brokers::{self, BrokerCondition};
use crate::failure::{Error, Failure, Rejection};
use crate::reassign::{Assignments, BalancerStatus, partition_state};
use crate::text::{abbreviate, plural};
use crate::topics::min_insync_replicas;
use crate::voters;

/// Whether a broker can stop without an interruption, and whether it is fully back.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Maintenance {
    /// The broker's id.
    pub broker: i32,
    /// Whether the node is a dedicated controller instead.
    #[serde(skip)]
    pub is_controller: bool,
    /// Whether the cluster knows the node. An id can remain in maintenance after its node is gone.
    #[serde(skip)]
    pub is_known: bool,
    /// Whether the broker is in maintenance.
    pub is_active: bool,
    /// Whether the broker is running and unfenced.
    pub is_up: bool,
    /// The number of partitions that it leads, although another in-sync replica could.
    pub leaders: usize,
    /// The number of its replicas that are out of sync.
    pub replicas_behind: usize,
    /// What its stop would interrupt however long one waits, as one sentence per cause.
    pub risks: Vec<String>,
    /// What has to recover before it can stop, as one sentence per cause.
    pub waiting_for: Vec<String>,
    /// The other brokers in maintenance.
    pub others: Vec<i32>,
}

impl Maintenance {
    /// Reads the state of a broker.
    ///
    /// # Errors
    /// Fails if there is no such broker, or if the active controller runs Apache Kafka.
    pub async fn read(admin: &Admin, broker: i32) -> Result<Self, Error> {
        // This can take seconds, so it comes before everything that has to be current.
        let full = brokers::list_full(admin).await;

        let (quorum, fenced) = try_join(admin.describe_quorum(), admin.list_fenced_brokers()).await?;
        let Assignments { metadata, running, balancer } =
            Assignments::read(admin, admin.metadata_with_hidden_topics()).await?;
        let mut status = balancer.ok_or_else(|| {
            Rejection::new(Failure::Unsupported, "only a controller that runs Ottla has maintenance")
                .hint("stop the broker with SIGTERM, which hands its partitions over")
        })?;
        for id in full {
            if status.broker(id).is_dependable() {
                status.conditions.push((id, BrokerCondition::Full));
            }
        }

        let node = NodeId::new(broker);
        let is_broker = metadata.brokers.iter().chain(&fenced).any(|it| it.id == node);
        let is_controller = !is_broker && voters::is_member(admin, &quorum, broker).await?;
        let is_up =
            metadata.brokers.iter().any(|it| it.id == node) || (is_controller && voters::is_following(&quorum, broker));
        let is_active = status.maintenance.contains(&broker);
        let is_known = is_broker || is_controller;
        if !is_known && !is_active {
            let rejection = Rejection::new(Failure::NotFound, format!("broker {broker} is not in the cluster"));
            return Err(rejection.hint("`ottla broker list` shows the brokers").into());
        }
        // A broker that is being removed may never leave maintenance.
        let others = status.maintenance.iter().filter(|id| **id != broker && !status.decommissioning.contains(id));
        let others = others.copied().collect();

        let hosted = metadata.partitions().filter(|(_, partition)| partition.replicas.contains(&node));
        let hosted = Vec::from_iter(hosted.map(|(name, partition)| partition_state(&name, partition, &running)));
        let min_isrs = min_insync_replicas(admin, hosted.iter().map(|partition| &*partition.topic)).await;

        let mut stop = Stop::new(broker, &status);
        for partition in &hosted {
            stop.add_partition(partition, min_isrs.get(&*partition.topic).cloned().unwrap_or(Ok(1))?);
        }
        let voters = Vec::from_iter(quorum.voters.iter().map(|voter| voter.id.get()));
        stop.add_quorum(&voters, &voters::voters_behind(&quorum, broker));

        Ok(Self {
            broker,
            is_controller,
            is_known,
            is_active,
            is_up,
            leaders: stop.leaders,
            replicas_behind: stop.replicas_behind,
            risks: describe_risks(&stop),
            waiting_for: describe_waits(&stop, &status),
            others,
        })
    }

    /// Returns whether the broker has handed over what it can, and the other nodes can do without it.
    #[must_use]
    pub const fn is_ready_to_stop(&self) -> bool {
        self.leaders == 0 && self.waiting_for.is_empty()
    }

    /// Checks that maintenance may begin.
    ///
    /// # Errors
    /// Fails if another broker is in maintenance, or if there are `risks`.
    pub fn check_start(&self) -> Result<(), Error> {
        if let Some(other) = self.others.first() {
            let rejection = Rejection::new(Failure::Conflict, format!("broker {other} is already in maintenance"));
            let end = Command::new("broker maintenance").arg(other).flag("--end");
            return Err(rejection.hint(format!("first run `{end}`")).into());
        }

        if self.risks.is_empty() {
            return Ok(());
        }

        let rejection =
            Rejection::new(Failure::Unsafe, format!("stopping broker {} would cause an outage", self.broker))
                .why(self.risks.join("; "))
                .hint("add replicas or voters first, or accept the outage with --force");
        Err(rejection.into())
    }

    /// Begins or ends the maintenance.
    ///
    /// # Errors
    /// Fails without ALTER_CONFIGS on the cluster.
    pub(crate) async fn set(&self, admin: &Admin, is_active: bool) -> ottla_client::Result<()> {
        admin.edit_config_list(&ConfigResource::Cluster, MAINTENANCE_BROKERS, &self.broker.to_string(), is_active).await
    }
}

fn describe_risks(stop: &Stop<'_>) -> Vec<String> {
    let mut risks = Vec::new();
    if !stop.unreplicated.is_empty() {
        risks.push(format!("too few replicas would remain for {}", name_partitions(&stop.unreplicated)));
    }

    if let QuorumAfterStop::TooSmall(count) = stop.quorum {
        risks.push(format!("a quorum of {} has no majority without it", plural(count, "voter")));
    }
    risks
}

fn describe_waits(stop: &Stop<'_>, cluster: &BalancerStatus) -> Vec<String> {
    let mut waits = Vec::new();
    if !stop.waiting.is_empty() {
        let mut sentence = format!("too few other replicas are in sync for {}", name_partitions(&stop.waiting));
        for &broker in &stop.doubtful {
            let status = cluster.broker(broker);
            let doubt = if status.is_dependable() {
                "has not reported back, or a follower has not reached it".into()
            } else {
                format!("is {status}")
            };
            sentence += &format!("; broker {broker} does not count, because it {doubt}");
        }

        waits.push(sentence);
    }

    if let QuorumAfterStop::Waiting(voters) = &stop.quorum {
        waits.push(format!("these voters are down or behind: {}", abbreviate(voters)));
    }

    waits
}

fn name_partitions(partitions: &[&PartitionState]) -> String {
    let names = Vec::from_iter(partitions.iter().map(|state| format!("{}-{}", state.topic, state.partition)));
    format!("{}: {}", plural(names.len(), "partition"), abbreviate(&names))
}
