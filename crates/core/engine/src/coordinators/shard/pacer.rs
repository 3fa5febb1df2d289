//! Spreads the work on whole shards over several steps, because all other requests wait while a step runs.
//!
//! A node can gain or lose all its shards at once, and their reads and timers then fall into the same steps.

use alloc::vec::Vec;

use crate::primitives::time::Mono;

/// The number of records, or of a shard's entries, that one step may process.
const ITEMS_PER_STEP: usize = 2_000;
const PAUSE_MS: i64 = 1;

/// The work budget that the shards `S` of one coordinator share.
#[derive(Debug, Default)]
pub(crate) struct Pacer<S> {
    /// The time of the last step that did any work. All inputs of a step have the same time.
    step: Mono,
    spent_items: usize,
    resume_at: Option<Mono>,
    /// The unloaded shards whose memory has yet to be freed, each with its number of entries.
    unloaded: Vec<(S, usize)>,
}

impl<S> Pacer<S> {
    /// Charges work to the current step. A step's first work is allowed whatever its size, so that it cannot starve.
    ///
    /// # Errors
    ///
    /// If the work has to wait, returns when to try again.
    pub(crate) fn spend(&mut self, items: usize, now: Mono) -> Result<(), Mono> {
        if self.step != now {
            self.step = now;
            self.spent_items = 0;
        }

        if self.spent_items > 0 && items > ITEMS_PER_STEP.saturating_sub(self.spent_items) {
            let retry_at = now.plus_ms(PAUSE_MS);
            self.resume_at.get_or_insert(retry_at);
            return Err(retry_at);
        }

        self.spent_items += items;
        Ok(())
    }

    /// Drops the state of an unloaded shard, in this step or a later one.
    pub(crate) fn free(&mut self, shard: S, entries: usize, now: Mono) {
        if self.spend(entries, now).is_err() {
            self.unloaded.push((shard, entries));
        }
    }

    /// Returns when to call [`Self::resume`], or `None` if no work is waiting.
    pub(super) const fn resume_at(&self) -> Option<Mono> {
        self.resume_at
    }

    /// Returns whether waiting work is due. Unloaded shards are freed first, so that loads can reuse their memory.
    pub(super) fn resume(&mut self, now: Mono) -> bool {
        if self.resume_at.take_if(|at| *at <= now).is_none() {
            return false;
        }

        for (shard, entries) in core::mem::take(&mut self.unloaded) {
            self.free(shard, entries, now);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use alloc::sync::Arc;

    use super::*;

    #[test]
    fn large_shards_are_freed_one_per_step() {
        let shard = Arc::new(());
        let mut pacer = Pacer::default();
        for _ in 0..3 {
            pacer.free(Arc::clone(&shard), 2 * ITEMS_PER_STEP, Mono::default());
        }
        for waiting in [2, 1] {
            assert_eq!(Arc::strong_count(&shard) - 1, waiting);
            assert!(pacer.resume(pacer.resume_at().unwrap()));
        }
        assert_eq!((Arc::strong_count(&shard), pacer.resume_at()), (1, None));
    }
}
