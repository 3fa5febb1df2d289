//! The sentences about a mirror that its commands share.

use std::time::Duration;

use ottla_mirror::{Failure, Phase, Problem, Status, TopicStatus};
use ottla_operations::shell::Command;
use ottla_operations::text::{abbreviate, plural};

use crate::output::format_age;
use crate::units::format_duration;

/// A lag is no longer current if the source's ends were read this many ms before the status was saved.
const MAX_LAG_AGE_MS: i64 = 10_000;

/// Completes a sentence about a mirror.
pub(super) fn describe_lag(status: &Status) -> String {
    let Some(lag) = status.lag else { return "has not measured its lag yet".to_owned() };
    let is_working = status.phase == Phase::Copying && !status.is_stopped && status.problems.is_empty();
    let is_recent = status.source_seen_at.is_some_and(|time| status.saved_at.get() - time.get() <= MAX_LAG_AGE_MS);
    if !is_working || !is_recent {
        let age = status.source_seen_at.map_or_else(String::new, |time| format!(" {}", format_age(time.get())));
        return format!("was {} behind{age}", plural(lag, "record"));
    }

    match status.remaining_seconds {
        _ if lag == 0 => "has caught up".to_owned(),
        Some(seconds) if seconds > 0 => {
            format!(
                "is {} behind, with about {} left",
                plural(lag, "record"),
                format_duration(Duration::from_secs(seconds))
            )
        }
        Some(_) | None => format!("is {} behind", plural(lag, "record")),
    }
}

/// Returns `None` unless the source's retention has overtaken the copy of a topic.
pub(super) fn describe_overtaking(topic: &TopicStatus) -> Option<String> {
    let records = plural(topic.overtaken, "record");
    (topic.overtaken > 0).then(|| format!("the source deleted {records} before the copy got there"))
}

/// Like [`describe_overtaking`], with the name of the topic.
pub(super) fn overtaking_warning(topic: &TopicStatus) -> Option<String> {
    Some(format!("{}: {}", topic.name, describe_overtaking(topic)?))
}

/// Returns `None` if the mirror follows all groups that it has copied.
pub(super) fn stale_groups_warning(status: &Status) -> Option<String> {
    if status.stale_groups.is_empty() {
        return None;
    }

    Some(format!(
        "these groups keep older offsets, because they were deleted in the source, are excluded, or may no longer be \
         described there: {}",
        abbreviate(&status.stale_groups)
    ))
}

/// Returns a problem with what to do about it. Once a promotion has begun, a deleted copy would not be made again.
pub(super) fn explain(problem: &Problem, phase: Phase) -> String {
    let (Problem::Failed { topic, failure }, Phase::Copying) = (problem, phase) else { return problem.to_string() };

    let preparation = match failure {
        Failure::OldFormat { .. } => {
            "Restart the mirror with --exclude-topic, or delete those records in the source. Then"
        }
        Failure::OvertakenByCompaction { .. } => {
            "If a whole copy takes that long, raise that config. To copy it again,"
        }
        Failure::Recreated
        | Failure::Unrecognizable { .. }
        | Failure::Truncated { .. }
        | Failure::OpenTransactions { .. }
        | Failure::Overlap { .. }
        | Failure::UnknownOrigin { .. } => "To copy it again as the source has it now,",
    };
    let delete = Command::new("topic delete").arg(topic);
    format!("{problem}. {preparation} run `{delete}` in the destination, after you have stopped any readers there")
}
