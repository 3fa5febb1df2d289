//! Limits the network threads that run disk jobs, so that a disk that hangs cannot block them all.
//!
//! At the limit, a thread may leave its appends to one that has just started on the same log directory. A pool thread
//! would have to be woken for them, which costs more than a small append.

use ottla_engine::Mono;
use parking_lot::Mutex;

/// A thread that has been running its jobs for this long may be waiting for the disk, and gets no more.
const HAND_OVER_US: u64 = 1000;

/// The threads that are running disk jobs inline, and the batches `B` that others have left to them.
#[derive(Debug)]
pub(super) struct InlineRuns<B> {
    /// One entry per thread that may do so at the same time.
    runs: Mutex<Vec<Option<Run<B>>>>,
}

#[derive(Debug)]
struct Run<B> {
    log_dir: Option<usize>,
    started: Mono,
    handed_over: Vec<B>,
}

/// The right to run jobs inline, until it is passed to [`InlineRuns::finish`].
#[derive(Debug)]
pub(super) struct Permit(usize);

impl<B> InlineRuns<B> {
    pub(super) fn new(max_threads: usize) -> Self {
        Self { runs: Mutex::new((0..max_threads).map(|_| None).collect()) }
    }

    /// Returns a permit for jobs of the log directory with this index, or `None` if too many threads have one.
    pub(super) fn start(&self, log_dir: Option<usize>, now: Mono) -> Option<Permit> {
        let mut runs = self.runs.lock();
        let index = runs.iter().position(Option::is_none)?;
        runs[index] = Some(Run { log_dir, started: now, handed_over: Vec::new() });
        Some(Permit(index))
    }

    /// Leaves a batch to a thread that has just started on its log directory. Returns the batch if there is none.
    pub(super) fn hand_over(&self, batch: B, log_dir: usize, now: Mono) -> Result<(), B> {
        let mut runs = self.runs.lock();
        for run in runs.iter_mut().flatten() {
            if run.log_dir == Some(log_dir) && now.since_us(run.started) < HAND_OVER_US {
                run.handed_over.push(batch);
                return Ok(());
            }
        }
        Err(batch)
    }

    /// Ends a run, and returns the batches that were left to it. The caller must start them.
    pub(super) fn finish(&self, permit: Permit) -> Vec<B> {
        self.runs.lock()[permit.0].take().expect("a permit has its run").handed_over
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_is_left_only_to_a_thread_that_has_just_started_on_its_log_dir() {
        let runs = InlineRuns::new(1);
        let at = Mono::from_micros;
        assert_eq!(runs.hand_over("too early", 0, at(0)), Err("too early"));

        let permit = runs.start(Some(0), at(0)).unwrap();
        assert!(runs.start(Some(1), at(0)).is_none());
        assert_eq!(runs.hand_over("other disk", 1, at(0)), Err("other disk"));
        assert_eq!(runs.hand_over("in time", 0, at(HAND_OVER_US - 1)), Ok(()));
        assert_eq!(runs.hand_over("may hang", 0, at(HAND_OVER_US)), Err("may hang"));

        assert_eq!(runs.finish(permit), ["in time"]);
        assert_eq!(runs.hand_over("too late", 0, at(0)), Err("too late"));
        assert!(runs.start(Some(1), at(0)).is_some());
    }
}
