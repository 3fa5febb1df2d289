//! The checkers of the share group. Locks last 1000 us, and a record is delivered at most twice.

use ottla_config::topic::hold::Hold;

use super::*;
use crate::history::Verdict::{Accept, Reject, Release, Renew};
use crate::history::{DeadLetter, HeldExpiration, SHARE_GROUP, ShareOp, ShareRules, Verdict};

fn share(at: u64, outcome: Outcome, kind: ShareOp) -> Operation {
    op(at, outcome, OpKind::Share(Box::new(kind)))
}

/// Delivers offset 0.
fn acquire(at: u64, member: &str, count: i16, leader_epoch: i32) -> Operation {
    share(
        at,
        Outcome::Ok,
        ShareOp::Acquire { member: member.into(), tp: tp(0), leader_epoch, ranges: vec![(0..1, count)] },
    )
}

fn acknowledge(at: u64, member: &str, verdict: Verdict, outcome: Outcome) -> Operation {
    share(at, outcome, ShareOp::Acknowledge { member: member.into(), tp: tp(0), ranges: vec![(0..1, verdict)] })
}

fn describe(at: u64, start_offset: i64) -> Operation {
    share(at, Outcome::Ok, ShareOp::Describe { tp: tp(0), start_offset, lag: 1 - start_offset })
}

/// Returns a history in which member "a" has acquired the only record at 15 us, followed by `operations`.
fn queue(operations: &[Operation]) -> History {
    let records = vec![record(0, 1)];
    let first = [send(0, Outcome::Ok, &[1], Some(0)), poll(5, 0, records.clone(), 1), acquire(10, "a", 1, 0)];
    let rules = ShareRules {
        lock_ms: 1,
        delivery_limit: 2,
        is_read_committed: false,
        has_dead_letters: false,
        copies_records: true,
    };
    let topic = TopicIncarnation {
        topic: "t".into(),
        id: TOPIC,
        create_requested_at: 0,
        create_confirmed_at: 0,
        delete_requested_at: None,
        delete_confirmed_at: None,
    };
    History { share_rules: Some(rules), incarnations: vec![topic], ..history([&first, operations].concat(), records) }
}

#[track_caller]
fn assert_codes(cases: &[(&[Operation], &[&str])]) {
    for (index, (operations, expected)) in cases.iter().enumerate() {
        assert_eq!(anomalies(&queue(operations)), *expected, "case {index}");
    }
}

#[test]
fn a_locked_record_is_acquired() {
    let end = share(20, Outcome::Ok, ShareOp::EndSession { member: "a".into() });
    assert_codes(&[
        (&[acquire(100, "b", 2, 0)], &["double-acquire"]),
        (&[acknowledge(900, "a", Renew, Outcome::Ok), acquire(1100, "b", 2, 0)], &["double-acquire"]),
        (&[acquire(1100, "b", 2, 0)], &[]),
        (&[acquire(100, "b", 1, 1)], &[]),
        (&[end, acquire(100, "b", 2, 0)], &[]),
    ]);
}

#[test]
fn a_finished_record_is_delivered_or_finished_again() {
    let accept = |at, member, outcome| acknowledge(at, member, Accept, outcome);
    let elsewhere = |op| Operation { server: Some(Server { machine: 1, incarnation: 1 }), ..op };
    let successor = [acquire(20, "b", 1, 1), accept(30, "b", Outcome::Ok)].map(elsewhere);
    assert_codes(&[
        (&[accept(20, "a", Outcome::Ok), acquire(100, "b", 1, 1)], &["lost-acknowledgement"]),
        (&[accept(20, "a", Outcome::Unknown), acquire(100, "b", 1, 1)], &[]),
        (&[&successor[..], &[acquire(1100, "c", 2, 0)]].concat(), &[]),
        (&[&successor[..], &[accept(100, "a", Outcome::Ok)]].concat(), &["lost-acknowledgement"]),
    ]);
}

#[test]
fn a_delivery_count_repeats_or_exceeds_the_limit() {
    assert_codes(&[
        (&[acquire(1100, "b", 1, 0)], &["delivery-count"]),
        (&[acquire(1100, "b", 2, 0), acquire(2200, "b", 3, 0)], &["delivery-count"]),
        (&[acknowledge(20, "a", Release, Outcome::Ok), acquire(100, "b", 1, 1)], &["delivery-count"]),
        (&[acknowledge(20, "a", Release, Outcome::Unknown), acquire(100, "b", 1, 1)], &[]),
    ]);
}

#[test]
fn the_group_passes_an_unfinished_record() {
    let delete =
        |at, before| op(at, Outcome::Unknown, OpKind::DeleteRecords { tp: tp(0), before, low_watermark: None });
    assert_codes(&[
        (&[delete(20, 1), describe(100, 1)], &[]),
        (&[delete(20, 0), describe(100, 1)], &["lost-record"]),
        (&[describe(20, 1), delete(100, 1)], &["lost-record"]),
        (&[acknowledge(20, "a", Release, Outcome::Ok), describe(100, 1)], &["lost-record"]),
        (&[describe(20, 1), acknowledge(100, "a", Accept, Outcome::Ok)], &["lost-record"]),
        (&[acknowledge(20, "a", Accept, Outcome::Unknown), describe(100, 1)], &[]),
        (&[acquire(1100, "b", 2, 0), describe(2200, 1)], &[]),
    ]);
    assert_eq!(anomalies(&History { is_drained: true, ..queue(&[]) }), ["lost-record"]);
}

