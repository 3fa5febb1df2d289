//! Transactions in the log. This module holds the fixture, which writes like the broker and reads like a client.

mod compaction;
mod indexes;
mod model;
mod omissions;
mod recovery;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::ids::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::records::{
    BatchBuilder, BatchView, ControlType, EndTxn, NewRecord, ProducerBatch, TransactionResult, batches, end_txn_batch,
};
use ottla_storage::{CrashKind, Disk, LogManager, MemDisk};
use ottla_storage_api::log::{
    CleanReport, LogClean, LogConfig, LogRead, LogState, PendingBatch, ProducerExpiration, StorageError, Verification,
};

use crate::clean::compacted;
use crate::support::*;

const DIR: &str = "/data/d0/t-0";
/// This producer writes batches without a sequence, like the group coordinator's transactional offset commits.
const WITHOUT_SEQUENCE: i64 = 2;
/// The record that [`Fixture::seal`] writes. Listings omit it.
const FILLER: &str = "filler=";
const LARGE_BUFFER_BYTES: u64 = 1 << 20;

/// Records by offset. Each is formatted as `key=value`, or as `key` if it is a tombstone.
type Records = BTreeMap<i64, String>;

/// A compacted log on an in-memory disk. Each batch uses its base offset as both its timestamp and its base sequence.
struct Fixture {
    disk: MemDisk,
    node: LogManager,
    is_journaled: bool,
    /// The epochs of the producers that are not at epoch 0.
    epochs: BTreeMap<i64, i16>,
}

impl Fixture {
    fn new() -> Self {
        Self::on(MemDisk::new(1), false)
    }

    /// Odd seeds enable the journal.
    fn seeded(seed: u64) -> Self {
        Self::on(MemDisk::new(seed), seed % 2 == 1)
    }

    fn on(disk: MemDisk, is_journaled: bool) -> Self {
        let node = Harness::on(&disk).journaled_if(is_journaled).start();
        open(&node, compacted());
        Self { disk, node, is_journaled, epochs: BTreeMap::new() }
    }

    /// Crashes the node, lets `tamper` change the disk, and starts the node again.
    fn restart(&mut self, kind: CrashKind, tamper: impl FnOnce(&MemDisk)) {
        let disk = self.disk.crash(kind);
        tamper(&disk);
        *self = Self { epochs: self.epochs.clone(), ..Self::on(disk, self.is_journaled) };
    }

    fn state(&self) -> LogState {
        open(&self.node, compacted())
    }

    fn end(&self) -> i64 {
        self.state().log_end_offset.get()
    }

    fn last_stable_offset(&self) -> i64 {
        let LogState { derived, high_watermark, .. } = self.state();
        derived.first_unstable_offset(high_watermark).map_or(high_watermark, |first| first.min(high_watermark)).get()
    }

    fn epoch(&self, producer: i64) -> ProducerEpoch {
        ProducerEpoch::new(self.epochs.get(&producer).copied().unwrap_or(0))
    }

    fn set_segment_bytes(&self, segment_bytes: u32) {
        self.node.configure(LOG, Arc::new(LogConfig { segment_bytes, ..compacted() }));
    }

    /// Appends a batch with the space-separated `records`.
    fn write(&self, producer: Option<i64>, is_transactional: bool, records: &str) {
        let base = self.end();
        let producer = producer.map(|id| ProducerBatch {
            id: ProducerId::new(id),
            epoch: self.epoch(id),
            base_sequence: (id != WITHOUT_SEQUENCE).then(|| Sequence::new(i32::try_from(base).unwrap())),
        });
        let mut builder = BatchBuilder::new().producer(producer).transactional(is_transactional);
        for record in records.split(' ') {
            let (key, value) = record.split_once('=').map_or((record, None), |(key, value)| (key, Some(value)));
            let key = Some(key.as_bytes());
            let value = value.map(str::as_bytes);
            builder.push(&NewRecord { timestamp: Timestamp::new(base), key, value, headers: &[] });
        }
        append(&self.node, vec![pending(base, 0, builder.build())]).unwrap();
    }

    fn plain(&self, records: &str) {
        self.write(None, false, records);
    }

    fn transactional(&self, producer: i64, records: &str) {
        self.write(Some(producer), true, records);
    }

    /// Builds the marker for the next offset.
    fn marker(&self, producer: i64, result: TransactionResult) -> PendingBatch {
        let end = EndTxn {
            producer_id: ProducerId::new(producer),
            producer_epoch: self.epoch(producer),
            coordinator_epoch: 3,
            timestamp: Timestamp::new(self.end()),
        };
        pending(self.end(), 0, end_txn_batch(&end, result))
    }

    fn commit(&self, producer: i64) {
        append(&self.node, vec![self.marker(producer, TransactionResult::Commit)]).unwrap();
    }

    fn abort(&self, producer: i64) {
        append(&self.node, vec![self.marker(producer, TransactionResult::Abort)]).unwrap();
    }

    /// Advances the high watermark to the log end offset.
    fn replicate(&self) {
        self.node.update_high_watermark(LOG, at(self.end()));
    }

    /// Starts a new segment with a filler record.
    fn roll(&self) {
        self.set_segment_bytes(1);
        self.plain(FILLER);
        self.set_segment_bytes(compacted().segment_bytes);
    }

    /// Makes all batches so far cleanable. Compaction always retains the header of an output segment's last batch, so
    /// this appends a filler record as that batch.
    fn seal(&self) {
        self.plain(FILLER);
        self.roll();
        self.replicate();
    }

