//! `ottla broker remove`.

use std::time::Duration;

use clap::Args;
use ottla_operations::changes::RemovalCancellation;
use ottla_operations::plan::Approved;
use ottla_operations::removal::Removal;
use ottla_operations::shell::Command;

use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::partition::{Execution, follow};
use crate::units::plural;

/// Topics that are created just as the removal begins need a second round.
const MAX_ROUNDS: usize = 10;
/// Lets all brokers apply the end of the moves before the next round reads their metadata.
const ROUND_PAUSE: Duration = Duration::from_millis(200);

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla broker remove 3 --dry-run  # exits with 12 for a static voter"]))]
pub(super) struct RemoveArgs {
    /// The id of the broker, or of a dedicated controller.
    broker: i32,
    /// End a removal that was interrupted, or undo a drain, so that the broker gets new replicas again.
    #[arg(long, conflicts_with_all = ["no_wait", "throttle"])]
    cancel: bool,
    #[command(flatten)]
    execution: Execution,
}

pub(super) async fn run(RemoveArgs { broker, cancel, execution }: RemoveArgs, cx: &Context) -> Result<()> {
    let mut admin = cx.admin().await?;
    if cancel {
        if let Some(plan) = execution.confirm.dry_run.approve(cx, RemovalCancellation(broker)) {
            plan.apply(&admin).await?;
            cx.note(format!("Broker {broker} accepts new replicas again. Moves that have started continue."));
        }
        return Ok(());
    }

    let Some(removal) = read(cx, broker).await? else {
        cx.warn(format!("broker {broker} is not in the cluster, so there is nothing to remove"));
        return Ok(());
    };

    let execution = execution.throttled_by_default(removal.balancer.as_ref().map(|it| it.throttle_bytes_per_second));
    let report = execution.report(cx, &removal.plan).await?.text(describe_steps(&removal));
    cx.print(&report.with_warnings(&removal.warnings))?;

    let noun = if removal.controller_directory.is_some() { "controller" } else { "broker" };
    let question = format!("Remove {noun} {broker} from the cluster?");
    let Some(mut removal) = execution.confirm.approve(cx, removal, &mut admin, question).await? else { return Ok(()) };

    removal.begin(&admin).await.map_err(|error| Error::from(error).context("cannot cordon the broker"))?;
    let remove = cx.command_line(&Command::new("broker remove").arg(broker));
    let resume = |error: Error| error.hint(format!("run `{remove}` again to continue"));
    for _ in 0..MAX_ROUNDS {
        if !removal.plan.moves.is_empty() {
            execution.execute(cx, &removal.moves()).await.map_err(resume)?;
        }

        if !execution.waits() && !removal.is_empty() {
            cx.note(format!("Run `{remove}` again to finish the removal."));
            return Ok(());
        }

        if !removal.running.is_empty() {
            follow(cx, &removal.running).await.map_err(resume)?;
        }
        tokio::time::sleep(ROUND_PAUSE).await;

        let Some(remaining) = read(cx, broker).await.map_err(resume)? else { return Ok(()) };
        // The user has confirmed the whole removal, however many rounds it takes.
        removal = Approved::without_review(remaining);

        if removal.is_empty() {
            let _progress = cx.progress("Removing", None);
            removal.finish(&admin).await?;
            cx.note(format!(
                "Removed {noun} {broker}. Disable its service. To add the machine again, start it with --join and an \
                 empty data directory."
            ));

            return Ok(());
        }
    }

    Err(resume(Error::new(Exit::Partial, format!("broker {broker} keeps getting new replicas"))))
}

async fn read(cx: &Context, broker: i32) -> Result<Option<Removal>> {
    let admin = cx.admin().await?;
    let _progress = cx.progress("Planning", None);
    Ok(Removal::read(&admin, broker).await?)
}

fn describe_steps(removal: &Removal) -> String {
    let mut steps = Vec::new();
    if !removal.running.is_empty() {
        steps.push(format!("waits for {} in progress", plural(removal.running.len(), "move")));
    }

    if removal.is_voter {
        steps.push(format!("removes voter {} from the quorum", removal.broker));
    }
    if removal.controller_directory.is_some() {
        steps.push(format!("stops controller {} for good", removal.broker));
    }

    if removal.is_registered {
        steps.push(format!("unregisters broker {}", removal.broker));
    }
    if steps.is_empty() { String::new() } else { format!("The command then {}.", steps.join(", and ")) }
}
