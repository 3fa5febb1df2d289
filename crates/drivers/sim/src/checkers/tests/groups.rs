//! Tests of the consumer group checkers.

use ottla_protocol::ids::{LogId, PartitionId};

use super::*;

fn group() -> Arc<str> {
    Arc::from("g")
}

fn by(process: u32, op: Operation) -> Operation {
    Operation { process, ..op }
}

fn own(from: u64, until: u64) -> Operation {
    Operation {
        completed: until,
        ..op(from, Outcome::Ok, OpKind::Own { group: group(), tp: tp(0), assigned_by: None })
    }
}

fn commit(at: u64, outcome: Outcome, offset: i64) -> Operation {
    op(at, outcome, OpKind::Commit { group: group(), tp: tp(0), offset })
}

fn committed(at: u64, offset: i64) -> Operation {
    op(at, Outcome::Ok, OpKind::Committed { group: group(), tp: tp(0), offset: Some(offset) })
}

/// Returns the anomaly names of the operations, on a log with three records sent by another process.
fn anomalies_of(operations: Vec<Operation>) -> Vec<&'static str> {
    let sent = by(9, send(0, Outcome::Unknown, &[1, 2, 3], None));
    anomalies(&history([vec![sent], operations].concat(), vec![record(0, 1), record(1, 2), record(2, 3)]))
}

#[test]
fn single_node_stops_coordinating_only_at_shutdown() {
    let join = op(50, Outcome::Unknown, OpKind::JoinOrHeartbeat { group: group(), member: "m".into(), epoch: None });
    for request in [join, commit(50, Outcome::Unknown, 0)] {
        let failed = Operation { error: Some("NOT_COORDINATOR"), ..request };
        let check = |kind, from| {
            let fault_windows = vec![FaultWindow { machine: 0, kind, from, until: 100 }];
            anomalies(&history(vec![failed.clone()], vec![]).with(|it| it.fault_windows = fault_windows))
        };
        assert_eq!(check(MachineFault::Down, failed.completed), [""; 0]);
        assert_eq!(check(MachineFault::Down, failed.completed + 1), ["wrong-response"]);
        assert_eq!(check(MachineFault::DiskStalled, 0), ["wrong-response"]);
    }
}

#[test]
fn record_is_skipped() {
    let first = || record(0, 1);
    let last = || record(2, 3);
    assert_eq!(anomalies_of(vec![poll(0, 0, vec![first(), last()], 3)]), ["poll-skip"]);
    assert_eq!(anomalies_of(vec![poll(0, 1, vec![last()], 3)]), ["poll-skip"]);
    assert_eq!(anomalies_of(vec![poll(0, 0, vec![first()], 3), poll(9, 2, vec![last()], 3)]), ["poll-skip"]);
    assert_eq!(anomalies_of(vec![poll(0, 0, vec![first(), record(1, 2)], 3), poll(9, 2, vec![last()], 3)]), [""; 0]);
    // The gap is allowed, because the partition was reassigned between the polls.
    let parts = vec![own(0, 6), poll(0, 0, vec![first()], 3), own(8, 20), poll(9, 2, vec![last()], 3)];
    assert_eq!(anomalies_of(parts), [""; 0]);
    // The gap is allowed, because the skipped offset is not in the final log.
    let sent = send(0, Outcome::Unknown, &[1, 2, 3], None);
    let gone = vec![sent, poll(0, 0, vec![first(), last()], 3)];
    assert_eq!(anomalies(&history(gone, vec![first(), last()])), [""; 0]);
}

#[test]
fn replicas_may_compact_independently() {
    // The first and last records have the same key.
    let older = record(0, 1);
    let other = record(1, 2);
    let newer = record(2, 17);
    let sent = send(0, Outcome::Unknown, &[1, 2, 17], None);
    let skips = |at: usize, is_replicated| {
        let all = vec![older.clone(), other.clone(), newer.clone()];
        let mut read = all.clone();
        read.remove(at);
        let mut history = history(vec![sent.clone(), poll(9, 0, read, 3)], all);
        history.final_logs[0].1.is_compacted = true;
        history.is_replicated = is_replicated;
        anomalies(&history)
    };
    assert_eq!(skips(0, true), [""; 0]);
    assert_eq!(skips(1, true), ["poll-skip"]);
    assert_eq!(skips(0, false), ["poll-skip"]);
}

