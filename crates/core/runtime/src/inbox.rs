//! Batches the inputs of many threads into steps of one state machine.

use crossbeam_utils::CachePadded;

use super::Mutex;

/// The maximum number of steps in one call of [`Inbox::process`].
const MAX_PASSES: usize = 4;
/// The capacity that an empty inbox keeps.
const RETAINED_CAPACITY: usize = 256;

/// A state machine `S` behind a lock, and the entries `E` that wait for its next step.
///
/// A thread with an input never waits for that lock. If another thread holds it, the input stays in the inbox, and that
/// thread checks the inbox again after unlocking. Entries are therefore processed once, and in the order of arrival.
#[derive(Debug)]
pub struct Inbox<S, E> {
    /// The state machine, and a buffer that is swapped with `entries` for each step.
    state: CachePadded<Mutex<(S, Vec<E>)>>,
    entries: CachePadded<Mutex<Vec<E>>>,
}

impl<S, E> Inbox<S, E> {
    /// Creates an empty inbox.
    pub fn new(state: S) -> Self {
        Self { state: Mutex::new((state, Vec::new())).into(), entries: Mutex::new(Vec::new()).into() }
    }

    /// Adds entries. The caller must see to it that [`process`](Self::process) is called afterwards.
    pub fn push(&self, entries: impl IntoIterator<Item = E>) {
        self.entries.lock().extend(entries);
    }

    /// Lets `step` take the waiting entries, followed by those in `own`, or leaves them all to the thread that holds
    /// the lock. Returns false if entries keep arriving. The caller must then call this again, but may first do other
    /// work.
    #[must_use]
    pub fn process(&self, own: &mut Vec<E>, mut step: impl FnMut(&mut S, &mut Vec<E>)) -> bool {
        for _ in 0..MAX_PASSES {
            let Some(mut guard) = self.state.try_lock() else {
                if own.is_empty() {
                    return true;
                }
                // The lock holder may make its last check of the inbox before these entries arrive, so try the lock
                // again.
                self.push(own.drain(..));
                continue;
            };

            let (state, batch) = &mut *guard;
            std::mem::swap(batch, &mut *self.entries.lock());

            // The caller's entries come last. Any reports of the same log that are in the inbox are older.
            batch.append(own);

            if !batch.is_empty() {
                step(state, batch);
                debug_assert!(batch.is_empty(), "a step takes all entries");
                batch.shrink_to(RETAINED_CAPACITY);
            }

            drop(guard);
            if self.entries.lock().is_empty() {
                return true;
            }
        }

        false
    }

    /// Waits for the lock, and calls `inspect`. Other threads may leave entries to the caller meanwhile, so it must
    /// call [`process`](Self::process) afterwards.
    pub fn inspect<T>(&self, inspect: impl FnOnce(&mut S) -> T) -> T {
        inspect(&mut self.state.lock().0)
    }

    /// Removes the waiting entries.
    pub fn take(&self) -> Vec<E> {
        std::mem::take(&mut *self.entries.lock())
    }
}
