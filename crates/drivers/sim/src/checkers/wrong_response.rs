//! Detects `wrong-response`: a response has an error that nothing in the simulation justifies. There are four cases: an
//! existing topic is reported as unknown; corruption is reported although no disk dropped an fsync; a storage error
//! occurs without a disk fault; or the request gets an error code that it should never get. `NOT_COORDINATOR` can count
//! as a storage error, because a coordinator returns it when it cannot write its log.

use ottla_collections::OrdSet;

use super::Anomaly;
use crate::history::{FaultWindow, History, MachineFault, OpKind, Operation};

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = spurious_corruption_errors(history);
    found.extend(spurious_storage_errors(history));
    found.extend(unexpected_errors(history));
    for op in &history.operations {
        let (topic, id) = match &op.kind {
            OpKind::DescribeTopic { topic, id: None } => (topic, None),
            _ if !matches!(op.error, Some("UNKNOWN_TOPIC_OR_PARTITION" | "UNKNOWN_TOPIC_ID")) => continue,
            OpKind::DeleteTopic { topic, id } => (topic, Some(*id)),
            kind => match kind.tp() {
                Some(tp) => (&tp.topic, tp.id),
                None => continue,
            },
        };
        let mut candidates = history
            .incarnations
            .iter()
            .filter(|incarnation| incarnation.topic == *topic && id.is_none_or(|id| id == incarnation.id));
        if candidates.any(|it| it.must_exist(op.invoked, op.completed) && !history.may_lack_topic(op, it.id))
            && !history.may_be_stale(op)
            && !history.is_on_new_partition(op, op.invoked)
        {
            let detail = format!(
                "process {} got a response between {} and {} us that reports the existing topic {topic} as unknown: {}",
                op.process, op.invoked, op.completed, op.kind
            );
            found.push(Anomaly { name: "wrong-response", detail });
        }
    }
    found
}

fn spurious_corruption_errors(history: &History) -> Vec<Anomaly> {
    let failed = history.operations.iter().filter(|op| op.error == Some("CORRUPT_MESSAGE"));
    let wrong = failed.filter(|op| op.kind.tp().is_some_and(|tp| history.losses_of(tp).next().is_none()));
    wrong
        .map(|op| {
            let detail = format!("process {} got a corruption error at {} us: {}", op.process, op.completed, op.kind);
            Anomaly { name: "wrong-response", detail }
        })
        .collect()
}

fn spurious_storage_errors(history: &History) -> Vec<Anomaly> {
    let failed = history.operations.iter().filter(|op| match op.error {
        Some("KAFKA_STORAGE_ERROR") => !may_be_offline(op, history),
        // `NOT_COORDINATOR` indicates a storage error, except in two normal cases: the request went to the wrong node
        // of a cluster, or it was pending at shutdown, like a join or a commit that is queued behind a slow write.
        Some("NOT_COORDINATOR") => !history.is_cluster && !overlaps_shutdown(op, history),
        _ => false,
    });
    failed
        .filter(|op| !history.fault_windows.iter().any(|window| explains(window, op, history)))
        .map(|op| {
            let detail = format!("process {} got a storage error at {} us: {}", op.process, op.completed, op.kind);
            Anomaly { name: "wrong-response", detail }
        })
        .collect()
}

fn overlaps_shutdown(op: &Operation, history: &History) -> bool {
    history.fault_windows.iter().any(|window| window.kind == MachineFault::Down && window.overlaps(op))
}

/// Returns whether the partition may be offline. A replica corrupted by a dropped fsync may be elected leader before it
/// leaves the ISR, or may be the last ISR member. Without replication, only the operations that read the damaged
/// batches can fail with a storage error.
fn may_be_offline(op: &Operation, history: &History) -> bool {
    let mut losses = op.kind.tp().into_iter().flat_map(|tp| history.losses_of(tp));
    (history.is_replicated || matches!(op.kind, OpKind::Poll { .. } | OpKind::OffsetForTime { .. } | OpKind::Share(_)))
        && losses.any(|loss| loss.observed_until <= op.completed)
}

/// Returns whether a fault window justifies the operation's storage error.
fn explains(window: &FaultWindow, op: &Operation, history: &History) -> bool {
    let reads = matches!(
        op.kind,
        OpKind::Poll { .. }
            | OpKind::EndOffset { .. }
            | OpKind::StartOffset { .. }
            | OpKind::OffsetForTime { .. }
            | OpKind::Share(_)
    );
    // A full disk still serves reads, except for logs that could not be created on it.
    let is_new = || {
        let mut candidates = op.kind.tp().into_iter().flat_map(|tp| history.incarnations_of(tp));
        candidates.any(|incarnation| incarnation.create_confirmed_at >= window.from)
            || history.is_on_new_partition(op, window.from)
            || history.reassigned.iter().any(|log| op.kind.tp().is_some_and(|tp| tp.may_be(*log)))
    };
    window.overlaps(op)
        && match window.kind {
            MachineFault::DiskFailed => true,
            MachineFault::Damaged => reads && history.server_had_fault(MachineFault::Damaged, op),
            MachineFault::DiskFull => !reads || is_new(),
            MachineFault::MissingLog(log) => op.kind.tp().is_some_and(|tp| tp.may_be(log)),
            MachineFault::RemoteReadFailed(log) => reads && op.kind.tp().is_some_and(|tp| tp.may_be(log)),
            MachineFault::Down
            | MachineFault::DiskStalled
            | MachineFault::Isolated
            | MachineFault::DeposedLeader(_)
            | MachineFault::DeposedCoordinator
            | MachineFault::DeposedShareCoordinator => false,
        }
}

