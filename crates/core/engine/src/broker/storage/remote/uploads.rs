//! A leader uploads its closed segments, oldest first and one at a time.
//!
//! | stage | ends when | next |
//! |---|---|---|
//! | none | a lookup finds a closed segment below the last stable offset | write COPY_SEGMENT_STARTED; `Starting` |
//! | `Starting` | that record is read back, and the quota allows the upload | `Copying` |
//! | `Copying` | the objects are written | write COPY_SEGMENT_FINISHED; `Ending` |
//! | `Copying` | the upload fails | write DELETE_SEGMENT_STARTED; `Ending` |
//! | `Ending` | that record is read back | none |
//!
//! Each attempt has a new segment id, because the requests of a failed attempt may still take effect.

use alloc::sync::Arc;

use ottla_protocol::ids::{LogId, Uuid};
use ottla_storage_api::log::{DiskJob, StorageError, Ticket, Upload as NextUpload, UploadBacklog, UploadQuery};
use ottla_storage_api::remote::{RemoteJob, RemoteOutcome, RemoteSegment, SegmentState};

use super::deletions::expire;
use super::retries::back_off;
use super::status::{Operation, has_store_failed};
use super::{Remote, start};
use crate::context::{Context, RemoteTimer, Timer};
use crate::interface::effect::Effect;
use crate::replica::{Replica, Replicas};

/// The number of lookups, and of uploads, that run at a time.
const MAX_LOOKUPS: usize = 4;
const MAX_UPLOADS: usize = 4;

/// The upload of one segment. The [module's table](self) has its stages.
///
/// Invariant: objects are written only while the segment is listed, so that some leader deletes them after a failure.
#[derive(Debug)]
pub(super) struct Upload {
    pub(super) segment: Arc<RemoteSegment>,
    /// The last segment in the lineage when the upload was planned.
    earlier: Option<Arc<RemoteSegment>>,
    stage: Stage,
    /// Whether COPY_SEGMENT_STARTED has been read back. The same response may also have deleted the segment.
    pub(super) is_listed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Starting,
    Copying,
    Ending,
}

impl Upload {
    fn plan(id: Uuid, next: NextUpload, leader: &Replica, cx: &Context<'_>) -> Self {
        let segment = RemoteSegment {
            log: leader.log,
            topic: leader.name.topic.clone(),
            id,
            size_bytes: next.size_bytes,
            max_timestamp: next.max_timestamp,
            arrived_at: next.arrived_at,
            epochs: leader.derived().epochs().slice(&next.offsets),
            has_abort_markers: next.has_abort_markers,
            broker: cx.config.node_id,
            created_at: cx.now.wall,
            offsets: next.offsets,
        };

        let last_link = leader.lineage().and_then(|lineage| lineage.from(leader.log_start_offset()).last());
        let earlier = last_link.map(|link| Arc::clone(&link.segment));
        Self { segment: Arc::new(segment), earlier, stage: Stage::Starting, is_listed: false }
    }

    pub(super) fn is_copying(&self) -> bool {
        self.stage == Stage::Copying
    }
}

impl Remote {
    /// Returns whether a replica's records leave its disk for tiered storage, as far as this broker knows.
    pub(crate) fn is_uploading(&self, replica: &Replica) -> bool {
        replica.uploads_segments() && !self.is_read_only && self.health.is_working_for(replica.log)
    }

    /// `leader` is the local replica, if it leads and may modify the store.
    pub(super) fn advance_upload(&mut self, log: LogId, leader: Option<&Replica>, cx: &mut Context<'_>) {
        let task = self.tasks.get_mut(&log).expect("the caller has created the task");
        if let Some(upload) = &mut task.upload {
            let state = self.topic.segments.state(&upload.segment);
            let is_started = state == Some(SegmentState::CopyStarted);
            match upload.stage {
                Stage::Starting if is_started && leader.is_some_and(Replica::uploads_segments) => {
                    self.uploads.push(log)
                }
                Stage::Starting if is_started => {
                    self.topic.write(&upload.segment, SegmentState::DeleteStarted, cx);
                    upload.stage = Stage::Ending;
                }
                Stage::Starting => {
                    // Otherwise another leader has deleted the segment, or may do so, or the topic has lost records.
                    let awaits_record = state.is_none() && !upload.is_listed && self.topic.is_loaded(log);
                    if !awaits_record || leader.is_none() {
                        task.upload = None;
                    }
                }
                Stage::Copying => {}
                Stage::Ending if is_started => {}
                Stage::Ending => {
                    if self.topic.segments.is_deleted(&upload.segment) {
                        self.leftovers.push(Arc::clone(&upload.segment), cx);
                    }
                    task.upload = None;
                }
            }
        }

        if task.is_led {
            self.lookups.push(log);
        }
    }

