//! Finds the offset that is a number of records away from another.
//!
//! Offsets cannot be subtracted for that, because transaction markers, aborted records and the gaps that compaction
//! leaves have offsets too. So the batches in between are fetched, and the work is proportional to the distance. Only
//! a batch with gaps is decompressed.

use std::ops::Range;

use futures_util::future::join_all;
use ottla_client::{Admin, ErrorCode, IsolationLevel, NodeId, Offset, TopicPartition};
use ottla_collections::OrdMap;
use ottla_protocol::records::BatchView;

use super::chunk::{Batch, Chunk};
use super::cursor::BATCH_BYTES_MAX;
use super::reader::Reader;
use super::{Order, ReadError, TransactionOutcome};
use crate::offsets::{self, Located, Position};

/// Bounds the memory for fetched batches.
const CONCURRENT_PARTITIONS_MAX: usize = 16;

/// The outcome of a lookup in each partition.
pub(crate) type Locations = OrdMap<TopicPartition, Result<Located, ReadError>>;

/// Looks up a position in each partition. A negative shift counts back from the end of the log as `isolation` sees it,
/// and a positive one from its start.
pub(crate) async fn locate(
    admin: &Admin,
    partitions: &[TopicPartition],
    position: Position,
    isolation: IsolationLevel,
) -> Locations {
    let origin = match position {
        Position::Shift(..0) => Position::Latest,
        Position::Shift(0..) => Position::Earliest,
        Position::Earliest | Position::Latest | Position::BeforeLatest(_) | Position::Offset(_) | Position::Time(_) => {
            position
        }
    };

    let mut origins = Locations::new();
    for (partition, located) in offsets::locate(admin, partitions, origin).await {
        origins.insert(partition, located.map_err(ReadError::from));
    }

    let Position::Shift(records) = position else { return origins };
    if isolation == IsolationLevel::ReadCommitted {
        for located in origins.values_mut().flatten() {
            *located = located.at(located.offset.min(located.bounds.last_stable_offset));
        }
    }
    Box::pin(shift(admin, origins, records, isolation)).await
}

/// Moves each offset forward past `records` records or, if that is negative, back. `ReadCommitted` does not count
/// aborted records. If a log has too few, the offset ends up outside it.
pub(crate) async fn shift(
    admin: &Admin,
    mut locations: Locations,
    records: i64,
    isolation: IsolationLevel,
) -> Locations {
    let mut topics = OrdMap::new();
    let mut starts = Vec::new();
    for (partition, location) in &mut locations {
        let Ok(origin) = location.clone() else { continue };
        if !topics.contains_key(&partition.topic) {
            topics.insert(partition.topic.clone(), admin.describe_topic(&partition.topic).await);
        }

        match &topics[&partition.topic] {
            Ok(topic) => {
                let leader = topic.partition(partition.partition).and_then(|it| it.leader);
                starts.push((partition.clone(), leader, origin));
            }
            Err(error) => *location = Err(error.clone().into()),
        }
    }

    for concurrent in starts.chunks(CONCURRENT_PARTITIONS_MAX) {
        let mut counts = Vec::new();
        for (partition, leader, origin) in concurrent {
            counts.push(Box::pin(shift_one(admin, partition, *leader, *origin, records, isolation)));
        }

        let shifted = join_all(counts).await;
        for ((partition, ..), location) in concurrent.iter().zip(shifted) {
            locations.insert(partition.clone(), location);
        }
    }
    locations
}

async fn shift_one(
    admin: &Admin,
    partition: &TopicPartition,
    leader: Option<NodeId>,
    origin: Located,
    records: i64,
    isolation: IsolationLevel,
) -> Result<Located, ReadError> {
    let mut count = Count::new(origin, records, isolation);
    if count.missing > count.unread.end.abs_diff(count.unread.start) {
        // The log has too few offsets, and so too few records.
        return Ok(origin.at(Offset::new(count.offset())));
    }

    let mut reader = Reader::new(partition.clone(), leader).expecting(count.missing);
    reader.last_stable_offset = origin.bounds.last_stable_offset.get();
    while count.missing > 0 && !count.unread.is_empty() {
        let read = match count.order {
            Order::NewestFirst => reader.read_last(admin, count.unread.clone()).await,
            Order::OldestFirst => reader.read_at(admin, count.unread.start).await,
        };

        match read {
            Ok(chunk) => count.add(&chunk)?,
            Err(ReadError::Client(error)) if error.code() == Some(ErrorCode::OffsetOutOfRange) => {
                // Retention may have deleted records since the bounds were read.
                let start = reader.log_start_offset(admin).await.filter(|it| it.get() > count.unread.start);
                count.unread.start = start.ok_or(error)?.get().min(count.unread.end);
            }
            Err(error) => return Err(error),
        }
    }

    let counted_records = Some(records.unsigned_abs() - count.missing);
    Ok(Located { counted_records, ..origin.at(Offset::new(count.offset())) })
}

/// The progress of a count in one partition.
#[derive(Debug)]
struct Count {
    order: Order,
    isolation: IsolationLevel,
    /// The offsets that have not been passed. The count moves one of the ends, according to `order`.
    unread: Range<i64>,
    /// The number of records that are still to be passed.
    missing: u64,
}

impl Count {
    fn new(origin: Located, records: i64, isolation: IsolationLevel) -> Self {
        let from = origin.clamp(origin.offset).get();
        let (order, unread) = if records < 0 {
            (Order::NewestFirst, origin.bounds.log_start_offset.get()..from)
        } else {
            (Order::OldestFirst, from..origin.bounds.high_watermark.get())
        };
        Self { order, isolation, unread, missing: records.unsigned_abs() }
    }

