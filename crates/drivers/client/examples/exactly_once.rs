//! Copies the topic `orders` to `orders-upper` in upper case, exactly once, until it is interrupted.
//!
//! ```sh
//! cargo run -p ottla-client --example exactly_once -- localhost:9092
//! ```
//!
//! Each transaction contains the output records and the offsets of their input. After a crash, both or neither have
//! taken effect.
#![allow(clippy::print_stdout, reason = "the example prints its progress")]

use ottla_client::{
    AutoOffsetReset, Consumer, ConsumerRecord, GroupMetadata, IsolationLevel, Producer, Record, Result, SeekTo,
};

const RECORDS_PER_TRANSACTION: usize = 1_000;

#[tokio::main]
async fn main() -> Result<()> {
    let bootstrap_servers = std::env::args().nth(1).unwrap_or_else(|| "localhost:9092".into());
    // Each instance of the application needs its own transactional id, which it keeps across restarts.
    let producer = Producer::builder(&bootstrap_servers).transactional_id("upper-1").connect().await?;
    producer.init_transactions().await?;
    let mut consumer = Consumer::builder(&bootstrap_servers)
        .group_id("upper")
        .auto_offset_reset(AutoOffsetReset::Earliest)
        .auto_commit(false)
        .isolation_level(IsolationLevel::ReadCommitted)
        .build()?;
    consumer.subscribe(["orders"])?;

    let mut records = Vec::new();
    loop {
        records.clear();
        consumer.recv_many(&mut records, RECORDS_PER_TRANSACTION).await?;
        // If this consumer has just lost its group membership, skip the records. The partitions' next owner copies
        // them.
        let Some(group) = consumer.group_metadata() else { continue };
        match copy(&records, &consumer, group, &producer).await {
            Ok(()) => println!("copied {} records", records.len()),
            Err(error) if error.is_abortable() => {
                println!("aborting: {error}");
                producer.abort_transaction().await?;
                // Rewind to read the input again. Iterate in reverse, so that the final seek on each partition goes to
                // its earliest record.
                for record in records.iter().rev() {
                    consumer.seek(&record.partition, SeekTo::Offset(record.offset))?;
                }
            }
            // Exit on any other error. After a restart, `init_transactions` resolves the open transaction, and the
            // consumer resumes from the committed offsets.
            Err(error) => return Err(error),
        }
    }
}

async fn copy(
    records: &[ConsumerRecord],
    consumer: &Consumer,
    group: GroupMetadata,
    producer: &Producer,
) -> Result<()> {
    producer.begin_transaction()?;
    for input in records {
        let value = input.value.as_ref().map(|value| value.to_ascii_uppercase());
        let output = Record { key: input.key.as_deref(), value: value.as_deref(), ..Record::new("orders-upper") };
        producer.send(output).await?;
    }
    producer.send_offsets_to_transaction(consumer.positions(), group).await?;
    producer.commit_transaction().await
}
