//! Measures how long the core lock is held. The times are elapsed times, so they include any time during which the
//! operating system has preempted the holder.

use std::time::Duration;

use ottla_engine::Mono;

/// The longest hold is tracked in windows of this length. The maximum is not reset when it is read, so several scrapers
/// do not interfere with each other.
const WINDOW_US: u64 = 60_000_000;

/// Statistics on how long the core lock is held, protected by that same lock.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct Holds {
    total_us: u64,
    /// The number of the window in which the last hold ended.
    window: u64,
    longest_us: u64,
    previous_longest_us: u64,
}

impl Holds {
    pub(super) fn record(&mut self, started: Mono, ended: Mono) {
        let window = ended.as_micros() / WINDOW_US;
        if window != self.window {
            self.previous_longest_us = if window == self.window + 1 { self.longest_us } else { 0 };
            self.window = window;
            self.longest_us = 0;
        }

        let held_us = ended.since_us(started);
        self.total_us += held_us;
        self.longest_us = self.longest_us.max(held_us);
    }

    /// Returns the sum of all holds since startup.
    pub(crate) const fn total(&self) -> Duration {
        Duration::from_micros(self.total_us)
    }

    /// Returns the longest hold of the current and the previous window.
    pub(crate) fn longest(&self) -> Duration {
        Duration::from_micros(self.longest_us.max(self.previous_longest_us))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn longest_hold_is_reported_until_the_end_of_the_next_window() {
        let mut holds = Holds::default();
        let mut longest_after = |window: u64, held_us: u64| {
            let started = window * WINDOW_US;
            holds.record(Mono::from_micros(started), Mono::from_micros(started + held_us));
            holds.longest().as_micros()
        };
        assert_eq!([longest_after(0, 900), longest_after(0, 5), longest_after(1, 70)], [900; 3]);
        assert_eq!(longest_after(2, 20), 70);
        assert_eq!(longest_after(4, 5), 5, "the lock was not held in the previous window");
        assert_eq!(holds.total(), Duration::from_micros(1000));
    }
}
