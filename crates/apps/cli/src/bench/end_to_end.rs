//! `ottla bench e2e`. Each value starts with the id of the run and the time at which its record was due.

use std::num::NonZeroU64;
use std::time::Duration;

use ottla_client::{AutoOffsetReset, Producer, Record};
use tokio::time::Instant;

use super::measurement::Measurement;
use super::produce::{Load, Values, delivery_failed};
use super::{Bench, consume};
use crate::error::{Error, Exit, Result};
use crate::pace::Pace;
use crate::units::{format_count, now_ms};

const STAMP_BYTES: usize = 16;

/// Writes and reads the prefix of each value: the id of this run, and the time at which the record was due.
#[derive(Debug)]
struct Stamps {
    run_id: [u8; 8],
    started_at: Instant,
}

impl Stamps {
    fn write(&self, due_at: Instant, value: &mut Vec<u8>) {
        let due_us = u64::try_from((due_at - self.started_at).as_micros()).unwrap_or(u64::MAX);
        value.extend_from_slice([self.run_id, due_us.to_be_bytes()].as_flattened());
    }

    /// Returns the time since the record was due, or `None` if it is not from this run.
    fn age(&self, value: &[u8]) -> Option<Duration> {
        let due_us = u64::from_be_bytes(*value.strip_prefix(&self.run_id)?.first_chunk()?);
        self.started_at.elapsed().checked_sub(Duration::from_micros(due_us))
    }
}

pub(super) async fn measure(bench: &Bench<'_>, load: &Load, records: u64, rate: NonZeroU64) -> Result<Measurement> {
    let too_small = || Error::usage(format!("--size must be at least {STAMP_BYTES} bytes, to hold a timestamp"));
    let values = Values::new(load.size.checked_sub(STAMP_BYTES).ok_or_else(too_small)?);

    // Disable lingering, which would otherwise account for most of the latency.
    let producer = load.connect(bench, &[("linger.ms", "0")]).await?;
    let (mut consumer, partitions) = consume::connect(bench, AutoOffsetReset::Latest).await?;
    for partition in &partitions {
        consumer.position(partition).await?;
    }

    let run_id = (now_ms() ^ (i64::from(std::process::id()) << 42)).to_be_bytes();
    let stamps = Stamps { run_id, started_at: Instant::now() };

    let progress = bench.cx.progress("Measuring", Some(records));
    let mut measurement = Measurement::new("e2e");
    let receive_all = async {
        while measurement.records < records {
            let value = consumer.recv().await?.value.unwrap_or_default();
            let Some(latency) = stamps.age(&value) else { continue };
            measurement.latencies.record(latency);
            measurement.records += 1;
            measurement.bytes += value.len() as u64;
            progress.update(|| measurement.progress(stamps.started_at.elapsed()));
        }

        Ok(())
    };

    let send_and_wait = async {
        send_all(bench, &producer, values, &stamps, records, rate).await?;
        tokio::time::sleep(bench.cx.timeout()).await;
        Err(Error::new(Exit::TimedOut, format!("not all of the {} records arrived", format_count(records))))
    };

    let exchange = async {
        tokio::select! {
            received = receive_all => received,
            failed = send_and_wait => failed,
        }
    };
    bench.until_interrupted(exchange).await?;
    measurement.elapsed = stamps.started_at.elapsed();
    Ok(measurement)
}

async fn send_all(
    bench: &Bench<'_>,
    producer: &Producer,
    mut values: Values,
    stamps: &Stamps,
    records: u64,
    rate: NonZeroU64,
) -> Result<()> {
    let size = STAMP_BYTES + values.size;
    let failed = |error| delivery_failed(error, producer, size);

    let mut pace = Pace::new(rate);
    let mut value = Vec::new();
    for _ in 0..records {
        value.clear();
        stamps.write(pace.next().await, &mut value);
        value.extend_from_slice(values.next());
        // The delivery can be dropped, because `flush` reports any failure.
        drop(producer.send(Record::new(bench.topic).value(&value)).await.map_err(failed)?);
        // A sender that is behind its schedule never sleeps. Yield, or it would starve the receiver on this task.
        tokio::task::coop::consume_budget().await;
    }

    producer.flush().await.map_err(failed)
}
