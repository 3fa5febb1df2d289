//! Judges the backup of the whole cluster, from the catalog as this broker has last read it.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;

use ottla_extension::problem::{Awaited, BackupProblem};
use ottla_extension::remote::Remnant;
use ottla_protocol::ids::{LogId, NodeId, PartitionName, Timestamp, TopicId};
use ottla_storage_api::log::StorageErrorKind;
use ottla_storage_api::remote::{
    BackupProgress, BackupRequests, BackupStep, BackupSummary, BackupTime, Completeness, Laggard,
    REMOTE_LOG_METADATA_TOPIC, RestorableTopic,
};

use super::super::warn;
use super::deleted::DeletedLogs;
use super::{interval_ms, is_first_broker};
use crate::config::REMOTE_STORAGE_URL;
use crate::context::Context;
use crate::primitives::time::Mono;
use crate::replica::unclean_election_command;

/// After this many failures in a row, a broker that has never backed anything up, or that has a deleted topic to
/// upload, reports that without waiting for the interval.
const MAX_FAILURES: u32 = 5;
/// How often the descriptions are renewed while no job ends.
const REFRESH_INTERVAL_MS: i64 = 100;
/// A longer list of deleted topics is renewed only at that interval, instead of for each deletion.
const MAX_EAGERLY_LISTED: usize = 1000;

/// The backup of the whole cluster, as one broker has last seen it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BackupStatus {
    /// `ottla.backup.interval.ms`.
    pub interval_ms: i64,
    /// `ottla.backup.retention.ms`.
    pub retention_ms: i64,
    /// The age of the oldest write that a restore may lose. Until the backup is complete, the time since it started.
    pub lag_ms: i64,
    /// When `lag_ms` was measured.
    pub measured_at: Mono,
    /// The earliest time that can be restored.
    pub oldest_at: Option<Timestamp>,
    /// The number of the latest restore point that the broker has read, or 0.
    pub restore_point: u64,
    /// The time of the latest restore point.
    pub latest_at: Option<Timestamp>,
    /// A restore of that point returns all records, offsets and metadata from before this time.
    pub complete_at: Option<Timestamp>,
    /// The size of the backup, without remote segments.
    pub size_bytes: u64,
    /// The latest `ottla.backup.request` that has been fulfilled.
    pub completed_request: i64,
    /// The latest `ottla.backup.purge.request` that has been fulfilled.
    pub completed_purge: i64,
    /// What that purge has left in the store, if it has looked for that.
    pub purge_remains: Option<Arc<[Remnant]>>,
    /// What fails, or what a late backup or an open request waits for.
    pub obstacle: Option<Arc<str>>,
    /// The deleted topics that can be restored, or whose upload has yet to start.
    pub deleted_topics: Arc<[RestorableTopic]>,
}

#[derive(Debug, Default)]
pub(in crate::broker::storage::remote) struct BackupHealth {
    /// When backups were turned on, if they are.
    enabled_at: Option<Mono>,
    /// The catalog clock minus the monotonic clock, in ms. `None` until the catalog has been read.
    clock_offset_ms: Option<i64>,
    summary: BackupSummary,
    /// Why the last round has failed or has left out a log, and the number of failures in a row.
    error: Option<String>,
    failures: u32,
    has_copied: bool,
    /// Since when deletions have failed, and why.
    sweep_error: Option<(Mono, String)>,
    missing: Option<String>,
    /// Why the latest round could not confirm a purge.
    pub(super) purge_obstacle: Option<String>,
    refresh_at: Mono,
    status: BackupStatus,
    problem: Option<BackupProblem>,
    /// The [`DeletedLogs::changed_at`] of the status's deleted topics. `None` if the catalog has changed since.
    listed_at: Option<Mono>,
    /// Describes the records of a deleted topic that cannot be uploaded.
    undo_problem: Option<BackupProblem>,
}

const fn to_ms(time: Mono) -> i64 {
    (time.as_micros() / 1000).cast_signed()
}

impl BackupHealth {
    pub(super) const fn is_enabled(&self) -> bool {
        self.enabled_at.is_some()
    }

    pub(super) const fn summary(&self) -> &BackupSummary {
        &self.summary
    }

    pub(in crate::broker::storage::remote) fn status(&self) -> Option<BackupStatus> {
        self.is_enabled().then(|| self.status.clone())
    }

    pub(in crate::broker::storage::remote) fn problem(&self) -> Option<BackupProblem> {
        self.problem.clone()
    }

    pub(in crate::broker::storage::remote) fn undo_problem(&self) -> Option<BackupProblem> {
        self.undo_problem.clone()
    }

    /// Returns whether the running brokers can still get a deleted topic's last records into the store.
    pub(super) fn can_upload(&self, id: TopicId) -> bool {
        let topics = &self.summary.deleted_topics;
        let index = topics.binary_search_by_key(&id, |topic| topic.id);
        let is_incomplete = index.is_ok_and(|index| matches!(topics[index].completeness, Completeness::Incomplete(..)));
        !is_incomplete && !self.keeps_failing()
    }

