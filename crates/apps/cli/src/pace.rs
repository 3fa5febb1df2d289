//! `--rate`: spaces records evenly in time.

use std::num::NonZeroU64;
use std::time::Duration;

use tokio::time::Instant;

use crate::units::parse_count;

const BACKLOG_MAX: Duration = Duration::from_millis(100);

/// A fixed schedule. A sender that falls behind catches up, so the average rate does not depend on the latency.
#[derive(Debug)]
pub(crate) struct Pace {
    per_second: NonZeroU64,
    started_at: Instant,
    sent: u64,
    woke_at: Instant,
}

impl Pace {
    pub(crate) fn new(per_second: NonZeroU64) -> Self {
        let now = Instant::now();
        Self { per_second, started_at: now, sent: 0, woke_at: now }
    }

    /// Restarts the schedule if the sender is far behind, so that a pause in the input is not followed by a burst.
    pub(crate) fn forget_backlog(&mut self) {
        if self.due_at().elapsed() > BACKLOG_MAX {
            *self = Self::new(self.per_second);
        }
    }

    fn due_at(&self) -> Instant {
        self.started_at + Duration::from_secs_f64(self.sent as f64 / self.per_second.get() as f64)
    }

    /// Waits until the next record is due, and returns the time from which to measure its latency.
    ///
    /// The returned time is the scheduled time even if the sender is late, because measuring from the actual send would
    /// hide a stall (coordinated omission). If the timer fires late, the wake-up time is returned instead, so that
    /// timer delay does not count as latency.
    pub(crate) async fn next(&mut self) -> Instant {
        let due_at = self.due_at();
        if due_at > Instant::now() {
            tokio::time::sleep_until(due_at).await;
            self.woke_at = Instant::now();
        }

        self.sent += 1;
        due_at.max(self.woke_at)
    }
}

/// Parses a count above zero, such as `10k`.
pub(crate) fn parse_positive_count(text: &str) -> Result<NonZeroU64, String> {
    NonZeroU64::new(parse_count(text)?).ok_or_else(|| "expected a number above 0".to_owned())
}

/// Parses records per second: `100` or `10k/s`.
pub(crate) fn parse_rate(text: &str) -> Result<NonZeroU64, String> {
    parse_positive_count(text.strip_suffix("/s").unwrap_or(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_stalled_sender_keeps_its_schedule_unless_it_forgets_the_backlog() {
        let mut pace = Pace::new(parse_rate("10/s").unwrap());
        let long_ago = Instant::now() - Duration::from_secs(5);
        pace.started_at = long_ago;
        pace.woke_at = long_ago;
        assert_eq!([pace.next().await, pace.next().await], [long_ago, long_ago + Duration::from_millis(100)]);
        pace.forget_backlog();
        assert!(pace.next().await >= long_ago + Duration::from_secs(5));
    }
}
