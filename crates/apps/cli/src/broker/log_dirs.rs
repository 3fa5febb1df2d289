//! `ottla broker empty-dir` and `move-dir`.

use std::time::Duration;

use clap::Args;
use ottla_client::admin::LogDir;
use ottla_client::{Admin, TopicPartition};
use ottla_config::broker;
use ottla_operations::changes::{Cordon, DirMoves};
use ottla_operations::log_dirs::{self, DirMove};
use ottla_operations::plan::Approved;
use ottla_operations::shell::Command;

use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::outcome::abbreviate;
use crate::output::{Cell, Report, Table};
use crate::partition::parse_rate;
use crate::units::{format_bytes, plural};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla broker empty-dir 1 /disk1/ottla --dry-run  # exits with 3 if there is none"]))]
pub(super) struct EmptyArgs {
    /// The id of the broker.
    broker: i32,
    /// The directory, as in the broker's log.dirs.
    path: String,
    #[command(flatten)]
    options: Options,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla broker move-dir 1 orders --partition 0 --to /disk2/ottla --dry-run  # exits with 3 if there is none",
]))]
pub(super) struct MoveArgs {
    /// The id of the broker.
    broker: i32,
    /// The topic.
    topic: String,
    /// The partitions to move [default: all that the broker has].
    #[arg(short, long = "partition", value_name = "N,...", value_delimiter = ',')]
    partitions: Vec<i32>,
    /// The target directory, as in the broker's log.dirs.
    #[arg(long, value_name = "PATH")]
    to: String,
    #[command(flatten)]
    options: Options,
}

#[derive(Debug, Clone, Copy, Args)]
struct Options {
    /// Limit the copying to this many bytes per second, such as 50MiB, until the moves are complete.
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    throttle: Option<u64>,
    #[command(flatten)]
    confirm: Confirm,
}

pub(super) async fn empty(EmptyArgs { broker, path, options }: EmptyArgs, cx: &Context) -> Result<()> {
    let admin = cx.admin().await?;
    let dirs = log_dirs::read(&admin, broker).await?;
    let source = log_dirs::find(&dirs, &path)?;
    let moves = log_dirs::plan(&dirs, source, None, |_| true)?;
    let question = format!("Cordon {path}, and move {}?", plural(moves.len(), "replica"));
    let Some(mut plan) = options.approve(cx, DirMoves { broker, moves }, question).await? else { return Ok(()) };

    let cordoned = Approved::without_review(Cordon { broker, path: source.path.clone() }).apply(&admin).await;
    cordoned.map_err(|error| Error::from(error).context(format!("cannot cordon {path}")))?;

    // A replica can be created in the directory until the broker has applied the cordon.
    loop {
        options.execute(cx, &admin, &plan).await?;
        let dirs = log_dirs::read(&admin, broker).await?;
        let source = log_dirs::find(&dirs, &path)?;
        let moves = log_dirs::plan(&dirs, source, None, |_| true)?;
        plan = Approved::without_review(DirMoves { broker, moves });

        if plan.moves.is_empty() && source.is_cordoned {
            break;
        }

        tokio::time::sleep(POLL_INTERVAL).await;
    }

    cx.note(format!("{path} has no partitions, and stays cordoned. It may still hold the metadata log."));
    cx.note_undo(&Command::new("config unset").option("--broker", broker).arg(broker::CORDONED_LOG_DIRS.name));
    Ok(())
}

pub(super) async fn move_replicas(args: MoveArgs, cx: &Context) -> Result<()> {
    let MoveArgs { broker, topic, partitions, to, options } = args;
    let admin = cx.admin().await?;
    let dirs = log_dirs::read(&admin, broker).await?;
    let target = log_dirs::find(&dirs, &to)?;

    let is_selected = |replica: &TopicPartition| {
        *replica.topic == *topic && (partitions.is_empty() || partitions.contains(&replica.partition.get()))
    };
    if !dirs.iter().flat_map(|it| it.replica_bytes.keys()).any(is_selected) {
        return Err(Error::new(Exit::NotFound, format!("broker {broker} has no such replica of topic \"{topic}\"")));
    }

    let mut moves = Vec::new();
    for source in dirs.iter().filter(|it| it.path != target.path) {
        moves.extend(log_dirs::plan(&dirs, source, Some(target), is_selected)?);
    }

    let question = format!("Move {} to {to}?", plural(moves.len(), "replica"));
    if let Some(plan) = options.approve(cx, DirMoves { broker, moves }, question).await? {
        options.execute(cx, &admin, &plan).await?;
    }

    Ok(())
}

impl Options {
    async fn approve(self, cx: &Context, plan: DirMoves, question: String) -> Result<Option<Approved<DirMoves>>> {
        let moves = &plan.moves;
        let rows = moves
            .iter()
            .map(|it| [(&it.topic).into(), it.partition.into(), (&it.to).into(), Cell::bytes(it.size_bytes)]);
        let table = Table::new(["TOPIC", "PARTITION", "TO", "SIZE"], rows);
        cx.print(&Report::new("LogDirMove", moves).table(table).if_empty("There are no replicas to move."))?;
        self.confirm.approve(cx, plan, &mut cx.admin().await?, question).await
    }

    async fn execute(self, cx: &Context, admin: &Admin, plan: &Approved<DirMoves>) -> Result<()> {
        if plan.moves.is_empty() {
            return Ok(());
        }

        if self.throttle.is_some() {
            plan.throttle(admin, self.throttle).await?;
        }
        plan.apply(admin).await?;

        let interrupt = cx.catch_interrupt("the moves continue");
        let result = tokio::select! {
            result = follow(cx, admin, plan.broker, &plan.moves) => result,
            signal = interrupt.wait() => {
                cx.note("The moves continue. Run the command again to wait for them.");
                return Err(signal.into());
            }
        };

        if self.throttle.is_some() {
            plan.throttle(admin, None).await?;
        }

        result
    }
}

async fn follow(cx: &Context, admin: &Admin, broker: i32, moves: &[DirMove]) -> Result<()> {
    let total_bytes = moves.iter().map(|it| it.size_bytes).fold(0, u64::saturating_add);
    let bar = cx.progress("Moving", Some(total_bytes));
    loop {
        let dirs = log_dirs::read(admin, broker).await?;
        let mut copied_bytes = 0;

        let mut running = 0;
        let mut failed = Vec::new();
        for dir_move in moves {
            // While it is copied, a replica is listed in both directories.
            let name = dir_move.topic_partition();
            let size_in = |dir: &LogDir| dir.replica_bytes.get(&name).copied();
            let copy_bytes = dirs.iter().filter(|dir| dir.path == dir_move.to).find_map(size_in);
            let is_elsewhere = dirs.iter().any(|dir| dir.path != dir_move.to && size_in(dir).is_some());

            copied_bytes += copy_bytes.unwrap_or(0).min(dir_move.size_bytes);
            running += usize::from(is_elsewhere && copy_bytes.is_some());
            if is_elsewhere && copy_bytes.is_none() {
                failed.push(name);
            }
        }

        if running == 0 && failed.is_empty() {
            cx.note(format!("Moved {}.", plural(moves.len(), "replica")));
            return Ok(());
        } else if running == 0 {
            let error = Error::new(Exit::Partial, format!("broker {broker} has not moved {}", abbreviate(&failed)));
            return Err(error.hint("look for `replica.move.failed` in its log, and run the command again"));
        }

        bar.set_position(copied_bytes);
        bar.set_message(format!("{} of {}", format_bytes(copied_bytes), format_bytes(total_bytes)));
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
