//! The monotonic and wall clocks.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use ottla_engine::{Mono, Now};
use ottla_protocol::ids::Timestamp;

/// Provides the monotonic time since startup and the wall-clock time.
#[derive(Debug, Clone, Copy)]
pub struct Clock {
    started: Instant,
}

impl Clock {
    /// Creates a clock whose monotonic time starts at zero.
    #[must_use]
    pub fn start() -> Self {
        Self { started: Instant::now() }
    }

    /// Reads both clocks.
    #[must_use]
    pub fn now(&self) -> Now {
        Now { mono: self.mono(), wall: wall() }
    }

    /// Returns the monotonic time since startup.
    #[must_use]
    pub fn mono(&self) -> Mono {
        Mono::from_micros(u64::try_from(self.started.elapsed().as_micros()).unwrap_or(u64::MAX))
    }

    /// Converts a monotonic time to a tokio instant, capped at one day ahead. The cap is harmless, because the timer
    /// rechecks its deadline when it wakes.
    #[must_use]
    pub fn instant(&self, at: Mono) -> tokio::time::Instant {
        const DAY: Duration = Duration::from_secs(86_400);
        let ahead = Duration::from_micros(at.as_micros()).saturating_sub(self.started.elapsed()).min(DAY);
        tokio::time::Instant::now() + ahead
    }
}

/// Returns the current wall-clock time.
#[must_use]
pub fn wall() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp::new(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}
