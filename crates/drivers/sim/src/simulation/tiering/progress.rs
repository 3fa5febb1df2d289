//! Checks that remote storage catches up once the faults have ended (`tiering-behind`).

use ottla_collections::OrdSet;
use ottla_extension::problem::NodeProblem;
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::records::batches;
use ottla_storage_api::log::AgeBasis;
use ottla_storage_api::remote::{RemoteSegment, SegmentState};

use super::super::backup_requests::RETENTION_MS;
use super::super::{Anomaly, DRAIN_MAX_US, PlannedTopic, Simulation};
use crate::history::{CONSUMER_GROUP, Circumstances, Excuse, MachineFault, OpKind, Outcome};

/// How long a segment may outlive `retention.ms`, in ms.
const EXPIRED_WITHIN_MS: i64 = 2_000;
/// The longest retention of the backup whose end a simulation waits for, in ms. It shortens a longer one.
const AWAITED_RETENTION_MS: u64 = 2_000;

impl Simulation {
    /// Runs until remote storage has nothing left to do, and then checks its final content.
    pub(in crate::simulation) fn await_remote_storage(&mut self) {
        self.await_remote_work();
        if !self.has_backups() {
            return;
        }

        self.anomalies.extend(self.check_restores());
        if self.find_deleted_batch().is_some() {
            self.tiering.requests.request_purge();
            self.await_remote_work();
            self.anomalies.extend(self.find_deleted_batch().map(behind));
        }

        if self.retains_garbage() {
            self.plan.tiering.iter_mut().for_each(|planned| planned.backup_retention_ms = 0);
            self.tiering.requests.configs.insert(RETENTION_MS, 0);
            self.await_remote_work();
        }

        let wrong_time = self.check_coverage();
        self.anomalies.extend(wrong_time);
    }

    /// Runs until remote storage has no work left. Retention can start a deletion at the very end of a wait, so each
    /// wait covers only the deletions that had started before it.
    fn await_remote_work(&mut self) {
        let known_anomalies = self.anomalies.len();
        let deadline = self.now + DRAIN_MAX_US;
        while self.anomalies.len() == known_anomalies
            && let Some(work) = self.find_remote_work()
        {
            if self.now >= deadline {
                self.anomalies.push(work);
                return;
            }

            let due = self.garbage();
            self.await_absence(|sim| sim.find_work_with(sim.garbage().iter().find(|key| due.contains(*key))));
        }
    }

    fn retains_garbage(&self) -> bool {
        self.has_backups() && self.plan.tiering.is_some_and(|it| it.backup_retention_ms > AWAITED_RETENTION_MS)
    }

    /// Describes a pack with a batch of a deleted topic. Topics share packs, so only a purge is sure to remove it.
    pub(in crate::simulation) fn find_deleted_batch(&self) -> Option<String> {
        let deleted = self.tiering.committed.iter().filter(|((log, _), _)| !self.metadata.has_topic(log.topic_id));
        let mut deleted: OrdSet<&[u8]> = deleted.map(|(_, batch)| &batch[..]).collect();

        // A producer's retry can add the same batch to a re-created topic.
        for ((log, _), batch) in &self.tiering.committed {
            if self.metadata.has_topic(log.topic_id) {
                deleted.remove(&batch[..]);
            }
        }

        let store = self.tiering.bucket.store();
        let mut packs = store.below("ottla").filter(|(key, _)| key.contains("/logs/"));
        let (key, _) = packs.find(|(_, pack)| batches(pack).flatten().any(|batch| deleted.contains(batch.bytes())))?;
        Some(format!("{key} has records of a deleted topic"))
    }

    fn has_backups(&self) -> bool {
        self.plan.tiering.is_some_and(|planned| planned.backup_interval_ms > 0)
    }

    pub(in crate::simulation) fn find_remote_work(&self) -> Option<Anomaly> {
        self.find_work_with(self.garbage().iter().next())
    }

