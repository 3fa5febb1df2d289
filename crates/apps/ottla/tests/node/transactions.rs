//! Transactions as an operator sees them: in the metrics, and in the lag of a consumer group.

use ottla_protocol::records::TransactionResult::{Abort, Commit};
use serde_json::{Value, json};

use super::live::wait_for_json;
use super::members::SoleMember;
use super::producer::Producer;
use crate::testkit::{Client, Node, TempDir, wait_until};

const TOPIC: &str = "target";
/// A `ConsumerProtocolAssignment` of version 0 with partition 0 of the topic.
const ASSIGNMENT: &str = "\0\0\0\0\0\x01\0\x06target\0\0\0\x01\0\0\0\0\0\0\0\0";

fn start(dir: &TempDir, settings: &[&str]) -> (Node, Client) {
    let common = [
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=1",
        "transaction.state.log.num.partitions=2",
    ];
    let args: Vec<_> = common.iter().chain(settings).flat_map(|setting| ["--set", *setting]).collect();
    let node = Node::start_on(&dir.join("data"), &args);
    let client = Client::connect(node.kafka);
    (node, client)
}

/// Begins a transaction, and writes one record.
fn write(producer: &mut Producer, client: &mut Client) {
    producer.add_partition(client, TOPIC);
    producer.produce(client, TOPIC);
}

#[track_caller]
fn wait_for_metrics(node: &Node, expected: &[(&str, u32)]) {
    wait_until(|| {
        let metrics = node.metrics();
        expected.iter().all(|(name, value)| metrics[&format!("ottla_{name}")] == f64::from(*value))
    });
}

fn wait_for_lag(node: &Node, partition: &Value) -> Value {
    wait_for_json(node, "/api/v1/groups/billing", &json!({ "partitions": [partition] }))["partitions"][0].take()
}

#[test]
fn metrics_follow_transactions() {
    let dir = TempDir::new("transaction-metrics");
    let (node, mut client) = start(&dir, &[]);
    client.create_topic(TOPIC, &[]);
    let mut producer = Producer::init(&mut client, "shop", Producer::LONG_TIMEOUT_MS);
    for result in [Commit, Commit, Abort] {
        write(&mut producer, &mut client);
        producer.end(&mut client, result);
    }
    let idle =
        [("transactions_open", 0), ("transactions_open_max_age_seconds", 0), ("last_stable_offset_lag_max_records", 0)];
    wait_for_metrics(&node, &idle);
    wait_for_metrics(&node, &[("transactions_committed_total", 2), ("transactions_aborted_total", 1)]);

    write(&mut producer, &mut client);
    producer.produce(&mut client, TOPIC);
    let open = [("transactional_ids", 1), ("transactions_open", 1), ("last_stable_offset_lag_max_records", 2)];
    wait_for_metrics(&node, &open);
    node.kill();
    let (node, mut client) = start(&dir, &[]);
    wait_for_metrics(&node, &open);
    assert!(node.metrics()["ottla_transactions_open_max_age_seconds"] > 0.0);

    Producer::init(&mut client, "shop", Producer::LONG_TIMEOUT_MS);
    Producer::init(&mut client, "slow", 1).add_partition(&mut client, TOPIC);
    let ended = [("producers_fenced_total", 1), ("transactions_timed_out_total", 1), ("transactions_aborted_total", 2)];
    wait_for_metrics(&node, &ended);
    wait_for_metrics(&node, &idle);
    wait_for_metrics(&node, &[("transactional_ids", 2), ("transactions_committed_total", 0)]);
}

#[test]
fn lag_skips_markers_and_names_the_blocking_transaction() {
    let dir = TempDir::new("transaction-lag");
    // Without verification, a transactional write is accepted while no transaction is open, and leaves a hanging
    // transaction.
    let (node, mut client) = start(&dir, &["transaction.partition.verification.enable=false"]);
    client.create_topic(TOPIC, &[]);
    let mut producer = Producer::init(&mut client, "shop", Producer::LONG_TIMEOUT_MS);
    for result in [Commit, Abort] {
        write(&mut producer, &mut client);
        producer.end(&mut client, result);
    }
    let mut member = SoleMember::join_with_assignment(node.kafka, "billing", ASSIGNMENT);
    member.commit(1);
    wait_for_lag(&node, &json!({ "high_watermark": 4, "verdict": "caught_up", "lag_records": 0, "lag_ms": 0 }));

    write(&mut producer, &mut client);
    // The member sends no heartbeats, so it repeats its offset commit to renew its session.
    member.commit(1);
    let open = json!({ "status": "open", "transactional_id": "shop", "producer_id": producer.id, "first_offset": 4 });
    let lag =
        wait_for_lag(&node, &json!({ "verdict": "open_transaction", "last_stable_offset": 4, "blocked_by": open }));
    assert!(lag["lag_ms"].is_i64(), "{lag}");

    producer.end(&mut client, Commit);
    member.commit(1);
    wait_for_lag(&node, &json!({ "last_stable_offset": 6, "lag_records": 5, "blocked_by": null }));

    producer.produce(&mut client, TOPIC);
    member.commit(5);
    let hanging =
        json!({ "status": "hanging", "transactional_id": null, "producer_id": producer.id, "first_offset": 6 });
    wait_for_lag(&node, &json!({ "verdict": "open_transaction", "blocked_by": hanging }));
}
