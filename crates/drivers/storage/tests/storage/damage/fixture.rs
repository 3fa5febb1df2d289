//! A replica with several segments, leader epochs and transactions, and the ways to damage and repair it.

use std::collections::BTreeMap;
use std::io::IoSlice;
use std::ops::Range;
use std::path::PathBuf;

use bytes::Bytes;
use ottla_protocol::ids::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::records::{BatchBuilder, BatchView, NewRecord, ProducerBatch, TransactionResult, batches};
use ottla_storage::{CrashKind, Disk as _, FileMode, LogManager, MemDisk};
use ottla_storage_api::log::{
    AbortedTransaction, CleanupPolicy, LogConfig, LogRead, LogRepair, LogScrub, LogState, OffsetQuery, StorageError,
    StorageErrorKind, Verification,
};

use crate::support::*;

/// The log end offset.
pub(super) const END: i64 = 66;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Topic {
    Plain,
    Compacted,
    NotYetCompacted,
}

/// The state of the node while its files are damaged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Moment {
    Running,
    Stopped,
    Crashed,
}

/// Damage to one file, at a byte position.
#[derive(Debug, Clone, Copy)]
pub(super) enum Harm {
    Flip(u64),
    /// A lost write.
    Zero(u64),
    /// A misdirected write of another log's batches, whose offsets overlap this log's.
    Foreign(u64),
    Unreadable(u64),
    Truncate(u64),
    Delete,
}

pub(super) struct Replica {
    pub(super) disk: MemDisk,
    pub(super) state: LogState,
    topic: Topic,
    node: Option<LogManager>,
}

/// The batches and the aborted transactions that a read returns.
type Read = (Bytes, Vec<AbortedTransaction>);

impl Replica {
    pub(super) fn new(topic: Topic) -> Self {
        let replica = Self::start(MemDisk::new(1), topic);
        // Each group of six offsets has two plain batches and a transaction. Every other transaction is aborted.
        for group in 0..END / 6 {
            let base = 6 * group;
            let epoch = i32::try_from(group / 3).unwrap();
            let sequence = Sequence::new(i32::try_from(group).unwrap());
            let producer =
                ProducerBatch { id: ProducerId::new(7), epoch: ProducerEpoch::new(0), base_sequence: Some(sequence) };
            let result = if group % 2 == 0 { TransactionResult::Abort } else { TransactionResult::Commit };
            let batches = [
                records(base..base + 2, BatchBuilder::new()),
                records(base + 2..base + 3, BatchBuilder::new().producer(Some(producer)).transactional(true)),
                records(base + 3..base + 5, BatchBuilder::new()),
                marker(base + 5, 7, result).bytes,
            ];
            for (delta, bytes) in [0, 2, 3, 5].into_iter().zip(batches) {
                append(replica.node(), vec![pending(base + delta, epoch, bytes)]).unwrap();
            }
        }
        replica.node().update_high_watermark(LOG, at(END));
        assert!(replica.node().run_housekeeping(Timestamp::new(0)).is_empty());
        if topic == Topic::Compacted {
            let job = whole_round(Timestamp::new(0));
            assert!(replica.node().clean(&job).unwrap().cleaned.is_some());
        }
        // Restart, so that the active segment has index files too.
        replica.damaged(Moment::Stopped, |_| {})
    }

    pub(super) fn start(disk: MemDisk, topic: Topic) -> Self {
        let node = Harness::on(&disk).start();
        let is_plain = topic == Topic::Plain;
        let cleanup_policy = CleanupPolicy { delete: is_plain, compact: !is_plain };
        let state = open(&node, LogConfig { cleanup_policy, retention_ms: None, ..config() });
        Self { disk, state, topic, node: Some(node) }
    }

    pub(super) fn node(&self) -> &LogManager {
        self.node.as_ref().unwrap()
    }

    pub(super) fn restart(&self, kind: CrashKind) -> Self {
        Self::start(self.disk.crash(kind), self.topic)
    }

    /// Returns a copy of this replica whose files `harm` has changed at `moment`.
    pub(super) fn damaged(&self, moment: Moment, harm: impl FnOnce(&Self)) -> Self {
        self.node().stop(1).unwrap();
        let mut copy = Self::start(self.disk.copy(), self.topic);
        match moment {
            Moment::Running => {}
            Moment::Stopped => copy.node.take().unwrap().stop(1).unwrap(),
            Moment::Crashed => copy.node = None,
        }
        harm(&copy);
        if moment == Moment::Running { copy } else { Self::start(copy.disk.copy(), self.topic) }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        name.strip_prefix("../")
            .map_or_else(|| PathBuf::from("/data/d0/t-0").join(name), |it| PathBuf::from("/data/d0").join(it))
    }

    pub(super) fn files(&self, suffix: &str) -> Vec<String> {
        Harness::on(&self.disk).names("d0/t-0").into_iter().filter(|name| name.ends_with(suffix)).collect()
    }

