//! The replicas, the leader and the ISR of a partition.

use alloc::vec::Vec;

use ottla_config::replication::Replication;
use ottla_extension::loss::Losses;
use ottla_extension::tags::{ADDED_PARTITION_TAG, CHOSEN_FACTOR_TAG};
use ottla_protocol::ids::{LeaderEpoch, NodeId, PartitionEpoch, PartitionId, TopicId, Uuid};
use ottla_protocol::messages::{PartitionChangeRecord, PartitionRecord};
use ottla_protocol::wire::UnknownTags;
use ottla_storage_api::log::LOST_DIRECTORY;

/// The wire value for a partition without a leader.
pub(crate) const NO_LEADER: i32 = -1;

/// The wire value for an unchanged leader in a `PartitionChangeRecord`.
const NO_LEADER_CHANGE: i32 = -2;

/// One partition's state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Partition {
    /// The assigned replicas, with the preferred leader first.
    pub replicas: Vec<NodeId>,
    /// The log directory of each replica (KIP-858), in the order of `replicas`. Ids below 100 are reserved and do not
    /// name a real directory.
    pub directories: Vec<Uuid>,
    /// The in-sync replicas.
    pub isr: Vec<NodeId>,
    /// Replicas that an ongoing reassignment is removing.
    pub removing: Vec<NodeId>,
    /// Replicas that an ongoing reassignment is adding.
    pub adding: Vec<NodeId>,
    /// The leader, if any.
    pub leader: Option<NodeId>,
    /// 1 while the leader recovers from an unclean election.
    pub leader_recovery_state: i8,
    /// Incremented by every change record that sets the leader.
    pub leader_epoch: LeaderEpoch,
    /// Incremented on every change to the partition.
    pub partition_epoch: PartitionEpoch,
    /// Replicas outside the ISR that are safe to elect (KIP-966).
    pub eligible_leader_replicas: Vec<NodeId>,
    /// The last known eligible leader replicas (ELR). These replicas may have lost records in an unclean shutdown, but
    /// an unclean election prefers them (KIP-966). While the ISR is empty, the last leader comes first in this list.
    pub last_known_elr: Vec<NodeId>,
    /// Where committed records may have been lost (ADR 0044).
    pub losses: Losses,
    /// Whether someone has chosen the replication factor, so that the partition does not gain replicas by itself
    /// (ADR 0045). It is never reset.
    pub has_chosen_factor: bool,
    /// Whether an Ottla controller has added the partition to an existing topic (ADR 0052).
    pub is_added: bool,
}

impl Partition {
    /// Returns the log directory of the replica on `node`, if one is assigned.
    #[must_use]
    pub fn directory_of(&self, node: NodeId) -> Option<Uuid> {
        let index = self.replicas.iter().position(|replica| *replica == node)?;
        // Ids below 100 are reserved by Kafka (unassigned, migrating, lost) and are not real directories.
        self.directories.get(index).copied().filter(|id| id.as_u128() >= 100)
    }

    /// Returns whether the replica on `node` is assigned to the `LOST` directory (KIP-858).
    #[must_use]
    pub fn is_lost(&self, node: NodeId) -> bool {
        self.replicas.iter().zip(&self.directories).any(|(replica, id)| *replica == node && *id == LOST_DIRECTORY)
    }

    /// Returns whether a reassignment is in progress.
    #[must_use]
    pub const fn is_reassigning(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }

    /// Returns the replicas that remain after the reassignment in progress, if any.
    #[must_use]
    pub fn target_replicas(&self) -> Vec<NodeId> {
        self.replicas.iter().copied().filter(|node| !self.removing.contains(node)).collect()
    }

    /// Returns the counts from which the effective min ISR and the partition's health follow.
    #[must_use]
    pub const fn replication(&self) -> Replication {
        Replication {
            has_leader: self.leader.is_some(),
            replicas: self.replicas.len(),
            adding: self.adding.len(),
            in_sync: self.isr.len(),
        }
    }

