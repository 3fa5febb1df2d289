//! Tests for partition reassignment.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_protocol::messages::{
    AlterPartitionReassignmentsRequest, CreatePartitionsRequest, ListPartitionReassignmentsRequest, MetadataRecord,
    PartitionChangeRecord, alter_partition_response,
};

use super::alter_partition::{proposal, propose};
use super::cluster::{Cluster, log_dir};
use crate::metadata::node_ids_to_wire;
use crate::metadata::tests::driver::alter_config_request;

fn change(cluster: &mut Cluster) -> PartitionChangeRecord {
    match cluster.take_records().concat().remove(0) {
        MetadataRecord::PartitionChangeRecord(record) => record,
        other => panic!("{other:?}"),
    }
}

/// The names of the topics that are being reassigned.
fn ongoing(cluster: &mut Cluster) -> Vec<String> {
    let request = ListPartitionReassignmentsRequest { topics: None, ..Default::default() };
    cluster.node.call(0, request).topics.into_iter().map(|topic| topic.name).collect()
}

#[test]
fn a_partition_that_is_added_during_a_move_has_the_usual_number_of_replicas() {
    let mut cluster = Cluster::new(&[4, 5, 6, 7]);
    cluster.create("talk", &[&[4, 5, 6]]);
    assert_eq!(cluster.reassign("talk", Some(vec![7, 5, 6])), 0);
    let topic = CreatePartitionsTopic { name: "talk".into(), count: 2, assignments: None, ..Default::default() };
    cluster.node.call(3, CreatePartitionsRequest { topics: vec![topic], ..Default::default() });
    assert_eq!(cluster.partition("talk", 1).replicas.len(), 3);
}

#[test]
fn a_partition_moves_once_the_new_replica_is_in_sync() {
    let mut cluster = Cluster::new(&[4, 5, 6, 7]);
    let id = cluster.create("talk", &[&[4, 5, 6]]);
    assert_eq!(cluster.reassign("talk", Some(vec![7, 5, 6])), 0);
    // The expected records match those that Apache Kafka writes.
    let unchanged = PartitionChangeRecord { partition_id: 0, topic_id: id, ..Default::default() };
    let begins = PartitionChangeRecord {
        replicas: Some(vec![7, 5, 6, 4]),
        removing_replicas: Some(vec![4]),
        adding_replicas: Some(vec![7]),
        directories: Some([7, 5, 6, 4].map(log_dir).to_vec()),
        ..unchanged.clone()
    };
    assert_eq!(change(&mut cluster), begins);
    assert_eq!(ongoing(&mut cluster), ["talk"]);
    let full_isr = proposal(&cluster, "talk", &[4, 5, 6, 7]);
    let response = propose(&mut cluster, 4, id, full_isr);
    let error_code = ErrorCode::NewLeaderElected.code();
    assert_eq!(response, alter_partition_response::PartitionData { error_code, ..Default::default() });
    let ends = PartitionChangeRecord {
        isr: Some(vec![5, 6, 7]),
        leader: 7,
        replicas: Some(vec![7, 5, 6]),
        removing_replicas: Some(vec![]),
        adding_replicas: Some(vec![]),
        directories: Some([7, 5, 6].map(log_dir).to_vec()),
        ..unchanged
    };
    assert_eq!(change(&mut cluster), ends);
    assert!(ongoing(&mut cluster).is_empty());
}

#[test]
fn removing_a_replica_bumps_the_leader_epoch_but_reordering_does_not() {
    let mut cluster = Cluster::new(&[4, 5, 6]);
    cluster.create("talk", &[&[4, 5, 6]]);
    let epoch = |cluster: &Cluster| cluster.partition("talk", 0).leader_epoch.get();
    assert_eq!(cluster.reassign("talk", Some(vec![6, 5, 4])), 0);
    assert_eq!((epoch(&cluster), cluster.state("talk", 0).0), (0, Some(4)));
    assert_eq!(cluster.reassign("talk", Some(vec![5, 4])), 0);
    assert_eq!((epoch(&cluster), cluster.state("talk", 0)), (1, (Some(4), vec![4, 5], vec![])));
    cluster.take_records();
    assert_eq!(cluster.reassign("talk", Some(vec![5, 4])), 0);
    assert!(cluster.take_records().is_empty());
}

