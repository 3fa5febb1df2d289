//! Tests that open metadata logs written by Apache Kafka (see `testdata/cluster_metadata`).

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp, Uuid};
use ottla_protocol::messages::{MetadataRecord, PartitionChangeRecord, ResponseBody};
use ottla_protocol::records::batches;

use super::driver::{Disk, Node};
use super::lifecycle::create;
use crate::metadata::image::Partition;
use crate::metadata::{ConfigResource, Image};
use crate::quorum::raft::batches::{Content, VersionedRecord, decode, encode_records};

const LOG: &[u8] = include_bytes!("../../../testdata/cluster_metadata/00000000000000000000.log");
const FORMAT: &[u8] = include_bytes!("../../../testdata/cluster_metadata/00000000000000000000-0000000000.checkpoint");
/// Written by Kafka 4.3's `kafka-storage format --release-version 4.1 --feature group.version=0 --add-scram ...`.
const BOOTSTRAP: &[u8] = include_bytes!("../../../testdata/cluster_metadata/bootstrap.checkpoint");
/// The log of an Apache Kafka node that shut down cleanly.
const STOPPED: &[u8] = include_bytes!("../../../testdata/cluster_metadata/stopped.log");
const SNAPSHOT: &[u8] = include_bytes!("../../../testdata/cluster_metadata/00000000000000000039-0000000001.checkpoint");
const QUORUM_STATE: &[u8] = include_bytes!("../../../testdata/cluster_metadata/quorum-state");

fn disk(snapshot: Option<(Offset, i32, &'static [u8])>) -> Disk {
    disk_with(LOG, snapshot)
}

fn disk_with(log: &'static [u8], snapshot: Option<(Offset, i32, &'static [u8])>) -> Disk {
    let whole = batches(log).map(|batch| Bytes::copy_from_slice(batch.unwrap().bytes()));
    let mut disk = Disk {
        quorum_state: Some(Bytes::from_static(QUORUM_STATE)),
        snapshot: snapshot.map(|(end, epoch, bytes)| (end, epoch, Bytes::from_static(bytes))),
        log: whole.collect(),
        ..Disk::default()
    };
    disk.flushed = disk.end();
    disk
}

/// Returns each topic's name, partition count and config overrides.
fn summary(image: &Image) -> Vec<(&str, usize, Vec<(&str, &str)>)> {
    let topics = image.topics.iter().map(|topic| {
        let overrides = image.configs.get(&ConfigResource::topic(&topic.name));
        let overrides = overrides.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect();
        (&*topic.name, topic.partitions.len(), overrides)
    });
    topics.collect()
}

#[test]
fn kafka_metadata_log_is_replayed() {
    for snapshot in [None, Some((Offset::ZERO, 0, FORMAT)), Some((Offset::new(39), 1, SNAPSHOT))] {
        let mut node = Node::on(disk(snapshot), &[]);
        node.start();
        assert_eq!(node.fatal, None);
        let expected = [
            ("topic-0", 2, Vec::from([("retention.ms", "1000")])),
            ("topic-2", 5, Vec::from([("retention.ms", "1002")])),
            ("topic-3", 2, Vec::from([("cleanup.policy", "compact")])),
            ("topic-4", 2, Vec::from([("retention.ms", "1004")])),
            ("topic-5", 2, Vec::from([("retention.ms", "1005")])),
        ];
        assert_eq!(summary(node.image()), expected);
        let defaults = node.image().configs.get(&ConfigResource::cluster());
        assert_eq!(defaults.get("log.retention.ms").map(String::as_str), Some("86400000"));
        assert_eq!(node.image().feature_level("metadata.version"), 33);
        // Kafka allocated the first block of 1000 ids, and this node allocated the second.
        assert_eq!(node.image().producer_ids.next_producer_id, 2000);
        assert_eq!(node.image().epoch, 2);
        assert!(node.image().is_active(NodeId::new(1)));
        let created = node.request(7, create("ours", 1));
        assert!(matches!(created, ResponseBody::CreateTopics(response) if response.topics[0].error_code == 0));
        let state = node.disk.quorum_state.clone().unwrap();
        assert!(
            str::from_utf8(&state).unwrap().contains("\"data_version\":0,"),
            "the quorum-state data version is preserved"
        );
        node.crash(true);
        assert_eq!((node.fatal.clone(), node.image().topics.len()), (None, 6));
    }
}

