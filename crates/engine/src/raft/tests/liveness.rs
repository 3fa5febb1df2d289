//! Nobody waits for ever, and nobody is kept busy with nothing.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::log::{DiskReport, FaultKind, LogId, StorageFault};
use ottla_protocol::messages::{RequestBody, ResponseBody, TopicRecord};
use ottla_protocol::records::Records;

use super::disk::Disk;
use super::member::{CLUSTER, Member, batch, endpoint, key, led_by, state, vote};
use crate::effect::Effects;
use crate::raft::batches::VersionedRecord;
use crate::raft::messages::{self, Fetched, Position, Standing};
use crate::raft::snapshot_file::SnapshotId;
use crate::raft::{RaftEvent, Role};

/// Voter 1, elected by 2.
fn leader(disk: Disk) -> Member {
    let mut member = Member::new(disk);
    member.write();
    while !matches!(member.raft.role, Role::Leader(_)) {
        member.calls.retain(|call| matches!(call.body, RequestBody::Vote(_)));
        // With an empty log it needs every pre-vote.
        let voters: &[i32] = if matches!(member.raft.role, Role::Prospective(_)) { &[3, 2] } else { &[2] };
        for &voter in voters {
            if member.calls.iter().any(|call| call.to == endpoint(voter)) {
                let standing = Standing { epoch: member.raft.epoch(), ..Standing::default() };
                member.answer(voter, Some(messages::vote_answer(ErrorCode::None, &standing, true).into()));
            }
        }
        member.write();
        member.pass(10);
    }
    member
}

fn fetch(member: &Member, from: i32, log_end: (i32, i64)) -> RequestBody {
    let log_end = (log_end.0, Offset::new(log_end.1));
    let epoch = member.raft.epoch();
    messages::fetch(
        CLUSTER,
        Position { replica: Some(key(from)), epoch, log_end, high_watermark: None, max_wait_ms: 0 },
    )
    .into()
}

fn refusal(answer: Option<ResponseBody>) -> Fetched {
    let Some(ResponseBody::Fetch(answer)) = answer else { panic!("{answer:?}") };
    messages::fetched(answer).unwrap().0
}

fn is_voted_for(member: &mut Member, request: RequestBody) -> bool {
    let Some(ResponseBody::Vote(answer)) = member.ask(request) else { panic!("no answer") };
    messages::is_granted(&answer)
}

#[test]
fn a_leader_that_finds_no_space_for_its_epoch_takes_its_records_back_and_gives_up() {
    let mut member = leader(Disk::default());
    while member.raft.next_event().is_some() {}
    let (now, mut effects) = (member.now(), Effects::new());
    let record = VersionedRecord::of(TopicRecord::default().into());
    member.raft.append(Vec::from([record]), now.wall, &mut effects).unwrap();
    let fault = StorageFault { kind: FaultKind::Full, folder: None, detail: String::new() };
    member.raft.step(now, DiskReport::Appended(LogId::METADATA, Err(fault)), &mut effects).unwrap();
    assert!(matches!(member.raft.next_event(), Some(RaftEvent::Refused { .. })));
    // The controller asks what is left before it hears that it does not lead any more.
    assert_eq!(member.raft.uncommitted().count(), 0);
    assert!(matches!(member.raft.next_event(), Some(RaftEvent::Deposed)));
}

#[test]
fn a_voter_that_knows_no_addresses_does_not_ask_without_a_pause() {
    let mut member = Member::with(Disk::default(), |_| None);
    member.write();
    member.pass(10_000);
}

#[test]
fn a_leader_that_nobody_knows_how_to_reach_is_given_up() {
    let disk = Disk { quorum_state: state(4, Some(2), None), ..Disk::default() };
    let mut member = Member::with(disk, |id| (id == 3).then(|| endpoint(3)));
    member.write();
    for _ in 0..500 {
        member.pass(10);
        if member.calls.iter().any(|call| matches!(call.body, RequestBody::Vote(_))) {
            return;
        }
        if member.fetches() {
            let standing = Standing { endpoint: None, ..led_by(2, 4) };
            let refused = Fetched::Refused(ErrorCode::NotLeaderOrFollower);
            member.answer(3, Some(messages::fetch_answer(refused, &standing, None, Offset::ZERO).into()));
        }
    }
    panic!("it asks for ever");
}

#[test]
fn a_leader_that_has_moved_is_found() {
    let disk = Disk { quorum_state: state(4, Some(2), None), ..Disk::default() };
    let mut member = Member::with(disk, |id| Some(endpoint(if id == 2 { 9 } else { id })));
    member.write();
    member.pass(0);
    let leader = NodeId::new(2);
    member.ask(messages::begin_epoch(CLUSTER, key(1), leader, 4, Some(("CONTROLLER", &endpoint(2)))));
    member.answer(9, None);
    member.pass(100);
    assert!(member.calls.iter().any(|call| call.to == endpoint(2)));
}

