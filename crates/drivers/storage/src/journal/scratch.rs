//! Buffers for draining blocks from the journal into segment files.

use parking_lot::Mutex;

/// Maximum number of idle buffers kept for reuse.
const MAX_POOLED: usize = 2;

/// A pool of block-sized buffers. Allocating a fresh buffer would cost more than the copy that uses it.
#[derive(Debug)]
pub(super) struct Scratch {
    pub(super) block_bytes: u32,
    free: Mutex<Vec<Vec<u8>>>,
}

impl Scratch {
    pub(super) const fn new(block_bytes: u32) -> Self {
        Self { block_bytes, free: Mutex::new(Vec::new()) }
    }

    /// Calls `f` with a buffer of `len` bytes. `len` must not exceed the block size.
    pub(super) fn with<T>(&self, len: usize, f: impl FnOnce(&mut [u8]) -> T) -> T {
        let pooled = self.free.lock().pop();
        let mut block = pooled.unwrap_or_else(|| vec![0; self.block_bytes as usize]);
        let result = f(block.get_mut(..len).expect("callers request at most one block"));

        let mut free = self.free.lock();
        if free.len() < MAX_POOLED {
            free.push(block);
        }
        result
    }

    /// Frees the pooled buffers.
    pub(super) fn clear(&self) {
        self.free.lock().clear();
    }
}
