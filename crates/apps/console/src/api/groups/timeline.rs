//! A group's recent rebalances.
//!
//! Only the coordinator knows the trigger and the duration of a rebalance. If it does not report them, the timeline
//! shows the membership changes between successive lag measurements.

use ottla_client::ErrorCode;
use ottla_operations::diagnostics::{self, Rebalance};
use ottla_operations::lag::{GroupHistory, GroupLag, MembershipChange};
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::User;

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
}

impl RebalanceHistory {
    /// The caller has checked that `user` may describe the group.
    pub(super) async fn read(user: &User, lag: &GroupLag, history: &GroupHistory) -> Self {
        match report(user, lag).await {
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

async fn report(user: &User, GroupLag { group, coordinator, .. }: &GroupLag) -> Result<Vec<Rebalance>, String> {
    let coordinator = coordinator.ok_or("the group has no coordinator")?;
    diagnostics::rebalances(user.admin(), coordinator, &group.id).await.map_err(|error| {
        if error.code() == Some(ErrorCode::UnsupportedVersion) {
            format!("the coordinator, broker {coordinator}, does not report rebalances")
        } else {
            format!("cannot read the rebalances from broker {coordinator}: {error}")
        }
    })
}

impl From<Rebalance> for TimelineEntry {
    fn from(Rebalance { began_at_ms, trigger, member_id, duration_ms, moved_partitions, members }: Rebalance) -> Self {
        let (moved_partitions, member_count) = duration_ms.map(|_| (moved_partitions, members)).unzip();
        Self { time_ms: began_at_ms, trigger, member_id, duration_ms, moved_partitions, member_count }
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
