//! Removes a broker from the cluster, whether it is running or not (ADR 0034).
//!
//! Each step follows from the state of the cluster, so a removal can be interrupted and repeated:
//!
//! 1. The approved removal's `begin` keeps new replicas off the broker.
//! 2. The caller executes [`Removal::plan`], and reads the removal again until [`Removal::is_empty`].
//! 3. `finish` removes the voter, and unregisters the broker.

use ottla_client::admin::ConfigResource;
use ottla_client::{Admin, ErrorCode, NodeId};
use ottla_config::balancer::DECOMMISSIONING_BROKERS;
use ottla_planner::RemovalRisk;
use ottla_protocol::ids::Uuid;

use crate::failure::{Error, Failure, Rejection};
use crate::log_dirs::{ALL_LOG_DIRS, cordon};
use crate::plan::{Approved, ChangePlan, Facts};
use crate::reassign::{BalancerStatus, Layout, Move, Plan, PlanError, balancer_status, name_of};
use crate::text::abbreviate;
use crate::voters;

/// What remains to be done to remove a broker.
#[derive(Debug, Clone)]
pub struct Removal {
    /// The broker's id.
    pub broker: i32,
    /// The moves that have yet to start.
    pub plan: Plan,
    /// The moves in progress that take a replica off the broker.
    pub running: Vec<Move>,
    /// Whether the broker is running.
    pub is_up: bool,
    /// Whether the broker is still registered.
    pub is_registered: bool,
    /// Whether the node is still a voter.
    pub is_voter: bool,
    /// The metadata directory of a dedicated controller, until it is barred.
    pub controller_directory: Option<Uuid>,
    /// What the cluster tolerates less afterwards.
    pub warnings: Vec<String>,
    /// `None` if the active controller runs Apache Kafka.
    pub balancer: Option<BalancerStatus>,
}

impl Removal {
    /// Reads the cluster, and plans what remains. Returns `None` if the cluster has no such node.
    ///
    /// # Errors
    /// Fails if the removal would lose records, lower a replication factor, or leave the quorum without a majority.
    pub async fn read(admin: &Admin, broker: i32) -> Result<Option<Self>, Error> {
        let quorum = admin.describe_quorum().await?;
        let is_voter = voters::check_removal(admin, &quorum, broker).await?.is_some();
        let layout = Layout::read_with_moves(admin, admin, None).await?;
        let is_registered = layout.inner.brokers.contains_key(&broker);
        let is_up = layout.status(broker).is_running();
        check_risks(&layout, broker)?;

        let balancer = layout.balancer.clone();
        let planned = tokio::task::spawn_blocking(move || layout.plan_drain(&[broker])).await;
        let plan = match planned.expect("the planner does not panic") {
            Err(PlanError::UnknownBroker(_)) => Plan::default(),
            planned => planned?,
        };

        let mut running = Move::list(admin).await?;
        running.retain(|it| it.from.contains(&broker) && !it.to.contains(&broker));

        let warnings = Vec::from_iter(voters::removal_warning(&quorum, broker));
        let controller_directory = if is_registered || balancer.is_none() {
            None
        } else {
            voters::controller_directory(admin, &quorum, broker).await?
        };

        let removal =
            Self { broker, plan, running, is_up, is_registered, is_voter, controller_directory, warnings, balancer };
        Ok((is_registered || is_voter || controller_directory.is_some() || !removal.is_empty()).then_some(removal))
    }

    /// Returns whether the broker has no replicas.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.plan.moves.is_empty() && self.running.is_empty()
    }
}

impl ChangePlan for Removal {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), Error> {
        let broker = self.broker;
        self.plan.check_facts(admin, facts).await?;

        // This also repeats the checks that the removal loses no records and no majority.
        let current = Box::pin(Self::read(admin, broker)).await?;
        facts.require(current.is_some(), || format!("broker {broker} has been removed"));
        let Some(current) = current else { return Ok(()) };

