//! A group's recent rebalances.
//!
//! Only the coordinator knows the trigger and the duration of a rebalance, and no Kafka API returns them. If the
//! coordinator runs in another process, the timeline has the changes of membership that the measurements have shown.

use ottla_engine::group::Rebalance;
use ottla_operations::lag::{GroupHistory, GroupLag, MembershipChange};
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::{Backend, User};

/// The recent rebalances of a group.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Timeline {
    /// False if the entries were inferred by comparing the members of successive measurements.
    is_from_coordinator: bool,
    /// Newest first.
    entries: Vec<TimelineEntry>,
}

#[derive(Debug, Default, Serialize, JsonSchema)]
struct TimelineEntry {
    /// The Unix time at which the rebalance started or was noticed.
    time_ms: i64,
    /// The trigger, such as `member_joined` or `session_expired`. `member_gone` stands for any reason for leaving.
    trigger: &'static str,
    /// The member that joined, left or changed.
    member_id: Option<String>,
    /// Null if the rebalance is in progress or was inferred.
    duration_ms: Option<i64>,
    /// The number of partitions that changed their owner.
    moved_partitions: Option<usize>,
    /// The number of members afterwards.
    member_count: Option<usize>,
}

impl Timeline {
    /// The caller has checked that `user` may describe the group.
    pub(super) fn new(user: &User, lag: &GroupLag, history: &GroupHistory) -> Self {
        let nodes = if let Backend::Node(_, nodes) = &user.api.backend { nodes.running() } else { Vec::new() };
        let coordinator = nodes.iter().find(|node| node.addresses.node_id == lag.coordinator);
        match coordinator.and_then(|node| node.group(&lag.group)) {
            Some(report) => Self {
                is_from_coordinator: true,
                entries: report.rebalances.into_iter().rev().map(Into::into).collect(),
            },
            None => Self {
                is_from_coordinator: false,
                entries: history.membership_changes.iter().rev().map(Into::into).collect(),
            },
        }
    }
}

impl From<Rebalance> for TimelineEntry {
    fn from(Rebalance { began_at, trigger, member_id, duration_ms, moved, members, .. }: Rebalance) -> Self {
        let (moved_partitions, member_count) = duration_ms.map(|_| (moved, members)).unzip();
        Self { time_ms: began_at.get(), trigger, member_id, duration_ms, moved_partitions, member_count }
    }
}

impl From<&MembershipChange> for TimelineEntry {
    fn from(change: &MembershipChange) -> Self {
        Self {
            time_ms: change.time_ms,
            trigger: if change.has_joined { "member_joined" } else { "member_gone" },
            member_id: Some(change.member_id.clone()),
            member_count: Some(change.members),
            ..Self::default()
        }
    }
}
