//! Schedules log compaction (KIP-58). The events below trigger it; there is no periodic scan of all logs.
//!
//! | state | event | next state |
//! |---|---|---|
//! | idle | the log was opened, rolled a segment or was reconfigured | scheduled |
//! | idle | the active segment has got its first record, and `max.compaction.lag.ms` is set | scheduled |
//! | idle | a purge of the backup waits for the log's tombstones | scheduled |
//! | scheduled | its timer fired | queued |
//! | queued | fewer than `log.cleaner.threads` logs are being cleaned | running |
//! | running | the job has used its I/O budget | paused |
//! | paused | the cleaner is within its I/O limit | running |
//! | running | the log was cleaned or will become cleanable later, or the disk is full | scheduled |
//! | running | there is nothing to clean, the log is offline or missing, or an I/O error occurred | idle |
//! | running | the log is corrupt | uncleanable until it is repaired |
//! | any | the log was deleted | removed |
//!
//! Only the storage layer can decide whether a log needs cleaning, so one disk job both checks and cleans it.
//!
//! `log.cleaner.io.max.bytes.per.second` is enforced between jobs: each job does a bounded amount of I/O, and no job
//! starts while the limit is exceeded. A *round* is one compaction of one log, and may take several jobs. A paused log
//! counts against `log.cleaner.threads`, because its round keeps its share of the dedupe buffer.

mod jobs;

use alloc::collections::VecDeque;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::LogId;

use crate::context::{Timer, Timers};
use crate::primitives::time::Mono;
use crate::replica::Throttle;

/// Decides the order in which logs are compacted.
#[derive(Debug, Default)]
pub(crate) struct Cleaner {
    /// The deadline of each scheduled log.
    scheduled: OrdMap<LogId, Mono>,
    /// Logs whose timer has fired, oldest first. An entry that is not in `queued` is skipped.
    queue: VecDeque<LogId>,
    queued: OrdSet<LogId>,
    /// Logs with a cleaning job in flight or a paused round.
    running: OrdSet<LogId>,
    /// Logs whose round waits for its next job, oldest first.
    paused: VecDeque<LogId>,
    uncleanable: OrdSet<LogId>,
    /// Limits the bytes that all jobs read and write.
    throttle: Throttle,
    is_throttle_timer_set: bool,
}

impl Cleaner {
    /// Schedules a log for cleaning at `at`. Does nothing if the log is uncleanable or already has an earlier deadline.
    fn schedule_at(&mut self, log: LogId, at: Mono, timers: &mut Timers) {
        if self.uncleanable.contains(&log) || self.scheduled.get(&log).is_some_and(|earlier| *earlier <= at) {
            return;
        }

        if let Some(later) = self.scheduled.insert(log, at) {
            timers.cancel(later, Timer::Clean(log));
        }
        timers.set(at, Timer::Clean(log));
    }

    /// Moves a log from the schedule to the queue.
    pub(crate) fn on_timer(&mut self, log: LogId) {
        if self.scheduled.remove(&log).is_some() && self.queued.insert(log) {
            self.queue.push_back(log);
        }
    }

    /// Returns whether jobs must wait for the throttle. If any job is waiting, sets a timer to check again.
    fn wait_for_throttle(&mut self, now: Mono, timers: &mut Timers) -> bool {
        let is_exceeded = self.throttle.is_exceeded(now);
        let has_work = !self.paused.is_empty() || !self.queued.is_empty();
        if is_exceeded && has_work && !self.is_throttle_timer_set {
            self.is_throttle_timer_set = true;
            timers.set(self.throttle.available_at(now), Timer::CleanerThrottle);
        }
        is_exceeded
    }

    pub(crate) const fn on_throttle_timer(&mut self) {
        self.is_throttle_timer_set = false;
    }

    /// Returns the next paused log. If there is none, marks the next queued log as running and returns it, unless
    /// `max_running` logs are running already.
    fn begin(&mut self, max_running: usize) -> Option<LogId> {
        if let Some(log) = self.paused.pop_front() {
            return Some(log);
        }
        if self.running.len() >= max_running {
            return None;
        }

        loop {
            let at = self.queue.iter().position(|log| !self.running.contains(log))?;
            let log = self.queue.remove(at)?;
            if self.queued.remove(&log) {
                self.running.insert(log);
                return Some(log);
            }
        }
    }

