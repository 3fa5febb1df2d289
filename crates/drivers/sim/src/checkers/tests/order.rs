//! Tests of the ordering and visibility checkers.

use super::*;

#[test]
fn a_record_that_was_read_is_gone() {
    let read = vec![send(0, Outcome::Unknown, &[1], None), poll(10, 0, vec![record(0, 1)], 1)];
    let mut gone = history(read, vec![]);
    assert_eq!(anomalies(&gone), ["phantom"]);
    gone.final_logs[0].1.log_start_offset = 1;
    assert!(!anomalies(&gone).contains(&"phantom"));
}

#[test]
fn later_batch_has_lower_offset() {
    let overtaken = |process, at| {
        let later = Operation { process, ..send(at, Outcome::Ok, &[2], Some(0)) };
        let operations = vec![send(0, Outcome::Unknown, &[3], None), send(0, Outcome::Ok, &[1], Some(1)), later];
        anomalies(&history(operations, vec![record(0, 2), record(1, 1)]))
    };
    assert_eq!(overtaken(1, 5), ["nonmonotonic-send"]);
    assert_eq!(overtaken(1, 6), ["nonmonotonic-send", "realtime-inversion"]);
    assert_eq!(overtaken(2, 6), ["realtime-inversion"]);
    assert_eq!(overtaken(2, 5), [""; 0]);
}

#[test]
fn end_offset_excludes_acknowledged_record() {
    let check = |at, offset| {
        let end = op(at, Outcome::Ok, OpKind::EndOffset { tp: tp(0), offset: Some(offset) });
        anomalies(&history(vec![send(0, Outcome::Ok, &[1, 2], Some(0)), end], vec![record(0, 1), record(1, 2)]))
    };
    assert_eq!(check(6, 1), ["stale-end"]);
    assert_eq!(check(6, 2), [""; 0]);
    assert_eq!(check(5, 0), [""; 0]);
}

#[test]
fn only_an_acks_1_write_without_flushes_may_be_acknowledged_before_the_end_includes_it() {
    let is_stale = |acks, has_leader_only_acks| {
        let kind =
            OpKind::Send { tp: tp(0), values: vec![(1, 1001)], acks, is_exactly_once: true, base_offset: Some(0) };
        let end = op(6, Outcome::Ok, OpKind::EndOffset { tp: tp(0), offset: Some(0) });
        let history = history(vec![op(0, Outcome::Ok, kind), end], vec![record(0, 1)]);
        anomalies(&History { has_leader_only_acks, ..history }).contains(&"stale-end")
    };
    assert_eq!([is_stale(1, true), is_stale(1, false), is_stale(-1, true)], [false, true, true]);
}

#[test]
fn acknowledged_record_is_never_delivered() {
    let records = vec![record(0, 1), record(1, 2)];
    let read = |count: usize, is_drained| {
        let operations = vec![send(0, Outcome::Ok, &[1, 2], Some(0)), poll(10, 0, records[..count].to_vec(), 2)];
        anomalies(&History { is_drained, ..history(operations, records.clone()) })
    };
    assert_eq!(read(1, true), ["unseen"]);
    assert_eq!(read(2, true), [""; 0]);
    assert_eq!(read(1, false), [""; 0]);
}
