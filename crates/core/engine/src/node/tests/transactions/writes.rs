//! Transactional writes and markers on the partition leader.

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_protocol::messages::{
    FetchRequest, InitProducerIdRequest, ProduceRequest, ResponseBody, WriteTxnMarkersRequest,
};

use super::{
    Producer, Protocol, TestNode, code, fetch, fetched, init_request, is_marker_append, is_state_append,
    last_stable_offset, log, outcome, partitions, produce_code, produced, test_node,
};

fn abort_marker(producer: &Producer, coordinator_epoch: i32, transaction_version: i8) -> WriteTxnMarkersRequest {
    let topic = WritableTxnMarkerTopic { name: "orders".into(), partition_indexes: vec![0], ..Default::default() };
    let marker = WritableTxnMarker {
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        topics: vec![topic],
        coordinator_epoch,
        transaction_version,
        ..Default::default()
    };
    WriteTxnMarkersRequest { markers: vec![marker], ..Default::default() }
}

fn marker_code(body: ResponseBody) -> ErrorCode {
    let ResponseBody::WriteTxnMarkers(response) = body else { panic!("{body:?}") };
    code(response.markers[0].topics[0].partitions[0].error_code)
}

fn write_marker(m: &mut TestNode, request: WriteTxnMarkersRequest) -> ErrorCode {
    marker_code(m.request(2, request))
}

#[test]
fn a_write_outside_the_transaction_is_rejected() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Original);
    producer.write(&mut m, &[0]);
    let request = producer.produce_request(1);
    assert_eq!(produce_code(m.request(10, request.clone())), ErrorCode::InvalidTxnState);
    assert_eq!(produce_code(m.request(11, request.clone())), ErrorCode::TransactionAbortable);
    let anonymous = ProduceRequest { transactional_id: None, ..request };
    assert_eq!(produce_code(m.request(11, anonymous)), ErrorCode::TransactionalIdAuthorizationFailed);
    assert_eq!(log(&m, "orders", 1), "");
}

#[test]
fn a_request_with_two_producers_is_rejected() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Kip890);
    let mut request = producer.produce_request(0);
    request.topic_data.extend(Producer { id: 99, ..producer }.produce_request(1).topic_data);
    let codes = produced(m.request(12, request)).into_iter().map(|it| code(it.error_code));
    assert!(codes.eq([ErrorCode::InvalidProducerIdMapping; 2]));
}

#[test]
fn a_delayed_write_does_not_open_a_hanging_transaction() {
    for (protocol, expected) in
        [(Protocol::Original, ErrorCode::TransactionAbortable), (Protocol::Kip890, ErrorCode::InvalidProducerEpoch)]
    {
        let mut m = test_node(&[]);
        let mut producer = Producer::init(&mut m, protocol);
        producer.write(&mut m, &[0]);
        let delayed = producer.produce_request(0);
        producer.end(&mut m, false).unwrap();
        assert_eq!(produce_code(m.request(producer.produce_version(), delayed)), expected);
        assert_eq!((log(&m, "orders", 0).as_str(), last_stable_offset(&mut m, 0)), ("dA", 2));
    }
}

#[test]
fn a_marker_invalidates_a_verification_in_flight() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Original);
    m.hold(is_state_append);
    m.send(3, producer.add_request("orders", &[0]));
    let request = producer.produce_request(0);
    let write = m.send(11, request);
    assert_eq!(write_marker(&mut m, abort_marker(&producer, 0, 0)), ErrorCode::None);
    m.release();
    assert_eq!((produce_code(m.response(write)), log(&m, "orders", 0).as_str()), (ErrorCode::NotEnoughReplicas, "A"));
}

#[test]
fn a_batch_cannot_overtake_one_whose_verification_is_retried() {
    for protocol in super::PROTOCOLS {
        let mut m = test_node(&[]);
        let mut producer = Producer::init(&mut m, protocol);
        let version = producer.produce_version();
        let [first, second] = [(); 2].map(|()| producer.produce_request(0));
        m.hold(is_state_append);
        m.send(3, producer.add_request("orders", &[0]));
        let attempt = m.send(version, first.clone());
        m.advance(200);
        assert_eq!(produce_code(m.response(attempt)), ErrorCode::NotEnoughReplicas);
        m.release();
        let codes = [second.clone(), first, second].map(|request| produce_code(m.request(version, request)));
        assert_eq!(codes, [ErrorCode::OutOfOrderSequenceNumber, ErrorCode::None, ErrorCode::None]);
    }
}

