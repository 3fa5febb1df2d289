//! `ottla mirror status`.

use clap::Args;
use ottla_extension::mirror::Access;
use ottla_mirror::{GroupStatus, Phase, Side, Status, TopicStatus};
use ottla_operations::shell::Command;
use ottla_operations::text::{abbreviate, plural};

use super::describe::{describe_lag, describe_overtaking, explain, stale_groups_warning};
use super::driver::{Driver, parse_name};
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::output::{Cell, Report, Table, format_age};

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
        let run = Command::new("mirror run").arg(&name);
        let promote = Command::new("mirror promote").arg(&name);
        let hint = format!("repeat its last `{run}` or `{promote}`, with the same flags");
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
    let mut groups = match status.groups_read_at {
        Some(time) => format!("{}, read {}", status.groups, format_age(time.get())),
        None => "not copied yet".to_owned(),
    };
    if !status.open_transactions.is_empty() {
        groups = format!("{groups}; waiting for open transactions in {}", abbreviate(&status.open_transactions));
    }

    let warnings = stale_groups_warning(status).into_iter().chain(status.straddling_warning());
    let mut report = Report::new("Mirror", [status]).with_warnings(warnings).fields([
        ("Mirror", status.name.clone().into()),
        ("State", state(status)),
        ("Updated", Cell::ago(status.saved_at.get())),
        ("Progress", describe_lag(status).into()),
        ("Groups", groups.into()),
    ]);
    report = report.table(Table::new(
        ["TOPIC", "PARTITIONS", "COPIED", "LAG", "NOTE"],
        status.topics.iter().map(|topic| row(topic, status.phase)),
    ));
    if status.settings.is_readable && status.phase == Phase::Copying && !status.homes.is_empty() {
        report = report.table(Table::new(["GROUP", "HOME"], status.homes.iter().map(group_row)));
    }

    let problems = Vec::from_iter(status.problems.iter().map(|it| format!("  - {}", explain(it, status.phase))));
    if problems.is_empty() { report } else { report.lines(["Problems:".to_owned()].into_iter().chain(problems)) }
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

fn group_row(group: &GroupStatus) -> [Cell; 2] {
    let home = match group.home {
        _ if group.is_on_both_sides => Cell::from("both sides").bad(),
        Side::Source => Cell::from("source"),
        Side::Destination => Cell::from("this cluster").good(),
    };
    [group.id.clone().into(), home]
}

fn row(topic: &TopicStatus, phase: Phase) -> [Cell; 5] {
    let note = if topic.failure.is_some() {
        Cell::from("failed").bad()
    } else if let Some(overtaking) = describe_overtaking(topic) {
        Cell::from(overtaking).warn()
    } else if topic.empty > 0 {
        Cell::from(format!("the source returns no records for its last {}", plural(topic.empty, "offset"))).warn()
    } else if topic.access == Access::Readable && phase == Phase::Copying {
        Cell::from("readable").good()
    } else {
        Cell::from("")
    };
    [
        topic.name.to_string().into(),
        Cell::count(topic.partitions),
        Cell::count(topic.copied),
        topic.lag.map(Cell::count).into(),
        note,
    ]
}
