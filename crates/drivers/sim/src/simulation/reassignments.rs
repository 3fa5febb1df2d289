//! Moves replicas to brokers that have none, and between log directories, while the clients and the faults continue.
//!
//! Half of the moves between brokers are undone as soon as they have completed. The first broker's flushes stall
//! meanwhile, so that it gets the partition back while a flush of the deleted replica is still running.

use ottla_protocol::ids::{LogId, NodeId};
use ottla_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_protocol::messages::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use ottla_protocol::messages::{AlterPartitionReassignmentsRequest, AlterReplicaLogDirsRequest};

use super::Simulation;
use crate::history::{FaultWindow, MachineFault};

/// The longest time for which flushes stall, in µs.
const STALL_MAX_US: u64 = 4_000_000;

/// A move that will be undone.
#[derive(Debug)]
pub(super) struct Move {
    log: LogId,
    from: Vec<NodeId>,
    /// The broker that loses its replica.
    source: NodeId,
    /// When to give up waiting for the move.
    until: u64,
}

impl Simulation {
    pub(super) fn maybe_reassign(&mut self) {
        let is_over = |pending: &mut Move| {
            self.now > pending.until
                || self.metadata.partition(pending.log).is_none_or(|now| !now.replicas.contains(&pending.source))
        };
        if let Some(Move { log, from, .. }) = self.undone_move.take_if(is_over) {
            return self.reassign(log, &from);
        }

        let planned = self.metadata.partitions().filter(|(_, topic, _)| self.plan.topic(topic).is_some());
        let partitions: Vec<_> = planned.map(|(log, _, partition)| (log, partition)).collect();
        if self.undone_move.is_some() || partitions.is_empty() || !self.probe_random.chance(1, 4) {
            return;
        }

        let (log, partition) = *self.probe_random.pick(&partitions);
        let brokers = self.plan.brokers().map(|at| self.plan.node_id(at));
        let spare: Vec<NodeId> = brokers.filter(|node| !partition.replicas.contains(node)).collect();
        if spare.is_empty() {
            return;
        }

        // A move that is in progress is replaced.
        let from: Vec<NodeId> =
            partition.replicas.iter().copied().filter(|it| !partition.removing.contains(it)).collect();
        let target = *self.probe_random.pick(&spare);
        let source = *self.probe_random.pick(&from);
        let to: Vec<NodeId> = from.iter().map(|node| if *node == source { target } else { *node }).collect();
        self.reassign(log, &to);

        if self.probe_random.chance(1, 2) {
            let machine = self.machines.iter().position(|it| it.node_id() == source).expect("replicas are on machines");
            let until = self.now + self.probe_random.below(STALL_MAX_US);
            self.machines[machine].stall_flushes(self.now, until);
            self.history.excuses.record().fault_windows.push(FaultWindow {
                machine,
                kind: MachineFault::DiskStalled,
                from: self.now,
                until,
            });

            self.undone_move = Some(Move { log, from, source, until });
        }
    }

    /// Requests a random log directory for a random partition on a random node. That starts, redirects or cancels a
    /// move, or is remembered for a replica that the node does not have yet.
    pub(super) fn move_log(&mut self) {
        let partitions: Vec<_> = self.metadata.partitions().map(|(log, name, _)| (log, name.to_owned())).collect();
        let Some(at) = self.pick_reachable() else { return };
        if partitions.is_empty() {
            return;
        }

        let (log, name) = self.probe_random.pick(&partitions).clone();
        let topics =
            vec![AlterReplicaLogDirTopic { name, partitions: vec![log.partition.get()], ..Default::default() }];
        let path = (*self.probe_random.pick(self.plan.log_dirs)).to_owned();
        let dirs = vec![AlterReplicaLogDir { path, topics, ..Default::default() }];
        self.send_to(at, 2, AlterReplicaLogDirsRequest { dirs, ..Default::default() }.into());
    }

    /// Asks any node to move a partition to these brokers.
    pub(super) fn reassign(&mut self, log: LogId, to: &[NodeId]) {
        let name = self.metadata.partitions().find(|(other, ..)| *other == log).map(|(_, name, _)| name.to_owned());
        let Some((name, at)) = name.zip(self.pick_reachable()) else { return };
        self.history.excuses.record().reassigned.push(log);

        let replicas = Some(to.iter().map(|node| node.get()).collect());
        let partitions =
            vec![ReassignablePartition { partition_index: log.partition.get(), replicas, ..Default::default() }];
        let topics = vec![ReassignableTopic { name, partitions, ..Default::default() }];
        self.send_to(
            at,
            0,
            AlterPartitionReassignmentsRequest { topics, timeout_ms: 10_000, ..Default::default() }.into(),
        );
    }
}
