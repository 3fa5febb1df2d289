//! Changes the state of the cluster's nodes, features, backup and connectors.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_client::Admin;
use ottla_client::admin::{ControllerListener, Feature, FeatureUpdate, Quorum};
use ottla_collections::OrdMap;

use crate::backup::{BackupRequest, BackupStatus, backup_status};
use crate::connect::{Action, Worker};
use crate::failure::Error;
use crate::maintenance::Maintenance;
use crate::plan::{Approved, ChangePlan, Facts};
use crate::{removal, rest, voters};

/// Begins or ends the maintenance of a broker.
#[derive(Debug)]
pub struct MaintenanceSwitch {
    /// The broker before the change.
    pub state: Maintenance,
    /// False to end the maintenance.
    pub is_active: bool,
}

impl ChangePlan for MaintenanceSwitch {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), Error> {
        let Maintenance { broker, is_active, risks, others, .. } = &self.state;
        let current = Maintenance::read(admin, *broker).await?;
        facts.require(current.is_active == *is_active, || {
            format!("broker {broker} has {} maintenance", if *is_active { "left" } else { "entered" })
        });

        if self.is_active {
            facts.require(current.others == *others, || "another broker is in maintenance".to_owned());
            facts.require(current.risks == *risks, || format!("the risks of stopping broker {broker} have changed"));
        }
        Ok(())
    }
}

impl Approved<MaintenanceSwitch> {
    /// Changes the broker's state.
    ///
    /// # Errors
    /// Fails without ALTER_CONFIGS on the cluster.
    pub async fn apply(self, admin: &Admin) -> ottla_client::Result<()> {
        self.state.set(admin, self.is_active).await
    }
}

/// Ends the unfinished removal of the broker with this id. The moves that have started continue.
#[derive(Debug)]
pub struct RemovalCancellation(pub i32);

impl Approved<RemovalCancellation> {
    /// Lets the broker take replicas again.
    ///
    /// # Errors
    /// Fails if the broker is not registered, or without ALTER_CONFIGS on the cluster.
    pub async fn apply(self, admin: &Admin) -> Result<(), Error> {
        let Self(RemovalCancellation(broker)) = self;
        removal::cancel(admin, broker).await
    }
}

/// Makes a node a voter, unless it is one.
#[derive(Debug)]
pub struct VoterAddition {
    /// The node id.
    pub node: i32,
    /// Only a controller that runs Apache Kafka needs it.
    pub listener: Option<ControllerListener>,
}

impl Approved<VoterAddition> {
    /// Adds the voter.
    ///
    /// # Errors
    /// See [`voters::check_addition`].
    pub async fn apply(self, admin: &Admin) -> Result<(), Error> {
        voters::add(admin, self.node, self.listener.as_ref()).await
    }
}

/// Removes a voter.
#[derive(Debug)]
pub struct VoterRemoval {
    /// The node id.
    pub node: i32,
    /// The quorum before the change.
    pub quorum: Quorum,
}

impl ChangePlan for VoterRemoval {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), Error> {
        let current = admin.describe_quorum().await?;
        let voters = |quorum: &Quorum| OrdMap::from_iter(quorum.voters.iter().map(|it| (it.id, it.directory_id)));
        facts.require(voters(&current) == voters(&self.quorum), || "the voters have changed".to_owned());
        Ok(())
    }
}

impl Approved<VoterRemoval> {
    /// Removes the voter.
    ///
    /// # Errors
    /// See [`voters::check_removal`].
    pub async fn apply(self, admin: &Admin) -> Result<(), Error> {
        voters::remove(admin, self.node).await
    }
}

/// Changes the levels of features.
#[derive(Debug)]
pub struct FeatureEdit {
    /// The new levels.
    pub updates: Vec<FeatureUpdate>,
    /// The features before the change.
    pub before: BTreeMap<String, Feature>,
}

impl FeatureEdit {
    /// Asks the controller whether it would accept the levels.
    ///
    /// # Errors
    /// Fails if it would not.
    pub async fn validate(&self, admin: &Admin) -> ottla_client::Result<()> {
        admin.update_features(&self.updates, true).await
    }
}

impl ChangePlan for FeatureEdit {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), Error> {
        let current = admin.describe_supported_features().await?;
        for FeatureUpdate { feature, .. } in &self.updates {
            let is_same = current.get(feature).map(|it| it.level) == self.before.get(feature).map(|it| it.level);
            facts.require(is_same, || format!("the level of {feature} has changed"));
        }
        Ok(())
    }
}

impl Approved<FeatureEdit> {
    /// Changes the levels.
    ///
    /// # Errors
    /// See [`update_features`](ottla_client::admin::AdminCalls::update_features).
    pub async fn apply(self, admin: &Admin) -> ottla_client::Result<()> {
        admin.update_features(&self.updates, false).await
    }
}

/// Asks the brokers to update or to purge the backup.
#[derive(Debug)]
pub struct BackupWork {
    /// The work.
    pub request: BackupRequest,
    /// The backup before it.
    pub status: BackupStatus,
}

impl ChangePlan for BackupWork {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), Error> {
        // A purge would take away the undo of a deletion that the user has not known of.
        for topic in backup_status(admin).await?.map(|current| current.deleted_topics).unwrap_or_default() {
            let is_known = self.status.deleted_topics.iter().any(|known| known.id == topic.id);
            facts.require(is_known, || format!("topic {} has been deleted, and only the backup has it", topic.name));
        }
        Ok(())
    }
}

impl Approved<BackupWork> {
    /// Submits the request, and returns its number for [`BackupRequest::completed`].
    ///
    /// # Errors
    /// Fails without ALTER_CONFIGS on the cluster.
    pub async fn apply(self, admin: &Admin) -> ottla_client::Result<i64> {
        self.request.submit(admin, &self.status).await
    }
}

/// Pauses, resumes or restarts a connector, whatever its state is.
#[derive(Debug)]
pub struct ConnectorAction {
    /// The connector.
    pub name: String,
    /// What the worker does with it.
    pub action: Action,
}

impl ChangePlan for ConnectorAction {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, _: &mut Admin, _: &mut Facts) -> Result<(), Error> {
        Ok(())
    }
}

impl Approved<ConnectorAction> {
    /// Sends the request to `worker`, which carries it out later.
    ///
    /// # Errors
    /// Fails if the worker does not respond in time, or does not know the connector or the task.
    pub async fn apply(self, worker: &Worker, timeout: Duration) -> Result<(), rest::Error> {
        worker.control(&self.name, self.action, timeout).await
    }
}
