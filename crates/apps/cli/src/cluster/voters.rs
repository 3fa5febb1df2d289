//! `ottla cluster voter`.

use clap::{Args, Subcommand};
use ottla_client::admin::ControllerListener;
use ottla_operations::changes::{VoterAddition, VoterRemoval};
use ottla_operations::voters;
use serde_json::json;

use crate::confirm::{Confirm, DryRun};
use crate::context::Context;
use crate::error::Result;
use crate::help::examples;
use crate::output::Report;
use crate::units::plural;

#[derive(Debug, Args)]
pub(super) struct VoterArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Make a running controller a voter, once it has caught up.
    #[command(after_help = examples(&["ottla cluster voter add 1 --dry-run"]))]
    Add {
        /// The node id.
        node: i32,
        /// The node's controller listener. Only a controller that runs Apache Kafka needs it.
        #[arg(long, value_name = "NAME://HOST:PORT", value_parser = parse_listener)]
        listener: Option<ControllerListener>,
        #[command(flatten)]
        dry_run: DryRun,
    },
    /// Remove a voter, unless the others would have no running majority.
    ///
    /// A node that was started with --join becomes a voter again when it restarts. `ottla broker remove` prevents that.
    #[command(after_help = examples(&["ottla cluster voter remove 9 --dry-run"]))]
    Remove {
        /// The node id.
        node: i32,
        #[command(flatten)]
        confirm: Confirm,
    },
}

pub(super) async fn run(args: VoterArgs, cx: &Context) -> Result<()> {
    let mut admin = cx.admin().await?;
    let quorum = admin.describe_quorum().await?;
    let count = quorum.voters.len();
    match args.command {
        Command::Add { node, listener, dry_run } => {
            if voters::check_addition(&quorum, node)?.is_none() {
                return cx.print(&report(node, count, count).text(format!("Node {node} is already a voter.")));
            }

            cx.print(&report(node, count, count + 1))?;
            if let Some(plan) = dry_run.approve(cx, VoterAddition { node, listener }) {
                let _progress = cx.progress("Adding", None);
                plan.apply(&admin).await?;
                cx.note(format!("Added voter {node}."));
            }
        }
        Command::Remove { node, confirm } => {
            if voters::check_removal(&admin, &quorum, node).await?.is_none() {
                return cx.print(&report(node, count, count).text(format!("Node {node} is not a voter.")));
            }

            cx.print(&report(node, count, count - 1))?;
            let question = format!("Remove voter {node}?");
            if let Some(plan) = confirm.approve(cx, VoterRemoval { node, quorum }, &mut admin, question).await? {
                let _progress = cx.progress("Removing", None);
                plan.apply(&admin).await?;
                cx.note(format!("Removed voter {node}."));
            }
        }
    }

    Ok(())
}

fn report(node: i32, before: usize, after: usize) -> Report {
    let report = Report::new("VoterChange", [json!({ "node": node, "voters_before": before, "voters_after": after })]);
    if before == after {
        return report;
    }

    let failures = plural((after - 1) / 2, "failure");
    report.text(format!("The quorum will have {}, and tolerate {failures}.", plural(after, "voter")))
}

fn parse_listener(text: &str) -> Result<ControllerListener, String> {
    let parts = text.split_once("://").and_then(|(name, address)| Some((name, address.rsplit_once(':')?)));
    let listener = parts.and_then(|(name, (host, port))| {
        Some(ControllerListener {
            name: name.into(),
            host: host.trim_matches(['[', ']']).into(),
            port: port.parse().ok()?,
        })
    });
    listener.ok_or_else(|| "expected NAME://HOST:PORT, such as CONTROLLER://node-4:9093".to_owned())
}
