use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{ProducerEpoch, Sequence};
use ottla_protocol::records::{Compression, TimestampType};
use proptest::prelude::*;

use super::*;

const ID: ProducerId = ProducerId::new(7);

fn batch(epoch: i16, sequence: i32, count: u32) -> BatchSummary {
    BatchSummary {
        offset_count: count,
        record_count: count,
        size_bytes: 100,
        max_timestamp: Timestamp::new(1_000),
        timestamp_type: TimestampType::CreateTime,
        compression: Compression::None,
        producer: Some(ProducerBatch {
            id: ID,
            epoch: ProducerEpoch::new(epoch),
            base_sequence: Sequence::from_wire(sequence),
        }),
        is_transactional: false,
        is_control: false,
    }
}

fn transactional(epoch: i16, sequence: i32, count: u32) -> BatchSummary {
    BatchSummary { is_transactional: true, ..batch(epoch, sequence, count) }
}

fn marker(epoch: i16, coordinator_epoch: i32) -> EndTxn {
    EndTxn {
        producer_id: ID,
        producer_epoch: ProducerEpoch::new(epoch),
        coordinator_epoch,
        timestamp: Timestamp::new(2_000),
    }
}

fn table(batches: &[(BatchSummary, i64)]) -> ProducerTable {
    let mut table = ProducerTable::default();
    for (batch, base_offset) in batches {
        assert_eq!(table.check(batch), Ok(SequenceCheck::New));
        table.apply(batch, Offset::new(*base_offset));
    }
    table
}

fn code(result: Result<SequenceCheck, ProducerError>) -> ErrorCode {
    result.unwrap_err().code()
}

#[test]
fn sequences_must_be_contiguous() {
    let producers = table(&[(batch(0, 0, 3), 10), (batch(0, 3, 1), 20)]);
    assert_eq!(producers.check(&batch(0, 4, 2)), Ok(SequenceCheck::New));
    assert_eq!(code(producers.check(&batch(0, 5, 2))), ErrorCode::OutOfOrderSequenceNumber);
    assert_eq!(code(producers.check(&batch(0, 2, 2))), ErrorCode::OutOfOrderSequenceNumber);
}

#[test]
fn last_five_batches_are_detected_as_duplicates() {
    let batches: Vec<_> = (0..6).map(|i| (batch(0, i * 2, 2), i64::from(i) * 10)).collect();
    let producers = table(&batches);
    let timestamp = Timestamp::new(1_000);
    for i in 1..6 {
        let base_offset = Offset::new(i64::from(i) * 10);
        assert_eq!(producers.check(&batch(0, i * 2, 2)), Ok(SequenceCheck::Duplicate { base_offset, timestamp }));
    }
    assert_eq!(producers.check(&batch(0, 0, 2)), Ok(SequenceCheck::OldDuplicate { before: Offset::new(10) }));
    assert_eq!(
        code(producers.check(&batch(0, 2, 1))),
        ErrorCode::OutOfOrderSequenceNumber,
        "a batch with a different record count is not a duplicate"
    );
}

#[test]
fn an_old_batch_is_a_duplicate_only_if_it_is_known_to_have_been_appended() {
    // With the last `start` value, the sequences wrap around. Batch 4 is never applied, which leaves a gap of two
    // sequences.
    for start in [0, 100, i32::MAX - 9] {
        let sequence = |batch: i32| Sequence::new(start).advance_wrapping(batch * 2).get();
        let mut producers = ProducerTable::default();
        for at in (1..20).filter(|at| *at != 4) {
            producers.apply(&batch(0, sequence(at), 2), Offset::new(i64::from(at) * 10));
        }
        let is_old = |producers: &ProducerTable, at| {
            matches!(producers.check(&batch(0, sequence(at), 2)), Ok(SequenceCheck::OldDuplicate { .. }))
        };
        assert_eq!((0..25).filter(|at| is_old(&producers, *at)).collect::<Vec<_>>(), (5..15).collect::<Vec<_>>());
        assert_eq!(producers.get(ID).unwrap().sequences_before_last_batch(), 28, "batches 5 to 18");
        assert_eq!(
            code(producers.check(&batch(0, sequence(14), 3))),
            ErrorCode::OutOfOrderSequenceNumber,
            "overlaps a retained batch"
        );
        producers.apply(&batch(1, 0, 2), Offset::new(200));
        assert_eq!(producers.get(ID).unwrap().earlier_sequences, 0, "sequences restart in each epoch");
    }
}

