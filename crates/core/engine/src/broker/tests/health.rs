//! Cluster health as reported to probes and metrics.

use alloc::vec;
use alloc::vec::Vec;

use ottla_extension::problem::NodeProblem;
use ottla_protocol::ids::{LogId, PartitionId};
use ottla_protocol::messages::DeleteTopicsRequest;
use ottla_storage_api::log::{DiskReport, StorageError, StorageErrorKind};

use crate::controller::tests::cluster::Cluster;
use crate::interface::input::Input;
use crate::metadata::{PartitionChanges, PartitionCounts};
use crate::node::ClusterHealth;

#[test]
fn controller_counts_partitions_by_state_until_they_are_deleted() {
    let mut cluster = Cluster::new(&[2, 3]);
    let health = |cluster: &Cluster| cluster.node.node.cluster_health().unwrap();
    cluster.create("orders", &[&[1], &[2]]);
    cluster.create("replicated", &[&[2, 3]]);
    assert_eq!(health(&cluster).partition_counts, PartitionCounts::default());
    assert_eq!(cluster.reassign("orders", Some(vec![1, 3])), 0);
    cluster.heartbeat(2, |request| request.want_fence = true);
    let partition_counts = PartitionCounts { leaderless: 1, leader_not_preferred: 1, reassigning: 1 };
    let expected = ClusterHealth { topics: 2, partitions: 3, partition_counts, active_brokers: 2, fenced_brokers: 1 };
    assert_eq!(health(&cluster), expected);
    cluster.node.request(
        5,
        DeleteTopicsRequest { topic_names: vec!["orders".into(), "replicated".into()], ..Default::default() },
    );
    assert_eq!(health(&cluster).partition_counts, PartitionCounts::default());
}

#[test]
fn every_node_counts_elections_but_only_the_leader_counts_isr_changes() {
    let mut cluster = Cluster::new(&[2, 3]);
    let changes = |cluster: &Cluster| cluster.node.node.metadata_status().partition_changes;
    cluster.create("orders", &[&[1, 2], &[2, 3]]);
    cluster.create("single", &[&[2]]);
    cluster.heartbeat(2, |request| request.want_fence = true);
    assert_eq!(changes(&cluster), PartitionChanges { elections: 1, isr_shrinks: 1, ..Default::default() });
    // Restart broker 2 as if after a crash. It hosts the only replica of `single` and may have lost records, so its
    // election counts as unclean.
    for _ in 0..10 {
        cluster.node.advance_with_ticks(1000);
        cluster.send_heartbeat(3);
    }
    cluster.start(2);
    assert_eq!((changes(&cluster).elections, changes(&cluster).unclean_elections), (2, 1));
}

#[test]
fn replicas_can_be_read_in_slices() {
    let mut cluster = Cluster::new(&[2, 3]);
    cluster.create("orders", &[&[1, 3], &[2, 3], &[2, 1], &[1, 2]]);
    let node = &cluster.node.node;
    let all: Vec<_> = node.replicas(None).collect();
    assert_eq!(all.iter().map(|it| it.log.partition.get()).collect::<Vec<_>>(), [0, 2, 3]);
    assert_eq!(node.replicas(Some(all[0].log)).collect::<Vec<_>>(), all[1..]);
    assert_eq!((node.replication().led, node.replication().at_min_isr), (2, 2));
}

#[test]
fn adding_replica_does_not_count_as_under_replicated() {
    let mut cluster = Cluster::new(&[2, 3]);
    cluster.create("orders", &[&[1, 2]]);
    assert_eq!(cluster.reassign("orders", Some(vec![1, 2, 3])), 0);
    assert_eq!(cluster.node.node.replication().under_replicated, 0);
    cluster.heartbeat(2, |request| request.want_fence = true);
    assert_eq!(cluster.node.node.replication().under_replicated, 1);
}

#[test]
fn a_broker_is_not_ready_during_its_controlled_shutdown() {
    let mut cluster = Cluster::new(&[2]);
    cluster.create("orders", &[&[1, 2]]);
    assert!(!cluster.node.node.is_inactive_broker());
    cluster.node.step(Input::Stop);
    assert!(cluster.node.node.is_inactive_broker());
}

#[test]
fn offline_replica_is_a_problem_until_it_is_deleted() {
    let mut cluster = Cluster::new(&[2]);
    cluster.create("orders", &[&[1], &[1]]);
    assert_eq!(cluster.node.node.problems().next(), None);
    let topic_id = cluster.node.image().topics.by_name("orders").unwrap().id;
    let error = StorageError { kind: StorageErrorKind::Missing, log_dir: None, detail: "no such file".into() };
    cluster.node.step(Input::Disk(DiskReport::Flushed(LogId { topic_id, partition: PartitionId::new(1) }, Err(error))));
    let Some(NodeProblem::ReplicaOffline(replica)) = cluster.node.node.problems().next() else { panic!() };
    assert_eq!((replica.name.partition.get(), &*replica.reason), (1, "no such file"));
    assert_eq!(cluster.node.node.replication().offline, 1);
    cluster.node.request(5, DeleteTopicsRequest { topic_names: vec!["orders".into()], ..Default::default() });
    assert_eq!(cluster.node.node.problems().next(), None);
}
