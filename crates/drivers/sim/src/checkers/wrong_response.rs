//! Detects `wrong-response`: a response has an error that nothing in the simulation justifies. There are four cases: an
//! existing topic is reported as unknown; corruption is reported although no disk dropped an fsync; a storage error
//! occurs without a disk fault; or the request gets an error code that it should never get. `NOT_COORDINATOR` can count
//! as a storage error, because a coordinator returns it when it cannot write its log.

use ottla_collections::{OrdMap, OrdSet};

use super::Anomaly;
use crate::history::{Circumstances, Excuse, FaultWindow, History, MachineFault, OpKind, Operation};

const NAME: &str = "wrong-response";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let transactional: OrdSet<u32> = history.transactions().map(|(op, _)| op.process).collect();
    let mut found = spurious_storage_errors(history);
    for op in &history.operations {
        let errors = [
            (hides_existing_topic(history, op), "an existing topic is reported as unknown"),
            (is_spurious_corruption_error(history, op), "a corruption error has no cause"),
            (is_spurious_outage_error(history, op), "no node was down or isolated"),
            (is_spurious_commit_error(history, op), "no node has had a fault"),
            (is_unexpected_error(history, op, &transactional), "the error is not valid for the request"),
        ];
        for (_, why) in errors.into_iter().filter(|(is_wrong, _)| *is_wrong) {
            found.push(Anomaly { name: NAME, detail: format!("{why}: {op}") });
        }
    }

    found
}

fn hides_existing_topic(history: &History, op: &Operation) -> bool {
    let unknown = match &op.kind {
        OpKind::DescribeTopic { topic, id: None } => Some((topic, None)),
        _ if !matches!(op.error, Some("UNKNOWN_TOPIC_OR_PARTITION" | "UNKNOWN_TOPIC_ID")) => None,
        OpKind::DeleteTopic { topic, id } => Some((topic, Some(*id))),
        kind => kind.tp().map(|tp| (&tp.topic, tp.id)),
    };
    let mut hidden = Vec::new();
    if let Some((topic, id)) = unknown {
        let named = history
            .incarnations
            .iter()
            .filter(|incarnation| incarnation.topic == *topic && id.is_none_or(|id| id == incarnation.id));
        hidden.extend(named.filter(|it| it.must_exist(op.invoked, op.completed)).map(|it| it.id));
    }

    let is_wrong = history.is_unexcused(NAME, !hidden.is_empty(), Excuse::NewPartition, |circumstances| {
        circumstances.is_on_new_partition(op, op.invoked)
            || hidden.iter().all(|id| circumstances.may_lack_topic(op, *id))
    });
    history.is_unexcused(NAME, is_wrong, Excuse::LeaderChange, |it| it.may_be_stale(op))
}

fn is_spurious_corruption_error(history: &History, op: &Operation) -> bool {
    let tp = if op.error == Some("CORRUPT_MESSAGE") { op.kind.tp() } else { None };
    history.is_unexcused(NAME, tp.is_some(), Excuse::DroppedFsync, |circumstances| {
        tp.is_some_and(|tp| circumstances.has_loss(tp))
    })
}

fn spurious_storage_errors(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for mut failed in storage_errors_by_operation(history) {
        if history.is_unexcused(NAME, !failed.is_empty(), Excuse::StorageFault, |circumstances| {
            failed.retain(|op| !has_storage_fault(op, history, circumstances));
            failed.is_empty()
        }) {
            found.push(Anomaly { name: NAME, detail: format!("a storage error has no cause: {}", failed[0]) });
        }
    }

    found
}

/// Returns the attempts of each operation that have failed with a storage error. A client's retries belong to one
/// operation, so that their rate does not decide how much the excuse counts.
fn storage_errors_by_operation(history: &History) -> Vec<Vec<&Operation>> {
    let mut operations = Vec::new();
    let mut retrying: OrdMap<_, Vec<&Operation>> = OrdMap::new();
    for op in &history.operations {
        let key = (op.process, op.kind.tp());
        if op.error == Some("KAFKA_STORAGE_ERROR") || is_lost_coordinator(history, op) {
            retrying.entry(key).or_default().push(op);
        } else {
            operations.push(retrying.remove(&key).unwrap_or_default());
        }
    }

    operations.extend(retrying.into_values());
    operations
}

fn has_storage_fault(op: &Operation, history: &History, circumstances: &Circumstances) -> bool {
    if circumstances.fault_windows.iter().any(|window| explains(window, op, history, circumstances)) {
        return true;
    }

    if is_lost_coordinator(history, op) {
        circumstances.faults_during(op).any(|fault| fault == MachineFault::Down)
    } else {
        may_be_offline(op, history, circumstances)
    }
}

