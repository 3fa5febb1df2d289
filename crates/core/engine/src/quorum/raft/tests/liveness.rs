//! Liveness tests: a member neither waits forever nor busy-loops.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, NodeId, Offset};
use ottla_protocol::messages::{RequestBody, ResponseBody, TopicRecord};
use ottla_protocol::records::Records;
use ottla_storage_api::log::{DiskJob, DiskReport, StorageError, StorageErrorKind};

use super::disk::Disk;
use super::member::{CLUSTER, Member, batch, endpoint, key, led_by, listener, state, vote};
use crate::interface::effect::Effects;
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::raft::batches::VersionedRecord;
use crate::quorum::raft::log::LogComparison;
use crate::quorum::raft::messages::{self, FetchPosition, FetchResult, LeaderAndEpoch};
use crate::quorum::raft::{LogEnd, RaftEvent, Role};

/// Returns voter 1 as the leader, elected with the vote of voter 2.
fn leader(disk: Disk) -> Member {
    let mut member = Member::new(disk);
    member.run_disk_jobs();
    while !matches!(member.raft.role, Role::Leader(_)) {
        member.calls.retain(|call| matches!(call.body, RequestBody::Vote(_)));
        // A member with an empty log must win the pre-vote unanimously.
        let voters: &[i32] = if matches!(member.raft.role, Role::Prospective(_)) { &[3, 2] } else { &[2] };
        for &voter in voters {
            if member.calls.iter().any(|call| call.to == endpoint(voter)) {
                let leader_and_epoch = LeaderAndEpoch { epoch: member.raft.epoch(), ..LeaderAndEpoch::default() };
                member.respond(
                    voter,
                    Some(messages::build_vote_response(ErrorCode::None, &leader_and_epoch, true).into()),
                );
            }
        }
        member.run_disk_jobs();
        member.advance(10);
    }
    member
}

fn fetch(member: &Member, from: i32, log_end: (i32, i64)) -> RequestBody {
    let log_end = LogEnd { epoch: log_end.0, offset: Offset::new(log_end.1) };
    let epoch = member.raft.epoch();
    messages::build_fetch_request(
        CLUSTER,
        FetchPosition {
            replica: Some(key(from)),
            stalled_node: None,
            epoch,
            log_end,
            high_watermark: None,
            max_wait_ms: 0,
        },
    )
    .into()
}

fn fetch_result(response: Option<ResponseBody>) -> FetchResult {
    let Some(ResponseBody::Fetch(response)) = response else { panic!("{response:?}") };
    messages::parse_fetch_response(response).unwrap().0
}

fn grants_vote(member: &mut Member, request: RequestBody) -> bool {
    let Some(ResponseBody::Vote(response)) = member.request(request) else { panic!("no response") };
    messages::is_granted(&response)
}

#[test]
fn parked_fetch_gets_new_records_before_the_leader_has_flushed_them() {
    let mut member = leader(Disk::default());
    let LogEnd { epoch, offset: end } = member.raft.log.end();
    let position = FetchPosition {
        replica: Some(key(2)),
        stalled_node: None,
        epoch,
        log_end: LogEnd { epoch, offset: end },
        high_watermark: Some(end),
        max_wait_ms: 500,
    };
    assert!(member.request(messages::build_fetch_request(CLUSTER, position)).is_none());
    member.append(VersionedRecord::of(TopicRecord::default().into()));
    for _ in 0..2 {
        member.run_disk_job();
        member.jobs.retain(|job| !matches!(job, DiskJob::Flush(..)));
    }
    assert!(matches!(fetch_result(member.take_responses().pop()), FetchResult::Records(it) if it != Records::EMPTY));
    assert_eq!((member.raft.log.flushed_offset(), member.raft.high_watermark), (end, end));
}

#[test]
fn replica_at_the_log_start_needs_a_snapshot_only_if_its_epoch_differs() {
    let disk = Disk { quorum_state: state(3, None, None), log: [batch(0, 3)].into(), ..Disk::default() };
    let mut member = leader(disk);
    let LogEnd { epoch, offset: end_offset } = member.raft.log.end();
    let start = SnapshotId { end_offset: Offset::new(1), epoch: 3 };
    let newest = SnapshotId { end_offset, epoch };
    member.raft.log.trim(start, &mut Effects::new());
    member.jobs.extend([DiskJob::TrimMetadata(start.end_offset)]);
    member.run_disk_jobs();
    let compare = |last_epoch, offset| {
        member.raft.log.compare(LogEnd { epoch: last_epoch, offset }, (epoch, start.end_offset), Some(newest))
    };
    assert!(matches!(compare(3, start.end_offset), LogComparison::Prefix));
    assert!(matches!(compare(2, start.end_offset), LogComparison::NeedsSnapshot(_)));
    assert!(matches!(compare(0, Offset::ZERO), LogComparison::NeedsSnapshot(_)));
}

