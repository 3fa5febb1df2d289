//! Fuzzes log recovery with corrupted files.
//!
//! Input: one flag byte (bit 0: clean shutdown, bit 1: compacted log), followed by five-byte edits, each consisting of
//! file, kind, position (two bytes) and value. The edits are applied to a small, fixed log directory with several
//! segments, producer state, aborted transactions and two leader epochs. A fuzzer that had to generate the files from
//! scratch would never get past the first batch.

use std::collections::BTreeMap;
use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use ottla_protocol::ids::{
    LeaderEpoch, LogId, NodeId, Offset, PartitionId, ProducerEpoch, ProducerId, Sequence, Timestamp, Uuid,
};
use ottla_protocol::records::{
    BatchBuilder, BatchError, BatchView, EndTxn, NewRecord, ProducerBatch, Records, TransactionResult, batches,
    end_txn_batch,
};
use ottla_storage::{
    Disk, DiskFile, FileMode, FileSlice, JournalConfig, LogManager, LogManagerConfig, MemDisk, StartError,
};
use ottla_storage_api::log::{
    CleanupPolicy, LogConfig, LogOpen, LogRead, LogState, LogWrite, PendingBatch, StorageErrorKind, Verification,
};

pub(crate) const LOG: LogId = LogId { topic_id: Uuid::from_u128(77 << 70), partition: PartitionId::new(0) };
const LOG_DIR: &str = "/data/d0";
const PRODUCER: ProducerId = ProducerId::new(1);
/// Limits the edits per input, because long inputs slow the fuzzer down.
const MAX_EDITS: usize = 32;
/// Limits the number of reads. An intact log has fewer offsets than this, but corruption can make its offset range much
/// larger.
const MAX_READS: usize = 200;

/// The disk after a crash and after a clean shutdown.
struct Disks {
    crashed: MemDisk,
    stopped: MemDisk,
}

/// # Panics
/// If the recovered log violates an invariant.
pub fn run(input: &[u8]) {
    static DISKS: OnceLock<Disks> = OnceLock::new();
    let disks = DISKS.get_or_init(disks);
    let Some((end, edits)) = input.split_first() else { return };
    let disk = if end & 1 == 0 { disks.crashed.copy() } else { disks.stopped.copy() };
    let paths = files(&disk);
    let is_compacted = end & 2 != 0;
    let mut gaps = is_compacted;
    for edit in edits.as_chunks::<5>().0.iter().take(MAX_EDITS) {
        let path = &paths[usize::from(edit[0]) % paths.len()];
        apply(&disk, path, *edit);
        // Without its bounds or their sentinel, any log may have been compacted.
        gaps |= path.extension().is_some_and(|extension| extension == "bounds" || extension == "deleted");
    }
    let is_intact = is_intact(&disk);
    let (node, first) = recover_and_read(&disk, is_compacted, gaps);
    drop(node);
    let (node, second) = recover_and_read(&disk, is_compacted, gaps);
    second.assert_same_state(&first, is_intact && first.state.derived.damage().ranges.is_empty());
    // The log must accept appends, and a clean shutdown must not change it.
    let epoch = second.state.derived.epochs().latest().unwrap_or(LeaderEpoch::new(0));
    let base_offset = second.state.log_end_offset;
    let batch = PendingBatch { base_offset, leader_epoch: epoch, ..batch(1) };
    let write = LogWrite::new(LOG, vec![batch], Timestamp::new(1_000_000));
    node.append(&write).expect("a recovered log accepts appends");
    node.stop(1).expect("the disk has no faults");
    drop(node);
    let (_, third) = recover_and_read(&disk, is_compacted, gaps);
    assert_eq!(third.state.log_end_offset.get(), base_offset.get() + 2, "the appended batch survives");
    assert_eq!(third.state.truncated_bytes, 0, "{:?}", third.state);
    third.assert_same_reads(&second);
}

/// The base offset, end offset and CRC of a served batch.
type Served = (Offset, Offset, u32);

/// The observed state of a log after one startup.
struct Observed {
    state: LogState,
    /// The result of a read at each offset. `None` means a read error or a batch with an invalid CRC.
    served: BTreeMap<Offset, Option<Served>>,
}

