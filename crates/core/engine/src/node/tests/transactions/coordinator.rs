//! The transaction coordinator's responses and state transitions.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode::{
    self, ConcurrentTransactions, InvalidProducerEpoch, InvalidProducerIdMapping, InvalidRequest,
    InvalidTransactionTimeout, InvalidTxnState, OperationNotAttempted, ProducerFenced,
};
use ottla_protocol::messages::{EndTxnRequest, InitProducerIdRequest, ListTransactionsRequest};

use super::{
    PROTOCOLS, Producer, Protocol, TIMEOUT_MS, TestNode, added, code, init_request, is_marker_append, is_state_append,
    last_stable_offset, log, outcome, produce_code, state, test_node,
};
use crate::interface::event::{EventKind, TransactionChange};

#[test]
fn transactions_end_with_a_marker_in_each_partition() {
    for protocol in PROTOCOLS {
        let mut m = test_node(&[]);
        let mut producer = Producer::init(&mut m, protocol);
        assert_eq!(state(&mut m).as_deref(), Ok("Empty"));
        producer.write(&mut m, &[0, 1]);
        assert_eq!((state(&mut m).as_deref(), last_stable_offset(&mut m, 0)), (Ok("Ongoing"), 0));
        assert_eq!(producer.end(&mut m, true), Ok(()));
        assert_eq!((state(&mut m).as_deref(), last_stable_offset(&mut m, 0)), (Ok("CompleteCommit"), 2));
        producer.write(&mut m, &[1]);
        assert_eq!(producer.end(&mut m, false), Ok(()));
        assert_eq!([log(&m, "orders", 0), log(&m, "orders", 1)], ["dC", "dCdA"]);
        assert_eq!(producer.epoch, if protocol == Protocol::Kip890 { 2 } else { 0 });
    }
}

#[test]
fn retried_end_txn_returns_the_same_result_and_the_opposite_decision_fails() {
    for (protocol, committed) in PROTOCOLS.into_iter().flat_map(|it| [(it, true), (it, false)]) {
        let mut m = test_node(&[]);
        let mut producer = Producer::init(&mut m, protocol);
        producer.write(&mut m, &[0]);
        let mut end = |committed| outcome(m.request(producer.end_version(), producer.end_request(committed)));
        let first = end(committed);
        assert!(first.is_ok());

        let is_late_commit = protocol == Protocol::Kip890 && !committed;
        let error = if is_late_commit { ProducerFenced } else { InvalidTxnState };
        assert_eq!([end(committed), end(!committed)], [first, Err(error)]);
        assert_eq!(log(&m, "orders", 0).len(), 2);
    }
}

/// Reproduces KAFKA-17754. Without KIP-890, a delayed EndTxn request commits part of the next transaction.
#[test]
fn a_delayed_end_txn_cannot_end_the_next_transaction_with_kip_890() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Kip890);
    producer.write(&mut m, &[0]);
    let delayed = producer.end_request(true);
    producer.end(&mut m, true).unwrap();
    producer.write(&mut m, &[0]);
    assert_eq!(outcome(m.request(5, delayed)), Err(ProducerFenced));
    assert_eq!((state(&mut m).as_deref(), log(&m, "orders", 0).as_str()), (Ok("Ongoing"), "dCd"));
}

#[test]
fn only_kip_890_can_commit_or_abort_without_a_transaction() {
    for (protocol, expected) in [(Protocol::Original, Err(InvalidTxnState)), (Protocol::Kip890, Ok(()))] {
        let mut m = test_node(&[]);
        let mut producer = Producer::init(&mut m, protocol);
        assert_eq!([true, false].map(|committed| producer.end(&mut m, committed)), [expected; 2]);
        assert_eq!(producer.epoch, 2 * i16::from(expected.is_ok()));
    }
}

