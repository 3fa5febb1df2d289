//! Passes the damage that the scrubber finds to the repairs, and resumes a log's work once it is repaired (ADR 0019).

use alloc::vec::Vec;

use ottla_protocol::ids::LogId;
use ottla_storage_api::log::{ScrubReport, StorageError, StorageErrorKind};

use super::Broker;
use crate::broker::storage::repairs::{Finding, report_damage};
use crate::context::Context;
use crate::interface::event::DamageChange;
use crate::replica::Replica;

impl Broker {
    pub(super) fn on_scrubbed(&mut self, result: Result<ScrubReport, StorageError>, cx: &mut Context<'_>) {
        self.scrubber.on_step_done(&result, cx);
        match result {
            Ok(ScrubReport { examined: None, .. }) => {}
            Ok(ScrubReport { examined: Some(log), rebuilt, .. }) => {
                self.update_damage(log, cx);
                if let Some(files) = rebuilt {
                    report_damage(log, DamageChange::Rebuilt { files }, &self.shared.replicas, cx);
                    self.cleaner.clear_uncleanable(log);
                }

                if !self.repairs.is_damaged(log) {
                    self.resume_after_damage(log, cx);
                }
            }
            Err(error) => {
                // The step may have found damage before it failed, and its error does not name the log.
                if matches!(error.kind, StorageErrorKind::Full | StorageErrorKind::Corrupt) {
                    let damaged = self.shared.replicas.iter().filter(|replica| replica.derived().has_damage());
                    for log in damaged.map(|replica| replica.log).collect::<Vec<_>>() {
                        self.update_damage(log, cx);
                    }
                }

                self.on_storage_error(&error, cx);
            }
        }

        self.scrubber.resume(&self.shared, cx);
    }

    pub(super) fn on_repaired(&mut self, result: Result<u64, StorageError>, cx: &mut Context<'_>) {
        let Some(log) = self.repairs.on_written(&result, &mut self.shared, cx) else { return };
        if let Err(error) = result {
            self.on_storage_error(&error, cx);
        }

        self.update_damage(log, cx);
        self.repairs.resume(&mut self.shared, cx);
    }

    pub(super) fn on_repair_timer(&mut self, log: LogId, cx: &mut Context<'_>) {
        self.update_damage(log, cx);
        if self.repairs.is_damaged(log) {
            if self.repairs.on_timer(log, &self.shared.replicas, cx.now.mono) {
                self.withdrawals().hand_over_damaged_replica(log, cx);
            }
            self.withdrawals().advance(log, cx);
            self.repairs.resume(&mut self.shared, cx);
        }
    }

    /// Reads a log's damage from the storage, and starts to repair it.
    pub(super) fn update_damage(&mut self, log: LogId, cx: &mut Context<'_>) {
        match self.repairs.update(log, &mut self.shared.replicas, cx) {
            Finding::Intact => {}
            Finding::Repaired => {
                self.cleaner.clear_uncleanable(log);
                self.resume_after_damage(log, cx);
            }
            Finding::Damaged { is_rebuild_due } => {
                if is_rebuild_due {
                    self.scrubber.examine_suspects(&self.shared, cx);
                }
                self.repairs.resume(&mut self.shared, cx);
            }
        }
    }

    /// Resumes the work that damage may have stopped: compaction, the loading of a coordinator, and leadership.
    fn resume_after_damage(&mut self, log: LogId, cx: &mut Context<'_>) {
        if self.shared.replicas.get(log).is_some_and(Replica::is_online) {
            self.repairs.update_unrepairable_flag(log, &mut self.shared.replicas);
            self.with_replica(log, cx, |replica, _, cx| (replica.on_producers_rebuilt(&mut cx.events), None));
            self.cleaner.schedule(log, &self.shared.replicas, cx);
            self.coordinators.retry_loading(log, &self.shared.replicas, cx);
            self.withdrawals().advance(log, cx);
        }
    }
}
