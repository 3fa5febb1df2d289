use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, ProducerEpoch, ProducerId, Sequence};
use ottla_protocol::records::{PrecheckedBatch, ProducerBatch};
use ottla_storage_api::log::{DiskJob, StorageErrorKind};

use super::driver::{TestNode, batch, values};
use super::{produce, produced};
use crate::config::topic::FLUSH_BEFORE_ACK;
use crate::interface::effect::{Effect, Response};
use crate::interface::input::{ConnectionId, Input};

fn producer_batch(sequence: i32) -> Option<ProducerBatch> {
    Some(ProducerBatch {
        id: ProducerId::new(7),
        epoch: ProducerEpoch::new(0),
        base_sequence: Some(Sequence::new(sequence)),
    })
}

fn is_check(effect: &Effect) -> bool {
    matches!(effect, Effect::CheckRecords(..))
}

fn is_append(effect: &Effect) -> bool {
    matches!(effect, Effect::Disk(DiskJob::Append(_)))
}

fn is_flush(effect: &Effect) -> bool {
    matches!(effect, Effect::Disk(DiskJob::Flush(..)))
}

#[test]
fn acknowledges_with_consecutive_offsets() {
    for acks in [1, -1] {
        let mut m = TestNode::new();
        m.create_topic("orders", 1, &[]);
        let first = produced(m.request(9, produce(acks, "orders", vec![(0, batch(&["a", "b"], None))])));
        let second = produced(m.request(9, produce(acks, "orders", vec![(0, batch(&["c"], None))])));
        assert_eq!((first[0].error_code, first[0].base_offset, first[0].log_append_time_ms), (0, 0, -1));
        assert_eq!((second[0].error_code, second[0].base_offset, second[0].log_start_offset), (0, 2, 0));
        let stored = &m.log("orders", 0).log;
        assert_eq!(values(&stored.concat()), [(0, "a".into()), (1, "b".into()), (2, "c".into())]);
    }
}

#[test]
fn produce_emits_events_with_causes() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.events.clear();
    let id = m.send(9, produce(-1, "orders", vec![(0, batch(&["a"], None))]));
    let causes: vec::Vec<_> = m.events.iter().map(|event| (event.kind.name(), event.cause)).collect();
    let appended = m.events[0].seq;
    assert_eq!(
        causes,
        [
            ("log.appended", crate::interface::event::Cause::Request(id)),
            ("log.flushed", crate::interface::event::Cause::Event(appended)),
            ("hw.advanced", crate::interface::event::Cause::Event(appended)),
            ("lso.advanced", crate::interface::event::Cause::Event(appended + 2)),
            ("producer.acked", crate::interface::event::Cause::Request(id)),
        ]
    );
}

#[test]
fn acks_0_sends_no_response_and_closes_the_connection_on_error() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    let id = m.send(9, produce(0, "orders", vec![(0, batch(&["a"], None))]));
    assert!(matches!(m.take_response(id), Some(Response::Silent)));
    assert_eq!(m.log("orders", 0).end(), Offset::new(1));
    let id = m.send(9, produce(0, "nowhere", vec![(0, batch(&["a"], None))]));
    let Some(Response::Close(disconnect)) = m.take_response(id) else { panic!() };
    let reason = disconnect.reason;
    assert!(reason.contains("UNKNOWN_TOPIC_OR_PARTITION"), "{reason}");
}

#[test]
fn each_partition_has_its_own_error() {
    let mut m = TestNode::new();
    m.create_topic("orders", 2, &[]);
    let mut broken = batch(&["a"], None).to_vec();
    *broken.last_mut().unwrap() ^= 1;
    let batches =
        vec![(0, batch(&["a"], None)), (1, broken.into()), (2, batch(&["a"], None)), (0, batch(&["again"], None))];
    let response = produced(m.request(9, produce(-1, "orders", batches)));
    let codes: vec::Vec<_> = response.iter().map(|p| (p.index, p.error_code, p.base_offset)).collect();
    let code = ErrorCode::code;
    assert_eq!(
        codes,
        [
            (0, 0, 0),
            (1, code(ErrorCode::CorruptMessage), -1),
            (2, code(ErrorCode::UnknownTopicOrPartition), -1),
            (0, code(ErrorCode::InvalidRecord), -1),
        ]
    );
    assert_eq!(m.log("orders", 0).end(), Offset::new(1));
    assert_eq!(m.log("orders", 1).end(), Offset::ZERO);
}

#[test]
fn topic_ids_are_used_from_version_13() {
    let mut m = TestNode::new();
    let id = m.create_topic("orders", 1, &[]);
    let mut request = produce(-1, "", vec![(0, batch(&["a"], None))]);
    request.topic_data[0].topic_id = id;
    assert_eq!(produced(m.request(13, request.clone()))[0].error_code, 0);
    request.topic_data[0].topic_id = ottla_protocol::ids::Uuid::from_u128(99);
    assert_eq!(produced(m.request(13, request))[0].error_code, ErrorCode::UnknownTopicId.code());
}

