//! Acquired records, and their decoding from a ShareFetch response.

use alloc::vec::Vec;
use core::ops::{Deref, RangeInclusive};

use bytes::Bytes;
use ottla_protocol::ids::{NodeId, Offset, TopicId, Uuid};
use ottla_protocol::messages::share_fetch_response::AcquiredRecords;
use ottla_protocol::records::{BatchError, batches};

use crate::consumer::{ConsumerRecord, decode_batch, end_offset};
use crate::topic::TopicPartition;

/// A topic id and a partition index, which is how share requests identify a partition.
pub(super) type PartitionKey = (TopicId, i32);

/// A record that the broker has locked for this member. It dereferences to the [`ConsumerRecord`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShareRecord {
    /// The record.
    pub record: ConsumerRecord,
    /// The number of this delivery attempt, starting at 1. After a change of the partition's leader, it may repeat.
    pub delivery_count: u16,
    /// How long the lock lasts after the broker has acquired or renewed it.
    pub lock_duration_ms: u32,
    /// The id of the record's topic.
    pub topic_id: TopicId,
    /// Identifies the response that delivered the record. An acknowledgement applies to this delivery only.
    pub(super) acquisition: Uuid,
}

impl ShareRecord {
    pub(super) fn delivery(&self) -> Delivery {
        let Self { record, topic_id, acquisition, .. } = self;
        let key = (*topic_id, record.partition.index());
        Delivery { acquisition: *acquisition, key, offset: record.offset, broker: record.broker }
    }
}

impl Deref for ShareRecord {
    type Target = ConsumerRecord;

    fn deref(&self) -> &ConsumerRecord {
        &self.record
    }
}

/// Identifies one delivery of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Delivery {
    pub(super) acquisition: Uuid,
    pub(super) key: PartitionKey,
    pub(super) offset: Offset,
    pub(super) broker: NodeId,
}

/// The application's decision about a record. The discriminant is the code on the wire.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(i8)]
pub enum AcknowledgeType {
    /// The record is processed, and is not delivered again.
    Accept = 1,
    /// The record is delivered again, to any member, unless it has reached the group's delivery limit.
    Release = 2,
    /// The record cannot be processed, and is not delivered again. It goes to the group's dead-letter topic, if any.
    Reject = 3,
    /// The record is still being processed, so its lock starts over (KIP-1222). Another acknowledgement must follow.
    Renew = 4,
}

/// What the acquired offsets of one partition in a response turned out to be.
#[derive(Debug, Default)]
pub(super) struct Acquired {
    /// In offset order, with their delivery counts.
    pub(super) records: Vec<(ConsumerRecord, u16)>,
    /// The offsets without a record: control records, and records that compaction has removed.
    pub(super) gaps: Vec<RangeInclusive<i64>>,
    /// The offsets from a corrupt batch on, or after the last batch. They may have records, so reporting them as gaps
    /// could lose those records (KAFKA-19808).
    pub(super) unread: Vec<RangeInclusive<i64>>,
    pub(super) is_corrupt: bool,
}

impl Acquired {
    /// Decodes the records in `ranges`. The batches may also contain records that other members hold. Returns `None` if
    /// the ranges are invalid.
    pub(super) fn decode(
        bytes: &Bytes,
        ranges: &mut [AcquiredRecords],
        partition: &TopicPartition,
        broker: NodeId,
    ) -> Option<Self> {
        ranges.sort_by_key(|it| it.first_offset);
        ranges.iter().try_fold(0, |from, range| {
            if !(from..=range.last_offset).contains(&range.first_offset) {
                return None;
            }
            range.last_offset.checked_add(1)
        })?;

        let range_from = |offset: Offset| ranges.get(ranges.partition_point(|it| it.last_offset < offset.get()));
        let mut acquired = Self::default();
        let mut read_to = Offset::ZERO;
        for batch in batches(bytes).take_while(|batch| !matches!(batch, Err(BatchError::Incomplete { .. }))) {
            let decoded = batch.ok().and_then(|batch| {
                batch.check_crc().ok()?;

                let from = batch.header().base_offset.max(read_to);
                let end = end_offset(batch.header())?;
                let is_wanted = range_from(from).is_some_and(|it| it.first_offset < end.get());
                if !is_wanted || batch.header().attributes.is_control() {
                    return Some((Vec::new(), end));
                }
                Some((decode_batch(&bytes.slice_ref(batch.bytes()), partition, from, broker)?, end))
            });

            let Some((records, end)) = decoded else {
                acquired.is_corrupt = true;
                break;
            };

            acquired.records.extend(records.into_iter().filter_map(|record| {
                let range = range_from(record.offset).filter(|it| it.first_offset <= record.offset.get())?;
                Some((record, range.delivery_count.max(0).cast_unsigned()))
            }));
            read_to = read_to.max(end);
        }

        acquired.find_missing(ranges, read_to.get());
        Some(acquired)
    }

    fn find_missing(&mut self, ranges: &[AcquiredRecords], read_to: i64) {
        let mut offsets = self.records.iter().map(|(record, _)| record.offset.get()).peekable();
        let nonempty = |range: RangeInclusive<i64>| (!range.is_empty()).then_some(range);
        for range in ranges {
            let mut next = range.first_offset;
            while let Some(offset) = offsets.next_if(|offset| *offset <= range.last_offset) {
                self.gaps.extend(nonempty(next..=offset - 1));
                next = next.max(offset + 1);
            }

            self.gaps.extend(nonempty(next..=range.last_offset.min(read_to - 1)));
            self.unread.extend(nonempty(next.max(read_to)..=range.last_offset));
        }
    }
}
