//! `ottla bench`: measures throughput and latency.

mod consume;
mod end_to_end;
mod measurement;
mod produce;

use std::num::NonZeroU64;

use clap::{Args, Subcommand};
use ottla_client::admin::NewTopic;

use self::measurement::Measurement;
use self::produce::Load;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::help::examples;
use crate::interrupt::Interrupt;
use crate::pace::{parse_positive_count, parse_rate};
use crate::units::now_ms;

#[derive(Debug, Args)]
pub(crate) struct BenchArgs {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// Measure the produce throughput, and the latency until the acknowledgement.
    #[command(after_help = examples(&[
        "ottla bench produce --records 5k --size 1KiB",
        "ottla bench produce --records 200 --rate 1k",
    ]))]
    Produce {
        #[command(flatten)]
        topic: TopicArgs,
        /// The number of records.
        #[arg(short = 'n', long, value_name = "N", default_value = "1M", value_parser = parse_positive_count)]
        records: NonZeroU64,
        /// Records per second [default: as many as possible, so that latency is mostly time in the producer's buffer].
        #[arg(long, value_name = "N", value_parser = parse_rate)]
        rate: Option<NonZeroU64>,
        #[command(flatten)]
        load: Load,
    },
    /// Measure the consume throughput, from the start of a topic. A temporary topic is filled first.
    #[command(after_help = examples(&["ottla bench consume --records 5k", "ottla bench consume orders"]))]
    Consume {
        #[command(flatten)]
        topic: TopicArgs,
        /// The maximum number of records.
        #[arg(short = 'n', long, value_name = "N", default_value = "1M", value_parser = parse_positive_count)]
        records: NonZeroU64,
        #[command(flatten)]
        load: Load,
    },
    /// Measure the latency from a producer to a consumer, at a fixed rate and with linger.ms=0.
    #[command(after_help = examples(&["ottla bench e2e --records 200 --rate 1k"]))]
    E2e {
        #[command(flatten)]
        topic: TopicArgs,
        /// The number of records.
        #[arg(short = 'n', long, value_name = "N", default_value = "10k", value_parser = parse_positive_count)]
        records: NonZeroU64,
        /// Records per second.
        #[arg(long, value_name = "N", default_value = "1k", value_parser = parse_rate)]
        rate: NonZeroU64,
        #[command(flatten)]
        load: Load,
    },
}

#[derive(Debug, Args)]
struct TopicArgs {
    /// An existing topic, which keeps the records that are sent [default: a temporary topic].
    topic: Option<String>,
    /// The number of partitions of the temporary topic.
    #[arg(short, long, value_name = "N", default_value = "6", conflicts_with = "topic")]
    #[arg(value_parser = clap::value_parser!(i32).range(1..))]
    partitions: i32,
    /// The replication factor of the temporary topic [default: the cluster's].
    #[arg(short, long, value_name = "N", conflicts_with = "topic", value_parser = clap::value_parser!(i16).range(1..))]
    replication_factor: Option<i16>,
}

/// The context of a benchmark. On Ctrl-C, a benchmark stops and returns what it has measured.
#[derive(Debug)]
struct Bench<'a> {
    cx: &'a Context,
    topic: &'a str,
    interrupt: &'a Interrupt,
}

pub(crate) async fn run(args: BenchArgs, cx: &Context) -> Result<()> {
    let (Verb::Produce { topic, .. } | Verb::Consume { topic, .. } | Verb::E2e { topic, .. }) = &args.verb;
    let admin = cx.admin().await?;

    // Catch Ctrl-C from here on, so that it cannot leave the temporary topic behind.
    let interrupt = cx.catch_interrupt("a temporary topic may remain");
    let name = prepare_topic(topic, cx).await?;
    let measured = measure(&args.verb, &Bench { cx, topic: &name, interrupt: &interrupt }).await;

    if topic.topic.is_none()
        && let Err(error) = admin.delete_topic(&name).await
    {
        cx.warn(format!("cannot delete the temporary topic \"{name}\": {error}"));
    }

    cx.print(&measured?.report())?;
    interrupt.check()
}

async fn prepare_topic(args: &TopicArgs, cx: &Context) -> Result<String> {
    if let Some(name) = &args.topic {
        return crate::topic::find(cx, name).await.map(|_| name.clone());
    }

    let name = format!("ottla-bench-{}-{}", now_ms(), std::process::id());
    let topic = NewTopic::new(&name).partitions(args.partitions);
    let topic = args.replication_factor.into_iter().fold(topic, NewTopic::replication_factor);
    let created = cx.admin().await?.create_topic(topic).await;
    created.map_err(|error| Error::from(error).context("cannot create a temporary topic"))?;
    Ok(name)
}

async fn measure(verb: &Verb, bench: &Bench<'_>) -> Result<Measurement> {
    match verb {
        Verb::Produce { records, rate, load, .. } => produce::measure(bench, load, records.get(), *rate).await,
        Verb::Consume { topic, records, load } => {
            if topic.topic.is_none() {
                produce::measure(bench, load, records.get(), None).await?;
            }
            consume::measure(bench, records.get()).await
        }
        Verb::E2e { records, rate, load, .. } => end_to_end::measure(bench, load, records.get(), *rate).await,
    }
}

impl Bench<'_> {
    /// Runs `work` until it ends or Ctrl-C arrives.
    async fn until_interrupted(&self, work: impl Future<Output = Result<()>>) -> Result<()> {
        tokio::select! {
            biased;
            _ = self.interrupt.wait() => Ok(()),
            result = work => result,
        }
    }
}