#[test]
fn rejects_invalid_acks_and_internal_topics() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    let response = produced(m.request(9, produce(2, "orders", vec![(0, batch(&["a"], None))])));
    assert_eq!(response[0].error_code, ErrorCode::InvalidRequiredAcks.code());
    let response = produced(m.request(9, produce(1, "__consumer_offsets", vec![(0, batch(&["a"], None))])));
    assert_eq!(response[0].error_code, ErrorCode::InvalidTopicException.code());
    assert!(produced(m.request(9, produce(1, "orders", vec![]))).is_empty());
}

#[test]
fn retried_batch_gets_its_original_offset() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.request(9, produce(-1, "orders", vec![(0, batch(&["a", "b"], producer_batch(0)))]));
    let again = produced(m.request(9, produce(-1, "orders", vec![(0, batch(&["a", "b"], producer_batch(0)))])));
    assert_eq!((again[0].error_code, again[0].base_offset), (0, 0));
    let gap = produced(m.request(9, produce(-1, "orders", vec![(0, batch(&["z"], producer_batch(9)))])));
    assert_eq!(gap[0].error_code, ErrorCode::OutOfOrderSequenceNumber.code());
    assert_eq!(m.log("orders", 0).end(), Offset::new(2));
}

#[test]
fn retry_of_in_flight_batch_waits_for_the_original() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.hold(is_append);
    let first = m.send(9, produce(-1, "orders", vec![(0, batch(&["a"], producer_batch(0)))]));
    let retry = m.send_on(ConnectionId(2), 9, produce(-1, "orders", vec![(0, batch(&["a"], producer_batch(0)))]));
    m.run();
    assert!(m.take_response(retry).is_none(), "nothing is written yet");
    m.release();
    assert_eq!(produced(m.response(first))[0].base_offset, 0);
    assert_eq!(produced(m.response(retry))[0].base_offset, 0);
    assert_eq!(m.log("orders", 0).end(), Offset::new(1));
}

#[test]
fn requests_on_one_connection_are_appended_in_order() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    let other = ConnectionId(2);
    let first = m.send_on(other, 9, produce(1, "orders", vec![(0, batch(&["first"], producer_batch(0)))]));
    let second = m.send_on(other, 9, produce(1, "orders", vec![(0, batch(&["second"], producer_batch(1)))]));
    let third = m.send_on(ConnectionId(3), 9, produce(1, "orders", vec![(0, batch(&["other"], None))]));
    assert!(m.run_one(1), "the second request is validated before the first");
    assert!(m.log("orders", 0).log.is_empty());
    assert!(m.run_one(1), "the third request is on another connection and does not wait");
    m.run();
    assert_eq!(produced(m.response(third))[0].base_offset, 0);
    assert_eq!(produced(m.response(first))[0].base_offset, 1);
    assert_eq!(produced(m.response(second))[0].base_offset, 2);
}

#[test]
fn prechecked_batch_is_appended_without_a_validation() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.hold(|effect| is_check(effect) || is_flush(effect));

    let bytes = batch(&["a"], None);
    m.prechecked.extend(PrecheckedBatch::new(&bytes));
    let id = m.send(9, produce(-1, "orders", vec![(0, bytes)]));
    assert_eq!(m.log("orders", 0).end(), Offset::new(1));
    assert!(m.take_response(id).is_none(), "the batch is not flushed yet");

    m.release();
    assert_eq!(produced(m.response(id))[0].error_code, 0);
}

#[test]
fn prechecked_batch_waits_for_earlier_requests_of_its_connection() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.hold(is_check);
    let first = m.send(9, produce(-1, "orders", vec![(0, batch(&["a"], producer_batch(0)))]));

    let bytes = batch(&["b"], producer_batch(1));
    m.prechecked.extend(PrecheckedBatch::new(&bytes));
    let second = m.send(9, produce(-1, "orders", vec![(0, bytes)]));
    assert_eq!(m.log("orders", 0).end(), Offset::ZERO);

    m.release();
    assert_eq!([first, second].map(|id| produced(m.response(id))[0].base_offset), [0, 1]);
}

#[test]
fn prechecked_batches_are_matched_with_their_partitions() {
    let mut m = TestNode::new();
    m.create_topic("orders", 3, &[("max.message.bytes", "100")]);

    // The first batch is for an unknown partition, the third is too large, and the last is not prechecked.
    let large = "x".repeat(100);
    let batches = [(7, "a"), (0, "b"), (1, &large), (2, "c")].map(|(index, value)| (index, batch(&[value], None)));
    m.prechecked.extend(batches[..3].iter().filter_map(|(_, bytes)| PrecheckedBatch::new(bytes)));

    let results = produced(m.request(9, produce(-1, "orders", batches.into())));
    let codes = results.iter().map(|result| (result.index, ErrorCode::from_wire(result.error_code)));
    let expected = [
        (7, ErrorCode::UnknownTopicOrPartition),
        (0, ErrorCode::None),
        (1, ErrorCode::MessageTooLarge),
        (2, ErrorCode::None),
    ];
    assert_eq!(vec::Vec::from_iter(codes), expected);
    assert_eq!(values(&m.log("orders", 0).log.concat()), [(0, "b".into())]);
    assert_eq!(values(&m.log("orders", 2).log.concat()), [(0, "c".into())]);
}

