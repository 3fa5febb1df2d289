//! The logs of a [`TestNode`](super::driver::TestNode), with injected faults.

use alloc::collections::VecDeque;
use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::forecast::Forecast;
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::log::{
    AppendReport, CleanReport, DiskJob, DiskReport, FlushScope, LogClean, LogDirUsage, LogOpen, LogSearch, LogState,
    LogWrite, RemovalReason, RemovedSegments, RetentionReport, ScannedLog, ScrubReport, StartupScan, StorageError,
    StorageErrorKind,
};

use crate::quorum::raft::tests::disk::{Disk, LOG_DIR, end_of};

/// The state that survives a restart.
#[derive(Debug, Default)]
pub(super) struct Disks {
    pub(super) logs: OrdMap<LogId, Disk>,
    /// Whether appends, snapshots and log creation fail with a full disk.
    pub(super) is_full: bool,
    /// Whether each retention job reports expired records that it may not delete.
    pub(super) has_expired_records: bool,
    /// The free space of the volume of 1,000 bytes while it is not full, if that is known.
    pub(super) usable_bytes: Option<u64>,
    /// Logs that reject appends until they are reopened.
    needs_reopen: OrdSet<LogId>,
    /// Jobs on these logs fail.
    pub(super) broken: Vec<(LogId, StorageErrorKind)>,
    /// The checkpoints that recovery finds to be beyond the end of their log.
    pub(super) lost_below: OrdMap<LogId, Offset>,
    pub(super) strays: Vec<LogId>,
    /// The results of the next cleaning jobs. Once they are used up, a job reports that there was nothing to clean.
    pub(super) cleanings: VecDeque<CleanReport>,
    /// Whether every append rolls a new segment.
    pub(super) rolls: bool,
}

