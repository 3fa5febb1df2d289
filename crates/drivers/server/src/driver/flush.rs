//! Group commit: one flush completes many flush requests. Flushes of different files run in parallel.
//!
//! The logs that one flush makes durable form a [`FlushGroup`]. A thread takes all pending requests of a group and
//! reports them together. How a new request is handled depends on the state of its group:
//!
//! - Absent: the group is queued for a thread.
//! - Queued: the request joins the pending flush.
//! - Flushing: the request waits for the next flush.
//!
//! When a flush ends, the group is flushed again if requests are waiting, and removed otherwise.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::time::Instant;

use ottla_engine::Input;
use ottla_protocol::ids::{Offset, Uuid};
use ottla_protocol::log::{DiskReport, LogId};
use parking_lot::Mutex;

use super::{Driver, Pool};
use crate::histogram::Histogram;

/// The set of logs that one flush makes durable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum FlushGroup {
    /// All logs that use the journal of this log directory.
    Journal(Uuid),
    Log(LogId),
}

impl FlushGroup {
    fn of(log: LogId, driver: &Driver) -> Self {
        // The metadata log is always a group of its own, so that its flush never waits for a thread.
        let journal = (log != LogId::METADATA).then(|| driver.storage.journal_of(log)).flatten();
        journal.map_or(Self::Log(log), Self::Journal)
    }

    fn pool(self, driver: &Driver) -> &Pool {
        if self == Self::Log(LogId::METADATA) { &driver.pools.quorum } else { &driver.pools.flush }
    }
}

/// A log, and the offset below which its records must become durable.
type FlushRequest = (LogId, Offset);

/// Schedules and runs flushes.
#[derive(Debug, Default)]
pub(super) struct Flusher {
    pending: Mutex<PendingFlushes>,
    /// The duration of each group's flush, without the wait for a thread.
    pub(super) durations: Histogram,
}

impl Flusher {
    /// Makes all records below `up_to` durable, then reports `Flushed`.
    pub(super) fn request(&self, driver: &Arc<Driver>, log: LogId, up_to: Offset) {
        let group = FlushGroup::of(log, driver);
        if self.pending.lock().add(group, (log, up_to)) {
            Self::start(driver, group);
        }
    }

    /// Flushes the group until it has no pending requests. Yields the thread between flushes if other groups are
    /// queued.
    fn start(driver: &Arc<Driver>, group: FlushGroup) {
        let (pool, driver) = (group.pool(driver), Arc::clone(driver));
        pool.run(move || {
            while let Some(requests) = driver.flusher.next(group) {
                let started = Instant::now();
                let flush = |(log, up_to)| Input::Disk(DiskReport::Flushed(log, driver.storage.flush(log, up_to)));
                let reports: Vec<Input> = requests.into_iter().map(flush).collect();
                driver.flusher.durations.observe(started.elapsed());
                driver.step_bounded(reports);
                if group.pool(&driver).queued() > 0 {
                    return Self::start(&driver, group);
                }
            }
        });
    }

    fn next(&self, group: FlushGroup) -> Option<Vec<FlushRequest>> {
        self.pending.lock().next(group)
    }

    /// Returns the number of groups that are queued or being flushed.
    pub(super) fn active_groups(&self) -> usize {
        self.pending.lock().groups.len()
    }
}

/// The groups that are queued or being flushed. Each group holds the requests that wait for its next flush.
#[derive(Debug, Default)]
struct PendingFlushes {
    groups: HashMap<FlushGroup, Vec<FlushRequest>>,
}

impl PendingFlushes {
    /// Adds a request. Returns whether the group needs a thread.
    fn add(&mut self, group: FlushGroup, request: FlushRequest) -> bool {
        match self.groups.entry(group) {
            Entry::Occupied(mut requests) => {
                requests.get_mut().push(request);
                false
            }
            Entry::Vacant(entry) => {
                entry.insert(vec![request]);
                true
            }
        }
    }

    /// Removes and returns the requests for a group. If there are none, the group is removed.
    fn next(&mut self, group: FlushGroup) -> Option<Vec<FlushRequest>> {
        let requests = self.groups.get_mut(&group).map(std::mem::take).filter(|requests| !requests.is_empty());
        if requests.is_none() {
            self.groups.remove(&group);
        }
        requests
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::PartitionId;

    use super::*;

    #[test]
    fn one_thread_serves_all_requests_for_the_same_flush() {
        let log = |partition| LogId { topic_id: Uuid::from_u128(7), partition: PartitionId::new(partition) };
        let request = |partition| (log(partition), Offset::new(1));
        let mut pending = PendingFlushes::default();
        let (shared, own) = (FlushGroup::Journal(Uuid::ZERO), FlushGroup::Log(log(1)));
        assert!(pending.add(shared, request(0)));
        assert!(pending.add(own, request(1)), "different groups flush in parallel");
        assert!(!pending.add(shared, request(2)));
        assert_eq!(pending.next(shared), Some(vec![request(0), request(2)]));
        assert!(!pending.add(shared, request(3)), "the request waits for the running flush to end");
        assert_eq!(pending.next(shared), Some(vec![request(3)]));
        assert_eq!(pending.next(shared), None);
        assert!(pending.add(shared, request(4)));
        assert_eq!(pending.groups.len(), 2);
    }
}
