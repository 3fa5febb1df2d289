//! `ottla group explain`.

use std::time::{Duration, Instant};

use clap::Args;
use ottla_health::Problem;
use ottla_operations::group_health;
use ottla_operations::lag::{Explanation, Finding, GroupLag, LagClient, Verdict, explain};
use serde::Serialize;

use super::lag::{measure, verdict};
use crate::context::Context;
use crate::error::Result;
use crate::help::examples;
use crate::outcome::abbreviate;
use crate::output::{Cell, Report, explain_problems};
use crate::units::{format_duration, parse_duration, plural};

const INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Args)]
#[command(after_help = examples(&["ottla group explain billing", "ottla group explain billing --observe 10s -o json"]))]
pub(super) struct ExplainArgs {
    /// The group.
    group: String,
    /// The longest time to observe an active group. It takes two commits to measure a consumer, and 30s without one to
    /// call it stalled.
    #[arg(long, value_name = "DURATION", default_value = "35s", value_parser = parse_duration)]
    observe: Duration,
}

#[derive(Serialize)]
struct Item<'a> {
    #[serde(flatten)]
    lag: &'a Explanation,
    problems: &'a [Problem],
}

pub(super) async fn run(args: ExplainArgs, cx: &Context) -> Result<()> {
    let mut client = LagClient::new(cx.admin().await?);
    let mut lag = measure(cx, &mut client, &args.group).await?;
    let admin = cx.responsive_admin().await?;

    let needs_observing = !lag.is_conclusive() || group_health::may_be_self_assigned(&admin, &lag).await;
    let started = Instant::now();
    let progress = cx.progress(format!("Observing the progress of {}", args.group), None);
    while needs_observing && !is_settled(&lag) && started.elapsed() < args.observe {
        progress.set_message(format!("{}s of at most {}", started.elapsed().as_secs(), format_duration(args.observe)));
        tokio::time::sleep(INTERVAL).await;
        lag = measure(cx, &mut client, &args.group).await?;
    }
    drop(progress);

    let history = group_health::rebalances(&admin, &lag).await;
    let mut problems = group_health::check(&admin, &lag, history.as_deref().unwrap_or_default()).await;
    let flags = cx.cluster_flags()?;
    problems.items.iter_mut().for_each(|problem| problem.select_cluster(&flags));

    let explanation = explain(&lag);
    let item = Item { lag: &explanation, problems: &problems.items };
    let mut report = Report::new("LagExplanation", [item]).text(headline(&lag, explanation.findings.is_empty()));
    for finding in &explanation.findings {
        report = report.fields(fields(finding));
    }
    report = report.lines(explain_problems(&problems.items));
    cx.print(&report.with_warnings(history.err()).with_warnings(&problems.warnings))
}

/// Returns whether more measurements would tell nothing new. The group of a consumer that keeps crashing is empty or
/// rebalancing now and then, and that of one that assigns itself partitions is empty until it is seen to commit.
fn is_settled(lag: &GroupLag) -> bool {
    let is_committing = lag.partitions.iter().any(|partition| partition.advance.is_some());
    let is_between_members =
        lag.partitions.iter().any(|partition| matches!(partition.verdict, Verdict::NoMembers | Verdict::Rebalancing));

    lag.is_conclusive() && (is_committing || !is_between_members)
}

fn headline(lag: &GroupLag, is_caught_up: bool) -> String {
    let known = lag.known_records().unwrap_or(0);
    let group = &lag.group.id;
    let records = plural(known, "record");
    match (lag.records(), lag.age_ms()) {
        _ if lag.partitions.is_empty() => format!("Group {group} has no assigned partitions and no committed offsets."),
        _ if is_caught_up => format!("Group {group} has consumed every record."),
        (None, _) if known == 0 => format!("The lag of group {group} is unknown."),
        (None, _) => format!("Group {group} is at least {records} behind."),
        (Some(_), None | Some(0)) => format!("Group {group} is {records} behind."),
        (Some(_), Some(ms)) => {
            format!(
                "Group {group} is {records} behind; the oldest is {} old.",
                format_duration(Duration::from_millis(ms))
            )
        }
    }
}

fn fields(finding: &Finding) -> impl Iterator<Item = (&str, Cell)> {
    let rates = finding.rates.map(|rates| {
        format!(
            "{:.0} records/s consumed, {:.0} records/s produced",
            rates.consumed_per_second, rates.produced_per_second
        )
    });

    let fields = [
        ("Verdict", finding.verdict.map(|it| verdict(Some(it)))),
        ("Partitions", Some(abbreviate(&finding.partitions).into())),
        ("Lag", finding.lag_records.map(|records| plural(records, "record").into())),
        ("Owners", (!finding.owners.is_empty()).then(|| abbreviate(&finding.owners).into())),
        ("Rates", rates.map(Cell::from)),
        ("Caught up in", finding.catch_up_ms.map(Cell::millis)),
        ("Retention", retention(finding).map(Cell::from)),
        ("Note", finding.note.map(Cell::from)),
    ];
    fields.into_iter().filter_map(|(label, cell)| Some((label, cell?)))
}

fn retention(finding: &Finding) -> Option<String> {
    match finding.deleted_in_ms {
        Some(0) => Some("may delete unread records at its next check".to_owned()),
        Some(ms) => Some(format!("may delete unread records in {}", format_duration(Duration::from_millis(ms)))),
        None => finding.is_held.then(|| "waits for this group".to_owned()),
    }
}
