//! `ottla group lag` and `describe`.

use clap::Args;
use ottla_client::admin::{GroupType, MemberDescription};
use ottla_client::{NodeId, Offset};
use ottla_health::Severity;
use ottla_health::own::OwnGroup;
use ottla_health::rules::{Unobserved, of_retention};
use ottla_operations::lag::{Delivery, GroupLag, LagClient, PartitionLag, Trend, Verdict, holder_name};
use ottla_operations::shell::Command;
use ottla_operations::{Listing, by_topic};

use super::{explain_error, json, no_groups, state};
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
    /// Leave out the partitions in which a group has neither an offset nor an owner. Use it for consumers that assign
    /// themselves only some partitions of a topic.
    #[arg(long)]
    committed_only: bool,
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
    let mut client = LagClient::new(cx.admin().await?);
    let mut behind = Vec::new();
    let mut is_complete = true;

    let mut has_unclaimed = false;
    let query = async || {
        let Listing { items: mut groups, warnings } = measure_groups(cx, &mut client, &args.groups).await?;
        for group in &mut groups {
            group.partitions.retain(|lag| !args.committed_only || !is_unclaimed(lag));
        }
        has_unclaimed =
            groups.iter().flat_map(|group| &group.partitions).any(|it| is_unclaimed(it) && it.records.is_none());

        let exceeds =
            |it: &&GroupLag| !it.partitions.is_empty() && it.records().is_none_or(|lag| Some(lag) > args.max_lag);
        behind = groups.iter().filter(exceeds).map(|it| it.group.id.clone()).collect();
        is_complete = warnings.is_empty();
        let header = ["GROUP", "STATE", "TOPIC", "LAG", "BEHIND", "TREND", "SLOWEST", "VERDICT"];
        let table = Table::new(header, groups.iter().flat_map(topic_rows)).with_optional(&["SLOWEST", "TREND"]);
        let report = Report::new("GroupLag", groups.iter().map(json::group)).table(table);
        // A list of all groups already names the brokers whose groups it omits.
        let missing = if warnings.is_empty() { client.missing_brokers() } else { None };
        Ok(with_pending_note(report.lines(retention_notes(&groups)), &groups, cx)
            .if_empty(no_groups(is_complete))
            .with_warnings(&warnings)
            .with_warnings(missing))
    };
    args.watch.run(cx, query).await?;

    match args.max_lag {
        Some(max) if !behind.is_empty() => {
            let message =
                format!("the lag of {} is unknown or more than {}", abbreviate(&behind), plural(max, "record"));
            let mut error = Error::new(Exit::CheckFailed, message);
            if has_unclaimed {
                error = error
                    .why("a partition has records, but no committed offset")
                    .hint("if the consumers assign themselves only some partitions, add --committed-only");
            }

            Err(error)
        }
        Some(_) if !is_complete => Err(Error::new(Exit::CheckFailed, "the lag of some groups is unknown")),
        _ => Ok(()),
    }
}

const fn is_unclaimed(lag: &PartitionLag) -> bool {
    lag.committed.is_none() && lag.owner.is_none() && lag.share.is_none()
}

pub(super) async fn describe(args: DescribeArgs, cx: &Context) -> Result<()> {
    let mut client = LagClient::new(cx.admin().await?);
    let query = async || {
        let report = details(&measure(cx, &mut client, &args.group).await?, cx);
        Ok(report.with_warnings(client.missing_brokers()))
    };
    args.watch.run(cx, query).await
}

/// Measures a group that the user named.
pub(super) async fn measure(cx: &Context, client: &mut LagClient, id: &str) -> Result<GroupLag> {
    let mut groups = measure_groups(cx, client, &[id.to_owned()]).await?.items;
    Ok(groups.pop().expect("`measure_groups` returns every named group or an error"))
}

/// Measures the named groups, or all groups if `named` is empty.
async fn measure_groups(cx: &Context, client: &mut LagClient, named: &[String]) -> Result<Listing<GroupLag>> {
    if named.is_empty() {
        return Ok(client.measure_all().await?);
    }

    let mut items = Vec::new();
    for (id, lag) in client.measure(&named.iter().cloned().collect()).await? {
        match lag {
            Ok(lag) => items.push(lag),
            Err(error) => return Err(explain_error(cx, &id, error).await),
        }
    }

    Ok(Listing { items, warnings: Vec::new() })
}

/// Returns one row per topic, or a single row if the group has no topics.
fn topic_rows(group: &GroupLag) -> Vec<[Cell; 8]> {
    let row = |topic: &GroupLag| {
        let slowest = topic.slowest();
        [
            (*topic.group.id).into(),
            state(topic.state()),
            slowest.map(|it| &*it.partition.topic).into(),
            topic.records().map(Cell::count).into(),
            topic.age_ms().map(Cell::millis).into(),
            slowest.and_then(PartitionLag::conclusive_trend).map(Trend::name).into(),
            slowest.filter(|it| it.verdict != Verdict::CaughtUp).map(|it| it.partition.to_string()).into(),
            verdict(topic.conclusive_verdict()),
        ]
    };
    if group.partitions.is_empty() { vec![row(group)] } else { group.by_topic().map(|topic| row(&topic)).collect() }
}

