use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{Offset, ProducerId, Timestamp, Uuid};
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use ottla_protocol::messages::{
    MetadataRecord, OffsetCommitKey, OffsetCommitRequest, OffsetCommitResponse, OffsetCommitValue, OffsetFetchRequest,
    OffsetFetchResponse, PartitionRecord, TopicRecord,
};
use ottla_protocol::records::TransactionResult;

use super::{Admission, Offsets, PendingResponse, Retention, admit, fetch_response};
use crate::api::Api as _;
use crate::metadata::Image;
use crate::metadata::Viewer;

const ORDERS: Uuid = Uuid::from_u128(1 << 100);
const RETURNS: Uuid = Uuid::from_u128(2 << 100);
const NOW: Timestamp = Timestamp::new(1_000_000);

/// Builds an image in which each topic has two partitions.
fn image(topics: &[(&str, Uuid)]) -> Image {
    let mut image = Image::default();
    for (name, id) in topics {
        let topic = TopicRecord { name: (*name).into(), topic_id: *id, ..Default::default() };
        image.replay(&MetadataRecord::from(topic)).unwrap();
        for partition_id in 0..2 {
            let partition =
                PartitionRecord { partition_id, topic_id: *id, replicas: vec![1], isr: vec![1], ..Default::default() };
            image.replay(&MetadataRecord::from(partition)).unwrap();
        }
    }
    image
}

fn both() -> Image {
    image(&[("orders", ORDERS), ("returns", RETURNS)])
}

/// The partition index, offset and metadata.
type Commit<'a> = (i32, i64, &'a str);

fn commit(topics: &[(&str, Uuid, &[Commit<'_>])]) -> OffsetCommitRequest {
    let partition = |(index, offset, metadata): &Commit<'_>| OffsetCommitRequestPartition {
        partition_index: *index,
        committed_offset: *offset,
        committed_leader_epoch: 3,
        committed_metadata: Some((*metadata).into()),
        ..Default::default()
    };
    let topic = |(name, topic_id, partitions): &(&str, Uuid, &[Commit<'_>])| OffsetCommitRequestTopic {
        name: (*name).into(),
        topic_id: *topic_id,
        partitions: partitions.iter().map(partition).collect(),
        ..Default::default()
    };
    OffsetCommitRequest {
        group_id: "billing".into(),
        retention_time_ms: -1,
        topics: topics.iter().map(topic).collect(),
        ..Default::default()
    }
}

fn response(
    request: &OffsetCommitRequest,
    admission: &Admission,
    result: Result<(), ErrorCode>,
) -> OffsetCommitResponse {
    PendingResponse { topics: request.topics.clone(), rejections: admission.rejections.clone() }.build(result)
}

fn codes(response: &OffsetCommitResponse) -> Vec<Vec<i16>> {
    let topics = response.topics.iter();
    topics.map(|topic| topic.partitions.iter().map(|partition| partition.error_code).collect()).collect()
}

/// Replays records after a serialization round trip, as when loading from the log.
fn replayed(offsets: &mut Offsets, records: Vec<GroupRecord>) {
    for record in records {
        let (key, value) = record.to_key_value().unwrap();
        let Some(GroupRecord::OffsetCommit(key, value)) = GroupRecord::from_key_value(key, value).unwrap() else {
            panic!("unexpected record type")
        };
        assert_eq!(key.group, "billing");
        offsets.replay(&key, value, Offset::ZERO);
    }
}

fn committed(image: &Image, requests: Vec<OffsetCommitRequest>) -> Offsets {
    let mut offsets = Offsets::default();
    for request in requests {
        replayed(&mut offsets, admit(&request, 9, Viewer::Client, image, 4096, NOW).records);
    }
    offsets
}

fn fetch(version: i16, topics: Option<&[(&str, Uuid, &[i32])]>) -> OffsetFetchRequest {
    if version >= 8 {
        let topic = |(name, topic_id, partitions): &(&str, Uuid, &[i32])| OffsetFetchRequestTopics {
            name: (*name).into(),
            topic_id: *topic_id,
            partition_indexes: partitions.to_vec(),
            ..Default::default()
        };
        let topics = topics.map(|topics| topics.iter().map(topic).collect());
        let group = OffsetFetchRequestGroup { group_id: "billing".into(), topics, ..Default::default() };
        return OffsetFetchRequest { groups: vec![group], ..Default::default() };
    }
    let topic = |(name, _, partitions): &(&str, Uuid, &[i32])| OffsetFetchRequestTopic {
        name: (*name).into(),
        partition_indexes: partitions.to_vec(),
        ..Default::default()
    };
    let topics = topics.map(|topics| topics.iter().map(topic).collect());
    OffsetFetchRequest { group_id: "billing".into(), topics, ..Default::default() }
}

/// Flattens either response form into rows of topic name or id, partition, offset, leader epoch, metadata and error
/// code.
fn rows(response: &OffsetFetchResponse) -> Vec<(String, i32, i64, i32, Option<String>, i16)> {
    let one = response.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|p| {
            let epoch = p.committed_leader_epoch;
            let metadata = p.metadata.clone();
            (topic.name.clone(), p.partition_index, p.committed_offset, epoch, metadata, p.error_code)
        })
    });
    let many = response.groups.iter().flat_map(|group| &group.topics).flat_map(|topic| {
        let name = if topic.name.is_empty() { topic.topic_id.to_string() } else { topic.name.clone() };
        topic.partitions.iter().map(move |p| {
            let epoch = p.committed_leader_epoch;
            let metadata = p.metadata.clone();
            (name.clone(), p.partition_index, p.committed_offset, epoch, metadata, p.error_code)
        })
    });
    one.chain(many).collect()
}

