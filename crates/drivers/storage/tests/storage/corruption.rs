//! Files that were corrupted while the node was down. Every read must return valid data or an error, and no reader may
//! get stuck.

use std::io::IoSlice;

use ottla_protocol::ids::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::records::{BatchBuilder, BatchError, BatchView, ProducerBatch, batches};
use ottla_storage::{FileMode, LogManager, MemDisk};
use ottla_storage_api::log::{CleanupPolicy, LogConfig, LogRead, LogState, StorageErrorKind, Verification};

use crate::support::*;

on_both_disks!(
    trailing_garbage_in_a_segment_is_not_served,
    missing_leader_epoch_checkpoint_is_rebuilt,
    emptied_log_keeps_the_epoch_of_its_last_record,
    log_emptied_inside_a_segment_keeps_its_start_offset,
    corrupt_offset_index_skips_no_batches,
    wrong_base_offset_below_the_recovery_point_is_an_error,
    read_skips_gaps_in_a_log_that_was_compacted,
);

/// Writes several segments and shuts down cleanly. Returns the segment file names.
fn stopped(harness: &Harness) -> Vec<String> {
    let node = harness.start();
    open(&node, config());
    fill(&node, 0, 30);
    append(&node, vec![batch_of(60, 3, &[600, 610], BatchBuilder::new())]).unwrap();
    node.stop(1).unwrap();
    harness.names("d0/t-0").into_iter().filter(|name| name.ends_with(".log")).collect()
}

fn overwrite(harness: &Harness, name: &str, position: Option<u64>, bytes: &[u8]) {
    let file = harness.disk.open(&harness.root.join("d0/t-0").join(name), FileMode::Write).unwrap();
    let position = position.unwrap_or_else(|| file.len().unwrap());
    file.write_at(position, &[IoSlice::new(bytes)]).unwrap();
}

fn every_batch() -> Vec<i64> {
    (0..=60).step_by(2).collect()
}

fn trailing_garbage_in_a_segment_is_not_served(harness: &Harness) {
    let files = stopped(harness);
    for name in &files {
        overwrite(harness, name, None, &[7; 40]);
    }
    for _ in 0..2 {
        let node = harness.start();
        assert_eq!(open(&node, config()).log_end_offset, at(62));
        assert_eq!(all(&node, 0), every_batch());
    }
}

fn missing_leader_epoch_checkpoint_is_rebuilt(harness: &Harness) {
    stopped(harness);
    harness.disk.remove_file(&harness.root.join("d0/t-0/leader-epoch-checkpoint")).unwrap();
    for _ in 0..2 {
        let node = harness.start();
        let epochs = open(&node, config()).derived.epochs();
        let epochs: Vec<_> = epochs.entries().iter().map(|(epoch, start)| (epoch.get(), start.get())).collect();
        assert_eq!(epochs, [(0, 0), (3, 60)]);
    }
}

fn emptied_log_keeps_the_epoch_of_its_last_record(harness: &Harness) {
    stopped(harness);
    for (is_clean, has_checkpoint) in [(true, true), (false, true), (true, false), (true, true)] {
        let node = harness.start();
        let derived = open(&node, LogConfig { retention_bytes: Some(0), ..config() }).derived;
        node.update_high_watermark(LOG, at(62));
        node.apply_retention(LOG, Timestamp::new(1000)).unwrap();
        assert_eq!(derived.epochs().entries(), [(LeaderEpoch::new(3), at(61))]);
        assert!(!derived.has_damage());
        if is_clean {
            node.stop(1).unwrap();
        }
        if !has_checkpoint {
            harness.disk.remove_file(&harness.root.join("d0/log-start-offset-checkpoint")).unwrap();
        }
    }
}

fn log_emptied_inside_a_segment_keeps_its_start_offset(harness: &Harness) {
    stopped(harness);
    for round in 0..3 {
        let node = harness.start();
        assert_eq!(open(&node, config()).log_start_offset, at(if round == 0 { 0 } else { 62 }));
        node.advance_log_start(LOG, at(62)).unwrap();
        node.stop(1).unwrap();
    }
}

