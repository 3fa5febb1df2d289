//! Transactions across a power loss, and after a log has lost its end.

use ottla_protocol::ErrorCode;

use super::{PROTOCOLS, Producer, Protocol, last_stable_offset, log, test_node};
use crate::config::topic::FLUSH_BEFORE_ACK;
use crate::metadata::TRANSACTION_TOPIC;

#[test]
fn transactions_are_flushed_without_the_setting() {
    for protocol in PROTOCOLS {
        let mut m = test_node(&[(FLUSH_BEFORE_ACK, "false")]);
        let mut producer = Producer::init(&mut m, protocol);
        for is_committed in [true, false] {
            producer.write(&mut m, &[0]);
            producer.end(&mut m, is_committed).unwrap();
        }
        producer.write(&mut m, &[0]);

        m.cut_power();
        producer.write(&mut m, &[0]);
        producer.end(&mut m, true).unwrap();
        assert_eq!(log(&m, "orders", 0), "dCdAddC");
    }
}

#[test]
fn a_new_epoch_does_not_commit_a_transaction_whose_abort_is_lost() {
    for protocol in PROTOCOLS {
        let mut m = test_node(&[]);
        let mut producer = Producer::init(&mut m, protocol);
        producer.write(&mut m, &[0]);
        producer.end(&mut m, false).unwrap();
        m.lose_records("orders", 1, false);

        let mut producer = Producer::init(&mut m, protocol);
        producer.write(&mut m, &[0]);
        producer.end(&mut m, true).unwrap();
        assert_eq!((log(&m, "orders", 0).as_str(), last_stable_offset(&mut m, 0)), ("dAdC", 4));
    }
}

#[test]
fn the_same_epoch_does_not_commit_a_transaction_whose_abort_is_lost() {
    let mut m = test_node(&[]);
    let mut producer = Producer::init(&mut m, Protocol::Original);
    producer.write(&mut m, &[0]);
    producer.end(&mut m, false).unwrap();
    m.lose_records("orders", 1, true);

    producer.add(&mut m, &[0]);
    assert_eq!(producer.produce(&mut m, 0), ErrorCode::OutOfOrderSequenceNumber);
    producer.end(&mut m, false).unwrap();

    let mut producer = Producer::init(&mut m, Protocol::Original);
    producer.write(&mut m, &[0]);
    producer.write(&mut m, &[0]);
    producer.end(&mut m, true).unwrap();
    assert_eq!(log(&m, "orders", 0), "dAddC");
}

#[test]
fn a_coordinator_that_has_lost_epochs_does_not_lock_its_producer_out() {
    for protocol in PROTOCOLS {
        let mut m = test_node(&[]);
        for _ in 0..3 {
            let mut producer = Producer::init(&mut m, protocol);
            producer.write(&mut m, &[0]);
            producer.end(&mut m, true).unwrap();
        }
        Producer::init(&mut m, protocol).write(&mut m, &[0]);
        m.lose_records(TRANSACTION_TOPIC, 1, true);

        for _ in 0..2 {
            let mut producer = Producer::init(&mut m, protocol);
            producer.write(&mut m, &[0]);
            producer.end(&mut m, true).unwrap();
        }
        assert_eq!(log(&m, "orders", 0), "dCdCdCdAdCdC", "the forgotten transaction is aborted");
    }
}
