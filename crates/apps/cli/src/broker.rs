//! `ottla broker`.

use std::collections::BTreeSet;

use clap::{Args, Subcommand};
use ottla_operations::brokers::{self, BrokerState, BrokerSummary};
use ottla_operations::reassign::Plan;

use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::outcome::abbreviate;
use crate::output::{Cell, Report, Table};
use crate::partition::{Execution, read_layout};
use crate::watch::Watch;

#[derive(Debug, Args)]
pub(crate) struct BrokerArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the brokers and their load.
    #[command(alias = "ls", after_help = examples(&["ottla broker list", "ottla broker list --watch"]))]
    List(Watch),
    /// Move every replica off brokers, so that they can be removed.
    ///
    /// The replicas go to the least loaded brokers, in different racks if possible. The drained brokers may be down. If
    /// they keep running, new topics can place replicas on them again.
    Drain(DrainArgs),
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla broker drain 3 --dry-run  # exits with 8 if too few brokers would be left"]))]
struct DrainArgs {
    /// The ids of the brokers.
    #[arg(required = true, value_name = "BROKER")]
    brokers: Vec<i32>,
    #[command(flatten)]
    execution: Execution,
}

pub(crate) async fn run(args: BrokerArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::List(watch) => watch.run(cx, async || list(cx).await).await,
        Command::Drain(args) => {
            let plan = read_layout(cx, None).await?.plan_drain(&args.brokers)?;
            args.execution.run(cx, &plan, "There are no replicas to move.").await?;
            if args.execution.is_dry_run() { Ok(()) } else { check_no_new_replicas(cx, &args.brokers, &plan).await }
        }
    }
}

/// Fails if the brokers have replicas that `plan` does not cover. Otherwise, a script that trusts the exit code could
/// remove brokers that still host replicas.
async fn check_no_new_replicas(cx: &Context, brokers: &[i32], plan: &Plan) -> Result<()> {
    let planned: BTreeSet<_> = plan.moves.iter().map(|it| (&it.topic, it.partition)).collect();
    let mut new = Vec::new();
    for topic in cx.admin().await?.metadata().await?.topics {
        let hosted = topic.partitions.iter().filter(|it| it.replicas.iter().any(|id| brokers.contains(&id.get())));
        let unplanned = hosted.map(|it| it.id.get()).filter(|index| !planned.contains(&(&topic.name, *index)));
        new.extend(unplanned.map(|index| format!("{}-{index}", topic.name)));
    }
    if new.is_empty() {
        return Ok(());
    }
    Err(Error::new(Exit::Partial, format!("the brokers still have replicas of {}", abbreviate(&new)))
        .why("these replicas were created during the drain")
        .hint("run the command again"))
}

async fn list(cx: &Context) -> Result<Report> {
    let admin = cx.responsive_admin().await?;
    let brokers = brokers::list(&admin, &admin.metadata().await?).await;
    let header = ["BROKER", "ADDRESS", "RACK", "STATE", "LEADERS", "REPLICAS", "SIZE", "FREE"];
    let table = Table::new(header, brokers.items.iter().map(row));
    Ok(Report::new("Broker", &brokers.items).table(table).with_warnings(&brokers.warnings))
}

fn row(broker: &BrokerSummary) -> [Cell; 8] {
    let state = match broker.state {
        BrokerState::Up if broker.offline_log_dirs.is_empty() => Cell::from("up").good(),
        BrokerState::Up => Cell::from("log_dir_failed").warn(),
        BrokerState::Unreachable => Cell::from("unreachable").bad(),
        BrokerState::Down => Cell::from("down").bad(),
    };
    let [leaders, replicas] = [broker.leaders, broker.replicas].map(Cell::count);
    let [size, free] = [broker.size_bytes, broker.free_bytes].map(|bytes| bytes.map(Cell::bytes).into());
    [
        broker.id.into(),
        broker.address.as_ref().into(),
        broker.rack.as_ref().into(),
        state,
        leaders,
        replicas,
        size,
        free,
    ]
}
