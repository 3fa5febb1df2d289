//! Tests of the producer.

use std::collections::BTreeMap;

use ottla_client_core::{
    ProduceError, Producer, ProducerConfig, ProducerEvent, ProducerRecord, SendReason, crc32, murmur2,
};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{ProducerId, TopicId};
use ottla_protocol::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use ottla_protocol::messages::{ProduceResponse, RequestBody};
use ottla_protocol::records::BatchView;
use proptest::prelude::*;

use crate::harness::{Harness, ReceivedRequest};

/// Drains all pending events and maps those that match the pattern.
macro_rules! events {
    ($it:expr, $event:pat => $value:expr) => {
        std::iter::from_fn(|| $it.client.poll_event())
            .filter_map(|event| if let $event = event { Some($value) } else { None })
            .collect::<Vec<_>>()
    };
}

pub(crate) fn producer(settings: &[(&str, &str)]) -> Harness<Producer> {
    let mut config = ProducerConfig::default();
    settings
        .iter()
        .chain(&[("bootstrap.servers", "one:9092")])
        .for_each(|(key, value)| config.set(key, value).unwrap());
    let mut it = Harness::new(Producer::new(config, 1).unwrap());
    it.client.load_metadata(it.now, "t");
    it.advance(0);
    it
}

/// Sends a record to partition 1, with the token as its value.
pub(crate) fn send(it: &mut Harness<Producer>, token: u64) {
    it.client.send(it.now, token, ProducerRecord::new("t").key("user-42").value(token.cast_signed()));
    it.advance(0);
}

pub(crate) fn response(result: Result<usize, ErrorCode>) -> ProduceResponse {
    let (error_code, base_offset) = result.map_or_else(|error| (error.code(), -1), |offset| (0, offset as i64));
    let partition_responses =
        vec![PartitionProduceResponse { index: 1, error_code, base_offset, ..Default::default() }];
    let topic = TopicProduceResponse { name: "t".into(), partition_responses, ..Default::default() };
    ProduceResponse { responses: vec![topic], ..Default::default() }
}

pub(crate) fn respond(it: &mut Harness<Producer>, result: Result<usize, ErrorCode>) {
    let request = it.requests.pop_front().unwrap();
    it.respond(&request, response(result));
}

#[test]
fn keys_are_partitioned_like_other_clients() {
    let hashes = ["21", "abc", "foobar", "acme-corp"].map(|key| murmur2(key.as_bytes()));
    assert_eq!(hashes, [-973_932_308, 479_470_107, -790_332_482, -1_092_797_161]);
    assert_eq!(crc32(b"123456789"), 0xcbf4_3926);
    for (partitioner, expected) in
        [("murmur2", [1, 2, 0, 0, 1, 1]), ("crc32", [1, 2, 0, 1, 2, 0]), ("round_robin", [0, 1, 2, 0, 1, 2])]
    {
        let mut it = producer(&[("partitioner", partitioner)]);
        for key in ["user-42", "user-1", "order-1001", "order-1002", "acme-corp", "TT0124"] {
            it.client.send(it.now, 0, ProducerRecord::new("t").key(key));
        }
        assert_eq!(events!(it, ProducerEvent::Partitioned { partition, .. } => partition.partition.get()), expected);
    }
}

#[test]
fn only_the_first_metadata_request_for_a_topic_skips_the_backoff() {
    let mut it = producer(&[]);
    it.client.load_metadata(it.now, "missing");
    it.advance(0);
    assert_eq!(std::mem::take(&mut it.requested_topics), ["missing", "t"]);
    it.advance(50);
    assert!(it.requested_topics.is_empty());
    it.advance(200);
    assert_eq!(it.requested_topics, ["missing", "t"]);
}

#[test]
fn sticky_partitioner_switches_partition_per_batch() {
    let mut it = producer(&[("acks", "0")]);
    for _ in 0..10 {
        (0..4).for_each(|token| it.client.send(it.now, token, ProducerRecord::new("t")));
        it.advance(5);
    }
    let chosen = events!(it, ProducerEvent::Partitioned { partition, .. } => partition);
    assert_eq!(chosen.chunk_by(PartialEq::eq).map(<[_]>::len).collect::<Vec<_>>(), [4; 10]);
}

