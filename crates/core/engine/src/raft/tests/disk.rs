//! An in-memory disk for one metadata log.

use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};
use ottla_protocol::ids::{LeaderEpoch, Offset, Uuid};
use ottla_protocol::log::{
    AppendReport, DerivedStateWriter, DiskJob, DiskReport, EpochCache, FlushReport, LogId, LogState, ProducerTable,
    SnapshotBytes, StartupScan, StorageError, StorageErrorKind,
};
use ottla_protocol::records::BatchView;

pub(crate) const LOG_DIR: Uuid = Uuid::from_u128(0xf0_1d_e2 << 64);

/// A member's on-disk state.
#[derive(Debug)]
pub(crate) struct Disk {
    pub(crate) log_dir: Uuid,
    pub(crate) quorum_state: Option<Bytes>,
    pub(crate) snapshot: Option<(Offset, i32, Bytes)>,
    /// Whole batches, in order.
    pub(crate) log: Vec<Bytes>,
    pub(crate) log_start: Offset,
    pub(crate) flushed: Offset,
    pub(crate) derived: DerivedStateWriter,
}

impl Default for Disk {
    fn default() -> Self {
        Self {
            log_dir: LOG_DIR,
            quorum_state: None,
            snapshot: None,
            log: Vec::new(),
            log_start: Offset::ZERO,
            flushed: Offset::ZERO,
            derived: DerivedStateWriter::default(),
        }
    }
}

impl Clone for Disk {
    fn clone(&self) -> Self {
        Self {
            log_dir: self.log_dir,
            quorum_state: self.quorum_state.clone(),
            snapshot: self.snapshot.clone(),
            log: self.log.clone(),
            log_start: self.log_start,
            flushed: self.flushed,
            derived: DerivedStateWriter::default(),
        }
    }
}

fn end_of(batch: &Bytes) -> Offset {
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
            log_end_offset: self.end(),
            high_watermark: self.flushed,
            recovery_point: self.flushed,
            derived: self.derived.state().clone(),
            created: self.log.is_empty(),
            truncated_bytes: 0,
            kept_files: Vec::new(),
            needs_examination: false,
            lost_below: None,
        }
    }

    fn load(&self, from: Offset, max_bytes: u32) -> Bytes {
        let mut out = BytesMut::new();
        for batch in self.log.iter().filter(|batch| end_of(batch) > from) {
            if !out.is_empty() && out.len() + batch.len() > max_bytes as usize {
                break;
            }
            out.extend_from_slice(batch);
        }
        out.freeze()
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
                DiskReport::Opened(open.log, Ok(self.state()))
            }
            DiskJob::Append(write) => {
                let base_offset = self.end();
                for batch in write.batches {
                    assert_eq!(batch.base_offset, self.end(), "appends are contiguous");
                    let view = BatchView::parse(&batch.bytes).unwrap();
                    view.check_crc().unwrap();
                    assert_eq!(view.header().base_offset, batch.base_offset);
                    assert_eq!(view.header().leader_epoch, Some(batch.leader_epoch));
                    self.derived.update_epochs(|epochs| epochs.assign(batch.leader_epoch, batch.base_offset));
                    self.log.push(batch.bytes);
                }
                let (log_end_offset, segment_base) = (self.end(), Offset::ZERO);
                let report = AppendReport { base_offset, log_end_offset, size_bytes: 1, segment_base, rolled: false };
                DiskReport::Appended(LogId::METADATA, Ok(report))
            }
            DiskJob::Flush(log, up_to) => {
                let up_to = up_to.min(self.end());
                self.flushed = self.flushed.max(up_to);
                DiskReport::Flushed(log, Ok(FlushReport { up_to }))
            }
            DiskJob::LoadRecords { log, from, max_bytes } => {
                DiskReport::RecordsLoaded(log, Ok(self.load(from, max_bytes)))
            }
            DiskJob::Truncate(log, to) => {
                self.log.retain(|batch| end_of(batch) <= to);
                self.flushed = self.flushed.min(to);
                assert_eq!(self.end(), to, "a truncation ends at a batch boundary");
                self.derived.update_epochs(|epochs| epochs.truncate_end(to));
                DiskReport::Opened(log, Ok(self.state()))
            }
            DiskJob::TruncateFully(log, at) => {
                self.log.clear();
                (self.log_start, self.flushed) = (at, at);
                self.derived.update_epochs(EpochCache::clear);
                DiskReport::Opened(log, Ok(self.state()))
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
