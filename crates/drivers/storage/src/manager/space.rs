//! Decides which writes may use a log directory that is almost full.

use ottla_planner::Disk as Volume;
use ottla_storage_api::log::{StorageError, StorageErrorKind};

use super::LogManager;
use super::log_dir::LogDir;
use super::reserve::Share;
use crate::error::IoResultExt as _;

impl LogManager {
    /// Runs `job`, and repeats it with more of the reserve for as long as it finds the disk full.
    pub(super) fn with_reserve<T>(
        &self,
        log_dir: &LogDir,
        share: Share,
        job: impl Fn() -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        log_dir.reserve.lend(|| {
            let mut retries = 0;
            loop {
                let result = job();
                let is_full = result.as_ref().is_err_and(|error| error.kind == StorageErrorKind::Full);
                if !is_full || !log_dir.reserve.release_for_retry(self.disk.as_ref(), share, retries) {
                    return result;
                }
                retries += 1;
            }
        })
    }

    /// Fails with [`StorageErrorKind::Full`] if partition data in `log_dir` could take space from a reserve. The short
    /// reserves of other log directories count too, because they may be on the same volume.
    pub(super) fn check_space_for_data(&self, log_dir: &LogDir) -> Result<(), StorageError> {
        let short = || self.log_dirs.iter().filter(|it| it.reserve.is_short() && it.is_online());
        if short().next().is_none() {
            return Ok(());
        }

        self.replenish_reserve(log_dir)?;

        let shortfall_bytes: u64 = short().map(|it| it.reserve.shortfall_bytes()).sum();
        let usable_bytes = self.disk.space(&log_dir.path).context("stat", &log_dir.path)?.usable_bytes;
        if log_dir.reserve.is_short() || usable_bytes < shortfall_bytes {
            let detail = format!("writes resume when {shortfall_bytes} bytes are free, which metadata may need.");
            return Err(StorageError { kind: StorageErrorKind::Full, log_dir: None, detail });
        }

        Ok(())
    }

    /// Applies the threshold at which health warns, and held retention is suspended.
    pub(super) fn is_nearly_full(&self, log_dir: &LogDir) -> bool {
        self.disk.space(&log_dir.path).is_ok_and(|space| {
            Volume { total_bytes: space.total_bytes, usable_bytes: space.usable_bytes, ..Volume::default() }
                .is_nearly_full()
        })
    }

    pub(super) fn replenish_reserve(&self, log_dir: &LogDir) -> Result<(), StorageError> {
        log_dir.reserve.replenish(self.disk.as_ref()).context("reserve space in", &log_dir.path)?;
        log_dir.journal.set_preallocation(!log_dir.reserve.is_short());
        Ok(())
    }
}
