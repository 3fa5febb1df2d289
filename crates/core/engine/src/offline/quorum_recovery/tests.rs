use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_extension::quorum::MemberStatus;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp, Uuid};
use ottla_protocol::messages::{
    AccessControlEntryRecord, FeatureLevelRecord, KRaftVersionRecord, MetadataRecord, PartitionRecord,
    ProducerIdsRecord, RegisterBrokerRecord, TopicRecord, VotersRecord, voters_record,
};
use ottla_storage_api::log::StoredMetadata;

use super::*;
use crate::config::NodeConfig;
use crate::metadata::METADATA;
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::publisher::Publisher;
use crate::quorum::raft::batches::{Control, VersionedRecord, encode_records};
use crate::quorum::raft::peers::ReplicaKey;
use crate::quorum::raft::state_file::QuorumState;
use crate::quorum::raft::{LogEnd, snapshot_file};

const NOW: Timestamp = Timestamp::new(1000);
const SNAPSHOT: SnapshotId = SnapshotId { end_offset: Offset::new(100), epoch: 7 };
const ORDERS: Uuid = Uuid::from_u128(1 << 70);
const BROKER: i32 = 9;

fn key(id: i32) -> ReplicaKey {
    ReplicaKey { id: NodeId::new(id), directory: Uuid::from_u128(u128::from(id.unsigned_abs()) << 80) }
}

fn partition(partition_id: i32, isr: &[i32]) -> MetadataRecord {
    PartitionRecord {
        topic_id: ORDERS,
        partition_id,
        replicas: vec![1, 2, 3],
        directories: vec![Uuid::ZERO; 3],
        leader: isr[0],
        isr: isr.to_vec(),
        leader_epoch: 5,
        ..Default::default()
    }
    .into()
}

/// Returns a snapshot with the voters 1 to `voters`, or with static voters if that is 0, and one more broker.
fn files(voters: i32) -> StoredMetadata {
    let voter =
        |voter_id| voters_record::Voter { voter_id, voter_directory_id: key(voter_id).directory, ..Default::default() };
    let mut controls = Vec::new();
    if voters > 0 {
        controls.push(Control::KRaftVersion(KRaftVersionRecord { k_raft_version: 1, ..Default::default() }));
        controls
            .push(Control::Voters(VotersRecord { voters: (1..=voters).map(voter).collect(), ..Default::default() }));
    }

    let denial = AccessControlEntryRecord {
        id: Uuid::from_u128(2 << 70),
        resource_type: 2,
        resource_name: "orders".into(),
        pattern_type: 3,
        principal: "User:eve".into(),
        host: "*".into(),
        operation: 2,
        permission_type: 2,
        ..Default::default()
    };
    let records = [
        FeatureLevelRecord { name: METADATA.name.into(), feature_level: METADATA.max, ..Default::default() }.into(),
        RegisterBrokerRecord { broker_id: BROKER, ..Default::default() }.into(),
        TopicRecord { name: "orders".into(), topic_id: ORDERS, ..Default::default() }.into(),
        partition(0, &[2, 3, 1]),
        partition(1, &[2, 3]),
        ProducerIdsRecord { broker_id: BROKER, next_producer_id: 3000, ..Default::default() }.into(),
        denial.into(),
    ];
    let bytes = snapshot_file::write(SNAPSHOT, controls, &records.map(VersionedRecord::of), NOW, NOW).unwrap();
    StoredMetadata { snapshot: Some((SNAPSHOT.end_offset, SNAPSHOT.epoch, bytes)), batches: Vec::new() }
}

fn batch(base_offset: i64, record: MetadataRecord) -> Bytes {
    let builder = encode_records(&[VersionedRecord::of(record)], NOW).unwrap();
    builder.base_offset(Offset::new(base_offset)).leader_epoch(LeaderEpoch::new(SNAPSHOT.epoch)).build()
}

fn read(stored: &StoredMetadata, recovering: Option<(i32, Offset)>) -> Result<Survivor, Refusal> {
    let recovering = recovering.map(|(epoch, offset)| LogEnd { epoch, offset });
    let state = QuorumState { leader_epoch: 7, leader: None, voted: None, data_version: 1, recovering };
    Survivor::read(key(1), &NodeConfig::default(), stored, Some(&state.to_json(&[])))
}

/// Reads the files that a plan has written, with the old `quorum-state` unless `is_complete`.
fn reread(plan: &Plan, is_complete: bool, recovering: Option<(i32, Offset)>) -> Survivor {
    let snapshot = Some((plan.snapshot_id.end_offset, plan.snapshot_id.epoch, plan.snapshot.clone()));
    let stored = StoredMetadata { snapshot, batches: Vec::new() };
    if !is_complete {
        return read(&stored, recovering).unwrap();
    }
    Survivor::read(key(1), &NodeConfig::default(), &stored, Some(&plan.quorum_state)).unwrap()
}

