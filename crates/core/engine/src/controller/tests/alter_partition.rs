//! Tests for AlterPartition and AssignReplicasToDirs.

use alloc::vec;
use alloc::vec::Vec;

use ottla_extension::tags::MIN_REMAINING_ISR_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{TopicId, Uuid};
use ottla_protocol::messages::alter_partition_request::{BrokerState, PartitionData, TopicData};
use ottla_protocol::messages::assign_replicas_to_dirs_request::{self, DirectoryData};
use ottla_protocol::messages::{
    AlterPartitionRequest, AssignReplicasToDirsRequest, BrokerRegistrationRequest, ResponseBody,
    alter_partition_response,
};

use super::cluster::{Cluster, log_dir};
use crate::metadata::LOST_DIRECTORY;

/// Builds a valid ISR proposal for partition 0.
pub(crate) fn proposal(cluster: &Cluster, topic: &str, isr: &[i32]) -> PartitionData {
    let partition = cluster.partition(topic, 0);
    let member =
        |id: &i32| BrokerState { broker_id: *id, broker_epoch: cluster.brokers[id].epoch, ..Default::default() };
    PartitionData {
        leader_epoch: partition.leader_epoch.get(),
        partition_epoch: partition.partition_epoch.get(),
        new_isr_with_epochs: isr.iter().map(member).collect(),
        ..Default::default()
    }
}

pub(crate) fn propose(
    cluster: &mut Cluster,
    broker: i32,
    topic_id: TopicId,
    proposal: PartitionData,
) -> alter_partition_response::PartitionData {
    let request = AlterPartitionRequest {
        broker_id: broker,
        broker_epoch: cluster.brokers[&broker].epoch,
        topics: vec![TopicData { topic_id, partitions: vec![proposal], ..Default::default() }],
        ..Default::default()
    };
    let ResponseBody::AlterPartition(mut response) = cluster.request(request) else { panic!() };
    assert_eq!(response.error_code, 0);
    response.topics.remove(0).partitions.remove(0)
}

#[test]
fn replica_that_leaves_isr_below_min_isr_joins_elr() {
    let mut cluster = Cluster::new(&[4, 5, 6]);
    let id = cluster.create("lag", &[&[4, 5, 6]]);
    // Each step is an ISR to propose, and the ELR that Apache Kafka writes for that ISR.
    let steps: [(&[i32], &[i32]); 6] =
        [(&[4, 5], &[]), (&[4], &[5]), (&[4, 5], &[]), (&[4, 5, 6], &[]), (&[4], &[5, 6]), (&[4, 6], &[])];
    for (index, (isr, eligible)) in (1..).zip(steps) {
        let proposed = proposal(&cluster, "lag", isr);
        let response = propose(&mut cluster, 4, id, proposed);
        let expected = alter_partition_response::PartitionData {
            leader_id: 4,
            isr: isr.to_vec(),
            partition_epoch: index,
            ..Default::default()
        };
        assert_eq!(response, expected);
        assert_eq!(cluster.state("lag", 0), (Some(4), isr.to_vec(), eligible.to_vec()));
    }
    let same = proposal(&cluster, "lag", &[4, 6]);
    cluster.take_records();
    assert_eq!(propose(&mut cluster, 4, id, same).partition_epoch, 6, "a no-op proposal also gets a response");
    assert_eq!(cluster.take_records(), Vec::<Vec<_>>::new());
}

