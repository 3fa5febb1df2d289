//! The metrics of share-partitions, which only their leader exports. Their lag is among the metrics of groups.
//!
//! A leader unloads an idle share-partition together with its counters. The series are therefore per partition, because
//! a sum per group would decrease without being reset.

use ottla_engine::share::SharePartitionStatus;
use ottla_extension::problem::NodeProblem;

use super::definition::{Metric, counter, gauge};
use super::page::{Page, Sample};
use super::scrape::Scrape;

const LABELS: &[&str] = &["group", "topic", "partition"];

pub(super) const METRICS: &[Metric] = &[
    gauge(
        "ottla_share_partitions",
        "Share-partitions that this node has loaded; an idle one is unloaded, and has none of the series below",
        |s, out| out.value(s.share_partitions.len()),
    ),
    gauge(
        "ottla_share_partitions_dead_letters_failing",
        "Share-partitions whose dead letters this node cannot write, and keeps retrying",
        |s, out| out.value(s.count(|it| matches!(it, NodeProblem::DeadLettersFailing(_)))),
    ),
    gauge("ottla_share_in_flight_records", "Records that members of a share group have acquired", |s, out| {
        each(s, out, |it| it.in_flight)
    })
    .labels(LABELS),
    gauge("ottla_share_delayed_records", "Records that wait for their backoff to end", |s, out| {
        each(s, out, |it| it.delayed)
    })
    .labels(LABELS),
    gauge(
        "ottla_share_window_full",
        "1 if no further record can be delivered until the oldest one is finished, otherwise 0",
        |s, out| each(s, out, |it| it.is_window_full),
    )
    .labels(LABELS),
    counter("ottla_share_deliveries_total", "Deliveries of records to a share group", |s, out| {
        each(s, out, |it| it.counters.delivered)
    })
    .labels(LABELS),
    counter("ottla_share_redeliveries_total", "Deliveries of records that had been delivered before", |s, out| {
        each(s, out, |it| it.counters.redelivered)
    })
    .labels(LABELS),
    counter("ottla_share_records_accepted_total", "Records that members accepted", |s, out| {
        each(s, out, |it| it.counters.accepted)
    })
    .labels(LABELS),
    counter("ottla_share_records_rejected_total", "Records that members rejected", |s, out| {
        each(s, out, |it| it.counters.rejected)
    })
    .labels(LABELS),
    counter("ottla_share_releases_total", "Deliveries that ended with a release or with their session", |s, out| {
        each(s, out, |it| it.counters.released)
    })
    .labels(LABELS),
    counter("ottla_share_lock_expirations_total", "Deliveries that ended because their lock expired", |s, out| {
        each(s, out, |it| it.counters.lock_expirations)
    })
    .labels(LABELS),
    counter("ottla_share_records_exhausted_total", "Records given up at share.delivery.count.limit", |s, out| {
        each(s, out, |it| it.counters.exhausted)
    })
    .labels(LABELS),
    counter("ottla_share_dead_letters_total", "Records written to the dead-letter topic", |s, out| {
        each(s, out, |it| it.counters.dead_letters)
    })
    .labels(LABELS),
];

fn each<V: Into<Sample>>(scrape: &Scrape, out: &mut Page, value: impl Fn(&SharePartitionStatus) -> V) {
    for partition in &scrape.share_partitions {
        out.labeled(
            &[&partition.group, &partition.partition.topic, &partition.partition.partition.get()],
            value(partition),
        );
    }
}
