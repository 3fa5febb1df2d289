//! Changes the state of the cluster's nodes, and of its connectors.

use std::time::Duration;

use ottla_client::Admin;

use crate::connect::{Action, Worker};
use crate::failure::Error;
use crate::maintenance::Maintenance;
use crate::plan::{Approved, ChangePlan, Facts};
use crate::rest;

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