#[test]
fn invalid_proposal_fails_with_the_error_of_the_first_failed_check() {
    let mut cluster = Cluster::new(&[4, 5, 6]);
    let id = cluster.create("lag", &[&[4, 5, 6]]);
    let small = proposal(&cluster, "lag", &[4, 5]);
    propose(&mut cluster, 4, id, small);
    cluster.heartbeat(6, |request| request.want_fence = true);
    let good = proposal(&cluster, "lag", &[4, 5]);
    let edited = |edit: fn(&mut PartitionData)| {
        let mut proposal = good.clone();
        edit(&mut proposal);
        proposal
    };
    let cases = [
        (4, Uuid::from_u128(7), good.clone(), ErrorCode::UnknownTopicId),
        (4, id, edited(|p| p.partition_index = 1), ErrorCode::UnknownTopicOrPartition),
        (4, id, edited(|p| p.leader_epoch = 1), ErrorCode::NotController),
        (4, id, edited(|p| p.partition_epoch = 2), ErrorCode::NotController),
        (4, id, edited(|p| p.leader_epoch = -1), ErrorCode::FencedLeaderEpoch),
        (5, id, good.clone(), ErrorCode::InvalidRequest),
        (4, id, edited(|p| p.partition_epoch = 0), ErrorCode::InvalidUpdateVersion),
        (4, id, edited(|p| p.new_isr_with_epochs[1].broker_id = 4), ErrorCode::InvalidRequest),
        (4, id, edited(|p| p.new_isr_with_epochs[1].broker_id = 1), ErrorCode::InvalidRequest),
        (4, id, edited(|p| drop(p.new_isr_with_epochs.remove(0))), ErrorCode::InvalidRequest),
        (4, id, edited(|p| p.leader_recovery_state = 1), ErrorCode::InvalidRequest),
        (4, id, edited(|p| p.leader_recovery_state = 2), ErrorCode::InvalidRequest),
        (4, id, edited(|p| p.new_isr_with_epochs[1].broker_epoch -= 1), ErrorCode::IneligibleReplica),
        (4, id, proposal(&cluster, "lag", &[4, 5, 6]), ErrorCode::IneligibleReplica),
    ];
    cluster.take_records();
    for (broker, topic, proposal, code) in cases {
        assert_eq!(propose(&mut cluster, broker, topic, proposal.clone()).error_code, code.code(), "{proposal:?}");
    }
    assert_eq!(cluster.take_records(), Vec::<Vec<_>>::new());
    assert_eq!(propose(&mut cluster, 4, id, edited(|p| p.new_isr_with_epochs[1].broker_epoch = -1)).error_code, 0);
    cluster.brokers.get_mut(&4).unwrap().epoch -= 1;
    let request = AlterPartitionRequest { broker_id: 4, broker_epoch: 1, ..Default::default() };
    let ResponseBody::AlterPartition(response) = cluster.request(request) else { panic!() };
    assert_eq!(response.error_code, ErrorCode::StaleBrokerEpoch.code());
}

/// Assigns a broker's replica to a log directory and returns the partition's error code.
pub(crate) fn assign(
    cluster: &mut Cluster,
    broker: i32,
    topic_id: TopicId,
    log_dir: Uuid,
    partition_index: i32,
) -> i16 {
    let partition = assign_replicas_to_dirs_request::PartitionData { partition_index, ..Default::default() };
    send_assignment(cluster, broker, topic_id, log_dir, partition)
}

fn send_assignment(
    cluster: &mut Cluster,
    broker: i32,
    topic_id: TopicId,
    log_dir: Uuid,
    partition: assign_replicas_to_dirs_request::PartitionData,
) -> i16 {
    let topic =
        assign_replicas_to_dirs_request::TopicData { topic_id, partitions: vec![partition], ..Default::default() };
    let request = AssignReplicasToDirsRequest {
        broker_id: broker,
        broker_epoch: cluster.brokers[&broker].epoch,
        directories: vec![DirectoryData { id: log_dir, topics: vec![topic], ..Default::default() }],
        ..Default::default()
    };
    let ResponseBody::AssignReplicasToDirs(response) = cluster.request(request) else { panic!() };
    assert_eq!((response.error_code, response.directories[0].id), (0, log_dir));
    response.directories[0].topics[0].partitions[0].error_code
}

#[test]
fn broker_assigns_replicas_to_log_dirs() {
    let mut cluster = Cluster::new(&[2, 3, 4]);
    let id = cluster.create("orders", &[&[2, 3]]);
    assert_eq!(assign(&mut cluster, 2, Uuid::from_u128(9), log_dir(2), 0), ErrorCode::UnknownTopicId.code());
    assert_eq!(assign(&mut cluster, 2, id, log_dir(2), 7), ErrorCode::UnknownTopicOrPartition.code());
    assert_eq!(assign(&mut cluster, 4, id, log_dir(4), 0), ErrorCode::NotLeaderOrFollower.code());
    assert_eq!(assign(&mut cluster, 2, id, log_dir(2), 0), 0);
    assert_eq!(cluster.take_records(), Vec::<Vec<_>>::new(), "the assignment is unchanged");
    // Kafka's reserved id for a lost directory.
    assert_eq!(assign(&mut cluster, 2, id, Uuid::from_u128(2), 0), 0);
    assert_eq!(cluster.partition("orders", 0).directories, [Uuid::from_u128(2), log_dir(3)]);
    assert_eq!(cluster.state("orders", 0), (Some(3), vec![3], vec![]));
}