#[test]
fn invalid_requests_get_version_specific_errors_and_write_nothing() {
    let mut m = test_node(&[]);
    let stale = Producer::init(&mut m, Protocol::Original);
    let mut producer = Producer::init(&mut m, Protocol::Original);
    producer.write(&mut m, &[0]);
    let written = log(&m, "__transaction_state", 0);
    for (version, expected) in [(1, InvalidProducerEpoch), (2, ProducerFenced)] {
        assert_eq!(added(m.request(version, stale.add_request("orders", &[1]))), [expected]);
        assert_eq!(outcome(m.request(version, stale.end_request(false))), Err(expected));
        assert_eq!(outcome(m.request(version + 2, init_request(Some(&stale)))), Err(expected));
    }
    assert_eq!(Producer { id: 99, ..producer }.end(&mut m, true), Err(InvalidProducerIdMapping));
    for (id, expected) in [("", InvalidRequest), ("unknown", InvalidProducerIdMapping)] {
        let request = EndTxnRequest { transactional_id: id.into(), ..producer.end_request(true) };
        assert_eq!(outcome(m.request(4, request)), Err(expected));
    }
    for transaction_timeout_ms in [0, 900_001] {
        let request = InitProducerIdRequest { transaction_timeout_ms, ..init_request(None) };
        assert_eq!(outcome(m.request(5, request)), Err(InvalidTransactionTimeout));
    }
    assert_eq!(producer.add(&mut m, &[1, 2]), [OperationNotAttempted, ErrorCode::UnknownTopicOrPartition]);
    let internal = producer.add_request("__consumer_offsets", &[0]);
    assert_eq!(added(m.request(3, internal)), [ErrorCode::TopicAuthorizationFailed]);
    assert_eq!(log(&m, "__transaction_state", 0), written);
    assert_eq!(producer.end(&mut m, true), Ok(()));
}

fn fencing_events(m: &TestNode) -> usize {
    let names_both = |change: &_| matches!(change, TransactionChange::Fenced { client: Some(_), by: Some(_), .. });
    m.events.iter().filter(|it| matches!(&it.kind, EventKind::Transaction { change, .. } if names_both(change))).count()
}

#[test]
fn a_new_producer_aborts_the_open_transaction_and_fences_the_old_producer() {
    for protocol in PROTOCOLS {
        let mut m = test_node(&[]);
        let mut zombie = Producer::init(&mut m, protocol);
        zombie.write(&mut m, &[0]);
        let mut successor = Producer::init(&mut m, protocol);
        assert_eq!((successor.id, successor.epoch, fencing_events(&m)), (zombie.id, 2, 1));
        successor.write(&mut m, &[0]);
        assert_eq!([zombie.produce(&mut m, 0), zombie.produce(&mut m, 1)], [InvalidProducerEpoch; 2]);
        assert_eq!([zombie.end(&mut m, true), zombie.end(&mut m, false)], [Err(ProducerFenced); 2]);
        assert_eq!(fencing_events(&m), 2, "only the zombie's first request is reported");
        assert_eq!(successor.end(&mut m, true), Ok(()));
        assert_eq!([log(&m, "orders", 0), log(&m, "orders", 1)], ["dAdC", ""]);
    }
}

#[test]
fn a_transaction_is_aborted_at_its_timeout_and_its_producer_can_recover() {
    for protocol in PROTOCOLS {
        let mut m = test_node(&[]);
        let mut producer = Producer::init(&mut m, protocol);
        producer.write(&mut m, &[0]);
        m.advance(5_000);
        producer.write(&mut m, &[1]);
        m.advance(u64::try_from(TIMEOUT_MS).unwrap() - 5_002);
        assert_eq!(log(&m, "orders", 0), "d");
        m.advance(3);
        assert_eq!([log(&m, "orders", 0), log(&m, "orders", 1)], ["dA", "dA"]);
        assert!(producer.end(&mut m, true).is_err());
        let recovered = outcome(m.request(5, init_request(Some(&producer))));
        assert_eq!(recovered, Ok((producer.id, 1)));
        let events = m.take_events();
        assert!(events.contains(&"txn.timeout") && !events.contains(&"txn.fenced"), "{events:?}");
    }
}

#[test]
fn a_repeated_epoch_bump_returns_the_same_epoch() {
    let mut m = test_node(&[]);
    let producer = Producer::init(&mut m, Protocol::Original);
    let bumps = [(); 2].map(|()| outcome(m.request(5, init_request(Some(&producer)))));
    assert_eq!(bumps, [Ok((producer.id, 1)); 2]);
}