#[test]
fn batch_is_sent_on_size_linger_or_flush() {
    let mut it = producer(&[("acks", "1"), ("linger.ms", "20"), ("batch.size", "150")]);
    (0..3).for_each(|token| send(&mut it, token));
    it.advance(100);
    send(&mut it, 3);
    it.client.flush(it.now);
    send(&mut it, 4);
    assert_eq!(
        events!(it, ProducerEvent::Sent { batch, reason, .. } => (batch.tokens, reason, batch.age_us)),
        [(vec![0, 1], SendReason::Size, 0), (vec![2], SendReason::Linger, 20_000), (vec![3], SendReason::Flush, 0)]
    );
    for flushes in [0, 0, 1] {
        respond(&mut it, Ok(0));
        assert_eq!(events!(it, ProducerEvent::Flushed => ()).len(), flushes);
    }
}

#[test]
fn unsendable_record_fails_with_specific_error() {
    let mut it = producer(&[("buffer.memory", "120")]);
    it.client.send(it.now, 0, ProducerRecord::new("missing"));
    it.client.send(it.now, 1, ProducerRecord::new("x".repeat(40_000)));
    it.client.send(it.now, 2, ProducerRecord::new("t").value([0; 100].as_slice()));
    it.advance(60_000);
    (3..6).for_each(|token| send(&mut it, token));
    it.client.close(it.now);
    send(&mut it, 6);
    assert_eq!(
        events!(it, ProducerEvent::Failed { tokens, error, .. } => (tokens[0], error.name())),
        [
            (1, "INVALID_TOPIC_EXCEPTION"),
            (2, "RECORD_TOO_LARGE"),
            (0, "METADATA_TIMEOUT"),
            (5, "BUFFER_EXHAUSTED"),
            (6, "PRODUCER_CLOSED")
        ]
    );
    assert!(!it.client.is_closed());
    respond(&mut it, Ok(0));
    assert!(it.client.is_closed());
}

#[test]
fn expired_batch_reports_last_error_and_resets_producer_id() {
    let mut it = producer(&[("delivery.timeout.ms", "1000"), ("linger.ms", "0")]);
    let first = it.client.producer_id().unwrap();
    send(&mut it, 0);
    respond(&mut it, Err(ErrorCode::NotEnoughReplicas));
    it.advance(1_000);
    let expired = ProduceError::Expired { last_error: Some(ErrorCode::NotEnoughReplicas) };
    assert_eq!(events!(it, ProducerEvent::Failed { error, .. } => error), [expired]);
    respond(&mut it, Ok(0));
    assert_eq!(it.client.poll_event(), None);
    assert_ne!(it.client.producer_id().unwrap(), first);
}

#[test]
fn five_batches_are_pipelined_after_first_ack() {
    let mut it = producer(&[("batch.size", "0")]);
    (0..10).for_each(|token| send(&mut it, token));
    assert_eq!(it.requests.len(), 1);
    respond(&mut it, Ok(0));
    assert_eq!(it.requests.len(), 5);
}

#[test]
fn batches_are_not_pipelined_to_a_recreated_topic_before_its_first_ack() {
    for (topic_id, in_flight) in [(1, 3), (2, 1)] {
        let mut it = producer(&[("batch.size", "0"), ("metadata.max.age.ms", "500")]);
        it.topic_id = TopicId::from_u128(1);
        it.advance(1_000);
        send(&mut it, 0);
        let request = it.requests.pop_front().unwrap();
        let mut acknowledgement = response(Ok(0));
        acknowledgement.responses[0].topic_id = it.topic_id;
        it.respond(&request, acknowledgement);
        it.topic_id = TopicId::from_u128(topic_id);
        it.advance(1_000);
        (1..4).for_each(|token| send(&mut it, token));
        assert_eq!(it.requests.len(), in_flight);
    }
}

#[test]
fn a_topic_that_was_missing_counts_as_recreated_even_without_topic_ids() {
    let mut it = producer(&[("batch.size", "0"), ("metadata.max.age.ms", "500")]);
    send(&mut it, 0);
    respond(&mut it, Ok(0));
    it.topic_error = ErrorCode::UnknownTopicOrPartition;
    it.advance(1_000);
    (1..4).for_each(|token| send(&mut it, token));
    it.topic_error = ErrorCode::None;
    it.advance(2_000);
    assert_eq!(it.requests.len(), 1);
}

