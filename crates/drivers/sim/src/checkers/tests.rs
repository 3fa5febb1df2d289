//! Tests each checker on a history that has its anomaly, and on a similar history that does not.

mod groups;
mod order;
mod share;
mod transactions;

use std::sync::Arc;

use ottla_protocol::ids::{LogId, PartitionId, TopicId, Uuid};

use crate::history::{
    Circumstances, Excuse, Expiration, FaultWindow, FinalLog, FsyncLoss, History, MachineFault, OpKind, Operation,
    Outcome, PollResponse, ReadRecord, Retention, Server, Tally, TopicIncarnation, Tp, Value,
};

const TOPIC: TopicId = Uuid::from_u128(1);
/// The id of an earlier topic with the same name.
const DELETED_TOPIC: TopicId = Uuid::from_u128(2);

fn tp(partition: i32) -> Tp {
    Tp { topic: Arc::from("t"), partition, id: Some(TOPIC) }
}

fn op(at: u64, outcome: Outcome, kind: OpKind) -> Operation {
    Operation { process: 1, invoked: at, completed: at + 5, outcome, error: None, server: None, kind }
}

fn send(at: u64, outcome: Outcome, ids: &[u64], base: Option<i64>) -> Operation {
    let values = ids.iter().map(|id| (*id, 1000 + i64::try_from(*id).unwrap())).collect();
    op(at, outcome, OpKind::Send { tp: tp(0), values, acks: -1, is_exactly_once: true, base_offset: base })
}

fn record(offset: i64, id: u64) -> ReadRecord {
    let timestamp = 1000 + i64::try_from(id).unwrap();
    ReadRecord { offset, timestamp, value: Ok(Value { id, topic: Arc::from("t"), partition: 0 }) }
}

fn poll(at: u64, from: i64, records: Vec<ReadRecord>, high_watermark: i64) -> Operation {
    let response = PollResponse {
        records,
        high_watermark,
        last_stable_offset: high_watermark,
        log_start_offset: 0,
        is_read_committed: false,
    };
    op(at, Outcome::Ok, OpKind::Poll { tp: tp(0), from, response: Some(response) })
}

fn history(operations: Vec<Operation>, records: Vec<ReadRecord>) -> History {
    let end = records.last().map_or(0, |r| r.offset + 1);
    let final_log = FinalLog { log_end_offset: end, records, now: 1_000_000, ..FinalLog::default() };
    History { operations, final_logs: vec![(tp(0), final_log)], ..History::default() }
}

impl History {
    /// Returns this history under other circumstances.
    pub(crate) fn with(mut self, change: impl FnOnce(&mut Circumstances)) -> Self {
        change(self.excuses.record());
        self
    }
}

fn anomalies(history: &History) -> Vec<&'static str> {
    let mut anomalies: Vec<_> = super::check(history).iter().map(|a| a.name).collect();
    anomalies.dedup();
    anomalies
}

#[test]
fn an_excused_error_is_counted() {
    let lookup = |at| op(at, Outcome::Fail, OpKind::EndOffset { tp: tp(0), offset: None });
    let operations = vec![lookup(0), Operation { error: Some("KAFKA_STORAGE_ERROR"), ..lookup(10) }];
    let window = FaultWindow { machine: 0, kind: MachineFault::DiskFailed, from: 0, until: 100 };
    let history = history(operations, vec![]).with(|it| it.fault_windows.push(window));

    assert_eq!(anomalies(&history), [""; 0]);
    let used = (Excuse::StorageFault, Tally { examined: 2, exempted: 1 });
    assert_eq!(history.excuses.exemptions().used(), [("wrong-response", vec![used])]);
}

#[test]
fn a_clean_history_has_no_anomaly() {
    let records = vec![record(0, 1), record(1, 2), record(2, 3)];
    let clean = history(
        vec![
            send(0, Outcome::Ok, &[1, 2], Some(0)),
            send(10, Outcome::Unknown, &[3], None),
            send(20, Outcome::Unknown, &[4], None),
            send(25, Outcome::Fail, &[5], None),
            poll(30, 0, records.clone(), 3),
        ],
        records,
    );
    assert_eq!(super::check(&clean), []);
}

