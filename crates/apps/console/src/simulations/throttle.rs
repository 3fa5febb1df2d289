//! Limits the combined CPU usage of all simulations with a token bucket.
//!
//! Work is measured in elapsed time rather than CPU time, so simulations are throttled sooner on a busy machine. The
//! measurement includes JSON processing.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// Unused budget accumulates for up to this long. This lets a single expensive request, such as a jump far ahead in
/// simulated time, run without throttling.
const BURST: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(super) struct Throttle {
    cores: f64,
    max_simulations: u32,
    /// The time at which all work so far would finish at the allowed rate.
    busy_until: Mutex<Instant>,
}

impl Throttle {
    /// Creates a throttle that lets up to `max_simulations` simulations use `cores` cores on average.
    pub(super) const fn new(cores: f64, max_simulations: u32, now: Instant) -> Self {
        Self { cores, max_simulations, busy_until: Mutex::new(now) }
    }

    /// Records a simulation's work and returns how long that simulation must pause.
    pub(super) fn charge(&self, work: Duration, now: Instant) -> Duration {
        let cost = work.div_f64(self.cores);
        let mut busy_until = self.busy_until.lock();
        *busy_until = now.max(*busy_until) + cost;
        // Cap the pause so that each simulation gets its fair share, regardless of what the others have used.
        busy_until.saturating_duration_since(now + BURST).min(cost * self.max_simulations)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn busy_simulation_is_throttled_after_the_burst() {
        let started_at = Instant::now();
        let throttle = Throttle::new(0.5, 16, started_at);
        let mut now = started_at;
        let mut work = || {
            let pause = throttle.charge(SECOND, now + SECOND);
            now += SECOND + pause;
            pause.as_secs()
        };
        assert_eq!([(); 13].map(|()| work()), [0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 1]);
    }

    #[test]
    fn light_simulation_is_not_penalized_for_a_heavy_one() {
        let now = Instant::now();
        let throttle = Throttle::new(1.0, 16, now);
        assert_eq!(throttle.charge(60 * SECOND, now), 50 * SECOND);
        assert_eq!(throttle.charge(SECOND / 1000, now), Duration::from_millis(16));
    }
}
