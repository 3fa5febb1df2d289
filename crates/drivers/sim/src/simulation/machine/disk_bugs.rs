//! Injected storage bugs: altered disk jobs and falsified reports.

use std::sync::Arc;

use ottla_protocol::ids::{LogId, Offset, Timestamp};
use ottla_protocol::records::{BatchBuilder, BatchView, NewRecord, Record, RecordIter, Records};
use ottla_storage_api::log::{
    AppendReport, DiskJob, DiskReport, FlushReport, LogState, LogWrite, PendingBatch, ProducerExpiration, ReadSlice,
    StorageError, StorageErrorKind,
};

use super::super::{InjectedBug, PlannedTopic};
use super::Machine;

/// A month, in ms.
const MONTH_MS: i64 = 2_592_000_000;

impl Machine {
    /// Applies the injected bug to a job. Returns `None` if the job must run, and `Some` if it must be skipped. The
    /// inner option holds the fake report to deliver, if there is one.
    pub(super) fn tamper_with_job(&mut self, job: &mut DiskJob) -> Option<Option<DiskReport>> {
        let process = self.process.as_ref()?;
        match (self.plan.bug, job) {
            (InjectedBug::FreeSpaceIsNotSeen, DiskJob::Append(write)) if process.hit_disk_full.contains(&write.log) => {
                let log_dir = process.opened.get(&write.log).map(|opened| opened.log_dir);
                let detail = "injected bug: the disk is full".to_owned();
                let error = StorageError { kind: StorageErrorKind::Full, log_dir, detail };
                Some(Some(DiskReport::Appended(write.log, Err(error))))
            }
            (InjectedBug::RecreatedTopicInheritsLog, DiskJob::Open(open)) => {
                self.log_aliases.on_open(open);
                None
            }
            (InjectedBug::RecreatedTopicInheritsLog, DiskJob::Delete(log)) => {
                Some(Some(DiskReport::Deleted(*log, Ok(()))))
            }
            (InjectedBug::RecreatedTopicInheritsLog, DiskJob::MarkStray(_)) => Some(None),
            (InjectedBug::RetentionIgnoresPolicy, DiskJob::Open(open)) if open.config.cleanup_policy.compact => {
                let config = Arc::make_mut(&mut open.config);
                config.cleanup_policy.delete = true;
                config.retention_ms.get_or_insert(1_000);
                None
            }
            (InjectedBug::KeysCollide, DiskJob::Append(write)) if write.log != LogId::METADATA => {
                write.batches.iter_mut().for_each(merge_keys);
                None
            }
            (InjectedBug::CompactionIgnoresTransactions, DiskJob::Append(write)) => {
                let topic = process.node.image().topics.by_id(write.log.topic_id);
                if topic.and_then(|topic| self.plan.topic(&topic.name)).is_some_and(PlannedTopic::is_compacted) {
                    write.batches.iter_mut().for_each(hide_transaction);
                }
                None
            }
            (InjectedBug::AppendIsSkipped, DiskJob::Append(write)) if self.bug_random.chance(1, 50) => {
                fake_append_report(write).map(|done| Some(DiskReport::Appended(write.log, Ok(done))))
            }
            (InjectedBug::FlushIsSkipped, DiskJob::Flush(log, up_to)) => {
                let done = FlushReport { up_to: *up_to };
                self.log_history.flushed(*log, *up_to);
                Some(Some(DiskReport::Flushed(*log, Ok(done))))
            }
            (InjectedBug::RepairIsSkipped, DiskJob::Repair(repair)) => {
                Some(Some(DiskReport::Repaired(repair.log, Ok(0))))
            }
            (InjectedBug::ScrubIsSkipped, DiskJob::Scrub(_)) => Some(None),
            (InjectedBug::LogStartIsForgotten, DiskJob::AdvanceLogStart(log, to, _)) => {
                Some(Some(DiskReport::LogStartAdvanced(*log, Ok(*to))))
            }
            (InjectedBug::HoldIsIgnored, DiskJob::ApplyRetention { limits, .. }) => {
                limits.log_start_offset = Offset::new(i64::MAX);
                None
            }
            (InjectedBug::RetentionIsEarly, DiskJob::ApplyRetention { now, .. }) => {
                *now = Timestamp::new(now.get() + MONTH_MS);
                None
            }
            _ => None,
        }
    }

