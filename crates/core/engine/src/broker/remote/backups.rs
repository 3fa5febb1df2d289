//! Keeps the backups of the partitions that this broker leads within `ottla.backup.interval.ms` (ADR 0026).
//!
//! Twice per interval, a scan queues the partitions that have changed. The backup is *complete* as of the latest scan
//! before which every change has been copied. The unfenced broker with the lowest id also copies the cluster's
//! metadata.
//!
//! That time says nothing about the records that a new leader has inherited. So a broker also confirms each log on its
//! own, and a restore combines those marks (`restore::Coverage`).

use alloc::boxed::Box;
use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use ottla_protocol::log::{LogId, StorageError, StorageErrorKind};
use ottla_protocol::remote::{BackupMark, LogBackup, LogMark, MetadataBackup, RemoteJob, RemoteOutcome};
use ottla_protocol::wire::EncodeError;

use super::queue::JobQueue;
use super::{Remote, start, status};
use crate::context::{Context, RemoteTimer, Timer};
use crate::effect::{Deferred, Effect};
use crate::input::Input;
use crate::metadata::has_backup;
use crate::raft::batches::VersionedRecord;
use crate::raft::snapshot_file;
use crate::replica::{Replica, Replicas};
use crate::snapshot_id::SnapshotId;
use crate::time::Mono;

/// The number of jobs that run at a time.
const MAX_JOBS: usize = 8;
/// The number of replicas that one step scans.
const REPLICAS_PER_STEP: usize = 500;
/// How often unchanged logs get a job too, which replaces any objects that have disappeared.
const VERIFY_INTERVAL_MS: i64 = 6 * 3_600_000;

#[derive(Debug, Default)]
pub(super) struct Backups {
    /// `ottla.backup.interval.ms` as of the last step.
    interval_ms: Option<i64>,
    next_scan: Mono,
    /// The first scan that starts from this time on queues all logs.
    verify_at: Timestamp,
    /// The start of the scan in progress, and the last replica that it has visited.
    scan: Option<(Timestamp, Option<LogId>)>,
    /// The start of the last scan that has ended, or else the time at which backups were turned on.
    scanned_at: Timestamp,
    has_scanned: bool,
    /// What the backup has of each partition, and of the metadata log.
    copied: OrdMap<LogId, Copied>,
    /// When the backup of each log was last known to be complete.
    confirmed: OrdMap<LogId, LogMark>,
    /// The logs that have changes without a copy.
    pending: OrdMap<LogId, Pending>,
    queue: JobQueue,
    /// The time up to which the bucket says that the backup is complete, and whether a later one is being written.
    marked_at: Option<Timestamp>,
    is_marking: bool,
    /// The latest time that was written, or has failed to be.
    attempted_mark: Option<Timestamp>,
    /// The time from which the lag is measured until there is a mark.
    enabled_at: Timestamp,
    last_error: Option<Arc<str>>,
    pub(super) overdue: Option<Arc<str>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Copied {
    offsets: Range<Offset>,
    uploaded_end: Offset,
    leader_epoch: LeaderEpoch,
}

#[derive(Debug)]
struct Pending {
    /// All changes before this time have been copied.
    since: Timestamp,
    running: Option<Running>,
}

/// The state of a log when its job was started.
#[derive(Debug)]
struct Running {
    end: Offset,
    started_at: Timestamp,
    /// What the job confirms if it reaches `end`.
    mark: Option<LogMark>,
}

impl Copied {
    fn of(replica: &Replica) -> Self {
        let offsets = replica.log_start_offset()..replica.high_watermark();
        Self { offsets, uploaded_end: replica.uploaded_end(), leader_epoch: replica.leader_epoch() }
    }
}

impl Backups {
    /// Returns the first offset of a partition that its backup may refer to.
    pub(super) fn log_start(&self, log: LogId, cx: &Context<'_>) -> Offset {
        let start = self.copied.get(&log).map_or(Offset::ZERO, |copied| copied.offsets.start);
        if cx.config.remote_storage.backup_interval_ms.is_some() { start } else { Offset::new(i64::MAX) }
    }

