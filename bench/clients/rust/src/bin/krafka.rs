//! The load generator for `krafka`.
//!
//! `krafka` does not accept Kafka's property names. Each numeric setting is therefore passed to its builder method, and
//! the other settings are hard-coded here.

use std::time::Duration;

use krafka::consumer::{AutoOffsetReset, IsolationLevel};
use krafka::producer::Acks;
use krafka::{Compression, Kafka, Record};
use ottla_bench_clients::{Job, Meter, Mode, Result};

const POLL_TIMEOUT: Duration = Duration::from_secs(1);

#[tokio::main]
async fn main() -> Result<()> {
    let job = Job::from_args()?;
    match job.mode {
        Mode::Produce => produce(&job).await,
        Mode::Consume => consume(&job).await,
    }
}

async fn produce(job: &Job) -> Result<()> {
    let kafka = Kafka::builder(job.brokers.as_str())
        .max_in_flight_requests(job.setting("max.in.flight.requests.per.connection")?)
        .connect()
        .await?;
    let producer = kafka
        .producer()
        .acks(Acks::All)
        .idempotent(true)
        .compression(Compression::None)
        .linger(Duration::from_millis(job.setting("linger.ms")?))
        .batch_size(job.setting("batch.size")?)
        .max_request_size(job.setting("max.request.size")?)
        .buffer_memory(job.setting("buffer.memory")?)
        .metrics_push(false)
        .build()
        .await?;
    let send =
        async |partition: i32| producer.enqueue(Record::new(job.topic.as_str(), job.value).partition(partition)).await;
    ottla_bench_clients::produce(job, send, async || producer.flush().await).await
}

async fn consume(job: &Job) -> Result<()> {
    let kafka = Kafka::builder(job.brokers.as_str()).connect().await?;
    let consumer = kafka
        .consumer_without_group()
        .auto_offset_reset(AutoOffsetReset::Earliest)
        .enable_auto_commit(false)
        .isolation_level(IsolationLevel::ReadUncommitted)
        .fetch_min_bytes(job.setting("fetch.min.bytes")?)
        .fetch_max_wait(Duration::from_millis(job.setting("fetch.max.wait.ms")?))
        .fetch_max_bytes(job.setting("fetch.max.bytes")?)
        .max_partition_fetch_bytes(job.setting("max.partition.fetch.bytes")?)
        // Disable both limits. Otherwise krafka discards the part of a response that exceeds them, and refetches it.
        .max_poll_records(-1)
        .max_buffered_records(0)
        .metrics_push(false)
        .build()
        .await?;
    let mut meter = Meter::start();
    consumer.assign(&job.topic, (0..job.partitions).collect()).await?;
    while meter.records() < job.records {
        for record in consumer.poll(POLL_TIMEOUT).await? {
            meter.count(record.offset, record.value.as_deref());
        }
    }
    meter.report();
    Ok(())
}
