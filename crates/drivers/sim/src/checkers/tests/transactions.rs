//! Tests of the transaction checkers.

use ottla_client_core::TransactionProtocol::{self, Original, V2};
use ottla_protocol::messages::ApiKey;

use super::*;
use crate::history::{LateRequest, Marker, ProducerIdentity, Transaction, TransactionInput, TransactionalBatch};

const PRODUCER: ProducerIdentity = ProducerIdentity { id: 7, epoch: 1 };
const NONE: [&str; 0] = [];

/// Returns a transaction that lasts from `at` to `at + 9`. Unless it fails, it asks to commit at `at + 8`.
fn transaction(at: u64, outcome: Outcome, values: &[u64]) -> Operation {
    let transaction = Transaction {
        transactional_id: Arc::from("id"),
        protocol: V2,
        producer: Some(PRODUCER),
        values: values.to_vec(),
        input: None,
        commit_invoked: (outcome != Outcome::Fail).then_some(at + 8),
    };
    Operation { completed: at + 9, ..op(at, outcome, OpKind::Transaction(Box::new(transaction))) }
}

fn edit(mut op: Operation, edit: impl FnOnce(&mut Transaction)) -> Operation {
    let OpKind::Transaction(transaction) = &mut op.kind else { unreachable!() };
    edit(transaction);
    op
}

/// Makes a transaction consume the given values of [`log`], and commit the offset after the last one.
fn consuming(values: &[u64], op: Operation) -> Operation {
    let records: Vec<_> = values.iter().map(|id| (tp(0), offset_of(*id), *id)).collect();
    let offsets = records.last().map(|(tp, offset, _)| (tp.clone(), offset + 1)).into_iter().collect();
    edit(op, |it| it.input = Some(TransactionInput { group: Arc::from("g"), records, offsets }))
}

const fn offset_of(id: u64) -> i64 {
    (id.cast_signed() - 1) * 2
}

/// Returns a history whose log holds the values 1, 2, ... Each value is followed by a marker that commits or aborts it.
fn log(commits: &[bool], mut operations: Vec<Operation>) -> History {
    let ids = 1..=commits.len() as u64;
    operations.extend(ids.clone().map(|id| send(0, Outcome::Unknown, &[id], None)));
    let mut history = history(operations, ids.clone().map(|id| record(offset_of(id), id)).collect());
    let transactions = &mut history.final_logs[0].1.transactions;
    for (id, &is_commit) in ids.zip(commits) {
        let offset = offset_of(id);
        let marker = Some(Marker { offset: offset_of(id) + 1, is_commit });
        let offsets = offset..offset + 1;
        transactions.batches.push(TransactionalBatch { offsets, producer: PRODUCER, values: vec![id], marker });
        transactions.markers.push(offset + 1);
    }
    History { is_drained: true, ..history }
}

/// Returns a `read_committed` poll of values of [`log`].
fn read(at: u64, values: &[u64], last_stable_offset: i64, high_watermark: i64) -> Operation {
    let mut op = poll(at, 0, values.iter().map(|id| record(offset_of(*id), *id)).collect(), high_watermark);
    let OpKind::Poll { response: Some(response), .. } = &mut op.kind else { unreachable!() };
    response.is_read_committed = true;
    response.last_stable_offset = last_stable_offset;
    op
}

#[test]
fn aborted_value_is_read() {
    let check = |outcome, is_commit, poll| anomalies(&log(&[is_commit], vec![transaction(0, outcome, &[1]), poll]));
    assert_eq!(check(Outcome::Fail, false, read(20, &[1], 2, 2)), ["aborted-read"]);
    assert_eq!(check(Outcome::Unknown, false, read(20, &[1], 2, 2)), ["aborted-read"]);
    assert_eq!(check(Outcome::Fail, true, read(20, &[1], 2, 2)), ["aborted-read", "torn-transaction"]);
    assert_eq!(check(Outcome::Unknown, true, read(20, &[1], 2, 2)), NONE);
    assert_eq!(check(Outcome::Fail, false, poll(20, 0, vec![record(0, 1)], 2)), NONE);
}

#[test]
fn value_is_read_before_its_commit() {
    let check = |at| anomalies(&log(&[true], vec![transaction(0, Outcome::Ok, &[1]), read(at, &[1], 2, 2)]));
    assert_eq!(check(2), ["precommitted-read"]);
    assert_eq!(check(3), NONE);
}

#[test]
fn transaction_is_not_atomic() {
    let check = |outcome, commits| anomalies(&log(commits, vec![transaction(0, outcome, &[1, 2])]));
    for outcome in [Outcome::Ok, Outcome::Fail, Outcome::Unknown] {
        assert_eq!(check(outcome, &[true, false]), ["torn-transaction"], "{outcome:?}");
        assert_eq!(check(outcome, &[true]), ["torn-transaction"], "{outcome:?}");
        assert_eq!(check(outcome, &[true, true]).is_empty(), outcome != Outcome::Fail);
        assert_eq!(check(outcome, &[false]).is_empty(), outcome != Outcome::Ok);
    }
}

