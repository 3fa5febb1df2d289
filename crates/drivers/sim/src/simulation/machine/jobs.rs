//! Executes disk jobs on the real storage, where an injected bug may alter the job or its report.

use ottla_collections::entry::Entry;
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::log::{CleanReport, DeletionCause, DiskJob, DiskReport, LogClean, MoveReport};

use super::super::{InjectedBug, Observation, compaction, dump};
use super::log_aliases::LogAliases;
use super::{Machine, OpenedLog};
use crate::history::{Excuse, Expiration};

impl Machine {
    /// Executes a disk job, and returns its report if it has one.
    pub(super) fn execute(&mut self, now: u64, mut job: DiskJob) -> Option<DiskReport> {
        let requested = job.clone();
        if self.plan.transactions.is_some() || self.plan.has_bucket() {
            self.batches.on_job(&job);
        }

        if self.plan.bug != InjectedBug::None
            && let Some(fake_report) = self.tamper_with_job(&mut job)
        {
            return fake_report;
        }

        self.track_job(&job);

        let original = self.log_aliases.redirect(&mut job);
        let mut report = match job {
            DiskJob::Clean(clean) => self.clean(&clean, original.unwrap_or(clean.log))?,
            job => self.execute_with_read_errors(job)?,
        };
        if let Some(original) = original {
            LogAliases::restore(&mut report, original);
        }

        self.track_report(now, &requested, &report);
        self.batches.on_report(&report);

        if self.plan.tiering().is_some() {
            self.track_tiered_log(&requested, &report);
        }
        if self.plan.has_workload() && self.plan.bug != InjectedBug::None {
            self.tamper_with_report(&requested, &mut report);
        }

        self.observe_job(requested, &report);
        Some(report)
    }

    /// Tracks configs and high watermarks, and collects the truncations for `committed-records-truncated`.
    fn track_job(&mut self, job: &DiskJob) {
        let Some(process) = &mut self.process else { return };
        match job {
            DiskJob::UpdateHighWatermark(log, to) => {
                if let Some(opened) = process.opened.get_mut(log) {
                    opened.high_watermark = *to;
                }
            }
            DiskJob::Truncate(log, to) => {
                let committed = process.opened.get(log).map(|opened| opened.high_watermark);
                self.truncations
                    .extend(committed.filter(|committed| to < committed).map(|committed| (*log, *to, committed)));
            }
            DiskJob::Configure(log, config) => {
                if let Some(opened) = process.opened.get_mut(log) {
                    opened.index_interval_bytes = config.index_interval_bytes;
                }
            }
            DiskJob::MarkStray(log) => {
                process.opened.remove(log);
                self.log_history.mark_stray(*log);
            }
            _ => {}
        }
    }

