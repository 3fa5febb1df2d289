//! A follower continues after its leader's remote records instead of copying them (KIP-1023).
//!
//! The leader names its last remote record, with its epoch. That identifies a segment, whose leader epochs and producer
//! snapshot give the follower the state that it would have after copying everything.
//!
//! A replica that is elected with an empty log does the same. In Apache Kafka, it starts at offset 0, and the history
//! in remote storage is lost.

use alloc::sync::Arc;

use ottla_protocol::ids::{LeaderEpoch, LogId, Offset};
use ottla_storage_api::log::{StorageError, Ticket};
use ottla_storage_api::remote::{RemoteJob, RemoteOutcome, RemoteSegment, SegmentState};

use super::retries::back_off;
use super::segments::Segments;
use super::status::report;
use super::{Remote, start};
use crate::context::{Context, RemoteTimer};
use crate::interface::event::RemoteChange;
use crate::replica::{Replica, Replicas};

/// The number of downloads that run at a time.
const MAX_RESTARTS: usize = 64;

impl Remote {
    /// Starts the download for a follower that waits for it. Returns `false` if the follower has to ask again later,
    /// because this broker has not read the segment's records yet, or may not start a download now.
    pub(crate) fn restart_after(
        &mut self,
        log: LogId,
        (last, epoch): (Offset, LeaderEpoch),
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) -> bool {
        let Some(replica) = replicas.get_mut(log).filter(|replica| replica.awaits_restart()) else { return true };
        let segment = self
            .topic
            .segments
            .finished(log)
            .find(|segment| segment.offsets.end == last.next() && segment.epochs.latest() == Some(epoch));
        if let Some(segment) = segment
            && self.may_download(log, cx)
        {
            self.restarts.insert(start(RemoteJob::LoadPrefix(Arc::clone(segment)), cx), replica.leader_epoch());
            return true;
        }

        replica.end_restart(replica.leader_epoch(), None, cx.effects)
    }

    /// Each partition has its own backoff, so that one unreadable object keeps no other replica out of the ISR.
    fn may_download(&self, log: LogId, cx: &Context<'_>) -> bool {
        let is_backing_off = self.tasks.get(&log).is_some_and(|task| task.restart_backoff.is_running(cx.now.mono));
        self.restarts.len() < MAX_RESTARTS && !is_backing_off
    }

    /// Lets a new leader serve requests, or else starts the download of the latest remote records' state.
    pub(super) fn check_tier(&mut self, replica: &mut Replica, cx: &mut Context<'_>) {
        let log = replica.log;
        if !replica.awaits_tier() {
            return replica.on_tier_checked();
        }
        if replica.awaits_restart() || (self.topic.partition_of(log).is_some() && !self.topic.is_loaded(log)) {
            return;
        }

        match latest_segment_beyond(replica, &self.topic.segments) {
            None => replica.on_tier_checked(),
            Some(_) if !self.may_download(log, cx) => {}
            Some(last) => {
                replica.begin_restart();
                self.restarts.insert(start(RemoteJob::LoadPrefix(Arc::clone(last)), cx), replica.leader_epoch());
            }
        }
    }

    pub(super) fn on_prefix_loaded(
        &mut self,
        log: LogId,
        ticket: Ticket,
        result: &Result<RemoteOutcome, StorageError>,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) {
        let leader_epoch = self.restarts.remove(&ticket).expect("only `restart_after` starts this job");
        let prefix = if let Ok(RemoteOutcome::Prefix(prefix)) = result { Some(prefix) } else { None };
        let Some(replica) = replicas.get_mut(log) else { return };

        let backoff = &mut self.tasks.entry(log).or_default().restart_backoff;
        match prefix {
            Some(_) => backoff.reset(),
            None => back_off(backoff, RemoteTimer::Partition(log), cx),
        }

        // A follower has learned the log start offset from its leader.
        let mut log_start = replica.log_start_offset();
        if replica.is_leader()
            && let Some(segments) = self.topic.segments.get(log)
            && !segments.is_topic_reported_deleted
            && let Some(first) = segments.in_state(SegmentState::CopyFinished).next()
        {
            log_start = log_start.max(first.offsets.start).max(segments.deleted_end);
        }

        let restart = match prefix {
            Some(prefix) if log_start < prefix.end_offset => Some((log_start, prefix.clone())),
            Some(_) | None => None,
        };

        let is_restarting = replica.end_restart(leader_epoch, restart, cx.effects);
        if is_restarting && let Some(prefix) = prefix {
            report(log, RemoteChange::Skipped { to: prefix.end_offset }, replicas, cx);
        }
    }
}

/// Returns the segment that a leader with an empty log must continue after: the one with the latest epoch and offset,
/// among those that are ahead of the log and were written between its last committed record and its election.
fn latest_segment_beyond<'a>(leader: &Replica, segments: &'a Segments) -> Option<&'a Arc<RemoteSegment>> {
    let deleted_end = segments.get(leader.log).map_or(Offset::ZERO, |listed| listed.deleted_end);
    let known_end = leader.next_offset().max(deleted_end);
    let epochs = leader.committed_epoch()..Some(leader.leader_epoch());

    segments
        .finished(leader.log)
        .filter(|segment| segment.offsets.end > known_end && epochs.contains(&segment.epochs.latest()))
        .max_by_key(|segment| (segment.epochs.latest(), segment.offsets.end))
}
