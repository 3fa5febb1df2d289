//! Dispatches the engine's disk jobs.

use ottla_protocol::records::Records;
use ottla_storage_api::log::{DiskJob, DiskReport, LogRead, LogSearch, ReadSlice, StorageError, Verification};

use super::LogManager;
use crate::log::Destination;

/// A fetch ends once it has copied this much into memory, as it must while the node can keep no more files open.
/// Otherwise every consumer of a backlog would take `fetch.max.bytes` of memory.
const MAX_COPIED_BYTES: usize = 256 * 1024;

impl LogManager {
    /// Executes a job on the calling thread. Returns its report, or `None` if the job has none.
    ///
    /// Jobs for the same log must be submitted in order (see [`DiskJob::ordering_key`]). Other jobs may run
    /// concurrently.
    pub fn execute(&self, job: DiskJob) -> Option<DiskReport> {
        Some(match job {
            DiskJob::Open(open) => DiskReport::Opened(open.log, self.open(&open).map(Box::new)),
            DiskJob::Append(write) => DiskReport::Appended(write.log, self.append(&write)),
            DiskJob::Flush(log, up_to) => DiskReport::Flushed(log, self.flush(log, up_to)),
            DiskJob::Read(ticket, reads, max_bytes) => {
                DiskReport::Read(ticket, self.read_up_to(&reads, max_bytes, Destination::Socket))
            }
            DiskJob::Load(ticket, reads, max_bytes) => {
                DiskReport::Read(ticket, self.read_up_to(&reads, max_bytes, Destination::Memory))
            }
            DiskJob::LoadRecords { log, from, max_bytes } => {
                DiskReport::RecordsLoaded(log, self.load_records(log, from, max_bytes))
            }
            DiskJob::FindOffset(ticket, search) => DiskReport::OffsetFound(ticket, self.find_offset(&search)),
            DiskJob::Forecast(ticket, queries) => {
                let results = queries.iter().map(|query| self.with_log(query.log, |_, log| log.forecast(query)));
                DiskReport::Forecast(ticket, results.collect())
            }
            DiskJob::Truncate(log, to) => DiskReport::Opened(log, self.truncate(log, to).map(Box::new)),
            DiskJob::TruncateFully(log, at) => DiskReport::Opened(log, self.truncate_fully(log, at).map(Box::new)),
            DiskJob::Restart(restart) => DiskReport::Opened(restart.log, self.restart(&restart).map(Box::new)),
            DiskJob::FindUpload(ticket, query) => {
                DiskReport::UploadFound(ticket, self.modify_log(query.log, |_, log| log.find_upload(&query)))
            }
            DiskJob::AdvanceLogStart(log, to, cause) => {
                DiskReport::LogStartAdvanced(log, self.delete_below(log, to, cause))
            }
            DiskJob::ApplyRetention { log, now, producer_expiration, limits } => {
                self.expire_producers(log, now, producer_expiration);
                DiskReport::RetentionApplied(log, self.apply_retention_within(log, now, limits))
            }
            DiskJob::Clean(clean) => DiskReport::Cleaned(clean.log, self.clean(&clean)),
            DiskJob::Scrub(scrub) => DiskReport::Scrubbed(self.scrub(&scrub)),
            DiskJob::Repair(repair) => DiskReport::Repaired(repair.log, self.repair(&repair)),
            DiskJob::Move(job) => DiskReport::Moved(job.log, self.move_log(&job)),
            DiskJob::Delete(log) => DiskReport::Deleted(log, self.delete(log)),
            DiskJob::KeepDeleted(deleted) => DiskReport::Deleted(deleted.log, self.keep_deleted(&deleted)),
            DiskJob::DescribeLogDirs(ticket) => DiskReport::LogDirsDescribed(ticket, self.describe_log_dirs()),
            DiskJob::WriteQuorumState(content) => DiskReport::QuorumStateWritten(self.write_quorum_state(&content)),
            DiskJob::WriteSnapshot { end_offset, epoch, batches } => {
                DiskReport::SnapshotWritten(end_offset, self.write_snapshot(end_offset, epoch, &batches))
            }
            DiskJob::ReadSnapshot { end_offset, epoch, position, max_bytes } => {
                DiskReport::SnapshotRead(self.read_snapshot(end_offset, epoch, position, max_bytes))
            }
            DiskJob::VerifyMetadata { snapshot, quorum_state } => {
                DiskReport::MetadataVerified(self.verify_metadata(snapshot, &quorum_state))
            }
            DiskJob::RebuildMetadataLog(rebuild) => {
                DiskReport::MetadataLogRebuilt(self.rebuild_metadata_log(&rebuild).map(Box::new))
            }
            DiskJob::SetAsideQuorumState => return report_failure(self.set_aside_quorum_state()),
            DiskJob::UpdateHighWatermark(log, high_watermark) => {
                self.update_high_watermark(log, high_watermark);
                return None;
            }
            DiskJob::Configure(log, config) => {
                self.configure(log, config);
                return None;
            }
            DiskJob::Roll(log) => return report_failure(self.roll(log)),
            DiskJob::MarkStray(log) => report_failure(self.mark_stray(log)).unwrap_or(DiskReport::StrayMarked),
            DiskJob::InspectStray(from) => DiskReport::StrayInspected(self.inspect_stray(from).map(Box::new)),
            DiskJob::DeleteStray(id, part) => {
                self.delete_stray(id, part);
                return None;
            }
            DiskJob::TrimMetadata(below) => return report_failure(self.trim_metadata(below)),
        })
    }