#[test]
fn the_next_transaction_waits_for_the_markers_of_the_previous_one() {
    for (waited_ms, expected) in [(99, ErrorCode::None), (100, ConcurrentTransactions)] {
        let mut m = test_node(&[]);
        let mut producer = Producer::init(&mut m, Protocol::Original);
        producer.write(&mut m, &[0]);
        m.hold(is_marker_append);
        assert_eq!(producer.end(&mut m, true), Ok(()), "the result is final once it is prepared");
        let next = m.send(3, producer.add_request("orders", &[1]));
        m.advance(waited_ms);
        assert_eq!(state(&mut m).as_deref(), Ok("PrepareCommit"));
        m.release();
        assert_eq!(added(m.response(next)), [expected]);
    }
}

/// The previous transaction's marker reaches the partition while the next write is being verified.
#[test]
fn a_write_right_after_a_commit_succeeds_with_kip_890() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Kip890);
    producer.write(&mut m, &[0]);
    m.hold(is_state_append);
    let end = m.send(5, producer.end_request(true));
    let early = m.send(12, Producer { epoch: 1, sequences: [0; 2], ..producer }.produce_request(0));
    m.release();
    assert_eq!(outcome(m.response(end)), Ok((producer.id, 1)));
    assert_eq!((produce_code(m.response(early)), log(&m, "orders", 0).as_str()), (ErrorCode::None, "dCd"));
}

#[test]
fn describe_shows_only_committed_state() {
    let mut m = test_node(&[]);
    let producer = Producer::init(&mut m, Protocol::Original);
    m.hold(is_state_append);
    m.send(3, producer.add_request("orders", &[0]));
    assert_eq!(state(&mut m).as_deref(), Ok("Empty"));
    m.release();
    assert_eq!(state(&mut m).as_deref(), Ok("Ongoing"));
}

#[test]
fn an_unused_id_expires() {
    let mut m = test_node(&[("transactional.id.expiration.ms", "60000")]);
    let mut producer = Producer::init(&mut m, Protocol::Original);
    m.advance(59_000);
    producer.write(&mut m, &[0]);
    producer.end(&mut m, true).unwrap();
    m.advance(59_000);
    assert_eq!(state(&mut m).as_deref(), Ok("CompleteCommit"));
    m.advance(1_001);
    assert_eq!(producer.add(&mut m, &[0]), [InvalidProducerIdMapping]);
    m.restart();
    assert_eq!(state(&mut m), Err(ErrorCode::TransactionalIdNotFound));
}

#[test]
fn list_applies_every_filter() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Original);
    m.request(5, InitProducerIdRequest { transactional_id: Some("refunds".into()), ..init_request(None) });
    producer.write(&mut m, &[0]);
    m.advance(1_000);
    let mut list = |request: ListTransactionsRequest| {
        let response = m.call(2, request);
        let ids: Vec<String> = response.transaction_states.into_iter().map(|it| it.transactional_id).collect();
        (code(response.error_code), ids.join(" "), response.unknown_state_filters.join(" "))
    };
    let all = ListTransactionsRequest::default;
    let ongoing = || ListTransactionsRequest { state_filters: vec!["Ongoing".into()], ..all() };
    let matching = |pattern: &str| ListTransactionsRequest { transactional_id_pattern: Some(pattern.into()), ..all() };
    for (request, expected) in [
        (all(), "payments refunds"),
        (ongoing(), "payments"),
        (ListTransactionsRequest { producer_id_filters: vec![producer.id + 1], ..all() }, "refunds"),
        (ListTransactionsRequest { duration_filter: 900, ..ongoing() }, "payments"),
        (ListTransactionsRequest { duration_filter: 1_100, ..ongoing() }, ""),
        (matching("re.*"), "refunds"),
        (matching("re"), ""),
    ] {
        assert_eq!(list(request), (ErrorCode::None, expected.into(), String::new()));
    }
    let unknown = ListTransactionsRequest { state_filters: vec!["Dead".into(), "Open".into()], ..all() };
    assert_eq!(list(unknown), (ErrorCode::None, String::new(), "Open".into()));
    assert_eq!(list(matching("(")).0, ErrorCode::InvalidRegularExpression);
}
