//! Checks random histories against a model in which a partition is a list of values.
//!
//! Clients produce (with and without idempotence and retries), fetch, wait and disconnect. Jobs run in any order that
//! preserves the per-log order. At the end, every request must be complete unless its client disconnected. Every
//! produced record must be in the log exactly once, in order, and at its acknowledged offset if it has one. Consumers
//! must have seen only records that are in the log.

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{ProducerEpoch, ProducerId, Sequence};
use ottla_protocol::records::ProducerBatch;
use proptest::prelude::*;

use super::driver::{TestNode, batch, values};
use super::{bytes, fetch, fetched, partitions, produce, produced};
use crate::interface::effect::Response;
use crate::interface::event::EventKind;
use crate::interface::input::{ConnectionId, Input, RequestId};

const PARTITIONS: i32 = 2;

#[derive(Debug, Clone)]
enum Op {
    Produce {
        connection: u64,
        partition: i32,
        records: usize,
        acks: i16,
        idempotent: bool,
    },
    /// Resends a connection's last idempotent batch for a partition.
    Retry {
        connection: u64,
        partition: i32,
    },
    Fetch {
        connection: u64,
        offsets: [i64; 2],
        min_bytes: i32,
        max_wait_ms: i32,
    },
    Job {
        choice: usize,
    },
    Pass {
        ms: u64,
    },
    Disconnect {
        connection: u64,
    },
}

fn op() -> impl Strategy<Value = Op> {
    let connection = 1u64..4;
    let partition = 0..PARTITIONS;
    prop_oneof![
        4 => (connection.clone(), partition.clone(), 1usize..4, prop_oneof![Just(0i16), Just(1), Just(-1)], any::<bool>())
            .prop_map(|(connection, partition, records, acks, idempotent)| {
                Op::Produce { connection, partition, records, acks, idempotent }
            }),
        1 => (connection.clone(), partition).prop_map(|(connection, partition)| Op::Retry { connection, partition }),
        3 => (connection.clone(), [0i64..8, 0i64..8], 0i32..600, prop_oneof![Just(0i32), 1i32..2000]).prop_map(
            |(connection, offsets, min_bytes, max_wait_ms)| Op::Fetch { connection, offsets, min_bytes, max_wait_ms }
        ),
        12 => (0usize..6).prop_map(|choice| Op::Job { choice }),
        1 => (1u64..300).prop_map(|ms| Op::Pass { ms }),
        1 => connection.prop_map(|connection| Op::Disconnect { connection }),
    ]
}

/// What the client remembers about a Produce request that it sent.
struct Sent {
    connection: u64,
    partition: i32,
    values: Vec<String>,
    acks: i16,
    is_retry: bool,
}

struct Fetch {
    connection: u64,
    offsets: [i64; 2],
}

#[derive(Default)]
struct Clients {
    sent: OrdMap<RequestId, Sent>,
    fetches: OrdMap<RequestId, Fetch>,
    /// For each connection and partition, the producer's next sequence number and its last batch.
    sequences: OrdMap<(u64, i32), (i32, Vec<String>)>,
    disconnected: OrdSet<RequestId>,
    count: u32,
}

impl Clients {
    fn producer_batch(connection: u64, sequence: i32) -> Option<ProducerBatch> {
        Some(ProducerBatch {
            id: ProducerId::new(i64::try_from(connection).unwrap()),
            epoch: ProducerEpoch::new(0),
            base_sequence: Some(Sequence::new(sequence)),
        })
    }

    fn apply(&mut self, m: &mut TestNode, op: &Op) {
        match *op {
            Op::Produce { connection, partition, records, acks, idempotent } => {
                self.count += 1;
                let values: Vec<_> = (0..records).map(|index| format!("{}.{index}", self.count)).collect();
                let producer_batch = idempotent.then(|| {
                    let next = self.sequences.entry((connection, partition)).or_default();
                    let sequence = next.0;
                    *next = (sequence + i32::try_from(records).unwrap(), values.clone());
                    Self::producer_batch(connection, sequence).unwrap()
                });
                self.send(m, connection, Sent { connection, partition, values, acks, is_retry: false }, producer_batch);
            }
            Op::Retry { connection, partition } => {
                let Some((next, values)) = self.sequences.get(&(connection, partition)).cloned() else { return };
                if values.is_empty() {
                    return;
                }
                let producer_batch = Self::producer_batch(connection, next - i32::try_from(values.len()).unwrap());
                self.send(
                    m,
                    connection,
                    Sent { connection, partition, values, acks: -1, is_retry: true },
                    producer_batch,
                );
            }
            Op::Fetch { connection, offsets, min_bytes, max_wait_ms } => {
                let requested = [(0, offsets[0]), (1, offsets[1])];
                let id = m.send_on(ConnectionId(connection), 12, fetch(max_wait_ms, min_bytes, "orders", &requested));
                self.fetches.insert(id, Fetch { connection, offsets });
            }
            Op::Job { choice } => {
                m.run_one(choice);
            }
            Op::Pass { ms } => m.advance(ms),
            Op::Disconnect { connection } => {
                let sent = self.sent.iter().filter(|(_, sent)| sent.connection == connection).map(|(id, _)| *id);
                let fetches = self.fetches.iter().filter(|(_, f)| f.connection == connection).map(|(id, _)| *id);
                let pending: Vec<_> = sent.chain(fetches).collect();
                self.disconnected.extend(&pending);
                m.step(Input::Disconnected(pending));
            }
        }
    }

