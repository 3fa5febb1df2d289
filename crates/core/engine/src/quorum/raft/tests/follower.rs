//! Tests for the follower role.

use ottla_protocol::ids::Offset;
use ottla_protocol::messages::RequestBody;
use ottla_protocol::records::Records;

use super::disk::Disk;
use super::member::{Member, batch, led_by, state};
use crate::quorum::raft::messages::{self, FetchResult};

/// A Kafka leader truncates a response at the requested size, so the response can end in the middle of a batch.
#[test]
fn partial_trailing_batch_is_fetched_again() {
    let mut member = Member::new(Disk { quorum_state: state(4, Some(2), None), ..Disk::default() });
    member.run_disk_jobs();
    member.advance(0);
    let first = batch(0, 4);
    let second = batch(1, 4);
    let sent = [&first[..], &second[..second.len() - 9]].concat();
    let records = FetchResult::Records(Records::Memory(sent.into()));
    member.respond(2, Some(messages::build_fetch_response(records, &led_by(2, 4), None, Offset::ZERO).into()));
    member.run_disk_jobs();
    assert_eq!((member.disk.end(), member.is_fetching()), (Offset::new(1), true));
}

#[test]
fn slow_flush_causes_no_election_and_is_not_acknowledged_early() {
    let mut member = Member::new(Disk { quorum_state: state(4, Some(2), None), ..Disk::default() });
    member.run_disk_jobs();
    member.advance(0);
    let fetch_offset = |member: &Member| {
        let [call] = &member.calls[..] else { panic!("{:?}", member.calls) };
        let RequestBody::Fetch(request) = &call.body else { panic!("{call:?}") };
        messages::parse_fetch_request(request).unwrap().log_end.offset
    };
    for _ in 0..10 {
        assert_eq!(fetch_offset(&member), Offset::ZERO);
        let records = FetchResult::Records(Records::Memory(batch(0, 4)));
        member.respond(2, Some(messages::build_fetch_response(records, &led_by(2, 4), None, Offset::ZERO).into()));
        member.advance(500);
    }
    member.respond(2, None);
    member.run_disk_jobs();
    assert_eq!((member.disk.end(), fetch_offset(&member)), (Offset::new(1), Offset::new(1)));
}

/// A shutdown waits until the member is idle. If a follower waited for its records to commit, its node could not shut
/// down while the quorum has no majority.
#[test]
fn follower_with_uncommitted_records_is_idle() {
    let disk = Disk { quorum_state: state(4, Some(2), None), log: [batch(0, 4)].into(), ..Disk::default() };
    let mut member = Member::new(disk);
    member.run_disk_jobs();
    assert!(member.raft.is_idle());
}