#[test]
fn record_is_redelivered() {
    let first = || record(0, 1);
    assert_eq!(anomalies_of(vec![poll(0, 0, vec![first(), first()], 3)]), ["nonmonotonic-poll"]);
    let twice = |between| {
        let again = vec![poll(0, 0, vec![first()], 3), between, poll(19, 0, vec![first()], 3)];
        anomalies_of([vec![own(0, 30)], again].concat())
    };
    let rejected = |error| {
        let kind = OpKind::Poll { tp: tp(0), from: 7, response: None };
        Operation { error: Some(error), ..op(9, Outcome::Fail, kind) }
    };
    assert_eq!(twice(rejected("NOT_LEADER_OR_FOLLOWER")), ["nonmonotonic-poll"]);
    assert_eq!(twice(rejected("OFFSET_OUT_OF_RANGE")), [""; 0]);
    // A member may also reread an offset if it switched to another topic of the same name between the two polls.
    let fetched = |id, outcome| {
        let kind = OpKind::Committed { group: group(), tp: Tp { id: Some(id), ..tp(0) }, offset: None };
        twice(op(9, outcome, kind)).contains(&"nonmonotonic-poll")
    };
    assert!(!fetched(DELETED_TOPIC, Outcome::Ok));
    assert!(fetched(DELETED_TOPIC, Outcome::Fail) && fetched(TOPIC, Outcome::Ok));
    // A client outside a group may rewind.
    assert_eq!(anomalies_of(vec![poll(0, 0, vec![first()], 3), poll(9, 0, vec![first()], 3)]), [""; 0]);
}

#[test]
fn a_commit_is_lost() {
    let all = || poll(0, 0, vec![record(0, 1), record(1, 2), record(2, 3)], 3);
    let check = |commits: &[Operation], returned| {
        anomalies_of([vec![all()], commits.to_vec(), vec![committed(50, returned)]].concat())
    };
    let one = commit(10, Outcome::Ok, 1);
    let two = commit(20, Outcome::Ok, 2);
    assert_eq!(check(&[one.clone(), two.clone()], 2), [""; 0]);
    assert_eq!(check(&[one.clone(), two.clone()], 1), ["lost-commit"]);
    assert_eq!(check(&[one.clone(), two.clone()], -1), ["lost-commit"]);
    assert_eq!(check(&[], -1), [""; 0]);
    // Concurrent commits may be applied in either order.
    assert_eq!(check(&[one.clone(), commit(14, Outcome::Ok, 2)], 1), [""; 0]);
    // A commit with an unknown outcome may be applied at any later time; a rejected commit must not be applied.
    assert_eq!(check(&[commit(10, Outcome::Unknown, 1), two], 1), [""; 0]);
    assert_eq!(check(&[one, commit(20, Outcome::Fail, 2)], 2), ["lost-commit"]);
    // OffsetFetch may miss a commit only if the commit was still in flight when the OffsetFetch was sent.
    assert_eq!(check(&[commit(46, Outcome::Ok, 2)], -1), [""; 0]);
    assert_eq!(check(&[commit(44, Outcome::Ok, 2)], -1), ["lost-commit"]);
}

#[test]
fn a_commit_may_only_be_lowered_after_a_dropped_fsync() {
    let check = |returned| {
        let read = poll(0, 0, vec![record(0, 1), record(1, 2), record(2, 3)], 3);
        let sent = send(0, Outcome::Unknown, &[1, 2, 3], None);
        let operations = vec![sent, read, commit(20, Outcome::Ok, 2), committed(60, returned)];
        anomalies_with_loss(history(operations, vec![record(0, 1)]), 1)
    };

    assert_eq!(check(1), [""; 0]);
    assert_eq!([check(-1), check(3)], [["lost-commit"]; 2]);
}

/// Returns the anomaly names when `operation` is served by a machine that was deposed until time 40.
fn anomalies_when_deposed(operation: Operation, before: Vec<Operation>) -> Vec<&'static str> {
    let log = LogId { topic_id: tp(0).id.unwrap(), partition: PartitionId::new(0) };
    anomalies_with_faults(&[MachineFault::DeposedCoordinator, MachineFault::DeposedLeader(log)], operation, before)
}

