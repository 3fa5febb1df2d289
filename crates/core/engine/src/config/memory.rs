//! The node's memory limit, and the budgets that derive from it (ADR 0033).

use super::reader::Reader;

/// The property from which all memory budgets derive.
pub const MEMORY_MAX_BYTES: &str = "ottla.memory.max.bytes";

/// The memory of a node whose driver has no real machine, in bytes. It lowers no default.
pub(super) const SIMULATED_MEMORY_BYTES: u64 = 64 << 30;

/// The memory limits of a node, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemoryConfig {
    /// The memory that the container or the machine has for this node.
    pub available_bytes: u64,
    /// `ottla.memory.max.bytes`, or else `available_bytes`.
    pub max_bytes: u64,
    /// `ottla.request.memory.max.bytes`, or `queued.max.request.bytes` if that is smaller and positive.
    pub requests_bytes: u64,
    /// `socket.request.max.bytes`.
    pub frame_bytes: u32,
    /// `log.cleaner.dedupe.buffer.size`, shared by all cleaner threads.
    pub dedupe_buffer_bytes: u64,
    /// `ottla.remote.storage.cache.bytes`.
    pub remote_cache_bytes: u64,
}

impl Reader<'_> {
    pub(super) fn memory(&self, available_bytes: u64) -> MemoryConfig {
        let max_bytes = self.budget(MEMORY_MAX_BYTES, available_bytes);
        let mut requests_bytes = self.budget("ottla.request.memory.max.bytes", max_bytes / 8);
        if let Ok(queued_bytes @ 1..) = u64::try_from(self.integer("queued.max.request.bytes")) {
            requests_bytes = requests_bytes.min(queued_bytes);
        }
        let frame_bytes = self.budget("socket.request.max.bytes", max_bytes / 16);
        MemoryConfig {
            available_bytes,
            max_bytes,
            requests_bytes,
            frame_bytes: u32::try_from(frame_bytes).expect("the property is an int with a default"),
            dedupe_buffer_bytes: self.budget("log.cleaner.dedupe.buffer.size", max_bytes / 32),
            remote_cache_bytes: self.budget("ottla.remote.storage.cache.bytes", max_bytes / 16),
        }
    }

    /// Returns the property's value if it is set. Otherwise returns `share_bytes`, or its default if that is lower.
    fn budget(&self, name: &str, share_bytes: u64) -> u64 {
        match u64::try_from(self.integer(name)) {
            Ok(bytes) if self.is_set(name) => bytes,
            Ok(default_bytes) => default_bytes.min(share_bytes),
            Err(_) => share_bytes,
        }
    }
}
