//! The metrics of the replicas on this node, without labels.

use ottla_engine::event::StallKind;
use ottla_extension::problem::NodeProblem;

use super::definition::{Metric, counter, gauge};

pub(super) const METRICS: &[Metric] = &[
    gauge("ottla_partitions", "Partitions with a replica on this node", |s, out| out.value(s.replication.partitions))
        .jmx("kafka.server:type=ReplicaManager,name=PartitionCount"),
    gauge("ottla_partitions_led", "Partitions for which this node is the leader", |s, out| {
        out.value(s.replication.led)
    })
    .jmx("kafka.server:type=ReplicaManager,name=LeaderCount"),
    gauge(
        "ottla_partitions_under_replicated",
        "Partitions led by this node whose ISR is smaller than the replication factor",
        |s, out| out.value(s.replication.under_replicated),
    )
    .jmx("kafka.server:type=ReplicaManager,name=UnderReplicatedPartitions"),
    gauge(
        "ottla_partitions_at_min_isr",
        "Partitions led by this node that would reject writes if their ISR lost one more replica",
        |s, out| out.value(s.replication.at_min_isr),
    )
    .jmx("kafka.server:type=ReplicaManager,name=AtMinIsrPartitionCount"),
    gauge(
        "ottla_partitions_under_min_isr",
        "Partitions led by this node whose ISR is smaller than min.insync.replicas, so writes are rejected",
        |s, out| out.value(s.replication.under_min_isr),
    )
    .jmx("kafka.server:type=ReplicaManager,name=UnderMinIsrPartitionCount"),
    counter(
        "ottla_isr_shrinks_total",
        "Changes that removed replicas from the ISR of a partition led by this node",
        |s, out| out.value(s.metadata.partition_changes.isr_shrinks),
    )
    .jmx("kafka.server:type=ReplicaManager,name=IsrShrinksPerSec"),
    counter(
        "ottla_isr_expansions_total",
        "Changes that added replicas to the ISR of a partition led by this node",
        |s, out| out.value(s.metadata.partition_changes.isr_expansions),
    )
    .jmx("kafka.server:type=ReplicaManager,name=IsrExpandsPerSec"),
    gauge(
        "ottla_follower_lag_max_records",
        "Largest number of committed records that a follower on this node lacks, according to its leader's last \
         response",
        |s, out| out.value(s.replication.max_follower_lag),
    )
    .jmx("kafka.server:type=ReplicaFetcherManager,name=MaxLag,clientId=Replica"),
    gauge(
        "ottla_replicas_offline",
        "Replicas on this node whose log cannot be used, for example because its log directory has failed",
        |s, out| out.value(s.replication.offline),
    )
    .jmx("kafka.server:type=ReplicaManager,name=OfflineReplicaCount"),
    gauge(
        "ottla_replicas_withdrawn",
        "Replicas on this node withdrawn from their partition because of a full disk, a corrupt log or a stall",
        |s, out| out.value(s.replication.withdrawn),
    ),
    gauge(
        "ottla_stalls",
        "Disks, links and followers that this node has found to hang or to be slow, until they have recovered; the \
         kinds are hung_disk, slow_broker, unreachable_broker, broken_link and stalled_follower",
        |s, out| {
            for kind in StallKind::ALL {
                out.labeled(
                    &[&kind.name()],
                    s.count(|it| matches!(it, NodeProblem::Stall(stall) if stall.kind == kind)),
                );
            }
        },
    )
    .labels(&["kind"]),
    gauge(
        "ottla_coordinator_partitions_failed",
        "Partitions of the coordinators' topics that this node leads but cannot load",
        |s, out| out.value(s.count(|it| matches!(it, NodeProblem::CoordinatorFailed(_)))),
    ),
    counter("ottla_partitions_online_total", "Times a partition replica on this node came online", |s, out| {
        out.value(&s.node.counters.partitions_online)
    }),
    counter("ottla_partitions_offline_total", "Times a partition replica on this node went offline", |s, out| {
        out.value(&s.node.counters.partitions_offline)
    }),
];