fn anomalies_with_faults(faults: &[MachineFault], operation: Operation, before: Vec<Operation>) -> Vec<&'static str> {
    let operation = Operation { server: Some(Server { machine: 1, incarnation: 1 }), ..operation };
    let fault_windows = faults.iter().map(|&kind| FaultWindow { machine: 1, kind, from: 0, until: 40 }).collect();
    let sent = by(9, send(0, Outcome::Unknown, &[1, 2], None));
    let operations = [vec![sent], before, vec![operation]].concat();
    let history = History { is_replicated: true, ..history(operations, vec![record(0, 1), record(1, 2)]) };
    anomalies(&history.with(|it| it.fault_windows = fault_windows))
}

#[test]
fn node_that_is_not_deposed_must_not_return_stale_state() {
    let faults = [MachineFault::Isolated, MachineFault::DiskFull];
    let read = poll(0, 0, vec![record(0, 1), record(1, 2)], 2);
    let before = vec![read, commit(0, Outcome::Ok, 1), commit(10, Outcome::Ok, 2)];
    assert_eq!(anomalies_with_faults(&faults, committed(30, 1), before), ["lost-commit"]);
    let end = |at, offset| op(at, Outcome::Ok, OpKind::EndOffset { tp: tp(0), offset: Some(offset) });
    assert_eq!(anomalies_with_faults(&faults, end(30, 1), vec![end(0, 2)]), ["watermark-regress"]);
}

#[test]
fn deposed_node_may_return_stale_state() {
    let commits = vec![commit(0, Outcome::Ok, 1), commit(10, Outcome::Ok, 2)];
    let read = poll(0, 0, vec![record(0, 1), record(1, 2)], 2);
    let before = [vec![read], commits].concat();
    assert_eq!(anomalies_when_deposed(committed(30, 1), before.clone()), [""; 0]);
    assert_eq!(anomalies_when_deposed(committed(41, 1), before.clone()), ["lost-commit"]);
    assert_eq!(anomalies_when_deposed(committed(30, 7), before), ["lost-commit"], "offset 7 was never committed");
    let heartbeat = |at, epoch| {
        op(at, Outcome::Ok, OpKind::JoinOrHeartbeat { group: group(), member: Arc::from("m"), epoch: Some(epoch) })
    };
    assert_eq!(anomalies_when_deposed(heartbeat(30, 2), vec![heartbeat(0, 3)]), [""; 0]);
    assert_eq!(anomalies_when_deposed(heartbeat(41, 2), vec![heartbeat(0, 3)]), ["epoch-regress"]);
    let end = |at, offset| op(at, Outcome::Ok, OpKind::EndOffset { tp: tp(0), offset: Some(offset) });
    assert_eq!(anomalies_when_deposed(end(30, 1), vec![end(0, 2)]), [""; 0]);
    assert_eq!(anomalies_when_deposed(end(41, 1), vec![end(0, 2)]), ["watermark-regress"]);
    let owned = |from, to| anomalies_when_deposed(own(from, to), vec![by(3, own(from - 1, to - 1))]);
    assert_eq!(owned(30, 50), [""; 0]);
    assert_eq!(owned(45, 50), ["double-owner"]);
    let assigned_by = Some(Server { machine: 1, incarnation: 1 });
    let assigned = |from| {
        let assigned = Operation { kind: OpKind::Own { group: group(), tp: tp(0), assigned_by }, ..own(from, 50) };
        anomalies_when_deposed(heartbeat(0, 1), vec![assigned, by(3, own(from - 1, 49))])
    };
    assert_eq!(assigned(30), [""; 0]);
    assert_eq!(assigned(45), ["double-owner"]);
}

