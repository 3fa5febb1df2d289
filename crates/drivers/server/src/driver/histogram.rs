//! A histogram of durations, with the same buckets for every metric.

use std::time::Duration;

use prometheus_client::metrics::histogram;

/// The buckets' inclusive upper bounds in seconds. They range from the duration of a write to the page cache up to the
/// default request timeout of clients.
const BOUNDS: [f64; 17] =
    [50e-6, 100e-6, 250e-6, 500e-6, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.0, 10.0, 30.0];

/// Counts durations. Clones share their counts.
#[derive(Debug, Clone)]
pub(crate) struct Histogram(pub(crate) histogram::Histogram);

impl Default for Histogram {
    fn default() -> Self {
        Self(histogram::Histogram::new(BOUNDS))
    }
}

impl Histogram {
    pub(crate) fn observe(&self, duration: Duration) {
        self.0.observe(duration.as_secs_f64());
    }
}