#[test]
fn replica_assigned_to_lost_directory_stays_out_of_isr_until_assigned_to_a_real_one() {
    let mut cluster = Cluster::new(&[2, 3]);
    let id = cluster.create("orders", &[&[2, 3]]);
    assert_eq!(assign(&mut cluster, 2, id, LOST_DIRECTORY, 0), 0);
    assert_eq!(assign(&mut cluster, 3, id, LOST_DIRECTORY, 0), ErrorCode::EligibleLeadersNotAvailable.code());
    assert_eq!(cluster.state("orders", 0), (Some(3), vec![3], vec![]), "the last in-sync replica keeps leading");
    let expand = |cluster: &mut Cluster| {
        let both = proposal(cluster, "orders", &[2, 3]);
        propose(cluster, 3, id, both).error_code
    };
    assert_eq!(expand(&mut cluster), ErrorCode::IneligibleReplica.code());
    assert_eq!(assign(&mut cluster, 2, id, log_dir(2), 0), 0);
    assert_eq!(expand(&mut cluster), 0);
}

#[test]
fn conditional_withdrawal_counts_only_the_replicas_that_send_heartbeats() {
    let mut cluster = Cluster::new(&[2, 3, 4]);
    let id = cluster.create("orders", &[&[2, 3, 4]]);
    let withdraw = |cluster: &mut Cluster, min_remaining: &[u8]| {
        let mut partition = assign_replicas_to_dirs_request::PartitionData::default();
        partition.unknown_tagged_fields.push(MIN_REMAINING_ISR_TAG.number, min_remaining.to_vec().into());
        send_assignment(cluster, 2, id, LOST_DIRECTORY, partition)
    };
    let too_few = ErrorCode::EligibleLeadersNotAvailable.code();
    assert_eq!(withdraw(&mut cluster, &[2]), ErrorCode::InvalidRequest.code());
    assert_eq!(withdraw(&mut cluster, &3_i32.to_be_bytes()), too_few);
    cluster.node.advance_with_ticks(6000);
    cluster.send_heartbeat(3);
    assert_eq!(withdraw(&mut cluster, &2_i32.to_be_bytes()), too_few);
    assert_eq!(cluster.state("orders", 0).1, [2, 3, 4]);
    cluster.send_heartbeat(4);
    assert_eq!(withdraw(&mut cluster, &2_i32.to_be_bytes()), 0);
    assert_eq!(cluster.state("orders", 0), (Some(3), vec![3, 4], vec![]));
}

/// Restarts broker 2, the only ELR member, with `log_dirs`. Its replica was in directory 20, and is now in directory
/// 21. Returns the leader afterwards.
fn leader_after_log_dir_change(replicas: &[i32], log_dirs: &[i32]) -> Option<i32> {
    let mut cluster = Cluster::with(&[3], &[]);
    cluster.register(BrokerRegistrationRequest { log_dirs: vec![log_dir(20)], ..Cluster::registration(2, 7) });
    cluster.send_heartbeat(2);
    let id = cluster.create("orders", &[replicas]);
    for broker in [3, 2] {
        cluster.heartbeat(broker, |request| request.want_fence = true);
    }
    assert_eq!(cluster.state("orders", 0), (None, vec![], vec![2]));
    let log_dirs = log_dirs.iter().copied().map(log_dir).collect();
    let previous_broker_epoch = cluster.brokers[&2].epoch;
    cluster.register(BrokerRegistrationRequest { log_dirs, previous_broker_epoch, ..Cluster::registration(2, 8) });
    assert_eq!(assign(&mut cluster, 2, id, log_dir(21), 0), 0);
    assert!(!cluster.send_heartbeat(2).is_fenced);
    cluster.state("orders", 0).0
}

#[test]
fn replica_recreated_in_another_log_dir_is_not_elected() {
    assert_eq!(leader_after_log_dir_change(&[2, 3], &[21]), None);
}

#[test]
fn replica_moved_to_another_log_dir_is_elected() {
    assert_eq!(leader_after_log_dir_change(&[2, 3], &[20, 21]), Some(2));
    assert_eq!(leader_after_log_dir_change(&[2], &[21]), Some(2), "an only replica is never re-created");
}

#[test]
fn replica_in_a_failed_log_dir_cannot_join_the_isr() {
    let mut cluster = Cluster::new(&[3]);
    let log_dirs = vec![log_dir(20), log_dir(21)];
    cluster.register(BrokerRegistrationRequest { log_dirs, ..Cluster::registration(2, 7) });
    cluster.send_heartbeat(2);
    let topic_id = cluster.create("orders", &[&[3, 2]]);
    let failed = cluster.partition("orders", 0).directories[1];
    cluster.heartbeat(2, |request| request.offline_log_dirs = vec![failed]);
    let expansion = proposal(&cluster, "orders", &[3, 2]);
    assert_eq!(propose(&mut cluster, 3, topic_id, expansion).error_code, ErrorCode::IneligibleReplica.code());
}
