//! Tracks the current time and the next deadline of a client.

/// The current time and the next deadline. A client keeps no list of timers. Instead, each step checks every pending
/// deadline against this clock, which records the earliest one that is not yet due. The next deadline is therefore
/// always in the future, and a wait that has been cancelled does not wake the client.
#[derive(Debug, Clone, Default)]
pub(crate) struct Clock {
    now_us: u64,
    deadline_us: Option<u64>,
    /// The earliest time that `request_step` has scheduled since the last step ended.
    requested_us: Option<u64>,
}

impl Clock {
    pub(crate) fn begin_step(&mut self, now_us: u64) {
        *self = Self { now_us: now_us.max(self.now_us), deadline_us: None, requested_us: None };
    }

    /// Discards the times that `request_step` scheduled during this step. The step has checked every deadline, so
    /// `deadline_us` already covers those times.
    pub(crate) const fn end_step(&mut self) {
        self.requested_us = None;
    }

    /// Moves the time forward between steps. The next deadline is kept, even if it has passed.
    pub(crate) fn advance(&mut self, now_us: u64) {
        self.now_us = self.now_us.max(now_us);
    }

    /// Schedules a step `ms` from now, or as soon as possible if `ms` is 0. Use it in client methods that add work
    /// without running a step.
    pub(crate) fn request_step(&mut self, ms: u32) {
        let at_us = add_ms(self.now_us, ms).max(self.now_us.saturating_add(1));
        self.requested_us = earlier(self.requested_us, at_us);
    }

    pub(crate) const fn now_us(&self) -> u64 {
        self.now_us
    }

    pub(crate) fn deadline_us(&self) -> Option<u64> {
        self.requested_us.map_or(self.deadline_us, |at_us| earlier(self.deadline_us, at_us))
    }

    /// Returns whether `at_us` has been reached. If not, schedules a step no later than `at_us`.
    pub(crate) fn is_due(&mut self, at_us: u64) -> bool {
        if at_us > self.now_us {
            self.deadline_us = earlier(self.deadline_us, at_us);
        }
        at_us <= self.now_us
    }

    /// Like [`Self::is_due`], for a deadline that lies `ms` milliseconds after `since_us`.
    pub(crate) fn has_elapsed(&mut self, since_us: u64, ms: u32) -> bool {
        self.is_due(add_ms(since_us, ms))
    }

    /// Schedules a step `ms` from now and returns that time. The delay is at least 1 ms, so that no setting can make a
    /// client spin.
    pub(crate) fn schedule_after(&mut self, ms: u32) -> u64 {
        let at_us = add_ms(self.now_us, ms.max(1));
        self.is_due(at_us);
        at_us
    }
}

fn earlier(deadline_us: Option<u64>, at_us: u64) -> Option<u64> {
    Some(deadline_us.map_or(at_us, |deadline_us| deadline_us.min(at_us)))
}

pub(crate) fn add_ms(at_us: u64, ms: u32) -> u64 {
    at_us.saturating_add(u64::from(ms) * 1000)
}
