//! Tests that a member's messages depend only on state that survives a crash.

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::ResponseBody;
use ottla_protocol::records::Records;
use ottla_storage_api::log::DiskJob;

use super::disk::Disk;
use super::member::{Member, batch, led_by, state, vote};
use crate::quorum::raft::messages::{self, FetchResult};

#[test]
fn request_during_startup_does_not_erase_the_persisted_vote() {
    let disk = Disk { quorum_state: state(7, None, Some(2)), log: [batch(0, 3)].into(), ..Disk::default() };
    let mut member = Member::new(disk);
    assert_eq!(member.request(vote(3, 5, (0, 0), false)), None);
    member.run_disk_jobs();
    let responses = member.take_responses();
    let [ResponseBody::Vote(response)] = &responses[..] else { panic!("{responses:?}") };
    assert!(!messages::is_granted(response));
    assert_eq!(response.topics[0].partitions[0].error_code, ErrorCode::FencedLeaderEpoch.code());
    assert_eq!(member.disk.quorum_state, state(7, None, Some(2)));
}

/// The leader counts a voter's fetch offset toward the high watermark, so the records below that offset must be
/// durable.
#[test]
fn restarted_voter_flushes_its_log_before_fetching() {
    let disk = Disk { quorum_state: state(3, Some(2), None), log: [batch(0, 3)].into(), ..Disk::default() };
    let mut member = Member::new(disk);
    while member.disk.flushed == Offset::ZERO {
        assert!(!member.is_fetching(), "the voter fetched before flushing its log");
        member.run_disk_job().expect("a flush is pending");
    }
    member.advance(0);
    assert!(member.is_fetching());
}

#[test]
fn voter_that_rejoins_its_leader_waits_for_pending_writes_before_fetching() {
    let disk = Disk { quorum_state: state(3, Some(2), None), ..Disk::default() };
    let mut member = Member::new(disk);
    member.run_disk_jobs();
    member.advance(0);
    let records = FetchResult::Records(Records::Memory(batch(0, 3)));
    let response = messages::build_fetch_response(records, &led_by(2, 3), None, Offset::ZERO);
    member.respond(2, Some(response.into()));
    assert!(matches!(member.jobs[0], DiskJob::Append(_)));
    member.advance(2100);
    member.respond(2, None);
    assert!(!member.is_fetching(), "the repeated fetch has failed");
    for other in [2, 3] {
        member.respond(other, Some(messages::build_vote_response(ErrorCode::None, &led_by(2, 3), false).into()));
    }
    member.advance(100);
    assert!(!member.is_fetching(), "the records are not written yet");
    member.run_disk_jobs();
    assert!(member.is_fetching());
}

#[test]
fn truncated_log_is_flushed_before_fetching_resumes() {
    let log = [batch(0, 1), batch(1, 1), batch(2, 1)].into();
    let disk = Disk { quorum_state: state(3, Some(2), None), log, ..Disk::default() };
    let mut member = Member::new(disk);
    member.run_disk_jobs();
    member.advance(0);
    let diverging = FetchResult::Diverging(1, Offset::new(2));
    member.respond(2, Some(messages::build_fetch_response(diverging, &led_by(2, 3), None, Offset::ZERO).into()));
    member.run_disk_jobs();
    member.advance(0);
    assert!(member.is_fetching());
    assert_eq!((member.disk.end(), member.disk.flushed), (Offset::new(2), Offset::new(2)));
}
