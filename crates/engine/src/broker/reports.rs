//! What the disks report on the logs of replicas.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::log::{
    AppendReport, DiskJob, DiskReport, FaultKind, FlushReport, LogId, LogState, RemovedSegments, StorageFault, Ticket,
};
use ottla_protocol::records::{CheckedBatch, RecordRefusal};

use super::Broker;
use crate::context::{Context, Timer};
use crate::effect::Effect;
use crate::event::{Cause, ExpiryReason};
use crate::replica::{Advance, Completion, Replica};

/// How long a log for which there was no disk space waits before it is opened again, in ms.
const OPEN_AGAIN_MS: i64 = 5_000;

impl Broker {
    /// Record bytes are checked.
    pub(crate) fn records_checked(
        &mut self,
        ticket: Ticket,
        results: Vec<Result<CheckedBatch, RecordRefusal>>,
        cx: &mut Context<'_>,
    ) {
        self.produces.checked(ticket, results, &mut self.replicas, cx);
    }

    /// A disk job of a replica's log, or of a folder, is done.
    pub(crate) fn on_disk_report(&mut self, report: DiskReport, cx: &mut Context<'_>) {
        let mut faults = Vec::new();
        match report {
            DiskReport::Opened(log, result) => self.log_opened(log, result, cx),
            DiskReport::Appended(log, result) => self.appended(log, result, cx),
            DiskReport::Flushed(log, result) => self.flushed(log, result, cx),
            DiskReport::Read(ticket, results) => {
                faults = results.iter().filter_map(|result| result.as_ref().err().cloned()).collect();
                self.fetches.read_done(ticket, results, &self.replicas, cx);
            }
            DiskReport::OffsetFound(ticket, result) => {
                faults.extend(result.as_ref().err().cloned());
                self.queries.offset_found(ticket, result, cx);
            }
            DiskReport::LogStartAdvanced(log, result) => self.log_start_advanced(log, result, cx),
            DiskReport::RetentionApplied(log, result) => self.retention_applied(log, result, cx),
            DiskReport::Cleaned(log, result) => self.log_cleaned(log, result, cx),
            DiskReport::Deleted(log, result) => {
                self.log_deleted(log, cx);
                faults.extend(result.err());
            }
            DiskReport::FolderFailed(fault) => faults.push(fault),
            DiskReport::FoldersDescribed(ticket, folders) if self.withdrawals.requested(ticket) => {
                self.free_space_measured(&folders, cx);
            }
            DiskReport::FoldersDescribed(ticket, folders) => {
                self.queries.folders_described(ticket, folders, &self.replicas, cx)
            }
            DiskReport::RecordsLoaded(log, result) => {
                faults.extend(result.as_ref().err().cloned());
                self.groups.loaded(log, result, &self.replicas, cx);
            }
            DiskReport::QuorumStateWritten(_) | DiskReport::SnapshotWritten(..) | DiskReport::SnapshotRead(_) => {
                unreachable!("the quorum's reports have an owner of their own")
            }
        }
        for fault in &faults {
            self.on_fault(fault, cx);
        }
    }

