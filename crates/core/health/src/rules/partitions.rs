//! The rules for leaders, ISRs and replication factors.

use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_config::replication::SAFE_REPLICAS;
use ottla_extension::status::LeaderRank;
use ottla_protocol::ids::NodeId;

use crate::findings::partitions::{
    AtMinIsr, BlockedPartitions, MisplacedLeaders, OfflinePartitions, Reassignments, SlowMoves, UnderMinIsr,
    UnderReplicated,
};
use crate::findings::redundancy::{MinIsrTooHigh, OldDefaults, TooFewReplicas};
use crate::outage::{Availability, Outage};
use crate::problem::Problem;
use crate::snapshot::{Partition, Snapshot};

/// What is wrong with a partition. The partitions with equal conditions form one problem.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Condition {
    Offline { missing: Vec<NodeId> },
    Blocked { missing: Vec<NodeId> },
    UnderMinIsr { missing: Vec<NodeId> },
    UnderReplicated { missing: Vec<NodeId> },
    AtMinIsr { missing: Vec<NodeId> },
    MisplacedLeader,
    Moving,
}

impl Condition {
    const fn stops_writes(&self) -> bool {
        matches!(self, Self::Offline { .. } | Self::Blocked { .. } | Self::UnderMinIsr { .. })
    }
}

pub(super) fn check(snapshot: &Snapshot, problems: &mut Vec<Problem>) {
    // A sentence names only the first few topics, which should be the user's own.
    let mut partitions = Vec::from_iter(&snapshot.partitions);
    partitions.order_by_key(|partition| (partition.name.topic.starts_with('_'), &partition.name));

    let outage = Outage::of(snapshot);
    for (condition, partitions) in group_by_condition(snapshot, &outage, &partitions) {
        problems.push(match condition {
            Condition::Offline { missing } => Problem::new(OfflinePartitions { partitions, missing }),
            Condition::Blocked { missing } => Problem::new(BlockedPartitions { partitions, missing }),
            Condition::UnderMinIsr { missing } => Problem::new(UnderMinIsr { partitions, missing }),
            Condition::UnderReplicated { missing } => Problem::new(UnderReplicated { partitions, missing }),
            Condition::AtMinIsr { missing } => Problem::new(AtMinIsr { partitions, missing }),
            Condition::MisplacedLeader => Problem::new(MisplacedLeaders { partitions }),
            Condition::Moving => Problem::new(Reassignments { partitions }),
        });
    }

    check_throttles(snapshot, problems);
    if snapshot.brokers.len() > 1 && !outage.has_stale_metadata() {
        check_redundancy(snapshot, &partitions, problems);
    }
    if snapshot.has_old_defaults {
        problems.push(Problem::new(OldDefaults));
    }
}

fn group_by_condition(
    snapshot: &Snapshot,
    outage: &Outage,
    partitions: &[&Partition],
) -> OrdMap<Condition, Vec<TopicPartition>> {
    let mut by_condition = OrdMap::<Condition, Vec<TopicPartition>>::new();
    let mut stopped_topics = OrdSet::new();
    for partition in partitions {
        for condition in conditions(snapshot, outage, partition) {
            if condition.stops_writes() {
                stopped_topics.insert(&partition.name.topic);
            }
            by_condition.entry(condition).or_default().push(partition.name.clone());
        }
    }

    // No problem says that a further loss would stop the writes to a topic, once they have stopped.
    for (condition, names) in &mut by_condition {
        if matches!(condition, Condition::AtMinIsr { .. }) {
            names.retain(|name| !stopped_topics.contains(&name.topic));
        }
    }
    by_condition.retain(|_, names| !names.is_empty());
    by_condition
}

/// Reports one problem for the throttle of self-healing, and one for the operator's.
fn check_throttles(snapshot: &Snapshot, problems: &mut Vec<Problem>) {
    for has_balancer_throttle in [true, false] {
        let moves = snapshot.outpaced_moves.iter().filter(|it| it.has_balancer_throttle == has_balancer_throttle);
        if let Some(needed_bytes_per_second) = moves.clone().map(|it| it.needed_bytes_per_second).max() {
            let partitions = moves.map(|it| it.partition.clone()).collect();
            problems.push(Problem::new(SlowMoves { partitions, needed_bytes_per_second, has_balancer_throttle }));
        }
    }
}

