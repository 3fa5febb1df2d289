//! Rebuilds producer state from an Apache Kafka log and compares it with Kafka's snapshots of that log.
#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;
use std::path::{Path, PathBuf};

use ottla_protocol::ids::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::records::{BatchView, ControlType, EndTxn, batches, end_txn_coordinator_epoch};
use ottla_storage_api::log::{AppendedBatch, EpochCache, ProducerState, ProducerTable};

fn log_path() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../drivers/storage/testdata/kafka-log/log-0")
}

fn apply(table: &mut ProducerTable, view: &BatchView<'_>) {
    let summary = view.to_summary().unwrap();
    if !summary.is_control {
        table.apply(&summary, view.header().base_offset);
        return;
    }
    let record = view.records().unwrap().next().unwrap().unwrap();
    let producer = summary.producer.unwrap();
    let marker = EndTxn {
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        coordinator_epoch: end_txn_coordinator_epoch(record.value.unwrap()).unwrap(),
        timestamp: record.timestamp,
    };
    table.check_marker(&marker).unwrap();
    table.apply_marker(&marker, view.header().base_offset).unwrap();
}

/// Reads one of Kafka's producer snapshots. The format is `version i16 | crc u32 | count i32`, followed by 46 bytes per
/// producer. Only each producer's last batch is stored.
fn read_kafka_snapshot(offset: i64) -> ProducerTable {
    fn take<const N: usize>(bytes: &mut &[u8]) -> [u8; N] {
        let (field, rest) = bytes.split_first_chunk().unwrap();
        *bytes = rest;
        *field
    }
    let bytes = fs::read(log_path().join(format!("{offset:020}.snapshot"))).unwrap();
    let mut rest = &bytes[6..];
    let mut table = ProducerTable::default();
    for _ in 0..i32::from_be_bytes(take(&mut rest)) {
        let id = ProducerId::new(i64::from_be_bytes(take(&mut rest)));
        let epoch = ProducerEpoch::new(i16::from_be_bytes(take(&mut rest)));
        let last_sequence = Sequence::from_wire(i32::from_be_bytes(take(&mut rest)));
        let last_offset = Offset::new(i64::from_be_bytes(take(&mut rest)));
        let offset_delta = i32::from_be_bytes(take(&mut rest)).try_into().unwrap();
        let timestamp = Timestamp::new(i64::from_be_bytes(take(&mut rest)));
        let coordinator_epoch = i32::from_be_bytes(take(&mut rest));
        let current_txn_first_offset = Offset::from_wire(i64::from_be_bytes(take(&mut rest)));
        let last =
            last_sequence.map(|last_sequence| AppendedBatch { last_sequence, last_offset, offset_delta, timestamp });
        let state = ProducerState {
            epoch,
            coordinator_epoch: (coordinator_epoch >= 0).then_some(coordinator_epoch),
            last_timestamp: timestamp,
            current_txn_first_offset,
            batches: last.into_iter().collect(),
            earlier_sequences: 0,
        };
        table.insert(id, state);
    }
    assert!(rest.is_empty());
    table
}

/// Reduces the table to what a snapshot stores: each producer's last batch. That batch takes the timestamp of the
/// producer's last write, which may be a transaction marker.
fn as_snapshot(table: &ProducerTable) -> ProducerTable {
    let mut kept = ProducerTable::default();
    for (id, state) in table.iter() {
        let mut state = state.clone();
        state.batches = state.batches.last().copied().into_iter().collect();
        state.earlier_sequences = 0;
        for batch in &mut state.batches {
            batch.timestamp = state.last_timestamp;
        }
        kept.insert(id, state);
    }
    kept
}

#[test]
fn replayed_producer_state_matches_kafka_snapshots() {
    let mut table = ProducerTable::default();
    let mut epochs = EpochCache::default();
    for (base, end) in [(0, 20), (20, 35), (35, 42)] {
        let segment = fs::read(log_path().join(format!("{base:020}.log"))).unwrap();
        for view in batches(&segment) {
            let view = view.unwrap();
            view.check_crc().unwrap();
            epochs.assign(view.header().leader_epoch.unwrap(), view.header().base_offset);
            apply(&mut table, &view);
        }
        assert_eq!(as_snapshot(&table), read_kafka_snapshot(end), "at offset {end}");
    }
    let epochs: Vec<_> = epochs.entries().iter().map(|(epoch, start)| format!("{epoch} {start}\n")).collect();
    let checkpoint = fs::read_to_string(log_path().join("leader-epoch-checkpoint")).unwrap();
    assert_eq!(checkpoint, format!("0\n{}\n{}", epochs.len(), epochs.concat()));
}

#[test]
fn producer_table_tracks_transactions_and_markers() {
    let path = "../protocol/testdata/records/librdkafka-transaction.batch";
    let bytes = fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap();
    let mut table = ProducerTable::default();
    let mut ended = Vec::new();
    for view in batches(&bytes) {
        let view = view.unwrap();
        view.check_crc().unwrap();
        let summary = view.to_summary().unwrap();
        let base_offset = view.header().base_offset;
        assert!(summary.is_transactional);
        if !summary.is_control {
            table.check(&summary).unwrap();
            table.apply(&summary, base_offset);
            assert_eq!(table.first_open_transaction().map(|(first, _)| first), Some(base_offset));
            continue;
        }
        let record = view.records().unwrap().next().unwrap().unwrap();
        let producer = summary.producer.unwrap();
        assert_eq!(producer.base_sequence, None);
        let marker = EndTxn {
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            coordinator_epoch: end_txn_coordinator_epoch(record.value.unwrap()).unwrap(),
            timestamp: record.timestamp,
        };
        table.check_marker(&marker).unwrap();
        let first = table.apply_marker(&marker, base_offset).unwrap();
        ended.push((first.get(), base_offset.get(), ControlType::from_key(record.key.unwrap()).unwrap()));
    }
    assert_eq!(ended, [(0, 2, ControlType::Commit), (3, 5, ControlType::Abort)]);
    assert_eq!(table.first_open_transaction(), None);
}
