//! Tests of startup, restart, snapshots and disk failures.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::{BrokerEpoch, LeaderEpoch, LogId, NodeId, Offset, PartitionId, Timestamp, Uuid};
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreateTopicsRequest};
use ottla_protocol::messages::init_producer_id_request::InitProducerIdRequest;
use ottla_protocol::messages::{
    AbortTransactionRecord, BeginTransactionRecord, EndTransactionRecord, MetadataRecord, NoOpRecord, ResponseBody,
    TopicRecord,
};
use ottla_storage_api::log::{DiskReport, StorageError, StorageErrorKind};

use super::driver::{Disk, LOG_DIR, Node, batch_count};
use crate::interface::effect::Response;
use crate::interface::input::Input;
use crate::metadata::{MetadataCause, MetadataEventKind};
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::publisher::Publisher;
use crate::quorum::raft::batches::{Batch, Content, Control, Entry, decode};
use crate::quorum::raft::snapshot_file;

pub(crate) fn create(name: &str, partitions: i32) -> CreateTopicsRequest {
    let topic =
        CreatableTopic { name: name.into(), num_partitions: partitions, replication_factor: 1, ..Default::default() };
    CreateTopicsRequest { topics: vec![topic], ..Default::default() }
}

pub(super) fn init() -> InitProducerIdRequest {
    InitProducerIdRequest { transactional_id: None, producer_id: -1, producer_epoch: -1, ..Default::default() }
}

fn producer_id(node: &mut Node) -> i64 {
    match node.request(5, init()) {
        ResponseBody::InitProducerId(response) if response.error_code == 0 => response.producer_id,
        other => panic!("{other:?}"),
    }
}

#[test]
fn first_start_writes_the_same_records_as_kafka() {
    let node = Node::new();
    assert_eq!((node.is_ready, node.broker_epoch()), (true, Some(BrokerEpoch::new(11))));
    let types = node.committed_types();
    assert_eq!(types[..6], ["FEATURE_LEVEL_RECORD"; 6]);
    assert_eq!(
        types[6..],
        [
            "CONFIG_RECORD",
            "REGISTER_CONTROLLER_RECORD",
            "REGISTER_BROKER_RECORD",
            "BROKER_REGISTRATION_CHANGE_RECORD",
            "PRODUCER_IDS_RECORD"
        ]
    );
    let first = decode(&node.disk.log[0]).unwrap().remove(0);
    let kinds: Vec<_> = first.entries.iter().map(|entry| &entry.content).collect();
    assert!(matches!(
        kinds[..],
        [
            Content::Control(Control::LeaderChange(_)),
            Content::Control(Control::KRaftVersion(_)),
            Content::Control(Control::Voters(_))
        ]
    ));
    assert_eq!(first.epoch, 1);
    let state = String::from_utf8(node.disk.quorum_state.clone().unwrap().to_vec()).unwrap();
    assert!(state.starts_with(
        r#"{"leaderId":1,"leaderEpoch":1,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1,"#
    ));
    let elected = MetadataEventKind::ControllerElected { node: NodeId::new(1), epoch: 1 };
    assert_eq!(node.events[0].kind, elected);
}

#[test]
fn restart_replays_the_log_and_bumps_epochs() {
    let mut node = Node::new();
    node.request(7, create("orders", 3));
    let before = node.image().clone();
    node.crash(true);
    let after = node.image().clone();
    assert_eq!(node.fatal, None);
    assert_eq!((before.epoch, after.epoch), (1, 2));
    let leader = |image: &crate::metadata::Image| {
        let topic = image.topics.by_name("orders").unwrap();
        let partition = topic.partition(PartitionId::new(2)).unwrap();
        (topic.id, partition.leader, partition.leader_epoch, partition.isr.clone())
    };
    let id = leader(&before).0;
    let isr = vec![NodeId::new(1)];
    assert_eq!(leader(&before), (id, Some(NodeId::new(1)), LeaderEpoch::new(0), isr.clone()));
    // The leader epoch is bumped twice: when the old incarnation loses leadership, and when the new incarnation is
    // elected. So no epoch is reused.
    assert_eq!(leader(&after), (id, Some(NodeId::new(1)), LeaderEpoch::new(2), isr));
    let hosted = node.hosted();
    assert_eq!(hosted.len(), 3);
    assert!(hosted.iter().all(|partition| partition.log_dir == Some(LOG_DIR)));
    assert!(node.broker_epoch() > Some(BrokerEpoch::new(11)));
}