    /// Returns the node's memory pool. The storage is the first part of a node to start, so it creates the pool.
    #[must_use]
    pub fn memory_pool(&self) -> &std::sync::Arc<ottla_storage_api::memory::MemoryPool> {
        &self.open_files.segments.pool
    }

    /// Returns the status of the segments' memory.
    #[must_use]
    pub fn segment_stats(&self) -> crate::SegmentStats {
        self.open_files.segments.stats()
    }

    /// Returns the numbers of open files.
    #[must_use]
    pub fn file_stats(&self) -> crate::FileStats {
        self.open_files.stats()
    }

    /// Returns the number of log directories, including that of the metadata log.
    #[must_use]
    pub fn log_dir_count(&self) -> usize {
        self.log_dirs.len()
    }

    /// Returns the index of the only log directory that a job may wait for, or `None` if it may wait for several. The
    /// index is below [`Self::log_dir_count`].
    #[must_use]
    #[expect(clippy::wildcard_enum_match_arm, reason = "the other jobs are ordered with those of their log")]
    pub fn log_dir_of(&self, job: &DiskJob) -> Option<usize> {
        if self.log_dirs.len() == 1 {
            return Some(0);
        }

        let index_of = |id| self.log_dirs.iter().position(|log_dir| log_dir.id == id);
        let of_log = |log| index_of(self.logs.read().get(&log)?.0.id);
        match job {
            DiskJob::Open(open) => of_log(open.log).or_else(|| index_of(open.log_dir?)),
            DiskJob::Read(_, reads, _) | DiskJob::Load(_, reads, _) => {
                let first = of_log(reads.first()?.log)?;
                reads.iter().all(|read| of_log(read.log) == Some(first)).then_some(first)
            }
            DiskJob::Forecast(_, queries) => {
                let first = of_log(queries.first()?.log)?;
                queries.iter().all(|query| of_log(query.log) == Some(first)).then_some(first)
            }
            DiskJob::FindOffset(_, LogSearch { log, .. }) => of_log(*log),
            DiskJob::FindUpload(_, query) => of_log(query.log),
            job => of_log(job.ordering_key()?),
        }
    }

    fn read_up_to(&self, reads: &[LogRead], max_bytes: u64, to: Destination) -> Vec<Result<ReadSlice, StorageError>> {
        let mut total_bytes = 0;
        let mut copied_bytes = 0;
        let mut results = Vec::new();
        for read in reads {
            if total_bytes > max_bytes || copied_bytes >= MAX_COPIED_BYTES {
                break;
            }

            let keeps_copy = read.verification == Verification::InMemory && self.copies.has_room_for(read.max_bytes);
            let result = if keeps_copy {
                self.read_to(read, Destination::Memory).map(|slice| self.copies.hold(slice))
            } else {
                self.read_to(read, to)
            };

            let size_bytes = result.as_ref().map_or(0, |slice| slice.records.size_bytes() as u64);
            total_bytes += size_bytes.min(read.max_bytes.into());

            if !keeps_copy
                && let (Destination::Socket, Ok(ReadSlice { records: Records::Memory(bytes), .. })) = (to, &result)
            {
                copied_bytes += bytes.len();
            }
            results.push(result);
        }

        results
    }
}

/// Reports the failure of a job that has no report of its own. The engine must still learn that a log directory went
/// offline.
fn report_failure(result: Result<(), StorageError>) -> Option<DiskReport> {
    result.err().map(DiskReport::LogDirFailed)
}