#[test]
fn without_anything_committed_no_snapshot_is_due() {
    let disk = Disk { quorum_state: state(3, None, None), log: [batch(0, 3)].into(), ..Disk::default() };
    let mut member = Member::new(disk);
    member.write();
    member.pass(2 * 3_600_000);
    while let Some(event) = member.raft.next_event() {
        assert!(!matches!(event, RaftEvent::SnapshotDue));
    }
}

/// With one voter down, the other one's download is all that a leader hears for long.
#[test]
fn a_leader_stays_while_a_voter_fetches_its_snapshot() {
    let mut member = leader(Disk::default());
    let id = SnapshotId { end_offset: Offset::ZERO, epoch: 0 };
    member.raft.snapshots.found(id);
    for _ in 0..10 {
        member.pass(1000);
        member.ask(messages::fetch_snapshot(CLUSTER, key(3), member.raft.epoch(), id, 0));
        member.write();
    }
    assert!(matches!(member.raft.role, Role::Leader(_)));
    member.pass(4000);
    assert!(!matches!(member.raft.role, Role::Leader(_)));
}

#[test]
fn a_leader_whose_log_has_failed_makes_way() {
    let mut member = leader(Disk::default());
    member.raft.folder_failed(member.disk.folder);
    member.pass(0);
    assert!(member.calls.iter().any(|call| matches!(call.body, RequestBody::EndQuorumEpoch(_))));
}

/// Kafka's first candidate is refused by voters that have just heard of the end.
#[test]
fn whoever_knows_that_its_leader_has_gone_helps_to_elect_the_next() {
    let mut member = Member::new(Disk { quorum_state: state(4, Some(2), None), ..Disk::default() });
    member.write();
    member.pass(0);
    let nothing = Fetched::Records(Records::EMPTY);
    member.answer(2, Some(messages::fetch_answer(nothing, &led_by(2, 4), None, Offset::ZERO).into()));
    assert!(!is_voted_for(&mut member, vote(3, 4, (0, 0), true)));
    member.ask(messages::end_epoch(CLUSTER, NodeId::new(2), 4, [key(3), key(1)].into_iter()));
    assert!(is_voted_for(&mut member, vote(3, 4, (0, 0), true)));
}

#[test]
fn offsets_and_epochs_below_zero_are_refused() {
    let mut member = leader(Disk::default());
    for log_end in [(0, -5), (-1, 0)] {
        let request = fetch(&member, 2, log_end);
        assert_eq!(refusal(member.ask(request)), Fetched::Refused(ErrorCode::InvalidRequest));
    }
}

#[test]
fn another_cluster_learns_nothing_of_this_one() {
    let mut member = leader(Disk::default());
    let RequestBody::Vote(mut request) = vote(3, 9, (9, 9), false) else { return };
    request.cluster_id = Some("another".into());
    let answer = member.ask(request).unwrap();
    assert_eq!(Standing::named_by(&answer), None);
    let ResponseBody::Vote(answer) = answer else { panic!("{answer:?}") };
    assert_eq!(answer.error_code, ErrorCode::InconsistentClusterId.code());
}

/// An observer that asks it has no other way to learn where its leader listens.
#[test]
fn the_founder_of_a_cluster_says_where_it_listens() {
    let mut member = Member::of(Disk::default(), Vec::new());
    member.write();
    let request = fetch(&member, 4, (0, 0));
    member.ask(request);
    member.write();
    let answers = member.answers();
    assert_eq!(Standing::named_by(&answers[0]), Some(led_by(1, member.raft.epoch())));
}

/// Kafka's members cannot follow a leader without a listener of that name.
#[test]
fn a_leader_names_its_listener() {
    let member = leader(Disk::default());
    let names = member.calls.iter().filter_map(|call| match &call.body {
        RequestBody::BeginQuorumEpoch(body) => Some(body.leader_endpoints[0].name.as_str()),
        _ => None,
    });
    assert_eq!(names.collect::<Vec<_>>(), ["QUORUM"; 2]);
}

/// Anybody who reaches its listener can claim any epoch.
#[test]
fn the_only_voter_leads_on_whatever_others_claim() {
    let mut member = Member::of(Disk::default(), Vec::new());
    member.write();
    let epoch = member.raft.epoch();
    for claimed in [epoch + 1, i32::MAX] {
        assert!(!is_voted_for(&mut member, vote(2, claimed, (claimed - 1, 1000), false)));
        let listener = Some(("QUORUM", &endpoint(2)));
        assert!(member.ask(messages::begin_epoch(CLUSTER, key(1), NodeId::new(2), claimed, listener)).is_some());
        let goodbye = messages::end_epoch(CLUSTER, NodeId::new(2), claimed, core::iter::empty());
        assert!(member.ask(goodbye).is_some());
    }
    assert!(matches!(member.raft.role, Role::Leader(_)));
    assert_eq!(member.raft.epoch(), epoch);
}
