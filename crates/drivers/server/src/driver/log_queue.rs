//! A per-log job queue that is drained in order, by one thread at a time.

use std::collections::VecDeque;
use std::mem;

use ottla_protocol::log::DiskJob;
use parking_lot::Mutex;

/// The queue of one log's jobs that must run in order.
///
/// | state | `push` | `take` |
/// |---|---|---|
/// | idle (empty) | the caller becomes the owner | - |
/// | owned | the job is queued for the owner | returns all queued jobs, or becomes idle if there are none |
#[derive(Debug, Default)]
pub(super) struct LogQueue {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    queue: VecDeque<DiskJob>,
    is_owned: bool,
}

impl LogQueue {
    /// Adds a job. Returns true if the queue was idle: the caller then owns it and must call [`take`](Self::take) until
    /// that returns `None`.
    #[must_use]
    pub(super) fn push(&self, job: DiskJob) -> bool {
        let mut state = self.state.lock();
        state.queue.push_back(job);
        !mem::replace(&mut state.is_owned, true)
    }

    /// Removes and returns all queued jobs. If there are none, releases ownership and returns `None`.
    pub(super) fn take(&self) -> Option<VecDeque<DiskJob>> {
        let mut state = self.state.lock();
        if state.queue.is_empty() {
            state.is_owned = false;
            return None;
        }
        Some(mem::take(&mut state.queue))
    }
}
