//! Full disks: writes fail, reads continue, and the node recovers when space is freed.

use alloc::vec;
use alloc::vec::Vec;

use ottla_extension::problem::NodeProblem;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, ProducerEpoch, ProducerId, Sequence};
use ottla_protocol::messages::create_topics_request::CreatableTopic;
use ottla_protocol::messages::{
    CreateTopicsRequest, InitProducerIdRequest, MetadataRequest, RequestBody, ResponseBody,
};
use ottla_protocol::records::ProducerBatch;
use ottla_storage_api::log::{DiskJob, DiskReport, StorageError, StorageErrorKind};

use super::driver::{TestNode, batch, values};
use super::{bytes, fetch, fetched, partitions, produce, produced};
use crate::interface::effect::Effect;
use crate::interface::event::Cause;
use crate::interface::input::Input;
use crate::quorum::raft::tests::disk::LOG_DIR;

const STORAGE_ERROR: i16 = ErrorCode::KafkaStorageError as i16;

fn producer_batch(sequence: i32) -> Option<ProducerBatch> {
    Some(ProducerBatch {
        id: ProducerId::new(7),
        epoch: ProducerEpoch::new(0),
        base_sequence: Some(Sequence::new(sequence)),
    })
}

fn is_append(effect: &Effect) -> bool {
    matches!(effect, Effect::Disk(DiskJob::Append(_)))
}

fn space_events(m: &mut TestNode) -> Vec<(&'static str, Cause)> {
    let events = core::mem::take(&mut m.events);
    let events = events.iter().map(|event| (event.kind.name(), event.cause));
    events.filter(|(name, _)| name.starts_with("logdir.")).collect()
}

fn create(m: &mut TestNode, name: &str) -> i16 {
    let topic = CreatableTopic { name: name.into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 1000, ..Default::default() };
    let ResponseBody::CreateTopics(response) = m.request(7, RequestBody::CreateTopics(request)) else { panic!() };
    if response.topics[0].error_code == STORAGE_ERROR {
        assert!(
            response.topics[0].error_message.as_ref().unwrap().contains("/data is full"),
            "the message names the log directory"
        );
    }
    response.topics[0].error_code
}

#[test]
fn full_disk_rejects_appends_serves_reads_and_recovers() {
    for setting in ["1", "9223372036854775807"] {
        let mut m = TestNode::with(&[("ottla.backup.interval.ms", "0")]);
        m.create_topic("orders", 1, &[("flush.messages", setting)]);
        assert_eq!(
            produced(m.request(9, produce(-1, "orders", vec![(0, batch(&["a"], producer_batch(0)))])))[0].error_code,
            0
        );
        space_events(&mut m);
        // Three batches in flight, plus a retry of the last one.
        m.hold(is_append);
        let in_flight: Vec<_> =
            [1, 2, 3, 3].map(|n| m.send(9, produce(-1, "orders", vec![(0, batch(&["x"], producer_batch(n)))]))).into();
        m.disk.is_full = true;
        m.release();
        for id in &in_flight {
            let response = produced(m.response(*id)).remove(0);
            assert_eq!((response.error_code, response.base_offset), (STORAGE_ERROR, -1));
            assert_eq!(response.error_message.unwrap(), "the log directory /data is full");
        }
        for n in 0..3 {
            let again = produced(m.request(9, produce(-1, "orders", vec![(0, batch(&["x"], producer_batch(1)))])));
            assert_eq!(again[0].error_code, STORAGE_ERROR, "attempt {n}");
        }
        let first = Cause::Request(in_flight[0]);
        assert_eq!(space_events(&mut m), [("logdir.full", first)], "reported once");
        assert!(matches!(Vec::from_iter(m.node.problems())[..], [NodeProblem::LogDirFull(_)]));
        let found = fetched(m.request(12, fetch(0, 1, "orders", &[(0, 0)])));
        assert_eq!(values(bytes(partitions(&found)[0])), [(0, "a".into())]);
        m.disk.is_full = false;
        // The producer resumes at the rejected batch, without a gap in sequence numbers or offsets.
        for n in 1..4 {
            let response = produced(m.request(9, produce(-1, "orders", vec![(0, batch(&["y"], producer_batch(n)))])));
            assert_eq!((response[0].error_code, response[0].base_offset), (0, i64::from(n)));
        }
        let events = m.events.iter().find(|event| event.kind.name() == "log.appended").unwrap().seq;
        assert_eq!(space_events(&mut m), [("logdir.writable", Cause::Event(events))], "reported once");
        assert_eq!(m.log("orders", 0).end(), Offset::new(4));
        assert_eq!(m.node.problems().next(), None);
        assert!(m.fatal.is_none());
    }
}

#[test]
fn small_append_does_not_clear_disk_full_state() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    space_events(&mut m);
    let large = || produce(1, "orders", vec![(0, batch(&["a long value", "and another"], None))]);
    m.disk.is_full = true;
    m.request(9, large());
    m.disk.is_full = false;
    assert_eq!(produced(m.request(9, produce(1, "orders", vec![(0, batch(&["s"], None))])))[0].error_code, 0);
    assert_eq!(space_events(&mut m).iter().map(|(name, _)| *name).collect::<Vec<_>>(), ["logdir.full"]);
    m.request(9, large());
    assert_eq!(space_events(&mut m).iter().map(|(name, _)| *name).collect::<Vec<_>>(), ["logdir.writable"]);
    // This time the large append is not retried. After the next retention check, a small append is enough to clear the
    // disk-full state.
    m.disk.is_full = true;
    m.request(9, large());
    m.disk.is_full = false;
    m.advance(300_000);
    m.request(9, produce(1, "orders", vec![(0, batch(&["s"], None))]));
    let names: Vec<_> = space_events(&mut m).iter().map(|(name, _)| *name).collect();
    assert_eq!(names, ["logdir.full", "logdir.writable"]);
}

