//! `ottla mirror verify`.

use std::cell::RefCell;
use std::sync::Arc;

use clap::Args;
use ottla_client::TopicPartition;
use ottla_collections::OrdMap;
use ottla_mirror::{Comparison, Difference, Phase};
use ottla_operations::registry::{Field, ImportPlan, Unresolved, UsedSchemas};
use ottla_operations::text::{abbreviate, plural};
use serde::Serialize;

use super::driver::{Driver, parse_name};
use super::schemas::Schemas;
use super::source::SourceArgs;
use crate::context::Context;
use crate::endpoints::RegistryArgs;
use crate::error::{Error, Exit, Result};
use crate::output::{Cell, Report, Table};

#[derive(Debug, Args)]
pub(super) struct VerifyArgs {
    /// The name of the mirror.
    #[arg(value_parser = parse_name)]
    name: String,
    #[command(flatten)]
    registry: RegistryArgs,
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
    /// The schemas that its records use, and that only the source's registry resolves.
    unresolved_schemas: Vec<String>,
}

/// The result for the registries.
#[derive(Debug, Default)]
struct SchemaComparison {
    /// Absent if they were not compared.
    summary: Option<String>,
    warnings: Vec<String>,
    conflicts: Vec<String>,
    unresolved: Vec<Unresolved>,
}

pub(super) async fn run(args: VerifyArgs, cx: &Context) -> Result<()> {
    let source = args.source.resolve(cx)?;
    let admin = source.admin(cx)?;
    let driver = Driver::connect(cx, Some(admin.clone())).await?;
    let status = ottla_mirror::status(&driver, &args.name).await?;
    source.check(&admin).await?;

    let is_promoted = status.phase == Phase::Promoted;
    let schemas =
        if status.settings.copies_schemas { source.schemas(Some(&status), args.registry, cx) } else { Ok(None) };
    let used = RefCell::new(UsedSchemas::default());

    driver.show_progress("Comparing");
    let comparisons = ottla_mirror::verify(&driver, &args.name, |partition, key, value, headers| {
        if matches!(schemas, Ok(Some(_))) {
            let mut used = used.borrow_mut();
            used.add(&partition.topic, Field::Key, key, headers);
            used.add(&partition.topic, Field::Value, value, headers);
        }
    });
    let comparisons = comparisons.await?;
    driver.hide_progress();

    let schemas = match schemas {
        Ok(Some(schemas)) if is_promoted => compare_promoted_schemas(schemas, cx).await,
        Ok(Some(schemas)) => compare_schemas(schemas, &used.into_inner(), cx).await?,
        Ok(None) => SchemaComparison::default(),
        // The records can be compared without the source's registry.
        Err(error) => SchemaComparison::skipped(&error),
    };

    let remedy = remedy(is_promoted, comparisons.values());
    let topics = by_topic(comparisons, &schemas.unresolved);
    let differences = Vec::from_iter(topics.iter().flat_map(|topic| topic.differences.clone()));
    let mut report = Report::new("MirrorComparison", &topics).with_warnings(&schemas.warnings);
    if !is_promoted {
        let table =
            Table::new(["TOPIC", "EQUAL", "COMPACTED SINCE", "NOT COPIED YET", "RESULT"], topics.iter().map(row));
        report = report.table(table).with_warnings(status.problems.iter().map(ToString::to_string));
    } else if differences.is_empty() {
        report = report.text("The source has received no records since the promotion.");
    }
    if let Some(summary) = &schemas.summary {
        report = report.text(summary);
    }
    cx.print(&report)?;

    if differences.is_empty() {
        return schemas.check();
    }
    let error =
        Error::new(Exit::CheckFailed, format!("the source differs in {}", plural(differences.len(), "partition")));
    Err(error.why(abbreviate(&differences)).hint(remedy))
}

/// A version that is not copied yet is no difference, like a record. The promotion copies it at the latest.
async fn compare_schemas(mut schemas: Schemas, used: &UsedSchemas, cx: &Context) -> Result<SchemaComparison> {
    let (plan, unresolved) = Box::pin(schemas.verify(used, cx)).await?;

    let mut warnings = Vec::from_iter(plan.warning());
    if plan.missing_versions() > 0 {
        warnings.push(format!("not copied yet: {}", plural(plan.missing_versions(), "schema version")));
    }
    Ok(SchemaComparison { summary: Some(summarize(&plan)), warnings, conflicts: plan.conflicts, unresolved })
}

/// Only warns, because both registries may rightly have changed since the promotion, and the source's may be gone.
async fn compare_promoted_schemas(mut schemas: Schemas, cx: &Context) -> SchemaComparison {
    let plan = match Box::pin(schemas.plan(cx)).await {
        Ok(plan) => plan,
        Err(error) => return SchemaComparison::skipped(&error),
    };

    let mut warnings = Vec::new();
    let count = plan.missing_versions() + plan.conflicts.len();
    if count > 0 {
        warnings.push(format!(
            "the source's registry has {} that this cluster's lacks; find out which application registers there",
            plural(count, "schema version")
        ));
    }
    SchemaComparison { summary: Some(summarize(&plan)), warnings, ..SchemaComparison::default() }
}

fn summarize(plan: &ImportPlan) -> String {
    format!("Compared the schemas of {}.", plural(plan.subjects, "subject"))
}

impl SchemaComparison {
    fn skipped(error: &Error) -> Self {
        Self { warnings: vec![format!("the schemas were not compared: {error}")], ..Self::default() }
    }

    fn check(&self) -> Result<()> {
        if !self.conflicts.is_empty() {
            let error = Error::new(Exit::CheckFailed, "this cluster's registry has other schemas than the source's");
            return Err(error.why(abbreviate(&self.conflicts)).hint("delete them permanently in this cluster"));
        }

        if !self.unresolved.is_empty() {
            let error = Error::new(Exit::CheckFailed, "copied records use schemas that the mirror cannot copy");
            return Err(error.why(abbreviate(&self.unresolved)).hint(
                "the source resolves these ids, but lists no version with them. Let its user read all subjects, or \
                 register the schemas again there",
            ));
        }
        Ok(())
    }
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

fn by_topic(comparisons: OrdMap<TopicPartition, Comparison>, unresolved: &[Unresolved]) -> Vec<TopicComparison> {
    let mut topics = OrdMap::new();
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

    for schema in unresolved {
        let sums = topics.get_mut(&schema.topic).expect("its records have been compared");
        sums.unresolved_schemas.push(schema.to_string());
    }
    topics.into_values().collect()
}

fn row(topic: &TopicComparison) -> [Cell; 5] {
    let is_equal = topic.differences.is_empty() && topic.unresolved_schemas.is_empty();
    let result = if is_equal { Cell::from("equal").good() } else { Cell::from("different").bad() };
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