fn corrupt_offset_index_skips_no_batches(harness: &Harness) {
    let files = stopped(harness);
    for name in &files {
        let index = name.replace(".log", ".index");
        let len = harness.disk.file_len(&harness.root.join("d0/t-0").join(&index)).unwrap();
        for entry in 0..len / 8 {
            // Make the index entry point far beyond the end of the segment.
            overwrite(harness, &index, Some(entry * 8 + 4), &0x7fff_fff0_u32.to_be_bytes());
        }
    }
    let node = harness.start();
    assert_eq!(open(&node, config()).log_end_offset, at(62));
    assert_eq!(all(&node, 0), every_batch());
}

fn wrong_base_offset_below_the_recovery_point_is_an_error(harness: &Harness) {
    let files = stopped(harness);
    // Overwrite the first batch's base offset, which the CRC does not cover.
    overwrite(harness, &files[1], Some(0), &40_i64.to_be_bytes());
    let first: i64 = files[1][..20].parse().unwrap();
    for _ in 0..2 {
        let node = harness.start();
        assert_eq!(open(&node, LogConfig { retention_ms: None, ..config() }).log_end_offset, at(62));
        assert_eq!(read_error(&node, first), StorageErrorKind::Corrupt);
        assert_eq!(read(&node, first - 2, 62, 1).0, [first - 2]);
        assert!(node.run_housekeeping(Timestamp::new(0)).is_empty());
    }
}

fn read_skips_gaps_in_a_log_that_was_compacted(harness: &Harness) {
    let compacted = LogConfig { cleanup_policy: CleanupPolicy { compact: true, delete: false }, ..config() };
    let node = harness.start();
    open(&node, compacted);
    append(&node, vec![batch(0, &[1, 2])]).unwrap();
    append(&node, vec![batch(10, &[3, 4])]).unwrap();
    for from in 2..10 {
        assert_eq!(read(&node, from, 12, 1000), (vec![10], 12));
        assert_eq!(read(&node, from, 10, 1000), (vec![from], 10), "a batch without records");
        assert_eq!(headers(&node.load_records(LOG, at(from), 1).unwrap())[0].base_offset, at(10));
    }
    assert_eq!(read(&node, 0, 12, 1000), (vec![0, 10], 12));
    // The gap is still no damage after compaction has been turned off.
    node.configure(LOG, config().into());
    assert_eq!(read(&node, 2, 12, 1000), (vec![10], 12));
}

fn read_error(node: &LogManager, from: i64) -> StorageErrorKind {
    let read = LogRead {
        log: LOG,
        from: at(from),
        upper: at(62),
        max_bytes: 1,
        at_least_one: true,
        with_aborted: false,
        verification: Verification::Required,
    };
    node.read(&read).unwrap_err().kind
}

/// Returns two disks that hold the same small multi-segment log. The first was shut down cleanly. The second crashed
/// while the log was only partially flushed.
fn crashed_and_stopped_disks() -> [MemDisk; 2] {
    let disk = MemDisk::new(1);
    let harness = Harness::on(&disk);
    let node = harness.start();
    open(&node, config());
    for n in 0..15 {
        // Every third batch comes from an idempotent producer.
        let producer = (n % 3 == 0).then(|| ProducerBatch {
            id: ProducerId::new(i64::from(n)),
            epoch: ProducerEpoch::new(0),
            base_sequence: Some(Sequence::new(0)),
        });
        let base = 2 * i64::from(n);
        let time = i64::from(n);
        let builder = BatchBuilder::new().producer(producer);
        append(&node, vec![batch_of(base, i32::from(n > 4), &[time, time], builder)]).unwrap();
        if n == 8 {
            node.flush(LOG, at(18)).unwrap();
            node.run_housekeeping(Timestamp::new(0));
        }
    }
    let crashed = disk.copy();
    node.stop(1).unwrap();
    [disk.copy(), crashed]
}

