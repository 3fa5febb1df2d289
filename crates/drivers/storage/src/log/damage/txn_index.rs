//! Rebuilds one transaction index from the batches of its segment, which may be the active one.

use std::ops::Range;
use std::sync::Arc;

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{ProducerTable, StorageError};

use crate::coverage;
use crate::error::{IoResultExt, ignore_full_disk};
use crate::index::AbortedEntry;
use crate::log::recover::{for_each_batch, replay};
use crate::log::{Log, Writer};
use crate::segment::Segment;

/// The result of rebuilding a transaction index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::log) enum IndexRebuild {
    /// The file was right.
    Confirmed,
    Replaced,
    /// Damaged batches have to be repaired first.
    Blocked,
}

/// The entries that the batches of a segment have yielded so far.
#[derive(Debug, Default)]
struct Replayed {
    /// `None` until the first transaction, because loading the state may take a replay of earlier segments.
    producers: Option<ProducerTable>,
    entries: Vec<AbortedEntry>,
    has_met_damage: bool,
}

impl Log {
    /// Rebuilds the transaction index of `segment`. The caller must hold `cleaning`.
    pub(in crate::log) fn rebuild_txn_index(&self, segment: &Arc<Segment>) -> Result<IndexRebuild, StorageError> {
        if self.derived().has_damage() {
            return Ok(IndexRebuild::Blocked);
        }

        // Appends have to wait only for the replay of the batches that they have added in the meantime.
        let mut replayed = Replayed::default();
        let first_end = self.end_of(segment, &self.writer.lock());
        replayed.extend(self, segment, segment.base..first_end)?;

        let writer = self.writer.lock();
        replayed.extend(self, segment, first_end..self.end_of(segment, &writer))?;

        if replayed.has_met_damage {
            // Trying again at once could fail forever, so the next user has to ask again.
            segment.txn_index.postpone_rebuild();
            return Ok(IndexRebuild::Blocked);
        }

        let outcome = self.replace_txn_index(segment, &replayed.entries)?;
        drop(writer);
        self.record_txn_index(segment)?;
        Ok(outcome)
    }

    /// Makes `entries` the content of a transaction index. The segment must be sealed, or the caller hold `writer`.
    pub(super) fn replace_txn_index(
        &self,
        segment: &Segment,
        entries: &[AbortedEntry],
    ) -> Result<IndexRebuild, StorageError> {
        let index = &segment.txn_index;
        if index.confirm(entries) {
            return Ok(IndexRebuild::Confirmed);
        }

        // The old checksum may be that of wrong entries, and must not vouch for what a crash leaves of the file.
        coverage::REPAIR_REPLACES_TRANSACTION_INDEX.hit();
        self.shrink_bounds_without_space(&|bounds| {
            bounds.set_txn_index(segment.base, None);
            bounds.checkpointed.take_if(|prefix| prefix.base == segment.base);
        })?;

        index.rewrite(entries).context("write to", index.file().path())?;
        Ok(IndexRebuild::Replaced)
    }

    /// Makes a rebuilt transaction index durable, and adds its checksum to the bounds.
    pub(super) fn record_txn_index(&self, segment: &Segment) -> Result<(), StorageError> {
        self.mark_modified();

        // If the disk is full, the file does not match the checksum, and the next start rebuilds it again.
        let file = segment.txn_index.file();
        ignore_full_disk(file.sync().context("flush", file.path()))?;
        self.sync_dir(&self.dir)?;

        self.grow_bounds(&|bounds| {
            bounds.set_txn_index(segment.base, segment.txn_index.checksum());
            if let Some(prefix) = self.index_prefix(self.checkpoint_offset())
                && prefix.base == segment.base
            {
                bounds.checkpointed = Some(prefix);
            }
        })
    }

    /// Returns the offset at which `segment` ends now.
    fn end_of(&self, segment: &Segment, _writer: &Writer) -> Offset {
        self.segments_from(segment.base).get(1).map_or_else(|| self.offsets().end, |next| next.base)
    }
}

impl Replayed {
    /// Replays the next `offsets` of `segment`.
    fn extend(&mut self, log: &Log, segment: &Arc<Segment>, offsets: Range<Offset>) -> Result<(), StorageError> {
        if self.producers.is_none() && !self.has_met_damage && has_transactions(segment, offsets.clone())? {
            self.producers = log.producers_at(segment.base)?;
            self.has_met_damage = self.producers.is_none();
        }

        if let Some(producers) = &mut self.producers {
            replay(producers, std::slice::from_ref(segment), offsets, |entry| self.entries.push(entry))?;
        }

        self.has_met_damage |= segment.is_suspect();
        Ok(())
    }
}

/// Returns whether `segment` has a batch of a transaction in `offsets`. Reads only the headers. A marker has two
/// attributes that show this, so one flipped bit cannot hide it.
fn has_transactions(segment: &Arc<Segment>, offsets: Range<Offset>) -> Result<bool, StorageError> {
    let mut is_found = false;
    for_each_batch(std::slice::from_ref(segment), offsets, |_, batch| {
        is_found |= batch.header.attributes.is_transactional() || batch.header.attributes.is_control();
        Ok(())
    })?;
    Ok(is_found)
}
