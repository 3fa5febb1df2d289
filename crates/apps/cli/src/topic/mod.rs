//! `ottla topic`.

mod analyze;
mod change;
mod inspect;
mod list;
mod trace;
mod trim;

use clap::{Args, Subcommand};
use ottla_client::admin::TopicDescription;
use ottla_client::{Admin, ErrorCode, PartitionId, TopicPartition};
use ottla_collections::OrdSet;
use ottla_operations::failure;

use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::units::plural;

#[derive(Debug, Args)]
pub(crate) struct TopicArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// List the topics, with their sizes and last writes.
    #[command(alias = "ls")]
    List(list::ListArgs),
    /// Create a topic.
    Create(change::CreateArgs),
    /// Show a topic's retention, partitions, replicas, offsets and configs.
    Describe(inspect::DescribeArgs),
    /// Sample a topic, and show its most frequent keys and its record sizes.
    Analyze(analyze::AnalyzeArgs),
    /// Show which groups have committed past a record, and which replicas have it.
    Trace(trace::TraceArgs),
    /// Delete topics and all their records.
    Delete(change::DeleteArgs),
    /// Add partitions to a topic.
    AddPartitions(change::AddPartitionsArgs),
    /// Delete a topic's oldest records.
    Trim(trim::TrimArgs),
    /// Show the partition that each client library chooses for a key.
    WhichPartition(inspect::WhichPartitionArgs),
}

pub(crate) async fn run(args: TopicArgs, cx: &Context) -> Result<()> {
    match args.command {
        Command::List(args) => list::run(args, cx).await,
        Command::Create(args) => change::create(args, cx).await,
        Command::Describe(args) => inspect::describe(args, cx).await,
        Command::Analyze(args) => analyze::run(args, cx).await,
        Command::Trace(args) => Box::pin(trace::run(args, cx)).await,
        Command::Delete(args) => change::delete(args, cx).await,
        Command::AddPartitions(args) => change::add_partitions(args, cx).await,
        Command::Trim(args) => trim::run(args, cx).await,
        Command::WhichPartition(args) => inspect::which_partition(args, cx).await,
    }
}

/// Describes a topic that the user named.
pub(crate) async fn find(cx: &Context, name: &str) -> Result<TopicDescription> {
    find_with(cx, &cx.admin().await?, name).await
}

/// Like [`find`], but also finds a topic that a restore or a mirror hides. Its replicas can be moved like any others.
pub(crate) async fn find_with_hidden(cx: &Context, name: &str) -> Result<TopicDescription> {
    match find(cx, name).await {
        Err(error) if error.exit() == Exit::NotFound => {
            cx.admin().await?.metadata_with_hidden_topics().await?.topic(name).cloned().ok_or(error)
        }
        result => result,
    }
}

async fn find_with(cx: &Context, admin: &Admin, name: &str) -> Result<TopicDescription> {
    match admin.describe_topic(name).await {
        Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => Err(cx.topic_not_found(name).await),
        result => result.map_err(|error| Error::from(error).context(format!("cannot describe topic \"{name}\""))),
    }
}

/// Like [`find`], but rejects an internal topic, because changing it could lose the state of groups or transactions.
async fn find_external(cx: &Context, name: &str) -> Result<TopicDescription> {
    let topic = find(cx, name).await?;
    if topic.is_internal {
        let error = Error::new(Exit::Unsafe, format!("topic \"{name}\" is internal"));
        return Err(error.why("the brokers keep the state of groups or transactions in it"));
    }
    Ok(topic)
}

/// Returns the topic's partitions that the user listed in `indexes`, or all its partitions if `indexes` is empty.
pub(crate) fn select(topic: &TopicDescription, indexes: &[i32]) -> Result<Vec<TopicPartition>> {
    if let Some(index) = indexes.iter().find(|index| topic.partition(PartitionId::new(**index)).is_none()) {
        let error = Error::new(Exit::NotFound, format!("topic \"{}\" has no partition {index}", topic.name));
        return Err(error.why(format!("it has {}, numbered from 0", plural(topic.partitions.len(), "partition"))));
    }

    let indexes = OrdSet::from_iter(indexes);
    Ok(topic.topic_partitions().filter(|it| indexes.is_empty() || indexes.contains(&it.partition.get())).collect())
}

/// Converts the error of a lookup of positions.
pub(crate) fn lookup_error(error: failure::Error) -> Error {
    match error {
        failure::Error::Client(error) => Error::from(error).context("cannot read the offsets"),
        rejected @ failure::Error::Rejected(_) => rejected.into(),
    }
}