#[test]
fn a_reassignment_can_be_replaced_and_cancelled() {
    let mut cluster = Cluster::new(&[4, 5, 6, 7]);
    cluster.create("talk", &[&[4, 5]]);
    assert_eq!(cluster.reassign("talk", Some(vec![6, 5])), 0);
    assert_eq!(cluster.reassign("talk", Some(vec![7, 5])), 0);
    let partition = cluster.partition("talk", 0);
    assert_eq!(
        (node_ids_to_wire(&partition.replicas), node_ids_to_wire(&partition.adding)),
        (vec![7, 5, 4], vec![7]),
        "broker 6 is no longer a replica"
    );
    assert_eq!(cluster.reassign("talk", None), 0);
    let partition = cluster.partition("talk", 0);
    assert_eq!((node_ids_to_wire(&partition.replicas), node_ids_to_wire(&partition.isr)), (vec![5, 4], vec![4, 5]));
    assert_eq!(cluster.reassign("talk", None), ErrorCode::NoReassignmentInProgress.code());
}

#[test]
fn reassignment_keeps_the_only_complete_replica() {
    let mut cluster = Cluster::new(&[4, 5, 6]);
    let id = cluster.create("talk", &[&[4, 5]]);
    assert_eq!(cluster.reassign("talk", Some(vec![6])), 0);
    let with_new = proposal(&cluster, "talk", &[4, 6]);
    // Adding broker 6 to the ISR completes the reassignment.
    assert_eq!(propose(&mut cluster, 4, id, with_new).error_code, ErrorCode::NewLeaderElected.code());
    assert_eq!(cluster.reassign("talk", Some(vec![5])), 0);
    cluster.heartbeat(6, |request| request.want_fence = true);
    assert_eq!(cluster.state("talk", 0), (None, vec![], vec![6]));
    assert_eq!(cluster.reassign("talk", Some(vec![4])), 0, "broker 6 remains a replica until broker 4 catches up");
    cluster.send_heartbeat(6);
    assert_eq!(cluster.state("talk", 0), (Some(6), vec![6], vec![]));
}

#[test]
fn a_reassignment_cannot_be_cancelled_once_only_new_replicas_are_in_sync() {
    let mut cluster = Cluster::new(&[4, 5, 6]);
    let id = cluster.create("talk", &[&[4]]);
    assert_eq!(cluster.reassign("talk", Some(vec![5, 6])), 0);
    let with_new = proposal(&cluster, "talk", &[4, 5]);
    assert_eq!(propose(&mut cluster, 4, id, with_new).error_code, 0);
    cluster.heartbeat(4, |request| request.want_shut_down = true);
    assert_eq!(cluster.register_new_incarnation(4, false).error_code, 0);
    assert_eq!(cluster.state("talk", 0), (Some(5), vec![5], vec![]));
    assert_eq!(cluster.reassign("talk", None), ErrorCode::InvalidReplicaAssignment.code());
}

#[test]
fn invalid_reassignments_are_rejected() {
    let mut cluster = Cluster::new(&[4, 5]);
    cluster.create("talk", &[&[4, 5]]);
    for replicas in [vec![], vec![4, 4], vec![4, 9]] {
        assert_eq!(cluster.reassign("talk", Some(replicas)), ErrorCode::InvalidReplicaAssignment.code());
    }
    assert_eq!(cluster.reassign("nowhere", Some(vec![4])), ErrorCode::UnknownTopicOrPartition.code());
}

#[test]
fn replication_factor_is_checked_against_the_target_of_an_ongoing_reassignment() {
    let mut cluster = Cluster::new(&[4, 5, 6, 7]);
    cluster.create("talk", &[&[4, 5]]);
    let reassign = |cluster: &mut Cluster, replicas: &[i32]| {
        let fixed = AlterPartitionReassignmentsRequest { allow_replication_factor_change: false, ..Default::default() };
        cluster.reassign_with("talk", Some(replicas.to_vec()), fixed)
    };
    let rejected = ErrorCode::InvalidReplicationFactor.code();
    assert_eq!(reassign(&mut cluster, &[4, 5, 6]), rejected);
    assert_eq!(cluster.reassign("talk", Some(vec![4, 5, 6])), 0);
    assert_eq!(reassign(&mut cluster, &[4, 5]), rejected);
    assert_eq!(reassign(&mut cluster, &[4, 5, 7]), 0);
}

