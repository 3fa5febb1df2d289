//! `ottla produce`: sends records from arguments, files or standard input.
//!
//! The command stops reading at the first record that fails, and succeeds only if every record was delivered.
//! Arguments and regular files are checked in full before anything is created, registered or sent.

mod deliveries;
mod destination;
mod encoding;
mod input;
mod layout;
mod preparer;
mod schema_ids;

use std::ffi::OsString;
use std::io::{IsTerminal as _, stdin};
use std::num::NonZeroU64;
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;
use std::time::Instant;

use clap::Args;
use ottla_client::{Acks, ErrorCode, Producer};
use ottla_operations::cleanup_policy::warn_if_not_compacted;
use ottla_operations::shell::Command;
use serde::Serialize;

use self::deliveries::{Deliveries, Totals};
use self::destination::Destination;
use self::encoding::EncodingArgs;
use self::input::{Content, Framing, Input, is_stdin, total_size};
use self::layout::Layout;
use self::preparer::Preparer;
use self::schema_ids::{Pass, SchemaIds};
use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::help::examples;
use crate::output::{Cell, Report, Table};
use crate::pace::{Pace, parse_rate};
use crate::producer_args::ProducerArgs;
use crate::progress::Progress;
use crate::terminal::Format;
use crate::units::{format_bytes, format_duration, plural};

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla produce orders --key ann --header source=shop '{\"total\": 12}'",
    "printf 'ann:1 tea\\nbob:2 cups\\n' | ottla produce orders --key-sep :",
    "seq 1000 > numbers.txt",
    "ottla produce numbers --create --file numbers.txt --compression zstd",
    "echo '{\"key\": \"ann\", \"value\": {\"base64\": \"/wA=\"}}' | ottla produce orders --json",
    "ottla produce orders --key ann --tombstone",
    "ottla produce numbers --key 7 --key-format int64 --value-format hex 'ca fe'",
    crate::schema::EXAMPLE_FILE,
    "ottla produce sales --create --schema order.avsc '{\"total\": 12}'",
    "ottla produce sales --schema latest '{\"total\": 7}'",
]))]
pub(crate) struct ProduceArgs {
    /// The topic.
    topic: String,
    /// One record per argument. Without arguments or --file, one record per line of standard input.
    #[arg(value_name = "VALUE", conflicts_with_all = ["files", "whole", "null_delimited", "tombstone"])]
    values: Vec<OsString>,
    /// Read one record per line of this file, except for blank lines; may be repeated.
    #[arg(short, long = "file", value_name = "FILE", conflicts_with = "tombstone")]
    files: Vec<PathBuf>,
    /// Send each file, or all of standard input, as one record with exactly its bytes.
    #[arg(long, conflicts_with_all = ["null_delimited", "tombstone"])]
    whole: bool,
    /// Records end with a zero byte instead of a line break, and keep all their other bytes.
    #[arg(short = '0', long, conflicts_with = "tombstone")]
    null_delimited: bool,
    #[command(flatten)]
    layout: Layout,
    #[command(flatten)]
    encoding: EncodingArgs,
    /// Create the topic with the cluster's defaults if it does not exist. With --json, also register missing schemas.
    ///
    /// The topic gets more partitions if --partition, the arguments or a regular file need them.
    #[arg(long)]
    create: bool,
    /// Send at most this many records per second.
    #[arg(long, value_name = "N", value_parser = parse_rate)]
    rate: Option<NonZeroU64>,
    /// Send all records in one transaction, which is aborted if a record fails or on Ctrl-C.
    #[arg(long, value_name = "ID")]
    transactional_id: Option<String>,
    #[command(flatten)]
    producer: ProducerArgs,
}

#[derive(Debug, Serialize)]
struct Summary<'a> {
    topic: &'a str,
    #[serde(flatten)]
    totals: &'a Totals,
}

