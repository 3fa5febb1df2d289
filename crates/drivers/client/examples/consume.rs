//! Prints the records of the topic `orders` as a member of the group `billing`, until Ctrl-C.
//!
//! ```sh
//! cargo run -p ottla-client --example consume -- localhost:9092
//! ```
//!
//! Start it twice, and the two processes share the partitions. After a restart, it continues where it stopped.
#![allow(clippy::print_stdout, reason = "printing is the purpose of the example")]

use ottla_client::{AutoOffsetReset, Consumer, Rebalance};

#[tokio::main]
async fn main() -> ottla_client::Result<()> {
    let servers = std::env::args().nth(1).unwrap_or_else(|| "localhost:9092".into());
    let mut consumer =
        Consumer::builder(servers).group_id("billing").auto_offset_reset(AutoOffsetReset::Earliest).connect().await?;
    consumer.on_rebalance(|_, rebalance| match rebalance {
        Rebalance::Assigned(partitions) => eprintln!("gained {} partitions", partitions.len()),
        Rebalance::Revoking(partitions) | Rebalance::Lost(partitions) => {
            eprintln!("gave up {} partitions", partitions.len());
        }
    });
    consumer.subscribe(["orders"])?;

    let mut interrupt = std::pin::pin!(tokio::signal::ctrl_c());
    loop {
        // `recv` is cancel-safe, so no record is lost when the other branch wins.
        let record = tokio::select! {
            record = consumer.recv() => record?,
            _ = &mut interrupt => break,
        };
        let value = String::from_utf8_lossy(record.value.as_deref().unwrap_or_default());
        println!("{} at offset {}: {value}", record.partition, record.offset);
    }
    // Commits the offsets of the printed records and leaves the group, so that the other members take over at once.
    consumer.close().await
}
