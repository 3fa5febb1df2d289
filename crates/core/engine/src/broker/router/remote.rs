//! Routes the results of jobs on remote storage, and runs the work that they and other changes have made due.

use alloc::boxed::Box;
use alloc::vec::Vec;

use ottla_protocol::messages::ResponseBody;
use ottla_protocol::wire::EncodeError;
use ottla_storage_api::log::{DiskReport, LogRead, LogSearch, StorageError, StorageErrorKind};
use ottla_storage_api::remote::{MetadataBackup, RemoteJob, RemoteOutcome, RemoteReport};

use super::Broker;
use crate::broker::shared::BrokerState;
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::interface::peer::CallId;
use crate::metadata::CoordinatorTopic;

impl Broker {
    pub(crate) fn on_remote_report(&mut self, mut report: RemoteReport, cx: &mut Context<'_>) {
        if !self.remote.is_enabled() {
            return;
        }

        // Local retention may have deleted records that the job needed, and that its lineage did not list yet.
        if report.result.as_ref().is_err_and(|error| error.kind == StorageErrorKind::Remote)
            && let RemoteJob::Read(LogRead { log, .. }, lineage) | RemoteJob::FindOffset(LogSearch { log, .. }, lineage) =
                &mut report.job
            && self.shared.replicas.get(*log).is_some_and(|replica| replica.renew_lineage(lineage))
        {
            return cx.effects.push(Effect::Remote(report.ticket, Box::new(report.job)));
        }

        self.remote.on_report(&report, &mut self.shared.replicas, cx);

        let RemoteReport { ticket, job, result } = report;
        let error = result.as_ref().err().cloned();
        match job {
            RemoteJob::Read(read, _) => {
                let result = expect(result, |it| if let RemoteOutcome::Read(slice) = it { Some(slice) } else { None });
                if self.fetches.is_reading_remotely(ticket, &read) {
                    self.fetches.on_remote_read(&read, result.ok(), &self.shared.replicas, cx);
                } else if self.shares.is_reading(ticket) {
                    return self.on_disk_report(DiskReport::Read(ticket, Vec::from([result])), cx);
                } else {
                    self.repairs.on_remote_read(ticket, result.ok(), &mut self.shared, cx);
                }
            }
            RemoteJob::FindOffset(..) => {
                let found = expect(result, |it| if let RemoteOutcome::Offset(found) = it { Some(found) } else { None });
                return self.on_disk_report(DiskReport::OffsetFound(ticket, found), cx);
            }
            RemoteJob::LoadPrefix(segment) if error.is_some() => {
                self.fetchers.back_off(segment.log, cx);
            }
            RemoteJob::LoadPrefix(_)
            | RemoteJob::Check { .. }
            | RemoteJob::Upload(..)
            | RemoteJob::Probe(_)
            | RemoteJob::Delete(_)
            | RemoteJob::FindBackup(_)
            | RemoteJob::Heartbeat { .. } => {}
            RemoteJob::BackUp(_) => {
                if let Ok(RemoteOutcome::BackedUp(progress)) = &result {
                    progress.errors.iter().for_each(|error| self.on_storage_error(error, cx));
                }
            }
        }

        error.iter().for_each(|error| self.on_storage_error(error, cx));
    }

    pub(crate) fn on_backup_encoded(&mut self, backup: Result<Box<MetadataBackup>, EncodeError>, cx: &mut Context<'_>) {
        self.remote.on_backup_encoded(backup, cx);
    }

    /// Handles the response of a leader of `__remote_log_metadata`, or the request's failure (`None`).
    pub(crate) fn on_remote_log_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        if self.remote.is_enabled() {
            self.remote.on_response(call, body, cx);
        }
    }

    pub(super) fn flush_remote(&mut self, cx: &mut Context<'_>) {
        self.collect_last_transactions(cx);
        if self.is_serving() {
            self.remote.check_deleted_logs(&self.log_dirs, cx);
        }

        if self.is_stopping() && self.remote.awaits_last_backup() && self.produces.is_idle() {
            return self.remote.flush_backup(&self.shared.replicas, cx);
        }
        let is_running = matches!(self.shared.state, BrokerState::Serving | BrokerState::ControlledShutdown);
        if !self.remote.is_enabled() || !is_running {
            return;
        }
        while let Some((log, last)) = self.fetchers.pop_restart() {
            if !self.remote.restart_after(log, last, &mut self.shared.replicas, cx) {
                self.fetchers.back_off(log, cx);
            }
        }
        self.remote.flush(&mut self.shared.replicas, cx);

        if let Some((request, logs)) = self.remote.take_logs_to_compact() {
            for log in logs {
                self.cleaner.prepare_purge(log, request, &mut self.shared.replicas, cx);
            }
        }
        if self.is_stop_deferred && !self.remote.awaits_last_backup() {
            cx.timers.set(cx.now.mono, Timer::ControlledShutdown);
        }
        if self.remote.take_need_for_topic() {
            self.auto_create.create_internal(CoordinatorTopic::RemoteLog, &self.static_config, &mut self.shared, cx);
        }
    }
}

fn expect<T>(
    result: Result<RemoteOutcome, StorageError>,
    take: impl FnOnce(RemoteOutcome) -> Option<T>,
) -> Result<T, StorageError> {
    result.map(|outcome| take(outcome).expect("each kind of job has one kind of outcome"))
}
