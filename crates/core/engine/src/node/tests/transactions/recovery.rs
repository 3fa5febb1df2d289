//! Restarts, shutdown and failed writes in the middle of a transaction.

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{DeleteTopicsRequest, TransactionLogValue};
use ottla_protocol::transaction::{TransactionState, encode_record};

use super::{
    ID, PROTOCOLS, Producer, Protocol, init_request, is_marker_append, is_state_append, log, outcome, produce_code,
    state, test_node,
};
use crate::interface::effect::Effect;
use crate::interface::input::Input;
use crate::metadata::TRANSACTION_TOPIC;

#[test]
fn a_new_coordinator_sends_the_markers_of_a_prepared_transaction() {
    for protocol in PROTOCOLS {
        let mut m = test_node(&[]);
        let mut producer = Producer::init(&mut m, protocol);
        producer.write(&mut m, &[0, 1]);
        m.hold(is_marker_append);
        producer.end(&mut m, true).unwrap();
        m.restart();
        m.advance(100);
        assert_eq!([log(&m, "orders", 0), log(&m, "orders", 1)], ["dC", "dC"]);
        producer.write(&mut m, &[0]);
        assert_eq!(producer.end(&mut m, true), Ok(()));
    }
}

#[test]
fn an_open_transaction_survives_a_restart_and_still_times_out() {
    for (protocol, commits) in PROTOCOLS.into_iter().flat_map(|it| [(it, true), (it, false)]) {
        let mut m = test_node(&[]);
        let mut producer = Producer::init(&mut m, protocol);
        producer.write(&mut m, &[0]);
        m.restart();
        producer.write(&mut m, &[0]);
        if commits {
            producer.end(&mut m, true).unwrap();
        }
        m.advance(10_001);
        assert_eq!(log(&m, "orders", 0), if commits { "ddC" } else { "ddA" });
    }
}

#[test]
fn a_two_phase_commit_that_apache_kafka_began_never_times_out() {
    let mut m = test_node(&[]);
    let transaction_status = TransactionState::Ongoing as i8;
    let value = TransactionLogValue { transaction_status, transaction_timeout_ms: i32::MAX, ..Default::default() };
    let (key, value) = encode_record(ID, Some(&value), 1).unwrap();
    m.plant_record(TRANSACTION_TOPIC, &key, value.as_deref());
    m.restart();
    m.advance(1_000);
    assert_eq!(state(&mut m).as_deref(), Ok("Ongoing"));
}

#[test]
fn a_transaction_completes_although_its_topic_was_deleted() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Kip890);
    producer.write(&mut m, &[0]);
    m.request(5, DeleteTopicsRequest { topic_names: vec!["orders".into()], ..Default::default() });
    producer.end(&mut m, true).unwrap();
    assert_eq!(state(&mut m).as_deref(), Ok("CompleteCommit"));
}

#[test]
fn a_failed_write_changes_nothing() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Kip890);
    producer.write(&mut m, &[0]);
    m.disk.is_full = true;
    assert_eq!(producer.end(&mut m, true), Err(ErrorCode::NotCoordinator));
    assert_eq!(outcome(m.request(5, init_request(None))), Err(ErrorCode::NotCoordinator));
    m.disk.is_full = false;
    assert_eq!(state(&mut m).as_deref(), Ok("Ongoing"));
    assert_eq!((producer.end(&mut m, false), log(&m, "orders", 0).as_str()), (Ok(()), "dA"));
}

#[test]
fn the_abort_of_a_timed_out_transaction_is_retried_until_it_is_written() {
    let mut m = test_node(&[]);
    Producer::init(&mut m, Protocol::Kip890).write(&mut m, &[0]);
    m.disk.is_full = true;
    m.advance(12_000);
    m.disk.is_full = false;
    m.advance(1_000);
    assert_eq!(log(&m, "orders", 0), "dA");
    assert_eq!(m.take_events().iter().filter(|name| **name == "txn.timeout").count(), 1);
}

#[test]
fn a_commit_that_timed_out_still_takes_effect() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Kip890);
    producer.write(&mut m, &[0]);
    m.hold(is_state_append);
    let end = m.send(5, producer.end_request(true));
    // Advance far enough that the transaction's own timeout also expires while its prepare record is pending.
    m.advance(11_000);
    assert_eq!(outcome(m.response(end)), Err(ErrorCode::CoordinatorNotAvailable));
    m.release();
    assert_eq!((producer.end(&mut m, true), log(&m, "orders", 0).as_str()), (Ok(()), "dC"));
}

#[test]
fn shutdown_does_not_wait_for_parked_requests_or_verifications() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Kip890);
    producer.write(&mut m, &[0]);
    m.hold(is_marker_append);
    producer.end(&mut m, true).unwrap();
    let request = producer.produce_request(1);
    let write = m.send(12, request);
    let init = m.send(5, init_request(None));
    m.step(Input::Stop);
    assert_eq!(produce_code(m.response(write)), ErrorCode::NotEnoughReplicas);
    assert_eq!(outcome(m.response(init)), Err(ErrorCode::NotCoordinator));
    m.release();
    assert!(m.seen.iter().any(|effect| matches!(effect, Effect::Stopped { .. })));
}
