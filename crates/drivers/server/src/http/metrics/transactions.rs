//! The metrics of transactions. Only the coordinator counts a transaction, so cluster-wide sums count it once.

use std::time::Duration;

use super::definition::{Metric, counter, gauge};
use super::scrape::Scrape;

pub(super) const METRICS: &[Metric] = &[
    gauge("ottla_transactional_ids", "Transactional ids that this node coordinates", |s, out| {
        out.value(s.transactions.ids)
    }),
    gauge(
        "ottla_transactions_open",
        "Transactions that this node coordinates and that have begun but are not complete",
        |s, out| out.value(s.transactions.open),
    ),
    gauge(
        "ottla_transactions_open_max_age_seconds",
        "Age of the oldest open transaction that this node coordinates, or 0 if there is none",
        |s, out| out.value(max_open_age(s)),
    ),
    gauge(
        "ottla_last_stable_offset_lag_max_records",
        "Largest distance from the last stable offset to the high watermark among the partitions led by this node",
        |s, out| out.value(s.replication.max_last_stable_offset_lag),
    )
    .jmx("kafka.cluster:type=Partition,name=LastStableOffsetLag,topic=*,partition=*"),
    counter(
        "ottla_transactions_committed_total",
        "Transactions that this node committed as their coordinator",
        |s, out| out.value(&s.node.counters.transactions_committed),
    ),
    counter(
        "ottla_transactions_aborted_total",
        "Transactions that this node aborted as their coordinator, including after a timeout or a fencing",
        |s, out| out.value(&s.node.counters.transactions_aborted),
    ),
    counter(
        "ottla_transactions_timed_out_total",
        "Transactions that exceeded their producer's transaction.timeout.ms",
        |s, out| out.value(&s.node.counters.transactions_timed_out),
    ),
    counter(
        "ottla_producers_fenced_total",
        "Times a new producer aborted its predecessor's transaction, or a replaced producer got its first error",
        |s, out| out.value(&s.node.counters.producers_fenced),
    ),
];

fn max_open_age(scrape: &Scrape) -> Duration {
    let now = scrape.node.driver.now().wall;
    // The start time may come from another node's clock and lie in the future, so a negative age is clamped to 0.
    let age_ms = scrape.transactions.oldest_started_at.map_or(0, |at| now.get().saturating_sub(at.get()).max(0));
    Duration::from_millis(age_ms.unsigned_abs())
}
