//! `ottla mirror`. The logic is in `ottla-mirror` (ADR 0042).

mod describe;
mod driver;
mod move_group;
mod promote;
mod schemas;
mod source;
mod start;
mod status;
mod verify;

use clap::{Args, Subcommand};
use ottla_operations::changes::MirrorDeletion;
use ottla_operations::text::{abbreviate, plural};
use serde_json::json;

use self::driver::{Driver, parse_name};
use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::Result;
use crate::help::examples;
use crate::output::Report;

#[derive(Debug, Args)]
pub(crate) struct MirrorArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Copy topics, group offsets and schemas from another cluster, and keep following it.
    ///
    /// Records keep their offsets. Clients cannot write to the copies until `ottla mirror promote`, which also ends this
    /// command. After an interruption, run it again. The flags replace those of earlier runs.
    #[command(after_help = examples(&[
        "ottla mirror run shop --source-profile old --dry-run",
        "ottla mirror run shop --source-profile old --topic 'order*' --throttle 50MiB  # until Ctrl-C",
    ]))]
    Run(start::RunArgs),
    /// Show the progress and the problems of a mirror, or list all mirrors.
    ///
    /// With a name, the command exits with 10 if the mirror has stopped or has a problem.
    #[command(alias = "list", after_help = examples(&["ottla mirror status", "ottla mirror status shop"]))]
    Status(status::StatusArgs),
    /// Compare the copies with the source, record by record.
    ///
    /// If the mirror copies schemas, this also compares them, and looks up the schema ids of the records. The mirror
    /// can keep running. After a promotion, this checks only that the source has received nothing since. The command
    /// exits with 10 if it finds a difference.
    #[command(after_help = examples(&["ottla mirror verify shop --source-profile old"]))]
    Verify(verify::VerifyArgs),
    /// Move a stopped consumer group to the readable copies, or back to the source.
    ///
    /// The group continues at exactly its committed offsets, while the producers keep writing to the source. The mirror
    /// must run with --readable.
    #[command(after_help = examples(&[
        "ottla mirror move shop billing --source-profile old",
        "ottla mirror move shop billing --source-profile old --back",
    ]))]
    Move(move_group::MoveArgs),
    /// End a mirror, and let clients write to its topics.
    ///
    /// Stop the applications that still use the source first. The command checks that the source is quiet, and copies the rest. If a check fails,
    /// it exits with 10 and the mirror continues.
    #[command(after_help = examples(&[
        "ottla mirror promote shop --source-profile old",
        "ottla mirror promote shop --force --yes  # if the source is lost",
    ]))]
    Promote(promote::PromoteArgs),
    /// Delete a mirror and its hidden topics. Promoted topics and the source stay as they are.
    #[command(after_help = examples(&["ottla mirror delete shop --dry-run"]))]
    Delete {
        /// The name of the mirror.
        #[arg(value_parser = parse_name)]
        name: String,
        #[command(flatten)]
        confirm: Confirm,
    },
}

pub(crate) async fn run(args: MirrorArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::Run(args) => Box::pin(start::run(args, cx)).await,
        Command::Status(args) => Box::pin(status::run(args, cx)).await,
        Command::Verify(args) => Box::pin(verify::run(args, cx)).await,
        Command::Move(args) => Box::pin(move_group::run(args, cx)).await,
        Command::Promote(args) => Box::pin(promote::run(args, cx)).await,
        Command::Delete { name, confirm } => Box::pin(delete(&name, confirm, cx)).await,
    }
}

async fn delete(name: &str, confirm: Confirm, cx: &Context) -> Result<()> {
    let driver = Driver::connect(cx, None).await?;
    let plan = MirrorDeletion::plan(&driver, name).await?;
    let topics = plan.topics.clone();
    let copies = if topics.is_empty() {
        "but no topics".to_owned()
    } else {
        format!("with {}: {}", plural(topics.len(), "copied topic"), abbreviate(&topics))
    };

    cx.note(format!("This deletes the mirror {name}, {copies}."));
    let plan_again = async { Ok(MirrorDeletion::plan(&driver, name).await?) };
    let approved = confirm.approve_against(cx, plan, plan_again, format!("Delete the mirror {name}?")).await?;
    let Some(plan) = approved else { return Ok(()) };

    plan.apply(&driver).await?;
    let report = Report::new("DeletedMirror", [json!({ "name": name, "topics": topics })]);
    cx.print(&report.text(format!("Deleted the mirror {name}.")))
}
