//! Runs disk jobs so that a disk that hangs blocks only the jobs of its own log directory.
//!
//! Any thread may step the core: a connection's task, the timer's, or a pool thread of another disk. So that thread
//! never waits for a disk itself. Slow jobs go to the pools of their log directory. Cheap ones run *inline*: in a task
//! of their own, which tokio polls next on the same network thread, without a context switch.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_engine::{Input, Mono};
use ottla_runtime::disk::{LogQueue, require_verification};
use ottla_storage_api::log::DiskJob;

use super::job::{self, InlineBudget};
use super::work::{Batch, Work};
use super::{Driver, InboxEntry, Pool};

/// A job that has waited this long for a thread no longer counts on the page cache.
const LONG_WAIT_US: u64 = 500_000;

impl Driver {
    /// Starts the unordered jobs of a step, those in the log queues that this thread owns, and those left to it.
    pub(super) fn start_disk_jobs(self: &Arc<Self>, work: &mut Work) {
        let disk = self.congestion.state(self.clock.mono());
        let mut budget = InlineBudget::default();
        let mut inline = Vec::new();
        let handed_over = std::mem::take(&mut work.handed_over);
        let ordered = work.log_queues.drain(..).filter_map(|log_queue| self.next_batch(log_queue));
        let unordered = work.jobs.drain(..).map(|job| self.batch_of(VecDeque::from([job]), None));
        for batch in handed_over.into_iter().chain(ordered).chain(unordered) {
            if budget.admit(&batch.jobs, disk) {
                inline.push(batch);
            } else {
                self.run_on_pool(batch);
            }
        }

        // A new high watermark must be checkpointed.
        self.housekeeper.schedule_if_needed(&self.storage);

        while let Some(log_dir) = inline.first().map(|batch| batch.log_dir) {
            let others = inline.extract_if(.., |batch| batch.log_dir != log_dir).collect();
            let batches = std::mem::replace(&mut inline, others);
            let driver = Arc::clone(self);
            self.runtime.spawn(async move { driver.run_inline(log_dir, batches) });
        }
    }

    /// Takes the next jobs of a log queue that may wait for the disk, and runs any others right away. Returns `None`,
    /// and gives up the queue, once it is empty.
    fn next_batch(self: &Arc<Self>, log_queue: Arc<LogQueue>) -> Option<Batch> {
        loop {
            let jobs = log_queue.take()?;
            self.queued_jobs.fetch_sub(jobs.len(), Ordering::Relaxed);

            if !jobs.iter().all(job::is_in_memory) {
                return Some(self.batch_of(jobs, Some(log_queue)));
            }

            for job in jobs.into_iter().filter_map(|job| self.divert_flush(job)) {
                let report = self.storage.execute(job);
                debug_assert!(report.is_none(), "a job in memory has no report");
            }
        }
    }

    fn batch_of(&self, jobs: VecDeque<DiskJob>, log_queue: Option<Arc<LogQueue>>) -> Batch {
        let log_dir = jobs.front().and_then(|job| self.storage.log_dir_of(job));
        Batch { jobs, log_queue, log_dir }
    }

    /// Runs the batches of one log directory on this network thread, unless too few others would remain.
    ///
    /// The task must do nothing else first. A task that it wakes could run only on this thread, and so would hang too.
    fn run_inline(self: &Arc<Self>, log_dir: Option<usize>, batches: Vec<Batch>) {
        let now = self.clock.mono();
        let Some(permit) = self.inline_runs.start(log_dir, now) else {
            return batches.into_iter().for_each(|batch| self.run_elsewhere(batch, now));
        };

        let mut work = Work::default();
        let jobs = batches.into_iter().flat_map(|batch| {
            work.log_queues.extend(batch.log_queue);
            batch.jobs
        });
        let reports = self.execute_jobs(jobs);
        work.handed_over = self.inline_runs.finish(permit);

        self.housekeeper.schedule_if_needed(&self.storage);
        self.run_with(reports.map(InboxEntry::Input).collect(), work);
    }

