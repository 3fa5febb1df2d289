//! Background threads for disk jobs.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "implements the real disk")]

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, OnceLock};
use std::thread;

use parking_lot::Mutex;

use super::{Job, platform};

/// Number of background workers. With two, one can keep the disk busy while the other is blocked.
const WORKERS: usize = 2;
/// Maximum number of threads in [`run_all`]. Journaling file systems commit concurrent fsyncs together, so a hundred
/// fsyncs take little longer than one.
const MAX_PARALLEL: usize = 64;
/// With at least this many jobs, [`run_all`] lowers the priority of its threads. At normal priority, they could starve
/// a controller on the same machine for long enough to cause an election.
const LOW_PRIORITY_JOBS: usize = 1000;

/// Queues a job for the background workers, which start on first use. Runs the job inline if no thread can be spawned.
pub(super) fn run(job: Job) {
    static JOBS: OnceLock<Option<Sender<Job>>> = OnceLock::new();
    let unsent = match JOBS.get_or_init(start_workers) {
        Some(jobs) => jobs.send(job).err().map(|unsent| unsent.0),
        None => Some(job),
    };
    if let Some(job) = unsent {
        job();
    }
}

/// Runs `job` in parallel for each index in `0..count`. If no thread can be spawned, the calling thread runs all jobs.
pub(super) fn run_all(count: usize, job: &(dyn Fn(usize) + Sync)) {
    let next = AtomicUsize::new(0);
    let work = || {
        while let Some(index) = Some(next.fetch_add(1, Ordering::Relaxed)).filter(|index| *index < count) {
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

fn start_workers() -> Option<Sender<Job>> {
    let (sender, receiver) = channel();
    let jobs: Arc<Mutex<Receiver<Job>>> = Arc::new(Mutex::new(receiver));
    let mut workers = 0;
    for _ in 0..WORKERS {
        let jobs = Arc::clone(&jobs);
        let spawned = thread::Builder::new().name("disk".to_owned()).spawn(move || {
            loop {
                let next = jobs.lock().recv();
                match next {
                    Ok(job) => job(),
                    Err(_) => return,
                }
            }
        });
        workers += usize::from(spawned.is_ok());
    }
    (workers > 0).then_some(sender)
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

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
