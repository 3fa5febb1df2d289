use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ids::{LogId, Offset, PartitionId, Uuid};
use ottla_protocol::messages::create_topics_request::CreatableTopic;
use ottla_protocol::messages::{ApiVersionsRequest, CreateDelegationTokenRequest, CreateTopicsRequest};
use ottla_storage_api::log::{DiskJob, DiskReport, FlushReport};

use super::driver::{TestNode, batch, values};
use super::{bytes, fetch, fetched, partitions, produce, produced};
use crate::interface::effect::{Effect, Response};
use crate::interface::input::Input;
use crate::quorum::raft::tests::disk::Disk;

#[test]
fn records_survive_restart() {
    let mut m = TestNode::new();
    m.create_topic("orders", 2, &[]);
    m.request(9, produce(1, "orders", vec![(1, batch(&["a", "b"], None))]));
    m.restart();
    let response = fetched(m.request(12, fetch(0, 1, "orders", &[(1, 0)])));
    assert_eq!(values(bytes(partitions(&response)[0])), [(0, "a".into()), (1, "b".into())]);
    let next = produced(m.request(9, produce(1, "orders", vec![(1, batch(&["c"], None))])));
    assert_eq!(next[0].base_offset, 2);
}

#[test]
fn idle_node_has_only_housekeeping_timers() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.request(9, produce(1, "orders", vec![(0, batch(&["a"], None))]));
    m.request(12, fetch(500, 1, "orders", &[(0, 0)]));
    let deadline = m.idle_deadline().unwrap();
    assert!(deadline.as_micros() > 29_000_000, "{deadline}");
}

#[test]
fn create_topics_response_waits_until_logs_are_open() {
    let mut m = TestNode::new();
    m.hold(|effect| matches!(effect, Effect::Disk(DiskJob::Open(_))));
    let topic =
        CreatableTopic { name: "orders".into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 1000, ..Default::default() };
    let id = m.send(7, request);
    assert!(m.take_response(id).is_none(), "the log is not open yet");
    m.release();
    m.response(id);
    assert_eq!(produced(m.request(9, produce(1, "orders", vec![(0, batch(&["a"], None))])))[0].error_code, 0);
}

#[test]
fn topic_deletion_deletes_its_logs() {
    let mut m = TestNode::new();
    m.create_topic("orders", 2, &[]);
    let log = m.log_id("orders", 0);
    m.delete_topic("orders");
    assert!(!m.disk.logs.contains_key(&log));
    m.create_topic("orders", 1, &[]);
    let fresh = produced(m.request(9, produce(1, "orders", vec![(0, batch(&["a"], None))])));
    assert_eq!(fresh[0].base_offset, 0);
}

/// The old and the new log use the same directory name (topic and partition), and disk jobs of different logs run in
/// any order. The new log must therefore not be opened before the old one is deleted.
#[test]
fn recreated_topic_waits_until_the_old_log_is_deleted() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.request(9, produce(1, "orders", vec![(0, batch(&["a"], None))]));
    m.hold(|effect| matches!(effect, Effect::Disk(DiskJob::Delete(_))));
    let topic =
        || CreatableTopic { name: "orders".into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    let mut created = Vec::new();
    for _ in 0..3 {
        m.delete_topic("orders");
        created.push(m.send(7, CreateTopicsRequest { topics: vec![topic()], timeout_ms: 1000, ..Default::default() }));
    }
    let last = created.pop().unwrap();
    assert!(m.take_response(last).is_none(), "the log is not open yet");
    m.release();
    for id in created.into_iter().chain([last]) {
        m.response(id);
    }
    let fresh = produced(m.request(9, produce(1, "orders", vec![(0, batch(&["b"], None))])));
    assert_eq!((fresh[0].error_code, fresh[0].base_offset), (0, 0));
    assert_eq!(m.disk.logs.len(), 2, "the new log and the metadata log");
    m.restart();
    let response = fetched(m.request(12, fetch(0, 1, "orders", &[(0, 0)])));
    assert_eq!(values(bytes(partitions(&response)[0])), [(0, "b".into())]);
}