#[test]
fn new_epoch_starts_at_sequence_zero_and_fences_old_epoch() {
    let mut producers = table(&[(batch(3, 0, 5), 0)]);
    assert_eq!(code(producers.check(&batch(4, 5, 1))), ErrorCode::OutOfOrderSequenceNumber);
    assert_eq!(producers.check(&batch(4, 0, 5)), Ok(SequenceCheck::New), "not a duplicate of the old epoch's batch");
    producers.apply(&batch(4, 0, 5), Offset::new(5));
    assert_eq!(code(producers.check(&batch(3, 5, 1))), ErrorCode::InvalidProducerEpoch);
    assert_eq!(code(producers.check(&batch(3, 0, 5))), ErrorCode::InvalidProducerEpoch);
}

#[test]
fn unknown_producer_may_start_at_any_sequence() {
    let producers = ProducerTable::default();
    assert_eq!(producers.check(&batch(9, 1_234, 1)), Ok(SequenceCheck::New));
}

#[test]
fn sequences_wrap_to_zero() {
    let mut producers = ProducerTable::default();
    let wrapping = batch(0, i32::MAX - 1, 4);
    producers.apply(&wrapping, Offset::new(0));
    assert_eq!(producers.get(ID).map(ProducerState::next_sequence), Some(Sequence::new(2)));
    assert!(matches!(producers.check(&wrapping), Ok(SequenceCheck::Duplicate { .. })));
    assert_eq!(producers.check(&batch(0, 2, 1)), Ok(SequenceCheck::New));
}

#[test]
fn only_producers_without_a_transaction_expire() {
    let mut producers = table(&[(batch(0, 0, 1), 0)]);
    let expire = |producers: &mut ProducerTable, now| {
        assert_eq!(producers.expire(None, 10, Timestamp::new(now), ProducerExpiration::after(100)), Some(ID));
        producers.len()
    };
    assert_eq!(expire(&mut producers, 1_099), 1);
    assert_eq!(expire(&mut producers, 1_100), 0);
    assert_eq!(expire(&mut table(&[(transactional(0, 0, 1), 0)]), 99_999), 1);
}

#[test]
fn only_producers_whose_transaction_has_ended_expire_early() {
    let expiration = ProducerExpiration { idle_ms: i64::MAX, finished_ms: Some(100) };
    let survives = |mut producers: ProducerTable, age_ms| {
        let now = Timestamp::new(producers.get(ID).unwrap().last_timestamp.get() + age_ms);
        producers.expire(None, 10, now, expiration);
        !producers.is_empty()
    };
    assert!(survives(table(&[(batch(0, 0, 1), 0)]), 99_999));

    let mut producers = table(&[(transactional(0, 0, 1), 0)]);
    producers.apply_marker(&marker(0, 3), Offset::new(1));
    assert_eq!([99, 100].map(|age_ms| survives(producers.clone(), age_ms)), [true, false]);

    producers.apply(&transactional(0, 1, 1), Offset::new(2));
    assert!(survives(producers, 99_999));
}

#[test]
fn a_transaction_is_open_from_its_first_batch_to_its_marker() {
    let mut producers = table(&[(transactional(0, 0, 2), 5), (transactional(0, 2, 2), 7)]);
    assert_eq!(producers.first_open_transaction(), Some((Offset::new(5), ID)));
    assert_eq!(code(producers.check(&batch(0, 4, 1))), ErrorCode::InvalidTxnState);
    assert_eq!(producers.check_marker(&marker(0, 3)), Ok(()));
    assert_eq!(producers.apply_marker(&marker(0, 3), Offset::new(9)), Some(Offset::new(5)));
    assert_eq!(producers.first_open_transaction(), None);
    assert_eq!(
        producers.check(&transactional(0, 4, 1)),
        Ok(SequenceCheck::New),
        "the same epoch continues its sequence"
    );
    assert_eq!(
        producers.apply_marker(&marker(0, 3), Offset::new(10)),
        None,
        "a marker without a transaction ends nothing"
    );
    assert_eq!(producers.first_unstable_offset(Offset::new(10)), None);
}

#[test]
fn a_transaction_is_unstable_until_the_high_watermark_passes_its_marker() {
    let with_producer = |id: i64, batch: BatchSummary| {
        let producer = batch.producer.map(|producer| ProducerBatch { id: ProducerId::new(id), ..producer });
        BatchSummary { producer, ..batch }
    };
    let end = |producers: &mut ProducerTable, id: i64, offset: i64| {
        producers.apply_marker(&EndTxn { producer_id: ProducerId::new(id), ..marker(0, 3) }, Offset::new(offset));
    };
    let mut producers = ProducerTable::default();
    // Producer 1 begins first and ends last. Producer 3 stays open.
    for (id, offset) in [(1, 0), (2, 1), (3, 2)] {
        producers.apply(&with_producer(id, transactional(0, 0, 1)), Offset::new(offset));
    }
    end(&mut producers, 2, 3);
    end(&mut producers, 1, 4);
    let unstable = |producers: &ProducerTable| {
        [2, 3, 4, 5].map(|at| producers.first_unstable_offset(Offset::new(at)).map(Offset::get))
    };
    assert_eq!(
        unstable(&producers),
        [Some(0), Some(0), Some(0), Some(2)],
        "a marker at the high watermark is not below it"
    );
    producers.prune_completed_transactions(Offset::new(4));
    assert_eq!(unstable(&producers)[2..], [Some(0), Some(2)]);
    producers.prune_completed_transactions(Offset::new(5));
    assert_eq!(unstable(&producers), [Some(2); 4], "replicated transactions are pruned");
    end(&mut producers, 3, 5);
    assert_eq!(producers.first_unstable_offset(Offset::new(5)), Some(Offset::new(2)));
    assert_eq!(producers.first_unstable_offset(Offset::new(6)), None);
}

