//! A33: an answer tells of something that is not so: that a topic is not there, which was there all the time; that a log is damaged,
//! of which the disk took nothing; that the storage fails, when it has no trouble; or of an error
//! that nothing in a world is a reason for. A coordinator whose log cannot be written says that it is none.

use super::Anomaly;
use crate::history::{History, Operation, Trouble, TroubleKind, What};

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = rotten(history);
    found.extend(failing(history));
    found.extend(unexpected(history));
    for op in &history.operations {
        let (topic, id) = match &op.what {
            What::DescribeTopic { topic, id: None } => (topic, None),
            _ if !matches!(op.error, Some("UNKNOWN_TOPIC_OR_PARTITION" | "UNKNOWN_TOPIC_ID")) => continue,
            What::DeleteTopic { topic, id } => (topic, Some(*id)),
            what => match what.tp() {
                Some(tp) => (&tp.topic, tp.id),
                None => continue,
            },
        };
        let mut there =
            history.incarnations.iter().filter(|one| one.topic == *topic && id.is_none_or(|id| id == one.id));
        if there.any(|one| one.must_live(op.invoked, op.completed)) && !history.may_be_outdated(op) {
            let detail = format!(
                "process {} was told between {} and {} us that {topic} is not there, and it was: {}",
                op.process, op.invoked, op.completed, op.what
            );
            found.push(Anomaly { code: "A33", name: "wrong-answer", detail });
        }
    }
    found
}

fn rotten(history: &History) -> Vec<Anomaly> {
    let told = history.operations.iter().filter(|op| op.error == Some("CORRUPT_MESSAGE"));
    let wrong = told.filter(|op| op.what.tp().is_some_and(|tp| history.losses_of(tp).next().is_none()));
    wrong
        .map(|op| {
            let detail = format!("process {} was told of damage at {} us: {}", op.process, op.completed, op.what);
            Anomaly { code: "A33", name: "wrong-answer", detail }
        })
        .collect()
}

fn failing(history: &History) -> Vec<Anomaly> {
    let told = history.operations.iter().filter(|op| match op.error {
        Some("KAFKA_STORAGE_ERROR") => !may_be_offline(op, history),
        // Who waits for a group when the node stops is told the same, and who asks a node that does not coordinate it.
        Some("NOT_COORDINATOR") => !history.is_cluster && !matches!(op.what, What::Attend { .. }),
        _ => false,
    });
    told.filter(|op| !history.troubles.iter().any(|trouble| explains(trouble, op, history)))
        .map(|op| {
            let detail =
                format!("process {} was told of a storage error at {} us: {}", op.process, op.completed, op.what);
            Anomaly { code: "A33", name: "wrong-answer", detail }
        })
        .collect()
}

/// A replica that a lying disk has corrupted may be elected before it has withdrawn, or be the last in-sync replica.
fn may_be_offline(op: &Operation, history: &History) -> bool {
    let mut losses = op.what.tp().into_iter().flat_map(|tp| history.losses_of(tp));
    history.is_replicated && losses.any(|loss| loss.told_until <= op.completed)
}

/// Whether a disk's trouble is why an operation was told of a storage error.
fn explains(trouble: &Trouble, op: &Operation, history: &History) -> bool {
    let reads = matches!(
        op.what,
        What::Poll { .. } | What::EndOffset { .. } | What::StartOffset { .. } | What::OffsetForTime { .. }
    );
    // A full disk still serves reads, except of logs that could not be created on it.
    let is_new = || {
        let mut may_be = op.what.tp().into_iter().flat_map(|tp| history.incarnations_of(tp));
        may_be.any(|one| one.known >= trouble.from)
    };
    trouble.touches(op)
        && match trouble.kind {
            TroubleKind::Failed => true,
            TroubleKind::Full => !reads || is_new(),
            TroubleKind::Down | TroubleKind::Apart => false,
        }
}

/// What clients may be told besides success: a refusal in any other words misleads them.
const REASONS: &[&str] = &[
    "CORRUPT_MESSAGE",
    "KAFKA_STORAGE_ERROR",
    "LEADER_NOT_AVAILABLE",
    "NOT_LEADER_OR_FOLLOWER",
    "UNKNOWN_TOPIC_ID",
    "UNKNOWN_TOPIC_OR_PARTITION",
];

/// The same of groups and their members.
const REASONS_OF_GROUPS: &[&str] = &[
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

fn unexpected(history: &History) -> Vec<Anomaly> {
    let is_wrong = |op: &&Operation| {
        op.error.is_some_and(|error| match (&op.what, error) {
            (What::Attend { .. } | What::Commit { .. } | What::Committed { .. } | What::DescribeGroup { .. }, _) => {
                !REASONS_OF_GROUPS.contains(&error) && !REASONS.contains(&error)
            }
            (What::Send { .. }, "OUT_OF_ORDER_SEQUENCE_NUMBER")
            | (What::Poll { .. }, "UNSUPPORTED_COMPRESSION_TYPE")
            | (What::Poll { .. } | What::DeleteRecords { .. }, "OFFSET_OUT_OF_RANGE")
            | (What::DeleteRecords { .. }, "POLICY_VIOLATION")
            | (What::CreateTopic { .. }, "TOPIC_ALREADY_EXISTS") => false,
            // Who stops holds no new partition.
            (What::CreateTopic { .. }, "INVALID_REPLICATION_FACTOR") => {
                let is_down = |trouble: &Trouble| trouble.kind == TroubleKind::Down && trouble.touches(op);
                !history.troubles.iter().any(is_down)
            }
            // A new leader does not know yet what is committed (KIP-207).
            (What::EndOffset { .. } | What::OffsetForTime { .. }, "OFFSET_NOT_AVAILABLE") => !history.is_replicated,
            // The leader waits for the followers, and one of them cannot do it.
            (What::DeleteRecords { .. }, "REQUEST_TIMED_OUT") => {
                !history.is_replicated || !history.troubles.iter().any(|trouble| trouble.touches(op))
            }
            (What::Send { .. }, "CORRUPT_MESSAGE") => true,
            _ => !REASONS.contains(&error),
        })
    };
    let wrong = history.operations.iter().filter(is_wrong);
    wrong.map(|op| Anomaly { code: "A33", name: "wrong-answer", detail: op.to_string() }).collect()
}