/// The state of a node without a leader, whose log has `more` records than the snapshot.
fn member(can_vote: bool, more: i64) -> MemberStatus {
    MemberStatus {
        log_dir: "data".into(),
        last_epoch: SNAPSHOT.epoch,
        end_offset: Offset::new(SNAPSHOT.end_offset.get() + more),
        voters: Vec::new(),
        is_static: false,
        can_vote,
        has_leader: false,
    }
}

fn plan_for(survivor: &Survivor, peers: &[(i32, PeerState)], lost: &[i32]) -> Result<Plan, Refusal> {
    let peers = peers.iter().map(|(node, state)| (NodeId::new(*node), state.clone())).collect();
    Plan::new(survivor, &peers, &lost.iter().copied().map(NodeId::new).collect(), NOW)
}

fn plan(voters: i32, peers: &[(i32, PeerState)], lost: &[i32]) -> Result<Plan, Refusal> {
    plan_for(&read(&files(voters), None)?, peers, lost)
}

fn nodes(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId::new).collect()
}

#[test]
fn a_quorum_that_is_alive_or_has_a_majority_is_not_recovered() {
    let refusal = |node, state| plan(3, &[(node, state)], &[2, 3]).unwrap_err();
    let follower = PeerState::Member(MemberStatus { has_leader: true, ..member(false, 0) });
    assert_eq!(refusal(2, follower), Refusal::HasController(NodeId::new(2)));
    assert_eq!(refusal(BROKER, PeerState::HasController), Refusal::HasController(NodeId::new(BROKER)));
    assert_eq!(refusal(3, PeerState::Member(member(true, -1))), Refusal::HasMajority(nodes(&[1, 3])));
    assert_eq!(refusal(2, PeerState::Unknown), Refusal::UnknownLog(NodeId::new(2)));
}

#[test]
fn only_the_best_of_the_running_logs_is_recovered() {
    let with = |voter, broker| {
        let peers = [(2, PeerState::Member(member(true, voter))), (BROKER, PeerState::Member(member(false, broker)))];
        plan(5, &peers, &[3, 4, 5]).err()
    };
    assert_eq!((with(0, 0), with(-1, -1)), (None, None));
    assert_eq!(with(1, 1), Some(Refusal::VoterAhead(NodeId::new(2))));
    assert_eq!(with(1, 2), Some(Refusal::ObserverAhead(NodeId::new(BROKER))));

    let later_epoch = PeerState::Member(MemberStatus { last_epoch: 8, ..member(true, -5) });
    assert_eq!(plan(5, &[(2, later_epoch)], &[3, 4, 5]).err(), Some(Refusal::VoterAhead(NodeId::new(2))));
    assert_eq!(plan(3, &[(BROKER, PeerState::Silent)], &[2, 3]).unwrap().unchecked, nodes(&[BROKER]));
}

#[test]
fn the_operator_names_exactly_the_missing_voters() {
    let wiped = PeerState::Member(MemberStatus { last_epoch: 0, ..member(false, -100) });
    let peers = [(2, PeerState::Member(member(true, 0))), (3, wiped), (4, PeerState::Silent)];
    let refusal = |lost: &[i32]| plan(5, &peers, lost).err();
    assert_eq!((refusal(&[3, 4, 5]), refusal(&[3, 4, 5, BROKER])), (None, None));
    assert_eq!(refusal(&[4, 5]), Some(Refusal::Undeclared(nodes(&[3, 4, 5]))));
    assert_eq!(refusal(&[2, 3, 4, 5]), Some(Refusal::NotLost(NodeId::new(2))));
    assert_eq!(refusal(&[1, 3, 4, 5]), Some(Refusal::NotLost(NodeId::new(1))));
    assert_eq!(refusal(&[3, 4, 5, 6]), Some(Refusal::UnknownNode(NodeId::new(6))));
}

#[test]
fn an_empty_log_a_gap_and_a_static_quorum_are_rejected() {
    assert_eq!(read(&StoredMetadata::default(), None).err(), Some(Refusal::EmptyLog));
    assert_eq!(read(&files(0), None).err(), Some(Refusal::StaticQuorum));
    let with_gap = StoredMetadata { batches: vec![batch(101, partition(2, &[1]))], ..files(3) };
    assert!(matches!(read(&with_gap, None), Err(Refusal::Unusable(_))));
}

