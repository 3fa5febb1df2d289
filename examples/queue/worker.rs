//! A worker of the share group `workers`, which takes jobs from the topic `jobs` until Ctrl-C. `docs/develop/queues.md`
//! walks through it.
//!
//! ```sh
//! cargo run -p ottla-client --example worker -- NAME [--fixed]
//! ```
//!
//! | Job | What the worker does |
//! |---|---|
//! | `poison` | Fails, unless it runs with `--fixed` |
//! | `crash` | Exits without acknowledging, on the first delivery |
//! | `slow` | Works for 45 seconds, and renews its lock meanwhile |
//! | Not UTF-8 | Rejects it |
//! | Anything else | Works for 100 milliseconds |
#![allow(clippy::print_stdout, reason = "printing is the purpose of the example")]

use std::pin::pin;
use std::time::Duration;

use ottla_client::{AcknowledgeType, AcknowledgementMode, AcquireMode, Result, ShareConsumer, ShareRecord};
use tokio::time::sleep;

#[tokio::main]
async fn main() -> Result<()> {
    let servers = std::env::var("OTTLA_BOOTSTRAP").unwrap_or_else(|_| "localhost:9092".into());
    let name = std::env::args().nth(1).unwrap_or_else(|| "worker".into());
    let mut consumer = ShareConsumer::builder(servers)
        .group_id("workers")
        .client_id(&name)
        .acknowledgement_mode(AcknowledgementMode::Explicit)
        // Acquire one job at a time. Otherwise a whole batch would wait behind a slow job, or fail with a crash.
        .acquire_mode(AcquireMode::RecordLimit)
        .connect()
        .await?;
    consumer.subscribe(["jobs"]);

    let mut interrupt = pin!(tokio::signal::ctrl_c());
    loop {
        tokio::select! {
            result = work_on_next_job(&mut consumer, &name) => result?,
            // Closing releases the current job, so that another worker gets it at once.
            _ = &mut interrupt => return consumer.close().await,
        }
    }
}

async fn work_on_next_job(consumer: &mut ShareConsumer, name: &str) -> Result<()> {
    let job = consumer.recv().await?;
    let text = String::from_utf8_lossy(job.value.as_deref().unwrap_or_default());
    let report = |event: &str| println!("{name}: {text}, delivery {}: {event}", job.delivery_count);
    report("started");

    let mut work = pin!(process(&job));
    let outcome = loop {
        tokio::select! {
            outcome = &mut work => break outcome,
            () = sleep(Duration::from_millis((job.lock_duration_ms / 3).into())) => {
                consumer.acknowledge(&job, AcknowledgeType::Renew);
                if let Err(error) = consumer.commit().await?.into_result() {
                    // Another worker may have the job by now.
                    report(&format!("lost the lock: {error}"));
                    return Ok(());
                }
                report("Renew");
            }
        }
    };
    consumer.acknowledge(&job, outcome);
    match consumer.commit().await?.into_result() {
        Ok(()) => report(&format!("{outcome:?}")),
        Err(error) => report(&format!("may be delivered again: {error}")),
    }
    Ok(())
}

async fn process(job: &ShareRecord) -> AcknowledgeType {
    match str::from_utf8(job.value.as_deref().unwrap_or_default()) {
        // A retry cannot fix a malformed job, so it becomes a dead letter at once.
        Err(_) => return AcknowledgeType::Reject,
        Ok("poison") if !std::env::args().any(|arg| arg == "--fixed") => return AcknowledgeType::Release,
        Ok("crash") if job.delivery_count == 1 => std::process::exit(1),
        Ok("slow") => sleep(Duration::from_secs(45)).await,
        Ok(_) => sleep(Duration::from_millis(100)).await,
    }
    AcknowledgeType::Accept
}
