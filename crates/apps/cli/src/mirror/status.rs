//! `ottla mirror status`.

use std::time::Duration;

use clap::Args;
use ottla_mirror::{Failure, Phase, Problem, Status, TopicStatus};
use ottla_operations::text::plural;

use super::driver::{Driver, parse_name};
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::output::{Cell, Report, Table, format_age, shell_word};
use crate::units::format_duration;

#[derive(Debug, Args)]
pub(super) struct StatusArgs {
    /// The name of the mirror.
    #[arg(value_parser = parse_name)]
    name: Option<String>,
}

pub(super) async fn run(args: StatusArgs, cx: &Context) -> Result<()> {
    let driver = Driver::connect(cx, None).await?;
    let Some(name) = args.name else { return list(cx, &driver).await };

    let status = ottla_mirror::status(&driver, &name).await?;
    cx.print(&report(&status))?;

    if status.is_stopped {
        let hint = format!("repeat its last command: `ottla mirror run {name}` or `ottla mirror promote {name}`");
        return Err(Error::new(Exit::CheckFailed, format!("the mirror {name} has stopped")).hint(hint));
    }
    if status.phase == Phase::Copying && !status.problems.is_empty() {
        let problems = plural(status.problems.len(), "problem");
        return Err(Error::new(Exit::CheckFailed, format!("the mirror {name} has {problems}")));
    }
    Ok(())
}

async fn list(cx: &Context, driver: &Driver<'_>) -> Result<()> {
    let mut mirrors = Vec::new();
    for name in ottla_mirror::list(driver).await? {
        mirrors.push(ottla_mirror::status(driver, &name).await?);
    }

    let rows = mirrors.iter().map(|status| {
        let topics = Cell::count(status.topics.len());
        [
            status.name.clone().into(),
            state(status),
            topics,
            status.lag.map(Cell::count).into(),
            Cell::ago(status.saved_at.get()),
        ]
    });
    let table = Table::new(["MIRROR", "STATE", "TOPICS", "LAG", "UPDATED"], rows);
    cx.print(&Report::new("Mirror", &mirrors).table(table).if_empty("There are no mirrors."))
}

pub(super) fn report(status: &Status) -> Report {
    let groups = match status.groups_read_at {
        Some(time) => format!("{}, read {}", status.groups, format_age(time.get())),
        None => "not copied yet".to_owned(),
    };
    let mut report = Report::new("Mirror", [status]).fields([
        ("Mirror", status.name.clone().into()),
        ("State", state(status)),
        ("Updated", Cell::ago(status.saved_at.get())),
        ("Progress", describe_lag(status).into()),
        ("Groups", groups.into()),
    ]);
    report = report.table(Table::new(["TOPIC", "PARTITIONS", "COPIED", "LAG", "NOTE"], status.topics.iter().map(row)));

    let problems = Vec::from_iter(status.problems.iter().map(|it| format!("  - {}", explain(it, status.phase))));
    if problems.is_empty() { report } else { report.text(format!("Problems:\n{}", problems.join("\n"))) }
}

/// Completes a sentence about a mirror.
pub(super) fn describe_lag(status: &Status) -> String {
    let Some(lag) = status.lag else { return "has not measured its lag yet".to_owned() };
    let is_current = status.phase == Phase::Copying && !status.is_stopped && status.problems.is_empty();
    if !is_current {
        let age = status.source_seen_at.map_or_else(String::new, |time| format!(" {}", format_age(time.get())));
        return format!("was {} behind{age}", plural(lag, "record"));
    }

    match status.remaining_seconds {
        _ if lag == 0 => "has caught up".to_owned(),
        Some(seconds) if seconds > 0 => {
            format!(
                "is {} behind, with about {} left",
                plural(lag, "record"),
                format_duration(Duration::from_secs(seconds))
            )
        }
        Some(_) | None => format!("is {} behind", plural(lag, "record")),
    }
}

/// Returns `None` unless the source's retention has overtaken the copy of a topic.
fn describe_overtaking(topic: &TopicStatus) -> Option<String> {
    let records = plural(topic.overtaken, "record");
    (topic.overtaken > 0).then(|| format!("the source deleted {records} before the copy got there"))
}

/// Like [`describe_overtaking`], with the name of the topic.
pub(super) fn overtaking_warning(topic: &TopicStatus) -> Option<String> {
    Some(format!("{}: {}", topic.name, describe_overtaking(topic)?))
}

/// Returns a problem with what to do about it. Once a promotion has begun, a deleted copy would not be made again.
pub(super) fn explain(problem: &Problem, phase: Phase) -> String {
    let (Problem::Failed { topic, failure }, Phase::Copying) = (problem, phase) else { return problem.to_string() };

    let preparation = match failure {
        Failure::OldFormat { .. } => {
            "Delete those records in the source, or restart the mirror with --exclude-topic. Then"
        }
        Failure::OvertakenByCompaction { .. } => {
            "If a whole copy takes that long, raise that config. To copy it again,"
        }
        Failure::Recreated
        | Failure::Unrecognizable { .. }
        | Failure::Truncated { .. }
        | Failure::OpenTransactions { .. }
        | Failure::Overlap { .. }
        | Failure::UnknownOrigin { .. } => "To copy it again as the source has it now,",
    };
    format!("{problem}. {preparation} run `ottla topic delete {}` in the destination", shell_word(topic))
}

fn state(status: &Status) -> Cell {
    match status.phase {
        Phase::Copying if status.is_stopped => Cell::from("stopped").bad(),
        Phase::Copying if !status.problems.is_empty() => Cell::from("failing").bad(),
        Phase::Copying => Cell::from("copying").good(),
        Phase::Promoting => Cell::from("promoting").warn(),
        Phase::Promoted => Cell::from("promoted").good(),
        Phase::Deleting => Cell::from("deleting").warn(),
    }
}

fn row(topic: &TopicStatus) -> [Cell; 5] {
    let note = if topic.failure.is_some() {
        Cell::from("failed").bad()
    } else {
        Cell::from(describe_overtaking(topic).unwrap_or_default()).warn()
    };
    [
        topic.name.to_string().into(),
        Cell::count(topic.partitions),
        Cell::count(topic.copied),
        topic.lag.map(Cell::count).into(),
        note,
    ]
}
