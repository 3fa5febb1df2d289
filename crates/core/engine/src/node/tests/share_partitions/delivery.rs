//! Which records a request acquires, and when.

use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_storage_api::log::{DiskJob, StorageErrorKind};

use super::*;

const SMALL_WINDOW: (&str, &str) = ("share.partition.max.record.locks", "100");

#[test]
fn acquire_modes_differ_in_how_they_end_a_batch() {
    let (mut m, log) = start(&[], &[]);
    (0..4).for_each(|_| append(&mut m, 0, 10));
    let mut exact = Member::new(1, log).limited(3);
    let mut rounded = Member::new(2, log);
    rounded.template.max_records = 20;
    rounded.template.batch_size = 15;
    assert_eq!(exact.fetch(&mut m), [(0, 2, 1)]);
    assert_eq!(rounded.fetch(&mut m), [(3, 19, 1), (20, 29, 1)]);
    exact.template.max_records = 11;
    assert_eq!(exact.fetch(&mut m), [(30, 39, 1)]);
    assert_eq!(exact.fetch(&mut m), []);
}

#[test]
fn a_response_exceeds_max_bytes_only_with_its_first_batch() {
    let (mut m, log) = start(&[], &[]);
    (0..3).for_each(|_| append(&mut m, 0, 10));
    let mut member = Member::new(1, log);
    member.template.max_bytes = 1;
    assert_eq!(member.fetch(&mut m), [(0, 9, 1)]);
    assert_eq!(member.fetch(&mut m), [(10, 19, 1)]);
}

#[test]
fn only_the_holder_can_acknowledge_and_a_failure_changes_nothing() {
    let (mut m, log) = start(&[], &[]);
    append(&mut m, 0, 10);
    let mut one = Member::new(1, log).limited(5);
    let mut other = Member::new(2, log);
    assert_eq!((one.fetch(&mut m), other.fetch(&mut m)), (vec![(0, 4, 1)], vec![(5, 9, 1)]));
    for acks in [&[(0, 5, ACCEPT)][..], &[(0, 0, ACCEPT), (7, 7, REJECT)], &[(0, 0, ACCEPT), (10, 10, ACCEPT)]] {
        assert_eq!(one.ack(&mut m, acks), ErrorCode::InvalidRecordState);
    }
    for acks in [&[(1, 0, ACCEPT)][..], &[(0, 1, ACCEPT), (1, 2, ACCEPT)], &[(0, 0, 5)], &[(-1, i64::MAX, ACCEPT)]] {
        assert_eq!(one.ack(&mut m, acks), ErrorCode::InvalidRequest);
    }
    assert_eq!(one.ack(&mut m, &[(0, 4, ACCEPT)]), ErrorCode::None);
    assert_eq!(one.ack(&mut m, &[(0, 4, REJECT)]), ErrorCode::InvalidRecordState);
    assert_eq!(stored(&mut m, log), (5, 0));
}

/// KAFKA-19476: the timer of a lock must not affect a record that has been acknowledged or renewed.
#[test]
fn locks_expire_unless_they_are_renewed() {
    let (mut m, log) = start(&[], &[]);
    append(&mut m, 0, 3);
    let mut slow = Member::new(1, log);
    let mut other = Member::new(2, log);
    slow.fetch(&mut m);
    let waiting = other.wait(&mut m, &[]);
    m.advance(LOCK_MS - 1000);
    assert_eq!(slow.ack(&mut m, &[(0, 0, RENEW), (1, 1, ACCEPT)]), ErrorCode::None);
    m.advance(2000);
    assert_eq!(acquired(&mut m, waiting), [(2, 2, 2)]);
    assert_eq!(slow.ack(&mut m, &[(2, 2, ACCEPT)]), ErrorCode::InvalidRecordState);
    let holders: Vec<_> = status(&m).holders.iter().map(|it| (it.first_offset.get(), it.records)).collect();
    assert_eq!((holders, status(&m).counters.lock_expirations), (vec![(0, 1), (2, 1)], 1));
    configure(&mut m, "share.renew.acknowledge.enable", "false");
    assert_eq!(slow.ack(&mut m, &[(0, 0, RENEW)]), ErrorCode::InvalidRecordState);
    assert_eq!(slow.ack(&mut m, &[(0, 0, ACCEPT)]), ErrorCode::None);
}

