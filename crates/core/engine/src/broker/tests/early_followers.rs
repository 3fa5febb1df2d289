//! Tests for early followers, which have newer metadata than their leader. Node 1 is the leader.

use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use ottla_protocol::messages::{FetchRequest, ResponseBody};

use super::Fixture;
use crate::controller::tests::cluster::{Cluster, create_topics_request};
use crate::interface::input::RequestId;

/// Sends a Fetch from broker 2. Each entry is a partition, its fetch offset and its current leader epoch.
fn fetch(cluster: &mut Cluster, session: (i32, i32), topic_id: TopicId, requested: &[(i32, i64, i32)]) -> RequestId {
    let replica_epoch = cluster.brokers[&2].epoch;
    let partition = |(partition, fetch_offset, current_leader_epoch): &(i32, i64, i32)| FetchPartition {
        partition: *partition,
        fetch_offset: *fetch_offset,
        current_leader_epoch: *current_leader_epoch,
        last_fetched_epoch: -1,
        log_start_offset: 0,
        ..Default::default()
    };
    let partitions = requested.iter().map(partition).collect();
    let request = FetchRequest {
        replica_state: ReplicaState { replica_id: 2, replica_epoch, ..Default::default() },
        max_wait_ms: 500,
        min_bytes: 1,
        max_bytes: 5000,
        session_id: session.0,
        session_epoch: session.1,
        topics: vec![FetchTopic { topic_id, partitions, ..Default::default() }],
        ..Default::default()
    };
    cluster.node.send(17, request)
}

/// The index, error code and high watermark of each partition.
type PartitionResults = Vec<(i32, i16, i64)>;

/// Returns the session id and the partition results, or `None` if the fetch is still parked.
fn take_response(cluster: &mut Cluster, id: RequestId) -> Option<(i32, PartitionResults)> {
    let ResponseBody::Fetch(response) = cluster.node.take_response(id)? else { panic!() };
    let data = response.responses.iter().flat_map(|topic| &topic.partitions);
    let results = data.map(|data| (data.partition_index, data.error_code, data.high_watermark)).collect();
    Some((response.session_id, results))
}

#[test]
fn follower_fetch_waits_until_leader_learns_the_epoch() {
    let mut f = Fixture::new(&[1, 2, 3]);
    let id = fetch(&mut f.cluster, (0, -1), f.log.topic_id, &[(0, 10, 1)]);
    assert_eq!(take_response(&mut f.cluster, id), None);
    // Removing a replica bumps the leader epoch to 1.
    assert_eq!(f.cluster.reassign("orders", Some(vec![1, 2])), 0);
    assert_eq!(take_response(&mut f.cluster, id), None, "there are no records to return");
    f.cluster.node.advance_with_ticks(500);
    let results = (0, 0, 10);
    assert_eq!(
        take_response(&mut f.cluster, id),
        Some((0, vec![results])),
        "the leader has recorded the follower's position"
    );
}

#[test]
fn early_follower_fetch_is_rejected_after_max_wait() {
    let mut f = Fixture::new(&[1, 2]);
    let id = fetch(&mut f.cluster, (0, -1), f.log.topic_id, &[(0, 10, 1)]);
    f.cluster.node.advance_with_ticks(490);
    assert_eq!(take_response(&mut f.cluster, id), None);
    f.cluster.node.advance_with_ticks(10);
    let rejected = (0, ErrorCode::UnknownLeaderEpoch.code(), -1);
    assert_eq!(take_response(&mut f.cluster, id), Some((0, vec![rejected])));
}

#[test]
fn a_follower_of_a_new_topic_waits_until_the_log_is_open() {
    let mut f = Fixture::new(&[1, 2]);
    f.cluster.node.holds_logs = true;
    f.cluster.node.send(7, create_topics_request("talk", &[&[1, 2]]));
    let topic_id = f.cluster.node.image().topics.by_name("talk").unwrap().id;
    let id = fetch(&mut f.cluster, (0, -1), topic_id, &[(0, 1, 0)]);
    assert_eq!(take_response(&mut f.cluster, id), None);
    f.cluster.node.open_logs();
    let beyond_the_end = (0, ErrorCode::OffsetOutOfRange.code(), -1);
    assert_eq!(take_response(&mut f.cluster, id), Some((0, vec![beyond_the_end])));
}

