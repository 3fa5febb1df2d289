//! The last hour of this node's traffic, so that the console's charts have a history when they are first opened.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_extension::traffic::ThroughputSample;
use parking_lot::Mutex;

use crate::driver::wall;
use crate::observe::Counters;

const INTERVAL_MS: i64 = 5_000;
const SAMPLES_MAX: usize = 720;

#[derive(Debug, Default)]
pub(crate) struct TrafficHistory(Mutex<VecDeque<ThroughputSample>>);

impl TrafficHistory {
    /// Takes a sample at every multiple of the interval on the wall clock, so that the samples of all brokers can be
    /// added up.
    pub(crate) async fn record(self: Arc<Self>, counters: Arc<Counters>) {
        let read = || {
            let total = counters.traffic.total();
            (Instant::now(), [total.records_in, total.bytes_in, total.bytes_out])
        };

        let mut previous = read();
        loop {
            let now_ms = wall().get();
            // Skip a multiple that is near, because the timer may have fired just before it.
            let time_ms = (now_ms + INTERVAL_MS * 3 / 2) / INTERVAL_MS * INTERVAL_MS;
            tokio::time::sleep(Duration::from_millis(time_ms.abs_diff(now_ms))).await;

            let (before_at, before) = std::mem::replace(&mut previous, read());
            let seconds = (previous.0 - before_at).as_secs_f64();
            let [records, bytes, fetched] =
                [0, 1, 2].map(|index| previous.1[index].saturating_sub(before[index]) as f64 / seconds);
            let mut samples = self.0.lock();

            // The clock may have been set back.
            samples.retain(|sample| sample.time_ms < time_ms);

            if samples.len() == SAMPLES_MAX {
                samples.pop_front();
            }

            samples.push_back(ThroughputSample {
                time_ms,
                records_per_second: Some(records),
                bytes_per_second: Some(bytes),
                fetched_bytes_per_second: Some(fetched),
            });
        }
    }

    /// Returns the samples, oldest first.
    pub(super) fn samples(&self) -> Vec<ThroughputSample> {
        self.0.lock().iter().copied().collect()
    }
}
