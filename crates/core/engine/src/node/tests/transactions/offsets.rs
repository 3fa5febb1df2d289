//! Offset commits inside a transaction.

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use ottla_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use ottla_protocol::messages::{AddOffsetsToTxnRequest, OffsetFetchRequest, TxnOffsetCommitRequest};
use ottla_storage_api::log::DiskJob;

use super::super::groups::{code_of, commit_of, committed, delete, deleted, stable_single_member};
use super::super::uncommitted_topics::{look_up, uncommitted};
use super::{ID, PROTOCOLS, Producer, Protocol, TestNode, code, is_marker_append, log, test_node};
use crate::interface::effect::Effect;

const GROUP: &str = "readers";

fn request(producer: &Producer, committed_offset: i64) -> TxnOffsetCommitRequest {
    let partitions = vec![TxnOffsetCommitRequestPartition { committed_offset, ..Default::default() }];
    TxnOffsetCommitRequest {
        transactional_id: ID.into(),
        group_id: GROUP.into(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        topics: vec![TxnOffsetCommitRequestTopic { name: "orders".into(), partitions, ..Default::default() }],
        ..Default::default()
    }
}

fn send(m: &mut TestNode, version: i16, request: TxnOffsetCommitRequest) -> ErrorCode {
    let response = m.call(version, request);
    code(response.topics[0].partitions[0].error_code)
}

/// Commits an offset in the producer's transaction. With the original protocol, first sends AddOffsetsToTxn.
fn send_offset(m: &mut TestNode, producer: &Producer, offset: i64) {
    if producer.protocol == Protocol::Original {
        let TxnOffsetCommitRequest { transactional_id, producer_id, producer_epoch, group_id, .. } =
            request(producer, 0);
        m.request(
            4,
            AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id, ..Default::default() },
        );
    }
    assert_eq!(send(m, producer.end_version(), request(producer, offset)), ErrorCode::None);
}

/// Fetches the offset of `orders-0` with `require_stable`.
fn stable(m: &mut TestNode) -> Result<i64, ErrorCode> {
    let topic = OffsetFetchRequestTopic { name: "orders".into(), partition_indexes: vec![0], ..Default::default() };
    let request = OffsetFetchRequest {
        group_id: GROUP.into(),
        topics: Some(vec![topic]),
        require_stable: true,
        ..Default::default()
    };
    let response = m.call(7, request);
    let partition = &response.topics[0].partitions[0];
    if partition.error_code == 0 { Ok(partition.committed_offset) } else { Err(code(partition.error_code)) }
}

#[test]
fn an_offset_takes_effect_only_if_its_transaction_commits() {
    for (protocol, restarts) in PROTOCOLS.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        let mut m = test_node(&[]);
        let mut producer = Producer::init(&mut m, protocol);
        for (offset, commits, before, after) in [(5, false, -1, -1), (6, true, -1, 6), (7, false, 6, 6)] {
            send_offset(&mut m, &producer, offset);
            restarts.then(|| m.restart());
            assert_eq!((committed(&mut m, GROUP), stable(&mut m)), (Ok(before), Err(ErrorCode::UnstableOffsetCommit)));
            producer.end(&mut m, commits).unwrap();
            restarts.then(|| m.restart());
            assert_eq!(stable(&mut m), Ok(after));
        }
        assert_eq!(log(&m, "__consumer_offsets", 0), "dAdCdA");
    }
}

#[test]
fn a_transactional_commit_stores_the_topics_that_its_consumer_has_looked_up() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Kip890);
    for (connection, topic, require_stable) in [(2, "consumed", true), (3, "monitored", false)] {
        m.create_topic(topic, 1, &[]);
        look_up(&mut m, connection, &["orders", topic], require_stable);
    }

    send_offset(&mut m, &producer, 5);
    producer.end(&mut m, true).unwrap();
    assert_eq!(uncommitted(&mut m), ["consumed"]);
}