#[test]
fn commit_validates_each_partition_independently() {
    let long = "é".repeat(5);
    let request = commit(&[
        ("orders", Uuid::ZERO, &[(0, 17, "text"), (2, 1, ""), (1, -9, &long)]),
        ("none", Uuid::ZERO, &[(0, 1, "")]),
        ("returns", Uuid::ZERO, &[(1, 5, "éééé")]),
    ]);
    let rejected = request.error_response(9, &ErrorCode::IllegalGeneration.into());
    assert!(rejected.topics.iter().flat_map(|topic| &topic.partitions).all(|partition| partition.error_code == 22));
    let admission = admit(&request, 9, Viewer::Client, &both(), 4, NOW);
    assert_eq!(codes(&response(&request, &admission, Ok(()))), [vec![0, 3, 12], vec![3], vec![0]]);
    let failed = response(&request, &admission, Err(ErrorCode::NotCoordinator));
    assert_eq!(codes(&failed), [vec![16, 3, 12], vec![3], vec![16]]);
    let mut offsets = Offsets::default();
    replayed(&mut offsets, admission.records);
    let all = fetch_response(fetch(9, None), 9, &both(), |_| Ok(Some(&offsets)), |_| None);
    let expected = [("orders", 0, 17, "text"), ("returns", 1, 5, "éééé")];
    let expected = expected.map(|(name, index, offset, text)| (name.into(), index, offset, 3, Some(text.into()), 0));
    assert_eq!(rows(&all), expected);
}

#[test]
fn version_10_identifies_topics_by_id() {
    let unknown = Uuid::from_u128(9 << 100);
    let request = commit(&[("", ORDERS, &[(0, 17, ""), (7, 1, "")]), ("", unknown, &[(0, 1, "")])]);
    let admission = admit(&request, 10, Viewer::Client, &both(), 4096, NOW);
    let committed = response(&request, &admission, Ok(()));
    assert_eq!(codes(&committed), [vec![0, 3], vec![100]]);
    assert_eq!(committed.topics[0].topic_id, ORDERS);
    let mut offsets = Offsets::default();
    replayed(&mut offsets, admission.records);
    let requested: &[(&str, Uuid, &[i32])] = &[("", ORDERS, &[0, 1]), ("", unknown, &[0])];
    let response = fetch_response(fetch(10, Some(requested)), 10, &both(), |_| Ok(Some(&offsets)), |_| None);
    let row = |id: Uuid, index, offset, epoch, code| (id.to_string(), index, offset, epoch, Some(String::new()), code);
    assert_eq!(rows(&response), [row(ORDERS, 0, 17, 3, 0), row(ORDERS, 1, -1, -1, 0), row(unknown, 0, -1, -1, 100)]);
}

#[test]
fn fetch_returns_the_same_offsets_in_every_version() {
    let offsets = committed(&both(), vec![commit(&[("orders", Uuid::ZERO, &[(1, 5, "x")])])]);
    for version in 1..=9 {
        let requested: &[(&str, Uuid, &[i32])] = &[("orders", Uuid::ZERO, &[0, 1])];
        let response =
            fetch_response(fetch(version, Some(requested)), version, &both(), |_| Ok(Some(&offsets)), |_| None);
        let nothing = ("orders".into(), 0, -1, -1, Some(String::new()), 0);
        assert_eq!(rows(&response), [nothing, ("orders".into(), 1, 5, 3, Some("x".into()), 0)], "version {version}");
        assert_eq!(response.groups.is_empty(), version < 8);

        let unknown = fetch_response(fetch(version, Some(requested)), version, &both(), |_| Ok(None), |_| None);
        assert!(rows(&unknown).iter().all(|row| row.2 == -1 && row.5 == 0), "version {version}");

        let rejected = fetch_response(
            fetch(version, Some(requested)),
            version,
            &both(),
            |_| Err(ErrorCode::NotCoordinator),
            |_| None,
        );
        let partitions = rows(&rejected).iter().map(|row| row.5).collect::<Vec<_>>();
        let of_group = rejected.groups.first().map(|group| group.error_code);
        let expected = match version {
            1 => (vec![16, 16], 0, None),
            2..=7 => (vec![], 16, None),
            _ => (vec![], 0, Some(16)),
        };
        assert_eq!((partitions, rejected.error_code, of_group), expected, "version {version}");
    }
}

