//! Tests of epoch exhaustion and the record format. A node-level test would take too long to exhaust the epochs.

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{PartitionId, ProducerId, ProducerIdAndEpoch, Timestamp};
use ottla_protocol::records::TransactionResult::{Abort, Commit};

use super::record::TransactionRecord;
use super::state::{Environment, Partitions, Transaction, Transition};
use crate::coordinators::shard::Record as _;

const NOW: Timestamp = Timestamp::new(1_000);
const LAST: ProducerIdAndEpoch = ProducerIdAndEpoch::new(7, i16::MAX - 1);
const REPLACEMENT: ProducerIdAndEpoch = ProducerIdAndEpoch::new(8, 0);

fn with_env<T>(cluster_version: i16, run: impl FnOnce(&mut Environment<'_>) -> T) -> T {
    run(&mut Environment { now: NOW, cluster_version, new_producer_id: &mut || Some(ProducerId::new(8)) })
}

fn next(transition: Result<Transition, ErrorCode>) -> Transaction {
    match transition.unwrap() {
        Transition::Write(next) | Transition::Fence(next) => next,
        Transition::Unchanged => panic!("the request should change the state"),
    }
}

fn idle_at_last_epoch() -> Transaction {
    Transaction { producer: LAST, ..with_env(2, |env| Transaction::new(500, env)).unwrap() }
}

fn open_at_last_epoch() -> Transaction {
    let partitions = Partitions::from([("orders".into(), [PartitionId::new(3)].into())]);
    next(idle_at_last_epoch().add_partitions(LAST, &partitions, 2, NOW))
}

#[test]
fn init_replaces_an_exhausted_producer_id_and_can_be_repeated() {
    let replaced = next(with_env(2, |env| idle_at_last_epoch().init(Some(LAST), 500, env)));
    assert_eq!(replaced.producer, REPLACEMENT);
    assert_eq!(next(with_env(2, |env| replaced.init(Some(LAST), 500, env))).producer, REPLACEMENT);
    let taken_over = next(with_env(2, |env| idle_at_last_epoch().init(None, 500, env)));
    assert_eq!(with_env(2, |env| taken_over.init(Some(LAST), 500, env)), Err(ErrorCode::ProducerFenced));
}

#[test]
fn an_epoch_of_the_new_id_is_not_valid_with_the_old_id() {
    let replaced = next(with_env(2, |env| idle_at_last_epoch().init(Some(LAST), 500, env)));
    let bumped = next(with_env(2, |env| replaced.init(Some(REPLACEMENT), 500, env)));
    let zombie = ProducerIdAndEpoch { id: LAST.id, ..REPLACEMENT };
    assert_eq!(with_env(2, |env| bumped.init(Some(zombie), 500, env)), Err(ErrorCode::ProducerFenced));
}

#[test]
fn commit_at_the_last_epoch_uses_the_old_producer_id_for_markers_and_then_switches_to_a_new_id() {
    let prepared = next(with_env(2, |env| open_at_last_epoch().end_with_bump(LAST, Commit, env)));
    assert_eq!((prepared.producer, prepared.next_producer()), (ProducerIdAndEpoch::new(7, i16::MAX), REPLACEMENT));
    assert_eq!(prepared.check_writer(REPLACEMENT), Err(ErrorCode::ConcurrentTransactions));
    let completed = prepared.complete(NOW);
    assert_eq!(completed.check_writer(REPLACEMENT), Ok(()));
    assert_eq!(with_env(2, |env| completed.end_with_bump(LAST, Commit, env)), Ok(Transition::Unchanged));
    assert_eq!(with_env(2, |env| completed.end_with_bump(LAST, Abort, env)), Err(ErrorCode::InvalidTxnState));
}

#[test]
fn maximum_epoch_is_reserved_for_fencing() {
    for (version, own) in [(0, None), (0, Some(LAST)), (2, None), (2, Some(LAST))] {
        let fenced = next(with_env(version, |env| open_at_last_epoch().init(own, 500, env)));
        assert_eq!(fenced.producer, ProducerIdAndEpoch::new(7, i16::MAX));
        let completed = fenced.complete(NOW);
        assert!(completed.check_writer(fenced.producer).is_err());
        assert_eq!(next(with_env(version, |env| completed.init(own, 500, env))).producer.id, REPLACEMENT.id);
    }
}

#[test]
fn records_round_trip_the_fields_that_their_version_supports() {
    let prepared = next(with_env(2, |env| open_at_last_epoch().end_with_bump(LAST, Commit, env)));
    let replaced = next(with_env(2, |env| idle_at_last_epoch().init(Some(LAST), 500, env)));
    let bumped = next(with_env(2, |env| replaced.init(Some(REPLACEMENT), 500, env)));
    for transaction in [idle_at_last_epoch(), open_at_last_epoch(), prepared.complete(NOW), prepared, replaced, bumped]
    {
        let flexible = transaction.clone();
        let original = Transaction {
            previous_producer_id: None,
            next_producer_id: None,
            last_producer: None,
            version: 0,
            ..flexible.clone()
        };
        for (is_flexible, expected) in [(true, flexible), (false, original)] {
            let record = TransactionRecord { id: "id".into(), transaction: Some(transaction.clone()), is_flexible };
            let (key, value) = record.encode().unwrap();
            assert_eq!((&key[..], value.as_ref().unwrap()[1]), (&b"\0\0\0\x02id"[..], u8::from(is_flexible)));
            assert_eq!(TransactionRecord::decode(key, value).unwrap().unwrap().transaction, Some(expected));
        }
    }
}

/// Apache Kafka writes this state when a producer restarts and keeps its open transaction (KIP-939).
#[test]
fn next_producer_of_a_two_phase_commit_is_preserved_and_can_end_the_transaction() {
    let first = ProducerIdAndEpoch::new(7, 3);
    let restarted = ProducerIdAndEpoch::new(9, 4);
    let open = Transaction {
        producer: first,
        next_producer_id: Some(restarted.id),
        next_producer_epoch: Some(restarted.epoch),
        ..open_at_last_epoch()
    };
    let record = TransactionRecord { id: "id".into(), transaction: Some(open.clone()), is_flexible: true };
    let (key, value) = record.encode().unwrap();
    assert_eq!(TransactionRecord::decode(key, value), Ok(Some(record)));
    assert_eq!(with_env(2, |env| open.end_with_bump(first, Abort, env)), Err(ErrorCode::ProducerFenced));
    let prepared = next(with_env(2, |env| open.end_with_bump(restarted, Commit, env)));
    assert_eq!(prepared.producer, ProducerIdAndEpoch::new(7, 4), "the markers name the producer of the records");
}
