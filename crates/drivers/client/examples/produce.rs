//! Writes ten orders to the topic `orders`, and prints where they were stored.
//!
//! ```sh
//! cargo run -p ottla-client --example produce -- localhost:9092
//! ```
#![allow(clippy::print_stdout, reason = "the example prints its results")]

use ottla_client::{Producer, Record, Result};

#[tokio::main]
async fn main() -> Result<()> {
    let bootstrap_servers = std::env::args().nth(1).unwrap_or_else(|| "localhost:9092".into());
    let producer = Producer::builder(bootstrap_servers).client_id("produce-example").connect().await?;

    // Send all records before waiting for any, so that they can share batches.
    let mut deliveries = Vec::new();
    for number in 0..10 {
        let key = format!("user-{}", number % 3);
        let value = format!("order {number}");
        let record = Record::new("orders").key(&key).value(&value).header("source", "example");
        deliveries.push(producer.send(record).await?);
    }
    for delivery in deliveries {
        let stored = delivery.await?;
        let offset = stored.offset.map_or_else(|| "unknown".into(), |offset| offset.to_string());
        println!("partition {}, offset {offset}", stored.partition);
    }
    producer.close().await
}
