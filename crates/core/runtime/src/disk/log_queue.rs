//! A per-log job queue that is drained in order, by one thread at a time.

use std::collections::{HashMap, VecDeque};
use std::mem;
use std::sync::Arc;

use ottla_engine::Input;
use ottla_protocol::ids::LogId;
use ottla_storage_api::log::{DiskJob, DiskReport};

use super::Mutex;

/// The queues of all logs. Jobs must be added in the order in which the engine emits them.
#[derive(Debug, Default)]
pub struct LogQueues {
    queues: HashMap<LogId, Arc<LogQueue>, foldhash::fast::FixedState>,
}

/// What has become of a job.
#[derive(Debug)]
pub enum Queued {
    /// The job may run at any time, so it was not queued.
    Unordered(DiskJob),
    /// The job is in this queue, which was idle. The caller now owns the queue. It must run and report the jobs from
    /// [`LogQueue::take`], and only then call that again, until it returns `None`.
    Owned(Arc<LogQueue>),
    /// The job is in a queue that already has an owner.
    Waiting,
}

impl LogQueues {
    /// Adds a job to its log's queue, if it must run in order.
    #[inline]
    pub fn push(&mut self, job: DiskJob) -> Queued {
        let Some(log) = job.ordering_key() else { return Queued::Unordered(job) };
        let queue = self.queues.entry(log).or_default();
        let mut state = queue.state.lock();
        state.queue.push_back(job);
        if mem::replace(&mut state.is_owned, true) { Queued::Waiting } else { Queued::Owned(Arc::clone(queue)) }
    }

    /// Must see each input before the engine does. Drops the queue of a deleted log.
    pub fn on_input(&mut self, input: &Input) {
        if let Input::Disk(DiskReport::Deleted(log, Ok(()))) = input {
            self.queues.remove(log);
        }
    }
}

/// The queue of one log's jobs that must run in order.
#[derive(Debug, Default)]
pub struct LogQueue {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    queue: VecDeque<DiskJob>,
    is_owned: bool,
}

impl LogQueue {
    /// Removes and returns all queued jobs. If there are none, releases ownership and returns `None`.
    pub fn take(&self) -> Option<VecDeque<DiskJob>> {
        let mut state = self.state.lock();
        if state.queue.is_empty() {
            state.is_owned = false;
            return None;
        }

        // Allocate for the next job now, because it is added under the core lock.
        Some(mem::replace(&mut state.queue, VecDeque::with_capacity(1)))
    }
}