#[test]
fn two_values_at_one_offset() {
    let two = history(
        vec![
            poll(0, 0, vec![record(0, 1)], 1),
            send(0, Outcome::Unknown, &[1], None),
            send(0, Outcome::Unknown, &[2], None),
        ],
        vec![record(0, 2)],
    );
    assert_eq!(anomalies(&two), ["inconsistent-offset"]);
    let acked = history(
        vec![send(0, Outcome::Unknown, &[1], None), send(0, Outcome::Ok, &[2], Some(0))],
        vec![record(0, 1), record(1, 2)],
    );
    assert_eq!(anomalies(&acked), ["inconsistent-offset", "offset-mismatch"]);
}

#[test]
fn one_value_at_two_offsets() {
    let mut twice = history(vec![send(0, Outcome::Unknown, &[1], None)], vec![record(0, 1), record(1, 1)]);
    assert_eq!(anomalies(&twice), ["duplicate"]);
    let log = LogId { topic_id: TOPIC, partition: PartitionId::new(0) };
    let after_reset = |at| anomalies(&twice.clone().with(|it| it.resets.push((log, at))));
    assert_eq!(
        [0, 1, 2].map(|at| after_reset(at).len()),
        [1, 0, 1],
        "only a reset between the two copies excuses them"
    );
    let OpKind::Send { is_exactly_once, .. } = &mut twice.operations[0].kind else { unreachable!() };
    *is_exactly_once = false;
    assert_eq!(anomalies(&twice), [""; 0]);
}

#[test]
fn acknowledged_value_is_lost() {
    let others = [send(0, Outcome::Unknown, &[9], None), send(0, Outcome::Unknown, &[8], None)];
    let read = vec![record(0, 9), record(2, 8)];
    let mut ops = others.to_vec();
    ops.push(send(0, Outcome::Ok, &[1], Some(1)));
    ops.push(poll(9, 0, read.clone(), 3));
    assert_eq!(anomalies(&history(ops.clone(), read.clone())), ["lost-write"]);
    ops.pop();
    assert_eq!(anomalies(&history(ops.clone(), read.clone())), ["lost-tail"]);
    let OpKind::Send { acks, .. } = &mut ops[2].kind else { unreachable!() };
    *acks = 0;
    assert_eq!(anomalies(&history(ops, read)), [""; 0]);
}

#[test]
fn latest_record_of_key_is_lost() {
    // Both values map to the same key.
    let older = 1;
    let newer = 17;
    let ops = vec![
        send(0, Outcome::Ok, &[older], Some(0)),
        send(0, Outcome::Ok, &[newer], Some(1)),
        send(0, Outcome::Unknown, &[33, 34], None),
    ];
    let compacted = |left| {
        let mut history = history(ops.clone(), left);
        history.final_logs[0].1.is_compacted = true;
        history
    };
    assert_eq!(anomalies(&compacted(vec![record(0, older)])), ["compaction-loss"]);
    assert_eq!(anomalies(&compacted(vec![record(1, newer)])), [""; 0]);
    assert_eq!(anomalies(&compacted(vec![record(2, 33)])), [""; 0]);
    assert_eq!(anomalies(&compacted(vec![record(2, 34)])), ["compaction-loss"]);
}

#[test]
fn offset_differs_from_acknowledged_offset() {
    let moved = history(vec![send(0, Outcome::Ok, &[1], Some(0))], vec![record(1, 1)]);
    assert_eq!(anomalies(&moved), ["offset-mismatch"]);
    let nonsense = history(vec![send(0, Outcome::Ok, &[1], Some(-1))], vec![record(0, 1)]);
    assert_eq!(anomalies(&nonsense), ["offset-mismatch"]);
}

