//! Checks that Raft messages match Apache Kafka's byte for byte. See `crates/core/protocol/testdata/golden/README.md`.

use alloc::format;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset, Uuid};
use ottla_protocol::messages::{
    BeginQuorumEpochRequest, BeginQuorumEpochResponse, EndQuorumEpochRequest, EndQuorumEpochResponse, FetchRequest,
    FetchResponse, FetchSnapshotRequest, FetchSnapshotResponse, ResponseBody, VoteRequest, VoteResponse,
};
use ottla_protocol::wire::{Message, Reader, Writer};

use crate::interface::peer::Endpoint;
use crate::quorum::raft::messages::{self, LeaderAndEpoch};
use crate::quorum::raft::peers::ReplicaKey;

const NODES: &str = include_str!("../../../../../protocol/testdata/golden/nodes.txt");

/// Decodes each recorded message of type `name`, rebuilds it, and compares the encoded bytes.
fn assert_round_trips<M: Message + PartialEq + core::fmt::Debug>(name: &str, rebuild: impl Fn(M) -> Option<M>) {
    let mut count = 0;
    for line in NODES.lines() {
        let [found, version, hex] = line.split(' ').collect::<Vec<_>>()[..] else { continue };
        if found != name {
            continue;
        }
        let bytes: Vec<u8> =
            (0..hex.len() / 2).map(|i| u8::from_str_radix(&hex[2 * i..2 * i + 2], 16).unwrap()).collect();
        let version = version.parse().unwrap();
        let message = M::decode(&mut Reader::new(Bytes::from(bytes.clone())), version).unwrap();
        let before = format!("{message:?}");
        if let Some(rebuilt) = rebuild(message) {
            let mut w = Writer::new();
            rebuilt.encode(&mut w, version).unwrap();
            assert_eq!(w.into_bytes(), bytes, "{before}\n{rebuilt:?}");
            count += 1;
        }
    }
    assert!(count > 0, "no {name}");
}

fn leader_and_epoch_of(response: impl Into<ResponseBody>) -> LeaderAndEpoch {
    LeaderAndEpoch::from_response(&response.into()).unwrap()
}

fn code(error_code: i16) -> ErrorCode {
    ErrorCode::from_code(error_code).unwrap()
}

#[test]
fn requests_match_apache_kafka() {
    assert_round_trips("VoteRequest", |it: VoteRequest| {
        let (candidacy, directory) = messages::parse_vote_request(&it)?;
        Some(messages::build_vote_request(
            &it.cluster_id?,
            ReplicaKey { id: NodeId::new(it.voter_id), directory },
            candidacy,
        ))
    });
    assert_round_trips("BeginQuorumEpochRequest", |it: BeginQuorumEpochRequest| {
        let leader_and_epoch = messages::parse_begin_epoch(&it)?;
        let directory = it.topics[0].partitions[0].voter_directory_id;
        let voter = ReplicaKey { id: NodeId::new(it.voter_id), directory };
        let Endpoint { host, port } = leader_and_epoch.endpoint?;
        Some(messages::build_begin_epoch_request(
            &it.cluster_id?,
            voter,
            leader_and_epoch.leader?,
            leader_and_epoch.epoch,
            &[ottla_protocol::messages::voters_record::Endpoint {
                name: "CONTROLLER".into(),
                host,
                port,
                ..Default::default()
            }],
        ))
    });
    assert_round_trips("EndQuorumEpochRequest", |it: EndQuorumEpochRequest| {
        let (leader_and_epoch, candidates) = messages::parse_end_epoch(&it)?;
        Some(messages::build_end_epoch_request(
            &it.cluster_id?,
            leader_and_epoch.leader?,
            leader_and_epoch.epoch,
            candidates.into_iter(),
        ))
    });
    assert_round_trips("FetchRequest", |it: FetchRequest| {
        let position = messages::parse_fetch_request(&it)?;
        Some(messages::build_fetch_request(&it.cluster_id?, position))
    });
    assert_round_trips("FetchSnapshotRequest", |it: FetchSnapshotRequest| {
        let (id, position, epoch) = messages::parse_fetch_snapshot_request(&it)?;
        let directory = it.topics[0].partitions[0].replica_directory_id;
        let replica = ReplicaKey { id: NodeId::new(it.replica_id), directory };
        Some(messages::build_fetch_snapshot_request(&it.cluster_id?, replica, epoch, id, position))
    });
}

#[test]
fn responses_match_apache_kafka() {
    assert_round_trips("VoteResponse", |it: VoteResponse| {
        let error = code(it.topics[0].partitions[0].error_code);
        Some(messages::build_vote_response(error, &leader_and_epoch_of(it.clone()), messages::is_granted(&it)))
    });
    assert_round_trips("BeginQuorumEpochResponse", |it: BeginQuorumEpochResponse| {
        Some(messages::build_begin_epoch_response(
            code(it.topics[0].partitions[0].error_code),
            &leader_and_epoch_of(it),
        ))
    });
    assert_round_trips("EndQuorumEpochResponse", |it: EndQuorumEpochResponse| {
        Some(messages::build_end_epoch_response(code(it.topics[0].partitions[0].error_code), &leader_and_epoch_of(it)))
    });
    assert_round_trips("FetchResponse", |it: FetchResponse| {
        let topic = it.responses.first().filter(|topic| topic.topic_id == Uuid::METADATA_TOPIC)?;
        let start = Offset::new(topic.partitions[0].log_start_offset);
        let leader_and_epoch = leader_and_epoch_of(it.clone());
        let (result, high_watermark) = messages::parse_fetch_response(it)?;
        Some(messages::build_fetch_response(result, &leader_and_epoch, high_watermark, start))
    });
    assert_round_trips("FetchSnapshotResponse", |it: FetchSnapshotResponse| {
        let leader_and_epoch = leader_and_epoch_of(it.clone());
        let id = &it.topics[0].partitions[0].snapshot_id;
        let id = crate::primitives::snapshot_id::SnapshotId { end_offset: Offset::new(id.end_offset), epoch: id.epoch };
        Some(messages::build_fetch_snapshot_response(
            messages::parse_fetch_snapshot_response(it),
            id,
            &leader_and_epoch,
        ))
    });
}

#[test]
fn response_carries_the_leader_endpoint() {
    let endpoint = Some(Endpoint { host: "a".into(), port: 7 });
    let leader_and_epoch = LeaderAndEpoch { epoch: 3, leader: Some(NodeId::new(1)), endpoint };
    assert_eq!(
        leader_and_epoch_of(messages::build_vote_response(ErrorCode::None, &leader_and_epoch, false)),
        leader_and_epoch
    );
}