pub(crate) async fn run(args: ProduceArgs, cx: &Context) -> Result<()> {
    let headers = args.layout.headers()?;
    let is_repeatable = total_size(&paths(&args))?.is_some();
    let id = args.transactional_id.as_ref().map(|id| ("transactional.id", id));
    // Only `--create` creates the topic, so that a mistyped name is an error.
    let builder = args.producer.builder(cx, &[("allow.auto.create.topics", "false")])?.set_all(id);
    let producer = cx.connect(builder.connect()).await?;
    let destination = Box::pin(Destination::find(&args.topic, args.create, cx)).await?;

    let schema_ids = SchemaIds::new(cx, &args.topic, args.create);
    let encoders = Box::pin(args.encoding.load(&args.topic, headers, schema_ids, cx)).await?;
    let mut preparer = Preparer::new(&args.topic, destination, &args.layout, encoders);
    if is_repeatable {
        check_all(open_input(&args, cx)?, &mut preparer, cx).await?;
    }

    Box::pin(preparer.set_up(cx)).await?;
    if args.layout.tombstone
        && let Some(warning) = warn_if_not_compacted(&cx.admin().await?, &args.topic).await
    {
        cx.warn(warning);
    }

    let mut input = open_input(&args, cx)?;
    let is_transactional = producer.config().transactional_id.is_some();
    if is_transactional {
        producer.init_transactions().await?;
        producer.begin_transaction()?;
    }

    let interrupt = cx.catch_interrupt("some records may not have been delivered");
    let started_at = Instant::now();
    // Show no progress for interactive input, because it would overwrite what the user is typing.
    let progress = (!is_typed(&args)).then(|| cx.progress(&args.topic, input.size_bytes));
    let mut deliveries = Deliveries::new(&producer);
    let sending = send_all(&args, &mut preparer, &mut input, &producer, &mut deliveries, progress.as_ref());
    let sent = tokio::select! {
        biased;
        signal = interrupt.wait() => Err(signal.into()),
        sent = sending => sent,
    };
    drop(progress);

    let progress = cx.progress("Waiting for acknowledgements", None);
    let (flushed, totals) = deliveries.finish(&producer).await;
    // Check for Ctrl-C even after EOF. The signal also stops the program that writes the input, so the input may be
    // incomplete.
    let sent = sent.and(interrupt.check());
    let mut result = if is_transactional {
        // Prefer the error in `sent`: it came first, and any error in `flushed` is likely to be its consequence.
        end_transaction(&producer, sent.and(flushed), started_at, cx).await
    } else {
        // Prefer the error in `flushed`, because a lost record matters more than the reason why sending stopped.
        flushed.and(sent)
    };
    result = result.and(producer.close().await.map_err(Error::from));
    drop(progress);

    if preparer.has_consumed_input && !is_repeatable {
        result = result.map_err(hint_at_lost_input);
    }

    if result.is_err() && (is_transactional || totals.records == 0) {
        return result;
    }
    let printed = print_summary(&args.topic, &totals, producer.config().acks, started_at, cx);
    result.map_err(|error| error.with_exit(Exit::Partial)).and(printed)
}

/// `consume` commits a record once it has left the pipe, and cannot learn that this command has then failed.
fn hint_at_lost_input(error: Error) -> Error {
    let seek = Command::new("group seek").arg("GROUP").option("--to", "POSITION");
    error.hint(format!(
        "if `consume --group` wrote the input, the group may have committed records that were not delivered; move it \
         back with `{seek}`"
    ))
}

fn paths(args: &ProduceArgs) -> Vec<PathBuf> {
    match (args.values.is_empty() && !args.layout.tombstone, args.files.is_empty()) {
        (true, true) => vec!["-".into()],
        (true, false) | (false, _) => args.files.clone(),
    }
}

fn is_typed(args: &ProduceArgs) -> bool {
    paths(args).iter().any(|path| is_stdin(path)) && stdin().is_terminal()
}

fn open_input(args: &ProduceArgs, cx: &Context) -> Result<Input> {
    if args.layout.tombstone {
        return Ok(Input::from_arguments([&b""[..]].into_iter()));
    }
    if !args.values.is_empty() {
        return Ok(Input::from_arguments(args.values.iter().map(|value| value.as_bytes())));
    }

    if is_typed(args) {
        cx.note("Reading records from the terminal. Press Ctrl-D to finish.");
    }

    let framing = if args.whole {
        Framing::Whole
    } else if args.null_delimited {
        Framing::NullDelimited
    } else {
        Framing::Lines
    };
    let is_text = framing == Framing::Lines || args.layout.json || args.encoding.parses_values();
    Input::from_files(paths(args), framing, if is_text { Content::Text } else { Content::Binary })
}

