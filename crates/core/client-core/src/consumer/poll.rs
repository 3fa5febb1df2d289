//! Returns records to the application, and tracks whether the application keeps polling.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ApiKey;

use super::Consumer;
use super::event::{ConsumerEvent, WantsPoll};
use super::member::Phase;
use super::rebalance::Revocation;
use super::record::ConsumerRecord;
use crate::driver::{Client, Input, Now};

/// Whether the application counts as being inside `poll`.
#[derive(Debug, Clone, Copy)]
pub(super) enum ApplicationState {
    /// The application is outside `poll`, and the `max.poll.interval.ms` timer is running.
    Processing { since_us: u64 },
    /// The last poll returned no records, and there has been no new work since.
    Polling { wants_records: bool },
}

impl Consumer {
    /// Returns the work that is waiting for a poll. Only calls that take a `Now` can change the result.
    #[must_use]
    pub fn wants_poll(&self) -> WantsPoll {
        let is_open = self.closing_since_us.is_none();
        let may_read = is_open && !self.member.is_revoking && !self.member.is_lost;
        WantsPoll {
            records: may_read && self.partitions.next_fetch().is_some(),
            rebalance: is_open && self.member.awaits_poll(),
        }
    }

    /// Advances any rebalance and returns buffered records, limited by `max_records` and `max.poll.records`.
    ///
    /// Calling it marks all previously returned records as processed, so they may be auto-committed. Pass 0 to stay in
    /// the group without consuming.
    pub fn poll(&mut self, now: Now, max_records: usize) -> Vec<ConsumerRecord> {
        self.begin_poll(now, Revocation::Immediate);
        let mut records = Vec::new();
        self.application = match self.drain(max_records, |record| records.push(record)) {
            0 => ApplicationState::Polling { wants_records: max_records > 0 },
            _ => ApplicationState::Processing { since_us: now.mono_us },
        };

        self.end_step();
        records
    }

    /// A poll for applications that take few records at a time. Passes the records to `sink` and returns their number.
    /// It differs from [`Self::poll`] in three ways:
    ///
    /// - While records are buffered and no other work is due, its cost does not depend on the number of partitions.
    /// - It returns no records while events are queued. Handle the events, then call it again.
    /// - It reports [`ConsumerEvent::Revoking`] before it revokes partitions, and revokes them in the next call.
    pub fn receive(&mut self, now: Now, max_records: usize, sink: impl FnMut(ConsumerRecord)) -> usize {
        let wants = self.wants_poll();
        let starts_waiting = !wants.records && matches!(self.application, ApplicationState::Processing { .. });
        if starts_waiting || wants.rebalance || now.mono_us >= self.auto_commit_us {
            self.wait_for_records(now);
        }

        if !self.events.is_empty() || !self.wants_poll().records {
            return 0;
        }

        let fetch = self.partitions.next_fetch();
        let count = self.drain(max_records, sink);
        self.application = ApplicationState::Processing { since_us: now.mono_us };

        if count == 0 {
            self.wait_for_records(now);
        } else if !self.events.is_empty() || (self.is_fetch_delayed && fetch != self.partitions.next_fetch()) {
            // Retry a corrupt batch, or refill the buffer while the application processes the records.
            self.step(now, Input::Tick);
        }

        count
    }

    /// Signals that the application stopped waiting after an empty poll, which starts the `max.poll.interval.ms` timer.
    pub fn wakeup(&mut self, now: Now) {
        if matches!(self.application, ApplicationState::Polling { .. }) {
            self.application = ApplicationState::Processing { since_us: now.mono_us };
        }
        self.step(now, Input::Tick);
    }

    pub(super) fn check_poll_timeout(&mut self) {
        if let ApplicationState::Polling { wants_records } = self.application {
            self.auto_commit_if_due();
            let wants = self.wants_poll();
            if wants.rebalance || (wants.records && wants_records) {
                self.application = ApplicationState::Processing { since_us: self.network.clock.now_us() };
            }
        }

        if let ApplicationState::Processing { since_us } = self.application
            && !matches!(self.member.phase, Phase::Unjoined)
            && self.network.clock.has_elapsed(since_us, self.config.max_poll_interval_ms)
        {
            self.events.push_back(ConsumerEvent::Stalled);
            self.leave_group("the application has not polled for max.poll.interval.ms");
        }
    }

    /// Begins a step in which the application is known to have processed all records returned so far.
    fn begin_poll(&mut self, now: Now, revocation: Revocation) {
        self.begin_step(now, Input::Tick);
        if self.closing_since_us.is_none() {
            self.advance_rebalance(revocation);
            self.auto_commit_if_due();
        }

        self.partitions.find_ready();
    }

    fn wait_for_records(&mut self, now: Now) {
        self.begin_poll(now, Revocation::Announced);
        self.application = ApplicationState::Polling { wants_records: true };
        self.end_step();
    }

    fn drain(&mut self, max_records: usize, sink: impl FnMut(ConsumerRecord)) -> usize {
        if !self.wants_poll().records {
            return 0;
        }

        let (count, corrupt) = self.partitions.drain(max_records.min(self.config.max_poll_records as usize), sink);
        for slot in corrupt {
            self.handle_partition_error(slot, ApiKey::Fetch, ErrorCode::CorruptMessage);
        }
        count
    }
}