    fn log_opened(&mut self, log: LogId, result: Result<LogState, StorageFault>, cx: &mut Context<'_>) {
        self.adopt_replacement(log, &result, cx);
        if self.replicas.get(log).is_some_and(Replica::is_realigning) {
            return self.realigned(log, result, cx);
        }
        let Some(replica) = self.replicas.get_mut(log).filter(|replica| replica.is_opening()) else {
            // A partition that failed meanwhile holds up neither the node nor the answer to who created it.
            return self.no_longer_opening(log, cx);
        };
        match result {
            Err(fault) if fault.kind == FaultKind::Full => {
                replica.opening_found_disk_full();
                cx.timers.set(cx.now.mono.plus_ms(OPEN_AGAIN_MS), Timer::Open(log));
                self.on_fault(&fault, cx);
                self.hand_over_full_replica(log, 0, cx);
            }
            Ok(state) => {
                let may_lack_records = state.created || state.lost_below.is_some();
                replica.opened(state, &mut cx.events);
                cx.effects.push(Effect::Disk(DiskJob::NoteHighWatermark(log, replica.high_watermark())));
                self.groups.partition_changed(log, &mut self.replicas, cx);
                self.expect_cleaning(log, cx);
                self.follow_leader(log);
                self.watch_followers(log, cx);
                if may_lack_records {
                    self.retract_clean_shutdown(log, cx);
                }
                self.moved.insert(log);
                self.advance_withdrawal(log, cx);
                self.tell_directories(cx);
            }
            Err(fault) => {
                if fault.kind == FaultKind::Offline && fault.folder.is_none() {
                    replica.log_dir_missing(&fault, &mut cx.events);
                    self.without_folder.insert(log);
                } else {
                    replica.storage_failed(&fault, &mut Vec::new(), &mut cx.events);
                }
                self.replica_failed(log, &fault, cx);
                self.on_fault(&fault, cx);
            }
        }
        self.serve_early_followers(log, cx);
        self.no_longer_opening(log, cx);
    }

    fn appended(&mut self, log: LogId, result: Result<AppendReport, StorageFault>, cx: &mut Context<'_>) {
        let size_bytes = result.as_ref().ok().map(|report| report.size_bytes);
        let has_rolled = result.as_ref().is_ok_and(|report| report.rolled);
        let mut refused = None;
        self.on_replica(log, cx, |replica, done, cx| match result {
            Ok(report) => (replica.appended(&report, cx.now, done, cx.effects, &mut cx.events), None),
            Err(fault) if fault.kind == FaultKind::Full => {
                refused = replica
                    .append_found_disk_full(&fault, done, cx.effects, &mut cx.events)
                    .map(|append| (append, fault));
                (Advance::default(), None)
            }
            Err(fault) => {
                replica.storage_failed(&fault, done, &mut cx.events);
                (Advance::default(), Some(fault))
            }
        });
        if let Some((append, fault)) = refused {
            self.fetchers.put_off(log, cx.now.mono, cx.config.replication.fetch_backoff_ms);
            self.on_disk_full(&fault, append, cx);
            self.hand_over_full_replica(log, append.size_bytes, cx);
        } else if let Some(size_bytes) = size_bytes {
            self.on_log_written(log, size_bytes, cx);
        }
        if has_rolled {
            self.expect_cleaning(log, cx);
        }
    }

    /// The end of a log that was cut, or whose last append found no disk space.
    fn realigned(&mut self, log: LogId, result: Result<LogState, StorageFault>, cx: &mut Context<'_>) {
        self.on_replica(log, cx, |replica, done, cx| match result {
            Ok(state) => (replica.realigned(&state, cx.now, done, cx.effects, &mut cx.events), None),
            Err(fault) if fault.kind == FaultKind::Full => {
                replica.realigning_found_disk_full();
                cx.timers.set(cx.now.mono.plus_ms(OPEN_AGAIN_MS), Timer::Open(log));
                (Advance::default(), Some(fault))
            }
            Err(fault) => {
                replica.storage_failed(&fault, done, &mut cx.events);
                (Advance::default(), Some(fault))
            }
        });
        self.serve_early_followers(log, cx);
        // A coordinator may have waited for records that are gone.
        self.groups.committed(log, &self.replicas, cx);
    }

    fn flushed(&mut self, log: LogId, result: Result<FlushReport, StorageFault>, cx: &mut Context<'_>) {
        self.on_replica(log, cx, |replica, done, cx| match result {
            Ok(report) => (replica.flushed(report, cx.now, done, cx.effects, &mut cx.events), None),
            Err(fault) => {
                replica.storage_failed(&fault, done, &mut cx.events);
                (Advance::default(), Some(fault))
            }
        });
    }