fn details(lag: &GroupLag, cx: &Context) -> Report {
    let group = &lag.group;
    let fields = [
        ("Group", (*group.id).into()),
        ("State", state(lag.state())),
        ("Type", group.group_type.name().into()),
        ("Assignor", (&group.assignor).into()),
        ("Coordinator", lag.coordinator.map(NodeId::get).into()),
        ("Members", group.members.len().into()),
        ("Lag", lag.records().map(Cell::count).into()),
    ];

    let report = Report::new("GroupLag", [json::group(lag)]).fields(fields);
    let report = report.text(OwnGroup::of(&group.id).map(OwnGroup::purpose).unwrap_or_default());
    let members = group.members.iter();
    let report = match group.group_type {
        GroupType::Share => with_share_partitions(report, lag),
        GroupType::Classic | GroupType::Consumer | GroupType::Streams => report.table(partitions(lag)),
    };

    let members = match group.group_type {
        GroupType::Streams => Table::new(
            ["MEMBER", "CLIENT", "HOST", "INSTANCE", "ACTIVE-TASKS", "STANDBY-TASKS", "WARMUP-TASKS"],
            members.map(|it| task_row(it)),
        ),
        GroupType::Classic | GroupType::Consumer | GroupType::Share => {
            Table::new(["MEMBER", "CLIENT", "HOST", "INSTANCE", "PARTITIONS"], members.map(|it| member_row(it)))
        }
    };

    let report = report.table(members.with_optional(&["MEMBER", "INSTANCE", "HOST"]));
    let groups = std::slice::from_ref(lag);
    with_pending_note(report.lines(retention_notes(groups)), groups, cx)
}

fn partitions(lag: &GroupLag) -> Table {
    let partitions = lag.partitions.iter().map(|partition| {
        [
            (*partition.partition.topic).into(),
            partition.partition.partition.get().into(),
            partition.committed.map(Offset::get).into(),
            partition.bounds.map(|bounds| bounds.high_watermark.get()).into(),
            partition.records.map(Cell::count).into(),
            partition.age_ms.map(Cell::millis).into(),
            partition.owner.as_ref().map(|owner| &owner.client_id).into(),
            verdict(partition.conclusive_verdict()),
        ]
    });
    Table::new(["TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "BEHIND", "OWNER", "VERDICT"], partitions)
        .with_optional(&["OWNER"])
}

/// Adds the partitions of a share group, and the members that hold records.
fn with_share_partitions(report: Report, lag: &GroupLag) -> Report {
    let partitions = lag.partitions.iter().map(|partition| {
        let count = |count: fn(&Delivery) -> Option<u64>| partition.delivery().and_then(count).map(Cell::count).into();
        [
            (*partition.partition.topic).into(),
            partition.partition.partition.get().into(),
            partition.committed.map(Offset::get).into(),
            partition.bounds.map(|bounds| bounds.high_watermark.get()).into(),
            partition.records.map(Cell::count).into(),
            partition.age_ms.map(Cell::millis).into(),
            count(|delivery| Some(delivery.in_flight_records)),
            count(|delivery| Some(delivery.delayed_records)),
            count(|delivery| delivery.redeliveries),
            verdict(partition.conclusive_verdict()),
        ]
    });

    let header =
        ["TOPIC", "PARTITION", "START", "END", "LAG", "BEHIND", "IN-FLIGHT", "DELAYED", "REDELIVERIES", "VERDICT"];

    let holders = lag.partitions.iter().flat_map(|partition| {
        partition.delivery().into_iter().flat_map(|delivery| &delivery.holders).map(|holder| {
            [
                holder_name(lag, holder).into(),
                partition.partition.to_string().into(),
                Cell::count(holder.records),
                holder.first_offset.into(),
                Cell::millis(holder.lock_expires_in_ms),
            ]
        })
    });

    let is_unknown = lag.partitions.iter().any(|it| it.delivery().is_none());
    let note = "Records in flight are unknown where the leader is unavailable or runs Apache Kafka.";
    report
        .table(Table::new(header, partitions))
        .text(if is_unknown { note } else { "" })
        .table(Table::new(["HOLDER", "PARTITION", "RECORDS", "FIRST-OFFSET", "LOCK-EXPIRES-IN"], holders))
}

fn task_row(member: &MemberDescription) -> [Cell; 7] {
    let [id, client, host, instance, _] = member_row(member);
    let tasks = member.tasks.clone().unwrap_or_default();
    [id, client, host, instance, Cell::list(tasks.active), Cell::list(tasks.standby), Cell::list(tasks.warmup)]
}

fn member_row(member: &MemberDescription) -> [Cell; 5] {
    let [id, client, host] = [&member.id, &member.client_id, &member.host].map(Cell::from);
    let assignment = by_topic(member.assignment.iter().flatten().cloned());
    [id, client, host, member.instance_id.as_ref().into(), Cell::partitions(&assignment)]
}

/// Names the groups that retention has overtaken, or is about to.
fn retention_notes(groups: &[GroupLag]) -> Vec<String> {
    let problems = groups.iter().flat_map(|lag| of_retention(lag, Unobserved::KeepsUp));
    problems.filter(|problem| problem.severity > Severity::Notice).map(|problem| problem.sentence).collect()
}

fn with_pending_note(report: Report, groups: &[GroupLag], cx: &Context) -> Report {
    let Some(pending) = groups.iter().find(|it| !it.is_conclusive()) else { return report };
    let explain = cx.command_line(&Command::new("group explain").arg(&pending.group.id));
    report.text(format!("Some verdicts need more time; run `{explain}`."))
}

#[allow(clippy::wildcard_enum_match_arm, reason = "all other verdicts need attention")]
pub(super) fn verdict(verdict: Option<Verdict>) -> Cell {
    let cell = Cell::from(verdict.map(Verdict::name));
    match verdict {
        Some(Verdict::CaughtUp) => cell.good(),
        None | Some(Verdict::CatchingUp) => cell,
        Some(
            Verdict::NoMembers
            | Verdict::Rebalancing
            | Verdict::OpenTransaction
            | Verdict::SlowerThanProducers
            | Verdict::NoStartOffset
            | Verdict::SlowRecord,
        ) => cell.warn(),
        _ => cell.bad(),
    }
}
