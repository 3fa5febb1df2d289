//! `ottla cluster events`.

use clap::Args;
use ottla_collections::OrdMap;
use ottla_operations::activity::{self, EventQuery, Id, Incident, Level, TimelineEvent};

use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::units::{format_time, parse_time};
use crate::watch::Watch;

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla cluster events",
    "ottla cluster events --since -2h --until -1h --why",
    "ottla cluster events --topic orders --since -30d",
]))]
pub(super) struct EventsArgs {
    /// The start of the range: -2h, 2026-11-30T03:00 or @MILLIS.
    #[arg(long, value_name = "TIME", default_value = "-24h", allow_hyphen_values = true, value_parser = parse_time)]
    since: i64,
    /// The end of the range [default: now].
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, value_parser = parse_time)]
    until: Option<i64>,
    /// Only the incidents that involve this topic.
    #[arg(short, long, group = "about")]
    topic: Option<String>,
    /// Only the incidents that involve this group.
    #[arg(short, long, group = "about")]
    group: Option<String>,
    /// Only the incidents that involve this node.
    #[arg(long, value_name = "ID", group = "about")]
    broker: Option<i32>,
    /// List the events of each incident, with their causes.
    #[arg(long)]
    why: bool,
    #[command(flatten)]
    watch: Watch,
}

pub(super) async fn run(args: EventsArgs, cx: &Context) -> Result<()> {
    if args.until.is_some_and(|until| until < args.since) {
        return Err(Error::usage("--until is before --since").hint("set --since too; it defaults to -24h"));
    }

    let topic = args.topic.map(|name| Id::Topic(name.into()));
    let group = args.group.map(|name| Id::Group(name.into()));
    let about = topic.or(group).or(args.broker.map(Id::Broker));
    let query = EventQuery { since_ms: Some(args.since), until_ms: args.until, about };
    args.watch.run(cx, async || report(cx, &query, args.why).await).await
}

async fn report(cx: &Context, query: &EventQuery, with_causes: bool) -> Result<Report> {
    let mut timeline = activity::timeline(&cx.responsive_admin().await?, query).await?;
    if !timeline.is_available {
        return Err(Error::new(Exit::Failure, "the brokers keep no event history")
            .why("only Ottla does, unless ottla.event.history.max.bytes is 0")
            .hint("read the logs of the controllers and the brokers"));
    }

    timeline.incidents.reverse();
    let mut rows = Vec::new();
    for incident in &timeline.incidents {
        let mut text = Cell::from(&incident.text);
        if !incident.summary.is_empty() {
            text = text.annotated(&incident.summary);
        }

        let duration = if incident.is_ongoing {
            "ongoing".into()
        } else {
            Cell::millis(incident.ended_at_ms.abs_diff(incident.started_at_ms))
        };

        let time = format_time(incident.started_at_ms);
        rows.push([time.into(), duration, Cell::count(incident.events.len()), styled(text, incident.level)]);

        if with_causes && incident.events.len() > 1 {
            rows.extend(event_rows(incident));
        }
    }

    let gaps = timeline.gaps.iter().map(|gap| {
        let time = format_time(gap.before_ms);
        format!(
            "some {} events up to {time} may be missing: displaced, dropped, damaged, or too many to list",
            gap.category.name()
        )
    });

    let report =
        Report::new("Incident", &timeline.incidents).table(Table::new(["TIME", "LASTED", "EVENTS", "WHAT"], rows));
    Ok(report.with_warnings(&timeline.warnings).with_warnings(gaps).if_empty("No events in this range."))
}

fn event_rows(incident: &Incident) -> Vec<[Cell; 4]> {
    let by_id: OrdMap<&str, &TimelineEvent> = incident.events.iter().map(|it| (&*it.id, it)).collect();
    let mut rows = Vec::new();
    for event in &incident.events {
        let mut text = format!("  {}", event.text);
        let mut effect = event;
        while let Some(link) = &effect.cause
            && let Some(cause) = by_id.get(&*link.id)
        {
            let because = if link.is_guess { "probably because" } else { "because" };
            let clause =
                cause.text.strip_prefix("The ").map_or_else(|| cause.text.clone(), |rest| format!("the {rest}"));
            text = format!("{text}, {because} {clause}");
            effect = cause;
        }

        rows.push([format_time(event.time_ms).into(), "".into(), "".into(), styled(text.into(), event.level)]);
    }

    rows
}

fn styled(text: Cell, level: Level) -> Cell {
    if level == Level::Alarm { text.bad() } else { text }
}