#[test]
fn broker_becomes_leader_only_after_its_logs_are_open() {
    let mut node = Node::new();
    node.request(7, create("orders", 1));
    node.holds_logs = true;
    node.crash(true);
    assert_eq!((node.is_ready, node.hosted()[0].leader), (false, None));
    node.open_logs();
    assert_eq!((node.is_ready, node.hosted()[0].leader), (true, Some(NodeId::new(1))));
}

#[test]
fn unflushed_tail_is_unacknowledged_and_may_be_lost() {
    let mut node = Node::new();
    node.holds_flushes = true;
    let request = node.send(7, create("orders", 1));
    assert_eq!(node.take_response(request).map(drop), None);
    assert!(node.image().topics.is_empty(), "the image contains only committed records");
    node.crash(true);
    assert!(node.image().topics.is_empty());
    let again = node.request(7, create("orders", 1));
    assert!(matches!(again, ResponseBody::CreateTopics(response) if response.topics[0].error_code == 0));
}

#[test]
fn an_unflushed_tail_that_survives_is_committed_by_the_next_epoch() {
    let mut node = Node::new();
    node.holds_flushes = true;
    node.send(7, create("orders", 1));
    node.crash(false);
    assert!(node.image().topics.by_name("orders").is_some());
}

#[test]
fn in_flight_operations_see_earlier_ones_and_complete_in_order() {
    let mut node = Node::new();
    node.holds_flushes = true;
    let first = node.send(7, create("orders", 1));
    let second = node.send(7, create("orders", 1));
    assert!(node.responses.is_empty());
    node.flush();
    let code = |response| match response {
        Some(ResponseBody::CreateTopics(response)) => response.topics[0].error_code,
        other => panic!("{other:?}"),
    };
    let order: Vec<_> = node.responses.iter().map(|(request, _)| *request).collect();
    assert_eq!(order, [first, second]);
    assert_eq!((code(node.take_response(first)), code(node.take_response(second))), (0, 36));
}

#[test]
fn producer_ids_are_never_reused() {
    let mut node = Node::new();
    let mut seen = ottla_collections::OrdSet::new();
    for round in 0..4 {
        for _ in 0..1500 {
            assert!(seen.insert(producer_id(&mut node)));
        }
        node.crash(round % 2 == 0);
    }
}

#[test]
fn init_producer_id_waits_for_pending_id_block() {
    let mut node = Node::new();
    node.holds_flushes = true;
    let mut last = None;
    for _ in 0..1001 {
        last = Some(node.send(5, init()));
    }
    assert_eq!(node.responses.len(), 1000);
    node.flush();
    assert!(
        matches!(node.take_response(last.unwrap()), Some(ResponseBody::InitProducerId(a)) if a.producer_id == 1000)
    );
}

#[test]
fn size_triggered_snapshot_is_loaded_on_restart() {
    let mut node = Node::with(&[("metadata.log.max.record.bytes.between.snapshots", "3000")]);
    for i in 0..40 {
        node.request(7, create(&alloc::format!("topic-{i}"), 1));
    }
    let (end, epoch, bytes) = node.disk.snapshot.clone().expect("a snapshot");
    assert_eq!(epoch, 1);
    assert!(
        node.disk.log_start > Offset::ZERO && node.disk.log_start < end,
        "the log is retained back to the previous snapshot"
    );
    assert!(batch_count(&node.disk) < 40);
    assert!(!snapshot_file::read(&bytes).unwrap().is_empty());
    let before = node.image().clone();
    node.crash(true);
    assert_eq!(node.fatal, None);
    assert_eq!(node.image().topics.len(), 40);
    let ids = |image: &crate::metadata::Image| image.topics.iter().map(|topic| topic.id).collect::<Vec<_>>();
    assert_eq!(ids(node.image()), ids(&before));
    assert!(node.image().producer_ids.next_producer_id > before.producer_ids.next_producer_id);
}

