//! Tests of the transactional producer.

use ottla_client_core::TransactionEvent::{AbortRequired, Aborted, Committed, Fatal, Initialized, OffsetsSent};
use ottla_client_core::TransactionProtocol::{self, Original, V2};
use ottla_client_core::{
    GroupMember, GroupMetadata, PartitionOffset, ProduceError, Producer, ProducerConfig, ProducerEvent, ProducerRecord,
    TopicPartition, TransactionError, TransactionEvent, TransactionState,
};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopicResult,
};
use ottla_protocol::messages::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use ottla_protocol::messages::{
    AddOffsetsToTxnResponse, AddPartitionsToTxnResponse, EndTxnResponse, InitProducerIdResponse, RequestBody,
    ResponseBody, TxnOffsetCommitResponse,
};
use ottla_protocol::records::parse_header;

use crate::harness::Harness;
use crate::producer::{response, send};

type It = Harness<Producer>;

const FENCED: ProduceError = ProduceError::Request(ErrorCode::ProducerFenced);

fn uninitialized(transaction_version: i16, settings: &[(&str, &str)]) -> It {
    let mut config = ProducerConfig::default();
    let common = [("bootstrap.servers", "one:9092"), ("transactional.id", "id"), ("linger.ms", "0")];
    common.iter().chain(settings).for_each(|(key, value)| config.set(key, value).unwrap());
    let mut it = Harness::new(Producer::new(config, 1).unwrap());
    it.transaction_version = transaction_version;
    it.client.load_metadata(it.now, "t");
    it
}

/// Returns a producer with epoch 0 that has begun a transaction.
fn begun(protocol: TransactionProtocol, settings: &[(&str, &str)]) -> It {
    let mut it = uninitialized(if protocol == V2 { 2 } else { 1 }, settings);
    it.client.init_transactions(it.now).unwrap();
    assert_eq!(serve_all(&mut it), ["InitProducerId epoch -1"]);
    assert!(matches!(events(&mut it)[..], [Initialized { .. }]));
    it.client.begin_transaction(it.now).unwrap();
    it
}

/// Returns a producer whose open transaction has one acknowledged record.
fn written(protocol: TransactionProtocol) -> It {
    let mut it = begun(protocol, &[]);
    send(&mut it, 0);
    serve_all(&mut it);
    it
}

/// Responds to the oldest request, and returns a description of it. InitProducerId and EndTxn v5+ responses return the
/// request's producer epoch plus one.
#[allow(clippy::wildcard_enum_match_arm, reason = "a producer sends no other requests")]
fn serve(it: &mut It, error: Option<ErrorCode>) -> Option<String> {
    it.advance(0);
    let received = it.requests.pop_front()?;
    let version = received.1.header.version;
    let error_code = error.map_or(0, ErrorCode::code);
    let (description, body): (_, ResponseBody) = match &received.1.body {
        RequestBody::InitProducerId(request) => {
            let producer_epoch = request.producer_epoch + 1;
            let body = InitProducerIdResponse { error_code, producer_id: 7, producer_epoch, ..Default::default() };
            (format!("InitProducerId epoch {}", request.producer_epoch), body.into())
        }
        RequestBody::AddPartitionsToTxn(_) => {
            let result = AddPartitionsToTxnPartitionResult { partition_error_code: error_code, ..Default::default() };
            let topic = AddPartitionsToTxnTopicResult { results_by_partition: vec![result], ..Default::default() };
            let body = AddPartitionsToTxnResponse { results_by_topic_v3_and_below: vec![topic], ..Default::default() };
            (format!("AddPartitionsToTxn v{version}"), body.into())
        }
        RequestBody::Produce(request) => {
            let records = request.topic_data[0].partition_data[0].records.as_ref().unwrap();
            let header = parse_header(records.in_memory().unwrap()).unwrap();
            assert!(header.attributes.is_transactional() && request.transactional_id.as_deref() == Some("id"));
            let epoch = header.producer_epoch;
            let sequence = header.base_sequence.unwrap();
            (format!("Produce v{version} epoch {epoch} sequence {sequence}"), response(error.map_or(Ok(0), Err)).into())
        }
        RequestBody::AddOffsetsToTxn(_) => {
            ("AddOffsetsToTxn".to_owned(), AddOffsetsToTxnResponse { error_code, ..Default::default() }.into())
        }
        RequestBody::TxnOffsetCommit(request) => {
            let partitions = vec![TxnOffsetCommitResponsePartition { error_code, ..Default::default() }];
            let topics = vec![TxnOffsetCommitResponseTopic { partitions, ..Default::default() }];
            let member = &request.member_id;
            let generation = request.generation_id_or_member_epoch;
            let body = TxnOffsetCommitResponse { topics, ..Default::default() };
            (format!("TxnOffsetCommit v{version} {member} {generation}"), body.into())
        }
        RequestBody::EndTxn(request) => {
            let (producer_id, producer_epoch) = if version >= 5 { (7, request.producer_epoch + 1) } else { (-1, -1) };
            let body = EndTxnResponse { error_code, producer_id, producer_epoch, ..Default::default() };
            (format!("EndTxn v{version} {}", if request.committed { "commit" } else { "abort" }), body.into())
        }
        other => panic!("{other:?}"),
    };
    it.respond(&received, body);
    Some(description)
}

