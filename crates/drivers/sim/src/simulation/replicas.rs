//! Checks convergence after all faults have ended: every replica is in the ISR, and the logs are identical byte for
//! byte (reported as `replicas-behind` or `divergence`). A difference is excused if a replica lost data to a dropped
//! fsync.
//!
//! No follower may keep records that its leader has deleted, because the follower would serve them if it became the
//! leader (`resurrected`).
//!
//! Replicas apply retention and compaction independently, so logs are compared only from the highest local log start
//! offset onward. For compacted logs, only the latest record of each key is compared. The committed metadata log must
//! also be identical on all nodes (`metadata-differs`).

use std::ops::Range;

use bytes::Bytes;
use ottla_engine::metadata::Partition;
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::records::{BatchView, batches};

use super::machine::Machine;
use super::{Anomaly, Simulation, compaction, dump};
use crate::history::Excuse;

/// Time allowed for followers to catch up, in µs.
const IN_SYNC_WITHIN_US: u64 = 20_000_000;
/// How much longer a replica may stay out of the ISR after a stall, with the default stall timeout, in µs.
const HOLD_DOWN_US: u64 = 30_000_000;
/// Interval between comparisons, in µs.
const CHECK_INTERVAL_US: u64 = 250_000;

impl Simulation {
    /// Runs until all replicas are identical, and reports an anomaly if they do not converge in time.
    pub(super) fn await_convergence(&mut self) {
        self.await_absence(Self::find_difference);
    }

    /// Runs until `find` returns no anomaly, and reports the anomaly if it persists.
    pub(super) fn await_absence(&mut self, mut find: impl FnMut(&Self) -> Option<Anomaly>) {
        let deadline = self.now + IN_SYNC_WITHIN_US + if self.plan.checks_liveness { HOLD_DOWN_US } else { 0 };
        while let Some(difference) = find(self) {
            if self.now >= deadline {
                self.anomalies.push(difference);
                return;
            }
            self.run_for(CHECK_INTERVAL_US);
        }
    }

    fn find_difference(&self) -> Option<Anomaly> {
        let mut logs = self.metadata.partitions().map(|(log, topic, _)| (log, self.plan.is_compacted(topic)));
        self.find_unrepaired()
            .or_else(|| logs.find_map(|(log, is_compacted)| self.compare_replicas(log, is_compacted)))
            .or_else(|| self.compare_metadata())
    }

    fn compare_metadata(&self) -> Option<Anomaly> {
        let committed = |machine: &Machine| machine.node().map(|node| node.image().end_offset);
        let end = self.machines.iter().filter_map(committed).min()?;
        let log = LogId::METADATA;
        let logs: Vec<Bytes> = self.machines.iter().map(|it| it.dump(log.topic_id, log.partition.get())).collect();

        // Each node trims its log up to its own latest snapshot, so compare from the highest start offset.
        let first = |contents: &Bytes| batches(contents).next()?.ok().map(|view| view.header().base_offset);
        let start = logs.iter().map(|contents| first(contents).unwrap_or(end)).max()?;
        let one = logs.first()?;
        let difference = logs.iter().find_map(|other| compare_bytes(one, other, start..end))?;
        Some(Anomaly { name: "metadata-differs", detail: format!("the metadata logs differ {difference}") })
    }

    fn compare_replicas(&self, log: LogId, is_compacted: bool) -> Option<Anomaly> {
        let leader = self.leader_of(log.topic_id, log.partition.get()).and_then(|at| self.machines.get(at));
        let Some((leader, partition)) = leader.zip(self.metadata.partition(log)) else {
            return Some(behind(format!("{log} has no leader")));
        };

        // A leader cannot replicate past a hole that a dropped fsync left in its log.
        let lag = self.find_lag(log, leader, partition);
        let is_exempt = self
            .history
            .exempts("replicas-behind", Excuse::DroppedFsync, |_| lag.is_some() && leader.has_fsync_loss(log));
        if lag.is_some() {
            return if is_exempt { None } else { lag };
        }

        // A follower does not read its log, so it may never notice that a dropped fsync corrupted the middle of it.
        let divergence = self.find_divergence(log, leader, partition, is_compacted);
        let is_exempt = self.history.exempts("divergence", Excuse::DroppedFsync, |_| {
            divergence.is_some() && self.replica_machines(partition).any(|machine| machine.has_fsync_loss(log))
        });
        if is_exempt { None } else { divergence }
    }

