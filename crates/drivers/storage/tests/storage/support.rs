//! Test harness and batch builders.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use ottla_protocol::ids::{
    LeaderEpoch, LogId, NodeId, Offset, PartitionId, ProducerEpoch, ProducerId, Sequence, Timestamp, Uuid,
};
use ottla_protocol::records::{
    BatchBuilder, BatchHeader, BatchView, Compression, EndTxn, NewRecord, ProducerBatch, Records, TransactionResult,
    batches, end_txn_batch,
};
use ottla_storage::{Disk, FileSlice, JournalConfig, LogManager, LogManagerConfig, MemDisk, RealDisk, StartError};
use ottla_storage_api::log::{
    AppendReport, LogClean, LogConfig, LogOpen, LogRead, LogSearch, LogState, LogWrite, OffsetQuery, PendingBatch,
    StorageError, TimestampAndOffset, Verification,
};

/// A disk and a root directory on which a test starts nodes.
pub(crate) struct Harness {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) root: PathBuf,
    /// Set if the disk is an in-memory disk.
    pub(crate) memory: Option<MemDisk>,
    /// The journal configuration for each log directory.
    pub(crate) journal: JournalConfig,
}

/// A journal so small that a few batches fill it.
pub(crate) const SMALL_JOURNAL: JournalConfig = JournalConfig { areas: 3, area_bytes: 1500, block_bytes: 600 };

impl Drop for Harness {
    fn drop(&mut self) {
        if self.memory.is_none() {
            let _ = self.disk.remove_dir_all(&self.root);
        }
    }
}

impl Harness {
    pub(crate) fn real(name: &str) -> Self {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        let count = COUNT.fetch_add(1, Ordering::Relaxed);
        let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-{}-{count}", std::process::id()));
        let harness = Self::real_at(root);
        harness.disk.create_dir_all(&harness.root).unwrap();
        harness
    }

    pub(crate) fn real_at(root: PathBuf) -> Self {
        Self { disk: Arc::new(RealDisk::default()), root, memory: None, journal: JournalConfig::NONE }
    }

    pub(crate) fn memory() -> Self {
        Self::on(&MemDisk::new(1))
    }

    pub(crate) fn on(disk: &MemDisk) -> Self {
        Self {
            disk: Arc::new(disk.clone()),
            root: PathBuf::from("/data"),
            memory: Some(disk.clone()),
            journal: JournalConfig::NONE,
        }
    }

    /// Enables the small journal if `is_journaled` is set.
    pub(crate) fn journaled_if(mut self, is_journaled: bool) -> Self {
        if is_journaled {
            self.journal = SMALL_JOURNAL;
        }
        self
    }

    pub(crate) fn manager_config(&self, log_dirs: &[&str]) -> LogManagerConfig {
        LogManagerConfig {
            log_dirs: log_dirs.iter().map(|log_dir| self.root.join(log_dir)).collect(),
            metadata_log_dir: None,
            node_id: NodeId::new(1),
            cluster_id: None,
            journal: self.journal,
            reserve_bytes: 0,
        }
    }

    /// Starts a log manager with the single log directory `d0`.
    pub(crate) fn start(&self) -> LogManager {
        self.start_on(&["d0"])
    }

    /// Like `start`, but with the given journal configuration.
    pub(crate) fn start_with(&self, journal: JournalConfig) -> LogManager {
        let manager_config = LogManagerConfig { journal, ..self.manager_config(&["d0"]) };
        LogManager::start(Arc::clone(&self.disk), manager_config, &mut ids()).unwrap()
    }

    pub(crate) fn start_on(&self, log_dirs: &[&str]) -> LogManager {
        self.try_start_on(log_dirs).unwrap()
    }

    pub(crate) fn try_start_on(&self, log_dirs: &[&str]) -> Result<LogManager, StartError> {
        LogManager::start(Arc::clone(&self.disk), self.manager_config(log_dirs), &mut ids())
    }

    pub(crate) fn names(&self, dir: &str) -> Vec<String> {
        self.disk.list(&self.root.join(dir)).unwrap().into_iter().map(|entry| entry.name).collect()
    }
}

/// Returns the used disk space in bytes.
pub(crate) fn used(disk: &MemDisk) -> u64 {
    let size = disk.space(Path::new("/data")).unwrap();
    size.total_bytes - size.usable_bytes
}

/// Returns a generator of unique ids.
pub(crate) fn ids() -> impl FnMut() -> Uuid {
    static NEXT: AtomicU64 = AtomicU64::new(1000);
    || {
        let next = u128::from(NEXT.fetch_add(1, Ordering::Relaxed));
        Uuid::from_u128(next << 96 | next)
    }
}

