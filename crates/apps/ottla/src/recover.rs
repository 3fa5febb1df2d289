//! `ottla recover`: makes a surviving node the only voter of a quorum that has lost its majority (ADR 0041).

use std::io::{self, Write as _, stdout};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::anyhow;
use clap::Args;
use ottla_cli::format_time;
use ottla_config::broker;
use ottla_engine::quorum_recovery::Plan;
use ottla_operations::access::access_review;
use ottla_operations::text::{abbreviate, plural};
use ottla_protocol::ids::NodeId;
use ottla_server::config::{NodeConfig, Origin, resolve};
use ottla_server::quorum_recovery::Recovery;

use crate::store::{self, Reported};
use crate::{secure, settings};

/// Run it once, on the machine of one surviving node, after you have stopped that node. Leave all other nodes running.
/// The node becomes the only voter. When you start it again, the other controllers join it, as do the lost ones on
/// empty data directories.
///
/// Changes to the metadata that only the lost voters had are undone. The command refuses if the quorum is alive, or if
/// a running node has more recent metadata. If it is interrupted, run it again.
///
/// Exit codes: 0 recovered, or nothing to do; 1 refused or failed; 2 invalid usage; 11 not confirmed.
#[derive(Debug, Args)]
#[command(after_help = "Examples:
  ottla recover --data /var/lib/ottla --lost 2,3 --dry-run  # exits with 1 if the quorum is alive")]
pub(crate) struct RecoverArgs {
    /// The node's data directory [default: ./ottla-data].
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// The nodes that are lost for good, or have lost their disks. It must include every voter that does not respond.
    #[arg(long, value_name = "ID", value_delimiter = ',', value_parser = clap::value_parser!(i32).range(0..))]
    lost: Vec<i32>,
    /// The node's server.properties file, for the connections to the other nodes.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Set one property; may be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    settings: Vec<String>,
    /// The --secure-dir of a node that runs with --secure [default: "security" in the data directory].
    #[arg(long, value_name = "DIR")]
    secure_dir: Option<PathBuf>,
    /// Show what would be lost, and change nothing. The node may be running.
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation.
    #[arg(short, long)]
    yes: bool,
}

impl RecoverArgs {
    /// Returns the settings that locate the node's files, and secure its connections.
    fn node_config(&self) -> anyhow::Result<NodeConfig> {
        let invalid = |errors: Vec<String>| anyhow!(errors.join("; "));
        let mut sources =
            settings::sources(self.config.as_ref(), &self.settings, self.data.as_ref()).map_err(invalid)?;

        // The controllers' addresses come from the metadata log. A node usually gets these settings from --join, and
        // without any it would not be configured to connect to a controller.
        sources.take(broker::CONTROLLER_QUORUM_VOTERS.name);
        sources.put(broker::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS.name, "localhost:9093", Origin::Flag("ottla recover"));

        let node = settings::resolve_for_tool(&sources).map_err(invalid)?;
        secure::add_existing(&node, self.secure_dir.as_deref(), &mut sources)?;
        Ok(resolve(&sources).map_err(invalid)?.node)
    }
}

/// Runs the command.
pub(crate) fn run(args: &RecoverArgs) -> ExitCode {
    store::run("recover", Box::pin(recover(args)))
}

async fn recover(args: &RecoverArgs) -> anyhow::Result<()> {
    let recovery = Recovery::open(args.node_config()?, args.dry_run)?;
    let node = recovery.node_id();
    if recovery.is_own_quorum() {
        return Ok(writeln!(stdout(), "Node {node} is already the only voter, so there is nothing to do. Start it.")?);
    }

    let lost = Vec::from_iter(args.lost.iter().copied().map(NodeId::new));
    let mut plan = recovery.plan(&lost).await?;
    print_plan(node, &plan)?;
    if args.dry_run {
        return Ok(writeln!(stdout(), "Dry run: nothing was changed.")?);
    }

    if !args.yes {
        ottla_cli::confirm(&format!("Recover the quorum from node {node}?")).map_err(Reported)?;
        // A voter may have returned while the question was open.
        plan = recovery.plan(&lost).await?;
    }
    recovery.apply(&plan)?;
    Ok(print_next_steps(node, &plan)?)
}

fn print_plan(node: NodeId, plan: &Plan) -> io::Result<()> {
    let mut out = stdout().lock();
    writeln!(out, "Node {node} becomes the only voter, in place of the voters {}.", abbreviate(&plan.old_voters))?;
    writeln!(out, "Its last metadata record is from {}.\n", format_time(plan.last_change.get()))?;

    writeln!(out, "What may be lost:")?;
    writeln!(
        out,
        "- Any later change to topics, partitions, configs, ACLs and users, and the records that were written to \
         later topics, or only to replicas on the lost nodes."
    )?;
    if plan.has_lost_records {
        writeln!(out, "- Node {node} had such changes before its metadata log was damaged. They are lost.")?;
    }
    if plan.is_secured {
        writeln!(
            out,
            "- Later revocations of access. So if the cluster has an authorizer and logins, it serves only super users \
             until you have reviewed the access."
        )?;
    }
    if !plan.endangered.is_empty() {
        let names = Vec::from_iter(plan.endangered.iter().map(|name| format!("{}-{}", name.topic, name.partition)));
        let count = plural(names.len(), "partition");
        writeln!(
            out,
            "- Records of {count} with no remaining replica that is known to be complete: {}.",
            abbreviate(&names)
        )?;
    }
    if !plan.unchecked.is_empty() {
        writeln!(
            out,
            "- The metadata of these nodes could not be compared, and may be more recent: {}.",
            abbreviate(&plan.unchecked)
        )?;
    }
    writeln!(out)
}

fn print_next_steps(node: NodeId, plan: &Plan) -> io::Result<()> {
    let mut out = stdout().lock();
    writeln!(out, "Recovered the quorum. Do not run this command on another node. Next:")?;

    if plan.was_voter {
        writeln!(out, "1. Start node {node} now, with its usual arguments.")?;
    } else {
        writeln!(
            out,
            "1. Start node {node} now, as a controller: with --controller-port. Restart the other nodes with --join \
             and its address."
        )?;
    }

    writeln!(out, "2. Start each lost node on an empty data directory, with its previous node.id and --join.")?;
    if plan.is_secured {
        writeln!(
            out,
            "   If this node runs with --secure, add that and --join-bundle with a copy of its join.bundle."
        )?;
    }
    writeln!(out, "   The newest records can stay unreadable until a second replica has caught up.")?;
    writeln!(out, "3. Follow `ottla cluster health` until it passes.")?;

    if plan.is_secured {
        print_access_review(&mut out)?;
    }
    Ok(())
}

/// Says how to end the hold that a recovery or a restore puts on the access.
pub(crate) fn print_access_review(out: &mut impl io::Write) -> io::Result<()> {
    writeln!(
        out,
        "\nRevoked access may be back. With an authorizer and logins, only super users are served until you confirm."
    )?;
    for step in access_review().steps() {
        writeln!(out, "{}\n  {}", step.text, step.command.as_deref().unwrap_or_default())?;
    }
    Ok(())
}