    fn log_start_advanced(&mut self, log: LogId, result: Result<Offset, StorageFault>, cx: &mut Context<'_>) {
        let answer = result.as_ref().copied().map_err(|fault| match fault.kind {
            FaultKind::Missing => ErrorCode::UnknownTopicOrPartition,
            FaultKind::Full | FaultKind::Io | FaultKind::Corrupt | FaultKind::Offline => ErrorCode::KafkaStorageError,
        });
        self.on_replica(log, cx, |replica, done, cx| match result {
            Ok(to) => {
                // The move is the answer to a request, which the queue of requests knows; here it is the node's own.
                let reason = ExpiryReason::DeleteRecords;
                replica.log_start_advanced(to, reason, 0, Cause::Node, done, &mut cx.events);
                (Advance::default(), None)
            }
            Err(fault) => (Advance::default(), Some(fault)),
        });
        // After `on_replica`, which would retry at once and spin on a full disk.
        if let Some(replica) = self.replicas.get_mut(log).filter(|_| answer.is_err()) {
            replica.log_start_not_saved();
        }
        let lowest = self.replicas.get(log).map_or(Offset::ZERO, Replica::lowest_log_start);
        self.queries.start_moved(log, answer, lowest, cx);
    }

    fn retention_applied(
        &mut self,
        log: LogId,
        result: Result<Vec<RemovedSegments>, StorageFault>,
        cx: &mut Context<'_>,
    ) {
        self.on_replica(log, cx, |replica, done, cx| match result {
            Ok(passes) => {
                for pass in passes {
                    let reason = ExpiryReason::from(pass.reason);
                    let to = pass.log_start_offset;
                    replica.log_start_advanced(to, reason, pass.segments, Cause::Timer, done, &mut cx.events);
                }
                (Advance::default(), None)
            }
            Err(fault) => (Advance::default(), Some(fault)),
        });
    }

    /// Lets one replica act, and everybody hear what came of it.
    pub(super) fn on_replica(
        &mut self,
        log: LogId,
        cx: &mut Context<'_>,
        act: impl FnOnce(&mut Replica, &mut Vec<Completion>, &mut Context<'_>) -> (Advance, Option<StorageFault>),
    ) {
        let mut done = Vec::new();
        // A log that was deleted meanwhile has no replica any more; whoever waited for it has been told.
        let Some(replica) = self.replicas.get_mut(log) else { return };
        let was_online = replica.is_online();
        let (advance, fault) = act(replica, &mut done, cx);
        replica.follow_log_start(cx.effects);
        let went_offline = was_online && !replica.is_online();
        if let Some(due) = replica.flush_due() {
            cx.timers.set(due, Timer::Flush(log));
        }
        self.complete(done, cx);
        self.fetches.advanced(log, advance, &self.replicas, cx);
        self.fetchers.log_changed(log);
        if advance.visible_bytes > 0 {
            self.groups.committed(log, &self.replicas, cx);
        }
        if went_offline {
            self.fetches.changed(log, &self.replicas, cx);
            self.follow_leader(log);
            self.queries.log_gone(log, ErrorCode::KafkaStorageError, cx);
            self.groups.partition_changed(log, &mut self.replicas, cx);
            match &fault {
                Some(fault) => self.replica_failed(log, fault, cx),
                None => self.withdrawals.forget(log),
            }
        }
        if let Some(fault) = fault {
            self.on_fault(&fault, cx);
        }
    }

    /// Has every log drop what its settings no longer keep, and forget producers that have been silent for long.
    pub(super) fn apply_retention(&mut self, cx: &mut Context<'_>) {
        cx.timers.set(cx.now.mono.plus_ms(cx.config.log_retention_check_interval_ms.max(1)), Timer::Retention);
        self.full_folders.expect_space();
        let (now, producer_id_expiration_ms) = (cx.now.wall, cx.config.producer_id_expiration_ms);
        for replica in self.replicas.iter().filter(|replica| replica.is_online()) {
            let job = DiskJob::ApplyRetention { log: replica.log, now, producer_id_expiration_ms };
            cx.effects.push(Effect::Disk(job));
        }
    }
}