impl Disks {
    pub(super) fn scan(&mut self) -> StartupScan {
        let found = self.logs.entry(LogId::METADATA).or_default().found(&[(LOG_DIR, true)]);
        let logs = self.logs.iter().filter(|(log, _)| **log != LogId::METADATA);
        let logs = logs.map(|(log, it)| ScannedLog { log: *log, topic: it.topic.as_str().into(), log_dir: LOG_DIR });
        StartupScan { logs: logs.collect(), ..found }
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "the remaining jobs are for the metadata log")]
    pub(super) fn execute(&mut self, job: DiskJob) -> Option<DiskReport> {
        Some(match job {
            DiskJob::Open(open) => DiskReport::Opened(open.log, self.open(&open).map(Into::into)),
            DiskJob::Append(write) => DiskReport::Appended(write.log, self.append(write)),
            DiskJob::Flush(log, up_to) => DiskReport::Flushed(log, self.log(log).map(|log| log.flush(up_to))),
            DiskJob::Read(ticket, reads, _) | DiskJob::Load(ticket, reads, _) => {
                DiskReport::Read(ticket, reads.iter().map(|read| Ok(self.log(read.log)?.read(read))).collect())
            }
            DiskJob::LoadRecords { log, from, max_bytes } => {
                DiskReport::RecordsLoaded(log, self.log(log).map(|log| log.load(from, max_bytes)))
            }
            DiskJob::FindOffset(ticket, LogSearch { log, query, upper, .. }) => {
                DiskReport::OffsetFound(ticket, self.log(log).map(|log| log.find(query, upper)))
            }
            DiskJob::AdvanceLogStart(log, to, _) => {
                let moved = self.log(log).map(|log| {
                    log.log_start = log.log_start.max(to);
                    log.derived.update_epochs(|epochs| epochs.truncate_start(log.log_start));
                    log.log_start
                });
                DiskReport::LogStartAdvanced(log, moved)
            }
            DiskJob::ApplyRetention { log, now, producer_expiration, .. } => {
                let is_limited = self.has_expired_records;
                let removed = self.log(log).map(|log| {
                    log.derived.expire_producers(None, now, producer_expiration);
                    let reason = RemovalReason::LogStart;
                    let log_start_offset = log.log_start;
                    let expired = log.log.extract_if(.., |batch| end_of(batch) <= log_start_offset);
                    let segments = u32::try_from(expired.count()).unwrap();
                    let removal = RemovedSegments {
                        reason,
                        segments,
                        size_bytes: 0,
                        log_start_offset,
                        local_log_start_offset: log_start_offset,
                    };
                    RetentionReport { passes: Vec::from_iter((segments > 0).then_some(removal)), is_limited }
                });
                DiskReport::RetentionApplied(log, removed)
            }
            DiskJob::Clean(LogClean { log, purges_below, .. }) => {
                let report =
                    CleanReport { purged_below: purges_below, ..self.cleanings.pop_front().unwrap_or_default() };
                DiskReport::Cleaned(log, self.log(log).map(|_| report))
            }
            DiskJob::Scrub(scrub) => {
                let next_pass_in_ms = Some(scrub.interval_ms);
                DiskReport::Scrubbed(Ok(ScrubReport { next_pass_in_ms, ..ScrubReport::default() }))
            }
            DiskJob::Forecast(ticket, queries) => {
                let nothing_expires = queries.iter().map(|query| Ok(vec![Forecast::default(); query.offsets.len()]));
                DiskReport::Forecast(ticket, nothing_expires.collect())
            }
            DiskJob::Repair(repair) => DiskReport::Repaired(repair.log, Ok(0)),
            DiskJob::Delete(log) => {
                self.logs.remove(&log);
                DiskReport::Deleted(log, Ok(()))
            }
            DiskJob::KeepDeleted(deleted) => DiskReport::Deleted(deleted.log, Ok(())),
            DiskJob::Roll(_) | DiskJob::InspectStray(_) | DiskJob::DeleteStray(..) => return None,
            DiskJob::MarkStray(log) => {
                self.logs.remove(&log);
                self.strays.push(log);
                return None;
            }
            DiskJob::DescribeLogDirs(ticket) => DiskReport::LogDirsDescribed(ticket, vec![self.usage()]),
            DiskJob::WriteSnapshot { end_offset, .. } if self.is_full => {
                DiskReport::SnapshotWritten(end_offset, Err(disk_full_error()))
            }
            DiskJob::Truncate(..) | DiskJob::TruncateFully(..) | DiskJob::ReadSnapshot { .. } => {
                panic!("a single node neither truncates logs nor sends snapshots: {job:?}")
            }
            job => return self.logs.get_mut(&LogId::METADATA).unwrap().execute(job),
        })
    }

    fn log(&mut self, log: LogId) -> Result<&mut Disk, StorageError> {
        if let Some((_, kind)) = self.broken.iter().find(|(broken, _)| *broken == log) {
            return Err(StorageError { kind: *kind, log_dir: Some(LOG_DIR), detail: "broken".into() });
        }
        let missing = StorageError { kind: StorageErrorKind::Missing, log_dir: None, detail: "no such log".into() };
        self.logs.get_mut(&log).ok_or(missing)
    }

    fn open(&mut self, open: &LogOpen) -> Result<LogState, StorageError> {
        if self.is_full && !self.logs.contains_key(&open.log) {
            return Err(disk_full_error());
        }
        let mut others = self.logs.iter().filter(|(log, _)| **log != open.log && log.partition == open.log.partition);
        assert!(others.all(|(_, it)| it.topic != *open.topic), "{}: another log still uses the directory", open.topic);
        self.needs_reopen.remove(&open.log);
        self.logs.entry(open.log).or_default().topic = (*open.topic).into();

        let lost_below = self.lost_below.remove(&open.log);
        let log = self.log(open.log)?;
        if open.config.flush_scope != FlushScope::Nothing {
            log.flush(log.end());
        }
        Ok(LogState { high_watermark: log.log_start, lost_below, ..log.state() })
    }

    fn append(&mut self, write: LogWrite) -> Result<AppendReport, StorageError> {
        if self.is_full || self.needs_reopen.contains(&write.log) {
            self.needs_reopen.insert(write.log);
            return Err(disk_full_error());
        }
        Ok(AppendReport { rolled: self.rolls, ..self.log(write.log)?.append(write) })
    }

    fn usage(&self) -> LogDirUsage {
        let sizes = self.logs.iter().filter(|(log, _)| **log != LogId::METADATA);
        LogDirUsage {
            id: LOG_DIR,
            path: "/data".into(),
            is_online: true,
            total_bytes: Some(1000),
            usable_bytes: if self.is_full { Some(0) } else { self.usable_bytes },
            logs: sizes.map(|(log, l)| (*log, l.log.iter().map(|b| b.len() as u64).sum())).collect(),
        }
    }
}

fn disk_full_error() -> StorageError {
    StorageError {
        kind: StorageErrorKind::Full,
        log_dir: Some(LOG_DIR),
        detail: "the log directory /data is full".into(),
    }
}
