//! The node's memory limit, and the limits that derive from it (ADR 0033).

use ottla_protocol::records::MAX_DECOMPRESSED_BYTES;
use ottla_storage_api::memory::{MEMORY_MAX_BYTES, PoolLimits, STATE_MAX_BYTES};

use super::Key;
use super::broker;
use super::reader::Reader;
use super::value::FromConfig;

/// The memory of a node whose driver has no real machine, in bytes. It lowers no default.
pub(super) const SIMULATED_MEMORY_BYTES: u64 = 64 << 30;

const MAX_SHARE_CACHE_BYTES: u64 = 64 << 20;

const REQUESTS: &str = broker::OTTLA_REQUEST_MEMORY_MAX_BYTES.name;
const FRAME: &str = broker::SOCKET_REQUEST_MAX_BYTES.name;
const DEDUPE_BUFFER: &str = broker::LOG_CLEANER_DEDUPE_BUFFER_SIZE.name;
const REMOTE_CACHE: &str = broker::OTTLA_REMOTE_STORAGE_CACHE_BYTES.name;
const DECOMPRESSED_BATCH: &str = broker::MAX_DECOMPRESSED_MESSAGE_BYTES.name;
const CLIENT_TRACKING: &str = broker::OTTLA_CLIENT_TRACKING_MAX_BYTES.name;
const EVENT_HISTORY: &str = broker::OTTLA_EVENT_HISTORY_MAX_BYTES.name;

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
    /// Whether `frame_bytes` is below Kafka's default only because the memory is small.
    pub is_frame_limit_derived: bool,
    /// `log.cleaner.dedupe.buffer.size`, shared by all cleaner threads.
    pub dedupe_buffer_bytes: u64,
    /// `ottla.remote.storage.cache.bytes`.
    pub remote_cache_bytes: u64,
    /// The records that share-partitions keep for later requests.
    pub share_cache_bytes: u64,
    /// The size of a produced batch after decompression, unless `max.decompressed.message.bytes` is set. Compaction
    /// holds a whole batch in memory.
    pub decompressed_batch_bytes: u64,
    /// `ottla.client.tracking.max.bytes`.
    pub client_tracking_bytes: u64,
    /// `ottla.event.history.max.bytes`.
    pub event_history_bytes: u64,
    /// The limits of the memory pool, as far as the properties decide them.
    pub pool: PoolLimits,
}

impl MemoryConfig {
    /// Returns the value that applies while the property or topic config `name` is not set, if it follows the memory.
    pub(crate) fn derived_default(&self, name: &str) -> Option<u64> {
        match name {
            MEMORY_MAX_BYTES => Some(self.max_bytes),
            STATE_MAX_BYTES => Some(self.pool.pool_bytes()),
            REQUESTS => Some(self.requests_bytes),
            FRAME => Some(self.frame_bytes.into()),
            DEDUPE_BUFFER => Some(self.dedupe_buffer_bytes),
            REMOTE_CACHE => Some(self.remote_cache_bytes),
            DECOMPRESSED_BATCH if self.decompressed_batch_bytes < MAX_DECOMPRESSED_BYTES => {
                Some(self.decompressed_batch_bytes)
            }
            CLIENT_TRACKING => Some(self.client_tracking_bytes),
            EVENT_HISTORY => Some(self.event_history_bytes),
            _ => None,
        }
    }
}

impl Reader<'_> {
    pub(super) fn memory(&self, available_bytes: u64) -> MemoryConfig {
        let max_bytes = self.limit(broker::OTTLA_MEMORY_MAX_BYTES, available_bytes);

        let mut requests_bytes = self.limit(broker::OTTLA_REQUEST_MEMORY_MAX_BYTES, max_bytes / 8);
        if let Ok(queued_bytes @ 1..) = u64::try_from(self.integer(broker::QUEUED_MAX_REQUEST_BYTES)) {
            requests_bytes = requests_bytes.min(queued_bytes);
        }
        let frame_bytes = self.limit(broker::SOCKET_REQUEST_MAX_BYTES, max_bytes / 16 * 3);

        let pool = PoolLimits {
            memory_bytes: max_bytes,
            smallest_broker_bytes: None,
            state_bytes: u64::try_from(self.integer(broker::OTTLA_STATE_MEMORY_MAX_BYTES)).ok(),
            segment_bytes: u64::try_from(self.integer(broker::OTTLA_SEGMENT_MEMORY_MAX_BYTES)).ok(),
        };
        MemoryConfig {
            available_bytes,
            max_bytes,
            requests_bytes,
            frame_bytes: u32::try_from(frame_bytes).expect("the property is an int with a default"),
            is_frame_limit_derived: frame_bytes < self.limit(broker::SOCKET_REQUEST_MAX_BYTES, u64::MAX),
            dedupe_buffer_bytes: self.limit(broker::LOG_CLEANER_DEDUPE_BUFFER_SIZE, max_bytes / 32),
            remote_cache_bytes: self.limit(broker::OTTLA_REMOTE_STORAGE_CACHE_BYTES, max_bytes / 16),
            share_cache_bytes: MAX_SHARE_CACHE_BYTES.min(max_bytes / 32),
            decompressed_batch_bytes: max_bytes / 8,
            client_tracking_bytes: self.limit(broker::OTTLA_CLIENT_TRACKING_MAX_BYTES, max_bytes / 128),
            event_history_bytes: self.limit(broker::OTTLA_EVENT_HISTORY_MAX_BYTES, max_bytes / 128),
            pool,
        }
    }

    /// Returns the property's value if it is set. Otherwise returns `share_bytes`, or its default if that is lower.
    fn limit<T: FromConfig + Into<i64>>(&self, key: Key<T>, share_bytes: u64) -> u64 {
        match u64::try_from(self.integer(key)) {
            Ok(bytes) if self.is_set(key) => bytes,
            Ok(default_bytes) => default_bytes.min(share_bytes),
            Err(_) => share_bytes,
        }
    }
}
