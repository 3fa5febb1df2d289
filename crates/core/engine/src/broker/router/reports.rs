//! Handles the results of disk jobs for replicas.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Offset, Uuid};
use ottla_protocol::records::{CheckedRecords, ValidationError};
use ottla_storage_api::log::{
    AppendReport, DiskJob, DiskReport, FlushReport, LogState, RetentionReport, StorageError, StorageErrorKind, Ticket,
};

use super::Broker;
use crate::broker::storage::retention;
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::metadata::{HostedPartition, OFFSETS_TOPIC, topic_config};
use crate::primitives::disk_progress::ReadId;
use crate::replica::{Advance, Replica};

/// The backoff before retrying to open a log on a full disk.
const OPEN_RETRY_MS: i64 = 5_000;

impl Broker {
    /// Handles the results of record validation for a produce request.
    pub(crate) fn on_records_checked(
        &mut self,
        ticket: Ticket,
        results: Vec<Result<CheckedRecords, ValidationError>>,
        cx: &mut Context<'_>,
    ) {
        self.produces.on_records_checked(ticket, results, &mut self.shared.replicas, &mut self.verifier, cx);
    }

    /// Notes whether a disk report for the metadata log shows that its directory is full, or writable again.
    pub(crate) fn on_metadata_log_report(&mut self, report: &DiskReport, log_dir: Option<Uuid>, cx: &mut Context<'_>) {
        self.log_dirs.on_metadata_log_report(report, log_dir, cx);
    }

    /// Handles the result of a disk job for a replica's log or a log directory.
    pub(crate) fn on_disk_report(&mut self, report: DiskReport, cx: &mut Context<'_>) {
        let mut errors = Vec::new();
        match report {
            DiskReport::Flushed(log, result) if self.logs.end_abandoned_flush(log) => {
                self.with_replica(log, cx, |replica, _, cx| {
                    replica.unblock_flush(cx.now, cx.effects);
                    (Advance::default(), None)
                });
                errors.extend(result.err());
            }
            // Ignore the results of jobs that were issued before the log's deletion. A reassignment has since added the
            // replica again, and the results do not apply to the new replica.
            DiskReport::Opened(log, _)
            | DiskReport::Appended(log, _)
            | DiskReport::LogStartAdvanced(log, _)
            | DiskReport::RetentionApplied(log, _)
                if self.logs.is_deleting(log) && self.shared.replicas.get(log).is_some() => {}
            DiskReport::Opened(log, result) => self.on_log_opened(log, result.map(|state| *state), cx),
            DiskReport::Appended(log, result) => self.on_appended(log, result, cx),
            DiskReport::Flushed(log, result) => self.on_flushed(log, result, cx),
            DiskReport::Read(ticket, results) => {
                self.stalls.on_read_done(ReadId::Fetch(ticket));
                errors = results.iter().filter_map(|result| result.as_ref().err().cloned()).collect();
                if results.iter().flatten().any(|read| read.needs_examination) {
                    self.scrubber.examine_suspects(&self.shared, cx);
                }

                if self.shares.is_reading(ticket) {
                    self.shares.on_read_done(ticket, results, &self.shared.replicas, cx);
                } else {
                    self.fetches.on_read_done(ticket, results, &self.shared.replicas, cx);
                }
            }
            DiskReport::OffsetFound(ticket, result) => {
                errors.extend(result.as_ref().err().cloned());
                if self.shares.is_searching(ticket) {
                    self.shares.on_offset_found(ticket, &result, &self.shared.replicas, cx);
                } else {
                    self.queries.on_offset_found(ticket, result, cx);
                }
            }
            DiskReport::Forecast(ticket, results) => {
                errors.extend(results.iter().filter_map(|result| result.as_ref().err().cloned()));
                self.retention.holds.on_forecast(ticket, &results);
                self.queries.on_forecast(ticket, results, cx);
            }
            DiskReport::UploadFound(ticket, result) => {
                errors.extend(result.as_ref().err().cloned());
                self.remote.on_upload_found(ticket, result, &mut self.shared.replicas, cx);
            }
            DiskReport::LogStartAdvanced(log, Ok(start)) => self.on_log_start_saved(log, start, cx),
            DiskReport::LogStartAdvanced(log, Err(error)) => self.on_log_start_save_failed(log, &error, cx),
            DiskReport::RetentionApplied(log, result) => self.on_retention_applied(log, result, cx),
            DiskReport::Cleaned(log, result) => {
                self.cleaner.on_cleaned(log, &result, &mut self.shared.replicas, cx);
                if let Err(error) = &result {
                    self.on_storage_error(error, cx);
                }
                self.cleaner.start_jobs(&self.shared, cx);
            }
            DiskReport::Scrubbed(result) => self.on_scrubbed(result, cx),
            DiskReport::StrayMarked => self.strays.on_marked(&self.shared, cx),
            DiskReport::StrayInspected(stray) => self.strays.on_inspected(stray.map(|it| *it), &self.shared, cx),
            DiskReport::Repaired(_, result) => self.on_repaired(result, cx),
            DiskReport::Moved(log, result) => self.on_moved(log, &result, cx),
            DiskReport::Deleted(log, result) => {
                self.stalls.on_log_deleted(log);
                self.remote.deleted().on_closed(log, result.is_ok());

                if let Some(abandoned) = self.logs.on_deleted(log, &self.shared.replicas, cx) {
                    self.finish_opening(abandoned, cx);
                }
                errors.extend(result.err());
            }
            DiskReport::LogDirFailed(error) => errors.push(error),
            DiskReport::LogDirsDescribed(ticket, dirs) if self.withdrawals.requested(ticket) => {
                self.withdrawals().on_free_space_measured(&dirs, cx);
            }
            DiskReport::LogDirsDescribed(ticket, dirs) if self.log_dirs.requested(ticket) => {
                self.log_dirs.on_measured(&dirs, cx);
            }
            DiskReport::LogDirsDescribed(ticket, dirs) if self.retention.holds.requested(ticket) => {
                self.on_hold_space_measured(&dirs, cx);
            }
            DiskReport::LogDirsDescribed(ticket, dirs) => self.on_log_dirs_described(ticket, dirs, cx),
            DiskReport::RecordsLoaded(log, result) => {
                self.stalls.on_read_done(ReadId::Load(log));
                errors.extend(result.as_ref().err().cloned());
                self.coordinators.on_records_loaded(log, &result, &self.shared.replicas, cx);
            }
            DiskReport::QuorumStateWritten(_)
            | DiskReport::SnapshotWritten(..)
            | DiskReport::SnapshotRead(_)
            | DiskReport::MetadataVerified(_)
            | DiskReport::MetadataLogRebuilt(_) => {
                unreachable!("the node routes these reports to the Raft layer")
            }
        }

        for error in &errors {
            self.on_storage_error(error, cx);
        }
    }

