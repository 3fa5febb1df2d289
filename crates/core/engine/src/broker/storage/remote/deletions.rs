//! Applies retention to remote records, and deletes segments.
//!
//! Neither the store nor the topic fences a deposed leader. So a broker deletes only what no later leader can need:
//!
//! - A segment below the low watermark (ADR 0031), unless a later leader has written some of its records.
//! - An unfinished upload whose records a finished one has.
//! - Its own upload that has failed.
//! - The segments of a deleted topic.
//!
//! DELETE_SEGMENT_STARTED is read back before any object is deleted. That record also makes the next leader finish the
//! deletion, and raise its log start offset. The objects stay in the store for as long as a backup holds them.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::{LogId, Offset, Uuid};
use ottla_storage_api::log::{StorageError, Ticket, bytes_until_excess, retained_until};
use ottla_storage_api::remote::{Link, RemoteOutcome, RemoteSegment, SegmentState};

use super::segments::LogSegments;
use super::status::has_store_failed;
use super::{Remote, start};
use crate::context::Context;
use crate::primitives::time::Now;
use crate::replica::{Followers, Proposer, Replica, Replicas};

/// The number of jobs that run at a time, and of the segments in one job.
const MAX_DELETIONS: usize = 4;
const MAX_SEGMENTS: usize = 100;

/// The deletion of some segments of one partition. It passes through the [stages](Stage) in their order, except that a
/// failed job is queued again. Invariant: the job runs only once DELETE_SEGMENT_STARTED has been read back for all
/// segments, and a running deletion is never dropped.
#[derive(Debug)]
pub(super) struct Deletion {
    segments: Vec<Arc<RemoteSegment>>,
    stage: Stage,
    /// Whether the job also deletes the cluster's segments of the partition that no record lists.
    is_sweep: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// DELETE_SEGMENT_STARTED is being written.
    Starting,
    Queued,
    Running(Ticket),
    /// DELETE_SEGMENT_FINISHED is being written.
    Ending,
}

/// Which segments of a partition this broker may delete.
#[derive(Debug, Clone, Copy)]
enum Authority<'a> {
    None,
    /// Those that are obsolete, because this replica leads.
    Leader(&'a Replica),
    /// All of them, because the topic has been deleted.
    Sweep,
}

impl Deletion {
    pub(super) const fn is_running(&self) -> bool {
        matches!(self.stage, Stage::Running(_))
    }
}

/// Raises a leader's log start offset past the remote records that exceed `retention.ms` or `retention.bytes`.
/// `local_bytes` is the size of the records that are not uploaded. The records on the disk have their own retention.
pub(super) fn expire(log: LogId, local_bytes: u64, replicas: &mut Replicas, cx: &mut Context<'_>) {
    let Some(replica) = replicas.get(log) else { return };
    if !replica.config.log.cleanup_policy.delete {
        return;
    }

    if let Some(now) = cx.checked_now()
        && let Some(end) = expired_end(replica, local_bytes, now)
        && let Some(replica) = replicas.get_mut(log)
    {
        replica.propose_log_start(Proposer::RemoteRetention, end, cx.effects);
    }
}

/// Returns the end of the oldest remote segments that exceed the retention, if there are any.
fn expired_end(replica: &Replica, local_bytes: u64, now: Now) -> Option<Offset> {
    let config = &replica.config.log;
    let uploaded_end = replica.uploaded_end();
    let links = replica.lineage()?.from(replica.log_start_offset());
    let uploaded = links.iter().take_while(|link| link.offsets.end <= uploaded_end);

    let mut later_bytes = uploaded.clone().map(Link::size_bytes).sum::<u64>() + local_bytes;

    let held_from = replica.held_from(now.mono);

    // Missing records expire with the segment after them, so that a gap does not stop retention.
    let mut end = None;
    for link in uploaded {
        let size_bytes = link.size_bytes();
        later_bytes -= size_bytes;

        let newest = link.segment.ages_from(config.age_basis);
        let is_excess = config.retention_bytes.is_some_and(|it| bytes_until_excess(size_bytes, later_bytes, it) == 0);
        let is_too_old = config.retention_ms.is_some_and(|ms| now.wall > retained_until(newest, ms));
        let is_held = held_from.is_some_and(|held_from| link.offsets.end > held_from);
        if is_held || !(is_excess || is_too_old) {
            break;
        }

        end = Some(link.offsets.end);
    }

    end
}