    /// Marks a log's round as finished.
    fn end(&mut self, log: LogId) {
        self.running.remove(&log);
    }

    pub(crate) fn uncleanable(&self) -> impl Iterator<Item = LogId> {
        self.uncleanable.iter().copied()
    }

    /// Stops cleaning a log after a permanent error.
    fn mark_uncleanable(&mut self, log: LogId, timers: &mut Timers) {
        self.forget(log, timers);
        self.uncleanable.insert(log);
    }

    /// Allows cleaning a log again after a repair.
    pub(crate) fn clear_uncleanable(&mut self, log: LogId) {
        self.uncleanable.remove(&log);
    }

    /// Removes a deleted log. A running or paused round stays registered until [`Self::end`].
    pub(crate) fn forget(&mut self, log: LogId, timers: &mut Timers) {
        if let Some(at) = self.scheduled.remove(&log) {
            timers.cancel(at, Timer::Clean(log));
        }
        self.queued.remove(&log);
        self.uncleanable.remove(&log);
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{PartitionId, Uuid};

    use super::*;

    fn log(partition: i32) -> LogId {
        LogId { topic_id: Uuid::from_u128(1), partition: PartitionId::new(partition) }
    }

    fn advance_time(cleaner: &mut Cleaner, timers: &mut Timers, micros: u64) {
        while let Some(timer) = timers.take_due(Mono::from_micros(micros)) {
            let Timer::Clean(log) = timer else { unreachable!("{timer:?}") };
            cleaner.on_timer(log);
        }
    }

    #[test]
    fn logs_are_cleaned_in_deadline_order() {
        let mut cleaner = Cleaner::default();
        let mut timers = Timers::default();
        for (partition, micros) in [(0, 30), (1, 20), (2, 10), (0, 5), (2, 40)] {
            cleaner.schedule_at(log(partition), Mono::from_micros(micros), &mut timers);
        }
        assert_eq!(cleaner.begin(2), None);
        advance_time(&mut cleaner, &mut timers, 10);
        assert_eq!(timers.next(), Some(Mono::from_micros(20)));
        advance_time(&mut cleaner, &mut timers, 20);
        assert_eq!([cleaner.begin(2), cleaner.begin(2), cleaner.begin(2)], [Some(log(0)), Some(log(2)), None]);
        cleaner.end(log(0));
        assert_eq!([cleaner.begin(2), cleaner.begin(2)], [Some(log(1)), None]);
        assert_eq!(timers.next(), None);
    }

    #[test]
    fn log_is_never_cleaned_concurrently() {
        let mut cleaner = Cleaner::default();
        let mut timers = Timers::default();
        cleaner.schedule_at(log(0), Mono::from_micros(1), &mut timers);
        advance_time(&mut cleaner, &mut timers, 1);
        assert_eq!(cleaner.begin(9), Some(log(0)));
        cleaner.schedule_at(log(0), Mono::from_micros(2), &mut timers);
        advance_time(&mut cleaner, &mut timers, 2);
        assert_eq!(cleaner.begin(9), None);
        cleaner.end(log(0));
        assert_eq!(cleaner.begin(9), Some(log(0)));
    }

    #[test]
    fn deleted_and_uncleanable_logs_are_skipped() {
        let mut cleaner = Cleaner::default();
        let mut timers = Timers::default();
        for partition in 0..3 {
            cleaner.schedule_at(log(partition), Mono::from_micros(1), &mut timers);
        }
        cleaner.forget(log(0), &mut timers);
        advance_time(&mut cleaner, &mut timers, 1);
        cleaner.mark_uncleanable(log(1), &mut timers);
        cleaner.schedule_at(log(1), Mono::from_micros(2), &mut timers);
        assert_eq!(timers.next(), None);
        assert_eq!([cleaner.begin(9), cleaner.begin(9)], [Some(log(2)), None]);
    }
}
