//! The connectors of the configured Kafka Connect worker.
//!
//! A worker knows neither the cluster's users nor its ACLs, so the console requires permissions on the cluster. The
//! console never reads a connector's config, which often contains passwords.

use ottla_access::acl::Operation;
use ottla_operations::changes::ConnectorAction;
use ottla_operations::connect::{Action, Connector, Worker};
use ottla_operations::plan::Approved;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::session::CALL_TIMEOUT;
use super::{ApiError, Change, Code, Command, List, NoQuery, Result, Routes, User};

pub(super) fn routes(routes: &mut Routes) {
    routes.get("connectors", "Lists the connectors and their tasks", list);
    routes.change::<Control>("connectors/control", "Pauses, resumes or restarts a connector");
}

async fn list(user: User, _: NoQuery) -> Result<List<Connector>> {
    user.require_on_cluster(Operation::Describe)?;
    let mut list = List::from_iter(worker(&user)?.connectors(CALL_TIMEOUT).await?);
    // A stack trace can quote records from any topic. Showing it to a user with ALTER on the cluster is safe, because
    // that user could grant themselves access to every topic.
    if user.require_records().is_err() || !user.may_on_cluster(Operation::Alter) {
        let statuses = list
            .items
            .iter_mut()
            .flat_map(|it| it.tasks.iter_mut().map(|task| &mut task.status).chain([&mut it.status]));
        if statuses.filter_map(|status| status.trace.take()).count() > 0 {
            list.warnings.push("stack traces need access to records and ALTER on the cluster".to_owned());
        }
    }

    Ok(list)
}

fn worker(user: &User) -> Result<&Worker> {
    let hint = if user.node().is_some() { "set ottla.console.connect.url" } else { "pass --connect URL" };
    let missing = || ApiError::new(Code::Unsupported, "no Kafka Connect worker is configured").hint(hint);
    user.api.settings.connect.as_ref().ok_or_else(missing)?.as_ref().map_err(|why| ApiError::new(Code::Failed, why))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Control {
    name: String,
    action: Verb,
    /// Restarts only this task, instead of the connector and all its tasks.
    task: Option<u32>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Verb {
    Pause,
    Resume,
    Restart,
}

impl Change for Control {
    type Plan = ConnectorAction;
    type Output = ();

    fn examples() -> Vec<Value> {
        let example = |(action, task)| json!({ "name": "archive", "action": action, "task": task });
        [("pause", None), ("resume", None), ("restart", Some(0))].map(example).into()
    }

    fn command(&self) -> Command {
        let verb = match self.action {
            Verb::Pause => "connector pause",
            Verb::Resume => "connector resume",
            Verb::Restart => "connector restart",
        };
        Command::new(verb).arg(&self.name).options("--task", self.task)
    }

    fn command_line(&self, user: &User) -> String {
        self.command().options("--connect", worker(user)).render("")
    }

    fn permission(&self) -> String {
        "the permission of the Connect worker".to_owned()
    }

    fn authorize(&self, user: &User) -> Result<()> {
        user.require_on_cluster(Operation::Alter)
    }

    async fn plan(&self, user: &User) -> Result<(Self::Plan, Self::Output)> {
        let action = match (self.action, self.task) {
            (Verb::Restart, task) => Action::Restart(task),
            (Verb::Pause, None) => Action::Pause,
            (Verb::Resume, None) => Action::Resume,
            (Verb::Pause | Verb::Resume, Some(_)) => return Err(ApiError::invalid("a task can only be restarted")),
        };

        worker(user)?;
        Ok((ConnectorAction { name: self.name.clone(), action }, ()))
    }

    async fn apply(self, user: &User, plan: Approved<Self::Plan>, (): Self::Output) -> Result<Self::Output> {
        Ok(plan.apply(worker(user)?, CALL_TIMEOUT).await?)
    }
}
