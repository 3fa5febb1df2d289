//! Tests for leader elections triggered by requests, timers and config changes.

use alloc::vec;

use ottla_extension::loss::{LossCause, PendingLoss};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::elect_leaders_request::TopicPartitions;
use ottla_protocol::messages::{BrokerRegistrationRequest, ElectLeadersRequest, UnregisterBrokerRequest};

use super::alter_partition::{proposal, propose};
use super::cluster::{Cluster, log_dir};

pub(crate) const PREFERRED: i8 = 0;
const UNCLEAN: i8 = 1;

/// Requests an election for partition 0 of a topic and returns the error code.
pub(crate) fn elect(cluster: &mut Cluster, topic: &str, election_type: i8) -> i16 {
    let topics = vec![TopicPartitions { topic: topic.into(), partitions: vec![0], ..Default::default() }];
    let request = ElectLeadersRequest { election_type, topic_partitions: Some(topics), ..Default::default() };
    cluster.node.call(2, request).replica_election_results[0].partition_result[0].error_code
}

fn configure(cluster: &mut Cluster, topic: &str, name: &str, value: &str) {
    assert_eq!(cluster.node.alter_topic_config(topic, name, Some(value)), 0);
}

/// Returns a cluster in which the preferred leader, broker 4, has lost leadership and rejoined the ISR.
fn imbalanced_cluster(properties: &[(&str, &str)]) -> Cluster {
    let mut cluster = Cluster::with(&[4, 5], properties);
    let id = cluster.create("talk", &[&[4, 5]]);
    cluster.heartbeat(4, |request| request.want_fence = true);
    cluster.send_heartbeat(4);
    assert_eq!(elect(&mut cluster, "talk", PREFERRED), ErrorCode::PreferredLeaderNotAvailable.code());
    let both = proposal(&cluster, "talk", &[4, 5]);
    assert_eq!(propose(&mut cluster, 5, id, both).error_code, 0);
    cluster
}

/// Advances time while both brokers send heartbeats.
fn advance(cluster: &mut Cluster, seconds: u64) {
    for _ in 0..seconds / 5 {
        cluster.node.advance_with_ticks(5000);
        cluster.send_heartbeat(4);
        cluster.send_heartbeat(5);
    }
}

#[test]
fn auto_rebalance_restores_preferred_leaders() {
    let mut cluster = imbalanced_cluster(&[]);
    advance(&mut cluster, 290);
    assert_eq!(cluster.state("talk", 0).0, Some(5));
    advance(&mut cluster, 15);
    assert_eq!(cluster.state("talk", 0).0, Some(4));
    let mut cluster = imbalanced_cluster(&[("auto.leader.rebalance.enable", "false")]);
    advance(&mut cluster, 400);
    assert_eq!(cluster.state("talk", 0).0, Some(5));
}

#[test]
fn elect_leaders_elects_only_where_needed() {
    let mut cluster = imbalanced_cluster(&[]);
    assert_eq!(elect(&mut cluster, "talk", UNCLEAN), ErrorCode::ElectionNotNeeded.code());
    assert_eq!(elect(&mut cluster, "talk", PREFERRED), 0);
    assert_eq!(cluster.state("talk", 0).0, Some(4));
    assert_eq!(elect(&mut cluster, "talk", PREFERRED), ErrorCode::ElectionNotNeeded.code());
    assert_eq!(elect(&mut cluster, "nowhere", PREFERRED), ErrorCode::UnknownTopicOrPartition.code());
    // When the request covers all partitions, the response omits those that needed no election.
    let all = ElectLeadersRequest { topic_partitions: None, ..Default::default() };
    let response = cluster.node.call(2, all);
    assert_eq!((response.error_code, response.replica_election_results.len()), (0, 0));
}

/// Returns a cluster in which broker 4, the only in-sync replica, is fenced, and broker 5 is out of sync.
fn leaderless_cluster() -> Cluster {
    let mut cluster = Cluster::with(&[4, 5], &[]);
    let id = cluster.create("talk", &[&[4, 5]]);
    let alone = proposal(&cluster, "talk", &[4]);
    assert_eq!(propose(&mut cluster, 4, id, alone).error_code, 0);
    cluster.heartbeat(4, |request| request.want_fence = true);
    assert_eq!(cluster.state("talk", 0), (None, vec![], vec![4]));
    cluster
}