/// Fails at the first entry that could not be sent, and changes nothing.
async fn check_all(mut input: Input, preparer: &mut Preparer<'_>, cx: &Context) -> Result<()> {
    let _progress = cx.progress("Checking the input", None);
    while let Some(chunk) = input.next().await? {
        for (location, entry) in chunk.entries() {
            preparer.prepare(entry, location, Pass::Check).await?;
        }
    }
    Ok(())
}

/// Hands the input to the producer, until it ends or a record fails.
async fn send_all(
    args: &ProduceArgs,
    preparer: &mut Preparer<'_>,
    input: &mut Input,
    producer: &Producer,
    deliveries: &mut Deliveries,
    progress: Option<&Progress>,
) -> Result<()> {
    let mut pace = args.rate.map(Pace::new);
    let mut read_bytes = 0;
    loop {
        let chunk = tokio::select! {
            biased;
            chunk = input.next() => chunk?,
            error = deliveries.failure() => return Err(error),
        };

        let Some(chunk) = chunk else { return Ok(()) };
        for (location, entry) in chunk.entries() {
            let Some(parsed) = preparer.prepare(entry, location, Pass::Send).await? else { continue };

            if let Some(pace) = &mut pace {
                pace.forget_backlog();
                pace.next().await;
            }

            deliveries.send(producer, preparer.record(&parsed), location).await?;
            read_bytes += entry.len() as u64 + 1;
            progress.inspect(|progress| progress.update(|| (read_bytes, deliveries.totals().to_string())));
        }
    }
}

async fn end_transaction(producer: &Producer, sent: Result<()>, started_at: Instant, cx: &Context) -> Result<()> {
    let result = match sent {
        Ok(()) => producer.commit_transaction().await.map_err(|error| {
            let unknown = "the transaction may or may not have been committed";
            let message = if error.is_retriable() { unknown } else { "cannot commit the transaction" };
            Error::from(error).context(message)
        }),
        Err(error) => {
            match producer.abort_transaction().await {
                Ok(()) => cx.note("Aborted the transaction."),
                Err(error)
                    if matches!(error.code(), Some(ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch)) =>
                {
                    cx.note("The producer was fenced, so the transaction has already been aborted.");
                }
                Err(error) => cx.warn(format!("cannot abort the transaction, so it is left to time out: {error}")),
            }

            Err(error)
        }
    };

    let limit_ms = producer.config().transaction_timeout_ms;
    if started_at.elapsed().as_millis() < limit_ms.into() {
        return result;
    }

    result.map_err(|error| {
        error.hint(format!("the transaction took too long; raise -X transaction.timeout.ms={limit_ms}"))
    })
}

fn print_summary(topic: &str, totals: &Totals, acks: Acks, started_at: Instant, cx: &Context) -> Result<()> {
    if cx.format() != Format::Table {
        let row = [topic.into(), Cell::count(totals.records), Cell::bytes(totals.bytes)];
        let table = Table::new(["TOPIC", "RECORDS", "BYTES"], [row]);
        return cx.print(&Report::new("Produced", [Summary { topic, totals }]).table(table));
    }

    let records = plural(totals.records, "record");
    let size = format_bytes(totals.bytes);
    let elapsed = format_duration(started_at.elapsed());
    cx.note(match (totals.records, totals.last_partition, totals.last_offset) {
        _ if acks == Acks::None => format!("Sent {records} ({size}) to {topic}, without waiting for acknowledgements."),
        (1, Some(partition), Some(offset)) => {
            format!("Produced 1 record to {topic}, partition {partition}, offset {offset}.")
        }
        _ => format!("Produced {records} ({size}) to {topic} in {elapsed}."),
    });

    Ok(())
}