#[test]
fn possibly_stored_batch_is_not_resequenced() {
    let mut it = producer(&[("batch.size", "0")]);
    (0..3).for_each(|token| send(&mut it, token));
    respond(&mut it, Ok(0));
    it.disconnect(it.requests[0].0);
    // Both batches fail. The producer cannot resend even the second batch with new sequence numbers: although the retry
    // was rejected, the first attempt may still reach the broker.
    for token in [1, 2] {
        it.advance(1_000);
        respond(&mut it, Err(ErrorCode::OutOfOrderSequenceNumber));
        assert_eq!(events!(it, ProducerEvent::Failed { tokens, .. } => tokens[0]), [token]);
    }
    it.advance(1_000);
    assert!(events!(it, ProducerEvent::Sent { attempt, .. } => attempt).is_empty());
}

#[test]
fn an_idle_producer_wakes_only_for_metadata() {
    let mut it = producer(&[("linger.ms", "0")]);
    send(&mut it, 0);
    respond(&mut it, Ok(0));
    it.advance(600_000);
    assert_eq!(it.ticks, 2);
}

/// A model of a partition log with the broker's sequence number checks.
#[derive(Default)]
struct Log {
    tokens: Vec<u64>,
    /// The base sequence, next sequence and base offset of each batch, by producer.
    producers: BTreeMap<ProducerId, Vec<(i32, i32, usize)>>,
}

impl Log {
    fn append(&mut self, received: &ReceivedRequest) -> Result<usize, ErrorCode> {
        let RequestBody::Produce(request) = &received.1.body else { panic!("{received:?}") };
        let bytes = request.topic_data[0].partition_data[0].records.as_ref().unwrap().in_memory().unwrap();
        let batch = BatchView::parse(bytes).unwrap();
        let sequence = batch.header().base_sequence.unwrap().get();
        let offset = self.tokens.len();
        let known = self.producers.entry(batch.header().producer_id.unwrap()).or_default();
        if let Some((.., offset)) = known.iter().rev().take(5).find(|(base, ..)| *base == sequence) {
            return Ok(*offset);
        }
        if known.last().is_some_and(|(_, next, _)| *next != sequence) {
            return Err(ErrorCode::OutOfOrderSequenceNumber);
        }
        known.push((sequence, sequence + batch.header().record_count, offset));
        self.tokens.extend(
            batch.records().unwrap().map(|it| u64::from_be_bytes(it.unwrap().value.unwrap().try_into().unwrap())),
        );
        Ok(offset)
    }

    /// Handles the oldest request. An `outcome` below 5 injects a fault.
    fn serve(&mut self, it: &mut Harness<Producer>, outcome: u8) {
        let Some(request) = it.requests.pop_front() else { return };
        let result = match outcome {
            0 | 1 => Err(ErrorCode::NotLeaderOrFollower),
            2 => Err(ErrorCode::InvalidRecord),
            3 => self.append(&request).and(Err(ErrorCode::NotEnoughReplicasAfterAppend)),
            _ => self.append(&request),
        };
        if matches!(outcome, 0 | 4) { it.disconnect(request.0) } else { it.respond(&request, response(result)) }
    }
}

proptest! {
    #[test]
    fn records_complete_once_and_are_stored_in_order_without_duplicates(
        steps in prop::collection::vec(0..24_u8, 0..200),
        timeout in prop::sample::select(vec!["700", "120000"]),
    ) {
        let mut it = producer(&[("linger.ms", "0"), ("batch.size", "150"), ("delivery.timeout.ms", timeout)]);
        let mut log = Log::default();
        let mut count = 0;
        for step in steps {
            match step {
                ..12 => log.serve(&mut it, step),
                12..16 => it.advance(150),
                _ => {
                    send(&mut it, count);
                    count += 1;
                }
            }
        }
        it.client.close(it.now);
        while !it.client.is_closed() {
            it.advance(50);
            log.serve(&mut it, u8::MAX);
        }
        prop_assert!(log.tokens.is_sorted_by(|a, b| a < b), "{:?}", log.tokens);
        let mut completed = Vec::new();
        while let Some(event) = it.client.poll_event() {
            if let ProducerEvent::Acked { batch, base_offset, .. } = event {
                let offset = usize::try_from(base_offset.unwrap().get()).unwrap();
                prop_assert!(log.tokens[offset..].starts_with(&batch.tokens));
                completed.extend(batch.tokens);
            } else if let ProducerEvent::Failed { tokens, error, .. } = event {
                let causes = [ErrorCode::InvalidRecord, ErrorCode::OutOfOrderSequenceNumber].map(ProduceError::Request);
                prop_assert!(timeout == "700" || causes.contains(&error));
                completed.extend(tokens);
            }
        }
        completed.sort_unstable();
        prop_assert_eq!(completed, Vec::from_iter(0..count));
    }
}