#[test]
fn undo_restores_previous_producer_state() {
    let mut producers = table(&[(transactional(0, 0, 2), 5)]);
    let before = producers.clone();
    let other = ProducerId::new(8);
    let known = [(ID, producers.get(ID).cloned()), (other, None)];
    producers.apply_marker(&marker(1, 3), Offset::new(7));
    producers.apply(&transactional(1, 0, 1), Offset::new(8));
    let producer = ProducerBatch { id: other, epoch: ProducerEpoch::new(0), base_sequence: None };
    producers.apply(&BatchSummary { producer: Some(producer), ..transactional(0, 0, 1) }, Offset::new(9));
    producers.undo(Offset::new(7), known);
    assert_eq!(producers, before);
}

#[test]
fn marker_with_new_epoch_clears_retained_batches() {
    let mut producers = table(&[(transactional(0, 0, 2), 5)]);
    producers.apply_marker(&marker(1, 3), Offset::new(7));
    assert_eq!(code(producers.check(&transactional(0, 2, 1))), ErrorCode::InvalidProducerEpoch);
    assert_eq!(producers.check(&transactional(1, 0, 1)), Ok(SequenceCheck::New));
    assert_eq!(code(producers.check(&transactional(1, 2, 1))), ErrorCode::OutOfOrderSequenceNumber);
    assert_eq!(producers.check_marker(&marker(0, 3)).unwrap_err().code(), ErrorCode::InvalidProducerEpoch);
    assert_eq!(producers.check_marker(&marker(1, 2)).unwrap_err().code(), ErrorCode::TransactionCoordinatorFenced);
}

#[test]
fn a_snapshot_restores_the_table() {
    let producers = table(&[(transactional(0, 0, 2), 5)]);
    let mut restored = ProducerTable::default();
    for (id, state) in producers.iter() {
        restored.insert(id, state.clone());
    }
    assert_eq!(restored, producers);
    assert_eq!(restored.first_open_transaction(), Some((Offset::new(5), ID)));
}

proptest! {
    /// An immediate retry of an accepted batch is always a duplicate with the same offset. A batch with the next
    /// sequence is always accepted.
    #[test]
    fn a_repeated_batch_is_a_duplicate(steps in proptest::collection::vec((0i16..3, 0i32..40, 1u32..6), 1..60)) {
        let mut producers = ProducerTable::default();
        let mut end = 0;
        for (epoch, sequence, count) in steps {
            let sent = batch(epoch, sequence, count);
            if producers.check(&sent) == Ok(SequenceCheck::New) {
                producers.apply(&sent, Offset::new(end));
                let duplicate = SequenceCheck::Duplicate { base_offset: Offset::new(end), timestamp: sent.max_timestamp };
                prop_assert_eq!(producers.check(&sent), Ok(duplicate));
                end += i64::from(count);
            }
            if let Some(state) = producers.get(ID) {
                prop_assert!(state.batches.len() <= NUM_BATCHES_TO_RETAIN);
                let next = batch(state.epoch.get(), state.next_sequence().get(), 1);
                prop_assert_eq!(producers.check(&next), Ok(SequenceCheck::New));
            }
        }
    }
}

#[test]
fn a_foreign_producer_is_remembered_only_while_its_transaction_is_open() {
    let id = ottla_protocol::records::foreign_producer(ID);
    let copied =
        |batch: BatchSummary| BatchSummary { producer: batch.producer.map(|it| ProducerBatch { id, ..it }), ..batch };
    let end = EndTxn { producer_id: id, ..marker(0, 0) };

    let mut table = table(&[(copied(batch(0, 0, 1)), 0)]);
    table.apply_marker(&end, Offset::new(1));
    table.insert(id, ProducerState::new(ProducerEpoch::new(0)));
    assert!(table.is_empty());

    table.apply(&copied(transactional(0, 1, 1)), Offset::new(2));
    assert_eq!(table.first_open_transaction(), Some((Offset::new(2), id)));

    assert_eq!(table.apply_marker(&end, Offset::new(3)), Some(Offset::new(2)));
    assert!(table.is_empty());
    assert_eq!(table.first_unstable_offset(Offset::new(3)), Some(Offset::new(2)));
}
