//! Computes the lag, the trend and the verdict of each partition from successive measurements.

use alloc::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_collections::OrdMap;
use ottla_extension::activity::{Fetching, STALL_THRESHOLD_MS};
use ottla_protocol::ids::TopicId;

use crate::commits::{Commits, Trend};
use crate::crash_loop::{self, Evidence};
use crate::group::{Group, GroupLag};
use crate::history::PartitionHistory;
use crate::partition::PartitionLag;
use crate::verdict::{Membership, Observation, Verdict, diagnose, diagnose_share};

/// The lag history of the measured groups.
#[derive(Debug, Default)]
pub(crate) struct Tracker {
    groups: OrdMap<Arc<str>, Tracked>,
}

#[derive(Debug)]
struct Tracked {
    group: Arc<Group>,
    /// The number of measurements that detected a rebalance.
    rebalances: u32,
    histories: OrdMap<(TopicId, TopicPartition), PartitionHistory>,
}

impl Tracker {
    pub(crate) fn groups(&self) -> impl Iterator<Item = &Arc<Group>> {
        self.groups.values().map(|tracked| &tracked.group)
    }

    pub(crate) fn contains(&self, id: &str) -> bool {
        self.groups.contains_key(id)
    }

    /// Forgets all groups but these, which are sorted by id.
    pub(crate) fn retain(&mut self, groups: &[GroupLag]) {
        self.groups.retain(|id, _| groups.binary_search_by(|lag| lag.group.id.cmp(id)).is_ok());
    }

    /// Completes the partitions of `groups`.
    pub(crate) fn update(&mut self, groups: &mut [GroupLag], evidence: Evidence<'_>) {
        for GroupLag { group, partitions, .. } in groups {
            let earlier = self.groups.remove(&group.id);
            let has_emptied =
                group.members.is_empty() && earlier.as_ref().is_some_and(|it| !it.group.members.is_empty());
            let has_started =
                !group.members.is_empty() && earlier.as_ref().is_some_and(|it| it.group.members.is_empty());
            let (rebalances, mut histories) = earlier.map_or_else(Default::default, |earlier| {
                (earlier.rebalances.wrapping_add(group.has_rebalanced_since(&earlier.group).into()), earlier.histories)
            });

            let mut tracked = Tracked { group: Arc::clone(group), rebalances, histories: OrdMap::new() };
            for lag in partitions {
                let key = (lag.topic_id, lag.partition.clone());
                let mut history = histories.remove(&key).unwrap_or_default();
                if has_emptied {
                    // From now on, commits show a consumer that is no member.
                    history.commits = Commits::default();
                } else if has_started {
                    history.restart_wait();
                }

                tracked.measure(lag, &mut history, evidence);
                if history.verdict.replace(lag.verdict).unwrap_or(Verdict::CaughtUp) != lag.verdict {
                    evidence.cluster.verdict_changed(&group.id, lag);
                }
                tracked.histories.insert(key, history);
            }
            self.groups.insert(Arc::clone(&group.id), tracked);
        }
    }
}

impl Tracked {
    fn measure(&self, lag: &mut PartitionLag, history: &mut PartitionHistory, evidence: Evidence<'_>) {
        let Evidence { cluster, now_ms, .. } = evidence;
        let is_crash_loop = crash_loop::observe(&self.group, lag, history, evidence);

        let PartitionLag { bounds: Some(bounds), committed, .. } = *lag else { return };
        let start = bounds.log_start_offset;
        let end = bounds.high_watermark;
        let position = committed.unwrap_or(start).max(start);
        // A consumer commits the offset after its last record, so it may never commit past a transaction marker that
        // follows. The lag is therefore 0 if only markers and aborted records are left.
        let next = lag.next_offset.unwrap_or(position);
        let unread = if next < end { end.distance_from(position) } else { 0 };
        // Only the coordinator of a share group counts the finished records after the start offset (KIP-1226). Its
        // lag includes deleted records.
        let Ok(stored) = self.group.offsets.share.get(&lag.partition).copied().transpose() else { return };
        let share_lag = stored.and_then(|it| it.lag);
        let behind = share_lag.map_or(unread, |share_lag| share_lag.min(unread));
        let (waited_ms, rebalances_since) = history.record_commit(committed, behind, self.rebalances, now_ms);
        let ms_since_progress = if lag.share.is_some() { waited_ms } else { waited_ms - history.usual_wait_ms() };
        let is_stalled = is_crash_loop || ms_since_progress >= STALL_THRESHOLD_MS;
        history.commits.record(committed, end, now_ms);
        let (advance, trend) = if is_stalled { (None, None) } else { history.commits.trend().unzip() };
        let trend = trend.unwrap_or(if is_stalled { Trend::Stuck } else { Trend::Steady });
        let stalled_owner = if is_stalled { lag.owner.as_ref() } else { None };

        // A consumer that assigns itself partitions is no member, and shows only through its commits.
        let membership = self.group.membership();
        let is_self_assigned = membership == Membership::Empty && lag.share.is_none() && advance.is_some();
        let observation = Observation {
            membership: if is_self_assigned { Membership::Stable } else { membership },
            has_owner: is_self_assigned || lag.owner.is_some() || lag.share.as_ref().is_some_and(|it| it.members > 0),
            committed,
            next_record: next,
            log_start: start,
            last_stable: bounds.last_stable_offset,
            high_watermark: end,
            fetching: stalled_owner.map_or(Fetching::Unknown, |owner| cluster.fetching(lag, owner)),
            ms_since_progress,
            // Rebalances also occur in a deployment, so they count only if the coordinator reports nothing better.
            rebalances_since: if self.group.offsets.restarts.is_some() { 0 } else { rebalances_since },
            is_crash_loop,
            is_growing: trend == Trend::Growing,
        };
        let verdict = match lag.share {
            Some(_) => diagnose_share(&observation, share_lag, lag.delivery()),
            None => diagnose(&observation),
        };
        history.was_caught_up |= verdict == Verdict::CaughtUp;
        lag.is_provisional = verdict == Verdict::CatchingUp && advance.is_none() && !history.was_caught_up;
        // If the committed offset is missing or beyond the end, the position depends on the client's
        // `auto.offset.reset`. The lag is then unknown, unless the log is empty.
        let has_position = committed.is_some_and(|offset| offset <= end) || start >= end;
        // Before Kafka 4.2, a coordinator reports a start offset but no lag.
        let lacks_share_lag = stored.is_some_and(|it| it.start_offset.is_some() && it.lag.is_none()) && behind > 0;
        lag.records = (has_position && !lacks_share_lag).then_some(behind);
        lag.age_ms = (lag.records == Some(0)).then_some(0);
        lag.trend = Some(trend);
        lag.advance = advance;
        lag.verdict = verdict;
    }
}