impl Observed {
    /// Asserts that this startup agrees with an earlier one. Producer state is compared only if no batch is corrupt.
    /// With a corrupt batch, the producer state depends on which batches the indexes point to, and recovery may change
    /// the indexes.
    fn assert_same_state(&self, other: &Self, is_intact: bool) {
        let now = &self.state;
        let then = &other.state;
        assert_eq!(now.log_start_offset, then.log_start_offset, "log start offset: {now:?} {then:?}");
        assert_eq!(now.log_end_offset, then.log_end_offset, "log end offset: {now:?} {then:?}");
        let is_same = now.derived.producers() == then.derived.producers();
        assert!(!is_intact || is_same, "producer state: {now:?} {then:?}");
        assert_eq!(now.derived.epochs(), then.derived.epochs(), "leader epochs: {now:?} {then:?}");
        self.assert_same_reads(other);
    }

    /// Asserts that each offset returns the same result as in an earlier startup. Below the recovery point, either read
    /// may fail instead, because damage that is not located yet also hides the intact batches after it.
    fn assert_same_reads(&self, other: &Self) {
        for (offset, then) in &other.served {
            // Skip offsets that this startup did not read. Reads advance one batch at a time, except after an error,
            // when they advance by one offset.
            let Some(now) = self.served.get(offset).copied() else { continue };
            let was_hidden = then.is_none() && *offset < other.state.recovery_point;
            assert!(
                now.is_none() || was_hidden || now == *then,
                "{offset} was {then:?} and is {now:?} in {:?}",
                self.state
            );
            assert!(now == *then || *offset < self.state.recovery_point, "{offset} is lost in {:?}", self.state);
        }
    }
}

/// Opens the log and reads all of it.
fn recover_and_read(disk: &MemDisk, is_compacted: bool, gaps: bool) -> (LogManager, Observed) {
    let node = start(disk, JournalConfig::NONE).expect("the log directory belongs to this node");
    node.scan().expect("the disk has no faults");
    let state = node.open(&open_request(is_compacted)).expect("recovery succeeds for any file content");
    assert!(state.log_start_offset <= state.high_watermark, "{state:?}");
    assert!(state.high_watermark <= state.log_end_offset, "{state:?}");
    assert!(state.recovery_point <= state.log_end_offset, "{state:?}");
    let served = read_each(&node, &state, gaps);
    for max_bytes in [300, 1 << 20] {
        read_many(&node, &state, max_bytes, gaps);
    }
    (node, Observed { state, served })
}

/// Reads the whole log, one batch at a time.
fn read_each(node: &LogManager, state: &LogState, gaps: bool) -> BTreeMap<Offset, Option<Served>> {
    let mut found = BTreeMap::new();
    let mut offset = state.log_start_offset;
    let mut reads = 0;
    while offset < state.log_end_offset && reads < MAX_READS {
        reads += 1;
        let Some((bytes, next_offset)) = read(node, state, offset, 1) else {
            found.insert(offset, None);
            offset = offset.next();
            continue;
        };
        let mut batches = batches(&bytes);
        let Some(Ok(batch)) = batches.next() else { panic!("no batch at {offset} in {state:?}") };
        assert!(batches.next().is_none(), "the read returned more than one batch");
        let header = batch.header();
        let holds = (gaps || header.base_offset <= offset) && offset < header.next_offset();
        assert!(holds, "{header:?} at {offset} in {state:?}");
        assert_eq!(header.next_offset(), next_offset);
        assert!(next_offset <= state.log_end_offset, "{header:?} extends beyond {state:?}");
        let is_intact = batch.check_crc().is_ok();
        assert!(is_intact || offset < state.recovery_point, "{header:?} in {state:?}");
        // Skip empty batches. A read synthesizes an empty batch for a gap at the log end, and that batch disappears
        // once more batches are appended.
        if !gaps || header.record_count > 0 {
            found.insert(offset, is_intact.then_some((header.base_offset, next_offset, header.crc)));
        }
        // Advance by batch, because a corrupt batch may span millions of offsets.
        offset = next_offset;
    }
    found
}

/// Reads the whole log, many batches at a time.
fn read_many(node: &LogManager, state: &LogState, max_bytes: u32, gaps: bool) {
    let mut next = state.log_start_offset;
    let mut errors = 0;
    while next < state.log_end_offset && errors < MAX_READS {
        let Some((bytes, next_offset)) = read(node, state, next, max_bytes) else {
            next = next.next();
            errors = errors + 1;
            continue;
        };
        assert!(next_offset > next && next_offset <= state.log_end_offset, "{next} to {next_offset} in {state:?}");
        // Below the recovery point, a read validates only the first batch and the end of the range. The reader must
        // detect corruption in between.
        let mut at = next;
        for batch in batches(&bytes) {
            let is_next = match &batch {
                Ok(batch) => {
                    let header = batch.header();
                    let is_next = (gaps || header.base_offset <= at)
                        && at < header.next_offset()
                        && header.next_offset() <= next_offset
                        && batch.check_crc().is_ok();
                    at = header.next_offset();
                    is_next
                }
                Err(_) => false,
            };
            assert!(is_next || next < state.recovery_point, "{batch:?} at {at} in {state:?}");
            if !is_next {
                at = next_offset;
                break;
            }
        }
        let is_short = at < next_offset && (gaps || next < state.recovery_point);
        assert!(
            at == next_offset || is_short,
            "the range from {next} on ends at {at}, not {next_offset}, in {state:?}"
        );
        next = next_offset;
    }
}