/// KAFKA-19555, KAFKA-19227.
#[test]
fn one_unfinished_record_holds_the_window_until_it_is_acknowledged() {
    let (mut m, log) = start(&[], &[SMALL_WINDOW]);
    (0..15).for_each(|_| append(&mut m, 0, 10));
    let mut one = Member::new(1, log);
    let mut other = Member::new(2, log).limited(500);
    assert_eq!(one.fetch(&mut m), [(0, 99, 1)]);
    assert_eq!(one.ack(&mut m, &[(1, 49, ACCEPT), (50, 99, RELEASE)]), ErrorCode::None);
    assert_eq!(other.fetch(&mut m), [(50, 99, 2)]);
    let waiting = other.wait(&mut m, &[(50, 99, ACCEPT)]);
    assert!(m.take_response(waiting).is_none() && status(&m).is_window_full);
    assert_eq!(stored(&mut m, log), (0, 99));
    one.wait(&mut m, &[(0, 0, ACCEPT)]);
    assert_eq!(acquired(&mut m, waiting), [(100, 149, 1)]);
}

#[test]
fn a_member_that_holds_back_the_window_waits_only_as_long_as_it_has_held_its_records() {
    let (mut m, log) = start(&[], &[SMALL_WINDOW]);
    (0..10).for_each(|_| append(&mut m, 0, 10));
    let mut holder = Member::new(1, log);
    let mut other = Member::new(2, log);
    assert_eq!(holder.fetch(&mut m), [(0, 99, 1)]);
    let without_backlog = holder.wait(&mut m, &[]);
    m.advance(10);
    assert!(m.take_response(without_backlog).is_none());
    append(&mut m, 0, 10);
    let of_other = other.wait(&mut m, &[]);
    for held_ms in [10, 20, 40] {
        let id = holder.wait(&mut m, &[]);
        m.advance(held_ms - 1);
        assert!(m.take_response(id).is_none());
        m.advance(1);
        assert_eq!(acquired(&mut m, id), []);
    }
    assert!(m.take_response(of_other).is_none());
}

#[test]
fn a_lock_expires_on_time_even_if_its_timer_is_late() {
    for kind in [ACCEPT, RELEASE, REJECT] {
        let (mut m, log) = start(&[], &[]);
        append(&mut m, 0, 1);
        let mut member = Member::new(1, log);
        member.fetch(&mut m);
        m.pause(LOCK_MS);
        assert_eq!(member.ack(&mut m, &[(0, 0, kind)]), ErrorCode::InvalidRecordState);
        m.advance(1);
        assert_eq!(member.fetch(&mut m), [(0, 0, 2)]);
    }
}

/// KAFKA-17541, KAFKA-19972.
#[test]
fn a_record_that_crashes_its_consumer_uses_up_only_its_own_attempts() {
    let (mut m, log) = start(&[], &[]);
    append(&mut m, 0, 20);
    let mut member = Member::new(1, log);
    let mut accepted = Vec::new();
    for _ in 0..100 {
        for (first, last, _) in member.fetch(&mut m) {
            if (first..=last).contains(&13) {
                member.disconnect(&mut m);
            } else {
                assert_eq!(member.ack(&mut m, &[(first, last, ACCEPT)]), ErrorCode::None);
                accepted.extend(first..=last);
            }
        }
    }
    accepted.sort_unstable();
    assert_eq!(accepted, (0..20).filter(|offset| *offset != 13).collect::<Vec<_>>());
    assert_eq!(stored(&mut m, log), (20, 0));
    assert_eq!(m.take_events().iter().filter(|name| **name == "share.exhausted").count(), 1);
}

