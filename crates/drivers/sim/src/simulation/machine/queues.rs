//! Runs disk jobs in the order in which production does: each log's jobs one after another, and flushes in groups that
//! do not delay them. Every job takes time, so a crash can come between any two.

use std::collections::VecDeque;
use std::sync::Arc;

use ottla_engine::Input;
use ottla_runtime::disk::{FlushGroup, LogQueue, Queued};
use ottla_storage_api::log::DiskJob;

use super::{Machine, Task};

/// One flush in this many is slow.
const SLOW_FLUSH_ONE_IN: u64 = 64;
/// How many times longer a slow flush takes.
const SLOW_FLUSH_FACTOR: u64 = 100;

/// The thread that owns a log's queue.
#[derive(Debug)]
pub(crate) struct QueueOwner {
    queue: Arc<LogQueue>,
    /// The jobs that it has taken but not run.
    jobs: VecDeque<DiskJob>,
    /// The results of the others, which are reported together.
    reports: Vec<Input>,
}

impl QueueOwner {
    pub(super) fn next_job(&self) -> Option<&DiskJob> {
        self.jobs.front()
    }
}

impl Machine {
    pub(super) fn queue_job(&mut self, now: u64, job: DiskJob) {
        let Some(process) = &mut self.process else { return };
        let task = match process.log_queues.push(job) {
            Queued::Unordered(job) => Task::Job(Box::new(job)),
            Queued::Owned(queue) => {
                Task::Queue(Box::new(QueueOwner { queue, jobs: VecDeque::new(), reports: Vec::new() }))
            }
            Queued::Waiting => return,
        };
        self.tasks.push((now + self.delays.between(5, 400), task));
    }

    /// Runs the next job of a log.
    pub(super) fn run_queue(&mut self, now: u64, epoch_ms: i64, mut owner: Box<QueueOwner>) {
        while self.process.is_some() {
            if self.disk_stall.is_some() {
                let Some(Task::Queue(free)) = self.hold_if_stalled(now, Task::Queue(owner)) else { return };
                owner = free;
            }

            let Some(process) = &mut self.process else { return };
            match owner.jobs.pop_front() {
                Some(DiskJob::Flush(log, up_to)) => {
                    let group = FlushGroup::of(log, |log| process.manager.journal_of(log));
                    if process.flushes.add(group, (log, up_to)) {
                        self.schedule_flush(now, group, Vec::new());
                    }
                }
                Some(job) => {
                    let has_report =
                        self.execute(now, job).map(|report| owner.reports.push(Input::Disk(report))).is_some();
                    if has_report {
                        return self.tasks.push((now + self.delays.between(5, 600), Task::Queue(owner)));
                    }
                }
                None => {
                    self.step(now, epoch_ms, owner.reports.drain(..));
                    let Some(jobs) = owner.queue.take() else { return };
                    owner.jobs = jobs;
                }
            }
        }
    }

    /// Reports a group's last flush, and runs its next one.
    pub(super) fn run_flush(&mut self, now: u64, epoch_ms: i64, group: FlushGroup, reports: Vec<Input>) {
        self.step(now, epoch_ms, reports);
        let Some(requests) = self.process.as_mut().and_then(|process| process.flushes.next(group)) else { return };
        let reports = requests.into_iter().filter_map(|(log, up_to)| self.execute(now, DiskJob::Flush(log, up_to)));
        let reports = reports.map(Input::Disk).collect();
        self.schedule_flush(now, group, reports);
    }

    fn schedule_flush(&mut self, now: u64, group: FlushGroup, reports: Vec<Input>) {
        let is_slow = !self.plan.is_manual && self.delays.chance(1, SLOW_FLUSH_ONE_IN);
        let at = now + self.delays.between(5, 400) * if is_slow { SLOW_FLUSH_FACTOR } else { 1 };
        let stalled_until = if group == FlushGroup::METADATA { 0 } else { self.flushes_stalled_until };
        self.tasks.push((at.max(stalled_until), Task::Flush(group, reports)));
    }

    /// Makes the flushes of partition logs wait, as behind another program's backlog.
    pub(crate) fn stall_flushes(&mut self, now: u64, until: u64) {
        self.log_fault(now, format_args!("flushes stall until {until} us"));
        self.flushes_stalled_until = until;
    }
}
