//! Sends SIGKILL at random times and checks that every acknowledged record is in the log exactly once and in order.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use crate::testkit::{Client, Node, TempDir, batch, exit};

const KILLS: usize = 50;
const TOPIC: &str = "numbered";

/// Produces numbered records and remembers the offset of each acknowledged one.
#[derive(Default)]
struct Producer {
    next: u64,
    acknowledged: BTreeMap<u64, i64>,
}

impl Producer {
    /// Produces batches of one to three records until the node is killed, and signals each ack on `acknowledged`. A
    /// batch without a response is not retried, so its records may or may not be in the log.
    fn run(&mut self, address: SocketAddr, acknowledged: &Sender<()>) {
        let Ok(mut client) = Client::try_connect(address) else { return };
        loop {
            let first = self.next;
            let count = 1 + first % 3;
            self.next += count;
            let values: Vec<String> = (first..first + count).map(|number| number.to_string()).collect();
            match client.produce(TOPIC, batch(&values)) {
                Ok(Ok(offset)) => {
                    self.acknowledged.extend((first..first + count).zip(offset..));
                    acknowledged.send(()).expect("the receiver lives until after the kill");
                }
                Ok(Err(code)) => panic!("a healthy node rejected a batch with error {code}"),
                Err(_) => return,
            }
        }
    }

    /// Asserts that the log has every acknowledged record at its offset, in order and without duplicates.
    fn check(&self, log: &[(i64, u64)]) {
        assert!(log.iter().map(|(offset, _)| *offset).eq(0..log.len() as i64), "offsets have gaps");
        assert!(log.is_sorted_by(|a, b| a.1 < b.1), "a record is duplicated or out of order");
        let in_log: BTreeMap<u64, i64> = log.iter().map(|(offset, number)| (*number, *offset)).collect();
        for (number, offset) in &self.acknowledged {
            assert_eq!(in_log.get(number), Some(offset), "record {number} was acknowledged at {offset}");
        }
    }
}

/// Returns delays of 0 to 60 ms from a fixed seed. The exact point at which the node is killed still depends on
/// scheduling.
fn kill_delays() -> impl Iterator<Item = Duration> {
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    std::iter::repeat_with(move || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        Duration::from_micros(state % 60_000)
    })
}

#[test]
fn acknowledged_records_survive_fifty_kills() {
    let dir = TempDir::new("crash");
    let data = dir.join("data");
    let mut node = Node::start_on(&data, &[]);
    Client::connect(node.kafka).create_topic(TOPIC, &[("flush.messages", "1"), ("segment.bytes", "1048576")]);
    let mut producer = Producer::default();
    for (kill, delay) in kill_delays().take(KILLS).enumerate() {
        let address = node.kafka;
        let (acknowledged, acks) = channel();
        producer = std::thread::scope(|scope| {
            let writing = scope.spawn(move || {
                producer.run(address, &acknowledged);
                producer
            });
            // Wait for an ack before every second kill, so that some records are acknowledged even on a slow machine.
            if kill % 2 == 0 {
                acks.recv().expect("a healthy node acknowledges the batch");
            }
            // This sleep is part of the injected fault; it does not wait for a condition.
            std::thread::sleep(delay);
            node.kill();
            writing.join().unwrap()
        });
        node = Node::start_on(&data, &[]);
        let log = read(node.kafka);
        producer.check(&log);
    }
    assert_eq!(node.stop().code(), Some(exit::SUCCESS));
}

fn read(address: SocketAddr) -> Vec<(i64, u64)> {
    let all = Client::connect(address).fetch_all(TOPIC).unwrap();
    all.into_iter().map(|(offset, value)| (offset, std::str::from_utf8(&value).unwrap().parse().unwrap())).collect()
}
