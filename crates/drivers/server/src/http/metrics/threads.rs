//! Metrics of the core lock, the thread pools and flushes.

use super::definition::{Metric, counter, gauge, histogram};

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
        for pool in s.node.driver.pools() {
            out.labeled(&[&pool.name()], pool.busy_time());
        }
    })
    .labels(&["pool"]),
    gauge("ottla_thread_pool_threads", "Maximum number of threads of a pool; no sample if unlimited", |s, out| {
        for pool in s.node.driver.pools() {
            if let Some(limit) = pool.limit() {
                out.labeled(&[&pool.name()], limit);
            }
        }
    })
    .labels(&["pool"]),
    histogram(
        "ottla_log_flush_duration_seconds",
        "Duration of flushes for flush.messages, flush.ms and the metadata log; logs that share a journal count as one",
        |s, out| out.value(s.node.driver.flush_durations()),
    )
    .jmx("kafka.log:type=LogFlushStats,name=LogFlushRateAndTimeMs"),
];