#[test]
fn the_later_record_wins_between_a_plain_and_a_transactional_commit() {
    for (is_plain_later, expected) in [(false, 5), (true, 9)] {
        let mut m = test_node(&[]);
        let mut producer = Producer::init(&mut m, Protocol::Kip890);
        for is_plain in [!is_plain_later, is_plain_later] {
            if is_plain {
                assert_eq!(code_of(&m.request(8, commit_of(GROUP, 9))), ErrorCode::None);
            } else {
                send_offset(&mut m, &producer, 5);
            }
        }
        producer.end(&mut m, true).unwrap();
        assert_eq!(stable(&mut m), Ok(expected));
        m.restart();
        assert_eq!(stable(&mut m), Ok(expected));
    }
}

#[test]
fn deleting_a_group_cancels_its_pending_offsets() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Kip890);
    send_offset(&mut m, &producer, 5);
    let deletion = delete(&mut m, &[GROUP]);
    assert_eq!(deleted(&mut m, deletion), [ErrorCode::None]);
    producer.end(&mut m, true).unwrap();
    assert_eq!((stable(&mut m), m.node.groups().len()), (Ok(-1), 0));
}

#[test]
fn an_offset_outside_the_transaction_is_rejected() {
    let mut m = test_node(&[]);
    let zombie = Producer::init(&mut m, Protocol::Original);
    let producer = Producer::init(&mut m, Protocol::Original);
    assert_eq!(send(&mut m, 3, request(&producer, 5)), ErrorCode::InvalidTxnState);
    assert_eq!(send(&mut m, 4, request(&producer, 5)), ErrorCode::TransactionAbortable);
    assert_eq!(send(&mut m, 5, request(&zombie, 5)), ErrorCode::InvalidProducerEpoch);
    assert_eq!(log(&m, "__consumer_offsets", 0), "");
}

#[test]
fn a_request_with_a_future_epoch_does_not_block_the_producer() {
    for protocol in PROTOCOLS {
        let mut m = test_node(&[]);
        let mut producer = Producer::init(&mut m, protocol);
        let mut impostor = Producer { epoch: 30_000, ..producer };
        assert_eq!(send(&mut m, impostor.end_version(), request(&impostor, 4)), ErrorCode::InvalidProducerEpoch);
        assert_eq!(impostor.produce(&mut m, 0), ErrorCode::InvalidProducerEpoch);
        producer.write(&mut m, &[0]);
        send_offset(&mut m, &producer, 5);
    }
}

#[test]
fn a_producer_whose_consumer_left_the_generation_is_rejected() {
    let mut m = test_node(&[]);
    let producer = Producer::init(&mut m, Protocol::Kip890);
    let (member, generation) = stable_single_member(&mut m);
    for (member_id, generation_id_or_member_epoch, expected) in [
        (member.as_str(), generation - 1, ErrorCode::IllegalGeneration),
        ("gone", generation, ErrorCode::UnknownMemberId),
        (member.as_str(), generation, ErrorCode::None),
        ("", -1, ErrorCode::None),
    ] {
        let member_id = member_id.into();
        let request = TxnOffsetCommitRequest { member_id, generation_id_or_member_epoch, ..request(&producer, 5) };
        assert_eq!(send(&mut m, 5, request), expected);
    }
}

#[test]
fn with_backups_offsets_are_committed_only_after_the_records() {
    for protocol in PROTOCOLS {
        let mut m = test_node(&[("ottla.remote.storage.url", "/store"), ("ottla.backup.interval.ms", "1000")]);
        let mut producer = Producer::init(&mut m, protocol);
        producer.write(&mut m, &[0, 1]);
        send_offset(&mut m, &producer, 5);
        m.hold(|effect| {
            let is_second = matches!(effect, Effect::Disk(DiskJob::Append(write)) if write.log.partition.get() == 1);
            is_second && is_marker_append(effect)
        });
        producer.end(&mut m, true).unwrap();
        assert_eq!([log(&m, "orders", 0), log(&m, "__consumer_offsets", 0)], ["dC", "d"]);
        m.release();
        assert_eq!(stable(&mut m), Ok(5));

        producer.write(&mut m, &[0]);
        send_offset(&mut m, &producer, 6);
        m.delete_topic("orders");
        producer.end(&mut m, true).unwrap();
        assert!(log(&m, "__consumer_offsets", 0).ends_with('C'));
    }
}