#[test]
fn record_differs_from_sent_record() {
    let sent = vec![send(0, Outcome::Unknown, &[1], None)];
    let broken = ReadRecord { value: Err("the checksum does not match".into()), ..record(0, 1) };
    assert_eq!(anomalies(&history(sent.clone(), vec![broken])), ["corrupted-record"]);
    assert_eq!(anomalies(&history(sent.clone(), vec![record(0, 7)])), ["corrupted-record"]);
    let late = ReadRecord { timestamp: 5, ..record(0, 1) };
    assert_eq!(anomalies(&history(sent.clone(), vec![late])), ["corrupted-record"]);
    let elsewhere = ReadRecord { value: Ok(Value { id: 1, topic: Arc::from("t"), partition: 3 }), ..record(0, 1) };
    assert_eq!(anomalies(&history(sent, vec![elsewhere])), ["corrupted-record"]);
}

#[test]
fn high_watermark_decreases() {
    let sent = send(0, Outcome::Unknown, &[1, 2, 3, 4, 5], None);
    let mut falls = history(vec![sent, poll(0, 0, vec![], 5), poll(9, 0, vec![], 4)], vec![]);
    assert_eq!(anomalies(&falls), ["watermark-regress"]);
    falls.operations[2].process = 2;
    assert_eq!(anomalies(&falls), [""; 0]);
}

#[test]
fn replica_reports_lower_offset_than_before() {
    let sent = send(0, Outcome::Unknown, &[1, 2, 3, 4, 5], None);
    let by = |incarnation, op| Operation { server: Some(Server { machine: 1, incarnation }), ..op };
    let falls = |first, then| anomalies(&history(vec![sent.clone(), first, then], vec![]));
    let read = |at, incarnation, high_watermark| by(incarnation, poll(at, 0, vec![], high_watermark));
    assert_eq!(falls(read(0, 1, 5), read(9, 1, 4)), ["watermark-regress"]);
    assert_eq!(falls(read(0, 1, 5), read(9, 2, 4)), [""; 0]);
    let log = LogId { topic_id: TOPIC, partition: PartitionId::new(0) };
    for (machine, at, expected) in [(1, 5, &[][..]), (0, 5, &["watermark-regress"]), (1, 50, &["watermark-regress"])] {
        let reads = history(vec![sent.clone(), read(0, 1, 5), read(9, 1, 4)], vec![]);
        assert_eq!(anomalies(&reads.with(|it| it.deleted_replicas.push((machine, log, at)))), expected);
    }
    let end = |at, incarnation, offset| {
        by(incarnation, op(at, Outcome::Ok, OpKind::EndOffset { tp: tp(0), offset: Some(offset) }))
    };
    assert_eq!(falls(end(0, 1, 5), end(9, 2, 4)), ["watermark-regress"]);
}

#[test]
fn deleted_record_is_served_again() {
    let sent = send(0, Outcome::Unknown, &[1], None);
    let delete = |at| op(at, Outcome::Ok, OpKind::DeleteRecords { tp: tp(0), before: 1, low_watermark: Some(1) });
    let read = poll(20, 0, vec![record(0, 1)], 1);
    assert_eq!(anomalies(&history(vec![sent.clone(), delete(10), read.clone()], vec![record(0, 1)])), ["resurrected"]);
    assert_eq!(anomalies(&history(vec![sent, read, delete(18)], vec![record(0, 1)])), [""; 0]);
}

/// Returns two incarnations of a topic. The creation of the first is confirmed at time 10, and its deletion is
/// requested at 50 and confirmed at 60. The creation of the second is requested at 70 and confirmed at 80.
fn recreated_topic() -> Vec<TopicIncarnation> {
    let incarnation = |id, create_requested_at, delete_requested_at, delete_confirmed_at| {
        let create_confirmed_at = create_requested_at + 10;
        TopicIncarnation {
            topic: Arc::from("t"),
            id,
            create_requested_at,
            create_confirmed_at,
            delete_requested_at,
            delete_confirmed_at,
        }
    };
    vec![incarnation(DELETED_TOPIC, 0, Some(50), Some(60)), incarnation(TOPIC, 70, None, None)]
}

/// Returns the operation with its topic id replaced.
fn on(id: Option<TopicId>, mut op: Operation) -> Operation {
    if let OpKind::Send { tp, .. } | OpKind::Poll { tp, .. } | OpKind::EndOffset { tp, .. } = &mut op.kind {
        tp.id = id;
    }
    op
}

