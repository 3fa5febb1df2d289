//! The subcommands of `ottla backup` that connect to the cluster. The binary adds those that read the store.

use std::time::Duration;

use clap::{Args, Subcommand};
use ottla_client::{Admin, ErrorCode};
use ottla_operations::backup::{BackupRequest, BackupStatus, DeletedTopic, DeletedTopicState, Remnant, backup_status};
use ottla_operations::changes::BackupWork;
use ottla_operations::plan::Approved;
use ottla_operations::shell;
use ottla_operations::text::plural;
use ottla_operations::undo::{undo_command, without_restored};
use tokio::time::{Instant, sleep};

use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::units::{format_duration, format_time, parse_positive_duration};
use crate::watch::Watch;
use crate::watchdog::SILENCE_MAX;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The time between two notes about what a request is waiting for.
const NOTE_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Debug, Args)]
pub(crate) struct BackupArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show the times that can be restored (the default). Exits with 10 if the backup is off or failing.
    #[command(after_help = examples(&["ottla backup status  # exits with 10 if the backup is off or failing"]))]
    Status(Watch),
    /// List the deleted topics that can be restored, and have not been yet.
    #[command(after_help = examples(&["ottla backup deleted  # exits with 10 if backups are off"]))]
    Deleted(Watch),
    /// Back up everything that has been written so far, and wait for it.
    ///
    /// Exits with 10 if it finds objects missing that it cannot replace.
    #[command(after_help = examples(&["ottla backup now --max-wait 10m  # exits with 10 if backups are off"]))]
    Now(Wait),
    /// Delete the earlier restore points, and with them the deleted topics and records that they hold.
    ///
    /// Exits with 10, and says what to do, if deleted records remain in a tiered segment or in another backup.
    #[command(after_help = examples(&["ottla backup purge --dry-run  # exits with 10 if backups are off"]))]
    Purge {
        #[command(flatten)]
        wait: Wait,
        #[command(flatten)]
        confirm: Confirm,
    },
}

#[derive(Debug, Clone, Copy, Args)]
struct Wait {
    /// Exit with 4 if the brokers have not finished after this long. They continue anyway.
    #[arg(long, value_name = "DURATION", default_value = "1h", value_parser = parse_positive_duration)]
    max_wait: Duration,
}

pub(crate) async fn run(args: BackupArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::Status(watch) => status(watch, cx).await,
        Command::Deleted(watch) => watch.run(cx, async || list_deleted(cx).await).await,
        Command::Now(wait) => {
            let plan = BackupWork { request: BackupRequest::Update, status: read(&cx.admin().await?).await? };
            execute(Approved::without_review(plan), wait, cx).await
        }
        Command::Purge { wait, confirm } => purge(wait, confirm, cx).await,
    }
}

async fn status(watch: Watch, cx: &Context) -> Result<()> {
    let mut is_failing = false;
    let query = async || {
        let status = read(&cx.responsive_admin().await?).await?;
        is_failing = status.is_failing;
        Ok(report(&status))
    };
    watch.run(cx, query).await?;
    check(is_failing)
}

async fn list_deleted(cx: &Context) -> Result<Report> {
    let admin = cx.responsive_admin().await?;
    let topics = without_restored(&admin, read(&admin).await?.deleted_topics).await?;
    Ok(deleted_report(&topics, &cx.connection_args().restore_flags(cx.connection()?)))
}

fn check(is_failing: bool) -> Result<()> {
    if is_failing {
        return Err(Error::new(Exit::CheckFailed, "the backup is failing")
            .hint("fix the cause, and confirm it with `ottla backup now`"));
    }
    Ok(())
}