    /// Leaves a cheap batch to a network thread that is running such batches, or else to a pool.
    fn run_elsewhere(self: &Arc<Self>, batch: Batch, now: Mono) {
        let rejected = match batch.log_dir {
            Some(log_dir) if batch.may_wait_for_others() => self.inline_runs.hand_over(batch, log_dir, now).err(),
            Some(_) | None => Some(batch),
        };
        if let Some(batch) = rejected {
            self.run_on_pool(batch);
        }
    }

    /// Runs a batch on a pool thread, and then its log queue's further jobs until the queue is empty. The log gives up
    /// its thread whenever other tasks are waiting, so that a few busy logs cannot occupy the whole pool.
    fn run_on_pool(self: &Arc<Self>, mut batch: Batch) {
        let driver = Arc::clone(self);
        let queued_at = self.clock.mono();
        self.pool_for(&batch).run(move || {
            if driver.clock.mono().since_us(queued_at) > LONG_WAIT_US {
                batch.jobs.iter_mut().for_each(require_verification);
            }

            let pool = driver.pool_for(&batch);
            loop {
                driver.step(driver.execute_jobs(batch.jobs));
                let next = batch.log_queue.and_then(|log_queue| driver.next_batch(log_queue));
                driver.housekeeper.schedule_if_needed(&driver.storage);

                let Some(next) = next else { return };
                if pool.queued() > 0 || !std::ptr::eq(pool, driver.pool_for(&next)) {
                    return driver.run_on_pool(next);
                }

                batch = next;
            }
        });
    }

    fn pool_for(&self, batch: &Batch) -> &Pool {
        self.pools.for_jobs(&batch.jobs, batch.log_dir)
    }

    /// Runs jobs in order, and returns their reports.
    fn execute_jobs(self: &Arc<Self>, jobs: impl IntoIterator<Item = DiskJob>) -> impl Iterator<Item = Input> {
        let mut may_add_strays = false;
        let mut has_append = false;
        let mut has_slow_job = false;
        let jobs = jobs.into_iter().filter_map(|job| self.divert_flush(job)).inspect(|job| {
            self.log_stray_deletion(job);
            may_add_strays |= matches!(job, DiskJob::Open(_) | DiskJob::MarkStray(_) | DiskJob::Delete(_));
            has_append |= matches!(job, DiskJob::Append(_));
            has_slow_job |= !job::is_traffic(job);
        });

        let started = self.clock.mono();
        let reports = self.storage.execute_all(jobs);
        if has_append && !has_slow_job {
            self.congestion.on_append(started, self.clock.mono());
        }

        // The stray logs found at startup count as new too, and are reported after the node's first job, which opens
        // the metadata log.
        if may_add_strays {
            self.warn_about_new_strays();
        }

        reports.into_iter().map(Input::Disk)
    }

    /// Passes a flush to the flusher, and returns any other job. The log queue has already ordered the flush after the
    /// appends it must cover, so the flush need not block the queue.
    fn divert_flush(self: &Arc<Self>, job: DiskJob) -> Option<DiskJob> {
        let DiskJob::Flush(log, up_to) = job else { return Some(job) };
        self.flusher.request(self, log, up_to);
        None
    }

    fn log_stray_deletion(&self, job: &DiskJob) {
        if let DiskJob::DeleteStray(id, part) = job
            && let Some(path) = self.storage.stray_path(*id)
        {
            tracing::info!(path = %path.display(), ?part, "deleting stray records that the partition's replicas have");
        }
    }

    fn warn_about_new_strays(&self) {
        for path in self.storage.take_new_strays() {
            tracing::warn!(
                path = %path.display(),
                "found a stray log, which is not served but uses disk space; it is deleted once the partition's \
                 replicas are known to have its records"
            );
        }
    }
}
