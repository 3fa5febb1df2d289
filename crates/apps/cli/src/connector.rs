//! `ottla connector`.

use clap::{Args, Subcommand};
use ottla_operations::changes::ConnectorAction;
use ottla_operations::connect::{Action, Connector, Worker};
use ottla_operations::plan::Approved;
use serde_json::json;

use crate::context::Context;
use crate::error::Result;
use crate::help::examples;
use crate::output::{Cell, Report, Table};

#[derive(Debug, Args)]
pub(crate) struct ConnectorArgs {
    #[command(subcommand)]
    command: Command,
    /// The URL of a Kafka Connect worker.
    #[arg(long, global = true, value_name = "URL", default_value = "http://localhost:8083")]
    #[arg(env = "OTTLA_CONNECT", hide_env_values = true)]
    connect: Worker,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the connectors and the states of their tasks.
    #[command(alias = "ls", after_help = examples(&["ottla connector list  # exits with 5 if Connect is down"]))]
    List,
    /// Pause a connector and its tasks.
    #[command(after_help = examples(&["ottla connector pause archive  # exits with 5 if Connect is down"]))]
    Pause {
        /// The connector.
        name: String,
    },
    /// Resume a paused connector.
    #[command(after_help = examples(&["ottla connector resume archive  # exits with 5 if Connect is down"]))]
    Resume {
        /// The connector.
        name: String,
    },
    /// Restart a connector and its tasks.
    #[command(after_help = examples(&["ottla connector restart archive --task 0  # exits with 5 if Connect is down"]))]
    Restart {
        /// The connector.
        name: String,
        /// Restart only this task.
        #[arg(long, value_name = "N")]
        task: Option<u32>,
    },
}

pub(crate) async fn run(args: ConnectorArgs, cx: &Context) -> Result<()> {
    let (name, action, verb) = match args.command {
        Command::List => return cx.print(&report(&args.connect.connectors(cx.timeout()).await?)),
        Command::Pause { name } => (name, Action::Pause, "pause"),
        Command::Resume { name } => (name, Action::Resume, "resume"),
        Command::Restart { name, task } => (name, Action::Restart(task), "restart"),
    };
    Approved::without_review(ConnectorAction { name: name.clone(), action }).apply(&args.connect, cx.timeout()).await?;

    let report = Report::new("ConnectorAction", [json!({ "name": name, "action": verb })]);
    cx.print(&report.text(format!("The worker has accepted the request to {verb} {name}.")))
}

fn report(connectors: &[Connector]) -> Report {
    let rows = connectors.iter().map(|connector| {
        let tasks = Cell::list(connector.tasks.iter().map(|task| &task.status.state));
        [(&connector.name).into(), (&connector.r#type).into(), (&connector.status.state).into(), tasks]
    });
    let table = Table::new(["NAME", "TYPE", "STATE", "TASKS"], rows);
    Report::new("Connector", connectors).table(table).if_empty("No connectors.")
}
