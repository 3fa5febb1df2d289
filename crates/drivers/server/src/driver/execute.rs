//! Executes the effects of a step, outside the core lock.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_engine::Input;
use ottla_engine::effect::Response;
use ottla_protocol::log::DiskJob;
use ottla_protocol::remote::RemoteReport;
use ottla_runtime::disk::LogQueue;
use ottla_runtime::validation::{PendingChecks, Tier};

use super::work::Work;
use super::{Driver, InboxEntry, NodeState, Responder};

/// The number of responses that one task delivers. Each delivery usually writes to a socket, and one step can complete
/// thousands of requests, so the rest go to tasks that other network threads can run.
const RESPONSES_PER_TASK: usize = 64;

impl Driver {
    /// Executes the effects of a step. The results of jobs that run inline are added to `reports`. Log queues that this
    /// thread still owns remain in `work`.
    pub(super) fn execute(self: &Arc<Self>, work: &mut Work, reports: &mut Vec<InboxEntry>) {
        work.calls.drain(..).for_each(|queue| queue.wake());
        work.denials.drain(..).for_each(|denial| _ = self.with_security_sink(|sink| sink.on_denied(&denial)));
        self.respond(work);
        for job in work.snapshots.drain(..) {
            let driver = Arc::clone(self);
            self.pools.metadata.run(move || driver.step([job.run()]));
        }
        for (ticket, jobs) in work.checks.drain(..) {
            reports.extend(self.check(PendingChecks::new(ticket, jobs), Tier::Inline).map(InboxEntry::Input));
        }
        if !work.log_queues.is_empty() || !work.jobs.is_empty() {
            self.execute_disk_jobs(work, reports);
        }
        for (ticket, job) in work.remote_jobs.drain(..) {
            let remote = self.remote.get().expect("the core issues remote jobs only if the node has a store");
            let driver = Arc::clone(self);
            let storage = Arc::clone(&remote.storage);
            remote.runtime.spawn(async move {
                let result = storage.execute(job.clone()).await;
                driver.step_bounded([Input::Remote(Box::new(RemoteReport { ticket, job, result }))]);
            });
        }
        match work.state.take() {
            Some(NodeState::Ready) => self.become_ready(),
            Some(state) => drop(self.state.send_replace(state)),
            None => {}
        }
    }

    fn become_ready(&self) {
        let error = self.with_security_sink(|sink| sink.before_ready().err()).flatten();
        // The core may have stopped or failed in the meantime.
        self.state.send_if_modified(|state| {
            let is_starting = *state == NodeState::Starting;
            if is_starting {
                *state = error.map_or(NodeState::Ready, NodeState::Failed);
            }
            is_starting
        });
    }

    fn respond(&self, work: &mut Work) {
        while work.responses.len() > RESPONSES_PER_TASK {
            let responses = work.responses.split_off(work.responses.len() - RESPONSES_PER_TASK);
            self.runtime.spawn(async move { deliver(responses) });
        }
        deliver(work.responses.drain(..));
        for (responder, response) in work.deferred_responses.drain(..) {
            self.pools.metadata.run(move || responder.build_and_respond(response));
        }
    }

    fn execute_disk_jobs(self: &Arc<Self>, work: &mut Work, reports: &mut Vec<InboxEntry>) {
        let disk = self.congestion.state(self.clock.mono());
        work.log_queues.retain(|log_queue| {
            let Some(jobs) = self.take_jobs(log_queue) else { return false };
            let is_inline = work.inline_budget.admit(&jobs, disk);
            if is_inline {
                reports.extend(jobs.into_iter().filter_map(|job| self.execute_job(job)).map(InboxEntry::Input));
            } else {
                self.drain_on_pool(Arc::clone(log_queue), jobs);
            }
            self.housekeeper.schedule_if_needed(&self.storage);
            is_inline
        });
        for job in work.jobs.drain(..) {
            if work.inline_budget.admit([&job], disk) {
                reports.extend(self.execute_job(job).map(InboxEntry::Input));
            } else {
                let driver = Arc::clone(self);
                self.pools.for_jobs([&job]).run(move || driver.step(driver.execute_job(job)));
            }
        }
    }

    /// Transfers ownership of these log queues to a pool.
    pub(super) fn offload_queues(self: &Arc<Self>, log_queues: &mut Vec<Arc<LogQueue>>) {
        for log_queue in log_queues.drain(..) {
            if let Some(jobs) = self.take_jobs(&log_queue) {
                self.drain_on_pool(log_queue, jobs);
            }
        }
    }

    /// Runs `jobs` on a pool thread, and then the log queue's further jobs until the queue is empty. The log gives up
    /// its thread whenever other tasks are waiting, so that a few busy logs cannot occupy the whole pool.
    fn drain_on_pool(self: &Arc<Self>, log_queue: Arc<LogQueue>, mut jobs: VecDeque<DiskJob>) {
        let driver = Arc::clone(self);
        self.pools.for_jobs(&jobs).run(move || {
            let pool = driver.pools.for_jobs(&jobs);
            loop {
                let reports: Vec<Input> = jobs.into_iter().filter_map(|job| driver.execute_job(job)).collect();
                driver.step(reports);
                driver.housekeeper.schedule_if_needed(&driver.storage);
                let Some(next) = driver.take_jobs(&log_queue) else { return };
                if pool.queued() > 0 || !std::ptr::eq(pool, driver.pools.for_jobs(&next)) {
                    return driver.drain_on_pool(log_queue, next);
                }
                jobs = next;
            }
        });
    }

    fn take_jobs(&self, log_queue: &LogQueue) -> Option<VecDeque<DiskJob>> {
        let jobs = log_queue.take()?;
        self.queued_jobs.fetch_sub(jobs.len(), Ordering::Relaxed);
        Some(jobs)
    }

    fn execute_job(self: &Arc<Self>, job: DiskJob) -> Option<Input> {
        if let DiskJob::Flush(log, up_to) = job {
            // The log queue has already ordered the flush after the appends it must cover, so the flush need not block
            // the queue.
            self.flusher.request(self, log, up_to);
            return None;
        }
        // Warn about new stray logs after the jobs that can create them. The stray logs found at startup count as new
        // too, and are reported after the node's first job, which opens the metadata log.
        let may_add_strays = matches!(job, DiskJob::Open(_) | DiskJob::MarkStray(_));
        let append_started = matches!(job, DiskJob::Append(_)).then(|| self.clock.mono());
        let report = self.storage.execute(job);
        if let Some(started) = append_started {
            self.congestion.on_append(started, self.clock.mono());
        }
        if may_add_strays {
            for path in self.storage.take_new_strays() {
                tracing::warn!(
                    path = %path.display(),
                    "found a stray log, which is not served but uses disk space; delete the directory if its records \
                     are not needed"
                );
            }
        }
        report.map(Input::Disk)
    }
}

fn deliver(responses: impl IntoIterator<Item = (Box<dyn Responder>, Response)>) {
    let mut responses = responses.into_iter().peekable();
    while let Some((responder, response)) = responses.next() {
        let connection = responder.connection();
        let next = responses.peek().and_then(|(next, _)| next.connection());
        responder.respond(response, next.is_some() && next == connection);
    }
}
