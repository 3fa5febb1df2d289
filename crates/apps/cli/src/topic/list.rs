//! `ottla topic list`.

use std::cmp::Reverse;

use clap::{Args, ValueEnum};
use futures_util::future::join3;
use ottla_client::admin::Metadata;
use ottla_client::{Admin, TopicPartition};
use ottla_collections::{OrdMap, Order as _};
use ottla_operations::Listing;
use ottla_operations::topic_usage::{LastWrite, LastWrites};
use ottla_operations::topics::{self, Conditions, TopicSummary, is_reserved};
use serde::Serialize;

use super::inspect::status;
use crate::context::Context;
use crate::error::Result;
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::terminal::Format;
use crate::watch::Watch;

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla topic list",
    "ottla topic list 'ord*' --sort size",
    "ottla topic list --sort last-write",
    "ottla topic list --internal -o json",
]))]
pub(super) struct ListArgs {
    /// List only the topics whose names contain this text. With a *, which stands for any text, the whole name must
    /// match.
    pattern: Option<String>,
    /// The order of the topics.
    #[arg(long, value_enum, value_name = "ORDER", default_value = "name")]
    sort: Sort,
    /// Include internal topics: those that start with an underscore, such as __consumer_offsets and _schemas.
    #[arg(short, long)]
    internal: bool,
    #[command(flatten)]
    watch: Watch,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Sort {
    /// By name.
    Name,
    /// The largest first.
    Size,
    /// Those that have gone longest without a write first.
    LastWrite,
}

#[derive(Debug, Serialize)]
struct Row {
    #[serde(flatten)]
    summary: TopicSummary,
    /// The total of each partition's largest replica.
    size_bytes: Option<u64>,
    /// `None` if the topic has no known write, or if `is_last_write_known` is false.
    last_write_ms: Option<i64>,
    is_last_write_known: bool,
}

pub(super) async fn run(args: ListArgs, cx: &Context) -> Result<()> {
    args.watch.run(cx, async || Box::pin(report(&args, cx)).await).await
}

async fn report(args: &ListArgs, cx: &Context) -> Result<Report> {
    let (admin, forwarder) = cx.responsive_admins().await?;
    let mut metadata = admin.metadata().await?;
    metadata.topics.retain(|topic| args.internal || !is_reserved(topic));
    if let Some(pattern) = &args.pattern {
        metadata.topics.retain(|topic| matches_pattern(&topic.name, pattern));
    }

    // Scripts that need only the names should not make the brokers read from every partition.
    let needs_usage = !metadata.topics.is_empty() && (cx.format() != Format::Name || args.sort != Sort::Name);
    let (conditions, sizes, writes) = join3(
        Conditions::read(&admin, Some(&forwarder), &metadata),
        read_sizes(&admin, needs_usage),
        read_last_writes(&admin, &metadata, needs_usage),
    )
    .await;

    let size_by_partition = OrdMap::from_iter(sizes.items);
    let mut rows = Vec::new();
    for topic in &metadata.topics {
        let last_write = writes.of(topic);
        rows.push(Row {
            summary: conditions.summarize(topic),
            size_bytes: topics::total_size(topic, &size_by_partition),
            is_last_write_known: last_write != LastWrite::Unknown,
            last_write_ms: last_write.time_ms(),
        });
    }

    // The sort is stable, and the topics come sorted by name. Unknown values go last.
    match args.sort {
        Sort::Name => {}
        Sort::Size => rows.order_by_key(|row| Reverse(row.size_bytes)),
        Sort::LastWrite => rows.order_by_key(|row| (!row.is_last_write_known, row.last_write_ms)),
    }

    let if_empty = match &args.pattern {
        Some(pattern) => format!("No topic matches {pattern:?}."),
        None => "No topics. Create one with `ottla topic create NAME`.".to_owned(),
    };
    let header = ["TOPIC", "PARTITIONS", "REPLICAS", "STATUS", "SIZE", "LAST-WRITE"];
    let report = Report::new("Topic", &rows).table(Table::new(header, rows.iter().map(Row::cells))).if_empty(if_empty);
    Ok(report.with_warnings(conditions.warnings).with_warnings(sizes.warnings).with_warnings(writes.warning()))
}

async fn read_sizes(admin: &Admin, is_needed: bool) -> Listing<(TopicPartition, u64)> {
    if is_needed { topics::sizes(admin).await } else { Listing { items: Vec::new(), warnings: Vec::new() } }
}

async fn read_last_writes(admin: &Admin, metadata: &Metadata, is_needed: bool) -> LastWrites {
    if is_needed { LastWrites::read(admin, &metadata.topics).await } else { LastWrites::default() }
}

impl Row {
    fn cells(&self) -> [Cell; 6] {
        let last_write = match self.last_write_ms {
            Some(time_ms) => Cell::ago(time_ms),
            None if self.is_last_write_known => Cell::from("").annotated("no records"),
            None => "".into(),
        };

        [
            (*self.summary.name).into(),
            self.summary.partition_count.into(),
            self.summary.replication_factor.into(),
            status(&self.summary),
            self.size_bytes.map(Cell::bytes).into(),
            last_write,
        ]
    }
}

/// Returns whether `name` contains `pattern` or, if that has a `*`, matches it as a whole.
fn matches_pattern(name: &str, pattern: &str) -> bool {
    if pattern.contains('*') { ottla_operations::text::matches_glob(name, pattern) } else { name.contains(pattern) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_is_a_part_of_the_name_unless_it_has_a_star() {
        for pattern in ["", "*", "orders", "shop.*", "*.v1", "shop*ord*v1", "*orders*", "shop.orders.v1*"] {
            assert!(matches_pattern("shop.orders.v1", pattern), "{pattern}");
        }
        for pattern in ["Orders", "orders*", "*orders", "shop*v1*orders*", "shop.orders*orders.v1"] {
            assert!(!matches_pattern("shop.orders.v1", pattern), "{pattern}");
        }
    }
}