fn anomalies_with_recreated_topic(operations: Vec<Operation>, records: Vec<ReadRecord>) -> Vec<&'static str> {
    let mut history = History { incarnations: recreated_topic(), ..history(operations, records) };
    history.resolve_topic_ids();
    anomalies(&history)
}

#[test]
fn records_polled_while_the_topic_id_is_ambiguous_do_not_count_as_skipped() {
    let records = vec![record(0, 1), record(1, 2), record(2, 3)];
    let reports_skip = |between: Vec<ReadRecord>| {
        // The second poll may reach either the deleted or the re-created topic, so it is attributed to neither.
        let mut incarnations = recreated_topic();
        incarnations[0].delete_confirmed_at = Some(150);
        let operations = vec![
            poll(100, 0, records[..1].to_vec(), 3),
            on(None, poll(120, 1, between, 3)),
            poll(160, 2, records[2..].to_vec(), 3),
        ];
        let mut history = History { incarnations, ..history(operations, records.clone()) };
        history.resolve_topic_ids();
        anomalies(&history).contains(&"poll-skip")
    };
    assert!(!reports_skip(records[1..2].to_vec()));
    assert!(reports_skip(Vec::new()));
}

#[test]
fn a_starting_broker_excuses_an_unknown_topic_only_while_it_serves_without_it() {
    for (at, expected) in [(100, &["wrong-response"][..]), (210, &[]), (300, &["wrong-response"])] {
        let describe = op(at, Outcome::Ok, OpKind::DescribeTopic { topic: Arc::from("t"), id: None });
        let mut history = History { incarnations: recreated_topic(), ..history(vec![describe], vec![]) };
        history.excuses.record().late_topics.insert((TOPIC, 1), 200..250);
        assert_eq!(anomalies(&history), expected);
    }
}

#[test]
fn a_deleted_topic_is_found() {
    let describe = |at, id| op(at, Outcome::Ok, OpKind::DescribeTopic { topic: Arc::from("t"), id: Some(id) });
    assert_eq!(anomalies_with_recreated_topic(vec![describe(61, DELETED_TOPIC)], vec![]), ["resurrected"]);
    assert_eq!(anomalies_with_recreated_topic(vec![describe(60, DELETED_TOPIC), describe(71, TOPIC)], vec![]), [""; 0]);
    assert_eq!(
        anomalies_with_recreated_topic(vec![on(Some(DELETED_TOPIC), poll(61, 0, vec![], 0))], vec![]),
        ["resurrected"]
    );
    // A request by topic name succeeds at a time when no topic has that name.
    assert_eq!(anomalies_with_recreated_topic(vec![on(None, poll(61, 0, vec![], 0))], vec![]), ["resurrected"]);
    assert_eq!(anomalies_with_recreated_topic(vec![on(None, poll(66, 0, vec![], 0))], vec![]), [""; 0]);
    let mut unproven = on(Some(DELETED_TOPIC), send(61, Outcome::Ok, &[1], None));
    let OpKind::Send { acks, .. } = &mut unproven.kind else { unreachable!() };
    *acks = 0;
    assert_eq!(anomalies_with_recreated_topic(vec![unproven], vec![]), [""; 0]);
}

#[test]
fn a_record_outlives_its_topic() {
    let inherited = |sent| anomalies_with_recreated_topic(vec![sent], vec![record(0, 1)]);
    let to_deleted = on(Some(DELETED_TOPIC), send(20, Outcome::Unknown, &[1], None));
    assert_eq!(inherited(to_deleted), ["resurrected"]);
    assert_eq!(inherited(on(None, send(20, Outcome::Ok, &[1], Some(0)))), ["resurrected"]);
    // A send with an unknown outcome may have reached the re-created topic.
    assert_eq!(inherited(on(None, send(20, Outcome::Unknown, &[1], None))), [""; 0]);
    assert_eq!(inherited(send(80, Outcome::Ok, &[1], Some(0))), [""; 0]);
}

