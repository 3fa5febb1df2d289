//! Decides which disk jobs run inline, on a network thread.
//!
//! Those threads also carry the quorum's requests and the broker's heartbeats. They should therefore neither wait for a
//! saturated disk nor keep appending for other connections.

use std::sync::atomic::{AtomicU64, Ordering};

use ottla_engine::Mono;
use ottla_storage_api::log::{DiskJob, Verification};

/// An append up to this size is usually only a copy into the page cache, which is cheaper than waking another thread.
const MAX_INLINE_APPEND_BYTES: usize = 256 * 1024;
/// The maximum number of reads resolved inline. A read of recent records is only an index lookup; its bytes are
/// sent later. Other reads verify their batches.
const MAX_INLINE_READS: usize = 64;
/// The number of bytes of one step that are appended inline. Further appends go to a pool, where they run in parallel.
const INLINE_BUDGET_BYTES: usize = 2 * 1024 * 1024;
/// An append that takes this long has waited for the disk, for example because the kernel throttles writers.
const SLOW_APPEND_US: u64 = 100_000;
/// How long the disk counts as congested after a slow append.
const CONGESTION_MS: i64 = 5000;

/// Whether appends have recently had to wait for the disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DiskState {
    Fast,
    Congested,
}

/// Derives the [`DiskState`] from the durations of appends.
#[derive(Debug, Default)]
pub(super) struct Congestion {
    until_micros: AtomicU64,
}

impl Congestion {
    pub(super) fn on_append(&self, started: Mono, ended: Mono) {
        if ended.since_us(started) >= SLOW_APPEND_US {
            self.until_micros.fetch_max(ended.plus_ms(CONGESTION_MS).as_micros(), Ordering::Relaxed);
        }
    }

    pub(super) fn state(&self, now: Mono) -> DiskState {
        if now.as_micros() < self.until_micros.load(Ordering::Relaxed) { DiskState::Congested } else { DiskState::Fast }
    }
}

/// Limits the jobs of one step that run inline.
#[derive(Debug, Default)]
pub(super) struct InlineBudget {
    appended_bytes: usize,
}

impl InlineBudget {
    /// Returns whether all these jobs may run inline, and if so, deducts their cost from the budget.
    pub(super) fn admit<'a>(&mut self, jobs: impl IntoIterator<Item = &'a DiskJob>, disk: DiskState) -> bool {
        let bytes: Option<usize> = jobs.into_iter().map(|job| inline_cost(job, disk)).sum();
        let Some(bytes) = bytes.filter(|bytes| self.appended_bytes + bytes <= INLINE_BUDGET_BYTES) else {
            return false;
        };

        self.appended_bytes += bytes;
        true
    }
}

/// Returns whether a job neither waits for the disk nor has a report. A flush is only forwarded to the flusher.
pub(super) const fn is_in_memory(job: &DiskJob) -> bool {
    matches!(job, DiskJob::UpdateHighWatermark(..) | DiskJob::Configure(..) | DiskJob::Flush(..))
}

/// Returns whether a job is on the path of records from producers to consumers.
pub(super) const fn is_traffic(job: &DiskJob) -> bool {
    matches!(
        job,
        DiskJob::Append(_)
            | DiskJob::Read(..)
            | DiskJob::Load(..)
            | DiskJob::Flush(..)
            | DiskJob::UpdateHighWatermark(..)
    )
}

/// Returns the bytes that a job appends, or `None` if the job may take more than microseconds.
fn inline_cost(job: &DiskJob, disk: DiskState) -> Option<usize> {
    let is_fast = disk == DiskState::Fast;
    match job {
        DiskJob::UpdateHighWatermark(..) | DiskJob::Configure(..) | DiskJob::Flush(..) => Some(0),
        DiskJob::Append(write) => {
            let bytes = write.batches.iter().map(|batch| batch.bytes.len()).sum();
            (is_fast && bytes <= MAX_INLINE_APPEND_BYTES).then_some(bytes)
        }
        // Do not read inline on a congested disk, because a blocked append may be holding the index's lock.
        DiskJob::Read(_, reads, _) | DiskJob::Load(_, reads, _) => {
            let is_lookup = reads.iter().all(|read| read.verification == Verification::Skipped);
            (is_fast && is_lookup && reads.len() <= MAX_INLINE_READS).then_some(0)
        }
        DiskJob::Open(_)
        | DiskJob::LoadRecords { .. }
        | DiskJob::FindOffset(..)
        | DiskJob::AdvanceLogStart(..)
        | DiskJob::Truncate(..)
        | DiskJob::TruncateFully(..)
        | DiskJob::Restart(_)
        | DiskJob::FindUpload(..)
        | DiskJob::Forecast(..)
        | DiskJob::ReadSnapshot { .. }
        | DiskJob::ApplyRetention { .. }
        | DiskJob::Clean(_)
        | DiskJob::Scrub(_)
        | DiskJob::Repair(_)
        | DiskJob::Move(_)
        | DiskJob::Roll(_)
        | DiskJob::Delete(_)
        | DiskJob::KeepDeleted(_)
        | DiskJob::MarkStray(_)
        | DiskJob::InspectStray(_)
        | DiskJob::DeleteStray(..)
        | DiskJob::DescribeLogDirs(_)
        | DiskJob::WriteQuorumState(_)
        | DiskJob::WriteSnapshot { .. }
        | DiskJob::VerifyMetadata { .. }
        | DiskJob::RebuildMetadataLog(_)
        | DiskJob::SetAsideQuorumState
        | DiskJob::TrimMetadata(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, Timestamp};
    use ottla_protocol::records::{BatchBuilder, BatchView, NewRecord};
    use ottla_storage_api::log::{LogWrite, PendingBatch};

    use super::*;

    fn append(value_bytes: usize) -> DiskJob {
        let mut builder = BatchBuilder::new();
        let now = Timestamp::new(1);
        builder.push(&NewRecord { timestamp: now, key: None, value: Some(&vec![0; value_bytes]), headers: &[] });
        let bytes = builder.build();
        let summary = BatchView::parse(&bytes).unwrap().to_summary().unwrap();
        let batch = PendingBatch { bytes, summary, base_offset: Offset::ZERO, leader_epoch: LeaderEpoch::new(0) };
        DiskJob::Append(LogWrite::new(LogId::METADATA, vec![batch], now))
    }

    #[test]
    fn appends_run_inline_only_within_the_budget_and_on_a_fast_disk() {
        let append = append(200 * 1024);
        let flush = DiskJob::Flush(LogId::METADATA, Offset::ZERO);
        let mut budget = InlineBudget::default();
        assert!(!budget.admit([&flush, &append], DiskState::Congested));
        assert!(budget.admit([&flush], DiskState::Congested));
        for index in 0..20 {
            assert_eq!(budget.admit([&append], DiskState::Fast), index < 10);
        }
        assert!(budget.admit([&flush], DiskState::Fast));
    }

    #[test]
    fn a_slow_append_marks_the_disk_as_congested_for_a_while() {
        let congestion = Congestion::default();
        let at_ms = |ms| Mono::from_micros(0).plus_ms(ms);
        congestion.on_append(at_ms(0), at_ms(99));
        assert_eq!(congestion.state(at_ms(99)), DiskState::Fast);
        congestion.on_append(at_ms(100), at_ms(200));
        assert_eq!([5199, 5200].map(|ms| congestion.state(at_ms(ms))), [DiskState::Congested, DiskState::Fast]);
    }
}
