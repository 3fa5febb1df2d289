//! What the consumer commits, and when.

use ottla_client_core::{Consumer, ConsumerEvent, PartitionOffset};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use ottla_protocol::messages::{
    ApiKey, HeartbeatResponse, JoinGroupResponse, OffsetCommitResponse, RequestBody, SyncGroupResponse,
};

use super::{assigned, batch, consumer, data, partition};
use crate::harness::Harness;

/// Responds to the pending commit. Returns its generation and its offset for partition 0.
fn serve_commit(it: &mut Harness<Consumer>, error: ErrorCode) -> Option<(i32, i64)> {
    let request = it.take(ApiKey::OffsetCommit)?;
    let RequestBody::OffsetCommit(commit) = &request.1.body else { unreachable!() };
    let listed = &commit.topics[0].partitions;
    let result = |partition_index| OffsetCommitResponsePartition {
        partition_index,
        error_code: error.code(),
        ..Default::default()
    };
    let partitions = listed.iter().map(|it| result(it.partition_index)).collect();
    let topics = vec![OffsetCommitResponseTopic { name: "t".into(), partitions, ..Default::default() }];
    it.respond(&request, OffsetCommitResponse { topics, ..Default::default() });
    Some((commit.generation_id_or_member_epoch, listed[0].committed_offset))
}

fn offset(index: i32, offset: i64) -> PartitionOffset {
    PartitionOffset { partition: partition(index), topic_id: None, offset: Offset::new(offset), leader_epoch: None }
}

/// Returns a member of generation 4 that owns all partitions, and has five records of partition 0 buffered.
fn member() -> Harness<Consumer> {
    let mut it = consumer("group.id=g auto.commit.interval.ms=60000");
    it.client.subscribe(it.now, ["t"]);
    it.receive(1);
    it.advance(200);
    let join = it.take(ApiKey::JoinGroup).unwrap();
    let member_id = "me".into();
    let leader = "other".into();
    it.respond(&join, JoinGroupResponse { generation_id: 4, member_id, leader, ..Default::default() });
    let sync = it.take(ApiKey::SyncGroup).unwrap();
    let assignment = b"\0\0\0\0\0\x01\0\x01t\0\0\0\x03\0\0\0\0\0\0\0\x01\0\0\0\x02\xff\xff\xff\xff"[..].into();
    it.respond(&sync, SyncGroupResponse { assignment, ..Default::default() });
    it.receive(1);
    it.seek_to_zero();
    it.serve_fetch(vec![data(0, batch(0, 5).build())]);
    it
}

#[test]
fn automatic_commit_covers_only_records_that_the_application_has_processed() {
    let mut it = assigned("group.id=g");
    it.serve_fetch(vec![data(0, batch(0, 5).build())]);
    // The first call to `receive` commits the start offsets.
    assert_eq!(it.receive(2), []);
    assert_eq!(serve_commit(&mut it, ErrorCode::None), Some((-1, 0)));
    assert_eq!(it.receive(2).len(), 2);
    it.advance(10_000);
    assert_eq!(serve_commit(&mut it, ErrorCode::None), None, "the application is still processing");
    assert_eq!([it.receive(1), it.receive(1)].concat(), [(0, 2)]);
    assert_eq!(serve_commit(&mut it, ErrorCode::None), Some((-1, 2)));
}

#[test]
fn revocation_is_announced_and_waits_for_the_commit() {
    let mut it = member();
    assert_eq!(it.receive(2).len(), 2);
    it.advance(3_000);
    let heartbeat = it.take(ApiKey::Heartbeat).unwrap();
    it.respond(
        &heartbeat,
        HeartbeatResponse { error_code: ErrorCode::RebalanceInProgress.code(), ..Default::default() },
    );

    let partitions: Vec<_> = (0..3).map(partition).collect();
    assert_eq!(it.receive(1), []);
    assert_eq!(it.events(), [ConsumerEvent::Revoking { partitions: partitions.clone() }]);
    assert_eq!(it.client.assignment().count(), 3);

    assert_eq!((it.receive(1), it.receive(1)), (vec![], vec![]));
    assert!(it.take(ApiKey::JoinGroup).is_none());
    assert_eq!(serve_commit(&mut it, ErrorCode::None), Some((4, 2)));
    assert_eq!(it.receive(1), []);
    assert_eq!(it.events(), [ConsumerEvent::Revoked { partitions, is_lost: false }]);
    assert!(it.take(ApiKey::JoinGroup).is_some());
}

#[test]
fn explicit_offsets_must_belong_to_assigned_partitions() {
    let mut it = member();
    assert_eq!(it.client.commit_offsets(it.now, &[offset(0, 1), offset(3, 1)]), None);
    assert_eq!(it.client.commit_offsets(it.now, &[offset(0, -1)]), None);
    let commit = it.client.commit_offsets(it.now, &[offset(0, 1), offset(0, 3)]).unwrap();
    assert_eq!(serve_commit(&mut it, ErrorCode::None), Some((4, 3)));
    assert!(it.events().contains(&ConsumerEvent::Committed { commit }));
}

#[test]
fn rejected_commit_does_not_end_a_manual_assignment() {
    let mut it = assigned("group.id=g enable.auto.commit=false");
    let commit = it.client.commit(it.now);
    assert_eq!(serve_commit(&mut it, ErrorCode::UnknownMemberId), Some((-1, 0)));
    assert!(it.events().contains(&ConsumerEvent::CommitFailed { commit, error: ErrorCode::UnknownMemberId }));
    it.serve_fetch(vec![data(0, batch(0, 1).build())]);
    assert_eq!(it.receive(1), [(0, 0)]);
}

#[test]
fn commits_that_wait_are_merged_and_the_newest_offset_wins() {
    let mut it = member();
    (1..=2_000).for_each(|next| assert!(it.client.commit_offsets(it.now, &[offset(0, next)]).is_some()));
    assert_eq!([(); 3].map(|()| serve_commit(&mut it, ErrorCode::None)), [Some((4, 1)), Some((4, 2_000)), None]);
    assert_eq!(it.events().iter().filter(|it| matches!(it, ConsumerEvent::Committed { .. })).count(), 2_000);
}

#[test]
fn unchanged_position_is_committed_again_if_an_unanswered_commit_may_have_overwritten_it() {
    for is_unanswered in [false, true] {
        let mut it = assigned("group.id=g enable.auto.commit=false");
        it.client.commit(it.now);
        if is_unanswered {
            let (connection, _) = it.take(ApiKey::OffsetCommit).unwrap();
            it.disconnect(connection);
            it.advance(2_000);
        }
        assert_eq!(serve_commit(&mut it, ErrorCode::None), Some((-1, 0)));
        it.client.commit(it.now);
        assert_eq!(serve_commit(&mut it, ErrorCode::None), is_unanswered.then_some((-1, 0)));
    }
}