#[test]
fn existing_topic_is_reported_unknown() {
    let absent = |at| op(at, Outcome::Ok, OpKind::DescribeTopic { topic: Arc::from("t"), id: None });
    for (at, expected) in [
        (9, &[][..]),
        (11, &["wrong-response"]),
        (44, &["wrong-response"]),
        (46, &[]),
        (76, &[]),
        (81, &["wrong-response"]),
    ] {
        assert_eq!(anomalies_with_recreated_topic(vec![absent(at)], vec![]), expected, "at {at}");
    }
    let rejected = |id, error| {
        let kind = OpKind::Poll { tp: Tp { id, ..tp(0) }, from: 0, response: None };
        let op = Operation { error: Some(error), ..op(81, Outcome::Fail, kind) };
        anomalies_with_recreated_topic(vec![op], vec![])
    };
    assert_eq!(rejected(Some(TOPIC), "UNKNOWN_TOPIC_ID"), ["wrong-response"]);
    assert_eq!(rejected(None, "UNKNOWN_TOPIC_OR_PARTITION"), ["wrong-response"]);
    assert_eq!(rejected(Some(DELETED_TOPIC), "UNKNOWN_TOPIC_ID"), [""; 0]);
    assert_eq!(rejected(Some(TOPIC), "NOT_LEADER_OR_FOLLOWER"), [""; 0]);
}

#[test]
fn storage_error_without_disk_fault() {
    let check = |at, kind| {
        let op = Operation { error: Some("KAFKA_STORAGE_ERROR"), ..op(at, Outcome::Unknown, kind) };
        move |kind| {
            let window = FaultWindow { machine: 0, kind, from: 100, until: 200 };
            let history = History { incarnations: recreated_topic(), ..history(vec![op.clone()], vec![]) };
            anomalies(&history.with(|it| it.fault_windows.push(window)))
        }
    };
    let delete = || OpKind::DeleteRecords { tp: tp(0), before: 1, low_watermark: None };
    for (at, expected) in [(94, &["wrong-response"][..]), (95, &[]), (200, &[]), (201, &["wrong-response"])] {
        assert_eq!(check(at, delete())(MachineFault::DiskFull), expected, "at {at}");
        assert_eq!(check(at, delete())(MachineFault::DiskFailed), expected, "at {at}");
    }
    // A full disk still serves reads.
    let read = || OpKind::EndOffset { tp: tp(0), offset: None };
    assert_eq!(check(150, read())(MachineFault::DiskFailed), [""; 0]);
    assert_eq!(check(150, read())(MachineFault::DiskFull), ["wrong-response"]);
}

#[test]
fn offline_replica_requires_data_loss_in_its_partition() {
    let kind = OpKind::EndOffset { tp: tp(0), offset: None };
    let op = Operation { error: Some("KAFKA_STORAGE_ERROR"), ..op(50, Outcome::Fail, kind) };
    let check = |is_replicated, partition, observed_until| {
        let losses = vec![FsyncLoss { tp: tp(partition), from: 0, recovered_end: 0, observed_until }];
        anomalies(&History { is_replicated, ..history(vec![op.clone()], vec![]) }.with(|it| it.losses = losses))
    };
    assert_eq!(check(true, 0, 40), [""; 0]);
    assert_eq!([check(false, 0, 40), check(true, 1, 40), check(true, 0, 90)], [["wrong-response"]; 3]);
}

#[test]
fn replication_error_without_cause() {
    let check = |kind: OpKind, error, (is_replicated, from)| {
        let op = Operation { error: Some(error), ..op(50, Outcome::Unknown, kind) };
        let fault_windows = vec![FaultWindow { machine: 1, kind: MachineFault::Down, from, until: 100 }];
        anomalies(&History { is_replicated, ..history(vec![op], vec![]) }.with(|it| it.fault_windows = fault_windows))
    };
    let delete = || OpKind::DeleteRecords { tp: tp(0), before: 1, low_watermark: None };
    assert_eq!(check(delete(), "REQUEST_TIMED_OUT", (true, 40)), [""; 0]);
    assert_eq!(check(delete(), "REQUEST_TIMED_OUT", (true, 56)), ["wrong-response"]);
    assert_eq!(check(delete(), "REQUEST_TIMED_OUT", (false, 40)), ["wrong-response"]);

    let write = |acks| OpKind::Send { tp: tp(0), values: vec![(1, 1)], acks, is_exactly_once: true, base_offset: None };
    assert_eq!(check(write(1), "NOT_ENOUGH_REPLICAS", (true, 40)), [""; 0]);
    assert_eq!(check(write(1), "NOT_ENOUGH_REPLICAS", (true, 56)), ["wrong-response"]);
    assert_eq!(check(write(0), "NOT_ENOUGH_REPLICAS", (true, 40)), ["wrong-response"]);

    let end = || OpKind::EndOffset { tp: tp(0), offset: None };
    assert_eq!(check(end(), "OFFSET_NOT_AVAILABLE", (true, 40)), [""; 0]);
    assert_eq!(check(end(), "OFFSET_NOT_AVAILABLE", (false, 40)), ["wrong-response"]);
}

