//! `ottla bench produce`, and the load that the other benchmarks share.

use std::num::NonZeroU64;

use clap::Args;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use ottla_client::{Delivery, Producer, Record};
use ottla_random::split_mix;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::Bench;
use super::measurement::{Latencies, Measurement};
use crate::error::{Error, Result};
use crate::pace::Pace;
use crate::producer_args::{ProducerArgs, delivery_error};
use crate::units::parse_bytes;

/// The maximum number of latency samples. A longer run samples only every n-th record, so that the measurement does not
/// limit the throughput.
const SAMPLES: u64 = 50_000;
/// Values repeat after this many bytes, which is more than a batch holds.
const POOL_BYTES: usize = 2 << 20;
const VALUE_BYTES_MAX: u64 = 256 << 20;

#[derive(Debug, Args)]
pub(super) struct Load {
    /// The size of each value. Values are random letters, and records have no key.
    #[arg(short, long, value_name = "BYTES", default_value = "100", value_parser = parse_size)]
    pub(super) size: usize,
    #[command(flatten)]
    producer: ProducerArgs,
}

impl Load {
    /// Returns a producer that has the topic's metadata.
    pub(super) async fn connect(&self, bench: &Bench<'_>, defaults: &[(&str, &str)]) -> Result<Producer> {
        let builder = self.producer.builder(bench.cx, defaults)?;
        let producer = bench.cx.connect(builder.connect()).await?;
        if producer.config().transactional_id.is_some() {
            return Err(Error::usage("the benchmarks do not use transactions").hint("remove -X transactional.id"));
        }

        producer.partition_count(bench.topic).await?;
        Ok(producer)
    }
}

/// Random record values, which are slices of one buffer.
#[derive(Debug)]
pub(super) struct Values {
    pool: Vec<u8>,
    pub(super) size: usize,
    start: usize,
}

impl Values {
    pub(super) fn new(size: usize) -> Self {
        let mut seed = 0;
        let letters = std::iter::repeat_with(|| split_mix(&mut seed).to_le_bytes().map(|byte| b'a' + byte % 26));
        let words: Vec<[u8; 8]> = letters.take((POOL_BYTES + size).div_ceil(8)).collect();
        Self { pool: words.into_flattened(), size, start: 0 }
    }

    pub(super) fn next(&mut self) -> &[u8] {
        self.start = (self.start + self.size) % POOL_BYTES;
        &self.pool[self.start..][..self.size]
    }
}

pub(super) async fn measure(
    bench: &Bench<'_>,
    load: &Load,
    records: u64,
    rate: Option<NonZeroU64>,
) -> Result<Measurement> {
    let producer = load.connect(bench, &[]).await?;
    let failed = |error| delivery_failed(error, &producer, load.size);

    let mut values = Values::new(load.size);
    let (samples, receiver) = mpsc::unbounded_channel();
    let timer = tokio::spawn(time_deliveries(receiver));
    let progress = bench.cx.progress("Producing", Some(records));
    let mut measurement = Measurement::new("produce");
    let started_at = Instant::now();

    let mut pace = rate.map(Pace::new);
    let stride = records.div_ceil(SAMPLES);
    let send_all = async {
        // `time_deliveries` closes `samples` if a sampled record has failed.
        while measurement.records < records && !samples.is_closed() && bench.interrupt.received().is_none() {
            let due_at = match &mut pace {
                Some(pace) => Some(pace.next().await),
                None => None,
            };
            let since = measurement.records.is_multiple_of(stride).then(|| due_at.unwrap_or_else(Instant::now));
            let delivery = producer.send(Record::new(bench.topic).value(values.next())).await.map_err(failed)?;

            measurement.records += 1;
            measurement.bytes += load.size as u64;

            if let Some(since) = since {
                // Ignore a send error, because the loop's condition already checks for a closed channel.
                let _ = samples.send((delivery, since));
                progress.update(|| measurement.progress(started_at.elapsed()));
            }
        }

        Ok(())
    };

    bench.until_interrupted(send_all).await?;
    producer.flush().await.map_err(failed)?;
    measurement.elapsed = started_at.elapsed();
    drop(samples);
    measurement.latencies = timer.await.expect("the timer does not panic").map_err(failed)?;
    Ok(measurement)
}

/// Awaits the deliveries concurrently, and measures the latency of each. Partitions complete independently, so awaiting
/// the deliveries in order would overstate their latency.
async fn time_deliveries(mut samples: mpsc::UnboundedReceiver<(Delivery, Instant)>) -> ottla_client::Result<Latencies> {
    let mut pending = FuturesUnordered::new();
    let mut latencies = Latencies::new();
    loop {
        tokio::select! {
            Some((delivery, since)) = samples.recv() => {
                pending.push(async move { delivery.await.map(|_| since.elapsed()) });
            }
            Some(latency) = pending.next() => latencies.record(latency?),
            else => return Ok(latencies),
        }
    }
}

/// Converts the error of a record whose value has `size` bytes.
pub(super) fn delivery_failed(error: ottla_client::Error, producer: &Producer, size: usize) -> Error {
    let is_small = (size as u64) < u64::from(producer.config().batch_size);
    delivery_error(error, is_small).context("a record was not delivered")
}

fn parse_size(text: &str) -> Result<usize, String> {
    let size = parse_bytes(text)?;
    match usize::try_from(size) {
        Ok(bytes) if size <= VALUE_BYTES_MAX => Ok(bytes),
        _ => Err("expected at most 256MiB".to_owned()),
    }
}
