//! Limits the memory of the fetch responses that are sent from the copy in which they were verified (ADR 0019).
//!
//! A copy lives until its client has read it, which a stalled client never does. Beyond the limit, responses refer to
//! their files, so they cost a second read instead of memory.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use ottla_protocol::records::Records;
use ottla_storage_api::log::ReadSlice;

/// The limit for a node. Each read in progress may exceed it by its own size.
const MAX_HELD_BYTES: usize = 16 << 20;

/// Counts the bytes of a node's copies.
#[derive(Debug, Default)]
pub(super) struct Copies {
    held_bytes: Arc<AtomicUsize>,
}

impl Copies {
    pub(super) fn has_room_for(&self, size_bytes: u32) -> bool {
        self.held_bytes.load(Ordering::Relaxed).saturating_add(size_bytes as usize) <= MAX_HELD_BYTES
    }

    /// Counts the records of `slice` until the last reference to them is dropped.
    pub(super) fn hold(&self, mut slice: ReadSlice) -> ReadSlice {
        if let Records::Memory(bytes) = &mut slice.records {
            self.held_bytes.fetch_add(bytes.len(), Ordering::Relaxed);
            *bytes = Bytes::from_owner(Held { bytes: bytes.clone(), held_bytes: Arc::clone(&self.held_bytes) });
        }
        slice
    }
}

struct Held {
    bytes: Bytes,
    held_bytes: Arc<AtomicUsize>,
}

impl AsRef<[u8]> for Held {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        self.held_bytes.fetch_sub(self.bytes.len(), Ordering::Relaxed);
    }
}
