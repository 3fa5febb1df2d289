//! Recognizes the latest record of each key, in a partition that is read from its end.

use ottla_collections::OrdMap;
use ottla_protocol::records::Record;

/// Bounds the memory for the keys of all partitions in one scan.
pub(super) const KEY_BYTES_MAX: usize = 32 << 20;

/// The approximate memory of an entry, excluding its key.
const ENTRY_BYTES: usize = 64;

/// The offset of the latest record of each key that has been seen.
#[derive(Debug, Default)]
pub(super) struct LatestOffsets {
    offsets: OrdMap<Box<[u8]>, i64>,
    size_bytes: usize,
}

impl LatestOffsets {
    /// Returns whether `record` has a key, and no later record has had the same one. A record may be passed again.
    pub(super) fn is_latest(&mut self, record: &Record<'_>) -> bool {
        let Some(key) = record.key else { return false };
        if let Some(latest) = self.offsets.get(key) {
            return *latest == record.offset.get();
        }

        self.offsets.insert(key.into(), record.offset.get());
        self.size_bytes += key.len() + ENTRY_BYTES;
        true
    }

    pub(super) const fn size_bytes(&self) -> usize {
        self.size_bytes
    }
}
