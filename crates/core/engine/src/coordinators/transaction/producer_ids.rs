//! This broker's unused producer ids, which the controller allocates in blocks (KIP-730).

use alloc::collections::VecDeque;
use core::ops::Range;

use ottla_protocol::ids::ProducerId;

/// The next block is needed when at most this many ids remain.
const PREFETCH_THRESHOLD: i64 = 100;

#[derive(Debug, Default)]
pub(crate) struct ProducerIdPool {
    /// The unused ids of each block. A block is removed once it is used up.
    blocks: VecDeque<Range<i64>>,
    /// Set by `take` when at most `PREFETCH_THRESHOLD` ids remain. Cleared when the next block is requested or added.
    needs_block: bool,
}

impl ProducerIdPool {
    /// Takes the next unused id.
    pub(crate) fn take(&mut self) -> Option<ProducerId> {
        let id = self.blocks.front_mut().and_then(Iterator::next);
        self.blocks.retain(|block| !block.is_empty());
        self.needs_block = self.blocks.iter().map(|block| block.end - block.start).sum::<i64>() <= PREFETCH_THRESHOLD;
        id.map(ProducerId::new)
    }

    pub(crate) fn add_block(&mut self, ids: Range<i64>) {
        if !ids.is_empty() {
            self.blocks.push_back(ids);
        }
        self.needs_block = false;
    }

    pub(super) const fn needs_block(&self) -> bool {
        self.needs_block
    }

    /// Returns whether to request the next block, and clears `needs_block`. A failed request is therefore retried only
    /// after the next call to `take`.
    pub(crate) const fn take_need(&mut self) -> bool {
        core::mem::replace(&mut self.needs_block, false)
    }
}
