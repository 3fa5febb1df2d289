//! `ottla topic describe` and `which-partition`.

use std::ffi::OsString;
use std::num::NonZeroU32;

use clap::Args;
use futures_util::future::join;
use ottla_operations::partitioning::partitions_of;
use ottla_operations::retention::{self, Retention};
use ottla_operations::shell::Command;
use ottla_operations::skew::Skew;
use ottla_operations::topics::{self, PartitionDetails, PartitionState, TopicDetails, TopicSummary};
use serde::Serialize;

use crate::config::readable;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table, explain_problem};
use crate::units::{format_time, now_ms};
use crate::watch::Watch;

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla topic describe orders", "ottla topic describe orders --watch"]))]
pub(super) struct DescribeArgs {
    /// The topic.
    topic: String,
    #[command(flatten)]
    watch: Watch,
}

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla topic which-partition orders --key user-42",
    "ottla topic which-partition orders --key user-42 --partitions 6",
]))]
pub(super) struct WhichPartitionArgs {
    /// The topic.
    topic: String,
    /// The key.
    #[arg(short, long, allow_hyphen_values = true)]
    key: OsString,
    /// Assume that the topic has this many partitions.
    #[arg(short, long, value_name = "N")]
    partitions: Option<NonZeroU32>,
}

pub(super) async fn describe(args: DescribeArgs, cx: &Context) -> Result<()> {
    let query = async || {
        let (admin, forwarder) = cx.responsive_admins().await?;
        let topic = super::find_with(cx, &admin, &args.topic).await?;
        let (mut topic, retention) =
            Box::pin(join(topics::describe(&admin, Some(&forwarder), topic.clone()), retention::read(&admin, &topic)))
                .await;

        let flags = cx.cluster_flags()?;
        for problem in topic.partitions.iter_mut().flat_map(|partition| &mut partition.problems) {
            problem.select_cluster(&flags);
        }
        Ok(details(&topic, &retention))
    };
    args.watch.run(cx, query).await
}

pub(super) async fn which_partition(args: WhichPartitionArgs, cx: &Context) -> Result<()> {
    let topic = super::find(cx, &args.topic).await?;
    let count = args.partitions.or_else(|| NonZeroU32::new(topic.partitions.len().try_into().ok()?));
    let count =
        count.ok_or_else(|| Error::new(Exit::Failure, format!("topic \"{}\" has no partitions", args.topic)))?;
    let choices = partitions_of(args.key.as_encoded_bytes(), count);
    let rows = choices.iter().map(|choice| {
        [
            choice.partition.map_or("any".into(), Cell::from),
            choice.algorithm.into(),
            choice.hash.into(),
            choice.clients.into(),
        ]
    });

    cx.print(
        &Report::new("KeyPartition", &choices).table(Table::new(["PARTITION", "ALGORITHM", "HASH", "CLIENTS"], rows)),
    )
}

pub(super) fn status(topic: &TopicSummary) -> Cell {
    let TopicSummary { offline_partitions, impaired_partitions, unresponsive_partitions, .. } = *topic;
    match (offline_partitions, impaired_partitions, unresponsive_partitions, topic.under_replicated_partitions) {
        (0, 0, 0, _) if topic.is_stale => Cell::from("unknown").warn(),
        (0, 0, 0, 0) => Cell::from("ok").good(),
        (0, 0, 0, count) => Cell::from(format!("{count} under-replicated")).warn(),
        (0, 0, count, _) => Cell::from(format!("{count} not responding")).bad(),
        (0, count, ..) => Cell::from(format!("{count} impaired")).bad(),
        (count, ..) => Cell::from(format!("{count} offline")).bad(),
    }
}

/// The JSON item of `topic describe`.
#[derive(Serialize)]
struct Described<'a> {
    #[serde(flatten)]
    topic: &'a TopicDetails,
    retention: &'a Retention,
}