    fn send(&mut self, m: &mut TestNode, connection: u64, sent: Sent, producer_batch: Option<ProducerBatch>) {
        let refs: Vec<_> = sent.values.iter().map(String::as_str).collect();
        let mut request = produce(sent.acks, "orders", vec![(sent.partition, batch(&refs, producer_batch))]);
        request.timeout_ms = 1_000_000;
        // An idempotent producer stays on one connection, because otherwise its batches could be reordered.
        let id = m.send_on(ConnectionId(connection), 9, request);
        self.sent.insert(id, sent);
    }

    fn check(self, m: &mut TestNode) {
        let logs: Vec<_> = (0..PARTITIONS).map(|partition| values(&m.log("orders", partition).log.concat())).collect();
        for log in &logs {
            let offsets: Vec<_> = log.iter().map(|(offset, _)| *offset).collect();
            assert_eq!(offsets, (0..i64::try_from(log.len()).unwrap()).collect::<Vec<_>>(), "offsets are contiguous");
            let distinct: OrdSet<_> = log.iter().map(|(_, value)| value).collect();
            assert_eq!(distinct.len(), log.len(), "no record is duplicated");
        }
        let mut last_offsets: OrdMap<(u64, i32), i64> = OrdMap::new();
        for (id, sent) in &self.sent {
            let log = &logs[usize::try_from(sent.partition).unwrap()];
            let at = log.iter().position(|(_, value)| *value == sent.values[0]);
            let Some(at) = at else { panic!("{id:?} is not in the log, though no disk failed") };
            let stored: Vec<_> = log[at..at + sent.values.len()].iter().map(|(_, value)| value.clone()).collect();
            assert_eq!(stored, sent.values);
            if !sent.is_retry {
                let before = last_offsets.insert((sent.connection, sent.partition), log[at].0);
                assert!(before < Some(log[at].0), "records of one connection stay in order");
            }
            match m.take_response(*id) {
                Some(Response::Body(body)) => {
                    let response = produced(*body);
                    assert_eq!((response[0].error_code, response[0].base_offset), (0, log[at].0), "{id:?}");
                }
                Some(Response::Silent) => assert_eq!(sent.acks, 0),
                Some(Response::Close(disconnect)) => panic!("{disconnect:?}"),
                None => assert!(self.disconnected.contains(id), "{id:?} gets a response"),
            }
        }
        for (id, requested) in &self.fetches {
            let Some(Response::Body(body)) = m.take_response(*id) else {
                assert!(self.disconnected.contains(id), "{id:?} gets a response");
                continue;
            };
            for data in partitions(&fetched(*body)) {
                let index = usize::try_from(data.partition_index).unwrap();
                let shown = values(bytes(data));
                if let Some((first, _)) = shown.first() {
                    assert!(*first <= requested.offsets[index], "nothing is skipped");
                    assert!(
                        shown.last().unwrap().0 < data.high_watermark,
                        "only records below the high watermark are returned"
                    );
                    let from = usize::try_from(*first).unwrap();
                    assert_eq!(shown, logs[index][from..from + shown.len()]);
                }
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    #[test]
    fn histories_match_the_list_model(
        ops in proptest::collection::vec(op(), 1..120),
        flush_messages in prop_oneof![Just("1"), Just("3"), Just("9223372036854775807")],
    ) {
        let mut m = TestNode::new();
        m.create_topic("orders", PARTITIONS, &[("flush.messages", flush_messages)]);
        let idle = m.idle_deadline();
        let mut clients = Clients::default();
        for op in &ops {
            clients.apply(&mut m, op);
        }
        m.run();
        // Advance past every fetch's `max_wait_ms`, but not as far as the next retention check.
        m.advance(2_100);
        prop_assert_eq!(m.idle_deadline(), idle, "no request timer is left");
        let broken = m.events.iter().find(|event| matches!(event.kind, EventKind::InvariantViolated { .. }));
        prop_assert!(broken.is_none(), "{:?}", broken);
        if flush_messages == "1" {
            for partition in 0..PARTITIONS {
                prop_assert_eq!(m.log("orders", partition).flushed, m.log("orders", partition).end());
            }
        }
        clients.check(&mut m);
    }

    #[test]
    fn the_same_inputs_give_the_same_effects(ops in proptest::collection::vec(op(), 1..60)) {
        let run = || {
            let mut m = TestNode::new();
            m.create_topic("orders", PARTITIONS, &[]);
            let mut clients = Clients::default();
            for op in &ops {
                clients.apply(&mut m, op);
            }
            (format!("{:?}", m.seen), m.events)
        };
        prop_assert_eq!(run(), run());
    }
}