/// Reads batches at `from`, and returns them with their reported end offset. Returns `None` on an error, which is
/// allowed only for corruption below the recovery point, and for damage that recovery has reported.
fn read(node: &LogManager, state: &LogState, from: Offset, max_bytes: u32) -> Option<(Bytes, Offset)> {
    let upper = state.log_end_offset;
    let read = LogRead {
        log: LOG,
        from,
        upper,
        max_bytes,
        at_least_one: true,
        with_aborted: false,
        verification: Verification::Required,
    };
    // The transaction index has no checksum, so this read is only checked for panics.
    let _ = node.read(&LogRead { with_aborted: true, ..read });
    let slice = match node.read(&read) {
        Ok(slice) => slice,
        Err(error) => {
            assert_eq!(error.kind, StorageErrorKind::Corrupt, "{error}");
            let is_known = state.derived.damage().ranges.iter().any(|range| range.offsets.contains(&from));
            assert!(from < state.recovery_point || is_known, "{error} in {state:?}");
            return None;
        }
    };
    let bytes = match slice.records {
        Records::Memory(bytes) => bytes,
        Records::External(held) => {
            let slice = held.as_any().downcast_ref::<FileSlice>().expect("storage returns file slices");
            slice.read_into_memory().expect("a returned slice is readable")
        }
    };
    Some((bytes, slice.next_offset))
}

fn apply(disk: &MemDisk, path: &Path, [_, kind, high, low, value]: [u8; 5]) {
    let Ok(file) = disk.open(path, FileMode::Write) else { return };
    let len = file.len().expect("the disk has no faults");
    let position = u64::from(u16::from_be_bytes([high, low])).checked_rem(len).unwrap_or(0);
    let done = match kind % 6 {
        0 => file.write_at(position, &[IoSlice::new(&[value])]),
        1 => file.set_len(position),
        2 => file.write_at(len, &[IoSlice::new(&[value; 7])]),
        3 => file.write_at(position, &[IoSlice::new(&vec![0; usize::from(value)])]),
        4 => disk.remove_file(path),
        _ => return corrupt_with_valid_crc(&*file, len, position, value),
    };
    done.expect("the disk has no faults");
}

/// Changes one byte of a segment and recomputes the batch's CRC, so that recovery must validate the header fields.
fn corrupt_with_valid_crc(file: &dyn DiskFile, len: u64, position: u64, value: u8) {
    let mut bytes = vec![0; usize::try_from(len).expect("the files are small")];
    file.read_exact_at(0, &mut bytes).expect("the disk has no faults");
    let position = usize::try_from(position).expect("the files are small");
    let mut begin = 0;
    let range = loop {
        let Some(Ok(view)) = batches(&bytes[begin..]).next() else { return };
        let end = begin + view.bytes().len();
        if position < end {
            break begin..end;
        }
        begin = end;
    };
    let batch = &mut bytes[range.clone()];
    batch[position - range.start] = value;
    if let Ok(view) = BatchView::parse(batch)
        && let Err(BatchError::Checksum { computed, .. }) = view.check_crc()
    {
        batch[17..21].copy_from_slice(&computed.to_be_bytes());
    }
    let at = u64::try_from(range.start).expect("the files are small");
    file.write_at(at, &[IoSlice::new(batch)]).expect("the disk has no faults");
}

/// Returns all files under the log directory, except `meta.properties` and `.lock`.
fn files(disk: &MemDisk) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut dirs = vec![PathBuf::from(LOG_DIR)];
    while let Some(dir) = dirs.pop() {
        for entry in disk.list(&dir).expect("the directory exists") {
            let path = dir.join(&entry.name);
            match entry.name.as_str() {
                _ if entry.is_dir => dirs.push(path),
                "meta.properties" | ".lock" => {}
                _ => found.push(path),
            }
        }
    }
    found.sort();
    found
}

