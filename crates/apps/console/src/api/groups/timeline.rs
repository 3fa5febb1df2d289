//! A group's recent rebalances.
//!
//! Only the coordinator knows the trigger and the duration of a rebalance. If it does not report them, the timeline
//! shows the membership changes between successive lag measurements.

use ottla_operations::diagnostics::{PollTimeout, Rebalance};
use ottla_operations::lag::{GroupHistory, MembershipChange};
use schemars::JsonSchema;
use serde::Serialize;

/// The recent rebalances of a group.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct RebalanceHistory {
    /// Why the coordinator's report is missing. The entries are then inferred from successive measurements.
    inferred_because: Option<String>,
    /// Newest first.
    entries: Vec<TimelineEntry>,
}

#[derive(Debug, Default, Serialize, JsonSchema)]
struct TimelineEntry {
    /// The Unix time at which the rebalance started or was noticed.
    time_ms: i64,
    /// The trigger, such as `member_joined` or `session_expired`. `member_gone` stands for any reason for leaving.
    trigger: String,
    /// The member that joined, left or changed.
    member_id: Option<String>,
    /// Null if the rebalance is in progress or was inferred.
    duration_ms: Option<i64>,
    /// The number of partitions that changed their owner.
    moved_partitions: Option<usize>,
    /// The number of members afterwards.
    member_count: Option<usize>,
    /// The reason that the member gave for leaving.
    leave_reason: Option<String>,
    /// A member that caused the rebalance, or left during it, by not polling in time.
    poll_timeout: Option<PollTimeout>,
}

impl RebalanceHistory {
    /// `reported` are the coordinator's rebalances, or why they are missing.
    pub(super) fn new(reported: Result<Vec<Rebalance>, String>, history: &GroupHistory) -> Self {
        match reported {
            Ok(rebalances) => {
                Self { inferred_because: None, entries: rebalances.into_iter().rev().map(Into::into).collect() }
            }
            Err(why) => Self {
                inferred_because: Some(why),
                entries: history.membership_changes.iter().rev().map(Into::into).collect(),
            },
        }
    }
}

impl From<Rebalance> for TimelineEntry {
    fn from(rebalance: Rebalance) -> Self {
        let is_finished = rebalance.duration_ms.is_some();
        Self {
            time_ms: rebalance.began_at_ms,
            trigger: rebalance.trigger,
            member_id: rebalance.member_id,
            duration_ms: rebalance.duration_ms,
            moved_partitions: is_finished.then_some(rebalance.moved_partitions),
            member_count: is_finished.then_some(rebalance.members),
            leave_reason: rebalance.leave_reason,
            poll_timeout: rebalance.poll_timeout,
        }
    }
}

impl From<&MembershipChange> for TimelineEntry {
    fn from(change: &MembershipChange) -> Self {
        Self {
            time_ms: change.time_ms,
            trigger: if change.has_joined { "member_joined" } else { "member_gone" }.to_owned(),
            member_id: Some(change.member_id.clone()),
            member_count: Some(change.members),
            ..Self::default()
        }
    }
}