    fn replica_machines(&self, partition: &Partition) -> impl Iterator<Item = &Machine> {
        self.machines.iter().filter(move |machine| partition.replicas.contains(&machine.node_id()))
    }

    fn find_lag(&self, log: LogId, leader: &Machine, partition: &Partition) -> Option<Anomaly> {
        if partition.isr.len() < partition.replicas.len() {
            return Some(behind(format!(
                "{log}: the replicas are {:?}, but the ISR is only {:?}",
                partition.replicas, partition.isr
            )));
        }

        if !partition.adding.is_empty() || !partition.removing.is_empty() {
            return Some(behind(format!("{log}: the reassignment has not completed: {partition:?}")));
        }

        let mut others = self.machines.iter().filter(|machine| !partition.replicas.contains(&machine.node_id()));
        if let Some(former) = others.find(|machine| machine.end_of(log).is_some()) {
            return Some(behind(format!("{log}: node {} has not deleted its former replica", former.node_id())));
        }

        let ends: Vec<Option<Offset>> = self.replica_machines(partition).map(|replica| replica.end_of(log)).collect();
        if ends.iter().any(|end| *end != leader.end_of(log)) {
            return Some(behind(format!("{log}: the replicas {:?} end at {ends:?}", partition.replicas)));
        }

        None
    }

    fn find_divergence(
        &self,
        log: LogId,
        leader: &Machine,
        partition: &Partition,
        is_compacted: bool,
    ) -> Option<Anomaly> {
        let replicas = || self.replica_machines(partition);
        if let Some(follower) = replicas().find(|replica| replica.start_of(log) < leader.start_of(log)) {
            let node = follower.node_id();
            let own = follower.start_of(log);
            let leaders = leader.start_of(log);
            let detail = format!("{log}: the log start offset of {node} is {own:?}, but the leader's is {leaders:?}");
            return Some(Anomaly { name: "resurrected", detail });
        }

        let start = replicas().filter_map(|replica| replica.local_start_of(log)).max()?;
        // A follower may have erased records for a deletion that was not confirmed, and never reached this leader.
        let log_start = replicas().filter_map(|replica| replica.start_of(log)).max()?;

        let end = leader.end_of(log)?;
        let own = leader.dump(log.topic_id, log.partition.get());
        replicas().find_map(|follower| {
            let contents = follower.dump(log.topic_id, log.partition.get());
            let difference = if is_compacted {
                compare_latest(&own, &contents, log_start)
            } else {
                compare_bytes(&own, &contents, start..end)
            };

            let one = leader.node_id();
            let other = follower.node_id();
            let detail = format!("{log}: the logs of {one} and {other} differ {}", difference?);
            Some(Anomaly { name: "divergence", detail })
        })
    }
}

const fn behind(detail: String) -> Anomaly {
    Anomaly { name: "replicas-behind", detail }
}

/// Describes the first difference between two logs within an offset range.
fn compare_bytes(one: &Bytes, other: &Bytes, range: Range<Offset>) -> Option<String> {
    let contents = |bytes| {
        let views = batches(bytes).map_while(Result::ok);
        let Range { start, end } = range;
        let is_within = move |view: &BatchView<'_>| view.header().next_offset() <= end;
        views.skip_while(move |view| view.header().next_offset() <= start).take_while(is_within)
    };

    let mut one = contents(one);
    let mut other = contents(other);
    loop {
        let one = one.next();
        let other = other.next();
        let is_same = match (&one, &other) {
            (Some(one), Some(other)) => dump::is_same_batch(one, other, range.start),
            (one, other) => one.is_none() && other.is_none(),
        };
        if !is_same {
            let offset = |view: &Option<BatchView<'_>>| view.as_ref().map(|view| view.header().base_offset);
            return Some(format!("at the batches with offsets {:?} and {:?}", offset(&one), offset(&other)));
        }

        one?;
    }
}

/// Describes a key whose latest record differs between two logs. Tombstones are ignored, because one replica may
/// already have removed them.
fn compare_latest(one: &Bytes, other: &Bytes, log_start: Offset) -> Option<String> {
    let newest = |bytes| {
        let mut newest = compaction::latest_by_key(bytes);
        // Each replica erases deleted records in its own time.
        newest.retain(|_, (offset, value)| value.is_some() && *offset >= log_start);
        newest
    };

    let one = newest(one);
    let other = newest(other);
    let key = one.keys().chain(other.keys()).find(|key| one.get(*key) != other.get(*key))?;
    Some(format!("in the latest record of key {key:?}"))
}