    /// Lookups also run during an upload, so that the lag stays current while uploads fail (KAFKA-19995).
    pub(super) fn start_lookups(&mut self, replicas: &Replicas, cx: &mut Context<'_>) {
        while let Some(log) = self.lookups.pop(MAX_LOOKUPS, cx.now.mono) {
            let Some(replica) = replicas.get(log) else { continue };
            if !replica.is_tiered() || !is_serving_leader(replica) {
                continue;
            }

            let ticket = cx.tickets.next();
            let from = replica.uploaded_end();
            let upper = replica.last_stable_offset();
            cx.effects.push(Effect::Disk(DiskJob::FindUpload(
                ticket,
                UploadQuery { log, from, upper, now: cx.best_now().wall },
            )));
            self.running_lookups.insert(ticket, (log, from));
            self.lookups.on_started();
        }
    }

    pub(crate) fn on_upload_found(
        &mut self,
        ticket: Ticket,
        result: Result<UploadBacklog, StorageError>,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) {
        let Some((log, from)) = self.running_lookups.remove(&ticket) else { return };
        if !self.is_enabled() {
            return;
        }

        self.lookups.on_ended(false, cx);

        let (Some(replica), Some(task)) = (replicas.get(log), self.tasks.get_mut(&log)) else { return self.touch(log) };
        let is_current = is_serving_leader(replica) && replica.uploaded_end() == from;
        if !is_current {
            return self.touch(log);
        }

        let mut backlog = match result {
            Ok(backlog) if replica.uploads_segments() => backlog,
            Ok(UploadBacklog { size_bytes, .. }) => UploadBacklog { size_bytes, ..UploadBacklog::default() },
            Err(error) => {
                back_off(&mut task.backoff, RemoteTimer::Partition(log), cx);
                return self.health.fail(log, Operation::Upload, &error.detail, replicas, cx);
            }
        };

        // After a failure of the local log, the next attempt waits for the partition's own backoff.
        let may_start = task.upload.is_none() && !self.is_read_only && task.retry_at <= cx.now.mono;
        match backlog.next.take() {
            Some(next) if may_start && next.offsets.end <= replica.last_stable_offset() => {
                let upload = Upload::plan(self.ids.next(), next, replica, cx);
                self.topic.write(&upload.segment, SegmentState::CopyStarted, cx);
                task.upload = Some(upload);
                back_off(&mut task.backoff, RemoteTimer::Partition(log), cx);
            }
            // The segment waits for replication or for a transaction, and neither touches the partition.
            _ if backlog.due_segments > 0 => back_off(&mut task.backoff, RemoteTimer::Partition(log), cx),
            _ => {
                self.health.clear(log, Operation::Upload);
                if task.is_idle() {
                    task.backoff.reset();
                }
            }
        }

        task.backlog = backlog;
        expire(log, task.backlog.size_bytes, replicas, cx);
    }

    pub(super) fn start_uploads(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.mono;
        while !self.uploads.is_empty()
            && !self.throttle.is_exceeded(now)
            && let Some(log) = self.uploads.pop(MAX_UPLOADS, now)
        {
            let Some(upload) = self.tasks.get_mut(&log).and_then(|task| task.upload.as_mut()) else { continue };
            let is_started = upload.stage == Stage::Starting
                && self.topic.segments.state(&upload.segment) == Some(SegmentState::CopyStarted);
            if !is_started || self.is_read_only {
                continue;
            }

            upload.stage = Stage::Copying;
            self.throttle.record(now, upload.segment.size_bytes.into());
            self.uploads.on_started();
            start(RemoteJob::Upload(Arc::clone(&upload.segment), upload.earlier.clone()), cx);
        }

        if !self.uploads.is_empty() && self.quota_timer <= now && self.throttle.is_exceeded(now) {
            self.quota_timer = self.throttle.available_at(now);
            cx.timers.set(self.quota_timer, Timer::Remote(RemoteTimer::Jobs));
        }
    }

    /// A segment is valid even if this broker has lost the leadership since, because the job has verified its epochs.
    pub(super) fn on_uploaded(
        &mut self,
        segment: &Arc<RemoteSegment>,
        result: &Result<RemoteOutcome, StorageError>,
        cx: &mut Context<'_>,
    ) {
        self.uploads.on_ended(has_store_failed(result), cx);
        self.touch(segment.log);

        let task = self.tasks.get_mut(&segment.log).expect("a task stays while its upload runs");
        task.upload = None;

        let exists = cx.image.topics.by_id(segment.log.topic_id).is_some();
        if exists && self.topic.segments.state(segment) == Some(SegmentState::CopyStarted) {
            let state = if result.is_ok() { SegmentState::CopyFinished } else { SegmentState::DeleteStarted };
            self.topic.write(segment, state, cx);
            task.upload =
                Some(Upload { segment: Arc::clone(segment), earlier: None, stage: Stage::Ending, is_listed: true });
        } else {
            self.leftovers.push(Arc::clone(segment), cx);
        }

        match result {
            Ok(_) => task.backoff.reset(),
            Err(_) if has_store_failed(result) => {}
            Err(_) => task.retry_at = cx.now.mono.plus_ms(cx.config.remote_storage.max_backoff_ms),
        }
    }
}

/// Returns whether the replica leads, and knows which of its records are already remote.
fn is_serving_leader(replica: &Replica) -> bool {
    replica.check_leader(None).is_ok() && replica.lineage().is_some()
}