impl Remote {
    /// Touches a partition whose segments wait for the low watermark, if that has advanced.
    pub(crate) fn check_low_watermark(&mut self, log: LogId, replicas: &Replicas, cx: &Context<'_>) {
        if let Some(previous) = self.lagging_low_watermarks.get(&log)
            && replicas.get(log).is_some_and(|it| low_watermark(it, cx) > *previous)
        {
            self.touch(log);
        }
    }

    /// `leader` is the local replica, if it leads and may modify the store.
    pub(super) fn advance_deletion(&mut self, log: LogId, leader: Option<&Replica>, cx: &Context<'_>) {
        self.lagging_low_watermarks.remove(&log);

        let segments = if self.topic.is_loaded(log) { self.topic.segments.get(log) } else { None };
        let Some(segments) = segments else {
            if let Some(task) = self.tasks.get_mut(&log) {
                task.deletion.take_if(|deletion| !deletion.is_running());
            }
            return;
        };

        let is_topic_deleted = segments.is_topic_deleted(log, cx.image);
        let is_empty = segments.iter().next().is_none();
        let authority = if is_topic_deleted && self.may_sweep(log, cx) {
            Authority::Sweep
        } else {
            leader.map_or(Authority::None, Authority::Leader)
        };

        self.advance_stage(log, authority);
        if is_topic_deleted && is_empty && self.tasks[&log].deletion.is_none() {
            return self.topic.segments.remove(log);
        }

        if let Some(leader) = leader {
            let low_watermark = low_watermark(leader, cx);
            if low_watermark < leader.log_start_offset() {
                self.lagging_low_watermarks.insert(log, low_watermark);
            }
        }

        self.start_due_deletion(log, authority, cx);
    }

    /// Returns whether this broker deletes the segments of a deleted topic's partition. Its last leader does. But that
    /// one may have crashed, and Apache Kafka deletes only what it has led itself. So the broker that leads the
    /// partition's records in `__remote_log_metadata` does too.
    fn may_sweep(&self, log: LogId, cx: &Context<'_>) -> bool {
        let records_leader = self.topic.partition_of(log).and_then(|records| cx.image.partition(records)?.leader);
        !self.is_read_only && (self.tasks[&log].is_led || records_leader == Some(cx.config.node_id))
    }

    /// Moves the deletion in progress on, if the records that it waits for have been read back.
    fn advance_stage(&mut self, log: LogId, authority: Authority<'_>) {
        let task = self.tasks.get_mut(&log).expect("the caller has created the task");
        let Some(deletion) = &mut task.deletion else { return };

        let mut states = deletion.segments.iter().filter_map(|segment| self.topic.segments.state(segment));
        match deletion.stage {
            Stage::Starting | Stage::Queued if matches!(authority, Authority::None) => task.deletion = None,
            Stage::Starting if states.all(|state| state == SegmentState::DeleteStarted) => {
                deletion.stage = Stage::Queued;
                self.deletions.push(log);
            }
            Stage::Ending if states.next().is_none() => task.deletion = None,
            Stage::Starting | Stage::Queued | Stage::Running(_) | Stage::Ending => {}
        }
    }

    /// Counts the segments that are due, and starts to delete the first of them unless a deletion is in progress.
    fn start_due_deletion(&mut self, log: LogId, authority: Authority<'_>, cx: &Context<'_>) {
        let task = self.tasks.get_mut(&log).expect("the caller has created the task");
        let listed = self.topic.segments.get(log).expect("the caller has found the segments");
        let uploading = task.upload.as_ref().map(|upload| upload.segment.id);

        let due = due_segments(listed, authority, uploading, cx);
        task.expired_segments = due.len();
        if task.deletion.is_some() || due.is_empty() {
            return;
        }

        // Only the last job also deletes what no record lists.
        let is_sweep = matches!(authority, Authority::Sweep) && due.len() <= MAX_SEGMENTS;
        let due: Vec<_> = due.into_iter().take(MAX_SEGMENTS).cloned().collect();

        let mut deletion = Deletion { segments: Vec::new(), stage: Stage::Queued, is_sweep };
        for (segment, state) in due {
            if state != SegmentState::DeleteStarted {
                self.topic.write(&segment, SegmentState::DeleteStarted, cx);
                deletion.stage = Stage::Starting;
            }
            deletion.segments.push(segment);
        }

        task.deletion = Some(deletion);
        self.deletions.push(log);
    }

