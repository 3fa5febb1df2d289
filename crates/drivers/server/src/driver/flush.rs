//! Runs the flushes of different [`FlushGroup`]s in parallel, each on a pool thread.

use std::sync::Arc;
use std::time::Instant;

use ottla_engine::Input;
use ottla_protocol::ids::{LogId, Offset};
use ottla_runtime::disk::{FlushGroup, FlushRequest, Flushes};
use ottla_storage_api::log::DiskJob;
use parking_lot::Mutex;

use super::Driver;
use crate::driver::histogram::Histogram;

/// Schedules and runs flushes.
#[derive(Debug, Default)]
pub(super) struct Flusher {
    pending: Mutex<Flushes>,
    /// The duration of each group's flush, without the wait for a thread.
    pub(super) durations: Histogram,
}

impl Flusher {
    /// Makes all records below `up_to` durable, then reports `Flushed`.
    pub(super) fn request(&self, driver: &Arc<Driver>, log: LogId, up_to: Offset) {
        let group = FlushGroup::of(log, |log| driver.storage.journal_of(log));
        if self.pending.lock().add(group, (log, up_to)) {
            Self::start(driver, group, driver.storage.log_dir_of(&DiskJob::Flush(log, up_to)));
        }
    }

    /// Flushes the group until it has no pending requests. Yields the thread between flushes if other groups are
    /// queued.
    fn start(driver: &Arc<Driver>, group: FlushGroup, log_dir: Option<usize>) {
        let own_pool = driver.pools.for_flush(group, log_dir);
        let driver = Arc::clone(driver);
        own_pool.run(move || {
            while let Some(requests) = driver.flusher.next(group) {
                let started = Instant::now();
                let reports = driver.storage.flush_all(&requests);
                driver.flusher.durations.observe(started.elapsed());
                driver.step(reports.into_iter().map(Input::Disk));

                if driver.pools.for_flush(group, log_dir).queued() > 0 {
                    return Self::start(&driver, group, log_dir);
                }
            }
        });
    }

    fn next(&self, group: FlushGroup) -> Option<Vec<FlushRequest>> {
        self.pending.lock().next(group)
    }

    /// Returns the number of groups that are queued or being flushed.
    pub(super) fn active_groups(&self) -> usize {
        self.pending.lock().active_groups()
    }
}
