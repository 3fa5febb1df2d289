//! `ottla broker`.

mod log_dirs;
mod maintenance;
mod remove;

use clap::{Args, Subcommand};
use ottla_collections::OrdSet;
use ottla_operations::brokers::{self, BrokerCondition, BrokerSummary, Restriction};
use ottla_operations::changes::Cordon;
use ottla_operations::log_dirs::ALL_LOG_DIRS;
use ottla_operations::plan::Approved;
use ottla_operations::reassign::Plan;

use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::outcome::abbreviate;
use crate::output::{Cell, Report, Table};
use crate::partition::{Execution, read_layout};
use crate::units::plural;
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
    /// Take a broker out of leadership and wait until it is safe to stop, or end that state.
    ///
    /// No data moves. The state survives restarts, and self-healing does not replace a broker in maintenance.
    Maintenance(maintenance::MaintenanceArgs),
    /// Remove a running or a dead broker from the cluster.
    ///
    /// The command keeps new replicas off the broker, moves its replicas away, removes its voter and unregisters it. It
    /// can be interrupted and repeated. The moves are throttled by ottla.balancer.throttle.bytes.per.second.
    Remove(remove::RemoveArgs),
    /// Move every replica off brokers that stay in the cluster.
    ///
    /// The replicas go to the least loaded brokers, in different racks if possible. The drained brokers may be down.
    /// Those that are running are cordoned, until `ottla broker remove ID --cancel`.
    Drain(DrainArgs),
    /// Cordon a log directory, and move its replicas to the broker's other directories.
    EmptyDir(log_dirs::EmptyArgs),
    /// Move a broker's replicas of a topic to another of its log directories.
    MoveDir(log_dirs::MoveArgs),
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
        Command::Maintenance(args) => maintenance::run(args, cx).await,
        Command::Remove(args) => Box::pin(remove::run(args, cx)).await,
        Command::Drain(args) => drain(args, cx).await,
        Command::EmptyDir(args) => log_dirs::empty(args, cx).await,
        Command::MoveDir(args) => log_dirs::move_replicas(args, cx).await,
    }
}

async fn drain(DrainArgs { brokers, execution }: DrainArgs, cx: &Context) -> Result<()> {
    let plan = read_layout(cx, None).await?.plan_drain(&brokers)?;
    let report = execution.report(cx, &plan).await?;
    cx.print(&if plan.moves.is_empty() { report.text("There are no replicas to move.") } else { report })?;

    let question = format!("Cordon the brokers, and reassign {}?", plural(plan.moves.len(), "partition"));
    let mut admin = cx.admin().await?;
    let approved = if plan.moves.is_empty() {
        (!execution.is_dry_run()).then(|| Approved::without_review(plan))
    } else {
        execution.confirm.approve(cx, plan, &mut admin, question).await?
    };
    let Some(plan) = approved else { return Ok(()) };

    for broker in admin.brokers().await?.iter().map(|it| it.id.get()).filter(|id| brokers.contains(id)) {
        let cordon = Approved::without_review(Cordon { broker, path: ALL_LOG_DIRS.to_owned() });
        if let Err(error) = cordon.apply(&admin).await {
            cx.warn(format!("cannot cordon broker {broker}, so it can get new replicas: {error}"));
        }
    }

    if !plan.moves.is_empty() {
        execution.execute(cx, &plan).await?;
    }

    check_no_new_replicas(cx, &brokers, &plan).await
}

/// Fails if the brokers have replicas that `plan` does not cover. Otherwise, a script that trusts the exit code could
/// remove brokers that still host replicas.
async fn check_no_new_replicas(cx: &Context, brokers: &[i32], plan: &Plan) -> Result<()> {
    let planned: OrdSet<_> = plan.moves.iter().map(|it| (&it.topic, it.partition)).collect();
    let mut new = Vec::new();
    for topic in cx.admin().await?.metadata_with_hidden_topics().await?.topics {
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
    let (admin, forwarder) = cx.responsive_admins().await?;
    let mut brokers = brokers::list(&admin, &admin.metadata_with_hidden_topics().await?).await;
    brokers::add_statuses(&mut brokers.items, &forwarder).await;

    let header = ["BROKER", "ADDRESS", "RACK", "STATE", "LEADERS", "REPLICAS", "SIZE", "FREE"];
    let table = Table::new(header, brokers.items.iter().map(row));
    Ok(Report::new("Broker", &brokers.items).table(table).with_warnings(&brokers.warnings))
}

fn row(broker: &BrokerSummary) -> [Cell; 8] {
    let name = Cell::from(broker.state.name());
    let state = match broker.state {
        BrokerCondition::Up if broker.offline_log_dirs.is_empty() => name.good(),
        BrokerCondition::Up => Cell::from("log_dir_failed").warn(),
        BrokerCondition::Suspect => name.warn(),
        BrokerCondition::Full | BrokerCondition::Stalled | BrokerCondition::Unreachable | BrokerCondition::Down => {
            name.bad()
        }
    };

    let state = match broker.restriction {
        None => state,
        Some(Restriction::Cordoned) => state.annotated("cordoned"),
        Some(Restriction::Maintenance) => state.annotated("maintenance"),
        Some(Restriction::Removing) => state.annotated("removing"),
    };

    // The metadata names an unreachable broker as the leader until a controller fences it.
    let [mut leaders, replicas] = [broker.leaders, broker.replicas].map(Cell::count);
    if broker.state == BrokerCondition::Unreachable {
        leaders = leaders.annotated("last known");
    }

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
