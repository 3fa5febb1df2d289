//! Supplies a client with the time.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ottla_client_core::Now;
use ottla_protocol::ids::Timestamp;
use tokio::time::Instant;

/// How long the wall clock is extrapolated from the monotonic clock. Reading both for every record would be a large
/// share of the cost of producing it.
const WALL_CLOCK_MAX_AGE_US: u64 = 100_000;

#[derive(Debug)]
pub(super) struct Clock {
    origin: Instant,
    /// The last reading of the wall clock, in µs since the Unix epoch.
    wall_us: u64,
    /// The monotonic time of that reading.
    wall_read_us: u64,
}

impl Clock {
    pub(super) fn new() -> Self {
        Self { origin: Instant::now(), wall_us: read_wall_us(), wall_read_us: 0 }
    }

    pub(super) fn now(&mut self) -> Now {
        let mono_us = to_us(self.origin.elapsed());
        if mono_us.abs_diff(self.wall_read_us) > WALL_CLOCK_MAX_AGE_US {
            self.wall_us = read_wall_us();
            self.wall_read_us = mono_us;
        }

        let wall_ms = self.wall_us.saturating_add(mono_us.saturating_sub(self.wall_read_us)) / 1000;
        Now { mono_us, wall: Timestamp::new(wall_ms.cast_signed()) }
    }

    pub(super) fn instant_of(&self, mono_us: u64) -> Instant {
        self.origin + Duration::from_micros(mono_us)
    }
}

fn read_wall_us() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, to_us)
}

fn to_us(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}
