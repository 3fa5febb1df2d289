//! Converts a cluster snapshot to the JSON types that the explorer page reads.

use std::time::Duration;

use ottla_engine::config::{NodeConfig, host_with_port};
use ottla_engine::metadata as image;
use ottla_explorer::contract::{
    Broker, Controller, LiveCluster, LiveState, Metric, Omitted, Partition, Replica, Source, State, Topic, VERSION,
    Voter,
};
use ottla_protocol::ids::{NodeId, PartitionId};
use ottla_server::http::NodeView;
use ottla_server::{Addresses, local_address};

use super::groups::groups;
use super::metadata::ShownTopic;
use super::offsets::Offsets;
use super::snapshot::ClusterSnapshot;

pub(super) fn live_state(
    node: &NodeView,
    snapshot: &ClusterSnapshot,
    uptime: Duration,
    previous: &[Metric],
) -> LiveState {
    let ClusterSnapshot { metadata, quorum, .. } = snapshot;
    let t_us = u64::try_from(uptime.as_micros()).unwrap_or(u64::MAX);

    let (groups, omitted_groups) = groups(snapshot);
    let voters = quorum.voters.iter().map(|&id| Voter { id, ..Voter::default() }).collect();
    let state = State {
        src: Source::Live,
        controller: Controller { active: quorum.leader, epoch: metadata.epoch, voters, log: Vec::new() },
        brokers: brokers(snapshot, &node.config),
        topics: metadata.topics.iter().map(|shown| topic(shown, snapshot, &node.config)).collect(),
        groups,
        metrics: metrics(snapshot, t_us, previous),
        ..State::default()
    };

    let cluster = LiveCluster {
        id: node.addresses.cluster_id.clone(),
        version: env!("CARGO_PKG_VERSION"),
        node: node.addresses.node_id,
        bootstrap: bootstrap(&node.addresses).unwrap_or_default(),
    };

    let omitted =
        Omitted { topics: metadata.omitted_topics, partitions: metadata.omitted_partitions, groups: omitted_groups };
    LiveState { v: VERSION, t_us, cluster, state, omitted }
}

fn bootstrap(addresses: &Addresses) -> Option<String> {
    match &addresses.for_clients().next()?.advertised {
        Some((host, port)) => Some(host_with_port(host, *port)),
        None => Some(local_address(addresses.kafka()?).to_string()),
    }
}

fn brokers(snapshot: &ClusterSnapshot, node: &NodeConfig) -> Vec<Broker> {
    let brokers = snapshot.metadata.brokers.iter().map(|(id, broker)| Broker {
        id: id.get(),
        rack: broker.rack.as_deref().map(Into::into),
        is_running: snapshot.reachable.contains(id),
        is_fenced: broker.is_fenced,
        session_us: micros(node.lifecycle.session_timeout_ms),
        ..Broker::default()
    });
    brokers.collect()
}

fn topic(shown: &ShownTopic, snapshot: &ClusterSnapshot, node: &NodeConfig) -> Topic {
    let offsets = |id: PartitionId| snapshot.offsets.get(&(shown.topic.id, id.get()));
    let rf = shown.topic.partitions.first().map_or(0, |first| first.replication().replication_factor());
    Topic {
        id: shown.topic.name.clone(),
        rf,
        min_isr: shown.min_isr.for_replicas(rf),
        lag_max_us: micros(node.replication.lag_time_max_ms),
        config: shown.config.clone(),
        partitions: shown.partitions().map(|(id, metadata)| partition(id, metadata, offsets(id))).collect(),
    }
}

fn partition(id: PartitionId, metadata: &image::Partition, offsets: Option<&Offsets>) -> Partition {
    let ids = |brokers: &[NodeId]| brokers.iter().map(|broker| broker.get()).collect();
    let (start, hw, leo) = offsets.map(|it| (it.log_start, it.high_watermark, it.log_end)).unwrap_or_default();

    let reported_by = if offsets.is_some_and(|offsets| offsets.is_current) { metadata.leader } else { None };
    let replica = |&broker: &NodeId| Replica {
        id: broker.get(),
        start,
        leo: (reported_by == Some(broker)).then_some(leo),
        ..Replica::default()
    };
    Partition {
        id: id.get(),
        leader: metadata.leader.map(NodeId::get),
        epoch: metadata.leader_epoch.get(),
        isr: ids(&metadata.isr),
        elr: ids(&metadata.eligible_leader_replicas),
        adding: ids(&metadata.adding),
        removing: ids(&metadata.removing),
        start,
        hw,
        lso: hw,
        leo,
        records: usize::try_from(leo - start).unwrap_or(0),
        replicas: metadata.replicas.iter().map(replica).collect(),
        rate: offsets.and_then(|offsets| offsets.rate),
        ..Partition::default()
    }
}

/// Computes the gauges from all partitions. [`State::gauges`] would count only the partitions that are shown.
fn metrics(snapshot: &ClusterSnapshot, t_us: u64, previous: &[Metric]) -> Vec<Metric> {
    let health = &snapshot.metadata.health;
    let gauges = [
        ("UnderReplicatedPartitions", health.under_replicated),
        ("UnderMinIsrPartitionCount", health.under_min_isr),
        ("OfflinePartitionsCount", health.offline),
        ("FencedBrokerCount", snapshot.metadata.brokers.values().filter(|broker| broker.is_fenced).count()),
        ("ActiveControllerCount", usize::from(snapshot.quorum.leader.is_some())),
    ];

    let metrics = gauges.map(|(id, value)| match previous.iter().find(|metric| metric.id == id) {
        None => Metric { id, value, from: value, moved_us: None },
        Some(previous) if previous.value == value => *previous,
        Some(previous) => Metric { id, value, from: previous.value, moved_us: Some(t_us) },
    });
    metrics.into()
}

fn micros(ms: i64) -> u64 {
    ms.unsigned_abs().saturating_mul(1000)
}