    pub(super) fn from_record(record: &PartitionRecord) -> Self {
        Self {
            replicas: nodes(&record.replicas),
            directories: record.directories.clone(),
            isr: nodes(&record.isr),
            removing: nodes(&record.removing_replicas),
            adding: nodes(&record.adding_replicas),
            leader: NodeId::from_wire(record.leader),
            leader_recovery_state: record.leader_recovery_state,
            leader_epoch: LeaderEpoch::new(record.leader_epoch),
            partition_epoch: PartitionEpoch::new(record.partition_epoch),
            eligible_leader_replicas: nodes(record.eligible_leader_replicas.as_deref().unwrap_or_default()),
            last_known_elr: nodes(record.last_known_elr.as_deref().unwrap_or_default()),
            losses: Losses::read(&record.unknown_tagged_fields).unwrap_or_default(),
            has_chosen_factor: has_chosen_factor(&record.unknown_tagged_fields),
            is_added: ADDED_PARTITION_TAG.is_in(&record.unknown_tagged_fields),
        }
    }

    /// Returns the full state as a `PartitionRecord`.
    #[must_use]
    pub(crate) fn to_record(&self, topic_id: TopicId, partition: PartitionId) -> PartitionRecord {
        let mut unknown_tagged_fields = self.losses.to_fields();
        if self.has_chosen_factor {
            mark_chosen_factor(&mut unknown_tagged_fields);
        }
        if self.is_added {
            ADDED_PARTITION_TAG.mark(&mut unknown_tagged_fields);
        }

        let optional = |nodes: &[NodeId]| (!nodes.is_empty()).then(|| node_ids_to_wire(nodes));
        PartitionRecord {
            partition_id: partition.get(),
            topic_id,
            replicas: node_ids_to_wire(&self.replicas),
            isr: node_ids_to_wire(&self.isr),
            removing_replicas: node_ids_to_wire(&self.removing),
            adding_replicas: node_ids_to_wire(&self.adding),
            leader: self.leader.map_or(NO_LEADER, NodeId::get),
            leader_recovery_state: self.leader_recovery_state,
            leader_epoch: self.leader_epoch.get(),
            partition_epoch: self.partition_epoch.get(),
            directories: self.directories.clone(),
            eligible_leader_replicas: optional(&self.eligible_leader_replicas),
            last_known_elr: optional(&self.last_known_elr),
            unknown_tagged_fields,
        }
    }

    /// Applies a change record, leaving unset fields unchanged. A record that sets the leader bumps the leader epoch.
    pub(super) fn change(&mut self, record: &PartitionChangeRecord) {
        if let Some(isr) = &record.isr {
            self.isr = nodes(isr);
        }

        if record.leader != NO_LEADER_CHANGE {
            self.leader = NodeId::from_wire(record.leader);
            self.leader_epoch = self.leader_epoch.next();
        }

        if let Some(replicas) = &record.replicas {
            self.replicas = nodes(replicas);
        }
        if let Some(removing) = &record.removing_replicas {
            self.removing = nodes(removing);
        }

        if let Some(adding) = &record.adding_replicas {
            self.adding = nodes(adding);
        }
        if record.leader_recovery_state >= 0 {
            self.leader_recovery_state = record.leader_recovery_state;
        }

        if let Some(directories) = &record.directories {
            self.directories.clone_from(directories);
        }
        if let Some(elr) = &record.eligible_leader_replicas {
            self.eligible_leader_replicas = nodes(elr);
        }

        if let Some(last) = &record.last_known_elr {
            self.last_known_elr = nodes(last);
        }
        if let Some(losses) = Losses::read(&record.unknown_tagged_fields) {
            self.losses = losses;
        }
        self.has_chosen_factor |= has_chosen_factor(&record.unknown_tagged_fields);

        self.partition_epoch = PartitionEpoch::new(self.partition_epoch.get().wrapping_add(1));
    }
}

/// Reads [`Partition::has_chosen_factor`] from the tagged fields of a record.
pub(crate) fn has_chosen_factor(fields: &UnknownTags) -> bool {
    CHOSEN_FACTOR_TAG.is_in(fields)
}

/// Makes a record set [`Partition::has_chosen_factor`].
pub(crate) fn mark_chosen_factor(fields: &mut UnknownTags) {
    CHOSEN_FACTOR_TAG.mark(fields);
}

pub(crate) fn node_ids_to_wire(nodes: &[NodeId]) -> Vec<i32> {
    nodes.iter().map(|node| node.get()).collect()
}

fn nodes(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().map(|id| NodeId::new(*id)).collect()
}
