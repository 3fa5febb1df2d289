//! Filters the records of a batch during compaction.

use bytes::Bytes;
use ottla_collections::OrdSet;
use ottla_extension::omissions::Omissions;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::records::{BatchHeader, BatchView, Record, empty_batch, rebuild_batch};

use super::offset_map::OffsetMap;
use super::records::{body, each_record};
use super::transactions::BatchKind;
use crate::log::Log;

/// The result of filtering a batch.
#[derive(Debug)]
pub(super) enum FilterResult {
    Unchanged,
    /// The batch must be replaced by these bytes.
    Rewritten(Bytes),
    Dropped,
}

/// What compaction does with a committed record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fate {
    Retained,
    /// It has no key, or a later record has the same key.
    Superseded,
    /// It is the tombstone that has deleted its key.
    Expired,
}

/// Decides which records compaction retains.
#[derive(Debug)]
pub(super) struct RecordFilter {
    offset_map: OffsetMap,
    /// The start of the offset map. An earlier round has removed the values of the tombstones below it.
    first_dirty: Offset,
    /// No tombstone or marker at or above this offset expires.
    pub(super) retained_from: Offset,
    now: Timestamp,
    /// The horizon to set on batches that contain tombstones, and on markers whose transaction has no data left in the
    /// log. A batch that already has a delete horizon keeps it.
    delete_horizon: Timestamp,
    /// The offsets at which one leader epoch ends and the next starts. The start of epoch 0 is omitted, because no
    /// epoch ends there.
    epoch_starts: OrdSet<Offset>,
}

impl RecordFilter {
    pub(super) fn new(log: &Log, offset_map: OffsetMap, first_dirty: Offset, now: Timestamp) -> Self {
        let delete_horizon = Timestamp::new(now.get().saturating_add(log.config().delete_retention_ms));
        let epochs = log.epochs();
        let epoch_starts = epochs.entries().iter().filter(|(epoch, _)| epoch.get() > 0).map(|(_, at)| *at).collect();
        Self { offset_map, first_dirty, retained_from: Offset::ZERO, now, delete_horizon, epoch_starts }
    }

    /// Returns the end of the offset map. Batches at or above this offset are not filtered.
    pub(super) const fn end(&self) -> Offset {
        self.offset_map.end
    }

    /// Filters a batch. The last batch of the output segment (`is_end`) always keeps at least its header. Adds the
    /// tombstones and markers that expire to `omitted`.
    pub(super) fn filter_batch(
        &self,
        log: &Log,
        header: &BatchHeader,
        batch: &[u8],
        kind: BatchKind,
        is_end: bool,
        omitted: &mut Omissions,
    ) -> Result<FilterResult, String> {
        if header.base_offset >= self.end() {
            return Ok(FilterResult::Unchanged);
        }

        if kind != BatchKind::Committed {
            // Committed batches are validated below, when their records are filtered. Verify the CRC of all other
            // batches here.
            BatchView::parse(batch).and_then(|view| view.check_crc()).map_err(|error| error.to_string())?;
        }

        let is_needed = || self.is_needed(log, header, is_end);
        let set_horizon = |horizon| rebuild(header, batch, horizon, |_| true).map(FilterResult::Rewritten);
        match (kind, header.delete_horizon()) {
            (BatchKind::Committed, _) => self.filter_records(header, batch, is_needed, omitted),
            (BatchKind::Aborted | BatchKind::EmptyControl, _) => Ok(remove_records(header, is_needed())),
            // The leader set this delete horizon after it removed the transaction's data. This replica still has that
            // data, so clear the horizon.
            (BatchKind::Marker(_), Some(_)) => set_horizon(None),
            (BatchKind::MarkerWithoutData, None) => set_horizon(Some(self.delete_horizon)),
            (BatchKind::MarkerWithoutData, Some(horizon))
                if self.has_expired(header.base_offset, horizon) && !is_needed() =>
            {
                *omitted = omitted.and_at(header.base_offset);
                Ok(FilterResult::Dropped)
            }
            // If an expired marker is still needed, Apache Kafka keeps only its header. Keep the whole marker instead:
            // its control record is small, and a replica on which the transaction is still open needs that record to
            // end the transaction.
            (BatchKind::Marker(_) | BatchKind::MarkerWithoutData | BatchKind::OtherControl, _) => {
                Ok(FilterResult::Unchanged)
            }
        }
    }

