//! The metrics of groups of all types. Only the coordinator exports a group, so cluster-wide sums count it once.

use std::time::Duration;

use ottla_lag::{GroupLag, PartitionLag};

use super::definition::{Metric, counter, gauge};
use super::page::{Page, Sample};
use super::scrape::Scrape;

pub(super) const METRICS: &[Metric] = &[
    gauge("ottla_groups", "Consumer groups that this node coordinates", |s, out| {
        out.value(s.groups.len() + s.unmonitored_groups)
    })
    .jmx("kafka.coordinator.group:type=GroupMetadataManager,name=NumGroups"),
    gauge(
        "ottla_groups_unmonitored",
        "Groups that have no lag metrics because of ottla.group.lag.max.empty.groups or the lag monitor's memory",
        |s, out| out.value(s.unmonitored_groups + s.measured.over_budget),
    ),
    gauge(
        "ottla_groups_rebalancing",
        "Consumer groups that this node coordinates and that are rebalancing",
        |s, out| out.value(s.groups.iter().filter(|it| !matches!(it.state, "Stable" | "Empty" | "Dead")).count()),
    )
    .jmx("kafka.coordinator.group:type=GroupMetadataManager,name=NumGroups{Preparing,Completing}Rebalance"),
    counter(
        "ottla_group_rebalances_total",
        "Completed rebalances of the groups that this node coordinates",
        |s, out| out.value(&s.node.counters.rebalances),
    )
    .jmx("kafka.server:type=group-coordinator-metrics (group-completed-rebalance-count)"),
    counter(
        "ottla_offset_commits_total",
        "Offsets that groups committed on this node, counted once per partition",
        |s, out| out.value(&s.node.counters.offset_commits),
    )
    .jmx("kafka.server:type=group-coordinator-metrics (offset-commit-count)"),
    gauge(
        "ottla_group_state",
        "Always 1; the label is the group's current state, such as Stable or Empty",
        |s, out| s.groups.iter().for_each(|group| out.labeled(&[&group.id, &group.state], true)),
    )
    .labels(&["group", "state"]),
    gauge(
        "ottla_group_generation",
        "Generation or epoch of a consumer group; it increases with every rebalance",
        |s, out| s.groups.iter().for_each(|group| out.labeled(&[&group.id], group.generation)),
    )
    .labels(&["group"]),
    gauge("ottla_group_members", "Members of a consumer group", |s, out| {
        s.groups.iter().for_each(|group| out.labeled(&[&group.id], group.members))
    })
    .labels(&["group"]),
    gauge("ottla_group_memory_bytes", "Coordinator memory used by the members of a consumer group", |s, out| {
        s.groups.iter().for_each(|group| out.labeled(&[&group.id], group.held_bytes))
    })
    .labels(&["group"]),
    gauge(
        "ottla_group_lag_sum_records",
        "Total lag of a group; for a share group, its backlog. It has no sample while a partition's lag is unknown",
        |s, out| {
            by_group(s, out, |lags| lags.iter().try_fold(0_u64, |sum, lag| Some(sum.saturating_add(lag.records?))))
        },
    )
    .labels(&["group"]),
    gauge(
        "ottla_group_lag_max_seconds",
        "Largest ottla_group_lag_seconds of a group, in the topics where it was active within 30 days. It is 0 only if \
         the group is known to have caught up there",
        |s, out| by_group(s, out, max_age),
    )
    .labels(&["group"]),
    gauge(
        "ottla_group_next_deletion_seconds",
        "Time until retention may delete a record that a group has not read. It has no sample if no such time is known",
        |s, out| {
            by_group(s, out, |lags| {
                lags.iter().filter_map(PartitionLag::deleted_in_ms).min().map(Duration::from_millis)
            })
        },
    )
    .labels(&["group"]),
    gauge(
        "ottla_group_lag_unknown_partitions",
        "Partitions of a consumer group whose lag is unknown; these have no ottla_group_lag_records sample",
        |s, out| by_group(s, out, |lags| Some(lags.iter().filter(|lag| lag.records.is_none()).count())),
    )
    .labels(&["group"]),
    gauge("ottla_group_lag_records", "Consumer group lag on a partition, in records", |s, out| {
        by_partition(s, out, |lag| lag.records)
    })
    .labels(&["group", "topic", "partition"]),
    gauge(
        "ottla_group_lag_seconds",
        "Age of the next record that a consumer group will consume from a partition",
        |s, out| by_partition(s, out, age),
    )
    .labels(&["group", "topic", "partition"]),
    gauge(
        "ottla_group_committed_offset",
        "Offset that a group has committed for a partition, or a share group's start offset",
        |s, out| by_partition(s, out, |lag| lag.committed),
    )
    .labels(&["group", "topic", "partition"]),
];

fn age(lag: &PartitionLag) -> Option<Duration> {
    lag.age_ms.map(Duration::from_millis)
}

/// An unknown age does not hide an old record in another partition from an alert.
fn max_age(lags: &[PartitionLag]) -> Option<Duration> {
    let mut consumed = lags.iter().filter(|lag| !lag.is_abandoned());
    let max = consumed.clone().filter_map(age).max().unwrap_or_default();
    let is_known = consumed.all(|lag| lag.age_ms.is_some());
    (is_known || !max.is_zero()).then_some(max)
}

/// Groups whose value is unknown have no sample.
fn by_group<V: Into<Sample>>(scrape: &Scrape, out: &mut Page, value: impl Fn(&[PartitionLag]) -> Option<V>) {
    for lag in scrape.group_lags() {
        if let Some(value) = value(&lag.partitions) {
            out.labeled(&[&lag.group.id], value);
        }
    }
}

/// Partitions whose value is unknown have no sample.
fn by_partition<V: Into<Sample>>(scrape: &Scrape, out: &mut Page, value: impl Fn(&PartitionLag) -> Option<V>) {
    for GroupLag { group, partitions, .. } in scrape.group_lags() {
        for lag in partitions {
            if let Some(value) = value(lag) {
                out.labeled(&[&group.id, &lag.partition.topic, &lag.partition.partition.get()], value);
            }
        }
    }
}