    fn on_log_opened(&mut self, log: LogId, result: Result<LogState, StorageError>, cx: &mut Context<'_>) {
        if self.withdrawals.is_replacing(log) {
            self.adopt_replacement(log, &result, cx);
        }

        if self.shared.replicas.get(log).is_some_and(Replica::is_reopening) {
            return self.on_log_reopened(log, result, cx);
        }

        let Some(replica) = self.shared.replicas.get_mut(log).filter(|replica| replica.is_opening()) else {
            // The replica has failed or was deleted in the meantime. It must not block startup or the response to
            // CreateTopics.
            return self.finish_opening(log, cx);
        };

        match result.and_then(|state| check_epochs(replica, state)) {
            Err(error) if error.kind == StorageErrorKind::Full => {
                replica.on_open_disk_full();
                cx.timers.set(cx.now.mono.plus_ms(OPEN_RETRY_MS), Timer::Open(log));
                self.on_storage_error(&error, cx);
                self.withdrawals().hand_over_full_replica(log, 0, cx);
            }
            Ok(state) => {
                let may_lack_records = state.created || state.lost_below.is_some();
                replica.suspect_loss(&state, self.lifecycle.is_recovering_from_crash(self.shared.state));

                let needs_examination = state.needs_examination;
                replica.on_opened(state, &mut cx.events);
                cx.effects.push(Effect::Disk(DiskJob::UpdateHighWatermark(log, replica.high_watermark())));
                self.coordinators.on_partition_changed(log, &self.shared.replicas, cx);
                self.cleaner.schedule(log, &self.shared.replicas, cx);
                self.follow_leader(log);
                self.isr.schedule_check(log, &self.shared.replicas, cx);

                if may_lack_records {
                    self.lifecycle.retract_clean_shutdown(log, &self.log_dirs, &mut self.shared, cx);
                }

                self.on_state_reported(log, needs_examination, cx);
                self.dir_assignments.queue(log);
                self.withdrawals().advance(log, cx);
                self.withdrawals().send_assignments(cx);
            }
            Err(error) => {
                if error.kind == StorageErrorKind::Offline && error.log_dir.is_none() {
                    replica.on_log_dir_missing(&error, &mut cx.events);
                    self.logs.mark_log_dir_missing(log);
                } else {
                    replica.on_storage_error(&error, &mut Vec::new(), &mut cx.events);
                }

                if error.kind == StorageErrorKind::Corrupt {
                    // As the only ISR member, this replica would keep the intact ones from rejoining.
                    self.lifecycle.retract_clean_shutdown(log, &self.log_dirs, &mut self.shared, cx);
                }

                self.withdrawals().on_replica_failed(log, cx);
                self.on_storage_error(&error, cx);
            }
        }

        self.advance_move(log, cx);
        self.serve_early_followers(log, cx);
        self.finish_opening(log, cx);
    }