#[test]
fn unexpected_error_code() {
    let check =
        |kind, error| anomalies(&history(vec![Operation { error: Some(error), ..op(5, Outcome::Fail, kind) }], vec![]));
    let read = || OpKind::Poll { tp: tp(0), from: 0, response: None };
    let sent = || send(0, Outcome::Fail, &[1], None).kind;
    assert_eq!(check(read(), "OFFSET_OUT_OF_RANGE"), [""; 0]);
    assert_eq!(check(sent(), "OFFSET_OUT_OF_RANGE"), ["wrong-response"]);
    assert_eq!(check(sent(), "OUT_OF_ORDER_SEQUENCE_NUMBER"), [""; 0]);
    assert_eq!(check(read(), "UNKNOWN_SERVER_ERROR"), ["wrong-response"]);
    assert_eq!(check(sent(), "NOT_LEADER_OR_FOLLOWER"), [""; 0]);
}

#[test]
fn more_offsets_than_records() {
    let sent = |at, id| on(id, send(at, Outcome::Unknown, &[1, 2], None));
    let ended = |sends: Vec<Operation>| {
        let end = op(90, Outcome::Ok, OpKind::EndOffset { tp: tp(0), offset: Some(2) });
        anomalies_with_recreated_topic([sends, vec![end]].concat(), vec![])
    };
    assert_eq!(ended(vec![sent(85, Some(TOPIC))]), [""; 0]);
    assert_eq!(ended(vec![sent(85, None)]), [""; 0]);
    assert_eq!(ended(vec![sent(20, Some(DELETED_TOPIC))]), ["inherited-offsets"]);
    // A record that was sent after the end offset was returned cannot account for that offset.
    assert_eq!(ended(vec![sent(96, Some(TOPIC))]), ["inherited-offsets"]);
}

#[test]
fn inherited_offsets_counts_a_retry_only_if_a_replica_was_emptied_since_the_first_attempt() {
    let sends = vec![send(0, Outcome::Ok, &[1], Some(0)), send(10, Outcome::Ok, &[2], Some(2))];
    let log = LogId { topic_id: TOPIC, partition: PartitionId::new(0) };
    let is_reported = |at| {
        anomalies(&history(sends.clone(), vec![]).with(|it| it.resets.push((log, at)))).contains(&"inherited-offsets")
    };
    assert_eq!([1, 2, 3].map(is_reported), [true, false, true]);
}

#[test]
fn retention_deletes_too_much() {
    let mut gone = history(vec![send(0, Outcome::Ok, &[1, 2], Some(0))], vec![record(1, 2)]);
    gone.final_logs[0].1.log_start_offset = 1;
    gone.final_logs[0].1.retention_ms = Some(10_000_000);
    assert_eq!(anomalies(&gone), ["retention-overreach"]);
    gone.final_logs[0].1.retention_ms = Some(1000);
    assert_eq!(anomalies(&gone), [""; 0]);
    gone.final_logs[0].1.retention_ms = None;
    gone.final_logs[0].1.size_bytes = 100;
    gone.final_logs[0].1.retention_bytes = Some(100);
    assert_eq!(anomalies(&gone), [""; 0]);
    gone.final_logs[0].1.retention_bytes = Some(101);
    assert_eq!(anomalies(&gone), ["retention-overreach"]);
    gone.excuses.record().retentions.push(Retention { tp: tp(0), end_offset: 0, uncommitted: 1 });
    assert_eq!(anomalies(&gone), [""; 0], "the log exceeded the limit before it was truncated");
}

