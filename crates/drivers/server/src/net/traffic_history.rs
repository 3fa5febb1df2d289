//! The last hour of this node's traffic, so that the console's charts have a history when they are first opened.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::driver::wall;
use crate::observe::Counters;

const INTERVAL_MS: i64 = 5_000;
const SAMPLES_MAX: usize = 720;

#[derive(Debug, Default)]
pub(crate) struct TrafficHistory(Mutex<VecDeque<Sample>>);

#[derive(Debug, Clone, Copy)]
struct Sample {
    time_ms: i64,
    /// Records in, bytes in and bytes out, each per second since the previous sample.
    rates: [f64; 3],
}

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
            let rates = [0, 1, 2].map(|index| previous.1[index].saturating_sub(before[index]) as f64 / seconds);
            let mut samples = self.0.lock();
            // The clock may have been set back.
            samples.retain(|sample| sample.time_ms < time_ms);
            if samples.len() == SAMPLES_MAX {
                samples.pop_front();
            }
            samples.push_back(Sample { time_ms, rates });
        }
    }

    pub(super) fn to_json(&self) -> Value {
        let samples = self.0.lock().clone().into_iter();
        let to_json = |Sample { time_ms, rates: [records, bytes, fetched] }| {
            json!({
                "time_ms": time_ms,
                "records_per_second": records,
                "bytes_per_second": bytes,
                "fetched_bytes_per_second": fetched,
            })
        };
        samples.map(to_json).collect()
    }
}
