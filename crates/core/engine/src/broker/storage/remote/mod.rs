//! Tiered storage (KIP-405) and backups: decides what this broker uploads, deletes and skips (ADR 0025).
//!
//! The segments in remote storage are listed in a [`topic`]. From that list, each replica derives its own lineage,
//! which its reads and its local retention use. A partition's leader runs its [`uploads`] and [`deletions`], and its
//! [`backups`].
//!
//! No partition has a periodic timer. One is *touched* whenever something about it may have changed, including by the
//! retention check, and the end of the step then decides what it needs.

mod backups;
mod deletions;
mod ids;
mod leftovers;
mod probes;
mod queue;
mod restarts;
mod retries;
mod segments;
mod status;
mod topic;
mod uploads;

use alloc::boxed::Box;
use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, TopicId};
use ottla_protocol::messages::ResponseBody;
use ottla_protocol::wire::EncodeError;
use ottla_storage_api::log::{Ticket, UploadBacklog};
use ottla_storage_api::remote::{Lineage, MetadataBackup, RemoteJob, RemoteReport};

pub use self::backups::BackupStatus;
use self::backups::{Backups, DeletedLogs};
use self::deletions::Deletion;
use self::ids::Ids;
use self::leftovers::Leftovers;
use self::queue::JobQueue;
use self::retries::{back_off, has_lasted};
use self::status::{Health, Operation};
pub use self::status::{RemoteCounters, RemoteStatus, TieredPartition};
use self::topic::MetadataTopic;
use self::uploads::Upload;
use super::log_dirs::LogDirs;
use crate::config::RemoteStorageConfig;
use crate::context::{Context, RemoteTimer, Timer};
use crate::interface::effect::Effect;
use crate::interface::event::{Cause, EventKind, PartitionName, RemoteChange};
use crate::interface::peer::CallId;
use crate::primitives::backoff::Backoff;
use crate::primitives::time::Mono;
use crate::replica::{Proposer, Replica, Replicas, Throttle};

/// The number of touched partitions that one step handles.
const PARTITIONS_PER_STEP: usize = 200;

/// This broker's use of remote storage.
#[derive(Debug)]
pub(crate) struct Remote {
    has_store: bool,
    /// Whether backups are turned on although there is no store.
    lacks_store: bool,
    topic: MetadataTopic,
    needs_topic: bool,
    /// Spaces the attempts to create the topic for the backup, whose history id it provides.
    topic_backoff: Backoff,
    touched: OrdSet<LogId>,
    /// The partitions that this broker leads or has work for.
    tasks: OrdMap<LogId, Task>,
    /// The partitions whose next upload has to be looked up, and the lookups in flight with their first offset.
    lookups: JobQueue,
    running_lookups: OrdMap<Ticket, (LogId, Offset)>,
    uploads: JobQueue,
    /// `remote.log.manager.copy.max.bytes.per.second`.
    throttle: Throttle,
    /// When the latest timer that waits for `throttle` fires.
    quota_timer: Mono,
    probes: JobQueue,
    deletions: JobQueue,
    /// The low watermarks that were below their log start offset when the segments to delete were last chosen.
    lagging_low_watermarks: OrdMap<LogId, Offset>,
    leftovers: Leftovers,
    /// The leader epoch of each follower's download.
    restarts: OrdMap<Ticket, LeaderEpoch>,
    backups: Backups,
    health: Health,
    ids: Ids,
    /// `ottla.remote.storage.read.only`, as of the last step.
    is_read_only: bool,
}

/// The work for one partition.
///
/// Invariants: a partition has at most one upload, one deletion and one probe at a time, and its task stays while an
/// upload or a deletion exists.
#[derive(Debug, Default)]
struct Task {
    upload: Option<Upload>,
    deletion: Option<Deletion>,
    /// The result of the latest lookup.
    backlog: UploadBacklog,
    /// The number and the size of the segments in the lineage, and the number of those that wait to be deleted.
    segments: usize,
    size_bytes: u64,
    expired_segments: usize,
    /// Whether this broker was the leader when it last had a replica.
    is_led: bool,
    /// Touches the partition again while it waits for something.
    backoff: Backoff,
    /// No upload starts before this time.
    retry_at: Mono,
    /// Delays the next download of the state at the end of the remote records, after one has failed.
    restart_backoff: Backoff,
    /// Whether a [probe](probes) is running, and the delay after one has missed a segment.
    is_probing: bool,
    probe_backoff: Backoff,
}

