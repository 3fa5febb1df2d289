//! `ottla partition`.

mod elect;
mod execution;
pub(crate) mod throttle;

use clap::{Args, Subcommand};
use ottla_client::TopicPartition;
use ottla_collections::OrdSet;
use ottla_operations::changes::MoveCancellation;
use ottla_operations::reassign::{Layout, Move, MoveStatus, Plan, PlanError};
use ottla_operations::shell;

use self::execution::moves_table;
pub(crate) use self::execution::{Execution, follow};
use self::throttle::format_rate;
pub(crate) use self::throttle::parse_rate;
use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::help::examples;
use crate::outcome::{abbreviate, all_succeeded};
use crate::output::{Cell, Report, Table};
use crate::topic;
use crate::units::plural;
use crate::watch::Watch;

const NO_MOVES: &str = "No partitions are moving.";

#[derive(Debug, Args)]
pub(crate) struct PartitionArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Move partitions to other brokers, or change their replication factor.
    Move(MoveArgs),
    /// Add replicas to the partitions that have too few.
    Replicate(ReplicateArgs),
    /// Even out the data and the leaders of the brokers.
    ///
    /// The plan spreads each partition over the racks. It evens out the bytes of large partitions to within a tenth,
    /// and the number of small ones. Where it has a choice, it also evens out the write rates.
    Balance(BalanceArgs),
    /// Hand leadership back to the preferred replicas, or force an election in offline partitions.
    Elect(elect::ElectArgs),
    /// Show the moves that are in progress.
    Status(StatusArgs),
    /// Change the throttle of the moves that are in progress, or remove throttles.
    ///
    /// A rate applies to all throttled moves on the brokers of the selected moves. `off` also removes the throttles
    /// that ended moves have left behind, and any others that list single replicas.
    Throttle(throttle::ThrottleArgs),
    /// Cancel the moves that are in progress, and remove their throttles.
    Cancel(CancelArgs),
}

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla partition move orders --partition 0 --to 3,1,2 --yes",
    "ottla partition move orders --partition 1,2 --to 2,3 --throttle 50MiB --dry-run",
]))]
struct MoveArgs {
    /// The topic.
    topic: String,
    /// The partitions to move.
    #[arg(short, long = "partition", value_name = "N,...", value_delimiter = ',', required = true)]
    partitions: Vec<i32>,
    /// The brokers for the replicas. The first one becomes the leader.
    #[arg(long, value_name = "BROKER,...", value_delimiter = ',', required = true)]
    to: Vec<i32>,
    #[command(flatten)]
    execution: Execution,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla partition balance --dry-run",
    "ottla partition balance --topic orders --yes",
]))]
struct BalanceArgs {
    /// Balance only this topic; may be repeated [default: all topics].
    #[arg(short, long = "topic", value_name = "TOPIC")]
    topics: Vec<String>,
    #[command(flatten)]
    execution: Execution,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla partition replicate --topic orders --dry-run"]))]
struct ReplicateArgs {
    /// Add replicas only to this topic; may be repeated [default: all topics].
    #[arg(short, long = "topic", value_name = "TOPIC")]
    topics: Vec<String>,
    /// The number of replicas that each partition should have at least.
    #[arg(short, long, value_name = "N", default_value_t = 3)]
    replication_factor: u16,
    #[command(flatten)]
    execution: Execution,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla partition status", "ottla partition status --wait"]))]
struct StatusArgs {
    /// Show their progress until they are complete, even if that takes longer than --timeout. Then remove their
    /// throttles.
    #[arg(long, conflicts_with = "watch")]
    wait: bool,
    #[command(flatten)]
    watch: Watch,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla partition cancel --topic orders --yes"]))]
struct CancelArgs {
    /// Cancel only the moves of this topic; may be repeated [default: all topics].
    #[arg(short, long = "topic", value_name = "TOPIC")]
    topics: Vec<String>,
    #[command(flatten)]
    confirm: Confirm,
}

pub(crate) async fn run(args: PartitionArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::Move(args) => {
            let partitions = topic::select(&topic::find_with_hidden(cx, &args.topic).await?, &args.partitions)?;
            let plan = read_layout(cx, Some(partitions)).await?.plan_move(&args.to)?;

            // Omit the brokers' loads, which would mislead because they count only the selected partitions.
            let plan = Plan { brokers: Vec::new(), ..plan };
            let undo = undo_command(&plan.moves);
            args.execution.run(cx, plan, "The partitions already have these replicas.").await?;

            if !args.execution.is_dry_run()
                && let Some(command) = undo
            {
                cx.note_undo(&command);
            }

            Ok(())
        }
        Command::Replicate(args) => {
            let layout = read_layout(cx, partitions_of(cx, &args.topics).await?).await?;
            let plan = layout.plan_replication(args.replication_factor.into())?;
            args.execution.run(cx, plan, "The partitions already have enough replicas.").await
        }
        Command::Balance(args) => {
            let plan = read_layout(cx, partitions_of(cx, &args.topics).await?).await?.plan_balance()?;
            args.execution.run(cx, plan, "The replicas and the preferred leaders are already balanced.").await
        }
        Command::Elect(args) => elect::run(args, cx).await,
        Command::Status(args) => status(args, cx).await,
        Command::Throttle(args) => throttle::run(args, cx).await,
        Command::Cancel(args) => cancel(args, cx).await,
    }
}

/// Returns the command that reverses the moves of one topic. Returns `None` unless all partitions had the same replicas
/// before the move.
fn undo_command(moves: &[Move]) -> Option<shell::Command> {
    let first = moves.first().filter(|first| moves.iter().all(|it| it.from == first.from))?;
    let partitions = moves.iter().map(|it| it.partition.to_string()).collect::<Vec<_>>().join(",");
    let replicas = first.from.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
    Some(
        shell::Command::new("partition move")
            .arg(&first.topic)
            .option("--partition", partitions)
            .option("--to", replicas),
    )
}

async fn status(args: StatusArgs, cx: &Context) -> Result<()> {
    if !args.wait {
        let query = async || {
            let (admin, forwarder) = cx.responsive_admins().await?;
            let moves = Move::list(&forwarder).await.map_err(|error| Error::of_controller(&forwarder, error))?;
            Ok(status_report(&MoveStatus::read(&admin, moves).await))
        };
        return args.watch.run(cx, query).await;
    }

    let admin = cx.admin().await?;
    let statuses = MoveStatus::read(&admin, Move::list(&admin).await?).await;
    cx.print(&status_report(&statuses))?;
    let moves = Vec::from_iter(statuses.into_iter().map(|status| status.running));
    if moves.is_empty() { Ok(()) } else { follow(cx, &moves).await }
}

fn status_report(statuses: &[MoveStatus]) -> Report {
    let rows = statuses.iter().map(|MoveStatus { running, copied_bytes, .. }| {
        let [from, to] = [&running.from, &running.to].map(Cell::list);
        let size_bytes = if running.copies_data() { running.size_bytes } else { None };
        let [copied, size, rate] =
            [*copied_bytes, size_bytes, running.throttle_bytes_per_second].map(|it| Cell::from(it.map(Cell::bytes)));
        let reason = running.reason.as_ref().into();
        [(*running.topic).into(), running.partition.into(), from, to, copied, size, rate, reason]
    });
    let table = Table::new(["TOPIC", "PARTITION", "FROM", "TO", "COPIED", "SIZE", "THROTTLE/S", "REASON"], rows);

    let mut warnings = Vec::new();
    let outpaced = Vec::from_iter(statuses.iter().filter(|status| status.is_outpaced()));
    if let Some(needed) = outpaced.iter().map(|status| status.needed_bytes_per_second).max() {
        let partitions = abbreviate(&Vec::from_iter(outpaced.iter().map(|status| status.running.topic_partition())));
        warnings.push(format!("moving {partitions} cannot finish unless the throttle exceeds {}", format_rate(needed)));
    }
    Report::new("Move", statuses).table(table).with_warnings(warnings).if_empty(NO_MOVES)
}

fn moves_report(moves: &[Move]) -> Report {
    Report::new("Move", moves).table(moves_table(moves)).if_empty(NO_MOVES)
}

async fn cancel(args: CancelArgs, cx: &Context) -> Result<()> {
    let mut admin = cx.admin().await?;
    let moves = running_moves(cx, &args.topics).await?;
    cx.print(&moves_report(&moves))?;

    let count = plural(moves.len(), "move");
    let question = format!("Cancel {count}, and discard what has been copied?");
    if !moves.is_empty()
        && let Some(plan) = args.confirm.approve(cx, MoveCancellation(moves.clone()), &mut admin, question).await?
    {
        let results = plan.apply(&admin).await;
        throttle::remove_ended(cx, &moves).await;
        all_succeeded("cancel", "move", results)?;
        cx.note(format!("Cancelled {count}."));
    }

    Ok(())
}

/// Returns the running moves of the topics that the user named, or of all topics if there are no names.
async fn running_moves(cx: &Context, topics: &[String]) -> Result<Vec<Move>> {
    let admin = cx.admin().await?;
    let selected = partitions_of(cx, topics).await?;
    let mut moves = Move::list_running(&admin, &admin).await?;
    moves.retain(|planned| selected.is_none() || topics.iter().any(|topic| **topic == *planned.topic));
    Ok(moves)
}

/// Returns the partitions of the topics that the user named, or `None` if there are no names.
async fn partitions_of(cx: &Context, topics: &[String]) -> Result<Option<Vec<TopicPartition>>> {
    if topics.is_empty() {
        return Ok(None);
    }

    let mut partitions = Vec::new();
    for name in OrdSet::from_iter(topics) {
        partitions.extend(topic::find_with_hidden(cx, name).await?.topic_partitions());
    }
    Ok(Some(partitions))
}

/// Reads the layout of `partitions`, or of all partitions if it is `None`. Fails if any of them is being reassigned.
pub(crate) async fn read_layout(cx: &Context, partitions: Option<Vec<TopicPartition>>) -> Result<Layout> {
    let admin = cx.admin().await?;
    let _progress = cx.progress("Planning", None);
    Ok(Layout::read(&admin, &admin, partitions).await?)
}

impl From<PlanError> for Error {
    fn from(error: PlanError) -> Self {
        ottla_operations::failure::Error::from(error).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_moves_from_the_same_replicas_have_an_undo_command() {
        let moved = |partition, from| Move { topic: "t".into(), partition, from, to: vec![3], ..Move::default() };
        let command = undo_command(&[moved(0, vec![2, 1]), moved(4, vec![2, 1])]);
        assert_eq!(
            command.map(|it| it.to_string()).as_deref(),
            Some("ottla partition move t --partition 0,4 --to 2,1")
        );
        assert_eq!(undo_command(&[moved(0, vec![2, 1]), moved(4, vec![1, 2])]), None);
        assert_eq!(undo_command(&[]), None);
    }
}