/// Returns whether every segment consists only of valid batches in offset order.
fn is_intact(disk: &MemDisk) -> bool {
    files(disk).iter().filter(|path| path.extension().is_some_and(|extension| extension == "log")).all(|path| {
        let file = disk.open(path, FileMode::Read).expect("it was just listed");
        let mut bytes =
            vec![0; usize::try_from(file.len().expect("the disk has no faults")).expect("the files are small")];
        file.read_exact_at(0, &mut bytes).expect("the disk has no faults");
        let mut next = Offset::new(0);
        batches(&bytes).all(|batch| {
            batch.is_ok_and(|batch| {
                let is_next = batch.check_crc().is_ok() && batch.header().base_offset >= next;
                next = batch.header().next_offset();
                is_next
            })
        })
    })
}

pub(crate) fn start(disk: &MemDisk, journal: JournalConfig) -> Result<LogManager, StartError> {
    let setup = LogManagerConfig {
        log_dirs: vec![Path::new(LOG_DIR).to_owned()],
        metadata_log_dir: None,
        node_id: NodeId::new(1),
        cluster_id: None,
        journal,
        reserve_bytes: 0,
    };
    let mut last = 1000;
    let mut ids = || {
        last += 1;
        Uuid::from_u128(last << 70)
    };
    LogManager::start(Arc::new(disk.clone()), setup, &mut ids)
}

pub(crate) fn open_request(gaps: bool) -> LogOpen {
    let cleanup_policy = CleanupPolicy { compact: gaps, delete: !gaps };
    let config = LogConfig {
        segment_bytes: 600,
        index_interval_bytes: 150,
        cleanup_policy,
        // With this setting, appends go through the journal if it is enabled.
        flush_messages: Some(1),
        ..LogConfig::default()
    };
    LogOpen { log: LOG, topic: Arc::from("t"), config: Arc::new(config), log_dir: None, has_remote_leader: true }
}

fn disks() -> Disks {
    let disk = MemDisk::new(1);
    let node = start(&disk, JournalConfig::NONE).expect("the log directory is new");
    node.scan().expect("a new log directory can be scanned");
    node.open(&open_request(false)).expect("a new log can be opened");
    let mut end = Offset::new(0);
    for n in 0..12 {
        let batch = PendingBatch { base_offset: end, ..if n % 5 == 4 { marker(n) } else { batch(n) } };
        let write = LogWrite::new(LOG, vec![batch], Timestamp::new(1_000_000));
        end = node.append(&write).expect("the disk has no faults").log_end_offset;
        if n == 7 {
            node.flush(LOG, Offset::new(end.get() - 2)).expect("the disk has no faults");
            node.update_high_watermark(LOG, end);
            node.advance_log_start(LOG, Offset::new(3)).expect("the disk has no faults");
            node.run_housekeeping(Timestamp::new(1_000_000));
        }
    }
    let crashed = disk.copy();
    node.stop(1).expect("the disk has no faults");
    Disks { crashed, stopped: disk.copy() }
}

/// Builds batch number `n`, with two records. The batch is transactional if `n` is a multiple of 3.
pub(crate) fn batch(n: i64) -> PendingBatch {
    let stamp = |n: i64| ProducerBatch {
        id: PRODUCER,
        epoch: ProducerEpoch::new(0),
        base_sequence: Some(Sequence::new(i32::try_from(n / 3 * 2).expect("the sequence number is small"))),
    };
    let producer = (n % 3 == 0).then(|| stamp(n));
    let mut builder = BatchBuilder::new().producer(producer).transactional(producer.is_some());
    for value in ["a value of some length, so that segments roll", "b"] {
        builder.push(&NewRecord {
            timestamp: Timestamp::new(1000 + n),
            key: Some(b"key"),
            value: Some(value.as_bytes()),
            headers: &[],
        });
    }
    pending(n, builder.build())
}

/// Builds an abort marker.
fn marker(n: i64) -> PendingBatch {
    let end = EndTxn {
        producer_id: PRODUCER,
        producer_epoch: ProducerEpoch::new(0),
        coordinator_epoch: 0,
        timestamp: Timestamp::new(1000 + n),
    };
    pending(n, end_txn_batch(&end, TransactionResult::Abort))
}

fn pending(n: i64, bytes: Bytes) -> PendingBatch {
    let view = BatchView::parse(&bytes).expect("it was just built");
    let summary = view.to_summary().expect("it was just built");
    PendingBatch { bytes, summary, base_offset: Offset::new(0), leader_epoch: LeaderEpoch::new(i32::from(n > 4)) }
}
