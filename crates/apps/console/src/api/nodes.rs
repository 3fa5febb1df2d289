//! Maintenance, the removal of brokers, and self-healing.

use ottla_operations::changes::MaintenanceSwitch;
use ottla_operations::healing::Recommendation;
use ottla_operations::maintenance::Maintenance;
use ottla_operations::plan::Approved;
use ottla_operations::reassign::{BalancerMode, Move, Plan};
use ottla_operations::removal::Removal;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{ApiError, Change, Code, Command, NoQuery, Result, Routes, User, all_succeeded};

/// The number of moves that a response lists.
const MAX_LISTED_MOVES: usize = 1000;

pub(super) fn routes(routes: &mut Routes) {
    routes.report("healing", "Describes what self-healing would do", describe_healing);
    routes.change::<Heal>("healing/apply", "Starts what self-healing recommends");
    routes.report("brokers/maintenance/state", "Describes whether a broker is safe to stop", describe_maintenance);
    routes.change::<SetMaintenance>("brokers/maintenance", "Begins or ends the maintenance of a broker");
    routes.change::<RemoveBroker>("brokers/remove", "Starts to empty a broker, or removes a broker that is empty");
}

/// What self-healing would do now.
#[derive(Clone, Serialize, JsonSchema)]
struct HealingPlan {
    mode: BalancerMode,
    /// Why nothing may move now.
    pause: Option<String>,
    /// The changes, as one phrase per reason.
    summary: Vec<String>,
    /// The replicas that should move, but cannot.
    obstacles: Vec<String>,
    /// The first 1,000 moves.
    moves: Vec<Move>,
}

impl From<&Recommendation> for HealingPlan {
    fn from(recommendation: &Recommendation) -> Self {
        let moves = recommendation.plan.moves.iter().take(MAX_LISTED_MOVES).cloned().collect();
        Self {
            mode: recommendation.mode,
            pause: recommendation.pause.clone(),
            summary: recommendation.summary(),
            obstacles: recommendation.obstacles.clone(),
            moves,
        }
    }
}

async fn describe_healing(user: User, _: NoQuery) -> Result<HealingPlan> {
    Ok(HealingPlan::from(&Recommendation::read(user.admin(), user.forwarder()).await?))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Heal {}

impl Change for Heal {
    type Plan = Recommendation;
    type Output = HealingPlan;

    fn examples() -> Vec<Value> {
        vec![json!({})]
    }

    fn command(&self) -> Command {
        Command::new("cluster heal").flag("--no-wait")
    }

    fn confirmation(&self) -> Option<&str> {
        Some("heal")
    }

    fn permission(&self) -> String {
        "ALTER on the cluster, and ALTER_CONFIGS on the cluster and the topics".to_owned()
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let recommendation = Recommendation::read(user.admin(), user.admin()).await?;
        if let Some(pause) = &recommendation.pause {
            return Err(ApiError::new(Code::Conflict, format!("the cluster cannot be healed now: {pause}")));
        }

        let preview = HealingPlan::from(&recommendation);
        Ok((recommendation, preview))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        plan.replace_voter(user.admin()).await?;
        start(user, plan.moves(), true).await?;
        Ok(preview)
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct BrokerQuery {
    broker: i32,
}

async fn describe_maintenance(user: User, query: BrokerQuery) -> Result<Maintenance> {
    Ok(Maintenance::read(user.admin(), query.broker).await?)
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SetMaintenance {
    broker: i32,
    /// False to end the maintenance.
    is_active: bool,
}

impl Change for SetMaintenance {
    type Plan = MaintenanceSwitch;
    type Output = Maintenance;

    fn examples() -> Vec<Value> {
        vec![json!({ "broker": 1, "is_active": true }), json!({ "broker": 1, "is_active": false })]
    }

    fn command(&self) -> Command {
        let command = Command::new("broker maintenance").arg(self.broker).flag("--no-wait");
        if self.is_active { command } else { command.flag("--end") }
    }

    fn permission(&self) -> String {
        "ALTER_CONFIGS on the cluster".to_owned()
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let state = Maintenance::read(user.admin(), self.broker).await?;
        if self.is_active {
            state.check_start()?;
        }
        Ok((MaintenanceSwitch { state: state.clone(), is_active: self.is_active }, state))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        plan.apply(user.admin()).await?;
        Ok(preview)
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RemoveBroker {
    /// The broker's id, in decimal.
    broker: String,
}

/// The next step of a removal.
#[derive(Clone, Serialize, JsonSchema)]
struct RemovalStep {
    /// The number of moves that this step starts.
    move_count: usize,
    copy_bytes: Option<u64>,
    /// The number of moves that are already taking replicas off the broker.
    running_moves: usize,
    is_voter: bool,
    /// Whether the broker is empty, so that this step removes it.
    is_final: bool,
    warnings: Vec<String>,
}

impl Change for RemoveBroker {
    type Plan = Removal;
    type Output = RemovalStep;

    fn examples() -> Vec<Value> {
        vec![json!({ "broker": "4" })]
    }

    fn command(&self) -> Command {
        Command::new("broker remove").arg(&self.broker).flag("--no-wait")
    }

    fn confirmation(&self) -> Option<&str> {
        Some(&self.broker)
    }

    fn permission(&self) -> String {
        "ALTER on the cluster, and ALTER_CONFIGS on the cluster and the topics".to_owned()
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let missing = || ApiError::new(Code::NotFound, format!("broker {} is not in the cluster", self.broker));
        let broker = self.broker.parse().map_err(|_| missing())?;
        let removal = Removal::read(user.admin(), broker).await?.ok_or_else(missing)?;

        let step = RemovalStep {
            move_count: removal.plan.moves.len(),
            copy_bytes: removal.plan.copy_bytes(),
            running_moves: removal.running.len(),
            is_voter: removal.is_voter,
            is_final: removal.is_empty(),
            warnings: removal.warnings.clone(),
        };
        Ok((removal, step))
    }

    async fn apply(self, user: &User, removal: Approved<Self::Plan>, preview: Self::Output) -> Result<Self::Output> {
        removal.begin(user.admin()).await?;
        if removal.is_empty() {
            removal.finish(user.admin()).await?;
        } else {
            start(user, removal.moves(), removal.balancer.is_some()).await?;
        }
        Ok(preview)
    }
}

async fn start(user: &User, plan: Approved<Plan>, has_balancer: bool) -> Result<()> {
    let results = plan.apply(user.admin()).await;
    if has_balancer {
        plan.delegate(user.admin(), &results).await?;
    }
    all_succeeded(results)
}