    fn try_clean(&self, now: i64, dedupe_buffer_bytes: u64) -> Result<CleanReport, StorageError> {
        // Pause after every batch, so that the state of each transaction must survive a pause.
        let job = LogClean {
            log: LOG,
            now: Timestamp::new(now),
            dedupe_buffer_bytes,
            max_io_bytes: 0,
            retained_from: None,
            purges_below: None,
        };
        crate::clean::clean_to_end(&self.node, &job)
    }

    /// Calls `seal` and runs a cleaning round. Returns the remaining batches.
    fn compact(&self, now: i64) -> Vec<String> {
        self.seal();
        self.try_clean(now, LARGE_BUFFER_BYTES).unwrap().cleaned.unwrap();
        self.batches()
    }

    fn expire_producers(&self) {
        self.node.expire_producers(LOG, Timestamp::new(i64::MAX), ProducerExpiration::after(0));
    }

    /// Describes the batches. A marker with a delete horizon is followed by `@` and the horizon.
    fn batches(&self) -> Vec<String> {
        let describe = |view: BatchView<'_>| match (view.header(), marker_type(&view)) {
            (header, _) if header.record_count == 0 => header.producer_id.map(|_| "empty".to_owned()),
            (header, Some(kind)) if header.attributes.has_delete_horizon() => {
                Some(format!("{kind:?}@{}", header.base_timestamp.get()))
            }
            (_, Some(kind)) => Some(format!("{kind:?}")),
            (_, None) => Some(records_of(&view).into_values().collect::<Vec<_>>().join(" ")),
        };
        let all = read_all(&self.node, at(0));
        batches(&all).filter_map(|view| describe(view.unwrap())).filter(|batch| !batch.is_empty()).collect()
    }

    fn read_committed(&self) -> Records {
        read_committed(&self.node, self.state().log_start_offset.get(), self.last_stable_offset(), 250)
    }

    fn committed(&self) -> Vec<String> {
        self.read_committed().into_values().collect()
    }

    /// Appends the batches that this log lacks, as a follower does.
    fn fetch_from(&self, leader: &Self) {
        let fetched = read_all(&leader.node, at(self.end()));
        let copy =
            |view: BatchView<'_>| pending(view.header().base_offset.get(), 0, Bytes::copy_from_slice(view.bytes()));
        append(&self.node, batches(&fetched).map(|view| copy(view.unwrap())).collect()).unwrap();
        self.node.update_high_watermark(LOG, leader.state().high_watermark);
    }

    fn new_follower(&self) -> Self {
        let follower = Self::new();
        follower.fetch_from(self);
        follower
    }
}

/// Reads `[from, upper)` and drops aborted records as the Java consumer does.
fn read_committed(node: &LogManager, from: i64, upper: i64, max_bytes: u32) -> Records {
    let mut found = Records::new();
    let mut from = at(from);
    let upper = at(upper);
    while from < upper {
        let read = LogRead {
            log: LOG,
            from,
            upper,
            max_bytes,
            at_least_one: true,
            with_aborted: true,
            verification: Verification::Required,
        };
        let mut slice = node.read(&read).unwrap();
        let mut aborting = BTreeSet::new();
        for view in batches(&bytes(&slice.records)).map(Result::unwrap) {
            let header = view.header();
            let begun = slice.aborted.extract_if(.., |aborted| aborted.first_offset <= header.last_offset());
            aborting.extend(begun.map(|aborted| Some(aborted.producer_id)));
            if marker_type(&view) == Some(ControlType::Abort) {
                aborting.remove(&header.producer_id);
            } else if !(header.attributes.is_transactional() && aborting.contains(&header.producer_id)) {
                found.extend(records_of(&view));
            }
        }
        if slice.next_offset == from {
            // The offset was deleted during the read.
            break;
        }
        from = slice.next_offset;
    }
    found
}

fn marker_type(view: &BatchView<'_>) -> Option<ControlType> {
    if !view.header().attributes.is_control() {
        return None;
    }
    let record = view.records().unwrap().next()?;
    ControlType::from_key(record.unwrap().key.unwrap())
}

/// Returns the data records of a batch.
fn records_of(view: &BatchView<'_>) -> Records {
    view.check_crc().unwrap();
    let text = |bytes| str::from_utf8(bytes).unwrap();
    let records: Vec<_> = view.records().unwrap().map(Result::unwrap).collect();
    if view.header().attributes.is_control() {
        return Records::new();
    }
    records
        .into_iter()
        .map(|record| {
            let key = text(record.key.unwrap());
            (record.offset.get(), record.value.map_or(key.to_owned(), |value| format!("{key}={}", text(value))))
        })
        .filter(|(_, record)| record != FILLER)
        .collect()
}

/// Returns the log's files whose name ends with `suffix`, in order of offset.
fn files(disk: &MemDisk, suffix: &str) -> Vec<PathBuf> {
    let entries = disk.list(Path::new(DIR)).unwrap();
    entries.iter().filter(|entry| entry.name.ends_with(suffix)).map(|entry| Path::new(DIR).join(&entry.name)).collect()
}

/// Durably removes the files whose name ends with `suffix`, except the `kept` oldest ones.
fn remove_files(disk: &MemDisk, suffix: &str, kept: usize) {
    files(disk, suffix).iter().skip(kept).for_each(|path| disk.remove_file(path).unwrap());
    disk.sync_dir(Path::new(DIR)).unwrap();
}