    pub(super) fn start_deletions(&mut self, cx: &mut Context<'_>) {
        while let Some(log) = self.deletions.pop(MAX_DELETIONS, cx.now.mono) {
            let deletion = self.tasks.get_mut(&log).and_then(|task| task.deletion.as_mut());
            let Some(deletion) = deletion else { continue };
            if deletion.stage != Stage::Queued || self.is_read_only {
                continue;
            }

            let job = self.ids.deletion(deletion.segments.clone(), deletion.is_sweep, cx);
            deletion.stage = Stage::Running(start(job, cx));
            self.deletions.on_started();
        }
    }

    pub(super) fn on_deleted(
        &mut self,
        log: LogId,
        ticket: Ticket,
        result: &Result<RemoteOutcome, StorageError>,
        cx: &mut Context<'_>,
    ) {
        let deletion = self.tasks.get_mut(&log).and_then(|task| task.deletion.as_mut());
        let deletion = deletion.filter(|it| it.stage == Stage::Running(ticket)).expect("a running deletion stays");
        self.deletions.on_ended(has_store_failed(result), cx);
        self.touched.insert(log);

        if result.is_err() {
            deletion.stage = Stage::Queued;
            return self.deletions.push(log);
        }

        for segment in &deletion.segments {
            self.topic.write(segment, SegmentState::DeleteFinished, cx);
        }
        deletion.stage = Stage::Ending;
    }
}

/// Returns the segments to delete. `uploading` is the id of the segment that this broker is uploading.
fn due_segments<'a>(
    listed: &'a LogSegments,
    authority: Authority<'_>,
    uploading: Option<Uuid>,
    cx: &Context<'_>,
) -> Vec<&'a (Arc<RemoteSegment>, SegmentState)> {
    let leader = match authority {
        Authority::None => return Vec::new(),
        Authority::Sweep => return listed.iter().collect(),
        Authority::Leader(leader) => leader,
    };

    let low_watermark = low_watermark(leader, cx);
    let due = listed.iter().filter(|(segment, state)| {
        *state == SegmentState::DeleteStarted
            || (Some(segment.id) != uploading && is_obsolete(segment, *state, leader, low_watermark))
    });
    due.collect()
}

/// Returns the offset below which no possible successor of `leader` needs a record.
fn low_watermark(leader: &Replica, cx: &Context<'_>) -> Offset {
    leader.low_watermark(Followers::InSync, cx.image.partition(leader.log), cx.may_be_fenced)
}

/// Returns whether a leader may delete a segment.
fn is_obsolete(segment: &RemoteSegment, state: SegmentState, leader: &Replica, low_watermark: Offset) -> bool {
    if segment.epochs.latest().is_some_and(|epoch| epoch > leader.leader_epoch()) {
        return false;
    }
    if segment.offsets.end <= low_watermark {
        return true;
    }

    // A successor may still need the records that only this replica has deleted.
    if segment.offsets.start.max(low_watermark) < leader.log_start_offset() {
        return false;
    }

    let offsets = segment.offsets.start.max(leader.log_start_offset())..segment.offsets.end;
    if state != SegmentState::CopyStarted || offsets.is_empty() {
        return false;
    }

    // An unfinished upload can go once finished ones have the same records.
    let is_covered = leader.lineage().is_some_and(|lineage| lineage.uploaded_end(offsets.start) >= offsets.end);
    is_covered
        && leader.derived().with_epochs(|epochs| epochs.first_difference(&segment.epochs, &offsets)) == offsets.end
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{NodeId, Timestamp, Uuid};
    use ottla_storage_api::log::{EpochCache, LogState};

    use super::*;
    use crate::replica::tests::{empty_log, open_replica};

    /// A deposed leader may have outdated retention settings, or accept a DeleteRecords request.
    #[test]
    fn a_segment_stays_until_the_in_sync_followers_have_deleted_its_records() {
        let end = Offset::new(10);
        let state = LogState { log_start_offset: end, high_watermark: end, log_end_offset: end, ..empty_log() };
        let leader = open_replica(true, 1, state);
        let segment = RemoteSegment {
            log: leader.log,
            topic: leader.name.topic.clone(),
            id: Uuid::from_u128(1),
            offsets: Offset::ZERO..end,
            size_bytes: 100,
            max_timestamp: Timestamp::new(1),
            arrived_at: Timestamp::new(1),
            epochs: EpochCache::default(),
            has_abort_markers: false,
            broker: NodeId::new(2),
            created_at: Timestamp::new(1),
        };
        for state in [SegmentState::CopyStarted, SegmentState::CopyFinished] {
            assert!(!is_obsolete(&segment, state, &leader, leader.low_watermark(Followers::InSync, None, false)));
            assert!(is_obsolete(&segment, state, &leader, end));
        }
    }
}
