//! Dirty tracking for in-memory state that is persisted to a file.

use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

/// Tracks the current and the persisted version of some state.
///
/// Concurrent callers share writes: one caller writes while the others wait, and a write covers every change marked
/// before it started.
#[derive(Debug, Default)]
pub(crate) struct DirtyTracker {
    version: AtomicU64,
    persisted: Mutex<u64>,
}

impl DirtyTracker {
    /// Records a change that has already been applied in memory, and returns its version.
    pub(crate) fn mark_dirty(&self) -> u64 {
        self.version.fetch_add(1, Ordering::AcqRel) + 1
    }

    /// Returns whether there are unpersisted changes or a write is in progress. Does not block.
    pub(crate) fn is_dirty_or_writing(&self) -> bool {
        self.persisted.try_lock().is_none_or(|persisted| *persisted < self.version.load(Ordering::Acquire))
    }

    /// Persists all changes marked before this call, calling `write` if necessary. After an error, the state remains
    /// dirty.
    pub(crate) fn persist<E>(&self, write: impl FnOnce() -> Result<(), E>) -> Result<(), E> {
        self.persist_up_to(self.version.load(Ordering::Acquire), write)
    }

    /// Persists the changes up to version `target`, calling `write` if necessary.
    pub(crate) fn persist_up_to<E>(&self, target: u64, write: impl FnOnce() -> Result<(), E>) -> Result<(), E> {
        let mut persisted = self.persisted.lock();
        if *persisted < target {
            let covered = self.version.load(Ordering::Acquire);
            write()?;
            *persisted = covered;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn persist_writes_once_and_retries_after_failure() {
        let tracker = DirtyTracker::default();
        let mut writes = 0;
        let mut persist = |fails| {
            tracker.persist(|| {
                writes += 1;
                if fails { Err(()) } else { Ok(()) }
            })
        };
        assert_eq!(persist(false), Ok(()));
        tracker.mark_dirty();
        tracker.mark_dirty();
        assert!(tracker.is_dirty_or_writing());
        assert_eq!(persist(true), Err(()));
        assert_eq!(persist(false), Ok(()));
        assert_eq!(persist(false), Ok(()));
        assert_eq!(writes, 2);
        assert!(!tracker.is_dirty_or_writing());
    }

    #[test]
    fn persist_up_to_ignores_later_changes() {
        let tracker = DirtyTracker::default();
        let mut writes = 0;
        let first = tracker.mark_dirty();
        let second = tracker.mark_dirty();
        for target in [first, second] {
            let result = tracker.persist_up_to(target, || {
                writes += 1;
                Ok::<(), ()>(())
            });
            assert_eq!(result, Ok(()));
            tracker.mark_dirty();
        }
        assert_eq!(writes, 1);
        assert!(tracker.is_dirty_or_writing());
    }
}
