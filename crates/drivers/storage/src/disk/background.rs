//! Background threads for disk jobs.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "implements the real disk")]

use std::iter;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{SendError, Sender, channel};
use std::thread::{self, JoinHandle};

use parking_lot::Mutex;

use super::{Job, platform};

/// Maximum number of threads in [`run_all`]. Journaling file systems commit concurrent fsyncs together, so a hundred
/// fsyncs take little longer than one.
const MAX_PARALLEL: usize = 64;
/// With at least this many jobs, [`run_all`] lowers the priority of its threads. At normal priority, they could starve
/// a controller on the same machine for long enough to cause an election.
const LOW_PRIORITY_JOBS: usize = 1000;

/// Threads that run jobs in FIFO order. They start on first use.
#[derive(Debug)]
pub(super) struct Workers {
    name: &'static str,
    count: usize,
    running: Mutex<Option<Running>>,
    queued: Arc<AtomicUsize>,
}

#[derive(Debug)]
struct Running {
    jobs: Sender<Job>,
    threads: Vec<JoinHandle<()>>,
}

impl Workers {
    pub(super) fn new(name: &'static str, count: usize) -> Self {
        Self { name, count, running: Mutex::new(None), queued: Arc::default() }
    }

    /// Queues a job. Runs it inline if no thread can be spawned.
    pub(super) fn run(&self, job: Job) {
        self.queued.fetch_add(1, Ordering::Relaxed);
        let sent = self.running.lock().get_or_insert_with(|| self.start()).jobs.send(job);
        if let Err(SendError(job)) = sent {
            self.queued.fetch_sub(1, Ordering::Relaxed);
            job();
        }
    }

    /// Returns the number of jobs that are waiting for a thread.
    pub(super) fn queued(&self) -> usize {
        self.queued.load(Ordering::Relaxed)
    }

    /// Waits for all jobs, including those that they queue, and ends the threads. A job must not call this.
    pub(super) fn join(&self) {
        loop {
            let Some(Running { jobs, threads }) = self.running.lock().take() else { return };
            drop(jobs);

            for thread in threads {
                // The thread has already printed its panic, if any.
                let _ = thread.join();
            }
        }
    }

    fn start(&self) -> Running {
        let (jobs, receiver) = channel::<Job>();
        let receiver = Arc::new(Mutex::new(receiver));
        let spawn = |_| {
            let receiver = Arc::clone(&receiver);
            let queued = Arc::clone(&self.queued);
            let work = move || {
                for job in iter::from_fn(|| receiver.lock().recv().ok()) {
                    queued.fetch_sub(1, Ordering::Relaxed);
                    job();
                }
            };
            thread::Builder::new().name(self.name.to_owned()).spawn(work).ok()
        };
        Running { jobs, threads: (0..self.count).filter_map(spawn).collect() }
    }
}

/// Runs `job` in parallel for each index in `0..count`. If no thread can be spawned, the calling thread runs all jobs.
pub(super) fn run_all(count: usize, job: &(dyn Fn(usize) + Sync)) {
    let next = AtomicUsize::new(0);
    let work = || {
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            if index >= count {
                break;
            }
            job(index);
        }
    };

    let assist = || {
        if count >= LOW_PRIORITY_JOBS {
            platform::lower_thread_priority();
        }
        work();
    };
    thread::scope(|scope| {
        for _ in 1..count.min(MAX_PARALLEL) {
            if thread::Builder::new().name("disk".to_owned()).spawn_scoped(scope, assist).is_err() {
                break;
            }
        }

        work();
    });
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

    #[test]
    fn join_waits_for_the_jobs_that_other_jobs_queue() {
        fn chain(workers: &Arc<Workers>, left: &Arc<AtomicUsize>) {
            let again = Arc::clone(workers);
            let left = Arc::clone(left);
            workers.run(Box::new(move || {
                if left.fetch_sub(1, Ordering::SeqCst) > 1 {
                    chain(&again, &left);
                }
            }));
        }
        let workers = Arc::new(Workers::new("test", 2));
        let left = Arc::new(AtomicUsize::new(100));
        chain(&workers, &left);
        workers.join();
        assert_eq!((left.load(Ordering::SeqCst), workers.queued(), Arc::strong_count(&workers)), (0, 0, 1));
    }

    #[test]
    fn run_all_runs_each_index_once_and_in_parallel() {
        let barrier = Barrier::new(MAX_PARALLEL);
        let done = Mutex::new(Vec::new());
        run_all(2 * MAX_PARALLEL, &|index| {
            barrier.wait();
            done.lock().push(index);
        });
        let mut done = done.into_inner();
        done.sort_unstable();
        assert!(done.into_iter().eq(0..2 * MAX_PARALLEL));
        run_all(0, &|_| panic!("no job should run"));
    }
}