    const fn keeps_failing(&self) -> bool {
        self.failures >= MAX_FAILURES
    }

    pub(super) fn time(&self, cx: &Context<'_>) -> BackupTime {
        BackupTime { clock_ms: self.clock_ms(cx.now.mono), wall: cx.now.wall }
    }

    /// Returns whether the backup is complete, and has fulfilled the requests.
    pub(super) fn has_fulfilled(&self, requests: BackupRequests) -> bool {
        let BackupSummary { complete, completed, .. } = self.summary;
        complete.is_some() && completed.backup >= requests.backup && completed.purge >= requests.purge
    }

    /// The catalog clock never runs faster than real time, and stands still while no broker runs.
    fn clock_ms(&self, at: Mono) -> i64 {
        self.clock_offset_ms.map_or(0, |offset_ms| offset_ms.saturating_add(to_ms(at)))
    }

    pub(super) fn on_progress(&mut self, step: &BackupStep, progress: &BackupProgress, cx: &Context<'_>) {
        let offset_ms = progress.summary.latest.clock_ms.saturating_sub(to_ms(cx.now.mono));
        self.clock_offset_ms = self.clock_offset_ms.max(Some(offset_ms));
        self.summary = progress.summary.clone();
        self.listed_at = None;
        self.missing.clone_from(&progress.missing);
        self.refresh_at = cx.now.mono;

        match step {
            BackupStep::Read { .. } => {}
            BackupStep::Copy { .. } => {
                // The next round takes into account that a log has changed.
                let error = progress.errors.iter().find(|error| error.kind != StorageErrorKind::Missing);
                self.error = error.map(|error| error.detail.clone());
                self.failures = 0;
                self.has_copied = true;
            }
            BackupStep::Sweep => self.sweep_error = None,
        }
    }

    pub(super) fn on_failed(&mut self, reason: &str) {
        self.error = Some(reason.into());
        self.failures = self.failures.saturating_add(1);
        self.refresh_at = Mono::default();
    }

    pub(super) fn on_sweep_failed(&mut self, reason: &str, cx: &Context<'_>) {
        let since = self.sweep_error.take().map_or(cx.now.mono, |(since, _)| since);
        self.sweep_error = Some((since, format!("cannot delete expired objects: {reason}")));
    }

    /// Brings the lag up to date. The rest of the status, and the problems, are renewed only every
    /// [`REFRESH_INTERVAL_MS`] and after each job.
    pub(super) fn update(&mut self, deleted: &DeletedLogs, cx: &mut Context<'_>) {
        let Some(interval_ms) = interval_ms(cx) else {
            self.enabled_at = None;
            self.problem = None;
            self.undo_problem = None;
            return;
        };

        let now = cx.now.mono;
        let enabled_at = *self.enabled_at.get_or_insert(now);
        self.status.measured_at = now;
        self.status.lag_ms = match self.summary.complete {
            Some(complete) => self.clock_ms(now).saturating_sub(complete.clock_ms),
            None => to_ms(now) - to_ms(enabled_at),
        };

        // A restore that follows a deletion at once must find the topic here.
        let is_refresh_due = now >= self.refresh_at;
        if is_refresh_due || self.status.deleted_topics.len() <= MAX_EAGERLY_LISTED {
            self.list_deleted_topics(deleted, cx.config.node_id);
        }

        if is_refresh_due {
            self.refresh_at = now.plus_ms(REFRESH_INTERVAL_MS);
            self.refresh(deleted, enabled_at, interval_ms, cx);
        }
    }

    fn list_deleted_topics(&mut self, deleted: &DeletedLogs, own: NodeId) {
        if self.listed_at != Some(deleted.changed_at()) {
            self.listed_at = Some(deleted.changed_at());
            self.status.deleted_topics = deleted.list(&self.summary.deleted_topics, own).into();
        }
    }

    /// Renews the problems and the status.
    fn refresh(&mut self, deleted: &DeletedLogs, enabled_at: Mono, interval_ms: i64, cx: &mut Context<'_>) {
        let now = cx.now.mono;
        if !is_first_broker(cx) {
            self.sweep_error = None;
        }

        // The time during which backups were off does not make them late.
        let late_ms = self.status.lag_ms.min(to_ms(now) - to_ms(enabled_at));
        let is_late = late_ms > interval_ms.saturating_add(interval_ms / 10);
        let problem = self.find_problem(is_late, interval_ms, cx);
        if self.problem.is_none()
            && let Some(problem) = &problem
        {
            warn(None, format!("the backup fails: {}", problem.reason).into(), cx);
        }
        self.problem = problem;

        let is_stuck = self.keeps_failing() || deleted.changed_at().max(enabled_at).plus_ms(interval_ms) < now;
        self.undo_problem = self.find_undo_problem(is_stuck);

        let mut obstacle = self.problem();
        if obstacle.is_none() && !self.has_fulfilled(cx.config.remote_storage.backup_requests) {
            obstacle = Some(self.purge_obstacle.as_deref().map_or_else(|| self.cause(is_late, cx), failure));
        }

        let complete = self.summary.complete;
        self.status = BackupStatus {
            interval_ms,
            retention_ms: cx.config.remote_storage.backup_retention_ms,
            lag_ms: self.status.lag_ms,
            measured_at: now,
            oldest_at: self.summary.oldest_at,
            restore_point: self.summary.entry,
            latest_at: complete.and(Some(self.summary.latest.wall)),
            complete_at: complete.map(|complete| complete.wall),
            size_bytes: self.summary.size_bytes,
            completed_request: self.summary.completed.backup,
            completed_purge: self.summary.completed.purge,
            purge_remains: self.summary.purge_remains.clone(),
            obstacle: obstacle.map(|problem| problem.reason),
            deleted_topics: Arc::clone(&self.status.deleted_topics),
        };
    }