impl Task {
    const fn is_idle(&self) -> bool {
        self.upload.is_none() && self.deletion.is_none()
    }
}

impl Remote {
    pub(crate) fn new(has_store: bool, seed: u128) -> Self {
        Self {
            has_store,
            lacks_store: false,
            topic: MetadataTopic::default(),
            needs_topic: false,
            topic_backoff: Backoff::default(),
            touched: OrdSet::new(),
            tasks: OrdMap::new(),
            lookups: JobQueue::default(),
            running_lookups: OrdMap::new(),
            uploads: JobQueue::default(),
            throttle: Throttle::default(),
            quota_timer: Mono::default(),
            probes: JobQueue::default(),
            deletions: JobQueue::default(),
            lagging_low_watermarks: OrdMap::new(),
            leftovers: Leftovers::default(),
            restarts: OrdMap::new(),
            backups: Backups::default(),
            health: Health::default(),
            ids: Ids::new(seed),
            is_read_only: false,
        }
    }

    /// See [`RemoteStorageConfig::is_enabled`](crate::config::RemoteStorageConfig::is_enabled).
    pub(crate) const fn is_enabled(&self) -> bool {
        !cfg!(target_family = "wasm") && self.has_store
    }

    /// Applies the settings that can change at runtime.
    pub(crate) fn configure(&mut self, config: &RemoteStorageConfig) {
        self.lacks_store = !self.has_store && config.backup_interval_ms.is_some();
        self.throttle.set_rate(config.copy_rate as f64);
    }

    /// Starts the backup that precedes a shutdown, if there are backups.
    pub(crate) fn begin_last_backup(&mut self, cx: &mut Context<'_>) {
        if self.is_enabled() {
            self.backups.begin_last_rounds(cx);
        }
    }

    /// Returns whether that backup is in progress. It ends within a deadline.
    pub(crate) const fn awaits_last_backup(&self) -> bool {
        self.is_enabled() && self.backups.has_last_rounds()
    }

    /// Like [`Self::flush`], but only for the backup.
    pub(crate) fn flush_backup(&mut self, replicas: &Replicas, cx: &mut Context<'_>) {
        self.backups.flush(&mut self.ids, &self.throttle, &self.topic, replicas, cx);
    }

    /// Returns a purge request, and the logs whose compaction it waits for. Each round of the backup names them again.
    pub(crate) const fn take_logs_to_compact(&mut self) -> Option<(i64, Vec<LogId>)> {
        self.backups.to_compact.take()
    }

    pub(crate) fn on_backup_encoded(&mut self, backup: Result<Box<MetadataBackup>, EncodeError>, cx: &mut Context<'_>) {
        if self.is_enabled() {
            self.backups.on_encoded(backup, cx);
        }
    }

    /// Makes the next [`Self::flush`] look at a partition.
    pub(crate) fn touch(&mut self, log: LogId) {
        if self.is_enabled() {
            self.touched.insert(log);
        }
    }

    pub(crate) fn on_topic_deleted(&mut self, topic_id: TopicId) {
        self.touched.extend(self.topic.segments.logs_of(topic_id));
    }

    /// Returns whether this broker keeps the logs of deleted topics for the backup.
    pub(crate) fn keeps_deleted_logs(&self, cx: &Context<'_>) -> bool {
        self.is_enabled() && backups::interval_ms(cx).is_some()
    }

    pub(crate) const fn deleted(&mut self) -> &mut DeletedLogs {
        &mut self.backups.deleted
    }

    /// Returns whether the node has a store, or keeps deleted logs from a time when it had one.
    pub(crate) fn may_have_work(&self) -> bool {
        self.is_enabled() || !self.backups.deleted.is_empty()
    }

