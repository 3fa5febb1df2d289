//! `ottla group dead-letters`.

use clap::{Args, Subcommand};
use ottla_client::{ErrorCode, Producer};
use ottla_operations::dead_letters::{DeadLetter, DeadLetters, Redriven, Selection, Status};
use ottla_operations::failure;
use ottla_operations::plan::Approved;
use serde::Serialize;

use super::explain_error;
use crate::confirm::Confirm;
use crate::connection::ClientKind;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::units::{format_time, parse_count, plural};

/// How many dead letters the preview of a redrive shows. Its JSON has all of them.
const PREVIEW_ROWS: usize = 20;
/// How much of a key or a value a table shows.
const CELL_CHARS: usize = 40;

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// List the dead letters that have not been sent back, oldest first.
    ///
    /// They can be those of a share group, or of an application that uses Spring Kafka, Kafka Connect or Kafka Streams.
    #[command(alias = "ls", after_help = examples(&[
        "ottla group dead-letters list workers",
        "ottla group dead-letters list billing --topic dlq.orders --all -o json",
    ]))]
    List(SelectionArgs),
    /// Send the records of dead letters back to their partitions. A second run sends only newer dead letters.
    ///
    /// A record gets the current time, and loses the headers that describe its failure. It is sent only to a topic that
    /// the group consumes, where every other consumer receives it again too.
    #[command(after_help = examples(&[
        "ottla group dead-letters redrive workers --dry-run",
        "ottla group dead-letters redrive billing --topic dlq.orders --limit 10 --yes",
    ]))]
    Redrive {
        #[command(flatten)]
        selection: SelectionArgs,
        /// Send only this dead letter, from the column LETTER. While older ones wait, it is not marked as handled.
        #[arg(long, value_name = "TOPIC-PARTITION@OFFSET")]
        letter: Option<String>,
        #[command(flatten)]
        confirm: Confirm,
    },
}

#[derive(Debug, Args)]
pub(super) struct SelectionArgs {
    /// The group that has failed to process the records. That of a sink connector is connect-NAME.
    group: String,
    /// The dead-letter topic [default: a share group's errors.deadletterqueue.topic.name, or else TOPIC-dlt or
    /// TOPIC.DLT for a topic that the group consumes].
    #[arg(short, long)]
    topic: Option<String>,
    /// Start at the oldest dead letter, even if an earlier redrive has handled it.
    #[arg(short, long)]
    all: bool,
    /// The maximum number of dead letters.
    #[arg(short = 'n', long, value_name = "COUNT", default_value = "1000", value_parser = parse_count)]
    limit: u64,
}

#[derive(Serialize)]
struct Item<'a> {
    topic: &'a str,
    partition: i32,
    offset: i64,
    timestamp_ms: i64,
    source_topic: Option<&'a str>,
    source_partition: Option<i32>,
    source_offset: Option<i64>,
    delivery_count: Option<i16>,
    message: Option<&'a str>,
    status: Status,
    is_handled: bool,
    key_text: Option<String>,
    value_text: Option<String>,
}

pub(super) async fn run(command: Command, cx: &Context) -> Result<()> {
    match command {
        Command::List(selection) => {
            let letters = read(selection, cx).await?;
            let more =
                letters.has_more.then_some("there are more dead letters; raise --limit, or send these back first");
            let warnings = letters.warnings.iter().chain(&letters.omissions);
            cx.print(&report(&letters, usize::MAX).with_warnings(warnings).with_warnings(more))
        }
        Command::Redrive { selection, letter, confirm } => {
            let mut letters = read(selection, cx).await?;
            if let Some(position) = letter {
                letters.choose(&position)?;
            }
            redrive(letters, confirm, cx).await
        }
    }
}

async fn read(SelectionArgs { group, topic, all, limit }: SelectionArgs, cx: &Context) -> Result<DeadLetters> {
    let selection = Selection { group: group.clone(), topic, all, limit: limit.try_into().unwrap_or(usize::MAX) };
    match Box::pin(DeadLetters::read(&cx.admin().await?, selection)).await {
        Err(failure::Error::Client(error)) if error.code() == Some(ErrorCode::GroupIdNotFound) => {
            let error = explain_error(cx, &group, error).await;
            Err(error.hint(
                "name the group that has failed to process the records, which is connect-NAME for a sink connector, \
                 and pass the dead-letter topic with --topic",
            ))
        }
        letters => Ok(letters?),
    }
}

async fn redrive(letters: DeadLetters, confirm: Confirm, cx: &Context) -> Result<()> {
    let report = report(&letters, PREVIEW_ROWS);
    let mut admin = cx.admin().await?;
    if letters.items.is_empty() {
        let report = report.with_warnings(&letters.omissions);
        if !confirm.dry_run.is_set() {
            Box::pin(Approved::without_review(letters).pass_over_others(&admin)).await?;
        }
        return cx.print(&report);
    }

    let preview = Box::pin(letters.preview(&admin)).await?;
    let hidden = letters.items.len().saturating_sub(PREVIEW_ROWS);
    let report = report.text(if hidden > 0 { format!("... and {hidden} more") } else { String::new() });
    cx.print(&report.lines(&preview.summary).with_warnings(preview.warnings))?;

    let count = plural(letters.items.len(), "dead letter");
    if confirm.ask(cx, format!("Redrive {count} of group {}? Records cannot be recalled.", letters.group))? {
        // Even with `--yes`, because reading the dead letters takes long enough for another redrive to run.
        let letters = Approved::after_review::<Error>(letters, &mut admin).await?;
        let producer = Producer::builder("").set_all(cx.properties(ClientKind::Producer)?);
        let Redriven { sent, skipped } = Box::pin(letters.apply(&admin, producer)).await?;
        cx.note(format!("Sent {} back, and skipped {}.", plural(sent, "record"), plural(skipped, "dead letter")));
    }

    Ok(())
}

fn report(letters: &DeadLetters, rows: usize) -> Report {
    let items = letters.items.iter().map(|letter| Item {
        topic: &letters.topic,
        partition: letter.partition,
        offset: letter.offset,
        timestamp_ms: letter.timestamp_ms,
        source_topic: letter.source.as_ref().map(|source| &*source.partition.topic),
        source_partition: letter.source.as_ref().map(|source| source.partition.partition.get()),
        source_offset: letter.source.as_ref().and_then(|source| source.offset),
        delivery_count: letter.delivery_count,
        message: letter.message.as_deref(),
        status: letter.status,
        is_handled: letter.is_handled,
        key_text: letter.key_text(),
        value_text: letter.value_text(),
    });

    let header = ["SOURCE", "LETTER", "TIME", "DELIVERIES", "STATUS", "KEY", "VALUE", "REASON"];
    let rows = letters.items.iter().take(rows).map(|letter| row(letter, letters.position(letter)));
    Report::new("DeadLetter", items)
        .table(Table::new(header, rows))
        .if_empty(format!("No dead letters of group {} are waiting in {}.", letters.group, letters.topic))
}

fn row(letter: &DeadLetter, position: String) -> [Cell; 8] {
    let shorten = |text: String| match text.char_indices().nth(CELL_CHARS) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    };

    let status = Cell::from(letter.status.name());
    let status = if letter.status.is_sent() { status } else { status.warn() };
    [
        letter.source.as_ref().map(ToString::to_string).into(),
        position.into(),
        format_time(letter.timestamp_ms).into(),
        letter.delivery_count.into(),
        if letter.is_handled { status.annotated("handled") } else { status },
        letter.key_text().map(shorten).into(),
        letter.value_text().map(shorten).into(),
        letter.message.as_ref().into(),
    ]
}