    /// Updates each log's offsets from a report, and checks recovery when a log is first opened.
    fn track_report(&mut self, now: u64, job: &DiskJob, report: &DiskReport) {
        let Some(process) = &mut self.process else { return };
        match (job, report) {
            (DiskJob::Open(open), DiskReport::Opened(log, Ok(state))) => {
                let path = process.manager.log_dir_path(state.log_dir).unwrap_or_default();
                let path = path.join(format!("{}-{}", open.topic, log.partition));

                let start = state.log_start_offset;
                let end = state.log_end_offset;
                let opened = OpenedLog {
                    path,
                    log_dir: state.log_dir,
                    start,
                    local_start: state.local_log_start_offset,
                    end,
                    high_watermark: Offset::ZERO,
                    node_high_watermark: Offset::ZERO,
                    index_interval_bytes: open.config.index_interval_bytes,
                };

                // Opening a log that is already open only queries its end offset.
                if let Entry::Vacant(entry) = process.opened.entry(*log) {
                    entry.insert(opened);
                    if self.plan.has_workload() {
                        self.check_recovery(*log, state);
                    }
                }
            }
            (DiskJob::RebuildMetadataLog(rebuild), DiskReport::MetadataLogRebuilt(state)) => {
                self.track_report(
                    now,
                    &DiskJob::Open(rebuild.open.clone()),
                    &DiskReport::Opened(LogId::METADATA, state.clone()),
                );
            }
            (
                DiskJob::Truncate(..) | DiskJob::TruncateFully(..) | DiskJob::Restart(_),
                DiskReport::Opened(log, done),
            ) => {
                if let (Some(opened), Ok(state)) = (process.opened.get_mut(log), done) {
                    opened.start = state.log_start_offset;
                    opened.end = state.log_end_offset;
                    opened.local_start = state.local_log_start_offset;
                    opened.high_watermark = opened.high_watermark.min(state.log_end_offset);

                    if matches!(job, DiskJob::Restart(_)) {
                        opened.high_watermark = opened.end;
                    }

                    // The node sends no update for a log that starts over.
                    if !matches!(job, DiskJob::Truncate(..)) {
                        opened.node_high_watermark = opened.end;
                    }
                }

                // A restart after remote records is no reset, because the log keeps their producer state.
                if let DiskJob::TruncateFully(_, at) = job {
                    self.resets.push((*log, at.get()));
                }
                self.log_history.truncated(*log, done, self.disk_faults.lying_syncs_ppm > 0);
            }
            (DiskJob::Move(job), DiskReport::Moved(log, Ok(MoveReport::Swapped { .. }))) => {
                if let Some((opened, to)) = process.opened.get_mut(log).zip(process.manager.log_dir_path(job.target)) {
                    opened.path = to.join(opened.path.file_name().unwrap_or_default());
                    opened.log_dir = job.target;
                    self.log_history.flushed(*log, opened.end);
                }
            }
            (_, DiskReport::Appended(log, Ok(done))) => {
                process.opened.entry(*log).and_modify(|opened| opened.end = done.log_end_offset);
            }
            (DiskJob::AdvanceLogStart(.., cause), DiskReport::LogStartAdvanced(log, Ok(start))) => {
                if let Some(opened) = process.opened.get_mut(log) {
                    // This is how a leader applies retention to remote records.
                    if opened.start < opened.local_start {
                        note_retention(self.retention_ends.entry(*log).or_default(), opened);
                        if *cause == DeletionCause::Retention {
                            self.expirations.push(Expiration { log: *log, start_offset: start.get(), at: now });
                        }
                    }
                    opened.start = *start;
                }
            }
            (_, DiskReport::RetentionApplied(log, Ok(report))) => {
                if let Some((opened, pass)) = process.opened.get_mut(log).zip(report.passes.last()) {
                    if pass.log_start_offset > opened.start {
                        let start_offset = pass.log_start_offset.get();
                        self.expirations.push(Expiration { log: *log, start_offset, at: now });
                    }

                    opened.start = pass.log_start_offset;
                    opened.local_start = pass.local_log_start_offset;
                    note_retention(self.retention_ends.entry(*log).or_default(), opened);
                }
            }
            (_, DiskReport::Flushed(log, Ok(flushed))) => self.log_history.flushed(*log, flushed.up_to),
            (_, DiskReport::Deleted(log, Ok(()))) => {
                process.opened.remove(log);
                self.log_history.forget(*log);
            }
            _ => {}
        }
    }

    /// Runs a compaction round and checks its result.
    fn clean(&mut self, clean: &LogClean, original: LogId) -> Option<DiskReport> {
        let process = self.process.as_ref()?;
        let before = self.plan.has_workload().then(|| dump::load(&process.manager, clean.log));
        let is_damaged = self.log_history.damaged.contains_key(&original);
        let is_partial = is_damaged
            && before.as_ref().is_some_and(|before| {
                let ends = dump::headers(clean.log, before).0.into_iter().map(|header| header.next_offset());
                ends.chain([Default::default()]).any(|offset| self.read_error(clean.log, offset).is_some())
            });

        let done = process.manager.clean(clean);
        if done.is_err() {
            self.log_history.half_cleaned.insert(original);
        } else {
            self.log_history.half_cleaned.remove(&original);
        }

        if let Ok(CleanReport { cleaned: Some(round), .. }) = &done {
            self.log_history.cleaned.insert(original);
            let after = dump::load(&process.manager, clean.log);
            match before {
                Some(before) => {
                    // The topics and clocks of a disaster let tombstones expire too.
                    let expires = self.plan.expires_tombstones || self.plan.is_in_disaster();
                    let wrong = compaction::compare(original, &before, &after, round.first_dirty_offset, expires);

                    // The contents lack a damaged batch, which may be a key's latest record or a marker.
                    if !self.exemptions.exempts(
                        "newest-record-compacted",
                        Excuse::Damage,
                        is_partial && !wrong.is_empty(),
                    ) {
                        self.anomalies.extend(wrong);
                    }
                }
                None => self.observe([Observation::Cleaned(self.at, original, round.first_dirty_offset, after)]),
            }
        }

        Some(DiskReport::Cleaned(original, done))
    }
}

fn note_retention((end, uncommitted): &mut (Offset, i64), log: &OpenedLog) {
    *end = log.end.max(*end);
    *uncommitted = (log.end.get() - log.high_watermark.get()).max(*uncommitted);
}