#[test]
fn node_bootstraps_from_log_dir_formatted_by_kafka() {
    let formatted = Disk { snapshot: Some((Offset::ZERO, 0, Bytes::from_static(FORMAT))), ..Disk::default() };
    let mut node = Node::on(formatted, &[]);
    node.start();
    assert_eq!(node.fatal, None);
    assert_eq!(node.image().feature_level("metadata.version"), 33);
    assert_eq!(node.image().feature_level("group.version"), 1);
    assert_eq!(node.committed_types().iter().filter(|name| **name == "FEATURE_LEVEL_RECORD").count(), 6);
    let before = node.image().features.clone();
    node.crash(true);
    assert_eq!(node.image().features, before);
}

fn started_with_bootstrap_file(bootstrap: &'static [u8], disk: Disk) -> Node {
    let mut node = Node::on(Disk { bootstrap: Some(Bytes::from_static(bootstrap)), ..disk }, &[]);
    node.start();
    node
}

#[test]
fn new_cluster_takes_its_features_and_users_from_the_bootstrap_file() {
    let node = started_with_bootstrap_file(BOOTSTRAP, Disk::default());
    assert_eq!(node.fatal, None);
    assert_eq!((node.image().feature_level("metadata.version"), node.image().feature_level("group.version")), (27, 0));
    assert!(node.committed_types().contains(&"USER_SCRAM_CREDENTIAL_RECORD"));
}

#[test]
fn damaged_bootstrap_file_stops_only_a_new_cluster() {
    for length in [0, 100, BOOTSTRAP.len() - 1] {
        let new = started_with_bootstrap_file(&BOOTSTRAP[..length], Disk::default());
        assert!(alloc::format!("{:?}", new.fatal).contains("bootstrap.checkpoint"), "{:?}", new.fatal);
        assert_eq!(started_with_bootstrap_file(&BOOTSTRAP[..length], disk(None)).fatal, None);
    }
}

/// Starts a node on a disk that Apache Kafka left after a clean shutdown.
fn after_clean_shutdown(disk: Disk) -> Node {
    let batches = disk.log.iter().flat_map(|bytes| decode(bytes).unwrap());
    let epoch = batches.flat_map(|batch| batch.entries).filter_map(|entry| match entry.content {
        Content::Record(MetadataRecord::RegisterBrokerRecord(record)) => Some(record.broker_epoch),
        _ => None,
    });
    let clean_broker_epoch = epoch.last();
    let mut node = Node::on(disk, &[]);
    node.clean_broker_epoch = clean_broker_epoch;
    node.log_dirs = Vec::from([(Uuid::parse("qY6tL7YjBlOe6Z2QgIXMDg").unwrap(), true)]);
    node.start();
    node
}

/// Returns the partitions of `orders`, after checking that the node started.
fn orders(node: &Node) -> Vec<Partition> {
    assert_eq!(node.fatal, None);
    node.image().topics.by_name("orders").unwrap().partitions.clone()
}

#[test]
fn partitions_left_leaderless_by_kafka_get_a_leader() {
    let node = after_clean_shutdown(disk_with(STOPPED, None));
    for partition in orders(&node) {
        assert_eq!((partition.leader, partition.isr.as_slice()), (Some(NodeId::new(1)), &[NodeId::new(1)][..]));
        assert!(partition.eligible_leader_replicas.is_empty() && partition.last_known_elr.is_empty());
        assert_eq!(partition.leader_recovery_state, 0);
    }
}

/// When Apache Kafka restarts after being killed, it empties a partition's eligible leader replicas (ELR) and keeps
/// only the last known ELR. This test puts partition 1 in that state.
#[test]
fn last_known_leader_is_elected_when_elr_is_empty() {
    let mut disk = disk_with(STOPPED, None);
    let id = Uuid::parse("qa2oMdlmSTa8WN7nrwSFKw").unwrap();
    let change = PartitionChangeRecord {
        partition_id: 1,
        topic_id: id,
        eligible_leader_replicas: Some(Vec::new()),
        ..Default::default()
    };
    let batch = encode_records(&[VersionedRecord::of(change.into())], Timestamp::new(0)).unwrap();
    disk.log.push(batch.base_offset(disk.end()).leader_epoch(LeaderEpoch::new(1)).build());
    disk.flushed = disk.end();
    let node = after_clean_shutdown(disk);
    let led: Vec<_> = orders(&node).iter().map(|p| (p.leader, p.leader_recovery_state)).collect();
    assert_eq!(
        led,
        [(Some(NodeId::new(1)), 0), (Some(NodeId::new(1)), 1)],
        "the last known leader may lack records, so it is marked as recovering"
    );
}