#[test]
fn unassigned_logs_are_marked_stray() {
    let mut m = TestNode::new();
    let stray = LogId { topic_id: Uuid::from_u128(77), partition: PartitionId::new(0) };
    m.disk.logs.insert(stray, Disk { topic: "gone".into(), ..Default::default() });
    m.restart();
    assert_eq!(m.disk.strays, [stray]);
}

#[test]
fn config_change_reaches_the_log() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.request(9, produce(1, "orders", vec![(0, batch(&["a"], None))]));
    m.configure_topic("orders", "flush.messages", "1");
    let reported = m
        .seen
        .iter()
        .any(|effect| matches!(effect, Effect::Disk(DiskJob::Configure(_, c)) if c.flush_messages == Some(1)));
    assert!(reported, "the storage receives the new config");
    m.request(9, produce(1, "orders", vec![(0, batch(&["b"], None))]));
    assert_eq!(m.log("orders", 0).flushed, m.log("orders", 0).end());
}

#[test]
fn unsupported_api_closes_the_connection_with_a_reason() {
    let mut m = TestNode::new();
    let id = m.send(3, CreateDelegationTokenRequest::default());
    let Some(Response::Close(disconnect)) = m.take_response(id) else { panic!() };
    let reason = disconnect.reason;
    assert!(reason.contains("CreateDelegationToken"), "{reason}");
}

#[test]
fn partition_that_fails_while_opening_blocks_neither_response_nor_shutdown() {
    let mut m = TestNode::new();
    m.hold(|effect| matches!(effect, Effect::Disk(DiskJob::Open(_))));
    let topic =
        CreatableTopic { name: "orders".into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 1000, ..Default::default() };
    let creating = m.send(7, request);
    let log = m.log_id("orders", 0);
    m.step(Input::Disk(DiskReport::Flushed(log, Ok(FlushReport { up_to: Offset::new(1) }))));
    assert!(m.take_events().contains(&"invariant.violated"), "no flush was requested");
    m.release();
    m.response(creating);
    m.step(Input::Stop);
    m.run();
    assert!(m.seen.iter().any(|effect| matches!(effect, Effect::Stopped { .. })));
}

#[test]
fn shutdown_waits_for_in_flight_appends() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.hold(|effect| matches!(effect, Effect::Disk(DiskJob::Append(_))));
    let parked = m.send(12, fetch(60_000, 1, "orders", &[(0, 0)]));
    let producing = m.send(9, produce(-1, "orders", vec![(0, batch(&["a"], None))]));
    m.step(Input::Stop);
    fetched(m.response(parked));
    let stopped = |m: &TestNode| m.seen.iter().any(|effect| matches!(effect, Effect::Stopped { .. }));
    assert!(!stopped(&m), "an append is in flight");
    let late = m.send(12, fetch(60_000, 1, "orders", &[(0, 0)]));
    assert!(matches!(m.take_response(late), Some(Response::Close(_))));
    m.release();
    assert_eq!(produced(m.response(producing))[0].error_code, 0);
    assert!(stopped(&m));
    assert!(matches!(m.seen.last(), Some(Effect::Stopped { broker_epoch }) if *broker_epoch >= 0));
}

/// Requests can still arrive after the engine has stopped. The engine must complete them, because the driver waits for
/// every request before it closes the connections.
#[test]
fn requests_after_shutdown_close_the_connection() {
    let mut m = TestNode::new();
    m.step(Input::Stop);
    m.run();
    let late = m.send(3, ApiVersionsRequest::default());
    assert!(matches!(m.take_response(late), Some(Response::Close(_))));
    m.step(Input::Tick);
    assert_eq!(
        m.seen.iter().filter(|effect| matches!(effect, Effect::Stopped { .. })).count(),
        1,
        "the node stops only once"
    );
}