#[test]
fn verification_can_be_disabled_but_kip_890_still_adds_partitions() {
    let mut m = test_node(&[]);
    m.configure_brokers("transaction.partition.verification.enable", "false");
    assert_eq!(Producer::init(&mut m, Protocol::Original).produce(&mut m, 0), ErrorCode::None);
    let mut producer = Producer::init(&mut m, Protocol::Kip890);
    producer.write(&mut m, &[1]);
    producer.end(&mut m, true).unwrap();
    assert_eq!([log(&m, "orders", 0), log(&m, "orders", 1)], ["d", "dC"]);
}

#[test]
fn stale_markers_are_rejected() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Kip890);
    let first = producer;
    producer.write(&mut m, &[0]);
    producer.end(&mut m, true).unwrap();
    producer.write(&mut m, &[0]);
    for (request, expected) in [
        (abort_marker(&first, 0, 0), ErrorCode::InvalidProducerEpoch),
        (abort_marker(&producer, -1, 0), ErrorCode::TransactionCoordinatorFenced),
        // A late retry of the first transaction's marker. The marker's bumped epoch equals the epoch of the second
        // transaction, but the marker must not end that transaction (KIP-1228).
        (abort_marker(&producer, 0, 2), ErrorCode::InvalidProducerEpoch),
        (abort_marker(&Producer { id: -1, ..producer }, 0, 0), ErrorCode::InvalidProducerIdMapping),
    ] {
        assert_eq!(write_marker(&mut m, request), expected);
    }
    assert_eq!(log(&m, "orders", 0), "dCd");
    assert_eq!(write_marker(&mut m, abort_marker(&producer, 0, 0)), ErrorCode::None, "an operator's abort");
    assert_eq!(last_stable_offset(&mut m, 0), 4);
}

#[test]
fn marker_results_for_one_producer_share_a_response_entry() {
    let mut m = test_node(&[]);
    let mut request = abort_marker(&Producer::init(&mut m, Protocol::Original), 0, 0);
    let first = request.markers[0].clone();
    request.markers.extend([first.clone(), WritableTxnMarker { producer_id: 99, topics: vec![], ..first }]);
    request.markers[0].topics[0].partition_indexes = vec![7];
    let response = m.call(2, request);
    let [entry] = &response.markers[..] else { panic!("{response:?}") };
    let results = entry.topics[0].partitions.iter().map(|it| (it.partition_index, code(it.error_code)));
    assert!(results.eq([(7, ErrorCode::UnknownTopicOrPartition), (0, ErrorCode::None)]), "{entry:?}");
}

#[test]
fn a_marker_that_is_not_committed_times_out() {
    let mut m = test_node(&[]);
    let producer = Producer::init(&mut m, Protocol::Original);
    m.hold(is_marker_append);
    let request = m.send(2, abort_marker(&producer, 0, 0));
    m.advance(5_000);
    assert_eq!(marker_code(m.response(request)), ErrorCode::RequestTimedOut);
    m.release();
}

/// With overlapping transactions, the last stable offset advances without reaching the high watermark. A parked fetch
/// must still wake up.
#[test]
fn a_read_committed_fetch_wakes_when_the_oldest_transaction_ends() {
    let mut m = test_node(&[]);
    let mut older = Producer::init(&mut m, Protocol::Kip890);
    older.write(&mut m, &[0]);
    let other_id = || Some("refunds".into());
    let init = InitProducerIdRequest { transactional_id: other_id(), ..init_request(None) };
    let (id, epoch) = outcome(m.request(5, init)).unwrap();
    let write = Producer { id, epoch, sequences: [0; 2], ..older }.produce_request(0);
    assert_eq!(produce_code(m.request(12, ProduceRequest { transactional_id: other_id(), ..write })), ErrorCode::None);
    let reader = m.send(12, FetchRequest { isolation_level: 1, ..fetch(5_000, 1, "orders", &[(0, 0)]) });
    assert!(m.take_response(reader).is_none());
    older.end(&mut m, true).unwrap();
    let response = fetched(m.response(reader));
    assert_eq!((partitions(&response)[0].last_stable_offset, partitions(&response)[0].high_watermark), (1, 3));
}