    /// Returns the time of the oldest write that a restore may lose, or `None` if there are no backups.
    pub(super) fn complete_at(&self) -> Option<Timestamp> {
        self.interval_ms.map(|_| self.marked_at.unwrap_or(self.enabled_at))
    }

    pub(super) fn flush(&mut self, replicas: &Replicas, cx: &mut Context<'_>) {
        let config = &cx.config.remote_storage;
        let interval_ms = config.backup_interval_ms.filter(|_| !config.is_read_only);
        if interval_ms != self.interval_ms {
            if self.interval_ms.is_none() {
                (self.verify_at, self.scan) = (cx.now.wall, None);
                (self.enabled_at, self.scanned_at, self.marked_at, self.has_scanned) =
                    (cx.now.wall, cx.now.wall, None, false);
            }
            (self.interval_ms, self.next_scan, self.overdue) = (interval_ms, cx.now.mono, None);
        }
        let Some(interval_ms) = interval_ms else { return };
        if self.next_scan <= cx.now.mono {
            self.continue_scan(interval_ms, replicas, cx);
        }
        while let Some(log) = self.queue.pop(MAX_JOBS, cx.now.mono) {
            self.start_job(log, replicas, cx);
        }
        if self.pending.is_empty() {
            self.mark(self.scanned_at, cx);
        }
    }

    fn continue_scan(&mut self, interval_ms: i64, replicas: &Replicas, cx: &mut Context<'_>) {
        let (started_at, after) = self.scan.take().unwrap_or((cx.now.wall, None));
        let is_verifying = started_at >= self.verify_at;
        let slice: Vec<&Replica> = replicas.iter_after(after).take(REPLICAS_PER_STEP).collect();
        for replica in slice.iter().filter(|replica| is_backed_up(replica)) {
            let is_changed = || is_verifying || self.copied.get(&replica.log) != Some(&Copied::of(replica));
            if replica.high_watermark() > Offset::ZERO && is_changed() {
                self.add_pending(replica.log);
            } else if let Some(mark) = mark_of(replica, started_at) {
                self.confirmed.insert(mark.log, mark);
            }
        }
        let delay_ms = if let Some(last) = slice.get(REPLICAS_PER_STEP - 1) {
            self.scan = Some((started_at, Some(last.log)));
            1
        } else {
            let copied_end = self.copied.get(&LogId::METADATA).map(|copied| copied.offsets.end);
            if copies_metadata(cx) && (is_verifying || copied_end != Some(cx.image.end_offset)) {
                self.add_pending(LogId::METADATA);
            } else if copies_metadata(cx) {
                self.confirmed.insert(LogId::METADATA, metadata_mark(started_at, cx.image.end_offset));
            }
            if is_verifying {
                self.verify_at = Timestamp::new(started_at.get().saturating_add(VERIFY_INTERVAL_MS));
            }
            // Includes the logs that have waited for their lineage, and that this broker no longer leads.
            self.pending.iter().filter(|(_, it)| it.running.is_none()).for_each(|(log, _)| self.queue.push(*log));
            self.copied.retain(|log, _| *log == LogId::METADATA || replicas.get(*log).is_some_and(Replica::is_leader));
            self.confirmed.retain(|log, _| *log == LogId::METADATA || replicas.get(*log).is_some());
            let oldest = self.pending.values().map(|pending| pending.since).min();
            self.mark(oldest.unwrap_or(started_at), cx);
            (self.scanned_at, self.has_scanned) = (started_at, true);
            let is_late = |at: &Timestamp| cx.now.wall.get() - at.get() > interval_ms + interval_ms / 10;
            self.overdue = self.complete_at().max(oldest).filter(is_late).map(|at| {
                let cause = self.last_error.as_deref().unwrap_or("the uploads take longer than half the interval");
                format!("a restore would lose the last {} s of writes: {cause}", (cx.now.wall.get() - at.get()) / 1000)
                    .into()
            });
            interval_ms / 2
        };
        self.next_scan = cx.now.mono.plus_ms(delay_ms.max(1));
        cx.timers.set(self.next_scan, Timer::Remote(RemoteTimer::Backup));
    }

