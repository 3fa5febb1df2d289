//! `ottla topic list`, `describe` and `which-partition`.

use std::ffi::OsString;
use std::num::NonZeroU32;

use clap::Args;
use ottla_operations::partitioning::partitions_of;
use ottla_operations::skew::Skew;
use ottla_operations::topics::{self, Conditions, PartitionDetails, PartitionState, TopicDetails, TopicSummary};

use crate::config::readable;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table, explain_problem};
use crate::watch::Watch;

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla topic list", "ottla topic list --internal -o json"]))]
pub(super) struct ListArgs {
    /// Include internal topics, such as __consumer_offsets.
    #[arg(short, long)]
    internal: bool,
    #[command(flatten)]
    watch: Watch,
}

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

pub(super) async fn list(args: ListArgs, cx: &Context) -> Result<()> {
    let query = async || {
        let (admin, forwarder) = cx.responsive_admins().await?;
        let mut metadata = admin.metadata().await?;
        metadata.topics.retain(|topic| args.internal || !topic.is_internal);

        let conditions = Conditions::read(&admin, Some(&forwarder), &metadata).await;
        let topics: Vec<_> = metadata.topics.iter().map(|topic| conditions.summarize(topic)).collect();
        let rows = topics
            .iter()
            .map(|it| [(*it.name).into(), it.partition_count.into(), it.replication_factor.into(), status(it)]);
        let table = Table::new(["TOPIC", "PARTITIONS", "REPLICAS", "STATUS"], rows);
        let report = Report::new("Topic", &topics).table(table).with_warnings(conditions.warnings);
        Ok(report.if_empty("No topics. Create one with `ottla topic create NAME`."))
    };
    args.watch.run(cx, query).await
}

pub(super) async fn describe(args: DescribeArgs, cx: &Context) -> Result<()> {
    let query = async || {
        let (admin, forwarder) = cx.responsive_admins().await?;
        let topic = super::find_with(cx, &admin, &args.topic).await?;
        let mut topic = topics::describe(&admin, Some(&forwarder), topic).await;

        let flags = cx.cluster_flags()?;
        for problem in topic.partitions.iter_mut().flat_map(|partition| &mut partition.problems) {
            problem.select_cluster(&flags);
        }
        Ok(details(&topic))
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

fn status(topic: &TopicSummary) -> Cell {
    let TopicSummary { offline_partitions, impaired_partitions, unresponsive_partitions, .. } = *topic;
    match (offline_partitions, impaired_partitions, unresponsive_partitions, topic.under_replicated_partitions) {
        (0, 0, 0, 0) => Cell::from("ok").good(),
        (0, 0, 0, count) => Cell::from(format!("{count} under-replicated")).warn(),
        (0, 0, count, _) => Cell::from(format!("{count} not responding")).bad(),
        (0, count, ..) => Cell::from(format!("{count} impaired")).bad(),
        (count, ..) => Cell::from(format!("{count} offline")).bad(),
    }
}

fn details(topic: &TopicDetails) -> Report {
    let fields = [
        ("Topic", (*topic.summary.name).into()),
        ("Id", topic.summary.id.as_ref().into()),
        ("Status", status(&topic.summary)),
        ("Offsets", topic.offsets.map(Cell::count).into()),
        ("Size", topic.size_bytes.map(Cell::bytes).into()),
    ];

    let header = ["PARTITION", "LEADER", "REPLICAS", "ISR", "START", "END", "OFFSETS", "SIZE"];
    let configs = topic.configs.iter().flatten().map(|(key, value)| [key.into(), readable(key, value.as_deref())]);
    let problems = topic.partitions.iter().flat_map(|it| &it.problems).map(explain_problem);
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

    Report::new("TopicDetails", [topic])
        .fields(fields)
        .table(Table::new(header, topic.partitions.iter().map(partition_row)))
        .table(Table::new(["PARTITION", "REMOTE", "REMOTE-SIZE", "LOCAL"], tiers))
        .table(Table::new(["CONFIG", "VALUE"], configs))
        .text(Vec::from_iter(problems).join("\n"))
        .text(skew_hint(topic))
        .with_warnings(&topic.warnings)
}

/// Returns an empty text unless a partition is hot.
fn skew_hint(topic: &TopicDetails) -> String {
    let skew = Skew::of(topic.partitions.iter().map(|it| (it.partition, it.offsets)));
    let Some(Skew { partition, ratio, is_hot: true }) = skew else { return String::new() };
    format!(
        "Partition {partition} has {ratio:.1} times the mean number of offsets. See its keys with `ottla topic \
         analyze {} --from @earliest`.",
        topic.summary.name
    )
}

fn partition_row(partition: &PartitionDetails) -> [Cell; 8] {
    let isr = Cell::list(&partition.isr);
    [
        partition.partition.into(),
        partition.leader.map_or(Cell::from("none").bad(), Cell::from),
        Cell::list(&partition.replicas),
        if matches!(partition.state, PartitionState::InSync | PartitionState::Reassigning) { isr } else { isr.warn() },
        partition.log_start_offset.into(),
        partition.high_watermark.into(),
        partition.offsets.map(Cell::count).into(),
        partition.size_bytes.map(Cell::bytes).into(),
    ]
}
