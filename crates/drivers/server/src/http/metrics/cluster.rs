//! The metrics of the controller and the metadata quorum.

use ottla_extension::problem::NodeProblem;
use ottla_protocol::ids::NodeId;

use super::definition::{Metric, counter, gauge};

pub(super) const METRICS: &[Metric] = &[
    gauge("ottla_controller_active", "1 if this node is the active controller, otherwise 0", |s, out| {
        out.value(s.cluster.is_some())
    })
    .jmx("kafka.controller:type=KafkaController,name=ActiveControllerCount"),
    gauge(
        "ottla_controller_missing",
        "1 if this node has not seen an active controller for 5 seconds, otherwise 0",
        |s, out| out.value(s.count(|it| *it == NodeProblem::NoController)),
    ),
    gauge(
        "ottla_voter_recovering",
        "1 if this node is a voter that may not vote until it has recovered its metadata log, otherwise 0",
        |s, out| out.value(s.count(|it| *it == NodeProblem::VoterRecovering)),
    ),
    gauge(
        "ottla_brokers_active",
        "Unfenced brokers in the cluster; reported by the active controller, 0 on other nodes",
        |s, out| out.value(s.cluster.map_or(0, |it| it.active_brokers)),
    )
    .jmx("kafka.controller:type=KafkaController,name=ActiveBrokerCount"),
    gauge(
        "ottla_brokers_fenced",
        "Fenced brokers in the cluster; reported by the active controller, 0 on other nodes",
        |s, out| out.value(s.cluster.map_or(0, |it| it.fenced_brokers)),
    )
    .jmx("kafka.controller:type=KafkaController,name=FencedBrokerCount"),
    gauge(
        "ottla_cluster_topics",
        "Topics in the cluster; reported by the active controller, 0 on other nodes",
        |s, out| out.value(s.cluster.map_or(0, |it| it.topics)),
    )
    .jmx("kafka.controller:type=KafkaController,name=GlobalTopicCount"),
    gauge(
        "ottla_cluster_partitions",
        "Partitions in the cluster; reported by the active controller, 0 on other nodes",
        |s, out| out.value(s.cluster.map_or(0, |it| it.partitions)),
    )
    .jmx("kafka.controller:type=KafkaController,name=GlobalPartitionCount"),
    gauge(
        "ottla_partitions_leaderless",
        "Partitions in the cluster without a leader; reported by the active controller, 0 on other nodes",
        |s, out| out.value(s.cluster.map_or(0, |it| it.partition_counts.leaderless)),
    )
    .jmx("kafka.controller:type=KafkaController,name=OfflinePartitionsCount"),
    gauge(
        "ottla_partitions_leader_not_preferred",
        "Partitions not led by their preferred replica; reported by the active controller, 0 on other nodes",
        |s, out| out.value(s.cluster.map_or(0, |it| it.partition_counts.leader_not_preferred)),
    )
    .jmx("kafka.controller:type=KafkaController,name=PreferredReplicaImbalanceCount"),
    gauge(
        "ottla_partitions_reassigning",
        "Partitions with a reassignment in progress; reported by the active controller, 0 on other nodes",
        |s, out| out.value(s.cluster.map_or(0, |it| it.partition_counts.reassigning)),
    )
    .jmx("kafka.server:type=ReplicaManager,name=ReassigningPartitions"),
    counter(
        "ottla_leader_elections_total",
        "Partition leaders elected in the cluster; every node counts all of them",
        |s, out| out.value(s.metadata.partition_changes.elections),
    )
    .jmx("kafka.controller:type=ControllerStats,name=LeaderElectionRateAndTimeMs"),
    counter(
        "ottla_unclean_leader_elections_total",
        "Elections of a leader that was not in sync or eligible, such as a partition's only replica after a crash; \
         every node counts all of them",
        |s, out| out.value(s.metadata.partition_changes.unclean_elections),
    )
    .jmx("kafka.controller:type=ControllerStats,name=UncleanLeaderElectionsPerSec"),
    gauge(
        "ottla_quorum_epoch",
        "Epoch of the metadata quorum; it increases with every controller election",
        |s, out| out.value(s.metadata.quorum.epoch),
    )
    .jmx("kafka.server:type=raft-metrics,name=current-epoch"),
    gauge("ottla_quorum_leader_id", "Node id of the quorum's leader, or -1 if this node knows of none", |s, out| {
        out.value(s.metadata.quorum.leader.map_or(-1, NodeId::get))
    })
    .jmx("kafka.server:type=raft-metrics,name=current-leader"),
    gauge("ottla_quorum_voters", "Voters in the metadata quorum", |s, out| out.value(s.metadata.quorum.voters)),
    gauge("ottla_quorum_high_watermark", "End of the committed records in this node's metadata log", |s, out| {
        out.value(s.metadata.quorum.high_watermark)
    })
    .jmx("kafka.server:type=raft-metrics,name=high-watermark"),
    gauge("ottla_quorum_log_end_offset", "End of this node's metadata log", |s, out| {
        out.value(s.metadata.quorum.log_end_offset)
    })
    .jmx("kafka.server:type=raft-metrics,name=log-end-offset"),
    gauge(
        "ottla_metadata_applied_offset",
        "Offset after the last metadata record that this node has applied; compare nodes to find an isolated one",
        |s, out| out.value(s.metadata.applied_offset),
    )
    .jmx("kafka.server:type=broker-metadata-metrics,name=last-applied-record-offset"),
    gauge(
        "ottla_metadata_lag_records",
        "Committed metadata records that this node has not applied, according to the quorum leader's last response",
        |s, out| out.value(s.metadata.quorum.leader_high_watermark.distance_from(s.metadata.applied_offset)),
    ),
];
