//! The result of a benchmark.

use std::time::Duration;

use hdrhistogram::Histogram;
use serde::Serialize;

use crate::output::{Cell, Report, Table};
use crate::units::{format_bytes, format_count, plural};

/// A distribution of latencies, with three significant digits.
#[derive(Debug)]
pub(super) struct Latencies {
    micros: Histogram<u64>,
}

impl Latencies {
    pub(super) fn new() -> Self {
        const DAY_US: u64 = 86_400_000_000;
        Self { micros: Histogram::new_with_max(DAY_US, 3).expect("the bounds are valid") }
    }

    pub(super) fn record(&mut self, latency: Duration) {
        self.micros.saturating_record(latency.as_micros().try_into().unwrap_or(u64::MAX));
    }

    fn percentiles(&self) -> Option<Percentiles> {
        let [p50, p90, p99, p999, max] = [0.5, 0.9, 0.99, 0.999, 1.0].map(|at| self.micros.value_at_quantile(at));
        (!self.micros.is_empty()).then(|| Percentiles { samples: self.micros.len(), p50, p90, p99, p999, max })
    }
}

#[derive(Debug, PartialEq, Eq, Serialize)]
struct Percentiles {
    samples: u64,
    p50: u64,
    p90: u64,
    p99: u64,
    p999: u64,
    max: u64,
}

#[derive(Debug)]
pub(super) struct Measurement {
    pub(super) name: &'static str,
    pub(super) records: u64,
    /// The uncompressed size of the keys and values.
    pub(super) bytes: u64,
    pub(super) elapsed: Duration,
    pub(super) latencies: Latencies,
}

#[derive(Debug, Serialize)]
struct Item {
    benchmark: &'static str,
    records: u64,
    bytes: u64,
    elapsed_us: u128,
    records_per_second: u64,
    bytes_per_second: u64,
    latency_us: Option<Percentiles>,
}

impl Measurement {
    pub(super) fn new(name: &'static str) -> Self {
        Self { name, records: 0, bytes: 0, elapsed: Duration::ZERO, latencies: Latencies::new() }
    }

    pub(super) fn report(&self) -> Report {
        let item = Item {
            benchmark: self.name,
            records: self.records,
            bytes: self.bytes,
            elapsed_us: self.elapsed.as_micros(),
            records_per_second: per_second(self.records, self.elapsed),
            bytes_per_second: per_second(self.bytes, self.elapsed),
            latency_us: self.latencies.percentiles(),
        };

        let latencies = item.latency_us.as_ref().map(|it| [it.p50, it.p90, it.p99, it.p999, it.max]);
        let latency =
            |index: usize| latencies.map(|micros| Cell::duration(Duration::from_micros(micros[index]))).into();
        let [p50, p90, p99, p999, max] = std::array::from_fn(latency);
        let records = Cell::count(item.records);

        let time = Cell::duration(self.elapsed);
        let record_rate = Cell::count(item.records_per_second);
        let byte_rate = Cell::bytes(item.bytes_per_second);
        let header = ["BENCHMARK", "RECORDS", "TIME", "RECORDS/S", "BYTES/S", "P50", "P90", "P99", "P99.9", "MAX"];
        let row = [self.name.into(), records, time, record_rate, byte_rate, p50, p90, p99, p999, max];
        Report::new("Benchmark", [item]).table(Table::new(header, [row]))
    }

    /// The position and message of a progress line.
    pub(super) fn progress(&self, elapsed: Duration) -> (u64, String) {
        let records = per_second(self.records, elapsed);
        let bytes = per_second(self.bytes, elapsed);
        let total = plural(self.records, "record");
        (self.records, format!("{total}, {} records/s, {}/s", format_count(records), format_bytes(bytes)))
    }
}

fn per_second(amount: u64, elapsed: Duration) -> u64 {
    (u128::from(amount) * 1_000_000)
        .checked_div(elapsed.as_micros())
        .map_or(0, |rate| rate.try_into().unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_and_rates_match_the_samples() {
        let mut latencies = Latencies::new();
        assert_eq!(latencies.percentiles(), None);
        (1..=2_000).for_each(|micros| latencies.record(Duration::from_micros(micros)));
        let expected = Percentiles { samples: 2_000, p50: 1_000, p90: 1_800, p99: 1_980, p999: 1_998, max: 2_000 };
        assert_eq!(latencies.percentiles(), Some(expected));
        assert_eq!([500, 0].map(|ms| per_second(100, Duration::from_millis(ms))), [200, 0]);
    }
}
