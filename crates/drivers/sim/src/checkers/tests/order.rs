//! Tests of the ordering and visibility checkers. Test names start with the code of the anomaly, as listed in
//! `CHECKERS`.

use super::*;

#[test]
fn a6_a_record_that_was_read_is_gone() {
    let read = vec![send(0, Outcome::Unknown, &[1], None), poll(10, 0, vec![record(0, 1)], 1)];
    let mut gone = history(read, vec![]);
    assert_eq!(codes(&gone), ["A6"]);
    gone.final_logs[0].1.log_start_offset = 1;
    assert!(!codes(&gone).contains(&"A6"));
}

#[test]
fn a11_a13_later_batch_has_lower_offset() {
    let overtaken = |process, at| {
        let later = Operation { process, ..send(at, Outcome::Ok, &[2], Some(0)) };
        let operations = vec![send(0, Outcome::Unknown, &[3], None), send(0, Outcome::Ok, &[1], Some(1)), later];
        codes(&history(operations, vec![record(0, 2), record(1, 1)]))
    };
    assert_eq!(overtaken(1, 5), ["A11"]);
    assert_eq!(overtaken(1, 6), ["A11", "A13"]);
    assert_eq!(overtaken(2, 6), ["A13"]);
    assert_eq!(overtaken(2, 5), [""; 0]);
}

#[test]
fn a14_end_offset_excludes_acknowledged_record() {
    let check = |at, offset| {
        let end = op(at, Outcome::Ok, OpKind::EndOffset { tp: tp(0), offset: Some(offset) });
        codes(&history(vec![send(0, Outcome::Ok, &[1, 2], Some(0)), end], vec![record(0, 1), record(1, 2)]))
    };
    assert_eq!(check(6, 1), ["A14"]);
    assert_eq!(check(6, 2), [""; 0]);
    assert_eq!(check(5, 0), [""; 0]);
}

#[test]
fn a30_acknowledged_record_is_never_delivered() {
    let records = vec![record(0, 1), record(1, 2)];
    let read = |count: usize, is_drained| {
        let operations = vec![send(0, Outcome::Ok, &[1, 2], Some(0)), poll(10, 0, records[..count].to_vec(), 2)];
        codes(&History { is_drained, ..history(operations, records.clone()) })
    };
    assert_eq!(read(1, true), ["A30"]);
    assert_eq!(read(2, true), [""; 0]);
    assert_eq!(read(1, false), [""; 0]);
}