    /// Returns unfinished work. The only object that counts as not yet deleted is `garbage`.
    fn find_work_with(&self, garbage: Option<&String>) -> Option<Anomaly> {
        let undeleted = garbage.map(|key| format!("{key} has not been deleted"));
        let mut logs = self.metadata.partitions().filter_map(|(log, topic, _)| Some((log, self.plan.topic(topic)?)));
        let work = self.find_reported_work().or(undeleted).or_else(|| self.find_unconfirmed()).map(behind);
        work.or_else(|| {
            logs.find_map(|(log, topic)| {
                let leader = &self.machines[self.leader_of(log.topic_id, log.partition.get())?];
                let start = leader.start_of(log)?;
                let end = leader.end_of(log)?;
                let work = self.find_retention_work(log, topic, start).or_else(|| self.find_backup_work(log, end));
                work.map(|work| behind(format!("{log}: {work}")))
                    .or_else(|| self.find_gap(log, start, leader.local_start_of(log)?))
            })
        })
    }

    fn find_reported_work(&self) -> Option<String> {
        self.machines.iter().find_map(|machine| {
            let node = machine.node()?;
            let is_remote = |problem: &NodeProblem| {
                matches!(
                    problem,
                    NodeProblem::RemoteStorageFailing(_) | NodeProblem::Tiering(_) | NodeProblem::BackupOverdue(_)
                )
            };

            let lag = node.remote_storage().partitions.into_iter().find(|it| it.lag_segments > 0);
            let report = node.problems().find(is_remote).map(|it| format!("{it:?}"));
            Some(format!("node {} reports {}", machine.node_id(), report.or_else(|| Some(format!("{:?}", lag?)))?))
        })
    }

    /// Returns the keys of the objects that are to be deleted.
    fn garbage(&self) -> OrdSet<String> {
        if self.retains_garbage() {
            return OrdSet::new();
        }

        // Only its writer knows of a segment that has overtaken its deletion.
        let is_forgotten = |key: &String| {
            let listed = key.rsplit_once('.').and_then(|(stem, _)| self.tiering.segments.get(stem));
            self.history.exempts("tiering-behind", Excuse::LateRequest, |circumstances| {
                self.tiering.late_objects.contains(key)
                    && self.is_being_deleted(key)
                    && listed.is_none_or(|listed| self.has_restarted_since(&listed.segment, circumstances))
            })
        };

        let store = self.tiering.bucket.store();
        store.objects.keys().filter(|key| !is_forgotten(key) && self.is_being_deleted(key)).cloned().collect()
    }

    fn has_restarted_since(&self, segment: &RemoteSegment, circumstances: &Circumstances) -> bool {
        let created_at =
            (segment.created_at.get() - self.max_clock_error_ms() - self.epoch_ms).max(0).unsigned_abs() * 1000;
        circumstances.fault_windows.iter().any(|window| {
            window.kind == MachineFault::Down
                && self.machines[window.machine].node_id() == segment.broker
                && window.until >= created_at
        })
    }

    fn find_unconfirmed(&self) -> Option<String> {
        if !self.has_backups() {
            return None;
        }

        let summary = self.latest_point().map(|point| point.summary()).unwrap_or_default();
        let interval_ms = self.plan.tiering?.backup_interval_ms.cast_signed();
        let is_current = summary.complete.is_some_and(|it| it.wall.get() >= self.wall() - 2 * interval_ms);
        if !is_current || !self.tiering.requests.are_fulfilled(&summary) {
            return Some(format!("the backup is not confirmed: {summary:?} for {:?}", self.tiering.requests));
        }

        let store = self.tiering.bucket.store();
        let objects = store.below("ottla").filter(|(key, _)| key.contains("/logs/") || key.contains("/metadata/"));
        let stored_bytes: u64 = objects.map(|(_, content)| content.len() as u64).sum();
        (stored_bytes > summary.size_bytes && !self.retains_garbage())
            .then(|| format!("the backup has {stored_bytes} bytes, but its catalog lists {}", summary.size_bytes))
    }

