//! The offset map used by compaction.

use ottla_collections::OrdMap;
use ottla_protocol::ids::Offset;
use ottla_protocol::records::BatchHeader;

use super::records::each_record;
use super::transactions::BatchKind;

/// Approximate memory overhead of an entry, excluding its key.
const ENTRY_BYTES: usize = 64;

/// Maps each key in a range of the log to its latest offset.
#[derive(Debug)]
pub(super) struct OffsetMap {
    /// The end of the mapped range (exclusive).
    pub(super) end: Offset,
    /// Stores whole keys instead of hashes, so that a collision cannot delete a record.
    offsets: OrdMap<Box<[u8]>, Offset>,
    used_bytes: usize,
    max_bytes: usize,
}

impl OffsetMap {
    pub(super) const fn new(end: Offset, max_bytes: usize) -> Self {
        Self { end, offsets: OrdMap::new(), used_bytes: 0, max_bytes }
    }

    pub(super) const fn is_full(&self) -> bool {
        self.used_bytes >= self.max_bytes
    }

    /// Extends the map over the next batch. Only committed records can supersede others, so only their keys are added.
    pub(super) fn insert_batch(&mut self, header: &BatchHeader, batch: &[u8], kind: BatchKind) -> Result<(), String> {
        if kind == BatchKind::Committed {
            each_record(batch, |record| {
                let Some(key) = record.key else { return };
                if let Some(offset) = self.offsets.get_mut(key) {
                    *offset = record.offset;
                } else {
                    self.used_bytes += key.len() + ENTRY_BYTES;
                    self.offsets.insert(key.into(), record.offset);
                }
            })?;
        }

        self.end = header.next_offset();
        Ok(())
    }

    /// Returns whether the map has a later offset for this key.
    pub(super) fn is_superseded(&self, key: &[u8], offset: Offset) -> bool {
        self.offsets.get(key).is_some_and(|latest_offset| *latest_offset > offset)
    }
}