    fn find_problem(&self, is_late: bool, interval_ms: i64, cx: &Context<'_>) -> Option<BackupProblem> {
        let cannot_start = !self.has_copied && self.keeps_failing();
        if cannot_start {
            return self.error.as_deref().map(failure);
        }

        if is_late {
            let BackupProblem { reason: cause, awaited } = self.cause(is_late, cx);
            let reason = match self.summary.complete {
                Some(_) => format!("a restore would lose the last {} s of writes: {cause}", self.status.lag_ms / 1000),
                None => format!("there is no complete backup yet: {cause}"),
            };
            return Some(BackupProblem { reason: reason.into(), awaited });
        }

        if let Some(missing) = &self.missing {
            return Some(failure(missing));
        }

        let (since, reason) = self.sweep_error.as_ref()?;
        (since.plus_ms(interval_ms) < cx.now.mono).then(|| failure(reason))
    }

    /// An upload in progress is a problem only if it `is_stuck`.
    fn find_undo_problem(&self, is_stuck: bool) -> Option<BackupProblem> {
        self.status.deleted_topics.iter().find_map(|topic| match (&topic.completeness, &self.error) {
            (Completeness::Incomplete(missing, brokers), _) => Some(waiting_for(brokers, missing)),
            (Completeness::Uploading(missing, _), Some(error)) if is_stuck => {
                Some(failure(&format!("{missing}: {error}")))
            }
            (Completeness::Uploading(missing, broker), None) if is_stuck => {
                Some(waiting_for(broker.as_slice(), missing))
            }
            (Completeness::Complete | Completeness::NotKept(_) | Completeness::Uploading(..), _) => None,
        })
    }

    /// Explains what a backup that is late, or a request that is open, is waiting for.
    fn cause(&self, is_late: bool, cx: &Context<'_>) -> BackupProblem {
        if let Some(error) = &self.error {
            return failure(error);
        }
        if cx.image.topics.by_name(REMOTE_LOG_METADATA_TOPIC).is_none() {
            return failure(&format!("{REMOTE_LOG_METADATA_TOPIC} has not been created"));
        }

        // A broker that does not get to read the catalog knows nothing about the others.
        let age_ms = self.clock_ms(cx.now.mono).saturating_sub(self.summary.latest.clock_ms);
        let own = cx.config.node_id;
        match self.summary.laggard {
            Some(Laggard::Broker(id)) if !is_late => {
                waiting_for(&[id], &format!("broker {id} has not finished its uploads"))
            }
            Some(Laggard::Broker(id)) if id != own && age_ms <= self.status.interval_ms / 2 => {
                let reason = format!(
                    "broker {id} does not write to the store of broker {own}. Check that it is not overloaded, and \
                     that both run Ottla with the same {REMOTE_STORAGE_URL} and ottla.backup.interval.ms"
                );
                waiting_for(&[id], &reason)
            }
            Some(Laggard::Partition(log)) => waiting_for_partition(log, cx),
            Some(Laggard::Broker(_)) | None => {
                let reason =
                    format!("broker {own} waits for the store, or for remote.log.manager.copy.max.bytes.per.second");
                waiting_for(&[own], &reason)
            }
        }
    }
}

/// Describes an error of the backup itself.
fn failure(reason: &str) -> BackupProblem {
    BackupProblem { reason: reason.into(), awaited: None }
}

fn waiting_for(brokers: &[NodeId], reason: &str) -> BackupProblem {
    BackupProblem { reason: reason.into(), awaited: Some(Awaited::Brokers(brokers.to_vec())) }
}

fn waiting_for_partition(log: LogId, cx: &Context<'_>) -> BackupProblem {
    let topic = cx.image.topics.by_id(log.topic_id).map_or("a deleted topic", |topic| &topic.name);
    let partition = log.partition;
    if let Some(id) = cx.image.partition(log).and_then(|partition| partition.leader) {
        return waiting_for(&[id], &format!("broker {id} has not finished copying {topic}-{partition}"));
    }

    let name = PartitionName { topic: topic.into(), partition };
    let reason = format!(
        "{topic}-{partition} has no leader, which also holds back the offsets of all groups. Start one of its \
         replicas. If they are lost for good, give up their records with {}",
        unclean_election_command(&name)
    );
    BackupProblem { reason: reason.into(), awaited: Some(Awaited::Leader(name)) }
}