    fn add_pending(&mut self, log: LogId) {
        if self.pending.entry(log).or_insert(Pending { since: self.scanned_at, running: None }).running.is_none() {
            self.queue.push(log);
        }
    }

    /// Records in the bucket that the backup is complete up to a time.
    fn mark(&mut self, at: Timestamp, cx: &mut Context<'_>) {
        // Until each log has had a job, nothing is known about the time before backups were turned on.
        let is_known = self.has_scanned && (at > self.enabled_at || self.pending.is_empty());
        if is_known && !self.is_marking && self.attempted_mark < Some(at) {
            (self.is_marking, self.attempted_mark) = (true, Some(at));
            let logs = self.confirmed.values().copied().collect();
            let mark = BackupMark { broker: cx.config.node_id, at, logs, has_predecessor: self.marked_at.is_some() };
            start(RemoteJob::MarkBackedUp(mark), cx);
        }
    }

    fn start_job(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        let Some(pending) = self.pending.get_mut(&log).filter(|pending| pending.running.is_none()) else { return };
        let (end, mark) = match replicas.get(log).filter(|it| is_backed_up(it) && it.high_watermark() > Offset::ZERO) {
            // The next scan tries again. Until then, it is unknown which records need no copy.
            Some(replica) if replica.is_tiered() && replica.lineage().is_none() => return,
            Some(replica) => {
                let Copied { offsets, uploaded_end, leader_epoch } = Copied::of(replica);
                let (sequence, metadata_offset, now) = (cx.tickets.next().0, cx.image.end_offset, cx.now.wall);
                start(
                    RemoteJob::BackUpLog(LogBackup { log, leader_epoch, sequence, metadata_offset, uploaded_end, now }),
                    cx,
                );
                (offsets.end, mark_of(replica, now))
            }
            None if log == LogId::METADATA && copies_metadata(cx) => {
                encode_metadata(cx);
                (cx.image.end_offset, Some(metadata_mark(cx.now.wall, cx.image.end_offset)))
            }
            None => {
                self.pending.remove(&log);
                return;
            }
        };
        pending.running = Some(Running { end, started_at: cx.now.wall, mark });
        self.queue.on_started();
    }

    /// Returns the partition whose backup has changed.
    pub(super) fn on_report(
        &mut self,
        job: &RemoteJob,
        result: &Result<RemoteOutcome, StorageError>,
        cx: &mut Context<'_>,
    ) -> Option<LogId> {
        let (log, copied) = match (job, result) {
            (RemoteJob::BackUpLog(job), Ok(RemoteOutcome::BackedUp(offsets))) => (
                job.log,
                Ok(Copied { offsets: offsets.clone(), uploaded_end: job.uploaded_end, leader_epoch: job.leader_epoch }),
            ),
            (RemoteJob::BackUpLog(job), Err(error)) => (job.log, Err(&*error.detail)),
            (RemoteJob::BackUpMetadata(job), _) => {
                let copied = Copied {
                    offsets: Offset::ZERO..job.end_offset,
                    uploaded_end: Offset::ZERO,
                    leader_epoch: LeaderEpoch::new(0),
                };
                (LogId::METADATA, result.as_ref().map(|_| copied).map_err(|error| &*error.detail))
            }
            (RemoteJob::MarkBackedUp(mark), _) => {
                self.is_marking = false;
                match result {
                    Ok(_) => self.on_marked(mark.at, cx.now.wall),
                    // Start over, as if backups had just been turned on.
                    Err(error) if error.kind == StorageErrorKind::RemoteCorrupt => {
                        self.interval_ms = None;
                        status::warn(None, error.detail.as_str().into(), cx);
                    }
                    Err(error) => self.last_error = Some(error.detail.as_str().into()),
                }
                return None;
            }
            _ => unreachable!("the caller passes only the reports of backups"),
        };
        self.on_copied(log, copied, cx);
        Some(log)
    }

