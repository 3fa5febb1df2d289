//! A follower continues after its leader's remote records instead of copying them (KIP-1023).
//!
//! The leader names its last remote record, with its epoch. That identifies a segment, whose leader epochs and producer
//! snapshot give the follower the state that it would have after copying everything.

use alloc::sync::Arc;

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::log::{LogId, StorageError, Ticket};
use ottla_protocol::remote::{RemoteJob, RemoteOutcome, SegmentState};

use super::status::report;
use super::{Remote, start};
use crate::context::Context;
use crate::event::RemoteChange;
use crate::replica::Replicas;

/// The number of downloads that run at a time.
const MAX_RESTARTS: usize = 64;

impl Remote {
    /// Starts the download for a follower that waits for it. Returns `false` if the follower has to ask again later,
    /// because this broker has not read the segment's records yet.
    pub(in crate::broker) fn restart_after(
        &mut self,
        log: LogId,
        (last, epoch): (Offset, LeaderEpoch),
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) -> bool {
        let Some(replica) = replicas.get_mut(log).filter(|replica| replica.awaits_restart()) else { return true };
        let mut finished =
            self.topic.segments.get(log).into_iter().flat_map(|it| it.in_state(SegmentState::CopyFinished));
        let segment = finished.find(|it| it.offsets.end == last.next() && it.epochs.latest() == Some(epoch));
        let Some(segment) = segment.filter(|_| self.restarts.len() < MAX_RESTARTS) else {
            return replica.end_restart(replica.leader_epoch(), None, cx.effects);
        };
        self.restarts.insert(start(RemoteJob::LoadPrefix(Arc::clone(segment)), cx), replica.leader_epoch());
        true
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
        if replicas.get_mut(log).is_some_and(|replica| replica.end_restart(leader_epoch, prefix.cloned(), cx.effects)) {
            prefix.into_iter().for_each(|it| report(log, RemoteChange::Skipped { to: it.end_offset }, replicas, cx));
        }
    }
}