    pub(super) fn len(&self, name: &str) -> u64 {
        self.disk.file_len(&self.path(name)).unwrap()
    }

    pub(super) fn content(&self, name: &str) -> Vec<u8> {
        let mut content = vec![0; usize::try_from(self.len(name)).unwrap()];
        self.disk.open(&self.path(name), FileMode::Read).unwrap().read_exact_at(0, &mut content).unwrap();
        content
    }

    /// Returns the position of each batch in a segment file.
    pub(super) fn boundaries(&self, name: &str) -> Vec<u64> {
        let sizes = headers(&self.content(name)).into_iter().map(|header| u64::from(header.size_bytes));
        sizes.scan(0, |end, size| Some(std::mem::replace(end, *end + size))).collect()
    }

    pub(super) fn overwrite(&self, name: &str, content: &[u8]) {
        self.disk.open(&self.path(name), FileMode::CreateEmpty).unwrap().write_at(0, &[IoSlice::new(content)]).unwrap();
    }

    pub(super) fn harm(&self, name: &str, harm: Harm) {
        let path = self.path(name);
        let len = self.len(name);
        let file = self.disk.open(&path, FileMode::Write).unwrap();
        let write = |at: u64, bytes: &[u8]| {
            let fitting = bytes.len().min(usize::try_from(len - at).unwrap());
            file.write_at(at, &[IoSlice::new(&bytes[..fitting])]).unwrap();
        };
        match harm {
            Harm::Flip(at) => self.disk.flip_bit(&path, at, 6).unwrap(),
            Harm::Zero(at) => write(at, &[0; 200]),
            Harm::Foreign(at) => {
                let base: i64 = name[..20].parse().unwrap();
                let mut foreign = batch(base + 6, &[1]).bytes.to_vec();
                ottla_protocol::records::patch(&mut foreign, crate::support::at(base + 6), Default::default()).unwrap();
                write(at, &[&[9; 30], foreign.as_slice(), &[9; 30]].concat());
            }
            Harm::Unreadable(at) => self.disk.make_unreadable(&path, at..at + 1).unwrap(),
            Harm::Truncate(at) => file.set_len(at).unwrap(),
            Harm::Delete => self.disk.remove_file(&path).unwrap(),
        }
        file.sync_data().unwrap();
        self.disk.sync_dir(&self.path("")).unwrap();
    }

    /// Reads the batch at `offset`.
    pub(super) fn read(&self, offset: i64, with_aborted: bool) -> Result<Read, StorageError> {
        self.read_bytes(offset, 1, with_aborted)
    }

    fn read_bytes(&self, offset: i64, max_bytes: u32, with_aborted: bool) -> Result<Read, StorageError> {
        let from = at(offset);
        let upper = at(END);
        let read = LogRead {
            log: LOG,
            from,
            upper,
            max_bytes,
            at_least_one: true,
            with_aborted,
            verification: Verification::Required,
        };
        self.node().read(&read).map(|slice| (bytes(&slice.records), slice.aborted))
    }

    /// Reads the batch at `offset` as one that was appended moments ago.
    pub(super) fn read_recent(&self, offset: i64) -> Result<Bytes, StorageError> {
        let from = at(offset);
        let upper = at(END);
        let read = LogRead {
            log: LOG,
            from,
            upper,
            max_bytes: 1,
            at_least_one: true,
            with_aborted: false,
            verification: Verification::Skipped,
        };
        self.node().read(&read).map(|slice| bytes(&slice.records))
    }

    /// Returns the known damaged ranges.
    pub(super) fn damage(&self) -> Vec<Range<i64>> {
        self.state.derived.damage().ranges.iter().map(|it| it.offsets.start.get()..it.offsets.end.get()).collect()
    }

    /// Does what the broker does: runs the scrubber, and repairs each range from the first source that has it.
    pub(super) fn heal(&mut self, sources: &[&Self]) {
        self.try_heal(sources).unwrap();
    }

    pub(super) fn try_heal(&mut self, sources: &[&Self]) -> Result<(), StorageError> {
        for _ in 0..100 {
            let job = LogScrub { now: Timestamp::new(0), max_bytes: 500, interval_ms: 0 };
            let mut is_changed = false;
            for _ in 0..1000 {
                let report = self.node().scrub(&job)?;
                is_changed |= report.rebuilt.is_some();
                if report.next_pass_in_ms.is_some() && !report.is_urgent {
                    break;
                }
            }
            let before = self.damage();
            for range in &before {
                let copies = sources.iter().filter_map(|source| source.read_bytes(range.start, 450, false).ok());
                for (records, _) in copies.chain([Default::default()]) {
                    self.node().repair(&LogRepair { log: LOG, from: at(range.start), records })?;
                }
            }
            if !is_changed && self.damage() == before {
                return Ok(());
            }
        }
        panic!("the log never settles: {:?}", self.state.derived.damage());
    }