    /// Returns the offset that the count has reached, and goes on by one offset for each missing record.
    const fn offset(&self) -> i64 {
        match self.order {
            Order::NewestFirst => self.unread.end.saturating_sub_unsigned(self.missing),
            Order::OldestFirst => self.unread.start.saturating_add_unsigned(self.missing),
        }
    }

    /// Passes the records of the next chunk, until none is missing.
    fn add(&mut self, chunk: &Chunk) -> Result<(), ReadError> {
        for batch in self.in_order(Vec::from_iter(&chunk.batches)) {
            let is_skipped = self.isolation == IsolationLevel::ReadCommitted
                && batch.transaction == Some(TransactionOutcome::Aborted);
            if is_skipped || self.unread_part(&batch.offsets).is_empty() {
                continue;
            }

            for run in self.in_order(runs_of_records(batch)?) {
                self.take(&run);
                if self.missing == 0 {
                    return Ok(());
                }
            }
        }

        self.pass(&chunk.offsets);
        Ok(())
    }

    /// Passes as many of these consecutive records as are missing.
    fn take(&mut self, run: &Range<i64>) {
        let run = self.unread_part(run);
        if run.is_empty() {
            return;
        }

        let taken = self.missing.min(run.end.abs_diff(run.start));
        self.missing -= taken;
        match self.order {
            Order::NewestFirst => self.unread.end = run.end.saturating_sub_unsigned(taken),
            Order::OldestFirst => self.unread.start = run.start.saturating_add_unsigned(taken),
        }
    }

    /// Passes `offsets`, whose records have all been taken.
    fn pass(&mut self, offsets: &Range<i64>) {
        let Range { start, end } = self.unread;
        match self.order {
            Order::NewestFirst => self.unread.end = offsets.start.max(start).min(end),
            Order::OldestFirst => self.unread.start = offsets.end.max(start).min(end),
        }
    }

    fn unread_part(&self, offsets: &Range<i64>) -> Range<i64> {
        offsets.start.max(self.unread.start)..offsets.end.min(self.unread.end)
    }

    fn in_order<T>(&self, mut ascending: Vec<T>) -> Vec<T> {
        if self.order == Order::NewestFirst {
            ascending.reverse();
        }
        ascending
    }
}

/// Returns the offsets of a batch's records, as ascending ranges.
fn runs_of_records(batch: &Batch) -> Result<Vec<Range<i64>>, ReadError> {
    let unreadable = |reason: String| ReadError::batch(batch.offsets.start, reason);
    let view = BatchView::parse(&batch.bytes).map_err(|error| unreadable(error.to_string()))?;
    let header = view.header();
    if header.record_count == 0 {
        return Ok(Vec::new());
    }

    let has_gaps = i64::from(header.record_count) <= i64::from(header.last_offset_delta);
    if !has_gaps {
        return Ok(Vec::from([batch.offsets.clone()]));
    }

    let mut runs = Vec::new();
    view.for_each_timestamp(BATCH_BYTES_MAX, |offset, _| runs.push(offset.get()..offset.get().saturating_add(1)))
        .map_err(unreadable)?;
    Ok(runs)
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::Timestamp;
    use ottla_protocol::records::{BatchBuilder, NewRecord};

    use super::*;

    /// A batch that spans `offsets`, and has records at `present`.
    fn batch(offsets: Range<i64>, present: &[i64], transaction: Option<TransactionOutcome>) -> Batch {
        let delta = |offset: i64| i32::try_from(offset - offsets.start).unwrap();
        let mut builder = BatchBuilder::new().base_offset(Offset::new(offsets.start));
        let record = NewRecord { timestamp: Timestamp::new(0), key: None, value: None, headers: &[] };
        for offset in present {
            builder.push_at(delta(*offset), &record);
        }

        let bytes = builder.last_offset_delta(delta(offsets.end - 1)).build();
        Batch { offsets, bytes, max_timestamp_ms: 0, transaction }
    }

    /// Returns the offset after a shift in a log with markers at 13, 22 and 24, and a compacted batch.
    fn shifted(from: i64, records: i64, isolation: IsolationLevel) -> i64 {
        let batches = vec![
            batch(10..13, &[10, 11, 12], Some(TransactionOutcome::Committed)),
            batch(14..20, &[15, 18], None),
            batch(20..22, &[20, 21], Some(TransactionOutcome::Aborted)),
            batch(23..24, &[23], Some(TransactionOutcome::Committed)),
        ];
        let mut count = Count::new(Located::new(10, 25, from), records, isolation);
        count.add(&Chunk { offsets: 10..25, batches, size_bytes: 0 }).unwrap();
        count.offset()
    }

    #[test]
    fn markers_gaps_and_aborted_records_do_not_count() {
        let committed = |from, records| shifted(from, records, IsolationLevel::ReadCommitted);
        assert_eq!([1, 2, 3, 4, 5, 6].map(|records| committed(10, records)), [11, 12, 13, 16, 19, 24]);
        assert_eq!([1, 2, 3, 4, 5, 6].map(|records| committed(25, -records)), [23, 18, 15, 12, 11, 10]);
        assert_eq!([committed(13, 1), committed(16, 1), committed(18, -1), committed(12, -1)], [16, 19, 15, 11]);
    }

    #[test]
    fn a_reader_of_aborted_records_counts_them() {
        assert_eq!([-2, -4].map(|records| shifted(25, records, IsolationLevel::ReadUncommitted)), [21, 18]);
    }

    #[test]
    fn a_log_with_too_few_records_gives_an_offset_outside_it() {
        assert_eq!([(10, 7), (25, -7)].map(|(from, by)| shifted(from, by, IsolationLevel::ReadCommitted)), [26, 9]);
    }
}