#[test]
fn follower_fetch_for_unknown_topic_waits() {
    let mut f = Fixture::new(&[1, 2]);
    let id = fetch(&mut f.cluster, (0, -1), TopicId::from_u128(77), &[(0, 0, 0)]);
    assert_eq!(take_response(&mut f.cluster, id), None);
    f.cluster.node.advance_with_ticks(500);
    assert_eq!(take_response(&mut f.cluster, id), Some((0, vec![(0, ErrorCode::UnknownTopicId.code(), -1)])));
}

/// Partition 0 waits for the leader to learn its epoch, while partition 1 fails immediately with `OFFSET_OUT_OF_RANGE`.
#[test]
fn waiting_partition_does_not_delay_other_partitions() {
    let mut cluster = Cluster::with(&[2], &[]);
    let topic_id = cluster.create("orders", &[&[1, 2], &[1, 2]]);
    let beyond_the_end = (1, ErrorCode::OffsetOutOfRange.code(), -1);
    let rejected = (0, ErrorCode::UnknownLeaderEpoch.code(), -1);
    let id = fetch(&mut cluster, (0, 0), topic_id, &[(0, 0, 1), (1, 5, 0)]);
    let (session, results) = take_response(&mut cluster, id).expect("an immediate response");
    assert_eq!(results, [rejected, beyond_the_end], "the first response of a session includes every partition");
    let id = fetch(&mut cluster, (session, 1), topic_id, &[]);
    assert_eq!(take_response(&mut cluster, id), Some((session, vec![beyond_the_end])));
    let id = fetch(&mut cluster, (session, 2), topic_id, &[(1, 0, 0)]);
    assert_eq!(take_response(&mut cluster, id), None);
    cluster.node.advance_with_ticks(500);
    assert_eq!(take_response(&mut cluster, id), Some((session, vec![rejected, (1, 0, 0)])));
}

#[test]
fn consumer_with_unknown_epoch_is_rejected_immediately() {
    let mut f = Fixture::new(&[1, 2]);
    let partition = FetchPartition { current_leader_epoch: 1, last_fetched_epoch: -1, ..Default::default() };
    let topics = vec![FetchTopic { topic_id: f.log.topic_id, partitions: vec![partition], ..Default::default() }];
    let request = FetchRequest { max_wait_ms: 500, min_bytes: 1, session_epoch: -1, topics, ..Default::default() };
    let id = f.cluster.node.send(17, request);
    let rejected = (0, ErrorCode::UnknownLeaderEpoch.code(), -1);
    assert_eq!(take_response(&mut f.cluster, id), Some((0, vec![rejected])));
}

#[test]
fn large_fetch_that_completes_early_omits_its_waiting_partitions() {
    let mut f = Fixture::new(&[1, 2, 3]);
    let id = fetch(&mut f.cluster, (0, 0), f.log.topic_id, &[(0, 10, 0)]);
    f.cluster.node.advance_with_ticks(500);
    let (session, _) = take_response(&mut f.cluster, id).unwrap();
    let early: Vec<_> = (0..200).map(|partition| (partition, 10, 1)).collect();
    let id = fetch(&mut f.cluster, (session, 1), f.log.topic_id, &early);
    assert_eq!(f.cluster.reassign("orders", Some(vec![1, 2])), 0);
    f.cluster.node.advance_with_ticks(100);
    let (_, results) = take_response(&mut f.cluster, id).expect("the leader has learned the epoch of partition 0");
    assert!(results.iter().all(|(_, error_code, _)| *error_code == 0), "{results:?}");
}