async fn purge(wait: Wait, confirm: Confirm, cx: &Context) -> Result<()> {
    let mut admin = cx.admin().await?;
    let status = read(&admin).await?;
    let since = status.oldest_at_ms.map(|at| format!(" since {}", format_time(at))).unwrap_or_default();
    cx.note(format!("A purge keeps only the current state. No deletion or other change{since} can then be undone."));

    let plan = BackupWork { request: BackupRequest::Purge, status: status.clone() };
    match confirm.approve(cx, plan, &mut admin, "Delete the earlier restore points?").await? {
        Some(plan) => execute(plan, wait, cx).await,
        None => cx.print(&report(&status)),
    }
}

/// Submits a request, waits until it is done, and prints the status.
async fn execute(plan: Approved<BackupWork>, Wait { max_wait }: Wait, cx: &Context) -> Result<()> {
    let request = plan.request;
    let work = match request {
        BackupRequest::Update => "the backup",
        BackupRequest::Purge => "the purge",
    };

    let admin = cx.admin().await?;
    let submitted = plan.apply(&admin).await;
    let number = submitted.map_err(|error| Error::from(error).context(format!("cannot request {work}")))?;
    let progress = cx.progress(format!("Waiting for {work}"), None);

    let deadline = Instant::now() + max_wait;
    let mut next_note_at = Instant::now() + SILENCE_MAX;
    loop {
        let obstacle = match backup_status(&admin).await {
            Ok(Some(status)) if request.completed(&status) >= number => {
                drop(progress);
                cx.print(&report(&status))?;
                if request == BackupRequest::Purge {
                    check_remains(status.purge_remains.as_deref(), cx)?;
                }
                return check(status.is_failing);
            }
            Ok(Some(status)) if status.obstacles.is_empty() => "the brokers are working on it".to_owned(),
            Ok(Some(status)) => status.obstacles.join("; "),
            Ok(None) => return Err(backups_are_off()),
            // The request outlasts a restart of the brokers.
            Err(error) if error.is_retriable() || error.code() == Some(ErrorCode::BrokerNotAvailable) => {
                error.to_string()
            }
            Err(error) => return Err(error.into()),
        };

        if Instant::now() >= deadline {
            return Err(Error::new(
                Exit::TimedOut,
                format!("{work} has not finished in {}", format_duration(max_wait)),
            )
            .why(obstacle)
            .hint("the brokers keep trying; follow them with `ottla backup status --watch`"));
        }

        if Instant::now() >= next_note_at {
            cx.note(format!("Waiting for {work}: {obstacle}"));
            next_note_at = Instant::now() + NOTE_INTERVAL;
        }

        progress.set_message(obstacle);
        sleep(POLL_INTERVAL).await;
    }
}

/// Fails unless a purge has verified that no deleted record is left in the store.
fn check_remains(remains: Option<&[Remnant]>, cx: &Context) -> Result<()> {
    let Some(remains) = remains else {
        return Err(Error::new(Exit::CheckFailed, "deleted records may remain in the store")
            .why("the brokers have dropped the earlier restore points, but are too old to check the rest")
            .hint("upgrade all nodes, and purge again"));
    };

    if remains.is_empty() {
        cx.note("No deleted record is left in the backup or in a tiered segment.");
        return Ok(());
    }

    let error = Error::new(Exit::CheckFailed, "deleted records remain in the store");
    let error = remains.iter().fold(error, |error, remnant| error.hint(describe_remnant(remnant, cx)));
    Err(error.hint("then purge again"))
}

/// Says where deleted records remain, and how to remove them.
fn describe_remnant(remnant: &Remnant, cx: &Context) -> String {
    match remnant {
        Remnant::Segment { topic, partition, first_offset, log_start_offset, end_offset } => {
            let last = log_start_offset.saturating_sub(1);
            let later = plural(end_offset.abs_diff(*log_start_offset), "later record");
            let trim = shell::Command::new("topic trim").arg(topic).option("--partition", partition);
            format!(
                "offsets {first_offset} to {last} of {topic}-{partition} share a tiered segment with {later}. Wait \
                 until retention has deleted the segment, or give it up with `{}`",
                cx.command_line(&trim.option("--before", end_offset))
            )
        }
        Remnant::UnusedObject { topic, key } => {
            format!("the topic {topic} does not use the object {key}. If the next purge names it too, delete it")
        }
        Remnant::Backup { cluster_id } => format!(
            "the backup of the cluster {cluster_id} has the same topics. Once that cluster is gone, run `{}` with \
             the store's URL or a node's --config",
            shell::Command::new("backup delete").option("--cluster-id", cluster_id)
        ),
        Remnant::Hidden => "a tiered segment belongs to a topic for which you lack DESCRIBE".to_owned(),
    }
}

