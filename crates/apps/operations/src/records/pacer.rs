//! Keeps a scan from delaying producers: the scan yields its CPU often, and limits the rate of its fetches.
//!
//! When a broker thread sends a fetch response, the OS often wakes the scan on that thread's CPU. Whatever the scan's
//! priority, the broker thread may then have to wait until the next scheduler tick, which delays producers by
//! milliseconds.

use std::time::{Duration, Instant};

const SLICE_MIN: Duration = Duration::from_micros(50);
const SLICE_MAX: Duration = Duration::from_millis(10);
/// The number of records between clock reads. Reading the clock costs about as much as examining a small record.
const RECORDS_PER_CHECK: u32 = 32;
/// The fetch rate limit. Sending a megabyte occupies a broker's network thread for longer than a produce request takes.
/// Smaller fetches would not help, because a broker always sends a whole batch.
const BYTES_PER_SECOND_MAX: f64 = 200e6;
const TIMER_RESOLUTION: Duration = Duration::from_millis(1);

#[derive(Debug)]
pub(super) struct Pacer {
    records: u32,
    slice_end: Instant,
    next_read: Instant,
}

impl Pacer {
    pub(super) fn new() -> Self {
        Self { records: 0, slice_end: Instant::now(), next_read: Instant::now() }
    }

    /// Waits until the rate limit allows another read. Time spent examining records counts towards the wait. Cancel
    /// safe.
    pub(super) async fn wait_to_read(&mut self) {
        let now = Instant::now();
        self.next_read = self.next_read.max(now);
        if self.next_read > now + TIMER_RESOLUTION {
            tokio::time::sleep_until(self.next_read.into()).await;
        }
    }

    pub(super) fn count_read(&mut self, size_bytes: usize) {
        self.next_read += Duration::from_secs_f64(size_bytes as f64 / BYTES_PER_SECOND_MAX);
    }

    pub(super) fn count_record(&mut self) {
        self.records += 1;
        if self.records == RECORDS_PER_CHECK {
            self.yield_if_due();
        }
    }

    pub(super) fn yield_if_due(&mut self) {
        self.records = 0;
        let now = Instant::now();
        if now >= self.slice_end {
            std::thread::yield_now();
            let resumed = Instant::now();
            self.slice_end = resumed + slice_after(resumed - now);
        }
    }
}

/// Returns how long to run after a yield that took `waited`. On a saturated CPU, each yield gives away a whole time
/// slice, so a fixed interval would starve the scan.
fn slice_after(waited: Duration) -> Duration {
    (waited / 4).clamp(SLICE_MIN, SLICE_MAX)
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn only_reads_above_the_rate_limit_wait() {
        let mut pacer = Pacer::new();
        for (size_bytes, must_wait) in [(32 << 10, false), (usize::MAX >> 24, true)] {
            pacer.count_read(size_bytes);
            assert_eq!(pacer.wait_to_read().now_or_never().is_none(), must_wait);
        }
    }

    #[test]
    fn a_scan_keeps_a_share_of_a_saturated_cpu() {
        let slices = [0, 8, 1000].map(Duration::from_millis).map(slice_after);
        assert_eq!(slices, [SLICE_MIN, Duration::from_millis(2), SLICE_MAX]);
    }
}
