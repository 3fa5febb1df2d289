//! Shows the commands that only see the store that this cluster is running, even if its backups have been turned off.

use ottla_storage_api::log::StorageError;
use ottla_storage_api::remote::{MAX_HEARTBEAT_INTERVAL_MS, RemoteJob, RemoteOutcome};

use super::super::ids::Ids;
use super::super::start;
use super::{interval_ms, is_first_broker};
use crate::context::{Context, RemoteTimer, Timer};
use crate::primitives::time::Mono;

#[derive(Debug, Default)]
pub(super) struct Heartbeat {
    /// Whether the store has a backup of this history, if that is known. Only then may the heartbeat be written.
    has_backup: Option<bool>,
    is_running: bool,
    next_at: Mono,
}

impl Heartbeat {
    pub(super) fn flush(&mut self, ids: &mut Ids, cx: &mut Context<'_>) {
        let is_off = self.has_backup == Some(false) || cx.config.remote_storage.is_read_only;
        if is_off || self.is_running || cx.now.mono < self.next_at {
            return;
        }
        let Some(history) = ids.history() else { return };

        let interval_ms = interval_ms(cx).unwrap_or(i64::MAX).min(MAX_HEARTBEAT_INTERVAL_MS);
        self.next_at = cx.now.mono.plus_ms(interval_ms);
        cx.timers.set(self.next_at, Timer::Remote(RemoteTimer::Backup));

        let job = match self.has_backup {
            None => RemoteJob::FindBackup(history),
            Some(_) if is_first_broker(cx) => RemoteJob::Heartbeat { id: ids.next(), interval_ms },
            Some(_) => return,
        };

        self.is_running = true;
        start(job, cx);
    }

    pub(super) fn on_report(&mut self, job: &RemoteJob, result: &Result<RemoteOutcome, StorageError>) {
        let had_backup = self.has_backup == Some(true);
        if let RemoteJob::BackUp(_) = job {
            if result.is_ok() {
                self.has_backup = Some(true);
            } else if had_backup {
                // The job may have failed because the backup is now another cluster's.
                self.has_backup = None;
            }
        } else {
            self.is_running = false;
        }

        if let Ok(RemoteOutcome::HasBackup(exists)) = result {
            self.has_backup.get_or_insert(*exists);
        }

        // The first heartbeat is due at once.
        if !had_backup && self.has_backup == Some(true) {
            self.next_at = Mono::default();
        }
    }
}