#[test]
fn topic_missing_from_a_later_snapshot_is_reported_as_deleted() {
    let mut node = Node::new();
    let [one_topic, both_topics] = ["kept", "deleted"].map(|name| {
        node.request(7, create(name, 1));
        node.image().to_records()
    });
    let mut publisher = Publisher::new(NodeId::new(1));
    let load = |publisher: &mut Publisher, end, records: Vec<_>| {
        let entry = |it| Entry { offset: Offset::ZERO, timestamp: Timestamp::new(0), content: Content::Record(it) };
        let id = SnapshotId { end_offset: Offset::new(end), epoch: node.image().epoch };
        publisher.load_snapshot(id, records.into_iter().map(entry).collect()).unwrap();
    };
    load(&mut publisher, 100, both_topics);
    publisher.catch_up().unwrap();
    publisher.take_events();
    load(&mut publisher, 200, one_topic);
    let events: Vec<_> = publisher.take_events().into_iter().map(|event| event.kind).collect();
    assert!(
        matches!(&events[..], [MetadataEventKind::TopicDeleted { topic, .. }] if &**topic == "deleted"),
        "{events:?}"
    );
}

#[test]
fn periodic_snapshot_is_written_only_after_new_records() {
    let mut node = Node::with(&[("metadata.log.max.snapshot.interval.ms", "1000")]);
    let due = node.next_deadline().unwrap();
    node.advance(999);
    node.advance(1);
    let first = node.disk.snapshot.clone().expect("a snapshot").0;
    assert_eq!(first, node.image().end_offset);
    assert!(node.next_deadline() > Some(due), "no snapshot is scheduled without new records");
    node.advance(5000);
    assert_eq!(node.disk.snapshot.as_ref().unwrap().0, first);
    node.request(7, create("orders", 1));
    node.advance(5000);
    assert!(node.disk.snapshot.as_ref().unwrap().0 > first);
}

#[test]
fn corrupt_metadata_is_fatal_and_named_in_the_error() {
    let mut node = Node::new();
    node.request(7, create("orders", 1));
    let healthy = node.disk.clone();
    let corrupt = |edit: fn(&mut Disk), word: &str| {
        let mut disk = healthy.clone();
        edit(&mut disk);
        let mut node = Node::on(disk, &[]);
        node.start();
        let fatal = node.fatal.expect("a fatal error");
        assert!(fatal.contains(word), "{fatal}");
    };
    corrupt(|disk| disk.snapshot = Some((Offset::new(900), 1, Bytes::new())), "snapshot");
    corrupt(
        |disk| {
            let mut bytes = disk.log[1].to_vec();
            *bytes.last_mut().unwrap() ^= 1;
            disk.log[1] = bytes.into();
        },
        "cannot be read",
    );
    corrupt(
        |disk| {
            let topic = disk.log.last().unwrap().clone();
            let mut again = topic.to_vec();
            let end = disk.end();
            ottla_protocol::records::patch(&mut again, end, LeaderEpoch::new(1)).unwrap();
            disk.log.push(again.into());
        },
        "cannot be replayed",
    );
}

#[test]
fn a_sole_voter_replaces_a_corrupt_or_missing_quorum_state() {
    for quorum_state in [Some(Bytes::from_static(b"{}")), None] {
        let mut node = Node::new();
        node.request(7, create("orders", 1));
        node.disk.quorum_state = quorum_state;
        node.crash(false);
        assert!(node.is_ready && node.image().topics.by_name("orders").is_some(), "{:?}", node.fatal);
    }
}

#[test]
fn metadata_log_of_another_node_is_rejected() {
    let node = Node::new();
    let mut other = Node::on(node.disk, &[("node.id", "2")]);
    other.start();
    assert!(other.fatal.unwrap().contains("voters"));
}

