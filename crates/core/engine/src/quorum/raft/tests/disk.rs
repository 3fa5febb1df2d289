//! The in-memory files of one log, which all of the engine's test drivers use.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, Uuid};
use ottla_protocol::records::{BatchView, EndTxn, Records, end_txn_coordinator_epoch, patch};
use ottla_storage_api::log::{
    AppendReport, DerivedStateWriter, DiskJob, DiskReport, EpochCache, FlushReport, LogRead, LogState, LogWrite,
    OffsetQuery, ProducerTable, ReadSlice, SnapshotBytes, StartupScan, StorageError, StorageErrorKind,
    TimestampAndOffset, Verification,
};

pub(crate) const LOG_DIR: Uuid = Uuid::from_u128(0xf0_1d_e2 << 64);

/// The contents of one log's directory. Only the metadata log has a quorum state and a snapshot.
#[derive(Debug)]
pub(crate) struct Disk {
    pub(crate) log_dir: Uuid,
    pub(crate) topic: String,
    pub(crate) quorum_state: Option<Bytes>,
    pub(crate) snapshot: Option<(Offset, i32, Bytes)>,
    pub(crate) bootstrap: Option<Bytes>,
    /// Whole batches, in order.
    pub(crate) log: Vec<Bytes>,
    pub(crate) log_start: Offset,
    pub(crate) flushed: Offset,
    pub(crate) derived: DerivedStateWriter,
    /// Whether an append may skip offsets, as that of a restore does.
    pub(crate) allows_gaps: bool,
}

impl Default for Disk {
    fn default() -> Self {
        Self {
            log_dir: LOG_DIR,
            topic: String::new(),
            quorum_state: None,
            snapshot: None,
            bootstrap: None,
            log: Vec::new(),
            log_start: Offset::ZERO,
            flushed: Offset::ZERO,
            derived: DerivedStateWriter::default(),
            allows_gaps: false,
        }
    }
}

impl Clone for Disk {
    fn clone(&self) -> Self {
        let topic = self.topic.clone();
        let quorum_state = self.quorum_state.clone();
        let snapshot = self.snapshot.clone();
        let bootstrap = self.bootstrap.clone();
        let log = self.log.clone();
        Self { topic, quorum_state, snapshot, bootstrap, log, derived: DerivedStateWriter::default(), ..*self }
    }
}

pub(crate) fn end_of(batch: &Bytes) -> Offset {
    BatchView::parse(batch).unwrap().header().next_offset()
}

impl Disk {
    pub(crate) fn end(&self) -> Offset {
        self.log.last().map_or(self.log_start, end_of)
    }

    /// Returns the state that a member finds at startup.
    pub(crate) fn found(&self, log_dirs: &[(Uuid, bool)]) -> StartupScan {
        StartupScan {
            has_metadata_records: self.end() > Offset::ZERO,
            log_dirs: log_dirs.to_vec(),
            quorum_state: self.quorum_state.clone(),
            snapshot: self.snapshot.clone(),
            bootstrap: self.bootstrap.clone(),
            ..StartupScan::default()
        }
    }

    /// Rebuilds the leader epoch cache from the batches.
    fn recover(&mut self) {
        let headers = self.log.iter().map(|batch| *BatchView::parse(batch).unwrap().header());
        let epochs = EpochCache::from_entries(headers.map(|header| (header.leader_epoch.unwrap(), header.base_offset)));
        self.derived = DerivedStateWriter::new(ProducerTable::default(), epochs);
    }

    pub(crate) fn state(&self) -> LogState {
        LogState {
            log_dir: self.log_dir,
            log_start_offset: self.log_start,
            local_log_start_offset: self.log_start,
            log_end_offset: self.end(),
            high_watermark: self.flushed,
            recovery_point: self.flushed,
            derived: self.derived.state().clone(),
            created: self.log.is_empty(),
            truncated_bytes: 0,
            kept_files: Vec::new(),
            needs_examination: false,
            lost_below: None,
            was_unflushed: false,
        }
    }