    /// Filters the records of a committed batch. `is_needed` tells whether its header must stay in the log.
    fn filter_records(
        &self,
        header: &BatchHeader,
        batch: &[u8],
        is_needed: impl Fn() -> bool,
        omitted: &mut Omissions,
    ) -> Result<FilterResult, String> {
        let horizon = header.delete_horizon();
        let mut record_count = 0_usize;
        let mut retained_count = 0_usize;
        let mut retains_tombstone = false;

        each_record(batch, |record| {
            record_count += 1;
            match self.fate(record, horizon) {
                Fate::Retained => {
                    retained_count += 1;
                    retains_tombstone |= record.value.is_none();
                }
                Fate::Superseded => {}
                Fate::Expired => *omitted = omitted.and_at(record.offset),
            }
        })?;

        if retained_count == 0 {
            return Ok(remove_records(header, is_needed()));
        }

        // The first round that retains a tombstone decides when it expires.
        let needs_horizon = retains_tombstone && horizon.is_none();
        if retained_count == record_count && !needs_horizon {
            return Ok(FilterResult::Unchanged);
        }

        let new_horizon = if needs_horizon { Some(self.delete_horizon) } else { horizon };
        rebuild(header, batch, new_horizon, |record| self.fate(record, horizon) == Fate::Retained)
            .map(FilterResult::Rewritten)
    }

    /// Decides about a record in a batch with this delete horizon.
    fn fate(&self, record: &Record<'_>, horizon: Option<Timestamp>) -> Fate {
        if record.key.is_none_or(|key| self.offset_map.is_superseded(key, record.offset)) {
            return Fate::Superseded;
        }

        // The horizon may be another replica's. The omissions are recorded before the segments are swapped, and must
        // never include a tombstone whose value a crash could leave in the log.
        let is_clean_tombstone = record.value.is_none() && record.offset < self.first_dirty;
        let has_expired = is_clean_tombstone && horizon.is_some_and(|horizon| self.has_expired(record.offset, horizon));
        if has_expired { Fate::Expired } else { Fate::Retained }
    }

    /// Returns whether the tombstone or marker at `offset` has reached its horizon, and no follower needs it.
    fn has_expired(&self, offset: Offset, horizon: Timestamp) -> bool {
        horizon <= self.now && offset < self.retained_from
    }

    /// Returns whether a batch's header must stay in the log.
    fn is_needed(&self, log: &Log, header: &BatchHeader, is_end: bool) -> bool {
        is_end
            || header.next_offset() == self.end()
            || Self::is_last_of_producer(log, header)
            || self.starts_epoch(header)
    }

    /// Returns whether a leader epoch starts in this batch. A follower learns the epochs from the batches that it
    /// fetches. Without this batch's header, the follower would record too high a start offset for the epoch, or miss
    /// the epoch. If that follower later became the leader, it would make other replicas keep diverged records or
    /// truncate committed ones. Ottla therefore keeps the header, whereas Apache Kafka drops the whole batch.
    fn starts_epoch(&self, header: &BatchHeader) -> bool {
        self.epoch_starts.range(header.base_offset..).next().is_some_and(|start| *start < header.next_offset())
    }

    /// Returns whether `header` belongs to the last data batch or the last marker of an active producer. A replica that
    /// rebuilds producer state from the log needs both to validate the producer's next sequence number and its epoch.
    fn is_last_of_producer(log: &Log, header: &BatchHeader) -> bool {
        let Some(state) = header.producer_id.and_then(|id| log.producer(id)) else { return false };
        if header.attributes.is_control() {
            // The producer state does not store a marker's offset, so match by epoch and timestamp. Matching by epoch
            // alone would retain every marker of the producer's current epoch, and those markers would accumulate, for
            // example in `__consumer_offsets` (compare KAFKA-8335).
            return state.epoch == header.producer_epoch && state.last_timestamp == header.max_timestamp;
        }
        state.batches.last().is_some_and(|last| last.last_offset == header.last_offset())
    }
}

/// Returns the result for a batch that loses all its records. The header is kept if `is_needed`.
fn remove_records(header: &BatchHeader, is_needed: bool) -> FilterResult {
    if !is_needed {
        FilterResult::Dropped
    } else if header.record_count == 0 {
        FilterResult::Unchanged
    } else {
        FilterResult::Rewritten(empty_batch(header))
    }
}

/// Rebuilds a batch with the given delete horizon and the records that pass `should_retain`.
fn rebuild(
    header: &BatchHeader,
    batch: &[u8],
    delete_horizon: Option<Timestamp>,
    should_retain: impl Fn(&Record<'_>) -> bool,
) -> Result<Bytes, String> {
    rebuild_batch(header, &body(batch)?, delete_horizon, &mut |record| {
        should_retain(record).then(|| record.value.map(Into::into))
    })
}
