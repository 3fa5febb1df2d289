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

use ottla_protocol::ids::Offset;
use ottla_protocol::log::{LogId, StorageError, Ticket};
use ottla_protocol::remote::{Link, RemoteOutcome, RemoteSegment, SegmentState};

use super::status::has_store_failed;
use super::{Remote, start};
use crate::context::Context;
use crate::replica::{Followers, Proposer, Replica, Replicas};

/// The number of jobs that run at a time, and of the segments in one job.
const MAX_DELETIONS: usize = 4;
const MAX_SEGMENTS: usize = 100;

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

    let config = &replica.config.log;
    let start = replica.log_start_offset();

    let uploaded_end = replica.uploaded_end();
    let Some(lineage) = replica.lineage() else { return };
    let uploaded = lineage.from(start).iter().take_while(|link| link.offsets.end <= uploaded_end);
    let size_bytes = uploaded.clone().map(Link::size_bytes).sum::<u64>() + local_bytes;
    let mut excess_bytes = config.retention_bytes.map_or(0, |bytes| size_bytes.saturating_sub(bytes));
    let mut expired_end = None;

    // Missing records expire with the segment after them, so that a gap does not stop retention.
    for link in uploaded {
        let is_excess = excess_bytes > 0 && link.size_bytes() <= excess_bytes;
        let age_ms = cx.now.wall.get().saturating_sub(link.segment.max_timestamp.get());
        let is_too_old = config.retention_ms.is_some_and(|ms| age_ms > ms);
        if !is_excess && !is_too_old {
            break;
        }

        excess_bytes = excess_bytes.saturating_sub(link.size_bytes());
        expired_end = Some(link.offsets.end);
    }

    if let Some(end) = expired_end
        && let Some(replica) = replicas.get_mut(log)
    {
        replica.propose_log_start(Proposer::RemoteRetention, end, cx.effects);
    }
}

impl Remote {
    /// Touches a partition whose segments wait for the low watermark, if that has advanced.
    pub(in crate::broker) fn check_low_watermark(&mut self, log: LogId, replicas: &Replicas, cx: &Context<'_>) {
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

        let task = self.tasks.get_mut(&log).expect("the caller has created the task");

        // The partition's last leader may have crashed, and Apache Kafka deletes only what it has led itself.
        let leads_records =
            || self.topic.partition_of(log).and_then(|it| cx.image.partition(it)?.leader) == Some(cx.config.node_id);

        let is_deleted = segments.is_topic_deleted(log, cx.image);
        let is_sweep = is_deleted && !self.is_read_only && (task.is_led || leads_records());
        if let Some(deletion) = &mut task.deletion {
            let mut states = deletion.segments.iter().filter_map(|segment| self.topic.segments.state(segment));
            match deletion.stage {
                Stage::Starting | Stage::Queued if leader.is_none() && !is_sweep => task.deletion = None,
                Stage::Starting if states.all(|state| state == SegmentState::DeleteStarted) => {
                    deletion.stage = Stage::Queued;
                    self.deletions.push(log);
                }
                Stage::Ending if states.next().is_none() => task.deletion = None,
                Stage::Starting | Stage::Queued | Stage::Running(_) | Stage::Ending => {}
            }
        }

        if is_deleted && task.deletion.is_none() && segments.iter().next().is_none() {
            return self.topic.segments.remove(log);
        }

        let low_watermark = leader.map_or(Offset::ZERO, |it| low_watermark(it, cx));
        if leader.is_some_and(|leader| low_watermark < leader.log_start_offset()) {
            self.lagging_low_watermarks.insert(log, low_watermark);
        }

        let is_due = |(segment, state): &&(Arc<RemoteSegment>, SegmentState)| {
            if is_sweep {
                return true;
            }
            let Some(leader) = leader else { return false };

            let is_being_uploaded = task.upload.as_ref().is_some_and(|upload| upload.segment.id == segment.id);
            *state == SegmentState::DeleteStarted
                || (!is_being_uploaded && is_obsolete(segment, *state, leader, low_watermark))
        };

        let due: Vec<_> = segments.iter().filter(is_due).collect();
        task.expired_segments = due.len();

        if task.deletion.is_some() || due.is_empty() {
            return;
        }

        let is_sweep = is_sweep && due.len() <= MAX_SEGMENTS;
        let due: Vec<_> = due.into_iter().take(MAX_SEGMENTS).cloned().collect();
        let mut stage = Stage::Queued;
        for (segment, state) in &due {
            if *state != SegmentState::DeleteStarted {
                self.topic.write(segment, SegmentState::DeleteStarted, cx);
                stage = Stage::Starting;
            }
        }

        task.deletion =
            Some(Deletion { segments: due.into_iter().map(|(segment, _)| segment).collect(), stage, is_sweep });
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
    use ottla_protocol::log::{EpochCache, LogState};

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
