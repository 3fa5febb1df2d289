//! `ottla mirror verify`.

use std::collections::BTreeMap;
use std::sync::Arc;

use clap::Args;
use ottla_client::TopicPartition;
use ottla_mirror::{Comparison, Difference, Phase};
use ottla_operations::text::{abbreviate, plural};
use serde::Serialize;

use super::driver::{Driver, parse_name};
use super::source::SourceArgs;
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::output::{Cell, Report, Table};

#[derive(Debug, Args)]
pub(super) struct VerifyArgs {
    /// The name of the mirror.
    #[arg(value_parser = parse_name)]
    name: String,
    #[command(flatten)]
    source: SourceArgs,
}

/// The sums of a topic's comparisons.
#[derive(Debug, Default, Serialize)]
struct TopicComparison {
    topic: Arc<str>,
    equal: u64,
    compacted: u64,
    lag: u64,
    differences: Vec<String>,
}

pub(super) async fn run(args: VerifyArgs, cx: &Context) -> Result<()> {
    let source = args.source.resolve(cx)?;
    let admin = source.admin(cx)?;
    let driver = Driver::connect(cx, Some(admin.clone())).await?;
    let status = ottla_mirror::status(&driver, &args.name).await?;
    source.check(&admin).await?;

    driver.show_progress("Comparing");
    let comparisons = ottla_mirror::verify(&driver, &args.name).await?;
    driver.hide_progress();

    let remedy = remedy(status.phase == Phase::Promoted, comparisons.values());
    let topics = by_topic(comparisons);
    let differences = Vec::from_iter(topics.iter().flat_map(|topic| topic.differences.clone()));
    let mut report = Report::new("MirrorComparison", &topics);
    if status.phase != Phase::Promoted {
        let table =
            Table::new(["TOPIC", "EQUAL", "COMPACTED SINCE", "NOT COPIED YET", "RESULT"], topics.iter().map(row));
        report = report.table(table).with_warnings(status.problems.iter().map(ToString::to_string));
    } else if differences.is_empty() {
        report = report.text("The source has received no records since the promotion.");
    }
    cx.print(&report)?;

    if differences.is_empty() {
        return Ok(());
    }
    let error =
        Error::new(Exit::CheckFailed, format!("the source differs in {}", plural(differences.len(), "partition")));
    Err(error.why(abbreviate(&differences)).hint(remedy))
}

fn remedy<'a>(is_promoted: bool, mut comparisons: impl Iterator<Item = &'a Comparison>) -> &'static str {
    if is_promoted {
        "find the application that still writes to the source, and move those records with `ottla consume` and `ottla produce`"
    } else if comparisons.any(|comparison| comparison.difference == Some(Difference::NoSource)) {
        "keep the copies that the source no longer lists, and find out whether they were deleted there or are hidden by an ACL"
    } else {
        "to copy a topic again, delete it in the destination with `ottla topic delete`"
    }
}

fn by_topic(comparisons: BTreeMap<TopicPartition, Comparison>) -> Vec<TopicComparison> {
    let mut topics = BTreeMap::new();
    for (partition, comparison) in comparisons {
        let new = || TopicComparison { topic: Arc::clone(&partition.topic), ..TopicComparison::default() };
        let sums = topics.entry(Arc::clone(&partition.topic)).or_insert_with(new);
        sums.equal += comparison.equal;
        sums.compacted += comparison.compacted;
        sums.lag += comparison.lag;

        if let Some(difference) = comparison.difference {
            sums.differences.push(format!("{partition}: {difference}"));
        }
    }
    topics.into_values().collect()
}

fn row(topic: &TopicComparison) -> [Cell; 5] {
    let result = if topic.differences.is_empty() { Cell::from("equal").good() } else { Cell::from("different").bad() };
    [
        topic.topic.to_string().into(),
        Cell::count(topic.equal),
        Cell::count(topic.compacted),
        Cell::count(topic.lag),
        result,
    ]
}

#[cfg(test)]
mod tests {
    use ottla_client::Offset;

    use super::*;

    #[test]
    fn a_deletion_is_advised_only_if_the_source_has_every_topic() {
        let with = |difference| Comparison { difference: Some(difference), ..Comparison::default() };
        let comparisons = [with(Difference::Unequal(Offset::ZERO)), with(Difference::NoSource)];

        assert!(remedy(false, comparisons[..1].iter()).contains("topic delete"));
        assert!(!remedy(false, comparisons.iter()).contains("topic delete"));
    }
}
