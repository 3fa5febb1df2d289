//! Periodic storage work. It is scheduled only when needed, so that it does not wake an idle node.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ottla_engine::Input;
use ottla_protocol::log::DiskReport;
use ottla_storage::LogManager;
use tokio::runtime::Handle;
use tokio::sync::Notify;

use super::{Driver, wall};

/// The delay between noticing that housekeeping is needed and running it. Matches Kafka's default
/// `replica.high.watermark.checkpoint.interval.ms`.
const INTERVAL: Duration = Duration::from_secs(5);

/// Tracks whether a housekeeping run is scheduled or in progress.
#[derive(Debug, Default)]
pub(super) struct Housekeeper {
    is_due: AtomicBool,
    due: Notify,
}

/// Spawns the housekeeping task.
pub(super) fn start(driver: Arc<Driver>, runtime: &Handle) {
    runtime.spawn(async move {
        loop {
            driver.housekeeper.due.notified().await;
            tokio::time::sleep(INTERVAL).await;
            let worker = Arc::clone(&driver);
            driver.pools.for_housekeeping().run(move || worker.housekeep());
        }
    });
}

impl Housekeeper {
    /// Schedules a run if the storage needs one and none is scheduled. Called after a log queue's jobs have run,
    /// because they may create housekeeping work.
    pub(super) fn schedule_if_needed(&self, storage: &LogManager) {
        if !self.is_due.load(Ordering::Relaxed)
            && storage.needs_housekeeping()
            && !self.is_due.swap(true, Ordering::AcqRel)
        {
            self.due.notify_one();
        }
    }
}

impl Driver {
    fn housekeep(self: &Arc<Self>) {
        let errors = self.storage.run_housekeeping(wall());
        // Reset only after the run. On a saturated disk a run can outlast the interval, and overlapping runs would
        // occupy the pool's threads.
        self.housekeeper.is_due.store(false, Ordering::SeqCst);
        self.step(errors.into_iter().map(|error| Input::Disk(DiskReport::LogDirFailed(error))));
        self.housekeeper.schedule_if_needed(&self.storage);
    }
}