/// Returns a cluster whose partition is moving to `to`. The `dead` brokers were fenced before, and all the other
/// replicas have since joined the ISR.
fn after_copy(min_insync_replicas: &str, from: &[i32], to: &[i32], dead: &[i32]) -> Cluster {
    let mut cluster = Cluster::with(&[4, 5, 6, 7, 8], &[("min.insync.replicas", min_insync_replicas)]);
    let id = cluster.create("talk", &[from]);
    for broker in dead {
        cluster.heartbeat(*broker, |request| request.want_fence = true);
    }
    assert_eq!(cluster.reassign("talk", Some(to.to_vec())), 0);

    let mut isr = node_ids_to_wire(&cluster.partition("talk", 0).replicas);
    isr.retain(|broker| !dead.contains(broker));
    let expansion = proposal(&cluster, "talk", &isr);
    let leader = cluster.state("talk", 0).0.unwrap();
    propose(&mut cluster, leader, id, expansion);
    cluster
}

#[test]
fn a_move_completes_without_a_dead_replica_unless_that_costs_writes_or_replicas() {
    type Brokers = &'static [i32];
    let cases: [(&str, Brokers, Brokers, Brokers, bool); 10] = [
        ("2", &[4, 5, 6], &[4, 7, 6], &[5, 6], true),
        ("2", &[4, 5, 6], &[7, 5, 6], &[6], true),
        ("2", &[4, 5], &[4, 5, 6], &[5], true),
        ("1", &[4, 5, 6], &[7, 5, 6], &[5, 6], true),
        // The partition rejects writes either way.
        ("3", &[4, 5, 6], &[4, 7, 6], &[5, 6], true),
        // The writes need the old replica, or would need a third one.
        ("2", &[4, 5, 6], &[7, 5, 6], &[5, 6], false),
        ("3", &[4, 5], &[4, 5, 6], &[5], false),
        // The replication factor falls.
        ("1", &[4, 5, 6], &[4, 6], &[6], false),
        ("1", &[4, 5, 6], &[7, 6], &[6], false),
        // A new replica is dead.
        ("2", &[4], &[4, 5, 6], &[6], false),
    ];

    for case @ (min_insync_replicas, from, to, dead, completes) in cases {
        let cluster = after_copy(min_insync_replicas, from, to, dead);
        assert_eq!(!cluster.partition("talk", 0).is_reassigning(), completes, "{case:?}");
    }
}

#[test]
fn a_move_that_writes_depend_on_completes_once_the_min_isr_is_lowered() {
    let mut cluster = after_copy("2", &[4, 5, 6], &[7, 5, 6], &[5, 6]);
    cluster.node.call(1, alter_config_request(2, "talk", "min.insync.replicas", Some("1")));
    assert_eq!(cluster.state("talk", 0), (Some(7), vec![7], vec![]));
}

#[test]
fn a_new_replica_that_writes_depend_on_is_not_dropped() {
    let mut cluster = after_copy("2", &[4, 5, 6], &[7, 5, 6], &[5, 6]);
    let rejected = ErrorCode::InvalidReplicaAssignment.code();

    assert_eq!(cluster.reassign("talk", None), rejected);
    assert_eq!(cluster.reassign("talk", Some(vec![8, 5, 6])), rejected);
    assert_eq!(cluster.reassign("talk", Some(vec![7, 8, 6])), 0);
}

#[test]
fn a_new_replica_is_not_eligible_once_the_leader_can_commit_without_it() {
    let mut cluster = after_copy("2", &[4], &[4, 5, 6], &[6]);
    cluster.heartbeat(5, |request| request.want_fence = true);
    assert_eq!(cluster.state("talk", 0), (Some(4), vec![4], vec![]));
}
