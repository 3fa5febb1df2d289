//! Judges what the other nodes report, and builds the metadata of the recovered quorum.

use alloc::string::ToString as _;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_extension::quorum::MemberStatus;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, PartitionName, Timestamp};
use ottla_protocol::messages::{MetadataRecord, PartitionRecord, ProducerIdsRecord};

use super::refusal::Refusal;
use super::survivor::Survivor;
use crate::metadata::{Image, NO_LEADER, Partition};
use crate::offline::restore::IssuedIds;
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::raft::batches::VersionedRecord;
use crate::quorum::raft::state_file::QuorumState;
use crate::quorum::raft::voters::Voters;
use crate::quorum::raft::{forced_recovery, snapshot_file};

/// The lost voters may have changed a partition this many times without the survivor.
const SKIPPED_PARTITION_EPOCHS: i32 = 100_000;

/// What another node has responded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PeerState {
    /// No node of this cluster responds at its address.
    Silent,
    /// It responds, but does not describe its log. Apache Kafka does not.
    Unknown,
    /// It is a broker that does not miss the active controller.
    HasController,
    /// It has described its log.
    Member(MemberStatus),
}

/// A recovery that may go ahead.
#[derive(Debug, Clone)]
pub struct Plan {
    /// The voters that the survivor replaces.
    pub old_voters: Vec<NodeId>,
    /// Whether the survivor is one of them. If not, it has to become a controller.
    pub was_voter: bool,
    /// The time of the survivor's last record. Later changes are lost.
    pub last_change: Timestamp,
    /// Whether the survivor is known to have had more records before its log was damaged.
    pub has_lost_records: bool,
    /// Whether the cluster has ACLs or users, so that the snapshot puts the access on hold.
    pub is_secured: bool,
    /// The nodes that are not lost, but whose logs could not be compared with the survivor's.
    pub unchecked: Vec<NodeId>,
    /// The partitions that lose a replica, and keep none that is known to be complete.
    pub endangered: Vec<PartitionName>,
    /// The id of `snapshot`.
    pub snapshot_id: SnapshotId,
    /// The metadata snapshot to write first. Once it is durable, the quorum is recovered.
    pub snapshot: Bytes,
    /// The `quorum-state` to write second. It ends a recovery of the survivor's own log, which needs other voters.
    pub quorum_state: Bytes,
}

impl Plan {
    /// Plans the recovery from `survivor`. `peers` has the state of each of [`Survivor::peers`], and `lost` the nodes
    /// that the operator has given up.
    ///
    /// # Errors
    /// [`Refusal`].
    pub fn new(
        survivor: &Survivor,
        peers: &OrdMap<NodeId, PeerState>,
        lost: &OrdSet<NodeId>,
        now: Timestamp,
    ) -> Result<Self, Refusal> {
        check_quorum_is_lost(survivor, peers)?;
        check_log_is_best(survivor, peers)?;
        check_declaration(survivor, peers, lost)?;

        let image = &survivor.image;
        let epoch = survivor.state.map_or(0, |state| state.leader_epoch).max(image.epoch);
        let snapshot_id = forced_recovery::snapshot_id(survivor.key.id, epoch, image.end_offset)
            .ok_or_else(|| Refusal::Unusable("its quorum epochs are exhausted".into()))?;

        // The leader adds its own endpoints to the voter set.
        let voters = Voters::standalone(survivor.key, Vec::new());
        let records = Vec::from_iter(recovered_records(image, lost).into_iter().map(VersionedRecord::of));
        let snapshot = snapshot_file::write(snapshot_id, voters.to_controls(), &records, survivor.last_timestamp, now)
            .map_err(|error| Refusal::Unusable(error.to_string()))?;
        let state = QuorumState {
            leader_epoch: snapshot_id.epoch,
            leader: None,
            voted: None,
            data_version: 1,
            recovering: None,
        };

        let lost_end = survivor.state.and_then(|state| state.recovering);
        let is_unchecked = |node: &NodeId| !lost.contains(node) && status_of(peers, *node).is_none();
        Ok(Self {
            old_voters: survivor.voters.iter().map(|voter| voter.key.id).collect(),
            was_voter: survivor.is_voter(),
            last_change: survivor.last_timestamp,
            has_lost_records: lost_end.is_some_and(|lost| (lost.epoch, lost.offset) > survivor.log_end()),
            is_secured: image.security.is_restricted(),
            unchecked: peers.keys().copied().filter(is_unchecked).collect(),
            endangered: endangered_partitions(image, lost),
            snapshot_id,
            snapshot,
            quorum_state: state.to_json(&[]),
        })
    }
}

fn status_of(peers: &OrdMap<NodeId, PeerState>, node: NodeId) -> Option<&MemberStatus> {
    if let Some(PeerState::Member(status)) = peers.get(&node) { Some(status) } else { None }
}

fn is_voter(survivor: &Survivor, node: NodeId) -> bool {
    survivor.voters.iter().any(|voter| voter.key.id == node)
}

fn check_quorum_is_lost(survivor: &Survivor, peers: &OrdMap<NodeId, PeerState>) -> Result<(), Refusal> {
    let mut voting = Vec::new();
    if survivor.can_vote() {
        voting.push(survivor.key.id);
    }

    for (&node, state) in peers {
        match state {
            PeerState::HasController | PeerState::Member(MemberStatus { has_leader: true, .. }) => {
                return Err(Refusal::HasController(node));
            }
            PeerState::Unknown if is_voter(survivor, node) => return Err(Refusal::UnknownLog(node)),
            PeerState::Member(status) if status.can_vote && is_voter(survivor, node) => voting.push(node),
            PeerState::Silent | PeerState::Unknown | PeerState::Member(_) => {}
        }
    }

    if voting.len() * 2 > survivor.voters.len() {
        voting.order();
        return Err(Refusal::HasMajority(voting));
    }
    Ok(())
}