#[test]
fn out_of_sync_replica_leads_only_after_unclean_election() {
    let mut cluster = leaderless_cluster();
    assert_eq!(elect(&mut cluster, "talk", UNCLEAN), 0);
    assert_eq!(cluster.state("talk", 0), (Some(5), vec![5], vec![]));
    assert_eq!(cluster.partition("talk", 0).leader_recovery_state, 1);

    let partition = cluster.partition("talk", 0);
    let expected = PendingLoss { leader_epoch: partition.leader_epoch, cause: LossCause::UncleanElection };
    assert_eq!(partition.losses.pending(), Some(expected));

    let mut cluster = leaderless_cluster();
    configure(&mut cluster, "talk", "unclean.leader.election.enable", "true");
    assert_eq!(cluster.state("talk", 0), (Some(5), vec![5], vec![]));
}

#[test]
fn min_isr_change_keeps_elr_of_leaderless_partition() {
    let mut cluster = leaderless_cluster();
    configure(&mut cluster, "talk", "min.insync.replicas", "2");
    assert_eq!(cluster.state("talk", 0), (None, vec![], vec![4]));
    cluster.send_heartbeat(4);
    assert_eq!(cluster.state("talk", 0), (Some(4), vec![4], vec![]));
    let mut cluster = Cluster::new(&[4, 5]);
    cluster.create("talk", &[&[4, 5]]);
    cluster.heartbeat(5, |request| request.want_fence = true);
    assert_eq!(cluster.state("talk", 0), (Some(4), vec![4], vec![5]));
    // With a min ISR of 1, broker 4 can commit records that broker 5 lacks.
    configure(&mut cluster, "talk", "min.insync.replicas", "1");
    assert_eq!(cluster.state("talk", 0), (Some(4), vec![4], vec![]));
}

#[test]
fn unregistered_broker_leaves_isr_but_keeps_its_assignments() {
    let mut cluster = Cluster::new(&[4, 5]);
    cluster.create("talk", &[&[4, 5]]);
    let mut unregister = |broker_id| {
        let request = UnregisterBrokerRequest { broker_id, ..Default::default() };
        cluster.node.call(0, request).error_code
    };
    assert_eq!(unregister(4), 0);
    assert_eq!(unregister(4), ErrorCode::BrokerIdNotRegistered.code());
    assert_eq!(unregister(1), ErrorCode::InvalidRequest.code(), "broker 1 runs on the controller's node");
    assert_eq!(cluster.state("talk", 0), (Some(5), vec![5], vec![]));
    assert_eq!(cluster.partition("talk", 0).replicas.len(), 2, "the replicas stay assigned");
}

#[test]
fn unclean_election_gives_up_a_lost_disk_but_not_a_failed_one() {
    for replicas in [&[4][..], &[4, 5]] {
        let mut cluster = Cluster::new(&[4, 5]);
        cluster.create("talk", &[replicas]);
        cluster.node.advance_with_ticks(60_000);
        let registration = BrokerRegistrationRequest { log_dirs: vec![log_dir(40)], ..Cluster::registration(4, 77) };
        assert_eq!(cluster.register(registration).error_code, 0);

        cluster.heartbeat(4, |request| request.offline_log_dirs = vec![log_dir(4)]);
        assert_eq!(elect(&mut cluster, "talk", UNCLEAN), ErrorCode::EligibleLeadersNotAvailable.code());

        cluster.send_heartbeat(4);
        let everything = ElectLeadersRequest { election_type: UNCLEAN, topic_partitions: None, ..Default::default() };
        cluster.node.call(2, everything);
        assert_eq!(cluster.state("talk", 0).0, None, "the request must name the partition");

        assert_eq!(elect(&mut cluster, "talk", UNCLEAN), 0);
        assert_eq!(cluster.state("talk", 0).0, Some(4));
    }
}