const PARTITION: &str = "d0/t-0";

fn content(harness: &Harness, name: &str) -> Vec<u8> {
    let file = harness.disk.open(&harness.root.join(PARTITION).join(name), FileMode::Read).unwrap();
    let mut content = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
    file.read_exact_at(0, &mut content).unwrap();
    content
}

fn put(harness: &Harness, name: &str, content: &[u8]) {
    let file = harness.disk.open(&harness.root.join(PARTITION).join(name), FileMode::CreateEmpty).unwrap();
    file.write_at(0, &[IoSlice::new(content)]).unwrap();
}

fn segments(harness: &Harness) -> Vec<String> {
    harness.names(PARTITION).into_iter().filter(|name| name.ends_with(".log")).collect()
}

/// Modifies the `n`th batch of a segment, and recomputes its CRC if `fix_crc` is set.
fn change_batch(harness: &Harness, name: &str, n: usize, fix_crc: bool, change: impl Fn(&mut [u8])) {
    let mut content = content(harness, name);
    let ends: Vec<usize> = batches(&content)
        .scan(0, |end, batch| {
            *end += batch.unwrap().bytes().len();
            Some(*end)
        })
        .collect();
    let batch = &mut content[n.checked_sub(1).map_or(0, |before| ends[before])..ends[n]];
    change(batch);
    if fix_crc && let Err(BatchError::Checksum { computed, .. }) = BatchView::parse(batch).unwrap().check_crc() {
        batch[17..21].copy_from_slice(&computed.to_be_bytes());
    }
    put(harness, name, &content);
}

/// Opens the log in two successive startups without writing in between, and asserts that both recoveries agree. Then
/// checks that a read at every offset makes progress or fails. Returns the state after the first recovery.
fn open_twice(harness: &Harness, context: &str) -> LogState {
    open_twice_with(harness, &config(), context)
}

fn open_twice_with(harness: &Harness, config: &LogConfig, context: &str) -> LogState {
    let first = open(&harness.start(), config.clone());
    let node = harness.start();
    let second = open(&node, config.clone());
    let same = |state: &LogState| {
        (state.log_start_offset, state.log_end_offset, state.derived.epochs(), state.derived.producers())
    };
    assert_eq!(same(&second), same(&first), "{context}");
    assert_reads_progress(&node, &second, context);
    append(&node, vec![batch_of(second.log_end_offset.get(), 9, &[1], BatchBuilder::new())]).unwrap();
    node.stop(1).unwrap();
    drop(node);
    let third = open(&harness.start(), config.clone());
    assert_eq!((third.log_end_offset, third.truncated_bytes), (second.log_end_offset.next(), 0), "{context}");
    first
}

fn assert_reads_progress(node: &LogManager, state: &LogState, context: &str) {
    let upper = state.log_end_offset;
    for from in (state.log_start_offset.get()..upper.get()).take(100).map(Offset::new) {
        for max_bytes in [1, 400, 1 << 20] {
            let read = LogRead {
                log: LOG,
                from,
                upper,
                max_bytes,
                at_least_one: true,
                with_aborted: false,
                verification: Verification::Required,
            };
            match node.read(&read) {
                Ok(slice) => {
                    let progresses =
                        slice.records.size_bytes() > 0 && slice.next_offset > from && slice.next_offset <= upper;
                    assert!(progresses, "{context}: read at {from} (end {upper}) returned {slice:?}");
                }
                Err(error) => assert_eq!(error.kind, StorageErrorKind::Corrupt, "{context}: {error}"),
            }
        }
        match node.load_records(LOG, from, 400) {
            Ok(bytes) => assert!(!bytes.is_empty(), "{context}: read at {from} (end {upper}) returned no data"),
            Err(error) => assert_eq!(error.kind, StorageErrorKind::Corrupt, "{context}: {error}"),
        }
    }
}