#[test]
fn group_commits_past_undelivered_record() {
    let delivered = |process, records| by(process, poll(0, 0, records, 3));
    let first = || vec![record(0, 1)];
    let second = || vec![record(0, 1), record(1, 2)];
    assert_eq!(anomalies_of(vec![delivered(1, first()), commit(10, Outcome::Ok, 2)]), ["delivery-skip"]);
    assert_eq!(anomalies_of(vec![delivered(1, second()), commit(10, Outcome::Ok, 2)]), [""; 0]);
    assert_eq!(anomalies_of(vec![delivered(1, first()), commit(10, Outcome::Fail, 2)]), [""; 0]);
    // Delivery to another process counts only if it is a member of the group.
    let others = vec![delivered(1, first()), delivered(2, second()), commit(10, Outcome::Ok, 2)];
    assert_eq!(anomalies_of(others.clone()), ["delivery-skip"]);
    assert_eq!(anomalies_of([others, vec![by(2, own(0, 9))]].concat()), [""; 0]);
}

#[test]
fn two_members_own_one_partition() {
    let owned = |from, process| anomalies_of(vec![by(1, own(10, 20)), by(process, own(from, 30))]);
    assert_eq!(owned(19, 2), ["double-owner"]);
    assert_eq!(owned(20, 2), [""; 0]);
    assert_eq!(owned(19, 1), [""; 0]);
    assert_eq!(anomalies_of(vec![by(1, own(10, 20)), by(2, own(15, 15))]), [""; 0]);
    // The first and third periods overlap, although a short period starts between them.
    assert_eq!(anomalies_of(vec![by(1, own(10, 50)), by(1, own(12, 13)), by(2, own(40, 60))]), ["double-owner"]);
}

#[test]
fn epoch_decreases() {
    let heartbeat = |at, epoch| {
        op(at, Outcome::Ok, OpKind::JoinOrHeartbeat { group: group(), member: Arc::from("m"), epoch: Some(epoch) })
    };
    let describe = |at, epoch, member| {
        let members = vec![(Arc::from("m"), member)];
        op(at, Outcome::Ok, OpKind::DescribeGroup { group: group(), epoch: Some(epoch), members })
    };
    assert_eq!(anomalies_of(vec![heartbeat(0, 3), heartbeat(10, 2)]), ["epoch-regress"]);
    assert_eq!(anomalies_of(vec![heartbeat(0, 3), heartbeat(10, 3)]), [""; 0]);
    // The requests were concurrent, so the lower epoch is not a regression.
    assert_eq!(anomalies_of(vec![heartbeat(0, 3), heartbeat(4, 2)]), [""; 0]);
    assert_eq!(anomalies_of(vec![heartbeat(0, 3), describe(10, 4, 2)]), ["epoch-regress"]);
    assert_eq!(anomalies_of(vec![describe(0, 4, 3), describe(10, 3, 3)]), ["epoch-regress"]);
    // Epoch -2 is not a regression: it means that a static member has left temporarily.
    assert_eq!(anomalies_of(vec![describe(0, 4, 3), describe(10, 4, -2)]), [""; 0]);
}

#[test]
fn a_new_partition_has_no_offset() {
    let fetch = |offset| op(100, Outcome::Ok, OpKind::Committed { group: group(), tp: tp(1), offset: Some(offset) });
    let check = |commit, offset| {
        let operations = vec![by(9, send(0, Outcome::Unknown, &[1], None)), commit, fetch(offset)];
        let added_partitions = vec![(LogId { topic_id: TOPIC, partition: PartitionId::new(1) }, 50)];
        anomalies(&History { added_partitions, ..history(operations, vec![record(0, 1)]) })
    };

    assert_eq!(check(commit(10, Outcome::Ok, 0), -1), ["new-partition-skipped"]);
    assert_eq!(check(commit(10, Outcome::Ok, 0), 0), [""; 0]);
    assert_eq!(check(commit(10, Outcome::Unknown, 0), -1), [""; 0]);
    assert_eq!(check(commit(60, Outcome::Ok, 0), -1), [""; 0]);
}

#[test]
fn a_loss_lowers_a_commit_only_as_far_as_the_lost_records() {
    let is_lost = |returned| {
        let history = history(vec![commit(10, Outcome::Ok, 3), committed(100, returned)], vec![]);
        anomalies_with_loss(history, 2).contains(&"lost-commit")
    };
    assert_eq!([0, 1, 2, 3].map(is_lost), [true, true, false, false]);
}
