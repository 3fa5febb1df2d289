//! The order of the calls that wait for `buffer.memory`.

use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::{Mutex, MutexGuard};

/// A first-in, first-out queue of waiting calls. Without it, small records could take all freed memory and starve a
/// large one.
#[derive(Debug, Default)]
pub(super) struct Line {
    length: AtomicUsize,
    /// Tokio's mutex is fair.
    front: Mutex<()>,
}

/// A place in a [`Line`], which is given up when it is dropped.
pub(super) struct Place<'a> {
    line: &'a Line,
    front: Option<MutexGuard<'a, ()>>,
}

impl Line {
    pub(super) fn is_empty(&self) -> bool {
        self.length.load(Ordering::Relaxed) == 0
    }

    /// Joins the queue, and waits until all earlier places are dropped. Cancel-safe.
    pub(super) async fn reach_front(&self) -> Place<'_> {
        self.length.fetch_add(1, Ordering::Relaxed);
        let mut place = Place { line: self, front: None };
        place.front = Some(self.front.lock().await);
        place
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        self.line.length.fetch_sub(1, Ordering::Relaxed);
    }
}
