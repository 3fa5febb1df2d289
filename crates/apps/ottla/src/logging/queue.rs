//! A bounded queue between the threads that log and the one thread that writes the log.
//!
//! Events are logged while the engine's lock is held, so a direct write to a full pipe would stop the whole node.
//! `tracing-appender` is unsuitable: it limits the number of lines rather than their size. It drops the newest lines,
//! which are the lines that explain an exit. When its final flush times out, it prints to a standard stream and blocks
//! on the same full pipe.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

/// Log lines waiting to be written. When the queue is full, the oldest lines are dropped.
#[derive(Debug)]
pub(super) struct LogQueue {
    capacity_bytes: usize,
    /// Called once for each line that is dropped from a full queue or cannot be written.
    on_drop: fn(),
    state: Mutex<State>,
    pushed: Condvar,
    drained: Condvar,
}

#[derive(Debug)]
struct State {
    lines: VecDeque<Vec<u8>>,
    size_bytes: usize,
    /// Lines dropped since the last report.
    dropped: u64,
    /// Set while the writer thread is writing a line or reporting dropped lines.
    is_writing: bool,
}

impl LogQueue {
    pub(super) const fn new(capacity_bytes: usize, on_drop: fn()) -> Self {
        let state = State { lines: VecDeque::new(), size_bytes: 0, dropped: 0, is_writing: false };
        Self { capacity_bytes, on_drop, state: Mutex::new(state), pushed: Condvar::new(), drained: Condvar::new() }
    }

    /// Queues one line. Never waits for I/O.
    pub(super) fn push(&self, line: Vec<u8>) {
        let mut state = self.state.lock();
        while state.size_bytes + line.len() > self.capacity_bytes && state.pop().is_some() {
            state.dropped += 1;
            (self.on_drop)();
        }

        state.size_bytes += line.len();
        state.lines.push_back(line);
        self.pushed.notify_one();
    }

    /// Waits for the next line and writes it. If the queue is then empty and lines were dropped, calls `report` with
    /// their count. `report` may push a line. Only one thread may call `write_next`.
    pub(super) fn write_next(&self, sink: &mut impl Write, report: impl FnOnce(u64)) {
        let line = {
            let mut state = self.state.lock();
            self.pushed.wait_while(&mut state, |state| state.lines.is_empty());
            state.is_writing = true;
            state.pop().unwrap_or_default()
        };

        // The node keeps running if the log pipe is closed. The loss is only counted, since logging it would fail too.
        if sink.write_all(&line).is_err() {
            (self.on_drop)();
        }

        let dropped = {
            let mut state = self.state.lock();
            // Report only when the queue is empty; behind a backlog, the report itself could be dropped.
            if state.lines.is_empty() { std::mem::take(&mut state.dropped) } else { 0 }
        };
        if dropped > 0 {
            report(dropped);
        }

        let mut state = self.state.lock();
        state.is_writing = false;

        if state.lines.is_empty() {
            self.drained.notify_all();
        }
    }

    /// Waits until every queued line is written. Returns false if that takes longer than `timeout`.
    pub(super) fn flush(&self, timeout: Duration) -> bool {
        let is_busy = |state: &mut State| state.is_writing || !state.lines.is_empty();
        !self.drained.wait_while_for(&mut self.state.lock(), is_busy, timeout).timed_out()
    }
}

impl State {
    fn pop(&mut self) -> Option<Vec<u8>> {
        self.lines.pop_front().inspect(|line| self.size_bytes -= line.len())
    }
}

/// `tracing-subscriber` passes each log event in a single `write` call, so each call queues one whole line.
impl Write for &LogQueue {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.push(line.to_vec());
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    #[test]
    fn full_queue_drops_oldest_lines_and_reports_the_count() {
        static DROPPED: AtomicU64 = AtomicU64::new(0);
        let queue = LogQueue::new(6, || _ = DROPPED.fetch_add(1, Ordering::Relaxed));
        (1..=5).for_each(|number| queue.push(format!("{number}\n").into()));
        assert_eq!(DROPPED.load(Ordering::Relaxed), 2);

        let mut written = Vec::new();
        while !queue.flush(Duration::ZERO) {
            queue.write_next(&mut written, |dropped| queue.push(format!("dropped {dropped}\n").into()));
        }
        assert_eq!(String::from_utf8(written).unwrap(), "3\n4\n5\ndropped 2\n");
    }

    #[test]
    fn write_in_progress_blocks_flush_but_not_push() {
        struct Stalled<'a>(&'a LogQueue);
        impl Write for Stalled<'_> {
            fn write(&mut self, line: &[u8]) -> io::Result<usize> {
                assert!(!self.0.flush(Duration::ZERO));
                self.0.push("second".into());
                Ok(line.len())
            }

            fn flush(&mut self) -> io::Result<()> {
                Ok(())
            }
        }
        let queue = LogQueue::new(100, || panic!("nothing is dropped"));
        queue.push("first".into());
        queue.write_next(&mut Stalled(&queue), drop);
        queue.write_next(&mut io::sink(), drop);
        assert!(queue.flush(Duration::ZERO));
    }
}