#[test]
fn offsets_do_not_apply_to_a_recreated_topic() {
    let offsets = committed(&both(), vec![commit(&[("orders", Uuid::ZERO, &[(0, 17, "")])])]);
    let recreated = image(&[("orders", RETURNS)]);
    let requested: &[(&str, Uuid, &[i32])] = &[("orders", Uuid::ZERO, &[0])];
    let find = |_: &OffsetFetchRequestGroup| Ok(Some(&offsets));
    assert_eq!(rows(&fetch_response(fetch(9, Some(requested)), 9, &recreated, find, |_| None))[0].2, -1);
    assert_eq!(rows(&fetch_response(fetch(9, None), 9, &recreated, find, |_| None)), []);
    // If the topic was deleted but not re-created, the offset is still returned.
    assert_eq!(rows(&fetch_response(fetch(9, None), 9, &image(&[]), find, |_| None))[0].2, 17);
}

#[test]
fn cleanup_of_a_deleted_topic_keeps_the_pending_offsets_of_its_successor() {
    let mut offsets = committed(&both(), vec![commit(&[("orders", Uuid::ZERO, &[(0, 17, ""), (1, 18, "")])])]);
    let pending = commit(&[("orders", Uuid::ZERO, &[(0, 3, "")])]);
    for record in admit(&pending, 9, Viewer::Client, &image(&[("orders", RETURNS)]), 4096, NOW).records {
        let GroupRecord::OffsetCommit(key, Some(value)) = record else { panic!("unexpected record") };
        offsets.replay_pending(ProducerId::new(1), &key, value, Offset::new(1));
    }
    let orphans = offsets.orphan_tombstones("billing", |id| id == RETURNS);
    assert!(matches!(&orphans[..], [GroupRecord::OffsetCommit(key, None)] if key.partition == 1), "{orphans:?}");
    assert_eq!(offsets.topic_tombstones("billing", "orders", ORDERS), orphans);
}

#[test]
fn offsets_expire_according_to_retention() {
    let mut early = commit(&[("returns", Uuid::ZERO, &[(0, 1, "")])]);
    early.retention_time_ms = 10;
    let requests = vec![commit(&[("orders", Uuid::ZERO, &[(0, 17, ""), (1, 18, "")])]), early];
    let offsets = committed(&both(), requests);
    let at = |ms: i64| Timestamp::new(NOW.get() + ms);
    let expired =
        |retention, now, subscribed: &str| offsets.due(retention, 100, now, |topic| topic == subscribed).len();
    assert_eq!(expired(Retention::SinceCommit, at(9), ""), 0);
    assert_eq!(
        [Retention::Forever, Retention::SinceCommit].map(|retention| expired(retention, at(10), "")),
        [1, 1],
        "an explicit expiry time takes precedence"
    );
    assert_eq!([99, 100].map(|ms| expired(Retention::SinceCommit, at(ms), "")), [1, 3]);
    assert_eq!(expired(Retention::SinceCommit, at(100), "orders"), 1);
    assert_eq!([149, 150].map(|ms| expired(Retention::SinceEmpty(at(50)), at(ms), "")), [1, 3]);
    assert_eq!(expired(Retention::SinceEmpty(at(-50)), at(99), ""), 1, "a later commit restarts the period");
    assert_eq!(expired(Retention::Forever, at(i64::from(i32::MAX)), ""), 1);

    let mut left = offsets.clone();
    let due = offsets.due(Retention::SinceCommit, 100, at(100), |topic| topic == "orders");
    replayed(&mut left, due.iter().map(|offset| offset.tombstone("billing")).collect());
    assert_eq!(
        left.iter().map(|(topic, partitions)| (&**topic, partitions.len())).collect::<Vec<_>>(),
        [("orders", 2)]
    );
    let ended = left.tombstones("billing");
    replayed(&mut left, ended);
    assert!(left.is_empty());
}

#[test]
fn pending_offsets_release_their_memory_however_the_transaction_ends() {
    let key = OffsetCommitKey { topic: "orders".into(), ..Default::default() };
    let value = OffsetCommitValue { metadata: "m".repeat(100), ..Default::default() };
    let bytes = Offsets::default().growth_bytes(&[GroupRecord::OffsetCommit(key.clone(), Some(value.clone()))]);
    for (result, remaining_bytes) in [(TransactionResult::Commit, bytes), (TransactionResult::Abort, 0)] {
        let mut offsets = Offsets::default();
        for id in [1, 2] {
            offsets.replay_pending(ProducerId::new(id), &key, value.clone(), Offset::new(id));
        }
        offsets.end_transaction(ProducerId::new(1), result, |_, _, _| {});
        assert_eq!(offsets.held_bytes(), bytes + remaining_bytes);
        offsets.replay(&key, None, Offset::new(3));
        assert_eq!(offsets.held_bytes(), 0);
    }
}
