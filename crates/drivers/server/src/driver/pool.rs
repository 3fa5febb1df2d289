//! A pool for blocking work with bounded concurrency.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::runtime::Handle;

type Task = Box<dyn FnOnce() + Send>;

/// Runs tasks in FIFO order on the runtime's blocking threads, at most `limit` at a time.
#[derive(Clone)]
pub struct Pool {
    shared: Arc<Shared>,
}

struct Shared {
    name: &'static str,
    limit: usize,
    runtime: Handle,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    running: usize,
    queue: VecDeque<Task>,
    /// The busy time of all threads until `changed_at`.
    busy: Duration,
    /// When `running` last changed.
    changed_at: Option<Instant>,
}

impl State {
    fn busy_at(&self, now: Instant) -> Duration {
        let unchanged = self.changed_at.map_or(Duration::ZERO, |at| now.saturating_duration_since(at));
        self.busy + unchanged.saturating_mul(u32::try_from(self.running).unwrap_or(u32::MAX))
    }

    fn set_running(&mut self, running: usize, now: Instant) {
        self.busy = self.busy_at(now);
        self.changed_at = Some(now);
        self.running = running;
    }
}

impl fmt::Debug for Pool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = self.shared.state.lock();
        write!(f, "Pool({}: {} running, {} queued)", self.shared.name, state.running, state.queue.len())
    }
}

impl Pool {
    /// The limit of a pool whose users bound the number of tasks themselves.
    pub(super) const UNLIMITED: usize = usize::MAX;

    /// Creates a pool that runs on `runtime`.
    #[must_use]
    pub fn new(name: &'static str, limit: usize, runtime: Handle) -> Self {
        Self { shared: Arc::new(Shared { name, limit: limit.max(1), runtime, state: Mutex::default() }) }
    }

    /// Runs the task as soon as fewer than `limit` tasks are running.
    pub fn run(&self, task: impl FnOnce() + Send + 'static) {
        let mut state = self.shared.state.lock();
        if state.running >= self.shared.limit {
            state.queue.push_back(Box::new(task));
            return;
        }

        let running = state.running + 1;
        state.set_running(running, Instant::now());
        drop(state);

        let shared = Arc::clone(&self.shared);
        self.shared.runtime.spawn_blocking(move || shared.work(Box::new(task)));
    }

    /// Drops the tasks that are waiting for a thread.
    pub(super) fn cancel_queued(&self) {
        let queue = std::mem::take(&mut self.shared.state.lock().queue);
        drop(queue);
    }

    /// Returns the number of tasks waiting for a thread.
    #[must_use]
    pub fn queued(&self) -> usize {
        self.shared.state.lock().queue.len()
    }

    pub(crate) fn name(&self) -> &'static str {
        self.shared.name
    }

    /// Returns the maximum number of threads, or `None` if there is no limit.
    pub(crate) fn limit(&self) -> Option<usize> {
        (self.shared.limit != Self::UNLIMITED).then_some(self.shared.limit)
    }

    /// Returns the time that the pool's threads have spent on tasks, including the tasks that are still running.
    pub(crate) fn busy_time(&self) -> Duration {
        self.shared.state.lock().busy_at(Instant::now())
    }
}

impl Shared {
    fn work(&self, mut task: Task) {
        loop {
            task();
            let mut state = self.state.lock();
            match state.queue.pop_front() {
                Some(next) => task = next,
                None => {
                    let running = state.running - 1;
                    return state.set_running(running, Instant::now());
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn busy_time_includes_running_tasks() {
        let mut state = State::default();
        let started = Instant::now();
        let at = |seconds| started + Duration::from_secs(seconds);
        state.set_running(1, at(0));
        state.set_running(2, at(1));
        assert_eq!(state.busy_at(at(3)).as_secs(), 5);
        state.set_running(0, at(4));
        assert_eq!(state.busy_at(at(9)).as_secs(), 7);
    }

    #[tokio::test]
    async fn pool_runs_all_tasks_within_its_concurrency_limit() {
        let pool = Pool::new("test", 3, Handle::current());
        let running = Arc::new(AtomicUsize::new(0));
        let peak = Arc::new(AtomicUsize::new(0));
        let (done, all_done) = mpsc::channel();
        for i in 0..50 {
            let running = Arc::clone(&running);
            let peak = Arc::clone(&peak);
            let done = done.clone();
            pool.run(move || {
                peak.fetch_max(running.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
                std::thread::yield_now();
                running.fetch_sub(1, Ordering::SeqCst);
                done.send(i).unwrap();
            });
        }
        drop(done);
        let mut finished = tokio::task::spawn_blocking(move || all_done.iter().collect::<Vec<_>>()).await.unwrap();
        finished.sort_unstable();
        assert_eq!(finished, (0..50).collect::<Vec<_>>());
        assert!(peak.load(Ordering::SeqCst) <= 3);
    }
}
