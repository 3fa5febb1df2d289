//! Recovers the transaction state that producer snapshots do not hold.

use std::ops::Range;

use ottla_collections::OrdSet;
use ottla_protocol::ids::{Offset, ProducerId};
use ottla_storage_api::log::{ProducerTable, StorageError};

use super::Recovery;
use super::producers::{for_each_batch, replay_selected};
use crate::segment::Segment;

/// The initial size, in offsets, of the backward search for the start of a transaction.
const FIRST_LOOKBACK_OFFSETS: i64 = 64;
/// The factor by which that search widens in each step.
const LOOKBACK_GROWTH: i64 = 8;

/// The producer state after all batches below `at`.
#[derive(Debug)]
struct Replayed {
    producers: ProducerTable,
    at: Offset,
}

impl Recovery<'_> {
    /// Finds the transactions whose marker is at or above the high watermark but below the loaded snapshot. Snapshots
    /// omit these completed transactions, although they still hold back the last stable offset.
    pub(super) fn restore_unreplicated(
        &mut self,
        segments: &[Segment],
        high_watermark: Offset,
    ) -> Result<(), StorageError> {
        let Some(snapshot_at) = self.snapshot else { return Ok(()) };
        if snapshot_at <= high_watermark {
            return Ok(());
        }

        // Only a marker sets a producer's coordinator epoch. If it is unset for every producer, there are no markers to
        // look for.
        if self.producers.iter().all(|(_, state)| state.coordinator_epoch.is_none()) {
            return Ok(());
        }

        let ids = producers_with_markers(segments, high_watermark..snapshot_at)?;
        if ids.is_empty() {
            return Ok(());
        }

        let Replayed { mut producers, at } = self.replay_start(&ids, segments, high_watermark)?;
        replay_selected(&mut producers, &ids, segments, at..snapshot_at)?;
        self.producers.add_unreplicated_from(&producers);
        Ok(())
    }

    /// Returns the offset and producer state at which to start a replay. The producers in `ids` may have transactions
    /// open at `offset`. The replay must start early enough to see the first batch of each such transaction.
    ///
    /// The last snapshot at or below `offset` is always early enough, but may be a whole segment away. So first search
    /// backwards from `offset` until the searched range contains a marker of every producer in `ids`. The start of that
    /// range is early enough too, because an open transaction began after its producer's last marker.
    fn replay_start(
        &self,
        ids: &OrdSet<ProducerId>,
        segments: &[Segment],
        offset: Offset,
    ) -> Result<Replayed, StorageError> {
        let (producers, snapshot_at) = self.find_snapshot(offset)?;
        let mut lookback = FIRST_LOOKBACK_OFFSETS;
        while lookback < offset.get() - snapshot_at.get() {
            let at = Offset::new(offset.get() - lookback);
            if ids.is_subset(&producers_with_markers(segments, at..offset)?) {
                return Ok(Replayed { producers: ProducerTable::default(), at });
            }
            lookback = lookback.saturating_mul(LOOKBACK_GROWTH);
        }

        Ok(Replayed { producers, at: snapshot_at })
    }
}

/// Returns the producers that have a marker in `range`. Reads only the batch headers.
fn producers_with_markers(segments: &[Segment], range: Range<Offset>) -> Result<OrdSet<ProducerId>, StorageError> {
    let mut found = OrdSet::new();
    for_each_batch(segments, range, |_, batch| {
        if batch.header.attributes.is_control() && batch.header.record_count > 0 {
            found.extend(batch.header.producer_id);
        }
        Ok(())
    })?;

    Ok(found)
}
