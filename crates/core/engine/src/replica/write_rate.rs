//! The rate at which producers write to a replica.

use crate::primitives::time::Mono;

const WINDOW_US: u64 = 60_000_000;

/// Averages over the current minute and the previous one.
#[derive(Debug, Default)]
pub(super) struct WriteRate {
    window_start: Mono,
    current_bytes: u64,
    previous_bytes: u64,
}

impl WriteRate {
    pub(super) const fn record(&mut self, bytes: u64, now: Mono) {
        let elapsed_us = now.since_us(self.window_start);
        if elapsed_us >= WINDOW_US {
            self.previous_bytes = if elapsed_us < 2 * WINDOW_US { self.current_bytes } else { 0 };
            self.current_bytes = 0;
            self.window_start = now;
        }

        self.current_bytes += bytes;
    }

    pub(super) const fn bytes_per_second(&self, now: Mono) -> u64 {
        let elapsed_us = now.since_us(self.window_start);
        if elapsed_us >= 2 * WINDOW_US {
            return 0;
        }
        (self.previous_bytes + self.current_bytes) / ((WINDOW_US + elapsed_us) / 1_000_000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_follows_steady_writes_and_falls_to_zero_without_any() {
        let at = |seconds: u64| Mono::from_micros(seconds * 1_000_000);
        let mut rate = WriteRate::default();
        for second in 0..200 {
            rate.record(1000, at(second));
        }
        assert_eq!([200, 300].map(|second| rate.bytes_per_second(at(second))), [1000, 0]);
    }
}
