//! Projects the Kafka metrics that an operator would watch.

use ottla_config::replication::Replication;

use crate::contract::Detail::*;
use crate::contract::{Event, Id, Level, Metric, Partition, State};

/// Changes in the same direction within this interval count as one trend.
const TREND_GAP_US: u64 = 3_000_000;
/// Some records are always in flight, so small lags are ignored. Reporting starts when the lag reaches this threshold
/// and continues until the lag returns to 0.
const LAG_THRESHOLD: usize = 10;
/// The name of the lag metric. Kafka brokers do not report lag, so the name is taken from the Prometheus
/// `kafka_exporter`. The value is the largest lag of any group.
const LAG: &str = "kafka_consumergroup_lag_sum";

impl State {
    /// Returns the cluster's health gauges under their Kafka metric names.
    #[must_use]
    pub fn gauges(&self) -> [(&'static str, usize); 5] {
        let count = |predicate: fn(&Partition, usize) -> bool| {
            let topics = self.topics.iter();
            topics.map(|topic| topic.partitions.iter().filter(|it| predicate(it, topic.min_isr)).count()).sum()
        };
        [
            ("UnderReplicatedPartitions", count(|it, _| replication(it).is_under_replicated())),
            ("UnderMinIsrPartitionCount", count(|it, min_isr| replication(it).is_under_min_isr(min_isr))),
            ("OfflinePartitionsCount", count(|it, _| it.leader.is_none())),
            ("FencedBrokerCount", self.brokers.iter().filter(|broker| broker.is_fenced).count()),
            ("ActiveControllerCount", self.controller.active.iter().count()),
        ]
    }
}

fn replication(partition: &Partition) -> Replication {
    let Partition { leader, replicas, adding, isr, .. } = partition;
    Replication { has_leader: leader.is_some(), replicas: replicas.len(), adding: adding.len(), in_sync: isr.len() }
}

pub(super) fn apply(state: &mut State, event: &Event) {
    let t_us = event.t_us;
    let mut add = |id, delta| change(&mut state.metrics, id, t_us, |value| value + delta);
    match &event.detail {
        IsrShrunk { .. } => add("IsrShrinksPerSec", 1),
        IsrExpanded { .. } => add("IsrExpandsPerSec", 1),
        LeaderElected { clean: false, .. } => add("UncleanLeaderElectionsPerSec", 1),
        HeartbeatMissed { from: Id::Broker(_), .. } => add("TimedOutBrokerHeartbeatCount", 1),
        ControllerElected { .. } => add("NewActiveControllersCount", 1),
        Retry { .. } => add("record-retry-total", event.recs.len()),
        Failed { .. } => add("record-error-total", event.recs.len()),
        RebalanceFinished { .. } => add("rebalance-total", 1),
        Expired { new_start, .. } => {
            change(&mut state.metrics, "LogStartOffset", t_us, |old| old.max(usize::try_from(*new_start).unwrap_or(0)));
        }
        RunBegan {} => {
            state.metrics = state.gauges().map(|(id, value)| Metric { id, value, from: value, moved_us: None }).into()
        }
        _ => {}
    }

    update_lag(state, t_us);
    if event.detail.level() >= Level::Notice {
        for (id, value) in state.gauges() {
            change(&mut state.metrics, id, t_us, |_| value);
        }
    }
}

/// Sets the lag metric to the largest lag of any group. The metric's `from` value is always 0, because lag rises and
/// falls with every record and so has no useful trend.
fn update_lag(state: &mut State, t_us: u64) {
    let worst = state.groups.iter().filter_map(|group| group.lag).max();
    let value = usize::try_from(worst.unwrap_or(0)).unwrap_or(0);
    let reported = Metric { id: LAG, value, from: 0, moved_us: (value > 0).then_some(t_us) };
    match state.metrics.iter_mut().find(|metric| metric.id == LAG) {
        Some(metric) if metric.value != value && (metric.value > 0 || value >= LAG_THRESHOLD) => *metric = reported,
        None if value >= LAG_THRESHOLD => state.metrics.push(reported),
        _ => {}
    }
}

fn change(metrics: &mut Vec<Metric>, id: &'static str, t_us: u64, to: impl FnOnce(usize) -> usize) {
    let at = metrics.iter().position(|metric| metric.id == id).unwrap_or_else(|| {
        metrics.push(Metric { id, ..Metric::default() });
        metrics.len() - 1
    });

    let metric = &mut metrics[at];
    let value = to(metric.value);
    if value == metric.value {
        return;
    }

    let keeps_direction = (value > metric.value) == (metric.value > metric.from);
    let continues_trend = |last: u64| last == t_us || (keeps_direction && t_us - last <= TREND_GAP_US);
    if !metric.moved_us.is_some_and(continues_trend) {
        metric.from = metric.value;
    }

    metric.value = value;
    metric.moved_us = (value != metric.from).then_some(t_us);
}
