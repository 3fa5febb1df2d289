//! Turns the batches of a Fetch response into an append.

use ottla_extension::hidden::Chunk;
use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::records::{
    BatchError, BatchHeader, EndTxn, TransactionResult, batches, marker_at, padding, push_foreign_batch,
};
use serde::{Deserialize, Serialize};

/// Batches of the source, ready to be appended.
#[derive(Debug, Default)]
pub(crate) struct Converted {
    pub(crate) chunk: Chunk,
    /// The base offset of the first batch, and that of the last one with its checksum in the source.
    pub(crate) first_batch: Offset,
    pub(crate) last_batch: Fingerprint,
    /// The source's leader epochs, each with the end of the batch before it.
    pub(crate) epochs: Vec<(Offset, Option<LeaderEpoch>)>,
    /// Whether compaction has removed anything between the fetch offset and the end.
    pub(crate) has_gaps: bool,
}

/// Why the next batch of the source cannot be copied.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Unusable {
    OldFormat,
    /// It starts at this offset, which is before the end of the copy.
    Overlap(Offset),
    Damaged(BatchError),
}

/// Converts the complete batches that were fetched at `fetch_offset`, up to the first unusable one. The copy ends at
/// `end`, which is lower if the source has deleted records. Returns `None` if there is no complete batch.
pub(crate) fn convert(records: &[u8], end: Offset, fetch_offset: Offset) -> Result<Option<Converted>, Unusable> {
    let mut converted = Converted::default();
    let mut buffer = Vec::with_capacity(records.len());
    let mut next = end;

    for batch in batches(records) {
        let pushed = match batch {
            // A broker cuts the last batch off at the size limit.
            Err(BatchError::Incomplete { .. }) => break,
            Err(BatchError::Magic(0 | 1)) => Err(Unusable::OldFormat),
            Err(error) => Err(Unusable::Damaged(error)),
            Ok(batch) if batch.header().next_offset() <= next => continue,
            Ok(batch) if batch.header().base_offset < next => Err(Unusable::Overlap(batch.header().base_offset)),
            Ok(batch) => push_foreign_batch(&batch, &mut buffer).map(|()| *batch.header()).map_err(Unusable::Damaged),
        };
        let header = match pushed {
            Ok(header) => header,
            Err(unusable) if next == end => return Err(unusable),
            Err(_) => break,
        };

        if next == end {
            converted.first_batch = header.base_offset;
        }
        if converted.epochs.last().is_none_or(|(_, epoch)| *epoch != header.leader_epoch) {
            converted.epochs.push((next, header.leader_epoch));
        }

        converted.has_gaps |= header.base_offset > next.max(fetch_offset) || is_thinned(&header);
        converted.last_batch = Fingerprint::of(&header);
        next = header.next_offset();
    }

    converted.chunk = Chunk { offsets: end..next, batches: buffer.into() };
    Ok((next > end).then_some(converted))
}

/// What tells a batch from others. Version 1 of the state has only the first two fields, as an array.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fingerprint {
    pub(crate) offset: Offset,
    pub(crate) crc: u32,
    /// Whether compaction has changed it. Each replica does that at its own time.
    #[serde(default)]
    pub(crate) is_rewritten: bool,
}

impl Fingerprint {
    pub(crate) fn of(header: &BatchHeader) -> Self {
        let is_rewritten = is_thinned(header) || header.attributes.has_delete_horizon();
        Self { offset: header.base_offset, crc: header.crc, is_rewritten }
    }
}

/// Returns whether compaction has removed records from a batch.
const fn is_thinned(header: &BatchHeader) -> bool {
    header.record_count <= header.last_offset_delta
}

/// Returns the mirror's own batches for a copy that ends at `end`: markers that abort the `open` transactions, and then
/// an empty batch if the log would still end before `min_end`.
pub(crate) fn abort_and_pad(end: Offset, open: &[EndTxn], min_end: Offset) -> Chunk {
    let mut buffer = Vec::new();
    let mut next = end;
    for marker in open {
        buffer.extend_from_slice(&marker_at(next, marker, TransactionResult::Abort));
        next = next.next();
    }

    if next < min_end {
        buffer.extend_from_slice(&padding(min_end));
        next = min_end;
    }
    Chunk { offsets: end..next, batches: buffer.into() }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{ProducerEpoch, ProducerId, Timestamp};
    use ottla_protocol::records::{BatchBuilder, NewRecord, ProducerBatch, foreign_producer};

    use super::*;

    const PRODUCER: ProducerId = ProducerId::new(0);

    /// Returns a batch with two offsets, and this many records.
    fn batch(base_offset: i64, epoch: i32, records: usize) -> Vec<u8> {
        let producer = ProducerBatch { id: PRODUCER, epoch: ProducerEpoch::new(0), base_sequence: None };
        let builder = BatchBuilder::new().base_offset(Offset::new(base_offset)).leader_epoch(LeaderEpoch::new(epoch));
        let mut builder = builder.producer(Some(producer));
        for _ in 0..records {
            builder.push(&NewRecord { timestamp: Timestamp::new(1), key: Some(b"key"), value: None, headers: &[] });
        }
        builder.last_offset_delta(1).build().to_vec()
    }

    fn convert_at(records: &[u8], offset: i64) -> Result<Option<Converted>, Unusable> {
        convert(records, Offset::new(offset), Offset::new(offset))
    }

    /// redpanda#31659: the destination's first producer gets the id 0 too.
    #[test]
    fn complete_batches_keep_their_offsets_and_get_foreign_producers() {
        let records = [batch(4, 1, 2), batch(6, 1, 2), batch(8, 3, 2), batch(10, 3, 2)].concat();
        let converted = convert_at(&records[..records.len() - 1], 4).unwrap().unwrap();

        assert_eq!(converted.chunk.offsets, Offset::new(4)..Offset::new(10));
        assert_eq!(
            converted.epochs,
            [(4, 1), (8, 3)].map(|(at, epoch)| (Offset::new(at), Some(LeaderEpoch::new(epoch))))
        );
        assert!(!converted.has_gaps);
        for batch in batches(&converted.chunk.batches).map(Result::unwrap) {
            assert_eq!((batch.check_crc(), batch.header().producer_id), (Ok(()), Some(foreign_producer(PRODUCER))));
        }
    }

    #[test]
    fn only_compaction_counts_as_a_gap() {
        assert!(convert_at(&batch(6, 0, 2), 4).unwrap().unwrap().has_gaps);
        assert!(convert_at(&batch(4, 0, 1), 4).unwrap().unwrap().has_gaps);
        assert!(!convert(&batch(6, 0, 2), Offset::new(4), Offset::new(7)).unwrap().unwrap().has_gaps);
    }

    #[test]
    fn an_unusable_batch_is_reported_once_it_is_the_next() {
        let mut old = batch(6, 0, 2);
        old[16] = 1;
        let mut damaged = batch(6, 0, 2);
        *damaged.last_mut().unwrap() ^= 1;

        for unusable in [&old, &damaged, &batch(5, 0, 2)] {
            let records = [&batch(4, 0, 2)[..], unusable].concat();
            assert_eq!(convert_at(&records, 4).unwrap().unwrap().chunk.offsets.end, Offset::new(6));
        }

        assert_eq!(convert_at(&old, 6).unwrap_err(), Unusable::OldFormat);
        assert_eq!(convert_at(&batch(5, 0, 2), 6).unwrap_err(), Unusable::Overlap(Offset::new(5)));
        assert!(matches!(convert_at(&damaged, 6), Err(Unusable::Damaged(BatchError::Checksum { .. }))));
    }
}
