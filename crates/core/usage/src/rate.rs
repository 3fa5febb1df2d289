//! A counter that also knows its recent rate.

/// A rate covers the previous window and the current one.
const WINDOW_MS: i64 = 5_000;
/// A shorter interval would turn the first request into a huge rate.
const MIN_INTERVAL_MS: i64 = 1_000;

/// Needs no timer, so it costs nothing while it is unused.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Rate {
    pub(crate) total: u64,
    window_start_ms: i64,
    current: u64,
    /// `None` in the first window.
    previous: Option<u64>,
}

impl Rate {
    pub(crate) fn add(&mut self, amount: u64, now_ms: i64) {
        if self.total == 0 {
            self.window_start_ms = now_ms;
        }

        self.advance(now_ms);
        self.total = self.total.saturating_add(amount);
        self.current = self.current.saturating_add(amount);
    }

    pub(crate) fn per_second(mut self, now_ms: i64) -> f64 {
        self.advance(now_ms);

        let mut amount = self.current as f64;
        let mut interval_ms = now_ms - self.window_start_ms;
        if let Some(previous) = self.previous {
            amount += previous as f64;
            interval_ms += WINDOW_MS;
        }
        amount * 1000.0 / interval_ms.max(MIN_INTERVAL_MS) as f64
    }

    fn advance(&mut self, now_ms: i64) {
        let windows = (now_ms - self.window_start_ms) / WINDOW_MS;
        if windows > 0 {
            self.previous = Some(if windows == 1 { self.current } else { 0 });
            self.current = 0;
            self.window_start_ms += windows * WINDOW_MS;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_steady_load_has_a_steady_rate_that_ends_at_zero() {
        let mut rate = Rate::default();
        for now_ms in (7_000..60_000).step_by(10) {
            if now_ms >= 8_000 {
                assert!((rate.per_second(now_ms) - 300.0).abs() < 1.0, "at {now_ms} ms");
            }
            rate.add(3, now_ms);
        }
        assert_eq!(rate.per_second(60_000 + 2 * WINDOW_MS), 0.0);
    }
}