#[test]
fn leader_with_full_disk_rolls_back_its_appends_and_resigns() {
    let mut member = leader(Disk::default());
    while member.raft.next_event().is_some() {}
    let now = member.now();
    let mut effects = Effects::new();
    let record = VersionedRecord::of(TopicRecord::default().into());
    member.raft.append(Vec::from([record]), now.wall, &mut effects).unwrap();
    let error = StorageError { kind: StorageErrorKind::Full, log_dir: None, detail: String::new() };
    member.raft.step(now, DiskReport::Appended(LogId::METADATA, Err(error)), &mut effects).unwrap();
    assert!(matches!(member.raft.next_event(), Some(RaftEvent::AppendFailed { .. })));
    // The rolled-back records must be gone by now, because the controller rebuilds its image from the uncommitted
    // records before it handles the loss of leadership.
    assert_eq!(member.raft.uncommitted().count(), 0);
    assert!(matches!(member.raft.next_event(), Some(RaftEvent::LeadershipLost)));
}

#[test]
fn voter_without_peer_endpoints_does_not_busy_loop() {
    let mut member = Member::with(Disk::default(), |_| None);
    member.run_disk_jobs();
    member.advance(10_000);
}

#[test]
fn voter_starts_an_election_if_the_leader_endpoint_is_unknown() {
    let disk = Disk { quorum_state: state(4, Some(2), None), ..Disk::default() };
    let mut member = Member::with(disk, |id| (id == 3).then(|| endpoint(3)));
    member.run_disk_jobs();
    for _ in 0..500 {
        member.advance(10);
        if member.calls.iter().any(|call| matches!(call.body, RequestBody::Vote(_))) {
            return;
        }
        if member.is_fetching() {
            let leader_and_epoch = LeaderAndEpoch { endpoint: None, ..led_by(2, 4) };
            let error = FetchResult::Error(ErrorCode::NotLeaderOrFollower);
            member
                .respond(3, Some(messages::build_fetch_response(error, &leader_and_epoch, None, Offset::ZERO).into()));
        }
    }
    panic!("the voter never started an election");
}

#[test]
fn follower_switches_to_the_new_leader_endpoint() {
    let disk = Disk { quorum_state: state(4, Some(2), None), ..Disk::default() };
    let mut member = Member::with(disk, |id| Some(endpoint(if id == 2 { 9 } else { id })));
    member.run_disk_jobs();
    member.advance(0);
    let leader = NodeId::new(2);
    let listeners = [listener("OTHER", 8), listener("QUORUM", 2)];
    member.request(messages::build_begin_epoch_request(CLUSTER, key(1), leader, 4, &listeners));
    member.respond(9, None);
    member.advance(100);
    assert!(member.calls.iter().any(|call| call.to == endpoint(2)));
}

#[test]
fn leader_endpoint_is_reported_only_for_the_listener_of_the_request() {
    let mut member = Member::new(Disk { quorum_state: state(4, Some(2), None), ..Disk::default() });
    member.run_disk_jobs();
    member.advance(0);
    for (id, name, expected) in [(100, "QUORUM", Some(endpoint(2))), (101, "OTHER", None)] {
        let id = crate::interface::input::RequestId(id);
        member.raft.set_request_listener(id, &name.into());
        member.raft.on_request(member.now(), id, &vote(3, 4, (0, 0), true), &mut Effects::new()).unwrap();
        let reported = LeaderAndEpoch::from_response(&member.take_responses()[0]).unwrap();
        assert_eq!((reported.leader, reported.endpoint), (Some(NodeId::new(2)), expected));
    }
}

#[test]
fn no_snapshot_is_due_without_committed_records() {
    let disk = Disk { quorum_state: state(3, None, None), log: [batch(0, 3)].into(), ..Disk::default() };
    let mut member = Member::new(disk);
    member.run_disk_jobs();
    member.advance(2 * 3_600_000);
    while let Some(event) = member.raft.next_event() {
        assert!(!matches!(event, RaftEvent::SnapshotDue));
    }
}

