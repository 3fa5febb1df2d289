//! Changes to the leaders and the replicas of all partitions.

use ottla_access::acl::Operation;
use ottla_client::admin::Election;
use ottla_operations::changes::Elections;
use ottla_operations::elections::{self, LeaderChange};
use ottla_operations::plan::Approved;
use ottla_operations::reassign::{BrokerLoad, Layout, Plan};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{ApiError, Change, Code, Command, List, Result, Routes, User, all_succeeded};

pub(super) fn routes(routes: &mut Routes) {
    routes.change::<ElectLeaders>("partitions/elect", "Hands leadership back to the preferred replicas");
    routes.change::<Balance>("partitions/balance", "Starts the moves that even out the replicas of the brokers");
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ElectLeaders {}

impl Change for ElectLeaders {
    type Plan = Elections;
    type Output = List<LeaderChange>;

    fn examples() -> Vec<Value> {
        vec![json!({})]
    }

    fn command(&self) -> Command {
        Command::new("partition elect")
    }

    fn permission(&self) -> String {
        "ALTER on the cluster".to_owned()
    }

    /// A user who sees no topics has an empty plan, which no broker would get to deny.
    fn authorize(&self, user: &User) -> Result<()> {
        user.require_on_cluster(Operation::Alter)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let election = Election::Preferred;
        let listing = elections::plan(&user.admin().metadata_with_hidden_topics().await?, election, |_| true);
        Ok((Elections { election, changes: listing.items.clone() }, listing.into()))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        all_succeeded(plan.apply(user.admin()).await)?;
        Ok(preview)
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Balance {}

#[derive(Clone, Serialize, JsonSchema)]
struct BalancePlan {
    /// The number of partitions whose replicas or preferred leader change.
    move_count: usize,
    /// The number of replicas that are copied.
    new_replicas: usize,
    copy_bytes: Option<u64>,
    brokers: Vec<BrokerLoad>,
}

impl Change for Balance {
    type Plan = Plan;
    type Output = BalancePlan;

    fn examples() -> Vec<Value> {
        vec![json!({})]
    }

    fn command(&self) -> Command {
        Command::new("partition balance").flag("--no-wait")
    }

    /// Requires confirmation, because the copying competes with the clients for the disks and the network.
    fn confirmation(&self) -> Option<&str> {
        Some("balance")
    }

    fn permission(&self) -> String {
        "ALTER on the cluster".to_owned()
    }

    fn authorize(&self, user: &User) -> Result<()> {
        user.require_on_cluster(Operation::Alter)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let layout = Layout::read(user.admin(), user.admin(), None).await?;
        // Planning takes long on a large cluster, and would delay the requests of all users.
        let plan = tokio::task::spawn_blocking(move || layout.plan_balance()).await;
        let plan = plan.map_err(|error| ApiError::new(Code::Unavailable, error.to_string()))?;
        let plan = plan.map_err(|error| ApiError::new(Code::Conflict, error.to_string()))?;

        let preview = BalancePlan {
            move_count: plan.moves.len(),
            new_replicas: plan.new_replicas(),
            copy_bytes: plan.copy_bytes(),
            brokers: plan.brokers.clone(),
        };
        Ok((plan, preview))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        all_succeeded(plan.apply(user.admin()).await)?;
        Ok(preview)
    }
}
