//! Record batches that were read into memory, from which members acquire records.
//!
//! One read serves all the members that wait for a share-partition. Members that take a few records each from a large
//! batch also share one read of that batch.

use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use ottla_collections::OrdSet;
use ottla_protocol::ids::Offset;
use ottla_protocol::records::batches;
use ottla_storage_api::log::ReadSlice;

use super::window::{Span, State, Window, len, plus};

/// The size limit of one chunk, unless its first batch is larger.
pub(super) const MAX_CHUNK_BYTES: u32 = 2 << 20;

/// The result of one read.
#[derive(Debug)]
pub(super) struct Chunk {
    /// The offsets that the read covers.
    pub(super) offsets: Range<Offset>,
    /// Whether aborted batches were left out.
    pub(super) is_read_committed: bool,
    /// Whether a member has acquired records from this chunk.
    pub(super) is_used: bool,
    bytes: Bytes,
    /// The batches whose records members may receive.
    batches: Vec<Batch>,
}

#[derive(Debug)]
struct Batch {
    offsets: Range<Offset>,
    position: Range<usize>,
}

/// What a ShareFetch request may still acquire.
#[derive(Debug, Clone, Copy)]
pub(super) struct Budget {
    pub(super) records: u64,
    pub(super) bytes: u64,
    /// The number of records from which an acquired range ends at the next batch boundary.
    pub(super) batch_size: u64,
    /// Whether `records` is a strict limit (KIP-1206). Otherwise the last batch is acquired as a whole.
    pub(super) is_exact: bool,
    /// Whether the request has acquired no record yet.
    pub(super) is_untouched: bool,
}

/// The records that one request acquires from a chunk.
#[derive(Debug, Default)]
pub(super) struct Selection {
    /// Each with its delivery count before this delivery.
    pub(super) ranges: Vec<(Range<Offset>, i16)>,
    /// The batches that contain those records.
    pub(super) records: Bytes,
}

impl Chunk {
    /// Indexes the result of a read that started at `from`. Returns `None` if it is malformed.
    pub(super) fn parse(from: Offset, is_read_committed: bool, read: ReadSlice) -> Option<Self> {
        let ReadSlice { records, next_offset, mut aborted, .. } = read;
        let bytes = records.in_memory().expect("the storage loads the batches into memory").clone();
        aborted.sort_unstable_by_key(|it| it.first_offset);

        let mut aborted = aborted.iter().peekable();
        let mut aborting = OrdSet::new();
        let mut deliverable = Vec::new();

        let mut position = 0..0;
        let mut end = Offset::ZERO;
        for batch in batches(&bytes) {
            let header = *batch.ok()?.header();
            if header.base_offset < end {
                return None;
            }

            position = position.end..position.end + header.size_bytes as usize;
            end = header.next_offset();

            while let Some(transaction) = aborted.next_if(|it| it.first_offset < end) {
                aborting.insert(Some(transaction.producer_id));
            }

            let is_aborted = header.attributes.is_transactional() && aborting.contains(&header.producer_id);

            // As in Kafka, a member acquires a marker, and acknowledges it as a gap.
            if header.attributes.is_control() {
                aborting.remove(&header.producer_id);
            }
            if (!is_aborted || header.attributes.is_control()) && header.record_count > 0 {
                deliverable.push(Batch { offsets: header.base_offset..end, position: position.clone() });
            }
        }

        let chunk = Self { offsets: from..next_offset, is_read_committed, is_used: false, bytes, batches: deliverable };
        (end <= next_offset).then_some(chunk)
    }

    /// Returns the offsets that have no record to deliver: those of aborted records, and the holes that compaction has
    /// left between batches.
    pub(super) fn holes(&self) -> impl Iterator<Item = Range<Offset>> {
        let starts = [self.offsets.start].into_iter().chain(self.batches.iter().map(|batch| batch.offsets.end));
        let ends = self.batches.iter().map(|batch| batch.offsets.start).chain([self.offsets.end]);
        starts.zip(ends).map(|(start, end)| start..end).filter(|hole| !hole.is_empty())
    }

    /// Returns the average size of a record, rounded up.
    pub(super) fn bytes_per_offset(&self) -> u64 {
        let first =
            self.batches.first().map_or(self.offsets.start, |batch| batch.offsets.start.min(self.offsets.start));
        (self.bytes.len() as u64).div_ceil(self.offsets.end.distance_from(first).max(1)).max(1)
    }

