//! The subcommands of `ottla backup` that need only the store.

use std::ffi::OsString;
use std::io::{Write as _, stderr, stdout};
use std::process::ExitCode;

use anyhow::bail;
use clap::{ArgMatches, Args, FromArgMatches as _, Subcommand};
use ottla_cli::{Progress, format_time};
use ottla_operations::text::plural;
use ottla_operations::units::format_bytes;
use ottla_restore::{At, Restore, RestoreError};
use ottla_server::restore::list_backups;

use crate::store::{self, StoreArgs, print_backups, sleep_ms};

const NAME: &str = "backup";

#[derive(Debug, Subcommand)]
pub(crate) enum StoreCommand {
    /// List the backups in a store, with the times that each can restore.
    List(StoreArgs),
    /// Download every object of a backup, including its tiered segments, and verify its checksums.
    ///
    /// Exit codes: 0 intact; 1 failure, or the backup is incomplete or damaged; 2 invalid usage.
    Verify(StoreArgs),
    /// Delete the backup of a cluster that is gone, and the tiered segments that no other backup holds.
    Delete(DeleteArgs),
    /// Let a cluster that runs on old copies of its disks replace the latest state of its backup.
    Reset {
        #[command(flatten)]
        store: StoreArgs,
        /// Confirm that the existing restore points may expire.
        #[arg(long, short)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
#[command(mut_arg("cluster_id", |arg| arg.required(true).help("The id of the cluster that has written the backup")))]
pub(crate) struct DeleteArgs {
    #[command(flatten)]
    store: StoreArgs,
    /// Confirm the deletion, which cannot be undone.
    #[arg(long, short)]
    yes: bool,
    /// Delete it even if no cluster that was restored from it has a complete backup.
    #[arg(long)]
    force: bool,
}

/// If `command` is the client command `backup`, adds the subcommands of this module to it.
pub(crate) fn add_store_commands(command: clap::Command) -> clap::Command {
    if command.get_name() == NAME { StoreCommand::augment_subcommands(command) } else { command }
}

/// Returns the subcommand of this module that the program's arguments name, if any.
pub(crate) fn store_command(program: &ArgMatches) -> Option<StoreCommand> {
    StoreCommand::from_arg_matches(program.subcommand_matches(NAME)?).ok()
}

/// Turns `ottla backup [FLAGS]` into `ottla backup status [FLAGS]`, because clap has no default subcommands.
pub(crate) fn default_to_status(args: &mut Vec<OsString>) {
    let is_flag = |arg: &OsString| arg.as_encoded_bytes().starts_with(b"-") && arg != "-h" && arg != "--help";
    if args.get(1).is_some_and(|arg| arg == NAME) && args.get(2).is_none_or(is_flag) {
        args.insert(2, "status".into());
    }
}

/// Runs the command.
pub(crate) fn run(command: &StoreCommand) -> ExitCode {
    match command {
        StoreCommand::List(args) => store::run("backup list", list(args)),
        StoreCommand::Verify(args) => store::run("backup verify", verify(args)),
        StoreCommand::Delete(args) => store::run("backup delete", delete(args)),
        StoreCommand::Reset { store, yes } => store::run("backup reset", reset(store, *yes)),
    }
}

async fn list(args: &StoreArgs) -> anyhow::Result<()> {
    let config = args.node_config(None)?;
    let mut backups = list_backups(&config).await?;
    if args.cluster_id.is_some() || backups.is_empty() {
        backups = vec![args.backup(&config).await?];
    }
    Ok(print_backups(&ottla_restore::list(backups).await?)?)
}

async fn verify(args: &StoreArgs) -> anyhow::Result<()> {
    let config = args.node_config(None)?;
    let backup = args.backup(&config).await?;
    let progress = Progress::on_stderr("Verifying");
    let result = backup.verify(|so_far| progress.set_bytes(so_far.checked_bytes, so_far.total_bytes)).await;
    drop(progress);

    let result = result.map_err(RestoreError::from)?;
    for error in &result.errors {
        writeln!(stdout(), "Damaged: {error}")?;
    }

    if !result.errors.is_empty() {
        bail!(
            "found {}. Put them back. For those below ottla/, you can instead delete them and run ottla backup now, \
             which gives intact restore points from then on",
            plural(result.errors.len(), "missing or damaged object")
        );
    }

    let id = backup.cluster_id().to_owned();
    let restore = Restore::plan(backup, config, At::Latest).await?;
    if restore.check_complete().is_err() || restore.describe_lag().is_some() {
        bail!("all objects are intact, but the backup is incomplete; ottla restore --dry-run has the details");
    }

    let latest = restore.point.summary();
    let objects = plural(result.objects, "object");
    Ok(writeln!(
        stdout(),
        "The backup of the cluster {id} is intact: {objects}, {}. It ends with restore point {} of {}; if the cluster \
         ran for longer, later entries are lost.",
        format_bytes(result.total_bytes),
        latest.entry,
        format_time(latest.latest.wall.get())
    )?)
}

async fn delete(args: &DeleteArgs) -> anyhow::Result<()> {
    let backup = args.store.backup(&args.store.node_config(None)?).await?;
    print_backups(&ottla_restore::list(vec![backup.clone()]).await?)?;

    if !args.yes {
        bail!("this deletes the backup and the cluster's tiered records for good; pass --yes to confirm");
    }

    writeln!(stderr(), "Checking that the cluster is gone, which takes up to 25 s.")?;
    ottla_restore::delete(&backup, args.force, sleep_ms).await?;
    Ok(writeln!(stdout(), "Deleted the backup of the cluster {}.", backup.cluster_id())?)
}

async fn reset(args: &StoreArgs, is_confirmed: bool) -> anyhow::Result<()> {
    let backup = args.backup(&args.node_config(None)?).await?;
    let last = backup.load(At::Latest).await?.summary().entry;
    if !is_confirmed {
        bail!("whatever only the backup has will then expire after ottla.backup.retention.ms; pass --yes to confirm");
    }

    backup.reset().await?;
    Ok(writeln!(stdout(), "The cluster uploads everything again. Until it expires, the old state is --point {last}.")?)
}