fn conditions(snapshot: &Snapshot, outage: &Outage, partition: &Partition) -> Vec<Condition> {
    let availability = outage.availability(partition.leader, &partition.isr);
    let mut found = Vec::from_iter(failure(snapshot, outage, partition, availability));

    // The other conditions describe the leader and the ISR, of which stale metadata says nothing certain.
    if outage.has_stale_metadata() {
        return found;
    }

    let replication = partition.replication();
    if replication.is_under_replicated() {
        found.push(Condition::UnderReplicated { missing: partition.missing_replicas() });

        let is_at_min_isr = partition.min_isr.is_some_and(|min_isr| replication.is_at_min_isr(min_isr));
        if is_at_min_isr && availability == Availability::Served {
            found.push(Condition::AtMinIsr { missing: partition.missing_replicas() });
        }
    }

    if partition.is_moving {
        found.push(Condition::Moving);
    } else if has_misplaced_leader(snapshot, partition) {
        found.push(Condition::MisplacedLeader);
    }
    found
}

/// Returns why the partition accepts no writes with `acks=all`.
fn failure(
    snapshot: &Snapshot,
    outage: &Outage,
    partition: &Partition,
    availability: Availability,
) -> Option<Condition> {
    match availability {
        Availability::Offline => Some(Condition::Offline { missing: awaited_replicas(snapshot, partition) }),
        Availability::Blocked => {
            let mut missing =
                Vec::from_iter(partition.isr.iter().copied().filter(|node| outage.is_unresponsive(*node)));
            missing.order();
            Some(Condition::Blocked { missing })
        }
        // Even a stale ISR is the one that the leader enforces.
        Availability::FailingOver | Availability::Served => {
            let is_rejecting = partition.replication().is_under_min_isr(partition.min_isr?);
            is_rejecting.then(|| Condition::UnderMinIsr { missing: partition.missing_replicas() })
        }
    }
}

/// Returns the replicas of an offline partition whose brokers are down, or all replicas if none is.
fn awaited_replicas(snapshot: &Snapshot, partition: &Partition) -> Vec<NodeId> {
    let mut awaited = partition.replicas.clone();
    if awaited.iter().any(|node| !snapshot.is_up(*node)) {
        awaited.retain(|node| !snapshot.is_up(*node));
    }

    awaited.order();
    awaited
}

/// The controller keeps the leaderships from a broker in maintenance, or one that is not up, on purpose.
fn has_misplaced_leader(snapshot: &Snapshot, partition: &Partition) -> bool {
    let (Some(leader), Some(preferred)) = (partition.leader, partition.replicas.first()) else { return false };
    leader != *preferred
        && partition.isr.contains(preferred)
        && snapshot.status(*preferred).leader_rank() == LeaderRank::Normal
}

/// Finds the topics that need every replica of one of their partitions. `partitions` are sorted by topic.
fn check_redundancy(snapshot: &Snapshot, partitions: &[&Partition], problems: &mut Vec<Problem>) {
    let mut too_strict = OrdMap::<usize, Vec<Arc<str>>>::new();
    let mut too_few = OrdMap::<(usize, usize), Vec<Arc<str>>>::new();
    for of_topic in partitions.chunk_by(|a, b| a.name.topic == b.name.topic) {
        let topic = Arc::clone(&of_topic[0].name.topic);
        let min_isr = of_topic[0].min_isr.unwrap_or(1);
        let counts = of_topic.iter().map(|partition| partition.established_replicas().count());
        let replicas = counts.min().expect("a chunk is not empty");

        if replicas > min_isr {
            continue;
        }
        if replicas >= SAFE_REPLICAS {
            too_strict.entry(replicas).or_default().push(topic);
        } else {
            too_few.entry((replicas, min_isr.saturating_add(1))).or_default().push(topic);
        }
    }

    for (replicas, topics) in too_strict {
        problems.push(Problem::new(MinIsrTooHigh { topics, replicas }));
    }
    for ((replicas, needed), topics) in too_few {
        let brokers = snapshot.brokers.len();
        let is_growing = snapshot.is_growing;
        problems.push(Problem::new(TooFewReplicas { topics, replicas, needed, brokers, is_growing }));
    }
}