fn serve_all(it: &mut It) -> Vec<String> {
    std::iter::from_fn(|| serve(it, None)).collect()
}

/// Closes the connection of the oldest request, and waits until the producer has retried.
fn lose_response(it: &mut It) {
    it.advance(0);
    it.disconnect(it.requests[0].0);
    it.advance(1_000);
}

fn events(it: &mut It) -> Vec<TransactionEvent> {
    let all = std::iter::from_fn(|| it.client.poll_event());
    all.filter_map(|event| if let ProducerEvent::Transaction(event) = event { Some(event) } else { None }).collect()
}

fn send_offsets(it: &mut It) -> Result<(), TransactionError> {
    let partition = TopicPartition::new("t", 0);
    let offset = PartitionOffset { partition, topic_id: None, offset: Offset::new(3), leader_epoch: None };
    let member = Some(GroupMember { member_id: "m".into(), generation: 4, instance_id: None });
    it.client.send_offsets_to_transaction(it.now, [offset], GroupMetadata { group_id: "g".into(), member })
}

/// Begins a transaction with one record, and returns the requests that follow.
fn write_next(it: &mut It) -> Vec<String> {
    it.client.begin_transaction(it.now).unwrap();
    send(it, 9);
    serve_all(it)
}

#[test]
fn original_protocol_adds_partitions_before_writing_and_keeps_the_epoch() {
    let mut it = begun(Original, &[("linger.ms", "1000")]);
    send(&mut it, 0);
    send_offsets(&mut it).unwrap();
    it.client.commit_transaction(it.now).unwrap();
    assert_eq!(
        serve_all(&mut it),
        [
            "AddPartitionsToTxn v3",
            "AddOffsetsToTxn",
            "Produce v11 epoch 0 sequence 0",
            "TxnOffsetCommit v4 m 4",
            "EndTxn v4 commit"
        ]
    );
    assert_eq!(events(&mut it), [OffsetsSent, Committed]);
    assert_eq!(write_next(&mut it), ["AddPartitionsToTxn v3"]);
    it.advance(1_000);
    assert_eq!(serve_all(&mut it), ["Produce v11 epoch 0 sequence 1"]);
}

#[test]
fn v2_writes_directly_and_takes_the_next_epoch_from_end_txn() {
    let mut it = begun(V2, &[]);
    send(&mut it, 0);
    send_offsets(&mut it).unwrap();
    it.client.commit_transaction(it.now).unwrap();
    assert_eq!(serve_all(&mut it), ["Produce v12 epoch 0 sequence 0", "TxnOffsetCommit v5 m 4", "EndTxn v5 commit"]);
    assert_eq!(write_next(&mut it), ["Produce v12 epoch 1 sequence 0"]);
}

#[test]
fn v2_can_be_disabled() {
    let mut it = begun(V2, &[("enable.transaction.v2", "false")]);
    send(&mut it, 0);
    assert_eq!(serve_all(&mut it), ["AddPartitionsToTxn v3", "Produce v11 epoch 0 sequence 0"]);
}

#[test]
fn empty_transaction_needs_no_request() {
    let mut it = begun(V2, &[]);
    it.client.commit_transaction(it.now).unwrap();
    assert_eq!((events(&mut it), serve(&mut it, None)), (vec![Committed], None));
}

#[test]
fn calls_are_rejected_in_the_wrong_state() {
    let mut it = uninitialized(2, &[]);
    let invalid = |state| Err(TransactionError::InvalidState(state));
    assert_eq!(it.client.begin_transaction(it.now), invalid(TransactionState::Uninitialized));
    let mut it = written(V2);
    assert_eq!([send_offsets(&mut it), send_offsets(&mut it)], [Ok(()), Err(TransactionError::OffsetsPending)]);
    it.client.commit_transaction(it.now).unwrap();
    assert_eq!(it.client.abort_transaction(it.now), invalid(TransactionState::Committing));
    events(&mut it);
    send(&mut it, 1);
    let failed = ProducerEvent::Failed { tokens: vec![1], batch: None, error: ProduceError::NoTransaction };
    assert_eq!(it.client.poll_event(), Some(failed));
    serve_all(&mut it);
    assert_eq!(events(&mut it), [OffsetsSent, Committed]);
}

