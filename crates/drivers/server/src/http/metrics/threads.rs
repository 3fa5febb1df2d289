//! Metrics of the core lock, the thread pools and flushes.

use std::ops::AddAssign;

use ottla_collections::OrdMap;

use super::definition::{Metric, counter, gauge, histogram};
use super::scrape::Scrape;
use crate::driver::Pool;

pub(super) const METRICS: &[Metric] = &[
    counter(
        "ottla_core_lock_held_seconds_total",
        "Elapsed time for which the core lock was held; at a rate of 1, more CPUs do not make this node faster",
        |s, out| out.value(s.node.driver.holds().total()),
    ),
    gauge(
        "ottla_core_lock_longest_hold_seconds",
        "Longest hold of the core lock in the last one to two minutes; all requests wait during a hold",
        |s, out| out.value(s.node.driver.holds().longest()),
    ),
    counter("ottla_thread_pool_busy_seconds_total", "Time that the threads of a pool have spent on tasks", |s, out| {
        for (name, busy_time) in sum_by_name(s, |pool| Some(pool.busy_time())) {
            out.labeled(&[&name], busy_time);
        }
    })
    .labels(&["pool"]),
    gauge("ottla_thread_pool_threads", "Maximum number of threads of a pool; no sample if unlimited", |s, out| {
        for (name, limit) in sum_by_name(s, Pool::limit) {
            out.labeled(&[&name], limit);
        }
    })
    .labels(&["pool"]),
    histogram(
        "ottla_log_flush_duration_seconds",
        "Duration of flushes of records and of the metadata log; logs that share a journal count as one",
        |s, out| out.value(s.node.driver.flush_durations()),
    )
    .jmx("kafka.log:type=LogFlushStats,name=LogFlushRateAndTimeMs"),
];

/// Adds up the values of the pools with the same name, of which each log directory has its own.
fn sum_by_name<T: Default + AddAssign>(scrape: &Scrape, value_of: fn(&Pool) -> Option<T>) -> OrdMap<&'static str, T> {
    let mut sums: OrdMap<&str, T> = OrdMap::new();
    for pool in scrape.node.driver.pools() {
        if let Some(value) = value_of(pool) {
            *sums.entry(pool.name()).or_default() += value;
        }
    }
    sums
}