fn details(topic: &TopicDetails, retention: &Retention) -> Report {
    let fields = [
        ("Topic", (*topic.summary.name).into()),
        ("Id", topic.summary.id.as_ref().into()),
        ("Status", status(&topic.summary)),
        ("Offsets", topic.offsets.map(Cell::count).into()),
        ("Size", topic.size_bytes.map(Cell::bytes).into()),
        ("Oldest record", retention.oldest_record_ms.map(format_time).into()),
        ("Last write", retention.last_write_ms.map(format_time).into()),
        ("Next deletion", next_deletion(retention).into()),
    ];

    let header = ["PARTITION", "LEADER", "REPLICAS", "ISR", "START", "END", "OFFSETS", "SIZE"];
    let configs = topic.configs.iter().flatten().map(|(key, value)| [key.into(), readable(key, value.as_deref())]);
    let problems = topic.partitions.iter().flat_map(|it| &it.problems).flat_map(explain_problem);
    let range = |start: Option<i64>, end: Option<i64>| match start.zip(end).filter(|(start, end)| start < end) {
        Some((start, end)) => Cell::from(format!("{start} to {}", end - 1)),
        None => "none".into(),
    };

    let tiers = topic.partitions.iter().filter(|it| it.local_log_start_offset.is_some()).map(|partition| {
        let remote = range(partition.log_start_offset, partition.uploaded_end_offset);
        [
            partition.partition.into(),
            remote,
            partition.remote_size_bytes.map(Cell::bytes).into(),
            range(partition.local_log_start_offset, partition.high_watermark),
        ]
    });

    Report::new("TopicDetails", [Described { topic, retention }])
        .fields(fields)
        .text(&retention.explanation)
        .table(Table::new(header, topic.partitions.iter().map(|it| partition_row(it, &topic.summary))))
        .table(Table::new(["PARTITION", "REMOTE", "REMOTE-SIZE", "LOCAL"], tiers))
        .table(Table::new(["CONFIG", "VALUE"], configs))
        .lines(problems)
        .text(skew_hint(topic))
        .with_warnings(&topic.warnings)
}

fn next_deletion(retention: &Retention) -> Option<String> {
    let from_ms = retention.next_deletion_ms?;
    let from = if from_ms < now_ms() { "now".to_owned() } else { format_time(from_ms) };

    Some(match retention.next_deletion_by_ms {
        _ if retention.is_held => format!("from {from}, once the groups in its hold have read them"),
        Some(by_ms) if by_ms <= now_ms() => "due".to_owned(),
        Some(by_ms) if by_ms == from_ms => from,
        Some(by_ms) => format!("between {from} and {}", format_time(by_ms)),
        None => format!("from {from}"),
    })
}

/// Returns an empty text unless a partition is hot.
fn skew_hint(topic: &TopicDetails) -> String {
    let skew = Skew::of(topic.partitions.iter().map(|it| (it.partition, it.offsets)));
    let Some(Skew { partition, ratio, is_hot: true }) = skew else { return String::new() };
    let analyze = Command::new("topic analyze").arg(&topic.summary.name).option("--from", "@earliest");
    format!("Partition {partition} has {ratio:.1} times the mean number of offsets. See its keys with `{analyze}`.")
}

fn partition_row(partition: &PartitionDetails, topic: &TopicSummary) -> [Cell; 8] {
    let known = |cell: Cell| if topic.is_stale { cell.annotated("last known") } else { cell };
    let leader = match partition.leader {
        None => Cell::from("none").bad(),
        Some(id) if partition.state == PartitionState::Offline => Cell::from(id).annotated("not responding").bad(),
        Some(id) => known(Cell::from(id)),
    };

    let isr = known(Cell::list(&partition.isr));
    [
        partition.partition.into(),
        leader,
        Cell::list(&partition.replicas),
        if matches!(partition.state, PartitionState::InSync | PartitionState::Reassigning) { isr } else { isr.warn() },
        partition.log_start_offset.into(),
        partition.high_watermark.into(),
        partition.offsets.map(Cell::count).into(),
        partition.size_bytes.map(Cell::bytes).into(),
    ]
}
