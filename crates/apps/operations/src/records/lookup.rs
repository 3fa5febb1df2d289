//! Reads individual records by their offsets.

use std::slice;

use ottla_client::{Admin, Error, ErrorCode, IsolationLevel, TopicPartition};
use ottla_collections::OrdMap;
use ottla_lag::LogBounds;

use super::cursor::{BUFFERED_BYTES_MAX, Cursor};
use super::matcher::Matcher;
use super::reader::Reader;
use super::{Match, Order, ReadError, TransactionOutcome};
use crate::DETAIL_TIMEOUT;
use crate::offsets::bounds;

/// Returns the first offset at or after `from` that a consumer has to process, or `None` if only transaction markers
/// and aborted records follow.
///
/// # Errors
/// The partition cannot be read.
pub async fn next_record_offset(
    admin: &Admin,
    partition: &TopicPartition,
    from: i64,
) -> Result<Option<i64>, ReadError> {
    let mut lookup = Lookup::new(admin.clone());
    let (cursor, bounds) = Box::pin(lookup.open(partition)).await?;
    lookup.partitions.insert(partition.clone(), Ok((cursor, bounds)));

    for offset in from.max(bounds.log_start_offset.get())..bounds.high_watermark.get() {
        if lookup.get(partition, offset).await?.is_some_and(|it| it.transaction != Some(TransactionOutcome::Aborted)) {
            return Ok(Some(offset));
        }
    }

    Ok(None)
}

/// Reads records of any partitions. Ascending offsets that are close to each other share a fetch.
#[derive(Debug)]
pub(crate) struct Lookup {
    admin: Admin,
    matcher: Matcher,
    /// A partition that cannot be opened keeps its error, so that it delays only its first lookup.
    partitions: OrdMap<TopicPartition, Result<(Cursor, LogBounds), ReadError>>,
}

impl Lookup {
    pub(crate) fn new(admin: Admin) -> Self {
        Self { admin, matcher: Matcher::accepting_all(), partitions: OrdMap::new() }
    }

    /// Returns the record at `offset`, or `None` if the log has none there. That includes records that were appended
    /// after the first lookup in the partition.
    pub(crate) async fn get(&mut self, partition: &TopicPartition, offset: i64) -> Result<Option<Match>, ReadError> {
        if self.cursors().map(|it| it.matches_bytes()).sum::<usize>() > BUFFERED_BYTES_MAX {
            self.cursors().for_each(Cursor::release);
        }

        let opened = match self.partitions.remove(partition) {
            Some(opened) => opened,
            None => Box::pin(self.open(partition)).await,
        };

        let opened = self.partitions.entry(partition.clone()).or_insert(opened);
        let (cursor, bounds) = opened.as_mut().map_err(|error| error.clone())?;
        if !(bounds.log_start_offset.get()..bounds.high_watermark.get()).contains(&offset) {
            return Ok(None);
        }

        if cursor.skip_to(offset) > offset {
            cursor.select(offset..i64::MAX, *bounds);
        }

        while cursor.skip_to(offset) == offset {
            if let Some(found) = cursor.pop() {
                return Ok(Some(found));
            }

            match Box::pin(cursor.advance(&self.admin, &mut self.matcher)).await {
                Ok(()) => {}
                // A damaged batch does not affect the rest of the partition.
                Err(error @ ReadError::Batch { .. }) => return Err(error),
                Err(error) => {
                    *opened = Err(error.clone());
                    return Err(error);
                }
            }
        }

        Ok(None)
    }

    fn cursors(&mut self) -> impl Iterator<Item = &mut Cursor> {
        self.partitions.values_mut().flatten().map(|(cursor, _)| cursor)
    }

    async fn open(&self, partition: &TopicPartition) -> Result<(Cursor, LogBounds), ReadError> {
        let admin = self.admin.limited_to(DETAIL_TIMEOUT);
        let unknown = || Error::from(ErrorCode::UnknownTopicOrPartition);
        let topic = admin.describe_topic(&partition.topic).await?;
        let leader = topic.partition(partition.partition).ok_or_else(unknown)?.leader.ok_or(ReadError::Offline)?;

        let bounds = bounds(&admin, slice::from_ref(partition)).await.remove(partition).ok_or_else(unknown)??;
        let reader = Reader::new(partition.clone(), Some(leader));
        let mut cursor = Cursor::new(reader, Order::OldestFirst, IsolationLevel::ReadUncommitted);
        cursor.select(0..i64::MAX, bounds);
        Ok((cursor, bounds))
    }
}