/// Errors that any request may get, except that a send must never get `CORRUPT_MESSAGE`. `unexpected_errors` allows
/// further errors for specific requests.
const EXPECTED_ERRORS: &[&str] = &[
    "CORRUPT_MESSAGE",
    "KAFKA_STORAGE_ERROR",
    "LEADER_NOT_AVAILABLE",
    "NOT_LEADER_OR_FOLLOWER",
    "UNKNOWN_TOPIC_ID",
    "UNKNOWN_TOPIC_OR_PARTITION",
];

/// Additional errors that group requests may get.
const EXPECTED_GROUP_ERRORS: &[&str] = &[
    "COORDINATOR_LOAD_IN_PROGRESS",
    "COORDINATOR_NOT_AVAILABLE",
    "FENCED_INSTANCE_ID",
    "FENCED_MEMBER_EPOCH",
    "GROUP_ID_NOT_FOUND",
    "ILLEGAL_GENERATION",
    "NOT_COORDINATOR",
    "REBALANCE_IN_PROGRESS",
    "STALE_MEMBER_EPOCH",
    "UNKNOWN_MEMBER_ID",
    "UNRELEASED_INSTANCE_ID",
];

/// Additional errors that share requests may get.
const EXPECTED_SHARE_ERRORS: &[&str] =
    &["COORDINATOR_NOT_AVAILABLE", "INVALID_RECORD_STATE", "INVALID_SHARE_SESSION_EPOCH", "SHARE_SESSION_NOT_FOUND"];

/// The errors that tell a transactional producer that it was fenced or that its transaction was aborted.
const EXPECTED_TRANSACTION_ERRORS: &[&str] =
    &["INVALID_PRODUCER_EPOCH", "INVALID_TXN_STATE", "PRODUCER_FENCED", "TRANSACTION_ABORTABLE"];

fn unexpected_errors(history: &History) -> Vec<Anomaly> {
    let transactional: OrdSet<u32> = history.transactions().map(|(op, _)| op.process).collect();
    let is_wrong = |op: &&Operation| {
        op.error.is_some_and(|error| match (&op.kind, error) {
            (OpKind::InitTransactions { .. } | OpKind::Transaction(_), _) => {
                !EXPECTED_TRANSACTION_ERRORS.contains(&error)
            }
            (OpKind::Send { .. }, _) if EXPECTED_TRANSACTION_ERRORS.contains(&error) => {
                !transactional.contains(&op.process)
            }
            (OpKind::Committed { group, .. }, "UNSTABLE_OFFSET_COMMIT") => {
                !history.transactions().any(|(_, it)| it.input.as_ref().is_some_and(|input| input.group == *group))
            }
            (
                OpKind::JoinOrHeartbeat { .. }
                | OpKind::Commit { .. }
                | OpKind::Committed { .. }
                | OpKind::DescribeGroup { .. },
                _,
            ) => !EXPECTED_GROUP_ERRORS.contains(&error) && !EXPECTED_ERRORS.contains(&error),
            (OpKind::Send { .. }, "OUT_OF_ORDER_SEQUENCE_NUMBER")
            | (OpKind::Poll { .. }, "UNSUPPORTED_COMPRESSION_TYPE")
            | (OpKind::Poll { .. } | OpKind::DeleteRecords { .. }, "OFFSET_OUT_OF_RANGE")
            | (OpKind::DeleteRecords { .. }, "POLICY_VIOLATION")
            | (OpKind::CreateTopic { .. }, "TOPIC_ALREADY_EXISTS") => false,
            // A broker that is down or shutting down gets no new replicas, so too few brokers may be available.
            // A dedicated controller that is isolated may also have fenced all brokers.
            (OpKind::CreateTopic { .. }, "INVALID_REPLICATION_FACTOR") => {
                let mut windows = history.fault_windows.iter().filter(|window| window.overlaps(op));
                !windows.any(|window| matches!(window.kind, MachineFault::Down | MachineFault::Isolated))
            }
            // With replication, a new leader returns this error until its high watermark has caught up (KIP-207).
            (OpKind::EndOffset { .. } | OpKind::OffsetForTime { .. }, "OFFSET_NOT_AVAILABLE") => !history.is_replicated,
            // The leader waits for all followers, so a timeout is expected only while some machine has a fault.
            (OpKind::DeleteRecords { .. }, "REQUEST_TIMED_OUT") => {
                !history.is_replicated || !history.fault_windows.iter().any(|window| window.overlaps(op))
            }
            (OpKind::Share(_), _) if EXPECTED_SHARE_ERRORS.contains(&error) => false,
            (OpKind::Send { .. }, "CORRUPT_MESSAGE") => true,
            _ => !EXPECTED_ERRORS.contains(&error),
        })
    };
    let wrong = history.operations.iter().filter(is_wrong);
    wrong.map(|op| Anomaly { name: "wrong-response", detail: op.to_string() }).collect()
}