    /// Applies the injected bug to a job's report.
    #[expect(clippy::wildcard_enum_match_arm, reason = "injected bugs affect only these reports")]
    pub(super) fn tamper_with_report(&mut self, job: &DiskJob, report: &mut DiskReport) {
        let node = self.node_id();
        let Some(process) = &mut self.process else { return };
        match (self.plan.bug, job, report) {
            (InjectedBug::ProducersAreForgotten, _, DiskReport::Opened(log, Ok(_))) => {
                process.manager.expire_producers(*log, Timestamp::new(i64::MAX), ProducerExpiration::after(0));
            }
            (InjectedBug::TruncatesToHighWatermark, DiskJob::Open(_), DiskReport::Opened(log, done)) => {
                let committed = done.as_ref().map_or(Offset::ZERO, |state| state.high_watermark);
                *done = process.manager.truncate(*log, committed).map(Box::new);
            }
            (bug, _, DiskReport::Opened(_, Ok(state))) => tamper_with_state(bug, state),
            (InjectedBug::FollowersForgetProducers, _, DiskReport::Appended(log, Ok(_))) => {
                let leader = process.node.image().partition(*log).and_then(|partition| partition.leader);
                if leader != Some(node) {
                    process.manager.expire_producers(*log, Timestamp::new(i64::MAX), ProducerExpiration::after(0));
                }
            }
            (bug, DiskJob::Append(write), DiskReport::Appended(log, done)) => {
                let Err(error) = &*done else { return };
                let is_ignored = match bug {
                    InjectedBug::DiskFullIsIgnored => error.kind == StorageErrorKind::Full,
                    InjectedBug::LogDirFailureIsIgnored => error.kind != StorageErrorKind::Full,
                    _ => false,
                };

                if bug == InjectedBug::FreeSpaceIsNotSeen && error.kind == StorageErrorKind::Full {
                    process.hit_disk_full.insert(*log);
                }
                if is_ignored && let Some(fake) = fake_append_report(write) {
                    *done = Ok(fake);
                }
            }
            (InjectedBug::FlushErrorIsIgnored, DiskJob::Flush(log, up_to), DiskReport::Flushed(_, done))
                if done.is_err() =>
            {
                *done = Ok(FlushReport { up_to: *up_to });
                self.log_history.flushed(*log, *up_to);
            }
            (InjectedBug::CorruptReadIsEmpty, DiskJob::Read(_, reads, _), DiskReport::Read(_, results)) => {
                for (read, result) in reads.iter().zip(results) {
                    if result.as_ref().is_err_and(|error| error.kind == StorageErrorKind::Corrupt) {
                        let records = Records::EMPTY;
                        let next_offset = read.from;
                        *result = Ok(ReadSlice::new(records, next_offset, None));
                    }
                }
            }
            (InjectedBug::AbortedIndexIsLost, _, DiskReport::Read(_, results)) => {
                results.iter_mut().flatten().for_each(|slice| slice.aborted.clear());
            }
            (InjectedBug::OmissionsAreNotSent, _, DiskReport::Read(_, results)) => {
                results.iter_mut().flatten().for_each(|slice| slice.omissions = None);
            }
            (InjectedBug::SearchOvershoots, _, DiskReport::OffsetFound(_, Ok(Some(found)))) => {
                found.offset = found.offset.next();
            }
            _ => {}
        }
    }
}

fn tamper_with_state(bug: InjectedBug, state: &mut LogState) {
    if bug == InjectedBug::RecoveryTruncatesTooMuch && state.log_end_offset > state.log_start_offset {
        truncate_to(state, Offset::new(state.log_end_offset.get() - 1));
    }
    if bug == InjectedBug::DroppedFsyncEmptiesLog && state.lost_below.is_some() {
        truncate_to(state, state.log_start_offset);
    }
}

fn truncate_to(state: &mut LogState, end: Offset) {
    state.log_end_offset = end;
    state.high_watermark = state.high_watermark.min(end);
}

/// Builds the report of a successful append. Returns `None` for the metadata log, which the node needs intact.
fn fake_append_report(write: &LogWrite) -> Option<AppendReport> {
    let first = write.batches.first()?;
    let last = write.batches.last()?;
    (write.log != LogId::METADATA).then(|| AppendReport {
        base_offset: first.base_offset,
        log_end_offset: Offset::new(last.base_offset.get() + i64::from(last.summary.offset_count)),
        size_bytes: u64::from(last.summary.size_bytes),
        segment_base: Offset::ZERO,
        rolled: false,
    })
}

/// Clears the lowest bit of every key in a batch, so that pairs of keys collide.
fn merge_keys(batch: &mut PendingBatch) {
    rebuild(batch, batch.summary.is_transactional, |key| key.last_mut().into_iter().for_each(|last| *last &= !1));
}

/// Clears a batch's transactional attribute, so that the storage treats the batch as non-transactional.
fn hide_transaction(batch: &mut PendingBatch) {
    rebuild(batch, false, |_| {});
}

/// Re-encodes a data batch with the given transactional attribute, and applies `alter_key` to each key.
fn rebuild(batch: &mut PendingBatch, is_transactional: bool, alter_key: impl Fn(&mut [u8])) {
    if batch.summary.is_control {
        return;
    }
    let Ok(view) = BatchView::parse(&batch.bytes) else { return };
    let header = *view.header();

    let body = view.decompressed(u64::MAX);
    let (Ok(body), Ok(mut builder)) = (body, BatchBuilder::from_header(&header, None)) else { return };
    for record in RecordIter::new(&header, &body).map_while(Result::ok) {
        let mut key = record.key.unwrap_or_default().to_vec();
        alter_key(&mut key);
        let Record { timestamp, value, .. } = record;
        builder.push(&NewRecord { timestamp, key: Some(&key), value, headers: &[] });
    }

    let bytes = builder.transactional(is_transactional).build();
    if let Some(summary) = BatchView::parse(&bytes).ok().and_then(|view| view.header().to_summary().ok()) {
        *batch = PendingBatch { bytes, summary, ..batch.clone() };
    }
}
