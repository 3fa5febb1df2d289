//! `ottla topic trim`.

use clap::Args;
use ottla_operations::changes::RecordDeletion;
use ottla_operations::cleanup_policy::check_trimmable;
use ottla_operations::impact::Impact;
use ottla_operations::positions::{explain_position, locate_all};
use ottla_operations::seek::{Trim, plan_trim};
use serde::Serialize;

use crate::confirm::Confirm;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::help::examples;
use crate::impact::with_impact;
use crate::outcome::all_succeeded;
use crate::output::{Cell, Report, Table};
use crate::units::{Position, parse_position, up_to_records};

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla topic trim orders --before -7d --dry-run",
    "ottla topic trim orders --before -100 --partition 0 --yes",
    "ottla topic trim orders --before @latest --yes",
]))]
pub(super) struct TrimArgs {
    /// The topic.
    topic: String,
    /// The first record to keep: an offset, a time such as -7d, -N for the last N records of each partition, or @latest
    /// to keep none.
    #[arg(long, value_name = "POSITION", allow_hyphen_values = true, value_parser = parse_position)]
    before: Position,
    /// Trim only these partitions.
    #[arg(short, long = "partition", value_name = "N,...", value_delimiter = ',')]
    partitions: Vec<i32>,
    #[command(flatten)]
    confirm: Confirm,
}

#[derive(Serialize)]
struct Item<'a> {
    #[serde(flatten)]
    trim: &'a Trim,
    /// The time in `--before`.
    time_ms: Option<i64>,
}

pub(super) async fn run(args: TrimArgs, cx: &Context) -> Result<()> {
    if let Position::Shift(0..) = args.before {
        let error = Error::usage("a number of records counts back from the end, so it must be negative");
        return Err(error.hint("--before -100 keeps the last 100 records, and --before @latest keeps none"));
    }

    let topic = super::find_external(cx, &args.topic).await?;
    let partitions = super::select(&topic, &args.partitions)?;
    check_trimmable(&cx.responsive_admin().await?, &args.topic).await?;

    let progress = cx.progress("Reading offsets", None);
    let located =
        Box::pin(locate_all(&cx.admin().await?, &partitions, args.before)).await.map_err(super::lookup_error)?;
    drop(progress);

    let mut plan = plan_trim(&located)
        .map_err(|error| Error::usage(error.to_string()).hint("--before @latest deletes all records"))?;
    let impact = Impact::of_trim(&cx.responsive_admin().await?, &plan).await;
    // The impact is computed from offsets, but the user has asked to keep a number of records.
    for (trim, target) in plan.iter_mut().zip(located.values()) {
        trim.kept_records = target.counted_records.unwrap_or(trim.kept_records);
    }
    cx.print(&with_impact(preview(&plan, args.before), &impact))?;

    let total = plan.iter().map(|it| u128::from(it.deleted_records)).sum::<u128>();
    if total == 0 {
        cx.note("No records to delete.");
        return Ok(());
    }

    let records = format!("{} of topic {}", up_to_records(total), args.topic);
    let mut admin = cx.admin().await?;
    let plan = RecordDeletion { topic, trims: plan };
    let question = format!("Permanently delete {records}?");
    let Some(plan) = args.confirm.approve(cx, plan, &mut admin, question).await? else { return Ok(()) };

    all_succeeded("trim", "partition", plan.apply(&admin).await)?;
    match impact.freed {
        Some(freed) => cx.note(format!("Deleted {records}. {}", freed.describe())),
        None => cx.note(format!("Deleted {records}.")),
    }
    Ok(())
}

fn preview(plan: &[Trim], before: Position) -> Report {
    let rows = plan.iter().map(|trim| {
        let [deleted, kept] = [trim.deleted_records, trim.kept_records].map(Cell::count);
        [trim.partition.into(), trim.log_start_offset.into(), trim.new_log_start_offset.into(), deleted, kept]
    });

    Report::new("Trim", plan.iter().map(|trim| Item { trim, time_ms: before.time_ms() }))
        .table(Table::new(["PARTITION", "START", "NEW-START", "DELETE", "KEEP"], rows))
        .lines(explain_position(before))
}