/// Runs each test on both the real and the in-memory disk.
macro_rules! on_both_disks {
    ($($name:ident),* $(,)?) => {
        mod on_the_real_disk {
            $(#[test] fn $name() { super::$name(&$crate::support::Harness::real(stringify!($name))); })*
        }
        mod in_memory {
            $(#[test] fn $name() { super::$name(&$crate::support::Harness::memory()); })*
        }
    };
}
pub(crate) use on_both_disks;

pub(crate) const LOG: LogId = LogId { topic_id: Uuid::from_u128(77), partition: PartitionId::new(0) };

/// Returns a configuration with `flush.messages=1`, so that appends use the journal if it is enabled.
pub(crate) fn flush_config() -> LogConfig {
    LogConfig { flush_messages: Some(1), ..LogConfig::default() }
}

pub(crate) fn config() -> LogConfig {
    LogConfig { segment_bytes: 1000, index_interval_bytes: 150, ..flush_config() }
}

pub(crate) fn open_request(log: LogId, topic: &str, config: LogConfig) -> LogOpen {
    LogOpen { log, topic: Arc::from(topic), config: Arc::new(config), log_dir: None, has_remote_leader: false }
}

pub(crate) fn open(node: &LogManager, config: LogConfig) -> LogState {
    node.open(&open_request(LOG, "t", config)).unwrap()
}

pub(crate) fn at(offset: i64) -> Offset {
    Offset::new(offset)
}

/// Builds a batch with one record per timestamp.
pub(crate) fn batch(base: i64, timestamps: &[i64]) -> PendingBatch {
    batch_of(base, 0, timestamps, BatchBuilder::new())
}

pub(crate) fn batch_of(base: i64, epoch: i32, timestamps: &[i64], mut builder: BatchBuilder) -> PendingBatch {
    for (n, timestamp) in timestamps.iter().enumerate() {
        let value = format!("value of record {} padded to some length", base + i64::try_from(n).unwrap());
        builder.push(&NewRecord {
            timestamp: Timestamp::new(*timestamp),
            key: Some(b"key"),
            value: Some(value.as_bytes()),
            headers: &[],
        });
    }
    pending(base, epoch, builder.build())
}

pub(crate) fn pending(base: i64, epoch: i32, bytes: Bytes) -> PendingBatch {
    let summary = BatchView::parse(&bytes).unwrap().to_summary().unwrap();
    PendingBatch { bytes, summary, base_offset: at(base), leader_epoch: LeaderEpoch::new(epoch) }
}

pub(crate) fn compressed(base: i64, timestamps: &[i64], codec: Compression) -> PendingBatch {
    batch_of(base, 0, timestamps, BatchBuilder::new().compression(codec, None))
}

pub(crate) fn idempotent(base: i64, producer: i64, sequence: i32, count: usize, transactional: bool) -> PendingBatch {
    let stamp = ProducerBatch {
        id: ProducerId::new(producer),
        epoch: ProducerEpoch::new(0),
        base_sequence: Some(Sequence::new(sequence)),
    };
    batch_of(base, 0, &vec![5; count], BatchBuilder::new().producer(Some(stamp)).transactional(transactional))
}

/// Builds a transaction marker.
pub(crate) fn marker(base: i64, producer: i64, result: TransactionResult) -> PendingBatch {
    let end = EndTxn {
        producer_id: ProducerId::new(producer),
        producer_epoch: ProducerEpoch::new(0),
        coordinator_epoch: 3,
        timestamp: Timestamp::new(5),
    };
    pending(base, 0, end_txn_batch(&end, result))
}

/// Builds a batch with one record whose value is `value_bytes` long and encodes the record's offset.
pub(crate) fn large(base: i64, value_bytes: usize) -> PendingBatch {
    let value: Vec<u8> = base.to_be_bytes().into_iter().cycle().take(value_bytes).collect();
    let mut builder = BatchBuilder::new();
    builder.push(&NewRecord { timestamp: Timestamp::new(base), key: None, value: Some(&value), headers: &[] });
    pending(base, 0, builder.build())
}

pub(crate) fn append(node: &LogManager, batches: Vec<PendingBatch>) -> Result<AppendReport, StorageError> {
    append_to(node, LOG, batches)
}

/// Returns a job that runs a cleaning round without a pause.
pub(crate) const fn whole_round(now: Timestamp) -> LogClean {
    LogClean {
        log: LOG,
        now,
        dedupe_buffer_bytes: 1 << 20,
        max_io_bytes: u64::MAX,
        retained_from: None,
        purges_below: None,
    }
}

pub(crate) fn find_offset(
    node: &LogManager,
    query: OffsetQuery,
    upper: Offset,
) -> Result<Option<TimestampAndOffset>, StorageError> {
    node.find_offset(&LogSearch { log: LOG, query, upper, skips_damage: false })
}

pub(crate) fn append_to(
    node: &LogManager,
    log: LogId,
    batches: Vec<PendingBatch>,
) -> Result<AppendReport, StorageError> {
    node.append(&LogWrite::new(log, batches, Timestamp::new(1_000_000)))
}

/// Appends `count` two-record batches starting at `from`, and returns the new log end offset. Each timestamp is 10
/// times its offset.
pub(crate) fn fill(node: &LogManager, from: i64, count: i64) -> i64 {
    for n in 0..count {
        let base = from + 2 * n;
        append(node, vec![batch(base, &[base * 10, base * 10 + 10])]).unwrap();
    }
    from + 2 * count
}

/// Returns the records as bytes, reading them from the file if necessary.
pub(crate) fn bytes(records: &Records) -> Bytes {
    match records {
        Records::Memory(bytes) => bytes.clone(),
        Records::External(held) => held.as_any().downcast_ref::<FileSlice>().unwrap().read_into_memory().unwrap(),
    }
}

pub(crate) fn read(node: &LogManager, from: i64, upper: i64, max_bytes: u32) -> (Vec<i64>, i64) {
    let read = LogRead {
        log: LOG,
        from: at(from),
        upper: at(upper),
        max_bytes,
        at_least_one: true,
        with_aborted: false,
        verification: Verification::Required,
    };
    let slice = node.read(&read).unwrap();
    (bases(&bytes(&slice.records)), slice.next_offset.get())
}

/// Returns the base offsets of the batches, verifying each CRC.
pub(crate) fn bases(bytes: &[u8]) -> Vec<i64> {
    let base = |batch: BatchView<'_>| {
        batch.check_crc().unwrap();
        batch.header().base_offset.get()
    };
    batches(bytes).map(|batch| base(batch.unwrap())).collect()
}

/// Returns the base offsets of all batches from `from` to the end of the log.
pub(crate) fn all(node: &LogManager, from: i64) -> Vec<i64> {
    let mut found = Vec::new();
    let mut next = from;
    loop {
        let loaded = node.load_records(LOG, at(next), 300).unwrap();
        if loaded.is_empty() {
            return found;
        }
        found.extend(bases(&loaded));
        next = batches(&loaded).last().unwrap().unwrap().header().next_offset().get();
    }
}

pub(crate) fn log_id(topic: u128) -> LogId {
    LogId { topic_id: Uuid::from_u128(topic), partition: PartitionId::new(0) }
}

/// Returns a configuration with small segments and an index interval of 0.
pub(crate) fn small_config() -> LogConfig {
    LogConfig { segment_bytes: 1000, index_interval_bytes: 0, retention_ms: None, ..flush_config() }
}

/// Describes the content of a test batch.
#[derive(Debug, Clone)]
pub(crate) struct Content {
    pub(crate) timestamps: Vec<i64>,
    pub(crate) value_bytes: usize,
    pub(crate) codec: Compression,
    pub(crate) producer: Option<ProducerBatch>,
}

impl Content {
    pub(crate) fn with_timestamps(timestamps: &[i64]) -> Self {
        Self { timestamps: timestamps.to_vec(), value_bytes: 20, codec: Compression::None, producer: None }
    }

    /// Builds the batch, ready to be appended.
    pub(crate) fn batch(&self, base: Offset, epoch: i32) -> PendingBatch {
        let mut builder = BatchBuilder::new().compression(self.codec, None).producer(self.producer);
        let value = vec![b'v'; self.value_bytes];
        for timestamp in &self.timestamps {
            let timestamp = Timestamp::new(*timestamp);
            builder.push(&NewRecord { timestamp, key: None, value: Some(&value), headers: &[] });
        }
        pending(base.get(), epoch, builder.build())
    }
}

/// Returns the batch headers, verifying each CRC.
pub(crate) fn headers(bytes: &[u8]) -> Vec<BatchHeader> {
    let check = |view: BatchView<'_>| {
        view.check_crc().unwrap();
        *view.header()
    };
    batches(bytes).map(|view| check(view.unwrap())).collect()
}

/// Reads all batches from `from` to the end of the log.
pub(crate) fn read_all(node: &LogManager, from: Offset) -> Bytes {
    let mut all = Vec::new();
    let mut next = from;
    loop {
        let more = node.load_records(LOG, next, 4096).unwrap();
        let Some(last) = headers(&more).last().copied() else { return all.into() };
        all.extend_from_slice(&more);
        next = last.next_offset();
    }
}

/// Builds a metadata snapshot that consists of a footer record with the given value.
pub(crate) fn snapshot(value: &[u8]) -> Bytes {
    let key = ottla_protocol::records::ControlType::SnapshotFooter.to_key();
    let mut batch = BatchBuilder::new().control();
    batch.push(&NewRecord { timestamp: Timestamp::new(1), key: Some(&key), value: Some(value), headers: &[] });
    batch.build()
}