    /// Deletes the kept logs if backups have been turned off, or if they fail while the space is needed.
    pub(crate) fn check_deleted_logs(&mut self, log_dirs: &LogDirs, cx: &mut Context<'_>) {
        if cfg!(target_family = "wasm") || self.backups.deleted.is_empty() {
            return;
        }

        if backups::interval_ms(cx).is_none() {
            self.backups.deleted.release_all(cx);
        } else if log_dirs.has_full() {
            self.backups.on_log_dir_full(log_dirs.full(), cx);
        }
    }

    /// Returns whether `__remote_log_metadata` has to be created.
    pub(crate) fn take_need_for_topic(&mut self) -> bool {
        core::mem::take(&mut self.needs_topic)
    }

    pub(crate) fn on_timer(&mut self, timer: RemoteTimer, cx: &mut Context<'_>) {
        match timer {
            _ if !self.is_enabled() => {}
            RemoteTimer::MetadataReads | RemoteTimer::MetadataWrites => self.topic.on_timer(timer, cx),
            RemoteTimer::Partition(log) => self.touch(log),
            // The flush at the end of the step sees what is due.
            RemoteTimer::Jobs | RemoteTimer::Backup => {}
        }
    }

    pub(crate) fn on_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        let changes = self.topic.on_response(call, body, cx);
        for segment in changes.added {
            let upload = self.tasks.get_mut(&segment.log).and_then(|task| task.upload.as_mut());
            if let Some(upload) = upload
                && upload.segment.id == segment.id
            {
                upload.is_listed = true;
            }
        }

        self.touched
            .extend(changes.logs.into_iter().filter(|log| self.topic.is_loaded(*log) || self.tasks.contains_key(log)));

        if !changes.loaded.is_empty() {
            let is_loaded =
                |log: &LogId| self.topic.partition_of(*log).is_some_and(|it| changes.loaded.contains(&it.partition));
            self.touched.extend(self.tasks.keys().copied().chain(self.topic.segments.logs()).filter(is_loaded));
        }