/// Returns whether a single node has stopped coordinating. That indicates a storage error, unless the request was
/// pending at shutdown, like a join or a commit that is queued behind a slow write.
fn is_lost_coordinator(history: &History, op: &Operation) -> bool {
    op.error == Some("NOT_COORDINATOR") && !history.is_cluster
}

fn is_spurious_outage_error(history: &History, op: &Operation) -> bool {
    // A broker that is down or shutting down gets no new replicas, so too few brokers may be available. A dedicated
    // controller that is isolated may also have fenced all brokers.
    let lacks_brokers =
        matches!((&op.kind, op.error), (OpKind::CreateTopic { .. }, Some("INVALID_REPLICATION_FACTOR")));
    // The leader waits for all followers, so a timeout is expected only while some machine has a fault.
    let lacks_followers = matches!((&op.kind, op.error), (OpKind::DeleteRecords { .. }, Some("REQUEST_TIMED_OUT")));

    history.is_unexcused(NAME, lacks_brokers || lacks_followers, Excuse::Outage, |circumstances| {
        let mut faults = circumstances.faults_during(op);
        if lacks_brokers {
            faults.any(|fault| matches!(fault, MachineFault::Down | MachineFault::Isolated))
        } else {
            history.is_replicated && faults.next().is_some()
        }
    })
}

/// The errors of a write that cannot be committed. Only the producer with `acks=1` reports them, because it never
/// retries.
const COMMIT_ERRORS: &[&str] = &["NOT_ENOUGH_REPLICAS", "NOT_ENOUGH_REPLICAS_AFTER_APPEND", "REQUEST_TIMED_OUT"];

fn is_commit_error(op: &Operation) -> bool {
    matches!(op.kind, OpKind::Send { acks: 1, .. }) && op.error.is_some_and(|error| COMMIT_ERRORS.contains(&error))
}

/// A fault need not last until the write, because its follower rejoins the ISR only once it has caught up.
fn is_spurious_commit_error(history: &History, op: &Operation) -> bool {
    history.is_unexcused(NAME, is_commit_error(op), Excuse::Outage, |circumstances| {
        history.is_replicated && circumstances.fault_windows.iter().any(|window| window.from <= op.completed)
    })
}

/// Returns whether the partition may be offline. A replica corrupted by a dropped fsync may be elected leader before it
/// leaves the ISR, or may be the last ISR member. Without replication, only the operations that read the damaged
/// batches can fail with a storage error.
fn may_be_offline(op: &Operation, history: &History, circumstances: &Circumstances) -> bool {
    let mut losses = op.kind.tp().into_iter().flat_map(|tp| circumstances.losses_of(tp));
    (history.is_replicated || matches!(op.kind, OpKind::Poll { .. } | OpKind::OffsetForTime { .. } | OpKind::Share(_)))
        && losses.any(|loss| loss.observed_until <= op.completed)
}

/// Returns whether a fault window justifies the operation's storage error.
fn explains(window: &FaultWindow, op: &Operation, history: &History, circumstances: &Circumstances) -> bool {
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
            || circumstances.is_on_new_partition(op, window.from)
            || circumstances.reassigned.iter().any(|log| op.kind.tp().is_some_and(|tp| tp.may_be(*log)))
    };
    window.overlaps(op)
        && match window.kind {
            MachineFault::DiskFailed => true,
            MachineFault::Damaged => reads && circumstances.server_had_fault(MachineFault::Damaged, op),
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

/// Errors that any request may get, except that a send must never get `CORRUPT_MESSAGE`. `is_unexpected_error` allows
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

fn is_unexpected_error(history: &History, op: &Operation, transactional: &OrdSet<u32>) -> bool {
    op.error.is_some_and(|error| match (&op.kind, error) {
        (OpKind::InitTransactions { .. } | OpKind::Transaction(_), _) => !EXPECTED_TRANSACTION_ERRORS.contains(&error),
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
        | (OpKind::DeleteRecords { .. }, "POLICY_VIOLATION" | "REQUEST_TIMED_OUT")
        | (OpKind::CreateTopic { .. }, "TOPIC_ALREADY_EXISTS" | "INVALID_REPLICATION_FACTOR") => false,
        // With replication, a new leader returns this error until its high watermark has caught up (KIP-207).
        (OpKind::EndOffset { .. } | OpKind::OffsetForTime { .. }, "OFFSET_NOT_AVAILABLE") => !history.is_replicated,
        (OpKind::Share(_), _) if EXPECTED_SHARE_ERRORS.contains(&error) => false,
        (OpKind::Send { .. }, "CORRUPT_MESSAGE") => true,
        (OpKind::Send { .. }, _) if is_commit_error(op) => false,
        _ => !EXPECTED_ERRORS.contains(&error),
    })
}
