//! Checks that remote storage catches up once the faults have ended (L8).

use ottla_engine::problem::Problem;
use ottla_protocol::ids::Offset;
use ottla_protocol::log::LogId;
use ottla_protocol::remote::{RemoteSegment, SegmentState};

use super::super::{Anomaly, PlannedTopic, Simulation};
use crate::history::MachineFault;

/// How long a segment may outlive `retention.ms`, in ms.
const EXPIRED_WITHIN_MS: i64 = 2_000;

impl Simulation {
    /// Runs until remote storage has nothing left to do, and then checks its final content.
    pub(in crate::simulation) fn await_remote_storage(&mut self) {
        self.await_absence(Self::find_remote_work);
        let wrong_restore = self.has_backups().then(|| self.check_restores()).flatten();
        self.anomalies.extend(wrong_restore);
    }

    fn has_backups(&self) -> bool {
        self.plan.tiering.is_some_and(|planned| planned.backup_interval_ms > 0)
    }

    pub(in crate::simulation) fn find_remote_work(&self) -> Option<Anomaly> {
        let mut logs = self.metadata.partitions().filter_map(|(log, topic, _)| Some((log, self.plan.topic(topic)?)));
        let behind = |detail| Anomaly { code: "L8", name: "tiering-behind", detail };
        let work =
            self.find_reported_work().or_else(|| self.find_garbage()).or_else(|| self.find_unconfirmed()).map(behind);
        work.or_else(|| {
            logs.find_map(|(log, topic)| {
                let leader = &self.machines[self.leader_of(log.topic_id, log.partition.get())?];
                let (start, end) = (leader.start_of(log)?, leader.end_of(log)?);
                let work =
                    self.find_retention_work(log, topic, start).or_else(|| self.find_backup_work(log, topic, end));
                work.map(|work| behind(format!("{log}: {work}")))
                    .or_else(|| self.find_gap(log, start, leader.local_start_of(log)?))
            })
        })
    }

    fn find_reported_work(&self) -> Option<String> {
        self.machines.iter().find_map(|machine| {
            let node = machine.node()?;
            let is_remote = |it: &Problem| {
                matches!(it, Problem::RemoteStorageFailing(_) | Problem::Tiering(_) | Problem::BackupOverdue(_))
            };
            let lag = node.remote_storage().partitions.into_iter().find(|it| it.lag_segments > 0);
            let report = node.problems().find(is_remote).map(|it| format!("{it:?}"));
            Some(format!("node {} reports {}", machine.node_id(), report.or_else(|| Some(format!("{:?}", lag?)))?))
        })
    }

    /// Returns an object that should have been deleted.
    fn find_garbage(&self) -> Option<String> {
        // Only its writer knows of a segment that has overtaken its deletion. Such an object of the backup waits for
        // the next copy of the metadata.
        let is_forgotten = |key: &String| {
            let listed = key.rsplit_once('.').and_then(|(stem, _)| self.tiering.segments.get(stem));
            self.tiering.late_objects.contains(key) && listed.is_none_or(|it| self.has_restarted_since(&it.segment))
        };
        let store = self.tiering.bucket.store();
        let garbage = store.objects.keys().find(|key| self.is_being_deleted(key) && !is_forgotten(key));
        garbage.map(|key| format!("{key} has not been deleted"))
    }

    fn has_restarted_since(&self, segment: &RemoteSegment) -> bool {
        let created_at = (segment.created_at.get() - self.epoch_ms).unsigned_abs() * 1000;
        self.history.fault_windows.iter().any(|it| {
            it.kind == MachineFault::Down
                && self.machines[it.machine].node_id() == segment.broker
                && it.until >= created_at
        })
    }

    fn find_unconfirmed(&self) -> Option<String> {
        let coverage = self.has_backups().then(|| self.coverage())?;
        let is_confirmed = coverage.as_ref().is_some_and(|it| it.complete_at.is_some() && it.unconfirmed.is_empty());
        (!is_confirmed).then(|| format!("the backup is not confirmed: {coverage:?}"))
    }

    fn find_retention_work(&self, log: LogId, topic: &PlannedTopic, start: Offset) -> Option<String> {
        let oldest_ms = topic.setting("retention.ms").map_or(i64::MIN, |ms| self.wall() - ms - EXPIRED_WITHIN_MS);
        let mut listed = self.tiering.segments.iter().filter(|(_, it)| it.segment.log == log);
        let stale = listed.find(|(_, it)| match it.state {
            SegmentState::CopyStarted | SegmentState::DeleteStarted => true,
            SegmentState::CopyFinished => it.segment.offsets.end <= start || it.segment.max_timestamp.get() < oldest_ms,
            SegmentState::DeleteFinished => false,
        });
        if let Some((stem, listed)) = stale {
            return Some(format!("the log starts at {start}, and {stem} is still {:?}", listed.state));
        }
        // No record has been written for a while, so only `local.retention.bytes` may keep a segment.
        let kept_bytes =
            topic.setting("local.retention.bytes").or_else(|| topic.setting("local.retention.ms").and(Some(0)))?;
        self.machines.iter().find_map(|machine| {
            let excess_bytes = machine.bytes_after_first_segment(log)?.cast_signed() - kept_bytes;
            (excess_bytes >= 0).then(|| format!("node {} exceeds the local retention", machine.node_id()))
        })
    }

    fn find_backup_work(&self, log: LogId, topic: &PlannedTopic, end: Offset) -> Option<String> {
        let offsets = self.plan_restore(log, topic).filter(|_| self.has_backups())?.1.offsets;
        (offsets.end != end).then(|| format!("the log ends at {end}, but its backup has only {offsets:?}"))
    }
}
