//! Handles storage errors and log directory failures.

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_protocol::log::{StorageError, StorageErrorKind};

use super::Broker;
use crate::context::Context;
use crate::effect::Effect;
use crate::event::Cause;
use crate::replica::{Advance, DiskFull};

/// The space that a failed write of unknown size is assumed to need: one file system block. A smaller append may fit
/// into a partly used block, so it does not prove that space was freed.
const BLOCK_BYTES: u64 = 4096;

impl Broker {
    /// Updates the state of the log directory in which a storage error occurred.
    pub(super) fn on_storage_error(&mut self, error: &StorageError, cx: &mut Context<'_>) {
        match error.kind {
            StorageErrorKind::Full => {
                self.on_disk_full(error, DiskFull { size_bytes: BLOCK_BYTES, cause: Cause::Storage }, cx)
            }
            StorageErrorKind::Io | StorageErrorKind::Offline => self.on_log_dir_failed(error, cx),
            StorageErrorKind::Corrupt => self.examine_suspects(cx),
            StorageErrorKind::Missing => {}
        }
    }

    /// Takes every log in the failed directory offline until the node restarts, and notifies the controller. The node
    /// exits when its last log directory fails.
    fn on_log_dir_failed(&mut self, error: &StorageError, cx: &mut Context<'_>) {
        let Some(log_dir) = error.log_dir else { return };
        if !self.online_log_dirs.remove(&log_dir) {
            return;
        }
        self.failed_log_dirs.push(log_dir);
        let logs: Vec<_> = self
            .replicas
            .iter()
            .filter(|replica| replica.log_dir() == Some(log_dir))
            .map(|replica| replica.log)
            .collect();
        for log in logs {
            self.with_replica(log, cx, |replica, done, cx| {
                if !replica.is_opening() {
                    replica.on_storage_error(error, done, &mut cx.events);
                }
                (Advance::default(), None)
            });
        }
        if self.online_log_dirs.is_empty() {
            cx.effects.push(Effect::Fatal(
                "all log directories have failed; fix the storage errors logged above and restart the node".to_string(),
            ));
        }
        self.maybe_send_heartbeat(cx);
    }
}