#[test]
fn free_space_clears_disk_full_state_without_an_append() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.disk.is_full = true;
    m.request(9, produce(1, "orders", vec![(0, batch(&["a"], None))]));

    for _ in 0..6 {
        m.advance(5_000);
    }
    assert!(matches!(Vec::from_iter(m.node.problems())[..], [NodeProblem::LogDirFull(_)]));

    m.disk.is_full = false;
    m.advance(5_000);
    assert_eq!(m.node.problems().next(), None);
}

#[test]
fn checkpoint_failure_on_full_disk_is_reported_once() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    space_events(&mut m);
    let detail = "cannot write a checkpoint".into();
    let error = StorageError { kind: StorageErrorKind::Full, log_dir: Some(LOG_DIR), detail };
    for _ in 0..3 {
        m.step(Input::Disk(DiskReport::LogDirFailed(error.clone())));
        assert_eq!(produced(m.request(9, produce(1, "orders", vec![(0, batch(&["s"], None))])))[0].error_code, 0);
    }
    assert_eq!(space_events(&mut m), [("logdir.full", Cause::Storage)]);
    let large = "x".repeat(5000);
    m.request(9, produce(1, "orders", vec![(0, batch(&[&large], None))]));
    assert_eq!(space_events(&mut m).iter().map(|(name, _)| *name).collect::<Vec<_>>(), ["logdir.writable"]);
}

#[test]
fn full_disk_rejects_metadata_changes_without_stopping_the_node() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.disk.is_full = true;
    for _ in 0..3 {
        assert_eq!(create(&mut m, "late"), STORAGE_ERROR);
    }
    let names = |m: &mut TestNode| {
        m.call(9, MetadataRequest { topics: None, ..Default::default() })
            .topics
            .into_iter()
            .filter_map(|topic| topic.name)
            .collect::<Vec<_>>()
    };
    assert_eq!(names(&mut m), ["orders"]);
    assert_eq!(m.fatal, None);
    m.disk.is_full = false;
    assert_eq!(create(&mut m, "late"), 0);
    assert_eq!(produced(m.request(9, produce(-1, "late", vec![(0, batch(&["a"], None))])))[0].error_code, 0);
    let names_of_events: Vec<_> = space_events(&mut m).iter().map(|(name, _)| *name).collect();
    assert_eq!(names_of_events, ["logdir.full", "logdir.writable"]);
    m.restart();
    assert_eq!(names(&mut m), ["late", "orders"]);
}

#[test]
fn full_disk_rejects_all_in_flight_metadata_changes() {
    let mut m = TestNode::new();
    m.hold(|effect| matches!(effect, Effect::Disk(DiskJob::Append(_)) | Effect::Disk(DiskJob::Flush(..))));
    let topic = |name: &str| CreatableTopic {
        name: name.into(),
        num_partitions: 1,
        replication_factor: 1,
        ..Default::default()
    };
    let send_create = |m: &mut TestNode, name| {
        let request = CreateTopicsRequest { topics: vec![topic(name)], timeout_ms: 1000, ..Default::default() };
        m.send(7, RequestBody::CreateTopics(request))
    };
    let waiting = [send_create(&mut m, "a"), send_create(&mut m, "b"), send_create(&mut m, "a")];
    m.disk.is_full = true;
    m.release();
    for id in waiting {
        let ResponseBody::CreateTopics(response) = m.response(id) else { panic!() };
        assert_eq!(
            response.topics[0].error_code, STORAGE_ERROR,
            "a topic whose creation was rolled back must not be reported as already existing"
        );
    }
    m.disk.is_full = false;
    assert_eq!(create(&mut m, "b"), 0);
    let request =
        InitProducerIdRequest { transactional_id: None, producer_id: -1, producer_epoch: -1, ..Default::default() };
    let response = m.call(4, request);
    assert_eq!(response.error_code, 0);
}

#[test]
fn log_creation_is_retried_after_disk_full() {
    let mut m = TestNode::new();
    m.hold(|effect| matches!(effect, Effect::Disk(DiskJob::Open(_))));
    let topic = CreatableTopic { name: "late".into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 1000, ..Default::default() };
    let id = m.send(7, RequestBody::CreateTopics(request));
    m.disk.is_full = true;
    m.release();
    let ResponseBody::CreateTopics(response) = m.response(id) else { panic!() };
    assert_eq!(response.topics[0].error_code, 0, "the topic is committed");
    let produce = || produce(-1, "late", vec![(0, batch(&["a"], None))]);
    assert_eq!(produced(m.request(9, produce()))[0].error_code, STORAGE_ERROR);
    m.advance(20_000);
    assert!(m.node.problems().any(|it| matches!(it, NodeProblem::ReplicaOffline(_))));
    m.disk.is_full = false;
    m.advance(5_000);
    assert_eq!(produced(m.request(9, produce()))[0].error_code, 0);
    assert!(!m.node.problems().any(|it| matches!(it, NodeProblem::ReplicaOffline(_))));
    assert!(m.fatal.is_none());
}