    fn on_marked(&mut self, at: Timestamp, now: Timestamp) {
        self.marked_at = Some(at);
        if self.interval_ms.is_some_and(|interval_ms| now.get() - at.get() <= interval_ms) {
            (self.overdue, self.last_error) = (None, None);
        }
    }

    fn on_copied(&mut self, log: LogId, result: Result<Copied, &str>, cx: &mut Context<'_>) {
        let pending = self.pending.get_mut(&log).expect("a log is pending while its job runs");
        let Running { end, started_at, mark } = pending.running.take().expect("each job is reported once");
        // The storage learns of the high watermark slightly later than this job may have started.
        let is_complete = result.as_ref().is_ok_and(|copied| copied.offsets.end >= end);
        self.confirmed.extend(mark.filter(|_| is_complete).map(|mark| (log, mark)));
        self.queue.on_ended(!is_complete, cx);
        if !is_complete {
            self.queue.push(log);
        } else if started_at < self.scanned_at {
            // A scan has passed during the job, and has not queued the later changes.
            pending.since = started_at;
            self.queue.push(log);
        } else {
            self.pending.remove(&log);
        }
        match result {
            Ok(copied) => drop(self.copied.insert(log, copied)),
            Err(reason) => self.last_error = Some(reason.into()),
        }
    }
}

impl Remote {
    pub(in crate::broker) fn on_backup_encoded(
        &mut self,
        backup: Result<Box<MetadataBackup>, EncodeError>,
        cx: &mut Context<'_>,
    ) {
        match backup {
            _ if !self.is_enabled() => {}
            Ok(backup) => _ = start(RemoteJob::BackUpMetadata(*backup), cx),
            Err(error) => {
                self.backups.on_copied(LogId::METADATA, Err(&format!("cannot encode the metadata: {error}")), cx)
            }
        }
    }
}

fn is_backed_up(replica: &Replica) -> bool {
    replica.check_leader(None).is_ok() && has_backup(&replica.name.topic)
}

/// Returns `None` while an earlier leader may have committed records beyond the high watermark.
fn mark_of(replica: &Replica, at: Timestamp) -> Option<LogMark> {
    let (log, leader_epoch, end_offset) = (replica.log, replica.leader_epoch(), replica.high_watermark());
    replica.is_high_watermark_current().then_some(LogMark { log, leader_epoch, at, end_offset })
}

const fn metadata_mark(at: Timestamp, end_offset: Offset) -> LogMark {
    LogMark { log: LogId::METADATA, leader_epoch: LeaderEpoch::new(0), at, end_offset }
}

fn copies_metadata(cx: &Context<'_>) -> bool {
    cx.image.brokers.iter().find(|(_, broker)| !broker.is_fenced).is_some_and(|(id, _)| *id == cx.config.node_id)
}

fn encode_metadata(cx: &mut Context<'_>) {
    let (image, now) = (Arc::clone(cx.image), cx.now.wall);
    cx.effects.push(Effect::EncodeSnapshot(Deferred::new(move || {
        let id = SnapshotId { end_offset: image.end_offset, epoch: image.epoch };
        let mut topics: Vec<_> = image.topics.iter().map(|topic| topic.id).collect();
        let records: Vec<_> = image.to_records().into_iter().map(VersionedRecord::of).collect();
        // While the image is shared, the node has to copy it in order to apply a record.
        drop(image);
        topics.sort_unstable();
        let snapshot = snapshot_file::write(id, Vec::new(), &records, now, now);
        Input::BackupEncoded(
            snapshot.map(|snapshot| Box::new(MetadataBackup { end_offset: id.end_offset, snapshot, topics })),
        )
    })));
}