    fn find_retention_work(&self, log: LogId, topic: &PlannedTopic, start: Offset) -> Option<String> {
        let oldest_ms = topic.setting("retention.ms").map_or(i64::MIN, |ms| self.wall() - ms - EXPIRED_WITHIN_MS);
        let mut listed = self.tiering.segments.iter().filter(|(_, it)| it.segment.log == log);

        let ages_from = |segment: &RemoteSegment| segment.ages_from(AgeBasis::Arrival).get();

        // Retention deletes only from the start, so it stops at a record that a broker has dated in the future.
        let finished = listed.clone().filter(|(_, it)| it.state == SegmentState::CopyFinished);
        let postdated = finished.map(|(_, it)| &it.segment).filter(|it| ages_from(it) > self.wall());
        let kept_from = postdated.filter(|it| it.offsets.end > start).map(|it| it.offsets.start).min();
        let released_end = self.released_end(log, topic);
        let is_expired = |segment: &RemoteSegment| {
            let is_kept = kept_from.is_some_and(|from| segment.offsets.end > from);
            self.history.is_unexcused(
                "tiering-behind",
                ages_from(segment) < oldest_ms && segment.offsets.end <= released_end,
                Excuse::WrongClock,
                |_| is_kept,
            )
        };

        let stale = listed.find(|(_, listed)| match listed.state {
            SegmentState::CopyStarted | SegmentState::DeleteStarted => true,
            SegmentState::CopyFinished => listed.segment.offsets.end <= start || is_expired(&listed.segment),
            SegmentState::DeleteFinished => false,
        });
        if let Some((stem, listed)) = stale {
            return Some(format!("the log starts at {start}, and {stem} is still {:?}", listed.state));
        }

        // No record has been written for a while, so only `local.retention.bytes` may keep a segment.
        let kept_bytes =
            topic.setting("local.retention.bytes").or_else(|| topic.setting("local.retention.ms").and(Some(0)))?;

        // A broker whose clock was ahead has dated its markers and its files in the future.
        let is_postdated = |timestamp: Option<i64>| self.plan.has_wrong_clocks && timestamp > Some(self.wall());
        let leader = self.leader_of(log.topic_id, log.partition.get())?;
        self.machines.iter().enumerate().find_map(|(at, machine)| {
            let is_exceeded = machine.bytes_after_first_segment(log)?.cast_signed() >= kept_bytes;
            let is_wrong = self.history.is_unexcused("tiering-behind", is_exceeded, Excuse::WrongClock, |_| {
                let is_too_new =
                    topic.setting("local.retention.ms").is_some() && is_postdated(machine.first_segment_timestamp(log));
                // A leader does not roll such an active segment, so a follower has to keep its copy of those records.
                is_too_new || (at != leader && is_postdated(self.machines[leader].last_segment_timestamp(log)))
            });
            is_wrong.then(|| format!("node {} exceeds the local retention", machine.node_id()))
        })
    }

    /// Returns an offset below which retention no longer waits for any group. The history has the positions of only
    /// the consumer group, so with any other group it may wait for all records.
    fn released_end(&self, log: LogId, topic: &PlannedTopic) -> Offset {
        let Some(hold) = topic.hold() else { return Offset::new(i64::MAX) };
        if hold.is_open() || hold.named.iter().any(|group| group != CONSUMER_GROUP) {
            return Offset::ZERO;
        }

        // A commit with an unknown outcome may have replaced the latest acknowledged one.
        let mut lowest = i64::MAX;
        for op in self.history.operations.iter().rev().filter(|op| op.outcome != Outcome::Fail) {
            let OpKind::Commit { group, tp, offset } = &op.kind else { continue };
            if **group == *CONSUMER_GROUP && tp.topic == topic.name && tp.may_be(log) {
                lowest = lowest.min(*offset);
                if op.outcome == Outcome::Ok {
                    return Offset::new(lowest);
                }
            }
        }
        Offset::ZERO
    }

    fn find_backup_work(&self, log: LogId, end: Offset) -> Option<String> {
        let offsets = self.plan_restore(log)?.offsets;
        (offsets.end != end).then(|| format!("the log ends at {end}, but its backup has only {offsets:?}"))
    }
}

const fn behind(detail: String) -> Anomaly {
    Anomaly { name: "tiering-behind", detail }
}