/// While one follower is down and the other is downloading a snapshot, the leader may receive only FetchSnapshot
/// requests for a long time. The leader must not resign.
#[test]
fn fetch_snapshot_requests_count_for_check_quorum() {
    let mut member = leader(Disk::default());
    let id = SnapshotId { end_offset: Offset::ZERO, epoch: 0 };
    member.raft.snapshots.set_newest(id);
    for _ in 0..10 {
        member.advance(1000);
        member.request(messages::build_fetch_snapshot_request(CLUSTER, key(3), member.raft.epoch(), id, 0));
        member.run_disk_jobs();
    }
    assert!(matches!(member.raft.role, Role::Leader(_)));
    member.advance(4000);
    assert!(!matches!(member.raft.role, Role::Leader(_)));
}

#[test]
fn leader_with_failed_log_dir_resigns() {
    let mut member = leader(Disk::default());
    member.raft.on_log_dir_failed(member.disk.log_dir);
    member.advance(0);
    assert!(member.calls.iter().any(|call| matches!(call.body, RequestBody::EndQuorumEpoch(_))));
}

/// The preferred successor starts a pre-vote as soon as the leader resigns. The successor would lose if the other
/// followers still rejected pre-votes.
#[test]
fn follower_grants_pre_votes_after_end_quorum_epoch() {
    let mut member = Member::new(Disk { quorum_state: state(4, Some(2), None), ..Disk::default() });
    member.run_disk_jobs();
    member.advance(0);
    let nothing = FetchResult::Records(Records::EMPTY);
    member.respond(2, Some(messages::build_fetch_response(nothing, &led_by(2, 4), None, Offset::ZERO).into()));
    assert!(!grants_vote(&mut member, vote(3, 4, (0, 0), true)));
    member.request(messages::build_end_epoch_request(CLUSTER, NodeId::new(2), 4, [key(3), key(1)].into_iter()));
    assert!(grants_vote(&mut member, vote(3, 4, (0, 0), true)));
}

#[test]
fn negative_offsets_and_epochs_are_rejected() {
    let mut member = leader(Disk::default());
    for log_end in [(0, -5), (-1, 0)] {
        let request = fetch(&member, 2, log_end);
        assert_eq!(fetch_result(member.request(request)), FetchResult::Error(ErrorCode::InvalidRequest));
    }
}

#[test]
fn response_to_another_cluster_omits_leader_and_epoch() {
    let mut member = leader(Disk::default());
    let RequestBody::Vote(mut request) = vote(3, 9, (9, 9), false) else { return };
    request.cluster_id = Some("another".into());
    let response = member.request(request).unwrap();
    assert_eq!(LeaderAndEpoch::from_response(&response), None);
    let ResponseBody::Vote(response) = response else { panic!("{response:?}") };
    assert_eq!(response.error_code, ErrorCode::InconsistentClusterId.code());
}

/// An observer can discover the leader's endpoint only from Fetch responses.
#[test]
fn standalone_leader_includes_its_endpoint_in_fetch_responses() {
    let mut member = Member::of(Disk::default(), Vec::new());
    member.run_disk_jobs();
    let request = fetch(&member, 4, (0, 0));
    member.request(request);
    member.run_disk_jobs();
    let responses = member.take_responses();
    assert_eq!(LeaderAndEpoch::from_response(&responses[0]), Some(led_by(1, member.raft.epoch())));
}

/// An Apache Kafka node can follow a leader only if the leader's listener name matches its own.
#[test]
fn begin_quorum_epoch_includes_the_listener_name() {
    let member = leader(Disk::default());
    let names = member.calls.iter().filter_map(|call| match &call.body {
        RequestBody::BeginQuorumEpoch(body) => Some(body.leader_endpoints[0].name.as_str()),
        _ => None,
    });
    assert_eq!(names.collect::<Vec<_>>(), ["QUORUM"; 2]);
}

/// A sole voter must not trust the epoch in a request, because any client that can reach the controller listener can
/// claim any epoch.
#[test]
fn sole_voter_ignores_epochs_claimed_by_others() {
    let mut member = Member::of(Disk::default(), Vec::new());
    member.run_disk_jobs();
    let epoch = member.raft.epoch();
    for claimed in [epoch + 1, i32::MAX] {
        assert!(!grants_vote(&mut member, vote(2, claimed, (claimed - 1, 1000), false)));
        assert!(
            member
                .request(messages::build_begin_epoch_request(
                    CLUSTER,
                    key(1),
                    NodeId::new(2),
                    claimed,
                    &[listener("QUORUM", 2)]
                ))
                .is_some()
        );
        let end_epoch = messages::build_end_epoch_request(CLUSTER, NodeId::new(2), claimed, core::iter::empty());
        assert!(member.request(end_epoch).is_some());
    }
    assert!(matches!(member.raft.role, Role::Leader(_)));
    assert_eq!(member.raft.epoch(), epoch);
}
