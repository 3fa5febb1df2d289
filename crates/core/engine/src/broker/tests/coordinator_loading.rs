//! Tests in which the leader or ISR of a `__consumer_offsets` partition changes while its coordinator loads or writes.

use alloc::format;
use alloc::vec;
use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};
use ottla_extension::problem::NodeProblem;
use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, PartitionId, Timestamp};
use ottla_protocol::messages::{
    DeleteGroupsRequest, HeartbeatRequest, ListGroupsRequest, OffsetCommitKey, OffsetCommitValue, OffsetFetchRequest,
};
use ottla_protocol::records::{BatchBuilder, NewRecord, patch};
use ottla_storage_api::log::{DiskJob, DiskReport, LogState};

use crate::controller::tests::cluster::{Cluster, create_topics_request};
use crate::controller::tests::elections::{PREFERRED, elect};
use crate::interface::input::Input;
use crate::metadata::OFFSETS_TOPIC;
use crate::metadata::tests::driver::Disk;

/// The number of groups to load. The log holds one batch per group, and each read returns one batch.
const GROUPS: i64 = 3;

/// A cluster in which node 1 leads the partition and has begun to load it.
struct Loading {
    cluster: Cluster,
    log: LogId,
}

impl Loading {
    fn new() -> Self {
        Self::with_groups(GROUPS)
    }

    fn with_groups(groups: i64) -> Self {
        let mut cluster = Cluster::with(&[2, 3], &[("min.insync.replicas", "2")]);
        cluster.node.holds_logs = true;
        cluster.node.send(7, create_topics_request(OFFSETS_TOPIC, &[&[1, 2, 3]]));
        let topic_id = cluster.node.image().topics.by_name(OFFSETS_TOPIC).unwrap().id;
        let log = LogId { topic_id, partition: PartitionId::new(0) };
        let end = Offset::new(groups);
        let state = LogState { log_end_offset: end, high_watermark: end, ..Disk::default().state() };
        cluster.node.step(Input::Disk(DiskReport::Opened(log, Ok(state.into()))));
        Self { cluster, log }
    }

    /// Completes the oldest pending read. Returns `false` if no read is pending.
    fn complete_read(&mut self) -> bool {
        let jobs = &mut self.cluster.node.jobs;
        let is_read = |job: &DiskJob| matches!(job, DiskJob::LoadRecords { log, .. } if *log == self.log);
        let Some(DiskJob::LoadRecords { log, from, .. }) = jobs.iter().position(is_read).map(|at| jobs.remove(at))
        else {
            return false;
        };
        self.cluster.node.step(Input::Disk(DiskReport::RecordsLoaded(log, Ok(commit_at(from)))));
        true
    }

    fn finish_and_count_groups(mut self) -> i64 {
        while self.complete_read() {}
        let list = self.cluster.node.call(5, ListGroupsRequest::default());
        assert_eq!(list.error_code, 0);
        list.groups.len().try_into().unwrap()
    }
}

fn commit_at(offset: Offset) -> Bytes {
    let key = OffsetCommitKey { group: format!("group-{offset}"), topic: "orders".into(), ..Default::default() };
    let (key, value) = GroupRecord::OffsetCommit(key, Some(OffsetCommitValue::default())).to_key_value().unwrap();
    let mut batch = BatchBuilder::new();
    batch.push(&NewRecord { timestamp: Timestamp::new(1), key: Some(&key), value: value.as_deref(), headers: &[] });
    let mut bytes = BytesMut::from(&batch.build()[..]);
    patch(&mut bytes, offset, LeaderEpoch::new(0)).unwrap();
    bytes.freeze()
}

#[test]
fn read_from_earlier_leader_epoch_is_not_replayed() {
    let new_epoch: Vec<Vec<i32>> = vec![vec![1, 2]];
    let two_new_epochs = vec![vec![1, 2], vec![1]];
    for reassignments in [new_epoch, two_new_epochs] {
        for completed_reads in 0..GROUPS {
            let mut loading = Loading::new();
            (0..completed_reads).for_each(|_| assert!(loading.complete_read()));
            for replicas in &reassignments {
                let before = loading.cluster.partition(OFFSETS_TOPIC, 0).leader_epoch;
                assert_eq!(loading.cluster.reassign(OFFSETS_TOPIC, Some(replicas.clone())), 0);
                assert!(loading.cluster.partition(OFFSETS_TOPIC, 0).leader_epoch > before);
            }
            assert_eq!(loading.finish_and_count_groups(), GROUPS, "{reassignments:?} after {completed_reads} reads");
        }
    }
}