#[test]
fn records_are_appended_after_client_disconnects() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.hold(is_check);
    let id = m.send_on(ConnectionId(2), 9, produce(0, "orders", vec![(0, batch(&["a"], None))]));
    m.step(Input::Disconnected(vec![id]));
    m.release();
    assert!(m.take_response(id).is_none());
    assert_eq!(m.log("orders", 0).end(), Offset::new(1));
}

#[test]
fn flush_messages_delays_acks_until_records_are_durable() {
    for acks in [1, -1] {
        let mut m = TestNode::new();
        m.create_topic("orders", 1, &[("flush.messages", "1")]);
        m.hold(is_flush);
        let ids: vec::Vec<_> =
            (0..3).map(|_| m.send(9, produce(acks, "orders", vec![(0, batch(&["a"], None))]))).collect();
        assert_eq!(m.log("orders", 0).end(), Offset::new(3), "written");
        assert!(ids.iter().all(|id| m.take_response(*id).is_none()), "the records are not acknowledged yet");
        let flushes = m.seen.iter().filter(|effect| is_flush(effect)).count();
        m.release();
        assert_eq!(ids.iter().map(|id| produced(m.response(*id))[0].base_offset).collect::<vec::Vec<_>>(), [0, 1, 2]);
        let later = m.seen.iter().filter(|effect| is_flush(effect)).count();
        assert_eq!(later, flushes + 1, "appends made during the first flush share the second flush");
        assert_eq!(m.log("orders", 0).flushed, Offset::new(3));
    }
}

#[test]
fn flush_messages_counts_records() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[("flush.messages", "3"), (FLUSH_BEFORE_ACK, "false")]);
    m.request(9, produce(1, "orders", vec![(0, batch(&["a", "b"], None))]));
    assert_eq!(m.log("orders", 0).flushed, Offset::ZERO);
    m.request(9, produce(1, "orders", vec![(0, batch(&["c"], None))]));
    assert_eq!(m.log("orders", 0).flushed, Offset::new(3));
}

#[test]
fn flush_ms_flushes_once_and_leaves_no_timer() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[("flush.ms", "500"), (FLUSH_BEFORE_ACK, "false")]);
    let idle = m.idle_deadline();
    m.request(9, produce(1, "orders", vec![(0, batch(&["a"], None))]));
    assert_eq!(m.log("orders", 0).flushed, Offset::ZERO, "the acknowledgement does not wait for the flush");
    m.advance(600);
    assert_eq!(m.log("orders", 0).flushed, Offset::new(1));
    assert_eq!(m.idle_deadline(), idle, "no flush timer is left");
}

#[test]
fn a_failed_append_or_flush_is_never_acknowledged_and_stops_the_partition() {
    for setting in ["1", "1000"] {
        let mut m = TestNode::new();
        m.create_topic("orders", 1, &[("flush.messages", setting)]);
        let broken = m.log_id("orders", 0);
        if setting == "1" {
            m.hold(is_flush);
        } else {
            m.hold(is_append);
        }
        let waiting = m.send(9, produce(-1, "orders", vec![(0, batch(&["a"], None))]));
        m.disk.broken.push((broken, StorageErrorKind::Corrupt));
        m.release();
        let storage_error = ErrorCode::KafkaStorageError.code();
        assert_eq!(produced(m.response(waiting))[0].error_code, storage_error);
        m.disk.broken.clear();
        let later = produced(m.request(9, produce(-1, "orders", vec![(0, batch(&["b"], None))])));
        assert_eq!(later[0].error_code, storage_error, "the partition stays offline until a restart");
        assert!(m.take_events().contains(&"part.offline"));
        assert!(m.fatal.is_none(), "one corrupt log does not stop the node");
    }
}

#[test]
fn failure_of_the_last_log_dir_stops_the_node() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    let broken = m.log_id("orders", 0);
    m.disk.broken.push((broken, StorageErrorKind::Io));
    let response = produced(m.request(9, produce(-1, "orders", vec![(0, batch(&["a"], None))])));
    assert_eq!(response[0].error_code, ErrorCode::KafkaStorageError.code());
    assert!(m.fatal.is_some(), "the only log directory has failed");
}

#[test]
fn timed_out_request_keeps_its_records() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.hold(is_append);
    let id = m.send(9, produce(-1, "orders", vec![(0, batch(&["a"], None))]));
    m.advance(1499);
    assert!(m.take_response(id).is_none());
    m.advance(2);
    assert_eq!(produced(m.response(id))[0].error_code, ErrorCode::RequestTimedOut.code());
    m.release();
    assert_eq!(m.log("orders", 0).end(), Offset::new(1));
}

#[test]
fn response_includes_log_append_time() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[("message.timestamp.type", "LogAppendTime")]);
    let now = m.now().wall.get();
    let response = produced(m.request(9, produce(-1, "orders", vec![(0, batch(&["a"], None))])));
    assert_eq!(response[0].log_append_time_ms, now);
}