    pub(crate) fn append(&mut self, write: LogWrite) -> AppendReport {
        let base_offset = write.batches.first().unwrap().base_offset;
        let mut size_bytes = 0;
        for batch in write.batches {
            if !self.allows_gaps || batch.base_offset < self.end() {
                assert_eq!(batch.base_offset, self.end(), "appends are contiguous");
            }
            let mut bytes = BytesMut::from(&batch.bytes[..]);
            patch(&mut bytes, batch.base_offset, batch.leader_epoch).unwrap();
            BatchView::parse(&bytes).unwrap().check_crc().unwrap();
            assert!(write.log != LogId::METADATA || bytes == batch.bytes, "the quorum writes complete headers");
            self.derived.update_epochs(|epochs| epochs.assign(batch.leader_epoch, batch.base_offset));
            self.derived.update_producers(|producers| match marker_of(&bytes) {
                Some(marker) => _ = producers.apply_marker(&marker, batch.base_offset),
                None => producers.apply(&batch.summary, batch.base_offset),
            });
            size_bytes += bytes.len() as u64;
            self.log.push(bytes.freeze());
        }
        AppendReport { base_offset, log_end_offset: self.end(), size_bytes, segment_base: Offset::ZERO, rolled: false }
    }

    /// Keeps only the batches below `end`, and the state that follows from them.
    pub(crate) fn lose_from(&mut self, end: Offset) {
        let mut kept = core::mem::take(&mut self.log);
        kept.retain(|batch| end_of(batch) <= end);
        self.derived = DerivedStateWriter::default();
        self.flushed = self.flushed.min(end);

        for bytes in kept {
            let header = *BatchView::parse(&bytes).unwrap().header();
            let batch =
                ottla_storage_api::log::PendingBatch::parse(bytes, header.base_offset, header.leader_epoch.unwrap());
            self.append(LogWrite::new(LogId::METADATA, Vec::from_iter(batch), Default::default()));
        }
    }

    pub(crate) fn flush(&mut self, up_to: Offset) -> FlushReport {
        let up_to = up_to.min(self.end());
        self.flushed = self.flushed.max(up_to);
        FlushReport { up_to }
    }

    pub(crate) fn load(&self, from: Offset, max_bytes: u32) -> Bytes {
        let log = LogId::METADATA;
        let upper = self.end();
        let read = LogRead {
            log,
            from,
            upper,
            max_bytes,
            at_least_one: true,
            with_aborted: false,
            verification: Verification::Required,
        };
        self.read(&read).records.in_memory().unwrap().clone()
    }

    pub(crate) fn read(&self, read: &LogRead) -> ReadSlice {
        let mut out = BytesMut::new();
        let mut next_offset = read.from;
        let mut time = None;
        for batch in &self.log {
            let header = *BatchView::parse(batch).unwrap().header();
            if header.next_offset() <= read.from {
                continue;
            }
            let fits = out.len() + batch.len() <= read.max_bytes as usize || (out.is_empty() && read.at_least_one);
            if header.base_offset < read.upper && time.is_none() {
                time = header.first_timestamp();
            }
            if header.base_offset >= read.upper || !fits {
                break;
            }
            out.extend_from_slice(batch);
            next_offset = header.next_offset();
        }
        ReadSlice::new(Records::Memory(out.freeze()), next_offset, time)
    }

    pub(crate) fn find(&self, query: OffsetQuery, upper: Offset) -> Option<TimestampAndOffset> {
        let mut best: Option<TimestampAndOffset> = None;
        for batch in &self.log {
            let view = BatchView::parse(batch).unwrap();
            for record in view.records().unwrap().map(Result::unwrap).filter(|r| r.offset >= self.log_start) {
                let found = TimestampAndOffset {
                    offset: record.offset,
                    timestamp: record.timestamp,
                    leader_epoch: view.header().leader_epoch.unwrap(),
                };
                match query {
                    OffsetQuery::AtOrAfter(time) if record.timestamp >= time => return Some(found),
                    OffsetQuery::MaxTimestamp if best.is_none_or(|b| b.timestamp < record.timestamp) => {
                        best = Some(found);
                    }
                    OffsetQuery::AtOrAfter(_) | OffsetQuery::MaxTimestamp => {}
                }
            }
        }
        best.filter(|found| found.offset < upper)
    }