    /// Selects the available records that fit into `budget`, and charges them to it.
    pub(super) fn select(&self, window: &Window, max_record_locks: u64, limit: i16, budget: &mut Budget) -> Selection {
        let mut ranges = Vec::<(Range<Offset>, i16)>::new();
        let mut positions = Vec::<Range<usize>>::new();

        // The delivery count of the records that are delivered apart from all others.
        let mut isolated = None;
        let first = window.available(self.offsets.clone(), max_record_locks).next();
        let first = first.map_or(self.offsets.end, |span| span.offsets.start);

        let window_end = plus(window.start(), max_record_locks);
        'batches: for batch in &self.batches[self.batches.partition_point(|it| it.offsets.end <= first)..] {
            let mut is_included = false;
            for span in window.range(batch.offsets.clone()).filter(|span| span.state == State::Available) {
                let is_new = span.delivery_count == 0;
                let is_too_large = !is_included && batch.position.len() as u64 > budget.bytes && !budget.is_untouched;
                let is_used_up = budget.records == 0 && (budget.is_exact || !is_included);
                if is_too_large || is_used_up {
                    break 'batches;
                }

                if is_new && span.offsets.start >= window_end {
                    continue;
                }

                match (isolated, isolated_size(&span, limit)) {
                    (None, Some(size)) if budget.is_untouched => {
                        isolated = Some(span.delivery_count);
                        budget.records = budget.records.min(size);
                        budget.is_exact = true;
                    }
                    (None, None) => {}
                    (Some(count), _) if count == span.delivery_count => {}
                    _ => break 'batches,
                }

                let mut offsets = span.offsets;
                if budget.is_exact {
                    let room = if is_new { window_end.distance_from(offsets.start) } else { u64::MAX };
                    offsets.end = offsets.end.min(plus(offsets.start, budget.records.min(room)));
                }

                budget.records = budget.records.saturating_sub(len(&offsets));
                budget.is_untouched = false;

                match ranges.last_mut() {
                    Some((last, count))
                        if (last.end, *count) == (offsets.start, span.delivery_count)
                            && (is_included || budget.is_exact || len(last) < budget.batch_size) =>
                    {
                        last.end = offsets.end;
                    }
                    Some(_) | None => ranges.push((offsets, span.delivery_count)),
                }

                if !core::mem::replace(&mut is_included, true) {
                    budget.bytes = budget.bytes.saturating_sub(batch.position.len() as u64);
                    match positions.last_mut() {
                        Some(last) if last.end == batch.position.start => last.end = batch.position.end,
                        Some(_) | None => positions.push(batch.position.clone()),
                    }
                }
            }
        }

        if isolated.is_some() {
            budget.records = 0;
        }

        let records = match &positions[..] {
            [only] => self.bytes.slice(only.clone()),
            _ => positions.iter().map(|it| &self.bytes[it.clone()]).collect::<Vec<_>>().concat().into(),
        };
        Selection { ranges, records }
    }
}

/// Returns how many of these records may be delivered together, if they have used up half of their attempts.
///
/// Such records are delivered apart from all others, in ever smaller sets, and alone on their last attempt. A record
/// that crashes its consumer therefore does not use up the attempts of the other records in its batch (KAFKA-17541).
fn isolated_size(span: &Span, delivery_count_limit: i16) -> Option<u64> {
    let threshold = (delivery_count_limit - delivery_count_limit / 2).max(2);
    let halvings = u32::try_from(span.delivery_count - threshold).ok()? + 1;
    let is_last_attempt = span.delivery_count >= delivery_count_limit - 1;
    Some(if is_last_attempt { 1 } else { span.batch_size.checked_shr(halvings).unwrap_or(0).max(1) })
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{ProducerEpoch, ProducerId, Timestamp};
    use ottla_protocol::records::{BatchBuilder, NewRecord, ProducerBatch};
    use ottla_storage_api::log::AbortedTransaction;

    use super::*;

    #[test]
    fn only_the_batches_of_aborted_transactions_are_holes() {
        // Each batch has one record. Producer 1 commits, aborts and commits, and producer 2 commits once.
        let log = [(1, false), (1, true), (1, false), (2, false), (1, false), (1, true), (1, false), (2, true)];
        let batches = (0..).zip(log).map(|(offset, (id, is_marker))| {
            let producer = ProducerBatch { id: ProducerId::new(id), epoch: ProducerEpoch::new(0), base_sequence: None };
            let batch =
                BatchBuilder::new().base_offset(Offset::new(offset)).producer(Some(producer)).transactional(true);
            let mut batch = if is_marker { batch.control() } else { batch };
            batch.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: None, headers: &[] });
            batch.build()
        });
        let records = Bytes::from(batches.collect::<Vec<_>>().concat()).into();
        let aborted = [AbortedTransaction { producer_id: ProducerId::new(1), first_offset: Offset::new(2) }].into();
        let read = ReadSlice { aborted, ..ReadSlice::new(records, Offset::new(8), None) };
        let holes: Vec<_> =
            Chunk::parse(Offset::ZERO, true, read).unwrap().holes().map(|it| (it.start.get(), it.end.get())).collect();
        assert_eq!(holes, [(2, 3), (4, 5)]);
    }
}
