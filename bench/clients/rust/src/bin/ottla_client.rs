//! The load generator for `ottla-client`.

use ottla_bench_clients::{Job, Meter, Mode, Result};
use ottla_client::{Consumer, Producer, Record, TopicPartition};

#[tokio::main]
async fn main() -> Result<()> {
    let job = Job::from_args()?;
    match job.mode {
        Mode::Produce => produce(&job).await,
        Mode::Consume => consume(&job).await,
    }
}

async fn produce(job: &Job) -> Result<()> {
    let producer = Producer::builder(&job.brokers).set_all(&job.settings).connect().await?;
    let send =
        async |partition: i32| producer.send(Record::new(&job.topic).partition(partition).value(job.value)).await;
    ottla_bench_clients::produce(job, send, async || producer.flush().await).await
}

async fn consume(job: &Job) -> Result<()> {
    let mut consumer = Consumer::builder(&job.brokers).set_all(&job.settings).connect().await?;
    let limit: usize = job.setting("max.poll.records")?;
    let mut records = Vec::with_capacity(limit);
    let mut meter = Meter::start();
    consumer.assign((0..job.partitions).map(|index| TopicPartition::new(job.topic.as_str(), index)))?;
    while meter.records() < job.records {
        consumer.recv_many(&mut records, limit).await?;
        for record in records.drain(..) {
            meter.count(record.offset.get(), record.value.as_deref());
        }
    }
    meter.report();
    Ok(())
}