    /// If `result` is the empty log that replaces a corrupt log, creates a new replica in the `Opening` state.
    fn adopt_replacement(&mut self, log: LogId, result: &Result<LogState, StorageError>, cx: &mut Context<'_>) {
        let is_created = result.as_ref().is_ok_and(|state| state.created);
        let replica = if is_created
            && let Some(topic) = cx.image.topics.by_id(log.topic_id)
            && let Some(hosted) = HostedPartition::of(topic, log.partition, cx.config.node_id)
        {
            Some(self.logs.new_replica(&hosted, topic_config(cx.image, &self.static_config, topic), cx))
        } else {
            None
        };
        self.withdrawals().on_replacement_opened(log, replica.is_some(), cx);

        if let Some(replica) = replica {
            cx.effects.push(Effect::Disk(DiskJob::Configure(log, replica.config.log.clone())));
            self.cleaner.forget(log, cx.timers);
            self.repairs.forget(log);
            self.shared.replicas.insert(replica);
        } else if let Err(error) = result {
            self.on_storage_error(error, cx);
        }
    }

    fn on_appended(&mut self, log: LogId, result: Result<AppendReport, StorageError>, cx: &mut Context<'_>) {
        let size_bytes = result.as_ref().ok().map(|report| report.size_bytes);
        let has_rolled = result.as_ref().is_ok_and(|report| report.rolled);
        let mut starts_compaction_lag = false;
        let mut failed = None;
        self.with_replica(log, cx, |replica, done, cx| match result {
            Ok(report) => {
                starts_compaction_lag = replica.config.log.max_compaction_lag_ms.is_some()
                    && replica.log_end_offset() == report.segment_base;
                (replica.on_appended(&report, cx.now, done, cx.effects, &mut cx.events), None)
            }
            Err(error) if error.kind == StorageErrorKind::Full => {
                failed =
                    replica.on_append_disk_full(&error, done, cx.effects, &mut cx.events).map(|append| (append, error));
                (Advance::default(), None)
            }
            Err(error) => {
                replica.on_storage_error(&error, done, &mut cx.events);
                (Advance::default(), Some(error))
            }
        });

        if let Some((append, error)) = failed {
            self.fetchers.back_off(log, cx);
            self.log_dirs.on_disk_full(&error, append, cx);
            self.withdrawals().hand_over_full_replica(log, append.size_bytes, cx);

            // The log may have rolled before the append, and only compaction can make room for groups again.
            if self.shared.replicas.get(log).is_some_and(|replica| *replica.name.topic == *OFFSETS_TOPIC) {
                self.cleaner.schedule(log, &self.shared.replicas, cx);
            }
        } else if let Some(size_bytes) = size_bytes {
            self.log_dirs.on_log_written(log, size_bytes, &self.shared.replicas, cx);
        }

        if has_rolled || starts_compaction_lag {
            self.cleaner.schedule(log, &self.shared.replicas, cx);
            self.coordinators.share_state.on_rolled(log, cx);
            self.remote.touch(log);
        }
    }

