//! The broker's timers.

use alloc::collections::VecDeque;

use ottla_collections::OrdSet;
use ottla_protocol::ids::LogId;

use crate::interface::input::RequestId;
use crate::interface::peer::FetcherId;
use crate::primitives::time::Mono;

/// The action to take when a timer fires.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    /// Apply retention to the next slice of logs.
    Retention,
    /// Check whether a log needs compaction.
    Clean(LogId),
    /// Check whether the cleaner's I/O limit allows further jobs.
    CleanerThrottle,
    /// Start the next step of the scrubber.
    Scrub,
    /// Compare the remaining stray logs with their partitions again.
    Strays,
    /// Retry the repair of a damaged log, or hand its partition over.
    Repair(LogId),
    /// Retry a move between log directories that has met damage.
    Move(LogId),
    /// Check whether the throttle of those moves allows further steps.
    MoveThrottle,
    /// Flush a log because `flush.ms` has elapsed.
    Flush(LogId),
    /// Retry opening or reopening a log after a full disk.
    Open(LogId),
    /// Retry the registration with the controller.
    Register,
    /// Send a heartbeat if one is due.
    Heartbeat,
    /// Check whether the controlled shutdown has timed out.
    ControlledShutdown,
    /// Remove lagging followers from the ISR.
    IsrCheck,
    /// Measure the free space of the full log directories.
    FreeSpace,
    /// Check whether replicas that withdrew from the ISR because of a full disk or a corrupt log can be restored.
    Withdrawals,
    /// Sample the progress of disk jobs and followers.
    Stalls,
    /// Resend the ISR proposals whose outcome is unknown.
    IsrRetry,
    /// Resend the log directory assignments that the controller has rejected.
    DirAssignmentRetry,
    /// Wake a replica fetcher after a backoff or grace period.
    Fetcher(FetcherId),
    /// Reroute the writes to dead-letter topics.
    DeadLetters,
    /// Time out a Produce request.
    Produce(RequestId),
    /// Complete a Fetch request whose `max_wait_ms` has elapsed.
    Fetch(RequestId),
    /// Time out a DeleteRecords or ListOffsets request.
    Query(RequestId),
    /// Time out a WriteTxnMarkers request.
    WriteTxnMarkers(RequestId),
    /// Retry, reroute or give up the query for the positions that held retention waits for.
    Positions,
    /// Measure the log directories that have held retention.
    HoldSpace,
    /// Retry or reroute the transaction coordinator's markers.
    Markers,
    /// Retry or reroute the verifications of transactional writes.
    Verifications,
    /// Retry, reroute or time out the persister's operations.
    ShareState,
    /// Retry or reroute the group coordinator's queries for backlogs.
    Backlogs,
    /// Drop the results of remote reads that no fetch has taken.
    RemoteReads,
    /// Continue the work on remote storage.
    Remote(RemoteTimer),
}

/// What to continue when a [`Timer::Remote`] fires.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RemoteTimer {
    /// Retry or reroute the reads of `__remote_log_metadata`.
    MetadataReads,
    /// Retry or reroute the writes to it.
    MetadataWrites,
    /// Retry the uploads and deletions of one partition.
    Partition(LogId),
    /// Start the jobs that have waited for a backoff or for the quota.
    Jobs,
    /// Continue the backup, and update its health.
    Backup,
}

/// The pending timers, ordered by deadline.
#[derive(Debug, Default)]
pub(crate) struct Timers {
    /// All timers but those in `produces`.
    due: OrdSet<(Mono, Timer)>,
    /// The timeouts of Produce requests, sorted. A queue suits them, because most requests have the same timeout and
    /// end in the order of their arrival.
    produces: VecDeque<(Mono, RequestId)>,
}

impl Timers {
    #[inline]
    pub(crate) fn set(&mut self, at: Mono, timer: Timer) {
        let Timer::Produce(id) = timer else {
            self.due.insert((at, timer));
            return;
        };

        if self.produces.back().is_none_or(|last| *last < (at, id)) {
            self.produces.push_back((at, id));
        } else if let Err(index) = self.produces.binary_search(&(at, id)) {
            self.produces.insert(index, (at, id));
        }
    }

    #[inline]
    pub(crate) fn cancel(&mut self, at: Mono, timer: Timer) {
        let Timer::Produce(id) = timer else {
            self.due.remove(&(at, timer));
            return;
        };

        if self.produces.front() == Some(&(at, id)) {
            self.produces.pop_front();
        } else if let Ok(index) = self.produces.binary_search(&(at, id)) {
            self.produces.remove(index);
        }
    }

    pub(crate) fn next(&self) -> Option<Mono> {
        Mono::earliest(self.due.first().map(|(at, _)| *at), self.produces.front().map(|(at, _)| *at))
    }

    /// Removes and returns the earliest expired timer.
    pub(crate) fn take_due(&mut self, now: Mono) -> Option<Timer> {
        let produce = self.produces.front().map(|(at, id)| (*at, Timer::Produce(*id)));
        let (at, timer) = self.due.first().copied().into_iter().chain(produce).min()?;
        if at > now {
            return None;
        }

        self.cancel(at, timer);
        Some(timer)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn timers_fire_in_the_order_of_one_sorted_set(
            changes in prop::collection::vec((any::<bool>(), any::<bool>(), 0..4_u64, 0..4_u64), 0..40),
        ) {
            let mut timers = Timers::default();
            let mut model = OrdSet::new();
            for (is_set, is_produce, micros, id) in changes {
                let at = Mono::from_micros(micros);
                let timer = if is_produce { Timer::Produce(RequestId(id)) } else { Timer::Fetch(RequestId(id)) };
                if is_set {
                    timers.set(at, timer);
                    model.insert((at, timer));
                } else {
                    timers.cancel(at, timer);
                    model.remove(&(at, timer));
                }
            }

            for (at, timer) in model {
                prop_assert_eq!(timers.next(), Some(at));
                prop_assert_eq!(timers.take_due(at), Some(timer));
            }
            prop_assert_eq!(timers.next(), None);
        }
    }
}