    /// Fetches the records that recovery has truncated.
    pub(super) fn catch_up(&self, source: &Self) {
        let mut end = self.state.log_end_offset.get();
        assert!(end == END || self.state.lost_below == Some(at(END)), "the loss is reported");
        while end < END {
            let (bytes, _) = source.read(end, false).unwrap();
            let header = *BatchView::parse(&bytes).unwrap().header();
            let batch = pending(header.base_offset.get(), header.leader_epoch.unwrap().get(), bytes);
            end = append(self.node(), vec![batch]).unwrap().log_end_offset.get();
        }
    }

    /// Asserts that every read fails, or returns the same batch as `source` with the same transaction outcome.
    pub(super) fn assert_reads_are_right(&self, source: &Self, context: &str) {
        let open = self.state.derived.producer(ProducerId::new(7)).and_then(|it| it.current_txn_first_offset);
        for offset in 0..open.unwrap_or(self.state.log_end_offset).get() {
            match self.read(offset, true) {
                Ok(read) => {
                    assert_eq!(visible(&read), visible(&source.read(offset, true).unwrap()), "{context} at {offset}")
                }
                Err(error) => assert_eq!(error.kind, StorageErrorKind::Corrupt, "{context} at {offset}: {error}"),
            }
        }
    }

    /// Asserts that every lookup by timestamp fails, or has the same result as on `source`.
    pub(super) fn assert_lookups_are_right(&self, source: &Self, context: &str) {
        let times = (0..=END).map(|time| OffsetQuery::AtOrAfter(Timestamp::new(time)));
        for query in times.chain([OffsetQuery::MaxTimestamp]) {
            let expected = find_offset(source.node(), query, at(END)).unwrap();
            match find_offset(self.node(), query, at(END)) {
                Ok(found) => assert_eq!(found, expected, "{context}: {query:?}"),
                Err(error) => assert_eq!(error.kind, StorageErrorKind::Corrupt, "{context}: {query:?}"),
            }
        }
    }

    /// Asserts that this replica has no damage and is indistinguishable from `source`, now and after a crash.
    pub(super) fn assert_matches(&self, source: &Self, context: &str) {
        let restarted = Self::start(self.disk.copy(), self.topic);
        for replica in [self, &restarted] {
            assert_eq!(replica.state.derived.damage(), Default::default(), "{context}");
            for offset in open(source.node(), config()).log_start_offset.get()..END {
                let read = |it: &Self| it.read(offset, true).map(|read| visible(&read));
                assert_eq!(read(replica), read(source), "{context} at {offset}");
                let search =
                    |it: &Self| find_offset(it.node(), OffsetQuery::AtOrAfter(Timestamp::new(offset)), at(END));
                assert_eq!(search(replica), search(source), "{context}: timestamp {offset}");
            }
            let summary = |it: &Self| {
                let producer = it.state.derived.producer(ProducerId::new(7)).unwrap();
                (
                    it.state.derived.epochs(),
                    producer.batches.last().map(|it| it.last_offset),
                    producer.current_txn_first_offset,
                )
            };
            assert_eq!(summary(replica), summary(source), "{context}");
        }
    }

    /// Returns the offset of the latest committed record of each key.
    pub(super) fn committed_values(&self) -> BTreeMap<Vec<u8>, i64> {
        let mut latest = BTreeMap::new();
        for (batch, is_aborted) in (0..END).map(|offset| visible(&self.read(offset, true).unwrap())) {
            let batch = BatchView::parse(&batch).unwrap();
            if !is_aborted && !batch.header().attributes.is_control() {
                let records = batch.records().unwrap().map(Result::unwrap);
                latest.extend(records.map(|record| (record.key.unwrap().to_vec(), record.offset.get())));
            }
        }
        latest
    }
}

/// Returns a batch, and whether a `read_committed` consumer drops it.
fn visible((bytes, aborted): &Read) -> (Bytes, bool) {
    let header = *batches(bytes).next().unwrap().unwrap().header();
    let is_own =
        |it: &AbortedTransaction| Some(it.producer_id) == header.producer_id && it.first_offset <= header.last_offset();
    (bytes.clone(), !header.attributes.is_control() && header.record_count > 0 && aborted.iter().any(is_own))
}

/// Builds a batch whose timestamps equal its offsets. A third of the keys repeat.
fn records(offsets: Range<i64>, mut builder: BatchBuilder) -> Bytes {
    for offset in offsets {
        let key = if offset % 6 < 2 { format!("key {}", offset % 12) } else { format!("key {offset}") };
        let timestamp = Timestamp::new(offset);
        let value = format!("the value of the record at offset {offset}");
        builder.push(&NewRecord { timestamp, key: Some(key.as_bytes()), value: Some(value.as_bytes()), headers: &[] });
    }
    builder.build()
}