        facts.require(current.is_empty() || !self.is_empty(), || format!("broker {broker} has got new replicas"));
        facts.require(current.is_up == self.is_up, || format!("broker {broker} has started or stopped"));
        let is_same_quorum = current.is_voter == self.is_voter && current.warnings == self.warnings;
        facts.require(is_same_quorum, || "the voters have changed".to_owned());
        Ok(())
    }
}

impl Approved<Removal> {
    /// Returns the moves that have yet to start.
    pub fn moves(&self) -> Approved<Plan> {
        Approved(self.plan.clone())
    }

    /// Keeps new replicas off the broker.
    ///
    /// # Errors
    /// Fails without ALTER_CONFIGS on the cluster.
    pub async fn begin(&self, admin: &Admin) -> Result<(), Error> {
        if self.balancer.is_some() && self.is_registered {
            admin
                .edit_config_list(&ConfigResource::Cluster, DECOMMISSIONING_BROKERS, &self.broker.to_string(), true)
                .await?;
        } else if self.is_up {
            cordon(admin, self.broker, ALL_LOG_DIRS, true).await?;
        }
        Ok(())
    }

    /// Removes the voter, and unregisters the broker. A running Ottla node then stops.
    ///
    /// # Errors
    /// Fails if the broker has replicas again, or if a controller that runs Apache Kafka would let it register again.
    pub async fn finish(&self, admin: &Admin) -> Result<(), Error> {
        assert!(self.is_empty(), "the caller moves the replicas first");

        if let Some(directory) = self.controller_directory {
            voters::bar_controller(admin, self.broker, directory).await?;
        }
        voters::remove(admin, self.broker).await?;

        if self.is_up && self.balancer.is_none() {
            let message =
                format!("broker {} is empty, but a controller that runs Apache Kafka cannot stop it", self.broker);
            return Err(Rejection::new(Failure::Conflict, message).hint("stop it, and run the command again").into());
        }

        match admin.unregister_broker(NodeId::new(self.broker)).await {
            Err(error) if error.code() != Some(ErrorCode::BrokerIdNotRegistered) => Err(error.into()),
            Ok(()) | Err(_) => Ok(()),
        }
    }
}

/// Ends a removal that has not finished. The moves that have started continue.
///
/// # Errors
/// Fails if the broker is not registered, or without ALTER_CONFIGS on the cluster.
pub(crate) async fn cancel(admin: &Admin, broker: i32) -> Result<(), Error> {
    let is_running = admin.brokers().await?.iter().any(|it| it.id.get() == broker);

    if let Some(status) = balancer_status(admin).await? {
        let is_fenced = status.conditions.iter().any(|(id, _)| *id == broker);
        if !is_running && !is_fenced && !status.decommissioning.contains(&broker) {
            let rejection = Rejection::new(Failure::NotFound, format!("no removal of broker {broker} can be undone"))
                .why("it is not a registered broker")
                .hint("to add a removed node again, start it with --join and an empty data directory");
            return Err(rejection.into());
        }

        admin.edit_config_list(&ConfigResource::Cluster, DECOMMISSIONING_BROKERS, &broker.to_string(), false).await?;
    }
    if is_running {
        cordon(admin, broker, ALL_LOG_DIRS, false).await?;
    }
    Ok(())
}

fn check_risks(layout: &Layout, broker: i32) -> Result<(), Error> {
    match ottla_planner::check_removal(&layout.inner, broker) {
        Ok(()) => Ok(()),
        Err(RemovalRisk::OnlyBroker) => {
            Err(Rejection::new(Failure::Unsafe, format!("broker {broker} is the only running broker")).into())
        }
        Err(RemovalRisk::OfflinePartitions(indexes)) => {
            let offline = Vec::from_iter(indexes.iter().map(|index| name_of(&layout.inner.partitions[*index])));
            Err(Rejection::new(Failure::Unsafe, format!("removing broker {broker} could lose records"))
                .why(format!("it has replicas of partitions without a leader: {}", abbreviate(&offline)))
                .hint(
                    "start their brokers, or give up the records of each with `ottla partition elect TOPIC \
                     --partition N --unclean`",
                )
                .into())
        }
    }
}
