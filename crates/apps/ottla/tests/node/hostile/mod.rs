//! Hostile clients. During each attack, a healthy client must still be served and memory must stay bounded.

mod bytes;
mod connections;
mod groups;
mod memory;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crate::testkit::{Client, Node, batch, exit};

/// The memory allowed in addition to request memory: the process itself, its responses, and allocator overhead.
/// The allowance is lower on Linux, where the measurement excludes the large debug executable.
const BASE_MIB: u64 = if cfg!(target_os = "linux") { 72 } else { 128 };
/// The additional memory allowed if a Metadata request creates thousands of topics.
const CREATED_TOPICS_MIB: u64 = 32;

/// A node with a healthy client that produces and fetches continuously.
struct Harness {
    node: Node,
    stop: Arc<AtomicBool>,
    healthy: JoinHandle<Report>,
}

struct Report {
    rounds: u32,
    max_latency: Duration,
}

impl Harness {
    fn start(args: &[&str]) -> Self {
        let node = Node::start_empty(args);
        let mut client = Client::connect(node.kafka);
        // The test records have old timestamps, so disable retention.
        client.create_topic("healthy", &[("retention.ms", "-1")]);
        client.create_topic("target", &[]);
        let stop = Arc::new(AtomicBool::new(false));
        let healthy = std::thread::spawn({
            let stop = Arc::clone(&stop);
            move || {
                let mut report = Report { rounds: 0, max_latency: Duration::ZERO };
                // Run at least one round, however short the attack is.
                loop {
                    let started_at = Instant::now();
                    let offset = client.produce("healthy", batch(&["well"])).unwrap().unwrap();
                    assert_eq!(client.fetch("healthy", offset).unwrap().len(), 1);
                    client.metadata().unwrap();
                    report.max_latency = report.max_latency.max(started_at.elapsed());
                    report.rounds += 1;
                    if stop.load(Ordering::Relaxed) {
                        return report;
                    }
                    std::thread::sleep(Duration::from_millis(2));
                }
            }
        });
        Self { node, stop, healthy }
    }

    /// Asserts that the healthy client was served throughout, peak memory stayed within the limit, and the node shuts
    /// down cleanly.
    fn finish(self, name: &str, max_memory_mib: u64) {
        self.stop.store(true, Ordering::Relaxed);
        let report = self.healthy.join().expect("the healthy client was served");
        let peak = self.node.peak_memory_mib();
        eprintln!("{name}: {} healthy rounds, worst {:?}, peak {peak} MiB", report.rounds, report.max_latency);
        assert!(report.rounds > 0);
        assert!(peak <= max_memory_mib, "{name}: {peak} MiB");
        assert_eq!(self.node.get("/healthz").0, 200);
        assert_eq!(self.node.stop().code(), Some(exit::SUCCESS));
    }
}

/// A seeded xorshift generator.
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0
    }

    fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.next() % bound as u64).unwrap()
    }
}