#[test]
fn backoff_delays_a_redelivery_but_no_other_record() {
    let configs = [
        ("share.release.backoff.mode", "exponential"),
        ("share.release.backoff.ms", "1000"),
        ("share.release.backoff.max.ms", "3000"),
    ];
    let (mut m, log) = start(&[], &configs);
    append(&mut m, 0, 1);
    let mut member = Member::new(1, log);
    member.fetch(&mut m);
    for (count, backoff_ms) in [(2, 1000), (3, 2000), (4, 3000)] {
        let waiting = member.wait(&mut m, &[(0, 0, RELEASE)]);
        m.advance(backoff_ms * 79 / 100);
        assert!(m.take_response(waiting).is_none() && status(&m).delayed == 1);
        m.advance(backoff_ms * 42 / 100);
        assert_eq!(acquired(&mut m, waiting), [(0, 0, count)]);
    }
    member.disconnect(&mut m);
    append(&mut m, 0, 1);
    assert_eq!(member.fetch(&mut m), [(1, 1, 1)]);
}

/// KAFKA-17351, KAFKA-19630.
#[test]
fn compaction_and_deletion_finish_the_records_that_they_remove() {
    let (mut m, log) = start(&[], &[]);
    (0..5).for_each(|_| append(&mut m, 0, 10));
    let mut member = Member::new(1, log);
    assert_eq!(member.fetch(&mut m), [(0, 49, 1)]);
    assert_eq!(member.ack(&mut m, &[(1, 49, RELEASE)]), ErrorCode::None);
    m.disk.logs.get_mut(&log).unwrap().log.remove(3);
    delete_records(&mut m, 25);
    assert_eq!(member.fetch(&mut m), [(25, 29, 2), (40, 49, 2)]);
    assert!(m.take_events().contains(&"share.deleted"));
    assert_eq!(member.ack(&mut m, &[(0, 0, ACCEPT), (25, 29, ACCEPT), (40, 49, ACCEPT)]), ErrorCode::None);
    assert_eq!(stored(&mut m, log), (50, 0));
}

#[test]
fn waiting_members_share_one_read_in_the_order_of_their_requests() {
    let (mut m, log) = start(&[], &[]);
    let waiting: Vec<_> = (0..10).map(|number| Member::new(number, log).limited(1).wait(&mut m, &[])).collect();
    append(&mut m, 0, 9);
    for (offset, id) in (0..9).zip(&waiting) {
        assert_eq!(acquired(&mut m, *id), [(offset, offset, 1)]);
    }
    assert!(m.take_response(waiting[9]).is_none());
    assert_eq!(m.seen.iter().filter(|effect| matches!(effect, Effect::Disk(DiskJob::Load(..)))).count(), 1);
}

/// KAFKA-20783: a request that waits for more bytes must not block the others.
#[test]
fn min_bytes_delays_only_its_own_request() {
    let (mut m, log) = start(&[], &[]);
    let mut patient = Member::new(1, log);
    patient.template.min_bytes = 1000;
    let waiting = patient.wait(&mut m, &[]);
    append(&mut m, 0, 1);
    assert_eq!(Member::new(2, log).fetch(&mut m), [(0, 0, 1)]);
    append(&mut m, 0, 2);
    assert!(m.take_response(waiting).is_none());
    append(&mut m, 0, 200);
    assert!(!acquired(&mut m, waiting).is_empty());
}

/// KAFKA-19215: neither a backlog nor an error in one partition may starve another.
#[test]
fn partitions_take_turns() {
    let (mut m, log) = start(&[], &[]);
    (0..4).for_each(|index| append(&mut m, index % 2, 10));
    let mut member = Member::new(1, log).limited(10);
    let partitions = [1, 7].map(|partition_index| FetchPartition { partition_index, ..Default::default() }).into();
    member.template.topics.push(FetchTopic { topic_id: log.topic_id, partitions, ..Default::default() });
    let mut fetch = |m: &mut TestNode| {
        let id = member.wait(m, &[]);
        let partitions = response(m, id).responses.remove(0).partitions;
        partitions.iter().filter(|it| !it.acquired_records.is_empty()).map(|it| it.partition_index).collect::<Vec<_>>()
    };
    assert_eq!([fetch(&mut m), fetch(&mut m)], [[0], [1]]);
    m.disk.broken.push((log, StorageErrorKind::Corrupt));
    assert_eq!(fetch(&mut m), [1]);
}
