//! `ottla mirror move`.

use clap::Args;
use ottla_mirror::{GroupMove, Side};
use serde_json::json;

use super::driver::{Driver, parse_name};
use super::source::SourceArgs;
use crate::confirm::DryRun;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::{Cell, Report, Table};

#[derive(Debug, Args)]
pub(super) struct MoveArgs {
    /// The name of the mirror.
    #[arg(value_parser = parse_name)]
    name: String,
    /// The id of the group.
    group: String,
    /// Move it back to the source. The source's user needs READ on the group for that.
    #[arg(long)]
    back: bool,
    #[command(flatten)]
    dry_run: DryRun,
    #[command(flatten)]
    source: SourceArgs,
}

pub(super) async fn run(args: MoveArgs, cx: &Context) -> Result<()> {
    let source = args.source.resolve(cx)?;
    let admin = source.admin(cx)?;
    source.check(&admin).await?;
    let driver = Driver::connect(cx, Some(admin)).await?;

    let group = &args.group;
    let to = if args.back { Side::Source } else { Side::Destination };
    let not_moved = |error| Error::from(error).context(format!("cannot move the group {group}"));
    let plan = Box::pin(ottla_mirror::plan_move(&driver, &args.name, group, to)).await.map_err(not_moved)?;

    let report = report(&plan);
    let Some(approved) = args.dry_run.approve(cx, plan) else { return cx.print(&report) };
    approved.apply(&driver).await.map_err(not_moved)?;

    let address = if args.back { "the source's" } else { "this cluster's" };
    cx.print(&report.lines([format!("The group {group} is in {to}. Start its members with {address} address.")]))
}

fn report(plan: &GroupMove) -> Report {
    let mut offsets = Vec::new();
    let mut rows = Vec::new();
    for (partition, commit) in &plan.offsets {
        let topic = &partition.topic;
        let index = partition.partition.get();
        let offset = commit.offset.get();
        offsets.push(json!({ "topic": topic, "partition": index, "offset": offset }));
        rows.push([topic.to_string().into(), Cell::from(index.to_string()), Cell::from(offset.to_string())]);
    }

    let item = json!({ "mirror": plan.mirror, "group": plan.group, "home": plan.to, "offsets": offsets });
    let report = Report::new("GroupMove", [item]).with_warnings(&plan.warnings);
    if rows.is_empty() { report } else { report.table(Table::new(["TOPIC", "PARTITION", "OFFSET"], rows)) }
}