#[test]
fn read_progresses_or_fails_for_any_corrupt_header_byte() {
    const HEADER_BYTES: usize = 61;
    let files = segments(&Harness::on(&crashed_and_stopped_disks()[0]));
    assert_eq!(files.len(), 3);
    let places = [(0, 0), (0, 2), (0, 5), (1, 0), (1, 3), (1, 5), (2, 0), (2, 2)];
    for (end, disk) in crashed_and_stopped_disks().iter().enumerate() {
        for lost in [None, Some("leader-epoch-checkpoint"), Some("00000000000000000012.index")] {
            for (file, n) in places {
                for byte in 0..HEADER_BYTES {
                    for value in [0, 1, 0xff] {
                        let harness = Harness::on(&disk.copy());
                        change_batch(&harness, &files[file], n, false, |batch| batch[byte] ^= value);
                        if value == 0 {
                            change_batch(&harness, &files[file], n, false, |batch| batch[byte] = 0);
                        }
                        if let Some(lost) = lost {
                            let _ = harness.disk.remove_file(&harness.root.join(PARTITION).join(lost));
                        }
                        let context =
                            format!("end {end}, without {lost:?}, byte {byte} of batch {n} in {file}, {value}");
                        open_twice(&harness, &context);
                    }
                }
            }
        }
    }
}

/// Segments can lose their last batches in a power loss if the disk falsely reports fsyncs as successful.
#[test]
fn read_progresses_over_truncated_segments_of_a_compacted_log() {
    let compacted = LogConfig { cleanup_policy: CleanupPolicy { compact: true, delete: false }, ..config() };
    for (end, disk) in crashed_and_stopped_disks().iter().enumerate() {
        for file in 0..3 {
            for kept in 0..6 {
                for is_last_empty in [false, true] {
                    let harness = Harness::on(&disk.copy());
                    let names = segments(&harness);
                    let original = content(&harness, &names[file]);
                    let remaining: Vec<&[u8]> =
                        batches(&original).take(kept).map(|batch| batch.unwrap().bytes()).collect();
                    put(&harness, &names[file], &remaining.concat());
                    if is_last_empty {
                        put(&harness, &names[2], &[]);
                    }
                    let context =
                        format!("end {end}, {kept} batches in segment {file}, the last one empty: {is_last_empty}");
                    open_twice_with(&harness, &compacted, &context);
                }
            }
        }
    }
}