#[test]
fn only_the_original_protocol_may_be_torn_by_a_late_end_txn() {
    let check = |protocol: TransactionProtocol, late: &LateRequest| {
        let all = [transaction(10, Outcome::Ok, &[1, 2]), transaction(30, Outcome::Ok, &[3])];
        let history = log(&[false, true, true], all.map(|op| edit(op, |it| it.protocol = protocol)).to_vec());
        anomalies(&history.with(|it| it.late_requests.push(late.clone())))
    };
    let late = LateRequest { api: ApiKey::EndTxn, producer: PRODUCER, duplicate_of: Some(5), arrived: 15 };
    assert_eq!(check(Original, &late), NONE);
    assert_eq!(check(V2, &late), ["torn-transaction"]);
    for harmless in [
        LateRequest { api: ApiKey::Produce, ..late },
        LateRequest { producer: ProducerIdentity { epoch: 0, ..PRODUCER }, ..late },
        LateRequest { duplicate_of: None, ..late },
        LateRequest { duplicate_of: Some(12), ..late },
        LateRequest { arrived: 9, ..late },
        LateRequest { arrived: 31, ..late },
    ] {
        assert_eq!(check(Original, &harmless), ["torn-transaction"], "{harmless:?}");
    }
}

#[test]
fn read_committed_skips_only_aborted_values() {
    let check = |is_commit| anomalies(&log(&[true, is_commit, true], vec![read(20, &[1, 3], 6, 6)]));
    assert_eq!(check(true), ["poll-skip"]);
    assert_eq!(check(false), NONE);
}

#[test]
fn transactions_read_from_each_other() {
    let check = |second_reads| {
        let first = consuming(&[2], transaction(0, Outcome::Ok, &[1]));
        let second = consuming(second_reads, transaction(0, Outcome::Ok, &[2]));
        anomalies(&log(&[true, true], vec![first, second])).contains(&"circular-read")
    };
    assert!(check(&[1]) && !check(&[]));
}

#[test]
fn offsets_take_effect_with_their_transaction() {
    let check = |outcome, is_commit, at, offset| {
        let fetch = op(at, Outcome::Ok, OpKind::Committed { group: Arc::from("g"), tp: tp(0), offset: Some(offset) });
        anomalies(&log(&[true, is_commit], vec![consuming(&[1], transaction(10, outcome, &[2])), fetch]))
    };
    assert_eq!([check(Outcome::Ok, true, 30, 1), check(Outcome::Unknown, true, 30, 1)], [NONE; 2]);
    assert_eq!(check(Outcome::Fail, false, 30, -1), NONE);
    assert_eq!([check(Outcome::Ok, true, 30, -1), check(Outcome::Ok, true, 11, 1)], [["lost-commit"]; 2]);
    assert_eq!([check(Outcome::Fail, false, 30, 1), check(Outcome::Unknown, false, 30, 1)], [["lost-commit"]; 2]);
}

#[test]
fn fenced_producer_writes() {
    let check = |epoch, sent_at| {
        let producer = Some(ProducerIdentity { epoch, ..PRODUCER });
        let init = op(10, Outcome::Ok, OpKind::InitTransactions { transactional_id: Arc::from("id"), producer });
        let mut history = log(&[false], vec![init]);
        history.operations[1] = send(sent_at, Outcome::Unknown, &[1], None);
        anomalies(&history)
    };
    assert_eq!(check(2, 16), ["zombie-write"]);
    assert_eq!([check(2, 14), check(1, 16)], [NONE; 2]);
}

#[test]
fn aborted_value_does_not_replace_a_committed_one() {
    let check = |is_commit| {
        let mut history = log(&[true; 17], vec![poll(20, 0, vec![record(0, 1)], 2)]);
        let final_log = &mut history.final_logs[0].1;
        // Values 1 and 17 have the same key.
        final_log.transactions.batches[16].marker = Some(Marker { offset: 33, is_commit });
        final_log.is_compacted = true;
        final_log.records.remove(0);
        anomalies(&history)
    };
    assert_eq!(check(false), ["phantom", "compaction-loss"]);
    assert_eq!(check(true), NONE);
}

#[test]
fn input_is_copied_twice_or_never() {
    let check = |inputs: [&[u64]; 2], first_outcome| {
        let first = consuming(inputs[0], transaction(10, first_outcome, &[]));
        anomalies(&log(&[true, false, true], vec![first, consuming(inputs[1], transaction(30, Outcome::Ok, &[]))]))
    };
    assert_eq!([check([&[1], &[3]], Outcome::Ok), check([&[1], &[1, 3]], Outcome::Fail)], [NONE; 2]);
    assert_eq!([check([&[1], &[1, 3]], Outcome::Ok), check([&[1], &[3]], Outcome::Fail)], [["not-exactly-once"]; 2]);
}

#[test]
fn last_stable_offset_passes_an_open_transaction() {
    let check = |poll| anomalies(&log(&[true, true], vec![poll]));
    assert_eq!([check(read(20, &[1], 2, 3)), check(read(20, &[1, 2], 4, 4))], [NONE; 2]);
    assert_eq!([check(read(20, &[1], 3, 3)), check(read(20, &[1, 2], 2, 3))], [["unstable-offset"]; 2]);
}

#[test]
fn unstable_offset_allows_for_compaction_below_an_earlier_high_watermark() {
    let check = |is_compacted, earlier_at| {
        let long_poll = Operation { completed: 38, ..read(30, &[1], 3, 3) };
        let mut history = log(&[true, true], vec![read(earlier_at, &[1, 2], 4, 4), long_poll]);
        history.final_logs[0].1.is_compacted = is_compacted;
        anomalies(&history).contains(&"unstable-offset")
    };
    assert_eq!([check(true, 20), check(true, 32), check(true, 40), check(false, 20)], [false, false, true, true]);
}
