//! `ottla bench consume`.

use std::time::{Duration, Instant};

use futures_util::FutureExt as _;
use ottla_client::{AutoOffsetReset, Consumer, ConsumerEvent, TopicPartition};
use ottla_collections::OrdSet;

use super::Bench;
use super::measurement::Measurement;
use crate::connection::ClientKind;
use crate::error::{Error, Exit, Result};

/// Progress is not updated for every record, because reading the clock costs as much as receiving a record.
const RECORDS_PER_PROGRESS_UPDATE: u64 = 1024;

/// Creates a consumer without a group, and assigns it every partition of the topic. Also returns those partitions.
pub(super) async fn connect(bench: &Bench<'_>, start: AutoOffsetReset) -> Result<(Consumer, Vec<TopicPartition>)> {
    let topic = bench.cx.admin().await?.describe_topic(bench.topic).await?;
    let partitions: Vec<TopicPartition> = topic.topic_partitions().collect();

    // A fetch from empty partitions returns only after `fetch.max.wait.ms`. Keep that wait short, because it is part of
    // the measured time.
    let builder = Consumer::builder("")
        .fetch_max_wait(Duration::from_millis(20))
        .set_all(bench.cx.properties(ClientKind::Consumer)?);
    let builder = builder.auto_offset_reset(start).partition_end_events(true);

    // Clear any `group.id` from a profile. Otherwise the benchmark would commit that group's offsets.
    let mut consumer = bench.cx.connect(builder.group_id("").connect()).await?;
    consumer.assign(partitions.iter().cloned())?;
    Ok((consumer, partitions))
}

/// Reads until it has received `records` records or reached the end of every partition.
pub(super) async fn measure(bench: &Bench<'_>, records: u64) -> Result<Measurement> {
    let (mut consumer, partitions) = connect(bench, AutoOffsetReset::Earliest).await?;
    let mut unfinished = OrdSet::from_iter(partitions);
    let progress = bench.cx.progress("Consuming", None);

    let mut measurement = Measurement::new("consume");
    let started_at = Instant::now();
    let receive_all = async {
        while measurement.records < records && !unfinished.is_empty() {
            let stalled = |_| Error::new(Exit::TimedOut, "no record arrived in time").hint("ottla cluster health");
            // Start a timer only if no event is ready, because a timer costs as much as receiving a record.
            let event = match consumer.recv_event().now_or_never() {
                Some(event) => event?,
                None => tokio::time::timeout(bench.cx.timeout(), consumer.recv_event()).await.map_err(stalled)??,
            };

            #[allow(clippy::wildcard_enum_match_arm, reason = "a consumer without a group has no other events")]
            match event {
                ConsumerEvent::Record(record) => {
                    measurement.records += 1;
                    measurement.bytes +=
                        [record.key, record.value].iter().flatten().map(|it| it.len() as u64).sum::<u64>();

                    if measurement.records.is_multiple_of(RECORDS_PER_PROGRESS_UPDATE) {
                        progress.update(|| measurement.progress(started_at.elapsed()));
                        // Yield, so that Ctrl-C is handled even if a record is always ready.
                        tokio::task::yield_now().await;
                    }
                }
                ConsumerEvent::PartitionEnd { partition, .. } => drop(unfinished.remove(&partition)),
                _ => {}
            }
        }

        Ok(())
    };

    bench.until_interrupted(receive_all).await?;
    measurement.elapsed = started_at.elapsed();
    Ok(measurement)
}