fn check_log_is_best(survivor: &Survivor, peers: &OrdMap<NodeId, PeerState>) -> Result<(), Refusal> {
    let logs = peers.keys().filter_map(|node| Some((*node, status_of(peers, *node)?)));
    // Among equal logs, a voter's saves the operator a copy.
    match logs.max_by_key(|(_, status)| (status.log_end(), status.can_vote)) {
        Some((node, best)) if best.log_end() > survivor.log_end() => {
            Err(if best.can_vote { Refusal::VoterAhead(node) } else { Refusal::ObserverAhead(node) })
        }
        Some(_) | None => Ok(()),
    }
}

/// Requires the operator to name every missing voter. Otherwise two stopped survivors could each become a quorum.
fn check_declaration(
    survivor: &Survivor,
    peers: &OrdMap<NodeId, PeerState>,
    lost: &OrdSet<NodeId>,
) -> Result<(), Refusal> {
    let has_data = |node: NodeId| {
        // A voter that has started again on a new disk may have fetched some records since.
        let is_intact = |status: &MemberStatus| {
            if is_voter(survivor, node) { status.can_vote } else { status.end_offset > Offset::ZERO }
        };
        node == survivor.key.id || status_of(peers, node).is_some_and(is_intact)
    };

    for &node in lost {
        if has_data(node) {
            return Err(Refusal::NotLost(node));
        }
        if !peers.contains_key(&node) && !is_voter(survivor, node) && !survivor.image.brokers.contains_key(&node) {
            return Err(Refusal::UnknownNode(node));
        }
    }

    let missing = Vec::from_iter(survivor.voters.iter().map(|voter| voter.key.id).filter(|node| !has_data(*node)));
    if missing.iter().all(|node| lost.contains(node)) { Ok(()) } else { Err(Refusal::Undeclared(missing)) }
}

fn endangered_partitions(image: &Image, lost: &OrdSet<NodeId>) -> Vec<PartitionName> {
    let mut endangered = Vec::new();
    for topic in image.topics.iter() {
        for (id, partition) in topic.iter() {
            if is_endangered(partition, lost) {
                endangered.push(PartitionName { topic: topic.name.clone(), partition: id });
            }
        }
    }

    endangered
}

/// The last known ELR does not count as complete: its replicas have crashed, and may have lost records (KIP-966).
fn is_endangered(partition: &Partition, lost: &OrdSet<NodeId>) -> bool {
    let has_lost_replica = partition.replicas.iter().any(|node| lost.contains(node));
    let mut complete = partition.isr.iter().chain(&partition.eligible_leader_replicas);
    has_lost_replica && complete.all(|node| lost.contains(node))
}

/// Returns the survivor's metadata, beyond the epochs and producer ids that the lost voters may have issued. Replicas
/// and clients may remember those.
fn recovered_records(image: &Image, lost: &OrdSet<NodeId>) -> Vec<MetadataRecord> {
    let partitions = image.topics.iter().flat_map(|topic| &topic.partitions);
    let leader_epoch = partitions.map(|partition| partition.leader_epoch).max().unwrap_or_default();
    let mut issued = IssuedIds::default();
    issued.add(leader_epoch, image.producer_ids.next_producer_id);

    let mut records = image.to_records();
    #[expect(clippy::wildcard_enum_match_arm, reason = "all other metadata stays as it is, including ACLs and users")]
    records.retain_mut(|record| match record {
        // The leader calls a lost broker at this address, in case that it returns with an empty disk (ADR 0045).
        MetadataRecord::RegisterControllerRecord(controller) => {
            let node = NodeId::new(controller.controller_id);
            !lost.contains(&node) || image.brokers.contains_key(&node)
        }
        MetadataRecord::ProducerIdsRecord(_) => false,
        MetadataRecord::PartitionRecord(partition) => {
            recover_partition(partition, issued.first_epoch(), lost);
            true
        }
        _ => true,
    });

    let (broker_id, broker_epoch) = image.producer_ids.allocated_to.map_or((0, 0), |(node, epoch)| (node.get(), epoch));
    let next_producer_id = issued.first_producer_id();
    records.push(ProducerIdsRecord { broker_id, broker_epoch, next_producer_id, ..Default::default() }.into());
    records.extend(image.security.hold_record());
    records
}

/// Takes the lost brokers out of the ISR at once. The survivor leaves the ISRs when it restarts, and they would then
/// count as the only complete replicas.
fn recover_partition(partition: &mut PartitionRecord, leader_epoch: LeaderEpoch, lost: &OrdSet<NodeId>) {
    partition.leader_epoch = leader_epoch.get();
    partition.partition_epoch = partition.partition_epoch.saturating_add(SKIPPED_PARTITION_EPOCHS);

    let remaining = Vec::from_iter(partition.isr.iter().copied().filter(|node| !lost.contains(&NodeId::new(*node))));
    // Without another in-sync replica, the usual elections decide once the lost brokers are fenced.
    let Some(&successor) = remaining.first() else { return };
    if partition.leader != NO_LEADER && !remaining.contains(&partition.leader) {
        partition.leader = successor;
    }
    partition.isr = remaining;
}