#[test]
fn the_recovered_metadata_has_all_records_and_skips_what_the_lost_voters_may_have_issued() {
    let torn = batch(101, partition(3, &[1])).slice(..70);
    let stored = StoredMetadata { batches: vec![batch(100, partition(2, &[1])), torn], ..files(3) };
    let survivor = read(&stored, None).unwrap();
    let plan = plan_for(&survivor, &[], &[2, 3]).unwrap();
    assert!(plan.is_secured && plan.was_voter && !plan.has_lost_records);
    assert_eq!(Vec::from_iter(plan.endangered.iter().map(|name| name.partition.get())), [1]);

    let image = reread(&plan, true, None).image;
    assert!(image.security.acls().iter().eq(survivor.image.security.acls().iter()));
    assert!(image.security.acls().is_on_hold());
    assert!(image.producer_ids.next_producer_id > 1_000_000);
    let partitions = &image.topics.by_id(ORDERS).unwrap().partitions;
    let leaders = Vec::from_iter(partitions.iter().map(|it| (it.leader.unwrap().get(), it.isr.len())));
    assert_eq!(leaders, [(1, 1), (2, 2), (1, 1)]);
    assert!(partitions.iter().all(|it| it.leader_epoch.get() > 1000 && it.partition_epoch.get() > 1000));
}

#[test]
fn a_repeated_command_finishes_an_interrupted_one_and_otherwise_does_nothing() {
    let recovering = Some((SNAPSHOT.epoch, Offset::new(200)));
    let first = plan_for(&read(&files(3), recovering).unwrap(), &[], &[2, 3]).unwrap();
    assert!(first.has_lost_records);
    assert!(reread(&first, true, None).is_own_quorum() && reread(&first, false, None).is_own_quorum());

    let interrupted = reread(&first, false, recovering);
    assert!(!interrupted.is_own_quorum());
    let second = plan_for(&interrupted, &[(2, PeerState::Silent), (3, PeerState::Silent)], &[2, 3]).unwrap();
    assert!(reread(&second, true, None).is_own_quorum());
}

#[test]
fn a_running_broker_stops_instead_of_deleting_a_replica_that_the_recovery_has_undone() {
    let plan = plan(3, &[], &[2, 3]).unwrap();
    let load = |node, is_ahead: bool| {
        let mut publisher = Publisher::new(NodeId::new(node));
        let mut entries = snapshot_file::read(&files(3).snapshot.unwrap().2).unwrap();
        if is_ahead {
            let later = crate::quorum::raft::batches::decode(&batch(100, partition(2, &[3]))).unwrap();
            entries.extend(later.into_iter().flat_map(|batch| batch.entries));
        }
        publisher.load_snapshot(SNAPSHOT, entries).unwrap();
        publisher.catch_up().unwrap();
        publisher.load_snapshot(plan.snapshot_id, snapshot_file::read(&plan.snapshot).unwrap()).is_ok()
    };
    assert_eq!([load(3, false), load(3, true), load(BROKER, true)], [true, false, true]);
}

#[test]
fn a_partition_is_endangered_unless_a_remaining_replica_is_known_to_be_complete() {
    let is_endangered = |replicas: &[i32], isr: &[i32], elr: &[i32], last_known_elr: &[i32]| {
        let record = PartitionRecord {
            topic_id: ORDERS,
            partition_id: 2,
            replicas: replicas.to_vec(),
            directories: vec![Uuid::ZERO; replicas.len()],
            leader: isr.first().copied().unwrap_or(-1),
            isr: isr.to_vec(),
            eligible_leader_replicas: Some(elr.to_vec()),
            last_known_elr: Some(last_known_elr.to_vec()),
            ..Default::default()
        };
        let stored = StoredMetadata { batches: vec![batch(100, record.into())], ..files(3) };
        let plan = plan_for(&read(&stored, None).unwrap(), &[], &[2, 3]).unwrap();
        plan.endangered.iter().any(|name| name.partition.get() == 2)
    };

    assert!(!is_endangered(&[1, 2, 3], &[1, 2], &[], &[]));
    assert!(!is_endangered(&[1, 2, 3], &[2], &[1], &[]));
    assert!(is_endangered(&[1, 2, 3], &[2], &[3], &[]));
    assert!(is_endangered(&[1, 2, 3], &[2], &[], &[1]), "node 1 has crashed, and may have lost records");
    assert!(is_endangered(&[1, 2, 3], &[], &[], &[1, 2]), "only node 2 may have had them all");
    assert!(!is_endangered(&[1], &[], &[], &[1]), "no replica is lost");
}