#[test]
fn read_from_before_leadership_was_lost_and_regained_is_not_replayed() {
    for completed_reads in 0..GROUPS {
        let mut loading = Loading::new();
        (0..completed_reads).for_each(|_| assert!(loading.complete_read()));
        assert_eq!(loading.cluster.reassign(OFFSETS_TOPIC, Some(vec![2, 1, 3])), 0);
        assert_eq!(elect(&mut loading.cluster, OFFSETS_TOPIC, PREFERRED), 0);
        assert_eq!(loading.cluster.state(OFFSETS_TOPIC, 0).0, Some(2));
        loading.cluster.heartbeat(2, |request| request.want_fence = true);
        assert_eq!(loading.cluster.state(OFFSETS_TOPIC, 0).0, Some(1));
        assert_eq!(loading.finish_and_count_groups(), GROUPS, "after {completed_reads} reads");
    }
}

#[test]
fn large_read_is_replayed_and_activated_over_several_steps() {
    let groups = 2_500;
    let Loading { mut cluster, log } = Loading::with_groups(groups);
    let batches: Vec<_> = (0..groups).map(|offset| commit_at(Offset::new(offset))).collect();
    cluster.node.step(Input::Disk(DiskReport::RecordsLoaded(log, Ok(batches.concat().into()))));
    // The replay takes 1.25 times the budget of a step, and the activation 2.5 times.
    for step in 1..4 {
        let list = cluster.node.call(5, ListGroupsRequest::default());
        assert_eq!(list.error_code, ErrorCode::CoordinatorLoadInProgress.code(), "after step {step}");
        cluster.node.advance(1);
    }
    assert_eq!(cluster.node.node.monitored_groups().into_ids().len(), 500);
    assert_eq!(cluster.node.call(5, ListGroupsRequest::default()).groups.len(), batches.len());
}

#[test]
fn writes_do_not_queue_behind_a_batch_that_cannot_commit() {
    let mut loading = Loading::new();
    while loading.complete_read() {}
    let cluster = &mut loading.cluster;
    let delete = |group: &str| DeleteGroupsRequest { groups_names: vec![group.into()], ..Default::default() };
    let in_flight = cluster.node.send(2, delete("group-0"));
    assert!(cluster.node.take_response(in_flight).is_none());
    for follower in [2, 3] {
        cluster.heartbeat(follower, |request| request.want_fence = true);
    }
    let response = cluster.node.call(2, delete("group-1"));
    assert_eq!(response.results[0].error_code, ErrorCode::CoordinatorNotAvailable.code());
}

#[test]
fn coordinator_that_cannot_load_is_a_problem_until_another_broker_leads() {
    let Loading { mut cluster, log } = Loading::new();
    // The batch is intact, so no replica can repair it, but its record is too short to have a type.
    let mut builder = BatchBuilder::new();
    builder.push(&NewRecord { timestamp: Timestamp::new(1), key: Some(b"k"), value: None, headers: &[] });
    cluster.node.step(Input::Disk(DiskReport::RecordsLoaded(log, Ok(Bytes::copy_from_slice(&builder.build())))));
    let problems: Vec<_> = cluster.node.node.problems().collect();
    assert!(
        matches!(&problems[..], [NodeProblem::CoordinatorFailed(it)] if &*it.name.topic == OFFSETS_TOPIC),
        "{problems:?}"
    );
    assert_eq!(cluster.reassign(OFFSETS_TOPIC, Some(vec![2, 1, 3])), 0);
    assert_eq!(elect(&mut cluster, OFFSETS_TOPIC, PREFERRED), 0);
    assert_eq!(cluster.node.node.problems().next(), None);
}

#[test]
fn loading_coordinator_that_may_have_a_successor_sends_its_clients_away() {
    let mut node = Loading::new().cluster.node;
    let fetch = OffsetFetchRequest { group_id: "group-0".into(), ..Default::default() };
    let heartbeat = HeartbeatRequest { group_id: "group-0".into(), member_id: "member".into(), ..Default::default() };
    assert_eq!(node.call(7, fetch.clone()).error_code, ErrorCode::CoordinatorLoadInProgress.code());
    assert_eq!(node.call(4, heartbeat.clone()).error_code, ErrorCode::None.code());
    node.holds_flushes = true;
    node.step(Input::Stop);
    assert_eq!(node.call(7, fetch).error_code, ErrorCode::NotCoordinator.code());
    assert_eq!(node.call(4, heartbeat).error_code, ErrorCode::NotCoordinator.code());
}