#[test]
fn recovery_is_idempotent_with_missing_segments() {
    // The fields are a description, the segment index, the batch index, the byte position and the new value.
    type Corruption = (&'static str, usize, usize, usize, u8);
    const CORRUPTIONS: [Corruption; 5] = [
        ("none", 0, 0, 0, 0),
        ("the first batch has an invalid magic byte", 0, 0, 16, 9),
        ("a batch has the base offset of the next segment", 0, 5, 7, 12),
        ("a batch extends into the next segment", 0, 3, 26, 9),
        ("the first batch of the second segment has an invalid magic byte", 1, 0, 16, 9),
    ];
    let compacted = LogConfig { cleanup_policy: CleanupPolicy { compact: true, delete: false }, ..config() };
    for (end, disk) in crashed_and_stopped_disks().iter().enumerate() {
        for (corruption, file, n, byte, value) in CORRUPTIONS {
            for lost in 0..4 {
                for (start, loses_epochs) in [(0, false), (0, true), (12, false), (12, true), (13, true), (23, true)] {
                    for config in [&config(), &compacted] {
                        let harness = Harness::on(&disk.copy());
                        let names = segments(&harness);
                        change_batch(&harness, &names[file], n, false, |batch| {
                            // Also corrupt the payload, so that the batch is rejected if recovery checks its CRC.
                            batch[byte] = value;
                            batch[70] ^= value;
                        });
                        if start > 0 {
                            set_start(&harness, start);
                        }
                        let epochs = loses_epochs.then(|| "leader-epoch-checkpoint".to_owned());
                        let removed = names.iter().skip(1).enumerate().filter(|(at, _)| lost >> at & 1 == 1);
                        for name in removed.map(|(_, name)| name.clone()).chain(epochs) {
                            harness.disk.remove_file(&harness.root.join(PARTITION).join(name)).unwrap();
                        }
                        let policy = config.cleanup_policy;
                        let context = format!(
                            "end {end}, {corruption}, lost {lost:b}, start {start}, {loses_epochs}, {policy:?}"
                        );
                        open_twice_with(&harness, config, &context);
                    }
                }
            }
        }
    }
}

#[test]
fn corrupt_last_index_entry_does_not_move_the_log_end_offset() {
    for disk in crashed_and_stopped_disks() {
        for byte in 0..8 {
            for corrupted in 0..3 {
                let harness = Harness::on(&disk.copy());
                let last = segments(&harness).pop().unwrap();
                let index = last.replace(".log", ".index");
                if harness.disk.file_len(&harness.root.join(PARTITION).join(&index)).is_ok_and(|len| len >= 8) {
                    let mut entries = content(&harness, &index);
                    let at = entries.len() - 8 + byte;
                    entries[at] ^= 0x31;
                    put(&harness, &index, &entries);
                }
                change_batch(&harness, &last, corrupted, false, |batch| batch[16] = 9);
                open_twice(&harness, &format!("byte {byte} of the last entry, batch {corrupted} corrupt"));
            }
        }
    }
}

#[test]
fn batch_with_valid_crc_and_wrong_offsets_is_not_trusted() {
    for disk in crashed_and_stopped_disks() {
        for (byte, value) in [(0, 1), (3, 1), (7, 21), (23, 0x30), (26, 9)] {
            for n in 0..2 {
                for without in ["", ".index", ".timeindex", ".snapshot", "leader-epoch-checkpoint"] {
                    let harness = Harness::on(&disk.copy());
                    let last = segments(&harness).pop().unwrap();
                    change_batch(&harness, &last, n, true, |batch| batch[byte] = value);
                    let names = harness.names(PARTITION).into_iter();
                    for name in names.filter(|name| !without.is_empty() && name.ends_with(without)) {
                        harness.disk.remove_file(&harness.root.join(PARTITION).join(name)).unwrap();
                    }
                    open_twice(&harness, &format!("byte {byte} of batch {n} is {value}, without {without:?}"));
                }
            }
        }
    }
}

#[test]
fn producer_state_is_stable_across_restarts_after_corruption() {
    for disk in crashed_and_stopped_disks() {
        for (file, batches) in [(0, 6), (1, 6), (2, 3)] {
            for n in 0..batches {
                let harness = Harness::on(&disk.copy());
                let names = segments(&harness);
                // Remove all but the oldest snapshot, so that producer state is rebuilt from the batches.
                for name in harness.names(PARTITION).iter().filter(|name| name.ends_with(".snapshot")).skip(1) {
                    harness.disk.remove_file(&harness.root.join(PARTITION).join(name)).unwrap();
                }
                change_batch(&harness, &names[file], n, false, |batch| batch[16] = 9);
                open_twice(&harness, &format!("batch {n} of segment {file} corrupt"));
            }
        }
    }
}

#[test]
fn log_ending_below_its_start_offset_after_a_crash_keeps_no_epochs() {
    let [_, crashed] = crashed_and_stopped_disks();
    let harness = Harness::on(&crashed);
    set_start(&harness, 40);
    let state = open_twice(&harness, "reset log");
    assert_eq!((state.log_start_offset, state.log_end_offset), (at(40), at(40)));
    assert!(state.derived.epochs().entries().is_empty() && state.derived.producers().is_empty(), "{state:?}");
}

/// Changes the log start offset as Apache Kafka would, without bounds.
fn set_start(harness: &Harness, start: i64) {
    harness.disk.remove_file(&harness.root.join(PARTITION).join("ottla.bounds")).unwrap();
    let starts =
        harness.disk.open(&harness.root.join("d0/log-start-offset-checkpoint"), FileMode::CreateEmpty).unwrap();
    starts.write_at(0, &[IoSlice::new(format!("0\n1\nt 0 {start}\n").as_bytes())]).unwrap();
}