        if let Some(reason) = changes.malformed {
            warn(None, reason.into(), cx);
        }
    }

    pub(crate) fn on_report(&mut self, report: &RemoteReport, replicas: &mut Replicas, cx: &mut Context<'_>) {
        if self.leftovers.on_report(report, cx) {
            return self.health.on_leftovers_deleted(&report.result);
        }

        self.health.on_report(report, replicas, cx);
        let RemoteReport { ticket, job, result } = report;
        match job {
            RemoteJob::Upload(segment, _) => self.on_uploaded(segment, result, cx),
            RemoteJob::Probe(segments) => self.on_probed(segments, result, replicas, cx),
            RemoteJob::Delete(job) => self.on_deleted(job.segments[0].log, *ticket, result, cx),
            RemoteJob::LoadPrefix(segment) => self.on_prefix_loaded(segment.log, *ticket, result, replicas, cx),
            RemoteJob::BackUp(_) | RemoteJob::FindBackup(_) | RemoteJob::Heartbeat { .. } => {
                self.backups.on_report(job, result, &mut self.throttle, cx);
            }
            RemoteJob::Check { .. } | RemoteJob::Read(..) | RemoteJob::FindOffset(..) => {}
        }
    }

    /// Handles the touched partitions, and starts the jobs and requests that are due.
    pub(crate) fn flush(&mut self, replicas: &mut Replicas, cx: &mut Context<'_>) {
        self.follow_metadata(cx);

        for _ in 0..PARTITIONS_PER_STEP {
            let Some(log) = self.touched.pop_first() else { break };
            self.advance(log, replicas, cx);
        }

        if !self.touched.is_empty() {
            cx.timers.set(cx.now.mono.plus_ms(1), Timer::Remote(RemoteTimer::Jobs));
        }

        self.health.check_store(cx);
        self.start_lookups(replicas, cx);

        // The backup comes first, because an upload uses the quota up as soon as it starts.
        self.flush_backup(replicas, cx);
        self.start_uploads(cx);
        self.start_probes(replicas, cx);
        self.start_deletions(cx);
        self.leftovers.flush(&self.ids, cx);

        if self.ids.history().is_none()
            && backups::interval_ms(cx).is_some()
            && !self.topic_backoff.is_running(cx.now.mono)
        {
            self.needs_topic = true;
            back_off(&mut self.topic_backoff, RemoteTimer::Jobs, cx);
        }

        self.topic.send(cx);
    }

    /// Touches all partitions if `__remote_log_metadata` has been created or deleted, or the store's mode has changed.
    fn follow_metadata(&mut self, cx: &Context<'_>) {
        let was_read_only = self.is_read_only;
        self.is_read_only = cx.config.remote_storage.is_read_only;

        let is_new_topic = self.topic.follow(cx.image);
        if is_new_topic {
            self.ids.follow(cx.image);

            // The records of the work in progress will never be read back.
            for task in self.tasks.values_mut() {
                task.upload.take_if(|upload| !upload.is_copying());
                task.deletion.take_if(|deletion| !deletion.is_running());
            }

            self.touched.extend(self.tasks.keys().copied());
        } else if was_read_only != self.is_read_only {
            self.touched.extend(self.tasks.keys().copied());
            self.health.request_check();
        }
    }

    /// Brings a partition's lineage and its work up to date.
    fn advance(&mut self, log: LogId, replicas: &mut Replicas, cx: &mut Context<'_>) {
        let has_segments = self.topic.segments.get(log).is_some();
        if let Some(replica) = replicas.get(log)
            && replica.is_online()
            && !replica.is_reopening()
            && (replica.is_tiered() || replica.is_remote(replica.log_start_offset()) || has_segments)
        {
            self.update_replica(log, replicas, cx);
        }

        // A partition needs a task while this broker hosts it, or while the segments of its deleted topic remain.
        let replica = replicas.get(log).filter(|replica| replica.is_online());
        let is_hosted = replica.is_some_and(|replica| replica.is_tiered() || has_segments);
        let is_orphan = has_segments && cx.image.topics.by_id(log.topic_id).is_none();
        if !is_hosted && !is_orphan && !self.tasks.contains_key(&log) {
            return self.health.forget(log);
        }

        let task = self.tasks.entry(log).or_default();
        task.is_led = match replica {
            Some(replica) => replica.is_leader(),
            None => task.is_led && is_orphan,
        };

        let leader = replica.filter(|replica| replica.is_leader() && !self.is_read_only);
        self.advance_upload(log, leader, cx);
        self.advance_deletion(log, leader, cx);

        let is_still_orphan = is_orphan && self.topic.segments.get(log).is_some();
        if self.tasks[&log].is_idle() && !is_hosted && !is_still_orphan {
            self.tasks.remove(&log);
            return self.health.forget(log);
        }

        self.review_task(log, is_orphan, replicas, cx);

        if replica.is_some_and(|replica| replica.is_tiered() && replica.is_leader())
            && self.topic.partition_of(log).is_none()
        {
            self.needs_topic = true;
        }
    }

    /// Clears a partition's failures that no longer apply, and has it touched again if it waits for something.
    fn review_task(&mut self, log: LogId, is_orphan: bool, replicas: &Replicas, cx: &mut Context<'_>) {
        let task = self.tasks.get_mut(&log).expect("the caller has created the task");
        if !task.is_led {
            task.backlog = UploadBacklog::default();
            self.health.clear(log, Operation::Upload);
        }
        if !task.is_led || task.deletion.is_none() {
            self.health.clear(log, Operation::Delete);
        }

        // Without the topic's records, nothing else would touch the partition soon.
        let awaits_tier = replicas.get(log).is_some_and(|replica| replica.is_online() && replica.awaits_tier());
        let is_waiting = !self.topic.is_loaded(log) || !task.is_idle() || awaits_tier;
        if is_waiting
            && has_lasted(&task.backoff)
            && let Some(reason) = self.topic.error(log)
        {
            self.health.fail(log, Operation::Metadata, &reason, replicas, cx);
        } else {
            self.health.clear(log, Operation::Metadata);
        }

        if is_waiting || is_orphan {
            back_off(&mut task.backoff, RemoteTimer::Partition(log), cx);
        }
    }

    /// Updates a replica's lineage, and with it what the replica may delete.
    fn update_replica(&mut self, log: LogId, replicas: &mut Replicas, cx: &mut Context<'_>) {
        if self.topic.segments.get(log).is_some_and(|segments| segments.is_topic_reported_deleted) {
            return;
        }

        let replica = replicas.get_mut(log).expect("the caller has looked the replica up");
        if replica.is_leader() {
            self.check_tier(replica, cx);
        }

        let gap = self.rebuild_lineage(replica);
        let gap = self.delete_lost_records(replica, gap, cx);

        let is_in_sync = cx.image.partition(log).is_some_and(|partition| partition.isr.contains(&cx.config.node_id));
        self.health.on_replica_changed(replica, is_in_sync && !replica.awaits_tier(), cx);
        self.advance_probe(replica);

        match gap {
            Some(gap) => {
                let first = gap.start;
                let last = gap.end.get() - 1;
                let reason = format!(
                    "offsets {first} to {last} are neither on this broker nor in a remote segment that is listed in \
                     __remote_log_metadata. To give them up, trim only this partition before offset {}",
                    gap.end
                );
                self.health.fail(log, Operation::Lineage, &reason, replicas, cx);
            }
            None => self.health.clear(log, Operation::Lineage),
        }
    }

    /// Derives a replica's lineage from the listed segments. Returns the first offsets that should be remote, but are
    /// in no segment.
    fn rebuild_lineage(&mut self, replica: &mut Replica) -> Option<Range<Offset>> {
        let log = replica.log;
        let remote = replica.log_start_offset()..replica.local_log_start_offset();
        let lineage = self.topic.is_loaded(log).then(|| {
            let finished = self.topic.segments.finished(log);
            Lineage::new(finished, &replica.derived().epochs(), &(remote.start..replica.log_end_offset()))
        });

        let links = lineage.as_ref().map_or(&[][..], |lineage| lineage.from(remote.start));
        let task = self.tasks.entry(log).or_default();
        task.segments = links.len();
        task.size_bytes = links.iter().map(|link| link.size_bytes()).sum();

        let gap = lineage.as_ref().and_then(|lineage| lineage.first_gap(&remote));
        replica.set_lineage(lineage);
        gap
    }

    /// Raises the log start offset past the remote records that are gone on purpose. Returns the `gap` if that does not
    /// explain it.
    fn delete_lost_records(
        &self,
        replica: &mut Replica,
        gap: Option<Range<Offset>>,
        cx: &mut Context<'_>,
    ) -> Option<Range<Offset>> {
        // Tiering has been turned off, which deletes the records that are only remote (KIP-950).
        if !replica.is_tiered() {
            replica.propose_log_start(Proposer::Tiering, replica.local_log_start_offset(), cx.effects);
            return None;
        }

        // An earlier leader has deleted these segments, but this replica has missed its log start offset.
        let gap = gap?;
        if let Some(segments) = self.topic.segments.get(replica.log)
            && gap.start < segments.deleted_end
        {
            replica.propose_log_start(Proposer::Tiering, gap.end.min(segments.deleted_end), cx.effects);
            return None;
        }

        Some(gap)
    }
}

/// Starts a job, and returns its ticket.
fn start(job: RemoteJob, cx: &mut Context<'_>) -> Ticket {
    let ticket = cx.tickets.next();
    cx.effects.push(Effect::Remote(ticket, Box::new(job)));
    ticket
}

/// Logs a failure.
fn warn(part: Option<PartitionName>, reason: Arc<str>, cx: &mut Context<'_>) {
    let node = cx.config.node_id;
    cx.events.report(Cause::Storage, || EventKind::Remote { part, node, change: RemoteChange::Failed { reason } });
}
