//! `ottla group lag` and `describe`.

use std::collections::BTreeSet;

use clap::Args;
use ottla_client::ErrorCode;
use ottla_operations::groups;
use ottla_operations::lag::{GroupLag, LagMonitor, Member, PartitionLag, Trend, Verdict};

use super::{NO_GROUPS, explain_error, state};
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::outcome::abbreviate;
use crate::output::{Cell, Report, Table};
use crate::units::{parse_count, plural};
use crate::watch::Watch;

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla group lag",
    "ottla group lag billing --watch",
    "ottla group lag billing --max-lag 10k",
]))]
pub(super) struct LagArgs {
    /// The groups [default: all].
    #[arg(value_name = "GROUP")]
    groups: Vec<String>,
    /// Exit with 10 if a group's lag is unknown or more than this many records.
    #[arg(long, value_name = "RECORDS", value_parser = parse_count, conflicts_with = "watch")]
    max_lag: Option<u64>,
    #[command(flatten)]
    watch: Watch,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla group describe billing", "ottla group describe billing -o json"]))]
pub(super) struct DescribeArgs {
    /// The group.
    group: String,
    #[command(flatten)]
    watch: Watch,
}

pub(super) async fn run(args: LagArgs, cx: &Context) -> Result<()> {
    let mut monitor = LagMonitor::new(cx.admin().await?);
    let (mut behind, mut is_complete) = (Vec::new(), true);
    let query = async || {
        let (groups, warnings) = measure_groups(cx, &mut monitor, &args.groups).await?;
        let exceeds =
            |it: &&GroupLag| !it.partitions.is_empty() && it.lag_records.is_none_or(|lag| Some(lag) > args.max_lag);
        (behind, is_complete) =
            (groups.iter().filter(exceeds).map(|it| it.group.clone()).collect(), warnings.is_empty());
        let header = ["GROUP", "STATE", "TOPIC", "LAG", "BEHIND", "TREND", "SLOWEST", "VERDICT"];
        let report = Report::new("GroupLag", &groups).table(Table::new(header, groups.iter().flat_map(topic_rows)));
        Ok(with_pending_note(report, &groups).if_empty(NO_GROUPS).with_warnings(&warnings))
    };
    args.watch.run(cx, query).await?;
    match args.max_lag {
        Some(max) if !behind.is_empty() => Err(Error::new(
            Exit::CheckFailed,
            format!("the lag of {} is unknown or more than {}", abbreviate(&behind), plural(max, "record")),
        )),
        Some(_) if !is_complete => Err(Error::new(Exit::CheckFailed, "the lag of some groups is unknown")),
        _ => Ok(()),
    }
}

pub(super) async fn describe(args: DescribeArgs, cx: &Context) -> Result<()> {
    let mut monitor = LagMonitor::new(cx.admin().await?);
    args.watch.run(cx, async || Ok(details(&measure(cx, &mut monitor, &args.group).await?))).await
}

/// Measures a group that the user named.
pub(super) async fn measure(cx: &Context, monitor: &mut LagMonitor, id: &str) -> Result<GroupLag> {
    let (mut groups, _) = measure_groups(cx, monitor, &[id.to_owned()]).await?;
    Ok(groups.pop().expect("`measure_groups` returns every named group or an error"))
}

/// Measures the named groups. If `named` is empty, measures all groups, and returns a warning for each group that
/// cannot be measured.
async fn measure_groups(
    cx: &Context,
    monitor: &mut LagMonitor,
    named: &[String],
) -> Result<(Vec<GroupLag>, Vec<String>)> {
    let (mut ids, mut warnings) = (BTreeSet::from_iter(named.iter().cloned()), Vec::new());
    if named.is_empty() {
        let listed = groups::list(&cx.admin().await?).await?;
        ids.extend(listed.items.into_iter().filter(|it| it.has_consumer_lag()).map(|it| it.group));
        warnings = listed.warnings;
    }
    let mut groups = Vec::new();
    for (id, lag) in monitor.measure(&ids).await? {
        match lag {
            Ok(lag) => groups.push(lag),
            Err(error) if !named.is_empty() => return Err(explain_error(cx, &id, error).await),
            // The group was deleted after it was listed.
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => {}
            Err(error) => warnings.push(format!("cannot measure group {id}: {error}")),
        }
    }
    Ok((groups, warnings))
}

/// Returns one row per topic, or a single row if the group has no topics.
fn topic_rows(group: &GroupLag) -> Vec<[Cell; 8]> {
    let row = |topic: &GroupLag| {
        let slowest = topic.slowest();
        [
            (&topic.group).into(),
            state(&topic.state),
            slowest.map(|it| &*it.topic).into(),
            topic.lag_records.map(Cell::count).into(),
            topic.lag_ms.map(Cell::millis).into(),
            slowest.and_then(|it| it.trend).map(Trend::name).into(),
            slowest.filter(|it| it.verdict != Some(Verdict::CaughtUp)).map(PartitionLag::name).into(),
            verdict(topic.verdict),
        ]
    };
    if group.partitions.is_empty() { vec![row(group)] } else { group.by_topic().map(|topic| row(&topic)).collect() }
}

fn details(group: &GroupLag) -> Report {
    let fields = [
        ("Group", (&group.group).into()),
        ("State", state(&group.state)),
        ("Type", group.group_type.into()),
        ("Assignor", (&group.assignor).into()),
        ("Coordinator", group.coordinator.into()),
        ("Members", group.members.len().into()),
        ("Lag", group.lag_records.map(Cell::count).into()),
    ];
    let partitions = group.partitions.iter().map(|it| {
        [
            (*it.topic).into(),
            it.partition.into(),
            it.committed_offset.into(),
            it.high_watermark.into(),
            it.lag_records.map(Cell::count).into(),
            it.lag_ms.map(Cell::millis).into(),
            it.owner.as_ref().map(|owner| &owner.client_id).into(),
            verdict(it.verdict),
        ]
    });
    let report = Report::new("GroupLag", [group])
        .fields(fields)
        .table(Table::new(["TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "BEHIND", "OWNER", "VERDICT"], partitions))
        .table(Table::new(
            ["MEMBER", "CLIENT", "HOST", "INSTANCE", "PARTITIONS"],
            group.members.iter().map(member_row),
        ));
    with_pending_note(report, std::slice::from_ref(group))
}

fn member_row(member: &Member) -> [Cell; 5] {
    let Member { identity, instance_id, assignment } = member;
    let [id, client, host] = [&identity.member_id, &identity.client_id, &identity.client_host].map(Cell::from);
    [id, client, host, instance_id.as_ref().into(), Cell::partitions(assignment)]
}

fn with_pending_note(report: Report, groups: &[GroupLag]) -> Report {
    match groups.iter().find(|it| !it.is_conclusive()) {
        Some(it) => report.text(format!("Some verdicts need more time; run `ottla group explain {}`.", it.group)),
        None => report,
    }
}

#[allow(clippy::wildcard_enum_match_arm, reason = "all other verdicts need attention")]
pub(super) fn verdict(verdict: Option<Verdict>) -> Cell {
    let cell = Cell::from(verdict.map(Verdict::name));
    match verdict {
        Some(Verdict::CaughtUp) => cell.good(),
        None | Some(Verdict::CatchingUp) => cell,
        Some(Verdict::NoMembers | Verdict::Rebalancing | Verdict::OpenTransaction | Verdict::SlowerThanProducers) => {
            cell.warn()
        }
        _ => cell.bad(),
    }
}
