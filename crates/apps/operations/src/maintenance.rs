//! Takes a broker out of leadership without moving data, and finds out when it is safe to stop (ADR 0034).

use futures_util::future::try_join3;
use ottla_client::admin::{ConfigResource, Metadata, Quorum};
use ottla_client::{Admin, NodeId, TopicPartition};
use ottla_protocol::balancer::MAINTENANCE_BROKERS;
use schemars::JsonSchema;
use serde::Serialize;

use crate::failure::{Error, Failure, Rejection};
use crate::reassign::balancer_status;
use crate::text::{abbreviate, plural};
use crate::topics::min_insync_replicas;
use crate::voters;

/// Whether a broker can stop without an interruption, and whether it is fully back.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Maintenance {
    /// The broker's id.
    pub broker: i32,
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
        let (status, quorum, fenced) =
            try_join3(balancer_status(admin), admin.describe_quorum(), admin.list_fenced_brokers()).await?;
        let status = status.ok_or_else(|| {
            Rejection::new(Failure::Unsupported, "only a controller that runs Ottla has maintenance")
                .hint("stop the broker with SIGTERM, which hands its partitions over")
        })?;
        let metadata = admin.metadata().await?;
        let node = NodeId::new(broker);
        let is_up = metadata.brokers.iter().any(|it| it.id == node);
        let is_active = status.maintenance.contains(&broker);
        if !is_up && !is_active && !fenced.iter().any(|it| it.id == node) {
            let rejection = Rejection::new(Failure::NotFound, format!("broker {broker} is not in the cluster"));
            return Err(rejection.hint("`ottla broker list` shows the brokers").into());
        }
        // A broker that is being removed may never leave maintenance.
        let others = status.maintenance.iter().filter(|id| **id != broker && !status.decommissioning.contains(id));
        let mut maintenance = Self { broker, is_active, is_up, others: others.copied().collect(), ..Self::default() };
        maintenance.check_partitions(admin, &metadata).await?;
        maintenance.check_quorum(&quorum);
        Ok(maintenance)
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
            return Err(rejection.hint(format!("first run `ottla broker maintenance {other} --end`")).into());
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
    pub async fn set(&self, admin: &Admin, is_active: bool) -> ottla_client::Result<()> {
        admin.edit_config_list(&ConfigResource::Cluster, MAINTENANCE_BROKERS, &self.broker.to_string(), is_active).await
    }

    async fn check_partitions(&mut self, admin: &Admin, metadata: &Metadata) -> ottla_client::Result<()> {
        let node = NodeId::new(self.broker);
        let hosted = Vec::from_iter(metadata.partitions().filter(|(_, it)| it.replicas.contains(&node)));
        let min_isr = min_insync_replicas(admin, hosted.iter().map(|(name, _)| &*name.topic)).await;
        if let Some(error) = min_isr.values().find_map(|it| it.as_ref().err()) {
            return Err(error.clone());
        }
        let mut unreplicated = Vec::<&TopicPartition>::new();
        let mut behind = Vec::new();
        for (name, partition) in &hosted {
            let is_in_sync = partition.isr.contains(&node);
            let others_in_sync = partition.isr.len() - usize::from(is_in_sync);
            let needed = min_isr.get(&*name.topic).and_then(|it| it.as_ref().ok()).map_or(1, |it| *it);
            self.leaders += usize::from(partition.leader == Some(node) && others_in_sync > 0);
            self.replicas_behind += usize::from(!is_in_sync);
            if partition.replicas.len() <= needed {
                unreplicated.push(name);
            } else if is_in_sync && others_in_sync < needed {
                behind.push(name);
            }
        }
        let describe = |partitions: &[&TopicPartition], problem: &str| {
            let count = plural(partitions.len(), "partition");
            (!partitions.is_empty()).then(|| format!("{problem} for {count}: {}", abbreviate(partitions)))
        };
        self.risks.extend(describe(&unreplicated, "too few replicas would remain"));
        self.waiting_for.extend(describe(&behind, "too few other replicas are in sync"));
        Ok(())
    }

    fn check_quorum(&mut self, quorum: &Quorum) {
        if voters::find(&quorum.voters, self.broker).is_none() {
            return;
        }
        let count = quorum.voters.len();
        let behind = voters::voters_behind(quorum, self.broker);
        if count < 3 {
            self.risks.push(format!("a quorum of {} has no majority without it", plural(count, "voter")));
        } else if (count - 1 - behind.len()) * 2 <= count {
            self.waiting_for.push(format!("these voters are down or behind: {}", abbreviate(&behind)));
        }
    }
}