#[test]
fn failed_batch_requires_an_abort_and_a_new_epoch() {
    let cause = ProduceError::Request(ErrorCode::OutOfOrderSequenceNumber);
    for (protocol, expected) in [
        (Original, &["InitProducerId epoch 0", "AddPartitionsToTxn v3", "Produce v11 epoch 1 sequence 0"][..]),
        (V2, &["Produce v12 epoch 1 sequence 0"]),
    ] {
        let mut it = written(protocol);
        send(&mut it, 1);
        it.client.commit_transaction(it.now).unwrap();
        serve(&mut it, Some(ErrorCode::OutOfOrderSequenceNumber));
        assert_eq!(it.client.commit_transaction(it.now), Err(TransactionError::AbortRequired(cause)));
        it.client.abort_transaction(it.now).unwrap();
        assert!(serve(&mut it, None).unwrap().ends_with("abort"));
        assert_eq!(events(&mut it), [AbortRequired(cause), Aborted]);
        assert_eq!(write_next(&mut it), expected);
    }
}

#[test]
fn record_that_is_never_batched_prevents_the_commit() {
    let mut it = begun(V2, &[("max.request.size", "100")]);
    it.client.send(it.now, 0, ProducerRecord::new("t").value([0; 100].as_slice()));
    assert_eq!(events(&mut it), [AbortRequired(ProduceError::RecordTooLarge)]);
}

#[test]
fn rejected_offsets_prevent_the_commit() {
    let mut it = written(V2);
    send_offsets(&mut it).unwrap();
    it.client.commit_transaction(it.now).unwrap();
    serve(&mut it, Some(ErrorCode::IllegalGeneration));
    assert_eq!(events(&mut it), [AbortRequired(ProduceError::Request(ErrorCode::IllegalGeneration))]);
    assert_eq!(serve(&mut it, None), None);
}

#[test]
fn abort_waits_for_batches_in_flight_and_discards_the_others() {
    let mut it = begun(V2, &[]);
    (0..2).for_each(|token| send(&mut it, token));
    events(&mut it);
    it.client.abort_transaction(it.now).unwrap();
    let Some(ProducerEvent::Failed { tokens, error, .. }) = it.client.poll_event() else { panic!() };
    it.advance(0);
    assert_eq!((tokens, error, it.requests.len()), (vec![1], ProduceError::TransactionAborted, 1));
    assert_eq!(serve_all(&mut it), ["Produce v12 epoch 0 sequence 0", "EndTxn v5 abort"]);
}

/// The first EndTxn may still arrive, and must not end the next transaction (KAFKA-17754).
#[test]
fn original_protocol_bumps_the_epoch_after_a_lost_response() {
    let mut it = written(Original);
    it.client.commit_transaction(it.now).unwrap();
    lose_response(&mut it);
    assert_eq!(serve_all(&mut it), ["EndTxn v4 commit", "InitProducerId epoch 0"]);
    assert_eq!(events(&mut it), [Committed]);
    assert_eq!(write_next(&mut it), ["AddPartitionsToTxn v3", "Produce v11 epoch 1 sequence 0"]);
}

#[test]
fn abort_succeeds_if_the_coordinator_never_opened_the_transaction() {
    let mut it = begun(Original, &[]);
    send(&mut it, 0);
    it.client.abort_transaction(it.now).unwrap();
    lose_response(&mut it);
    assert_eq!(serve(&mut it, Some(ErrorCode::InvalidTxnState)).unwrap(), "EndTxn v4 abort");
    assert_eq!((events(&mut it), serve_all(&mut it)), (vec![Aborted], vec!["InitProducerId epoch 0".to_owned()]));
}

#[test]
fn only_the_coordinator_can_fence_the_producer() {
    let mut it = written(Original);
    send(&mut it, 1);
    serve(&mut it, Some(ErrorCode::InvalidProducerEpoch));
    it.client.abort_transaction(it.now).unwrap();
    serve(&mut it, Some(ErrorCode::InvalidProducerEpoch));
    assert_eq!(events(&mut it), [AbortRequired(ProduceError::Request(ErrorCode::InvalidProducerEpoch)), Fatal(FENCED)]);
    assert_eq!(it.client.begin_transaction(it.now), Err(TransactionError::Fatal(FENCED)));
    it.advance(10_000);
    assert_eq!(serve(&mut it, None), None);
}

#[test]
fn concurrent_transactions_is_retried_sooner_than_other_errors() {
    for (error, is_retried) in [(ErrorCode::ConcurrentTransactions, true), (ErrorCode::NotCoordinator, false)] {
        let mut it = written(V2);
        it.client.commit_transaction(it.now).unwrap();
        serve(&mut it, Some(error));
        it.advance(20);
        assert_eq!(!it.requests.is_empty(), is_retried);
        it.advance(1_000);
        assert_eq!((serve_all(&mut it).len(), events(&mut it)), (1, vec![Committed]));
    }
}

#[test]
fn close_aborts_the_open_transaction_and_waits_at_most_max_block_ms() {
    let mut it = written(V2);
    it.client.close(it.now);
    assert_eq!(serve_all(&mut it), ["EndTxn v5 abort"]);
    assert!(it.client.is_closed());
    let mut it = written(V2);
    it.client.commit_transaction(it.now).unwrap();
    it.client.close(it.now);
    it.advance(59_999);
    assert!(!it.client.is_closed());
    it.advance(1);
    assert_eq!((it.client.is_closed(), events(&mut it)), (true, vec![Fatal(ProduceError::Closed)]));
}