#[test]
fn metadata_log_io_error_is_fatal() {
    let mut node = Node::new();
    let error = StorageError { kind: StorageErrorKind::Io, log_dir: Some(LOG_DIR), detail: "disk broken".into() };
    node.step(Input::Disk(DiskReport::Appended(LogId::METADATA, Err(error))));
    assert!(node.fatal.take().unwrap().contains("disk broken"));
    node.send(7, create("orders", 1));
    assert!(matches!(node.responses[..], [(_, Response::Close(_))]), "later requests close the connection");
    assert!(node.fatal.is_none(), "the fatal error is reported only once");
}

#[test]
fn failed_metadata_log_dir_rejects_metadata_changes() {
    let mut node = Node::new();
    node.request(7, create("orders", 2));
    let other = Uuid::from_u128(77 << 64);
    node.log_dirs.push((other, true));
    node.crash(true);
    let end = node.disk.end();
    node.fail_log_dir(LOG_DIR);
    assert_eq!(node.disk.end(), end, "no further records are committed");
    let rejected = node.request(7, create("late", 1));
    assert!(matches!(rejected, ResponseBody::CreateTopics(response) if response.topics[0].error_code == 56));
    assert_eq!(node.fatal, None);
}

#[test]
fn failed_log_dir_takes_only_its_partitions_offline() {
    let other = Uuid::from_u128(0x07e << 64);
    let mut node = Node::on(Disk::default(), &[]);
    node.log_dirs.push((other, true));
    node.start();
    node.request(7, create("orders", 4));
    let spread: Vec<_> = node.hosted().iter().map(|partition| partition.log_dir.unwrap()).collect();
    assert_eq!(
        spread.iter().filter(|log_dir| **log_dir == other).count(),
        2,
        "partitions are spread evenly over both log directories"
    );
    node.fail_log_dir(other);
    let lost = node.hosted().into_iter().filter(|partition| partition.leader.is_none());
    assert_eq!(lost.map(|partition| partition.log_dir).collect::<Vec<_>>(), [Some(other); 2]);
    node.request(7, create("more", 2));
    let topic = node.image().topics.by_name("more").unwrap().clone();
    assert!(topic.partitions.iter().all(|partition| partition.directories == [LOG_DIR]));
    // After a restart with `other` restored, every partition has a leader again.
    node.crash(true);
    assert!(node.hosted().iter().all(|partition| partition.leader == Some(NodeId::new(1))));
    // After a restart with `other` offline, only the partitions in `LOG_DIR` have a leader.
    node.log_dirs[1].1 = false;
    node.crash(true);
    let led = node.hosted().into_iter().filter(|partition| partition.leader.is_some());
    assert!(led.clone().count() == 4 && led.clone().all(|partition| partition.log_dir == Some(LOG_DIR)));
}

#[test]
fn metadata_transaction_is_applied_only_when_it_ends() {
    let topic = |name: &str, id| {
        MetadataRecord::from(TopicRecord { name: name.into(), topic_id: Uuid::from_u128(id), ..Default::default() })
    };
    let records: Vec<MetadataRecord> = vec![
        BeginTransactionRecord::default().into(),
        topic("aborted", 1 << 64),
        AbortTransactionRecord::default().into(),
        BeginTransactionRecord::default().into(),
        topic("ended", 2 << 64),
        EndTransactionRecord::default().into(),
        NoOpRecord::default().into(),
        BeginTransactionRecord::default().into(),
        topic("open", 3 << 64),
    ];
    let batch = |(offset, record)| Batch {
        base_offset: Offset::new(offset),
        end_offset: Offset::new(offset + 1),
        epoch: 1,
        size_bytes: 1,
        entries: vec![Entry {
            offset: Offset::new(offset),
            timestamp: Timestamp::new(0),
            content: Content::Record(record),
        }],
    };
    let mut metadata = Publisher::new(NodeId::new(1));
    for batch in (0..).zip(records).map(batch) {
        metadata.apply(batch, &MetadataCause::Node).unwrap();
    }
    assert_eq!((metadata.catch_up(), metadata.has_open_transaction()), (Ok(()), true));
    let names: Vec<_> = metadata.image().topics.iter().map(|topic| &*topic.name).collect();
    assert_eq!(names, ["ended"]);
    assert_eq!(metadata.image().end_offset, Offset::new(9));
}
