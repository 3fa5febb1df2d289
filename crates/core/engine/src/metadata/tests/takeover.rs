//! Metadata that only Apache Kafka writes. Ottla must preserve it or refuse to start.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Timestamp, Uuid};
use ottla_protocol::messages::client_quota_record::EntityData;
use ottla_protocol::messages::{
    BrokerRegistrationChangeRecord, ClientQuotaRecord, ConfigRecord, DelegationTokenRecord, FeatureLevelRecord,
    MetadataRecord,
};
use ottla_storage_api::log::{DiskJob, StoredMetadata};

use super::driver::Node;
use crate::check_takeover;
use crate::controller::tests::cluster::Cluster;
use crate::quorum::raft::batches::{Content, VersionedRecord, encode_records};
use crate::quorum::raft::snapshot_file;

fn config(resource_type: i8, resource_name: &str, name: &str, value: &str) -> MetadataRecord {
    let resource_name = resource_name.into();
    let name = name.into();
    let value = Some(value.into());
    ConfigRecord { resource_type, resource_name, name, value, ..Default::default() }.into()
}

fn tiered(topic: &str) -> MetadataRecord {
    config(2, topic, "remote.storage.enable", "true")
}

/// Appends records to the node's metadata log behind its back. The node sees them after a restart.
fn append(node: &mut Node, records: &[MetadataRecord]) {
    let records: Vec<_> = records.iter().cloned().map(VersionedRecord::of).collect();
    let batch = encode_records(&records, Timestamp::new(0)).unwrap();
    node.disk.log.push(batch.base_offset(node.disk.end()).leader_epoch(LeaderEpoch::new(node.image().epoch)).build());
    node.disk.flushed = node.disk.end();
}

fn check(node: &Node) -> Result<(), String> {
    let stored = StoredMetadata { snapshot: node.disk.snapshot.clone(), batches: node.disk.log.clone() };
    check_takeover(&node.config, &stored)
}

#[test]
fn takeover_is_rejected_if_the_node_has_a_replica_of_a_tiered_topic_but_no_store() {
    let mut cluster = Cluster::new(&[2]);
    cluster.create("here", &[&[2], &[1]]);
    cluster.create("elsewhere", &[&[2]]);
    append(&mut cluster.node, &[tiered("elsewhere")]);
    assert_eq!(check(&cluster.node), Ok(()));
    append(&mut cluster.node, &[tiered("here")]);
    assert!(check(&cluster.node).unwrap_err().contains("but no store: here."));
}

#[test]
fn takeover_is_rejected_if_the_metadata_version_is_unsupported() {
    let mut node = Node::new();
    let record = FeatureLevelRecord { name: "metadata.version".into(), feature_level: 21, ..Default::default() };
    append(&mut node, &[record.into()]);
    assert!(check(&node).unwrap_err().contains("kafka-features"));
}

#[test]
fn replica_of_a_tiered_topic_is_offline_and_its_log_is_not_touched() {
    let mut cluster = Cluster::new(&[2, 3]);
    cluster.create("alone", &[&[1]]);
    cluster.create("assigned", &[&[2, 3]]);
    append(&mut cluster.node, &[tiered("alone"), tiered("assigned")]);
    cluster.node.crash(false);
    assert_eq!(cluster.reassign("assigned", Some(vec![2, 3, 1])), 0);
    assert!(cluster.node.is_ready);
    assert_eq!(cluster.node.node.replication().offline, 2);
    assert!(!cluster.node.jobs.iter().any(|job| matches!(job, DiskJob::Open(_) | DiskJob::MarkStray(_))));
    let is_lost = |topic| cluster.partition(topic, 0).is_lost(NodeId::new(1));
    assert_eq!(["alone", "assigned"].map(is_lost), [false, true], "Kafka must be able to elect the only replica");
}

#[test]
fn controller_does_not_turn_off_tiered_storage() {
    let mut cluster = Cluster::new(&[2]);
    cluster.create("orders", &[&[2]]);
    append(&mut cluster.node, &[tiered("orders")]);
    cluster.node.crash(false);
    for value in [None, Some("false")] {
        let code = cluster.node.alter_topic_config("orders", "remote.storage.enable", value);
        assert_eq!(code, ErrorCode::InvalidConfig.code());
    }
    assert_eq!(cluster.node.alter_topic_config("orders", "retention.ms", Some("5")), 0);
}

#[test]
fn snapshot_preserves_metadata_that_ottla_does_not_use() {
    let mut cluster = Cluster::with(&[2], &[("metadata.log.max.record.bytes.between.snapshots", "1")]);
    cluster.create("orders", &[&[2]]);
    let entity = vec![EntityData { entity_type: "user".into(), entity_name: Some("ann".into()), ..Default::default() }];
    let kept = [
        DelegationTokenRecord { token_id: "t".into(), renewers: vec!["User:ann".into()], ..Default::default() }.into(),
        ClientQuotaRecord { entity, key: "future_rate".into(), value: 5.0, ..Default::default() }.into(),
        FeatureLevelRecord { name: "share.version".into(), feature_level: 1, ..Default::default() }.into(),
        config(2, "orders", "internal.segment.bytes", "100"),
        config(2, "orders", "local.retention.ms", "100"),
        config(4, "2", "listener.name.external.sasl.kerberos.service.name", "kafka"),
        config(16, "subscription", "metrics", "org.apache."),
        config(32, "workers", "share.auto.offset.reset", "earliest"),
    ];
    let cordoned_log_dirs = Some(vec![Uuid::from_u128(2 << 64)]);
    let cordon = BrokerRegistrationChangeRecord {
        broker_id: 2,
        broker_epoch: cluster.brokers[&2].epoch,
        cordoned_log_dirs: cordoned_log_dirs.clone(),
        ..Default::default()
    };
    append(&mut cluster.node, &[&kept[..], &[cordon.into()]].concat());
    cluster.node.crash(false);
    assert_eq!(cluster.node.alter_topic_config("orders", "retention.ms", Some("5")), 0);
    let entries = snapshot_file::read(&cluster.node.disk.snapshot.as_ref().unwrap().2).unwrap();
    for record in kept.map(Content::Record) {
        assert!(entries.iter().any(|entry| entry.content == record), "{record:?}");
    }
    assert!(entries.iter().any(|entry| matches!(&entry.content,
        Content::Record(MetadataRecord::RegisterBrokerRecord(it)) if it.cordoned_log_dirs == cordoned_log_dirs)));
}
