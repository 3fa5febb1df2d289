//! Keeps a faulty disk, link, follower or broker out of service until it has worked for a while.

use super::time::Mono;

/// The first hold-down time, in stall timeouts.
const FIRST_HOLD_TIMEOUTS: i64 = 2;
/// How often the hold-down time doubles at most.
const MAX_DOUBLINGS: u32 = 6;
/// A fault no longer counts as a recurrence this many stall timeouts after the previous hold-down has ended.
const MEMORY_TIMEOUTS: i64 = 120;

/// A hold-down timer. Its time doubles whenever the fault recurs, so that an intermittent fault does not make
/// leadership flap.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct HoldDown {
    until: Option<Mono>,
    doublings: u32,
}

impl HoldDown {
    /// Records that the fault is present. `timeout_ms` is the stall timeout.
    pub(crate) fn restart(&mut self, now: Mono, timeout_ms: i64) {
        if self.is_forgotten(now, timeout_ms) {
            self.doublings = 0;
        } else if !self.is_running(now) {
            self.doublings = MAX_DOUBLINGS.min(self.doublings + 1);
        }

        self.until = Some(now.plus_ms((FIRST_HOLD_TIMEOUTS * timeout_ms) << self.doublings));
    }

    /// Records the end of a fault that needed no hold-down while it lasted, such as a crash. The first one is forgiven,
    /// the second is held down for `first_hold_ms`, and each further one doubles the time, even while the timer runs.
    pub(crate) fn recover(&mut self, now: Mono, first_hold_ms: i64) {
        if self.is_forgotten(now, first_hold_ms / FIRST_HOLD_TIMEOUTS) {
            *self = Self { until: Some(now), doublings: 0 };
            return;
        }

        self.until = Some(now.plus_ms(first_hold_ms << self.doublings));
        self.doublings = MAX_DOUBLINGS.min(self.doublings + 1);
    }

    /// Returns when the timer expires, if it is running.
    pub(crate) fn end(&self, now: Mono) -> Option<Mono> {
        self.until.filter(|until| now < *until)
    }

    pub(crate) fn is_running(&self, now: Mono) -> bool {
        self.end(now).is_some()
    }

    /// Returns whether a fault would count as the first one.
    pub(crate) fn is_forgotten(&self, now: Mono, timeout_ms: i64) -> bool {
        self.until.is_none_or(|until| until.plus_ms(MEMORY_TIMEOUTS * timeout_ms) <= now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT_MS: i64 = 5000;

    /// Lets a fault last for a minute from `now`, and advances `now` to the end of the hold-down. Returns its length.
    fn hold_seconds(hold: &mut HoldDown, now: &mut Mono) -> i64 {
        for _ in 0..60 {
            *now = now.plus_ms(1000);
            hold.restart(*now, TIMEOUT_MS);
        }
        let seconds = (0..).find(|seconds| !hold.is_running(now.plus_ms(seconds * 1000))).unwrap();
        *now = now.plus_ms(seconds * 1000);
        seconds
    }

    #[test]
    fn the_time_doubles_with_each_recurrence_and_starts_over_after_a_quiet_period() {
        let mut hold = HoldDown::default();
        let mut now = Mono::default();
        assert_eq!([(); 8].map(|()| hold_seconds(&mut hold, &mut now)), [10, 20, 40, 80, 160, 320, 640, 640]);
        now = now.plus_ms(600_000);
        assert_eq!(hold_seconds(&mut hold, &mut now), 10);
    }
}