    /// Simulates a power loss by dropping unflushed batches.
    pub(crate) fn lose_unflushed(&mut self) {
        let flushed = self.flushed;
        self.log.retain(|batch| end_of(batch) <= flushed);
    }

    /// Executes a disk job for the metadata log.
    pub(crate) fn execute(&mut self, job: DiskJob) -> Option<DiskReport> {
        Some(match job {
            DiskJob::Open(open) => {
                self.recover();
                DiskReport::Opened(open.log, Ok(self.state().into()))
            }
            DiskJob::Append(write) => DiskReport::Appended(write.log, Ok(self.append(write))),
            DiskJob::Flush(log, up_to) => DiskReport::Flushed(log, Ok(self.flush(up_to))),
            DiskJob::LoadRecords { log, from, max_bytes } => {
                DiskReport::RecordsLoaded(log, Ok(self.load(from, max_bytes)))
            }
            DiskJob::Truncate(log, to) => {
                self.log.retain(|batch| end_of(batch) <= to);
                self.flushed = self.flushed.min(to);
                assert_eq!(self.end(), to, "a truncation ends at a batch boundary");
                self.derived.update_epochs(|epochs| epochs.truncate_end(to));
                DiskReport::Opened(log, Ok(self.state().into()))
            }
            DiskJob::TruncateFully(log, at) => {
                self.log.clear();
                self.log_start = at;
                self.flushed = at;
                self.derived.update_epochs(EpochCache::clear);
                DiskReport::Opened(log, Ok(self.state().into()))
            }
            DiskJob::WriteQuorumState(bytes) => {
                self.quorum_state = Some(bytes);
                DiskReport::QuorumStateWritten(Ok(()))
            }
            DiskJob::WriteSnapshot { end_offset, epoch, batches } => {
                self.snapshot = Some((end_offset, epoch, batches));
                DiskReport::SnapshotWritten(end_offset, Ok(()))
            }
            DiskJob::ReadSnapshot { end_offset, epoch, position, max_bytes } => {
                let found = self.snapshot.as_ref().filter(|(end, of, _)| (*end, *of) == (end_offset, epoch));
                DiskReport::SnapshotRead(match found {
                    Some((_, _, bytes)) => {
                        let from = usize::try_from(position).unwrap().min(bytes.len());
                        let to = (from + max_bytes as usize).min(bytes.len());
                        Ok(SnapshotBytes { size: i64::try_from(bytes.len()).unwrap(), bytes: bytes.slice(from..to) })
                    }
                    None => Err(StorageError {
                        kind: StorageErrorKind::Missing,
                        log_dir: None,
                        detail: "no such snapshot".into(),
                    }),
                })
            }
            DiskJob::TrimMetadata(below) => {
                self.log.retain(|batch| end_of(batch) > below);
                self.log_start = below;
                self.derived.update_epochs(|epochs| epochs.truncate_start(below));
                return None;
            }
            DiskJob::VerifyMetadata { .. } => DiskReport::MetadataVerified(Ok(Vec::new())),
            DiskJob::SetAsideQuorumState => return None,
            other => panic!("unexpected disk job for the metadata log: {other:?}"),
        })
    }

    /// Returns the base offset and epoch of each batch, for comparing logs.
    pub(crate) fn epochs(&self) -> Vec<(Offset, LeaderEpoch)> {
        let header = |batch: &Bytes| *BatchView::parse(batch).unwrap().header();
        self.log.iter().map(header).map(|h| (h.base_offset, h.leader_epoch.unwrap())).collect()
    }
}

fn marker_of(batch: &[u8]) -> Option<EndTxn> {
    let view = BatchView::parse(batch).unwrap();
    if !view.header().attributes.is_control() {
        return None;
    }
    let producer = view.header().producer()?;
    let record = view.records().unwrap().next()?.unwrap();
    let coordinator_epoch = end_txn_coordinator_epoch(record.value?)?;
    Some(EndTxn {
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        coordinator_epoch,
        timestamp: record.timestamp,
    })
}