async fn read(admin: &Admin) -> Result<BackupStatus> {
    match backup_status(admin).await {
        Ok(status) => status.ok_or_else(backups_are_off),
        Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => {
            Err(Error::new(Exit::Unsupported, "only Ottla's brokers make backups, and this cluster has none"))
        }
        Err(error) => Err(Error::from(error).context("cannot read the status of the backup")),
    }
}

fn backups_are_off() -> Error {
    Error::new(Exit::CheckFailed, "backups are off")
        .hint("set ottla.remote.storage.url on all nodes")
        .hint("if they stay off, run `ottla config set --cluster ottla.backup.interval.ms=5m`")
        .hint("a cluster that was restored as a drill makes no backups")
}

fn report(status: &BackupStatus) -> Report {
    let state = if status.is_failing {
        Cell::from("failing").bad()
    } else if status.complete_at_ms.is_none() {
        Cell::from("starting").warn()
    } else {
        Cell::from("ok").good()
    };
    let fields = [
        ("Status", state),
        ("Restorable from", status.oldest_at_ms.map(format_time).into()),
        ("Complete up to", status.complete_at_ms.map(format_time).into()),
        ("Latest point", Cell::count(status.restore_point)),
        ("Deleted topics", status.deleted_topics.len().into()),
        ("Lag", Cell::millis(status.lag_ms)),
        ("Interval", Cell::millis(status.interval_ms)),
        ("Retention", Cell::millis(status.retention_ms)),
        ("Size", Cell::bytes(status.size_bytes)),
    ];

    let incomplete = status.deleted_topics.iter().filter(|topic| topic.state == DeletedTopicState::Incomplete);
    let mut warnings = describe_missing(incomplete);
    if status.is_failing {
        warnings.extend_from_slice(&status.obstacles);
    }
    Report::new("Backup", [status]).fields(fields).with_warnings(warnings)
}

fn deleted_report(topics: &[DeletedTopic], restore_flags: &str) -> Report {
    let report = Report::new("DeletedTopic", topics).if_empty("The backup has no deleted topics to restore.");
    let Some(latest) = topics.first() else { return report };

    let rows = topics.iter().map(|topic| {
        let state = match topic.state {
            DeletedTopicState::Complete => Cell::from("complete").good(),
            DeletedTopicState::Uploading => Cell::from("uploading").warn(),
            DeletedTopicState::Incomplete => Cell::from("incomplete").bad(),
        };
        [
            (&topic.name).into(),
            (&topic.id).into(),
            format_time(topic.deleted_at_ms).into(),
            topic.partitions.into(),
            Cell::count(topic.offsets),
            Cell::bytes(topic.size_bytes),
            state,
        ]
    });

    report
        .table(Table::new(["TOPIC", "ID", "DELETED", "PARTITIONS", "OFFSETS", "SIZE", "STATE"], rows))
        .text(format!("Restore one as in: {}", undo_command(&latest.name, &latest.id).render(restore_flags)))
        .text("To keep a current topic with that name, pass --as NEW instead of --replace.")
        .with_warnings(describe_missing(topics.iter()))
}

fn describe_missing<'a>(topics: impl Iterator<Item = &'a DeletedTopic>) -> Vec<String> {
    topics.filter_map(|topic| Some(format!("the backup lacks {}", topic.missing.as_ref()?))).collect()
}