    /// Handles the result of reopening a log after a truncation, or after an append failed on a full disk.
    fn on_log_reopened(&mut self, log: LogId, result: Result<LogState, StorageError>, cx: &mut Context<'_>) {
        let needs_examination = result.as_ref().is_ok_and(|state| state.needs_examination);
        self.with_replica(log, cx, |replica, done, cx| match result {
            Ok(state) => (replica.on_reopened(&state, cx.now, done, cx.effects, &mut cx.events), None),
            Err(error) if error.kind == StorageErrorKind::Full => {
                replica.on_reopen_disk_full();
                cx.timers.set(cx.now.mono.plus_ms(OPEN_RETRY_MS), Timer::Open(log));
                (Advance::default(), Some(error))
            }
            Err(error) => {
                replica.on_storage_error(&error, done, &mut cx.events);
                (Advance::default(), Some(error))
            }
        });
        self.serve_early_followers(log, cx);

        // A coordinator that is loading this partition may be waiting for records that the truncation removed, so let
        // it check again.
        self.coordinators.continue_loading(log, &self.shared.replicas, cx);
        self.on_state_reported(log, needs_examination, cx);
    }

    /// Handles the damage and the loss that recovery or a truncation has met.
    fn on_state_reported(&mut self, log: LogId, needs_examination: bool, cx: &mut Context<'_>) {
        self.update_damage(log, cx);
        self.remote.touch(log);

        if needs_examination {
            self.scrubber.examine_suspects(&self.shared, cx);
        }
        if self.shared.replicas.get(log).is_some_and(Replica::has_loss_to_report) {
            self.isr.maybe_propose(log, &mut self.shared, cx);
        }
    }

    fn on_flushed(&mut self, log: LogId, result: Result<FlushReport, StorageError>, cx: &mut Context<'_>) {
        self.with_replica(log, cx, |replica, done, cx| match result {
            Ok(report) => (replica.on_flushed(report, cx.now, done, cx.effects, &mut cx.events), None),
            Err(error) => {
                replica.on_flush_failed(&error, done, &mut cx.events);
                (Advance::default(), Some(error))
            }
        });
    }

    fn on_log_start_saved(&mut self, log: LogId, start: Offset, cx: &mut Context<'_>) {
        self.with_replica(log, cx, |replica, done, cx| {
            replica.on_log_start_saved(start, done, &mut cx.events);
            (Advance::default(), None)
        });

        self.remote.touch(log);
        self.check_low_watermark(log, cx);

        // A follower would otherwise keep expired segments for up to one check interval longer than its leader.
        if self.shared.replicas.get(log).is_some_and(|replica| !replica.is_leader()) {
            retention::apply_to(log, &mut self.shared.replicas, cx);
        }
    }

    fn on_log_start_save_failed(&mut self, log: LogId, error: &StorageError, cx: &mut Context<'_>) {
        // `with_replica` would retry at once, which is a busy loop on a full disk.
        let Some(replica) = self.shared.replicas.get_mut(log) else { return };
        replica.on_log_start_save_failed();

        let is_missing = error.kind == StorageErrorKind::Missing;
        let code = if is_missing { cx.image.deleted_replica_error(log) } else { ErrorCode::KafkaStorageError };
        self.queries.fail_unsaved_deletions(log, code, cx);
        self.on_storage_error(error, cx);
    }

    fn on_retention_applied(
        &mut self,
        log: LogId,
        result: Result<RetentionReport, StorageError>,
        cx: &mut Context<'_>,
    ) {
        self.remote.touch(log);
        if let (Some(replica), Ok(report)) = (self.shared.replicas.get(log), &result) {
            self.retention.holds.on_retention_applied(replica, report.is_limited, cx);
        }

        self.with_replica(log, cx, |replica, done, cx| match result {
            Ok(RetentionReport { passes, .. }) => {
                for pass in passes {
                    replica.on_segments_removed(pass, done, &mut cx.events);
                }
                (Advance::default(), None)
            }
            Err(error) => (Advance::default(), Some(error)),
        });
        self.check_low_watermark(log, cx);
    }
}

/// Rejects a log with a leader epoch that its partition has not reached, because no leader would accept its fetches. No
/// checksum covers a batch's epoch, and the storage cannot judge that of the last batch.
fn check_epochs(replica: &Replica, state: LogState) -> Result<LogState, StorageError> {
    let latest = state.derived.with_epochs(|epochs| epochs.latest());
    let Some(latest) = latest.filter(|it| *it > replica.leader_epoch() && replica.replica_count() > 1) else {
        return Ok(state);
    };

    let detail = alloc::format!(
        "the log of {} ends with leader epoch {latest}, but the partition is in epoch {}. The log is replicated again \
         once another replica leads",
        replica.name,
        replica.leader_epoch()
    );
    Err(StorageError { kind: StorageErrorKind::Corrupt, log_dir: None, detail })
}