#[test]
fn wrong_offset_for_timestamp() {
    let sent = send(0, Outcome::Ok, &[1, 2, 3], Some(0));
    let records = vec![record(0, 1), record(1, 2), record(2, 3)];
    let lookup =
        |timestamp, found| op(9, Outcome::Ok, OpKind::OffsetForTime { tp: tp(0), timestamp, found: Some(found) });
    let with = |lookup| anomalies(&history(vec![sent.clone(), lookup], records.clone()));
    assert_eq!(with(lookup(1002, (1, 1002))), [""; 0]);
    assert_eq!(with(lookup(1002, (2, 1003))), ["timestamp-lookup"]);
    assert_eq!(with(lookup(1002, (0, 1001))), ["timestamp-lookup"]);
    assert_eq!(with(lookup(1002, (1, 1005))), ["timestamp-lookup"]);
    assert_eq!(with(lookup(5000, (-1, -1))), [""; 0]);

    for (at, before, until, is_reported) in [(5, 2, 99, false), (5, 1, 99, true), (50, 2, 99, true), (5, 2, 8, true)] {
        let delete = op(at, Outcome::Unknown, OpKind::DeleteRecords { tp: tp(0), before, low_watermark: None });
        let mut history = history(vec![sent.clone(), delete, lookup(1002, (2, 1003))], records.clone());
        history.is_replicated = true;
        history.excuses.record().fault_windows.push(FaultWindow {
            machine: 0,
            kind: MachineFault::Down,
            from: 6,
            until,
        });
        assert_eq!(
            anomalies(&history).contains(&"timestamp-lookup"),
            is_reported,
            "deletion below {before} at time {at}"
        );
    }

    for (at, start_offset, is_reported) in [(5, 2, false), (5, 1, true), (50, 2, true)] {
        let mut history = history(vec![sent.clone(), lookup(1002, (2, 1003))], records.clone());
        history.is_replicated = true;
        let log = LogId { topic_id: TOPIC, partition: PartitionId::new(0) };
        history.excuses.record().expirations.push(Expiration { log, start_offset, at });
        let found = anomalies(&history);
        assert_eq!(found.contains(&"timestamp-lookup"), is_reported, "retention below {start_offset} at time {at}");
    }
}

/// Returns the anomaly names after adding a dropped fsync that lost all offsets from `from` onward. Responses up to
/// time 50 may refer to the lost records without being reported as anomalies.
fn anomalies_with_loss(mut history: History, from: i64) -> Vec<&'static str> {
    history.excuses.record().losses.push(FsyncLoss { tp: tp(0), from, recovered_end: from, observed_until: 50 });
    anomalies(&history)
}

