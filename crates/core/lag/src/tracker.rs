//! Computes the lag of all groups from successive measurements.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::Offset;
use ottla_protocol::log::LogId;

use super::history::PartitionHistory;
use super::verdict::{Observation, STALL_THRESHOLD_MS, diagnose};
use super::{
    Fetching, GroupDescription, GroupLag, Member, PartitionLag, PartitionStatus, TopicPartition, Trend, Verdict,
};

/// The inputs of a measurement other than the group descriptions.
pub trait Cluster {
    /// Returns whether the group's coordinator has confirmed that the group does not exist.
    fn is_deleted(&self, group_id: &str) -> bool;

    /// Returns a partition's offsets. They must be read after the committed offsets, or a commit could appear to be
    /// beyond the end of the log.
    fn status(&self, log: LogId) -> PartitionStatus;

    /// Returns `offset`, advanced past the transaction markers and aborted records that are known to follow it.
    fn next_record_offset(&self, log: LogId, offset: Offset) -> Offset;

    /// Returns whether a member is fetching from a partition. Called only for partitions whose commits have stalled.
    fn fetching(&self, log: LogId, member: &Member) -> Fetching;

    /// Called whenever a partition's verdict changes. A partition's first verdict counts as a change unless it is
    /// `CaughtUp`.
    fn verdict_changed(&self, _group_id: &str, _lag: &PartitionLag) {}
}

/// The lag history of every group of a cluster.
#[derive(Debug, Default)]
pub struct Tracker {
    groups: BTreeMap<Arc<str>, Tracked>,
}

#[derive(Debug)]
struct Tracked {
    group: Arc<GroupDescription>,
    is_current: bool,
    /// The number of measurements that detected a rebalance.
    rebalances: u32,
    histories: BTreeMap<LogId, PartitionHistory>,
}

impl Tracker {
    /// Records one measurement and returns every group, sorted by id. A tracked group that is missing from `described`
    /// but not known to be deleted is kept, with unknown lag. `now_ms` is a reading of a monotonic clock.
    pub fn update(&mut self, described: Vec<GroupDescription>, cluster: &dyn Cluster, now_ms: i64) -> Vec<GroupLag> {
        self.groups.values_mut().for_each(|tracked| tracked.is_current = false);
        for group in described.into_iter().map(Arc::new) {
            let new = || Tracked { group: group.clone(), is_current: true, rebalances: 0, histories: BTreeMap::new() };
            let tracked = self.groups.entry(group.id.clone()).or_insert_with(new);
            tracked.rebalances = tracked.rebalances.wrapping_add(group.has_rebalanced_since(&tracked.group).into());
            (tracked.group, tracked.is_current) = (group, true);
        }
        self.groups.retain(|id, tracked| tracked.is_current || !cluster.is_deleted(id));
        self.groups.values_mut().map(|tracked| tracked.measure(cluster, now_ms)).collect()
    }
}

impl Tracked {
    fn measure(&mut self, cluster: &dyn Cluster, now_ms: i64) -> GroupLag {
        let mut earlier = core::mem::take(&mut self.histories);
        let mut partitions = Vec::new();
        for (partition, owner) in self.group.partitions() {
            let mut history = earlier.remove(&partition.log).unwrap_or_default();
            let lag = self.measure_partition(partition, owner, &mut history, cluster, now_ms);
            if history.verdict.replace(lag.verdict).unwrap_or(Verdict::CaughtUp) != lag.verdict {
                cluster.verdict_changed(&self.group.id, &lag);
            }
            self.histories.insert(partition.log, history);
            partitions.push(lag);
        }
        GroupLag { group: self.group.clone(), is_current: self.is_current, partitions }
    }

    fn measure_partition(
        &self,
        partition: &TopicPartition,
        owner: Option<&Arc<Member>>,
        history: &mut PartitionHistory,
        cluster: &dyn Cluster,
        now_ms: i64,
    ) -> PartitionLag {
        let committed = self.group.committed.get(partition).copied();
        let unknown = PartitionLag {
            partition: partition.clone(),
            committed,
            next_offset: None,
            bounds: None,
            records: None,
            age_ms: None,
            trend: None,
            advance: None,
            is_provisional: false,
            verdict: Verdict::Unknown,
            blocked_by: None,
            owner: owner.cloned(),
        };
        let bounds = match self.is_current.then(|| cluster.status(partition.log)) {
            Some(PartitionStatus::Online(bounds)) => bounds,
            Some(PartitionStatus::Offline) => return PartitionLag { verdict: Verdict::PartitionOffline, ..unknown },
            Some(PartitionStatus::Unknown) | None => return unknown,
        };
        let (start, end) = (bounds.log_start_offset, bounds.high_watermark);
        let position = committed.unwrap_or(start).max(start);
        // A consumer commits the offset after its last record, so it may never commit past a transaction marker that
        // follows. The lag is therefore 0 if only markers and aborted records are left.
        let next = cluster.next_record_offset(partition.log, position);
        let behind = if next < end { end.distance_from(position) } else { 0 };
        let (ms_since_progress, rebalances_since) = history.record_commit(committed, behind, self.rebalances, now_ms);
        let is_stalled = ms_since_progress >= STALL_THRESHOLD_MS;
        history.commits.record(committed, end, now_ms);
        let (advance, trend) = history.commits.trend().filter(|_| !is_stalled).unzip();
        let trend = trend.unwrap_or(if is_stalled { Trend::Stuck } else { Trend::Steady });
        let stalled_owner = owner.filter(|_| is_stalled);
        let verdict = diagnose(&Observation {
            membership: self.group.membership(),
            has_owner: owner.is_some(),
            committed,
            next_record: next,
            log_start: start,
            last_stable: bounds.last_stable_offset,
            high_watermark: end,
            fetching: stalled_owner.map_or(Fetching::Unknown, |owner| cluster.fetching(partition.log, owner)),
            ms_since_progress,
            rebalances_since,
            is_growing: trend == Trend::Growing,
        });
        history.was_caught_up |= verdict == Verdict::CaughtUp;
        let is_provisional = verdict == Verdict::CatchingUp && advance.is_none() && !history.was_caught_up;
        // If the committed offset is missing or beyond the end, the position depends on the client's
        // `auto.offset.reset`. The lag is then unknown, unless the log is empty.
        let records = (committed.is_some_and(|offset| offset <= end) || start >= end).then_some(behind);
        let age_ms = (records == Some(0)).then_some(0);
        let next_offset = committed.map(|_| next);
        PartitionLag {
            next_offset,
            bounds: Some(bounds),
            records,
            age_ms,
            trend: Some(trend),
            advance,
            verdict,
            is_provisional,
            ..unknown
        }
    }
}
