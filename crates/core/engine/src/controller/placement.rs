//! Assigns the replicas of new partitions to brokers and log directories.

use alloc::format;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_extension::loss::Losses;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, PartitionEpoch, Uuid};

use super::Controller;
use super::leadership::UNASSIGNED_DIRECTORY;
use super::partition_change::RECOVERED;
use super::racks::{Candidate, Racks};
use crate::api::ApiError;
use crate::metadata::{Broker, Partition};

impl Controller {
    /// Returns the replica assignments for `partitions` new partitions, spread over racks and brokers ([`Racks`]).
    pub(super) fn place(&mut self, partitions: usize, replication_factor: i16) -> Result<Vec<Vec<NodeId>>, ApiError> {
        let mut racks = Racks::new(self.placement_candidates(), |bound| self.ids.below(bound));

        let reject = |message| Err(ApiError::new(ErrorCode::InvalidReplicationFactor, message));
        let count = usize::try_from(replication_factor).unwrap_or(0);
        if count == 0 {
            return reject(format!(
                "Replication factor must be larger than 0, or -1 to use the default; it is {replication_factor}"
            ));
        }
        if !racks.has_leader() {
            return reject("Unable to replicate the partition: all brokers are currently fenced or cordoned".into());
        }
        if count > racks.len() {
            return reject(format!(
                "Unable to replicate the partition {count} time(s): the target replication factor of {count} cannot be \
                 reached because only {} broker(s) are registered{}",
                racks.len(),
                if racks.len() < self.image.brokers.len() { ", not cordoned and not shutting down" } else { "" }
            ));
        }

        Ok((0..partitions).map(|_| racks.place(count)).collect())
    }

    /// Returns the brokers that can get new replicas.
    pub(super) fn placement_candidates(&self) -> Vec<Candidate> {
        let mut usable = Vec::new();
        for (node, broker) in &self.image.brokers {
            let status = self.status(*node);
            if !broker.is_in_controlled_shutdown && !status.is_being_removed && !is_fully_cordoned(broker) {
                usable.push((*node, broker, status));
            }
        }

        // The lowest rank is the best. Like a fenced broker, one with a worse rank is avoided: it never leads, and it
        // follows only where its rack has no other broker left.
        let best_rank = usable.iter().map(|(.., status)| status.leader_rank()).min();
        let mut candidates = Vec::new();
        for (node, broker, status) in usable {
            let is_avoided = !status.is_running() || Some(status.leader_rank()) != best_rank;
            candidates.push(Candidate { node, rack: broker.rack.clone(), is_avoided });
        }

        candidates
    }

    /// Returns a new partition's initial state: the active replicas form the ISR, and the first of those with the
    /// best rank is the leader.
    ///
    /// Returns `None` if no replica is active.
    pub(super) fn new_partition(&mut self, replicas: Vec<NodeId>, load: &mut LogDirLoad) -> Option<Partition> {
        let isr: Vec<NodeId> = replicas.iter().copied().filter(|node| self.image.is_active(*node)).collect();
        let leader = *isr.iter().min_by_key(|node| self.status(**node).leader_rank())?;
        let directories = replicas.iter().map(|node| load.pick(*node)).collect();
        Some(Partition {
            replicas,
            directories,
            isr,
            removing: Vec::new(),
            adding: Vec::new(),
            leader: Some(leader),
            leader_recovery_state: RECOVERED,
            leader_epoch: LeaderEpoch::new(0),
            partition_epoch: PartitionEpoch::new(0),
            eligible_leader_replicas: Vec::new(),
            last_known_elr: Vec::new(),
            losses: Losses::default(),
            has_chosen_factor: false,
            is_added: false,
        })
    }

    /// Returns the number of replicas in each uncordoned log directory.
    pub(super) fn log_dir_load(&self) -> LogDirLoad {
        let mut load = LogDirLoad { counts: OrdMap::new() };
        for (id, broker) in &self.image.brokers {
            let cordoned = broker.cordoned_log_dirs.as_deref().unwrap_or_default();
            let log_dirs = broker.log_dirs.iter().filter(|dir| !cordoned.contains(dir));
            let counts = log_dirs.map(|log_dir| (*log_dir, self.image.topics.replica_count(*id, *log_dir)));
            load.counts.insert(*id, counts.collect());
        }
        load
    }
}

fn is_fully_cordoned(broker: &Broker) -> bool {
    let cordoned = broker.cordoned_log_dirs.as_deref().unwrap_or_default();
    !broker.log_dirs.is_empty() && broker.log_dirs.iter().all(|log_dir| cordoned.contains(log_dir))
}

/// The number of replicas in each log directory.
#[derive(Debug)]
pub(super) struct LogDirLoad {
    counts: OrdMap<NodeId, Vec<(Uuid, usize)>>,
}

impl LogDirLoad {
    /// Picks the broker's least loaded log directory and counts the new replica. Returns `UNASSIGNED_DIRECTORY` if the
    /// broker has no usable directory. The broker then reports the replica's directory later.
    pub(super) fn pick(&mut self, node: NodeId) -> Uuid {
        let log_dirs = self.counts.get_mut(&node);
        match log_dirs.and_then(|log_dirs| log_dirs.iter_mut().min_by_key(|(_, count)| *count)) {
            Some((log_dir, count)) => {
                *count += 1;
                *log_dir
            }
            None => UNASSIGNED_DIRECTORY,
        }
    }
}
