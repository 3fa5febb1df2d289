//! Periodic storage work. It is scheduled only when needed, so that it does not wake an idle node.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ottla_engine::Input;
use ottla_storage::LogManager;
use ottla_storage_api::log::DiskReport;
use tokio::runtime::Handle;
use tokio::sync::Notify;

use super::{Driver, wall};

/// The delay between noticing that housekeeping is needed and running it. Matches Kafka's default
/// `replica.high.watermark.checkpoint.interval.ms`.
const INTERVAL: Duration = Duration::from_secs(5);

/// Tracks whether a housekeeping run is scheduled or in progress.
#[derive(Debug)]
pub(super) struct Housekeeper {
    is_due: AtomicBool,
    due: Notify,
    /// By log directory. Each has its own run, so that the others still delete files while one hangs.
    is_running: Vec<AtomicBool>,
}

/// Spawns the housekeeping task.
pub(super) fn start(driver: Arc<Driver>, runtime: &Handle) {
    runtime.spawn(async move {
        loop {
            driver.housekeeper.due.notified().await;
            tokio::time::sleep(INTERVAL).await;
            driver.housekeeper.is_due.store(false, Ordering::SeqCst);

            for (log_dir, is_running) in driver.housekeeper.is_running.iter().enumerate() {
                // On a saturated disk a run can outlast the interval, and overlapping runs would occupy the pool.
                if !is_running.swap(true, Ordering::AcqRel) {
                    let worker = Arc::clone(&driver);
                    driver.pools.for_housekeeping(log_dir).run(move || worker.housekeep(log_dir));
                }
            }
        }
    });
}

impl Housekeeper {
    pub(super) fn new(log_dirs: usize) -> Self {
        let is_running = (0..log_dirs).map(|_| AtomicBool::new(false)).collect();
        Self { is_due: AtomicBool::new(false), due: Notify::new(), is_running }
    }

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
    fn housekeep(self: &Arc<Self>, log_dir: usize) {
        let errors = self.storage.run_housekeeping_in(log_dir, wall());
        self.housekeeper.is_running[log_dir].store(false, Ordering::Release);
        self.step(errors.into_iter().map(|error| Input::Disk(DiskReport::LogDirFailed(error))));
        self.housekeeper.schedule_if_needed(&self.storage);
    }
}