#[test]
fn a_dead_letter_is_missing_unjustified_or_wrong() {
    let letter = |count: &str, id| {
        let message = "Offset rejected by client.";
        let headers = [
            ("topic", "t"),
            ("partition", "0"),
            ("offset", "0"),
            ("group", "queue"),
            ("delivery.count", count),
            ("message", message),
        ];
        DeadLetter {
            headers: headers.map(|(key, value)| (key.into(), value.into())).into(),
            value: Some(record(0, id).value),
        }
    };
    for (verdict, dead_letters, expected) in [
        (Reject, vec![letter("1", 1), letter("1", 1)], &[][..]),
        (Reject, vec![], &["wrong-dead-letter"]),
        (Reject, vec![letter("2", 1)], &["wrong-dead-letter"]),
        (Reject, vec![letter("1", 2)], &["wrong-dead-letter"]),
        (Accept, vec![letter("1", 1)], &["wrong-dead-letter"]),
    ] {
        let mut history =
            History { is_drained: true, dead_letters, ..queue(&[acknowledge(20, "a", verdict, Outcome::Ok)]) };
        history.share_rules.as_mut().unwrap().has_dead_letters = true;
        assert_eq!(anomalies(&history), expected, "{:?}", history.dead_letters);
    }
}

#[test]
fn an_acknowledgement_without_a_lock_succeeds() {
    assert_codes(&[
        (&[acknowledge(20, "b", Accept, Outcome::Ok)], &["unlocked-acknowledgement"]),
        (&[acknowledge(100_000, "a", Accept, Outcome::Ok)], &["unlocked-acknowledgement"]),
        (
            &[acknowledge(20, "a", Release, Outcome::Ok), acknowledge(30, "a", Accept, Outcome::Ok)],
            &["unlocked-acknowledgement"],
        ),
        (&[acknowledge(20, "b", Accept, Outcome::Fail)], &[]),
    ]);
}

#[test]
fn the_start_offset_decreases() {
    let mut history = queue(&[acknowledge(20, "a", Accept, Outcome::Ok), describe(100, 1), describe(200, 0)]);
    assert_eq!(anomalies(&history), ["start-offset-regress"]);
    history.excuses.record().fault_windows.push(FaultWindow {
        machine: 0,
        kind: MachineFault::DeposedShareCoordinator,
        from: 150,
        until: 250,
    });
    assert!(anomalies(&history).is_empty());
}

#[test]
fn the_consumer_reports_what_no_leader_has_done() {
    let receive = |member: &str| {
        share(
            20,
            Outcome::Ok,
            ShareOp::Receive { member: member.into(), tp: tp(0), record: record(0, 1), delivery_count: 1 },
        )
    };
    let confirm =
        || share(100, Outcome::Ok, ShareOp::Confirm { member: "a".into(), tp: tp(0), offsets: vec![(0, Accept)] });
    assert_codes(&[
        (&[receive("b")], &["consumer-misreport"]),
        (&[receive("a"), acknowledge(30, "a", Accept, Outcome::Unknown), confirm()], &["consumer-misreport"]),
        (&[receive("a"), acknowledge(30, "a", Accept, Outcome::Ok), confirm()], &[]),
    ]);
}

#[test]
fn a_loss_excuses_only_the_offsets_that_the_group_had_reached() {
    let is_reported = |observed_until| {
        let loss = FsyncLoss { tp: tp(0), from: 0, recovered_end: 0, observed_until };
        let history = queue(&[acknowledge(20, "a", Accept, Outcome::Ok), acquire(100, "b", 1, 1)]);
        anomalies(&history.with(|it| it.losses.push(loss))).contains(&"lost-acknowledgement")
    };
    assert_eq!([9, 50].map(is_reported), [true, false]);
}

#[test]
fn retention_deletes_a_held_job_that_is_delivered_but_not_finished() {
    let is_reported = |operations: &[Operation]| {
        let holds = vec![(tp(0), Hold::parse(SHARE_GROUP, 0).unwrap())];
        let held_expirations = vec![HeldExpiration { tp: tp(0), machine: 0, start_offset: 1, at: 5000 }];
        anomalies(&History { holds, held_expirations, ..queue(operations) }).contains(&"held-record-deleted")
    };

    assert!(is_reported(&[]));
    assert!(is_reported(&[acknowledge(20, "a", Release, Outcome::Ok)]));
    assert!(!is_reported(&[acknowledge(20, "a", Accept, Outcome::Unknown)]));
    assert!(!is_reported(&[acquire(1100, "b", 2, 0)]));
}