/// When a disk drops an fsync and loses records, anomalies at or after the first lost offset are not reported.
/// Anomalies at lower offsets, or in responses received after the loss, still are.
#[test]
fn dropped_fsync_excuses_only_affected_offsets() {
    let sent = |at, id, base| send(at, Outcome::Ok, &[id], Some(base));
    let kept = vec![record(0, 1), record(1, 2)];
    let lost = |at| history(vec![sent(0, 1, 0), sent(0, 2, 1), sent(at, 3, 2)], kept.clone());
    assert_eq!(anomalies_with_loss(lost(10), 2), [""; 0]);
    assert_eq!(anomalies_with_loss(lost(10), 3), ["lost-tail"]);
    assert_eq!(anomalies_with_loss(lost(46), 2), ["lost-tail"]);

    let replaced = |at| history(vec![sent(at, 1, 0), sent(60, 2, 0)], vec![record(0, 2)]);
    assert_eq!(anomalies_with_loss(replaced(10), 0), [""; 0]);
    assert!(anomalies_with_loss(replaced(10), 1).contains(&"inconsistent-offset"));
    assert!(anomalies_with_loss(replaced(46), 0).contains(&"inconsistent-offset"));

    let moved = |at| history(vec![sent(at, 1, 3), sent(60, 2, 0)], vec![record(0, 2), record(1, 1)]);
    assert_eq!(anomalies_with_loss(moved(10), 3), [""; 0]);
    assert!(anomalies_with_loss(moved(10), 4).contains(&"offset-mismatch"));

    let several = send(0, Outcome::Unknown, &[1, 2, 3, 4, 5], None);
    let falls =
        |first, then| history(vec![several.clone(), poll(first, 0, vec![], 5), poll(then, 0, vec![], 4)], vec![]);
    assert_eq!(anomalies_with_loss(falls(10, 60), 4), [""; 0]);
    assert_eq!(anomalies_with_loss(falls(10, 60), 5), ["watermark-regress"]);
    assert_eq!(anomalies_with_loss(falls(10, 20), 4), ["watermark-regress"]);
    assert_eq!(anomalies_with_loss(falls(60, 70), 4), ["watermark-regress"]);

    let broken = ReadRecord { value: Err("the checksum does not match".into()), ..record(1, 2) };
    let damaged = || history(vec![sent(0, 1, 0), sent(0, 2, 1)], vec![record(0, 1), broken.clone()]);
    assert_eq!(anomalies_with_loss(damaged(), 1), [""; 0]);
    assert_eq!(anomalies_with_loss(damaged(), 2), ["lost-tail", "corrupted-record"]);

    let kind = OpKind::Poll { tp: tp(0), from: 0, response: None };
    let corrupt = Operation { error: Some("CORRUPT_MESSAGE"), ..op(60, Outcome::Fail, kind) };
    assert_eq!(anomalies(&history(vec![corrupt.clone()], vec![])), ["wrong-response"]);
    assert_eq!(anomalies_with_loss(history(vec![corrupt], vec![]), 0), [""; 0]);

    let search = |at| op(at, Outcome::Ok, OpKind::OffsetForTime { tp: tp(0), timestamp: 1002, found: Some((1, 1005)) });
    let searched = |at| history(vec![sent(0, 1, 0), sent(60, 2, 1), search(at)], kept.clone());
    assert_eq!(anomalies_with_loss(searched(10), 1), [""; 0]);
    assert_eq!(anomalies_with_loss(searched(10), 2), ["timestamp-lookup"]);
    assert_eq!(anomalies_with_loss(searched(60), 1), ["timestamp-lookup"]);
}

/// If recovery left a hole in the log, anomalies at the hole's offsets are not reported, even in responses received
/// after the loss. Anomalies at offsets outside the hole still are.
#[test]
fn dropped_fsync_excuses_a_hole_that_recovery_kept() {
    let check = |mut history: History, from, recovered_end| {
        history.excuses.record().losses.push(FsyncLoss { tp: tp(0), from, recovered_end, observed_until: 50 });
        anomalies(&history)
    };
    // The leader recognizes a retry of the batch at offset 1, which its disk has lost.
    let retried = Operation { completed: 60, ..send(0, Outcome::Ok, &[2], Some(1)) };
    let others = send(0, Outcome::Unknown, &[1, 3], None);
    let lost = history(vec![others, retried], vec![record(0, 1), record(2, 3)]);
    assert_eq!(check(lost.clone(), 1, 2), [""; 0]);
    assert_eq!([(1, 1), (0, 1), (2, 3)].map(|(from, end)| check(lost.clone(), from, end)), [["lost-tail"]; 3]);

    let mut compacted = lost.clone();
    compacted.final_logs[0].1.is_compacted = true;
    assert_eq!(check(compacted.clone(), 1, 2), [""; 0]);
    assert_eq!(
        [(1, 1), (0, 1), (2, 2)].map(|(from, end)| check(compacted.clone(), from, end)),
        [["compaction-loss"]; 3]
    );

    // With the hole at its front, the log appears to start at the first readable batch.
    let mut shortened = lost;
    let final_log = &mut shortened.final_logs[0].1;
    final_log.log_start_offset = 2;
    final_log.records = vec![record(2, 3)];
    assert_eq!(check(shortened.clone(), 0, 2), [""; 0]);
    assert_eq!(check(shortened, 0, 0), ["retention-overreach"]);
}
