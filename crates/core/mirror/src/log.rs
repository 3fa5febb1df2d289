//! Reads one partition as a sequence of records and markers.

use std::collections::VecDeque;
use std::slice;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use ottla_client_core::TopicPartition;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, ProducerEpoch, ProducerId, Timestamp};
use ottla_protocol::records::{
    BatchError, BatchView, MAX_DECOMPRESSED_BYTES, RecordIter, TransactionResult, batches, foreign_producer,
};

use crate::client::{Client, FetchLimits, RETRY_BACKOFF, all, only};
use crate::error::{Error, Result};
use crate::metadata::Metadata;

/// How long a leader may be unaware of its successor. That is twice the default `broker.session.timeout.ms`.
const STALE_LEADER_TIME: Duration = Duration::from_secs(18);
/// After this many empty responses in a row, the rest of a log may be a gap.
const MAX_EMPTY_FETCHES: u32 = 3;
const LIMITS: FetchLimits = FetchLimits { max_bytes: 1 << 20, partition_max_bytes: 1 << 20 };

/// Everything about a record that a consumer can observe, except the leader epoch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) offset: Offset,
    pub(crate) timestamp: Timestamp,
    pub(crate) key: Option<Bytes>,
    pub(crate) value: Option<Bytes>,
    pub(crate) headers: Vec<(Bytes, Option<Bytes>)>,
    /// As the copy has it.
    pub(crate) producer: Option<(ProducerId, ProducerEpoch)>,
    pub(crate) kind: Kind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Plain,
    Transactional,
    /// A transaction marker, or a control record of another type.
    Control(Option<TransactionResult>),
}

pub(crate) struct LogReader<'a> {
    client: &'a Client<'a>,
    partition: TopicPartition,
    metadata: Arc<Metadata>,
    /// The log start offset as last seen, and the end up to which the log is read.
    pub(crate) start: Offset,
    pub(crate) end: Offset,
    /// The offset after the batches in `entries`.
    next: Offset,
    /// The fetched batches that are not decoded yet.
    fetched: Bytes,
    entries: VecDeque<Entry>,
    empty_fetches: u32,
}

impl<'a> LogReader<'a> {
    pub(crate) async fn open(client: &'a Client<'a>, partition: &TopicPartition) -> Result<Self> {
        let mut readers = Self::open_all(client, slice::from_ref(partition)).await?;
        Ok(readers.pop().expect("each partition gets a reader"))
    }

    /// Returns a reader for each partition, in the same order. They share the lookups, because the metadata of a topic
    /// lists all its partitions.
    pub(crate) async fn open_all(client: &'a Client<'a>, partitions: &[TopicPartition]) -> Result<Vec<Self>> {
        let look_up = async || {
            let metadata = client.metadata_of_partitions(partitions).await?;
            let starts = all(client.log_starts(&metadata, partitions).await)?;
            let ends = all(client.high_watermarks(&metadata, partitions).await)?;
            Ok((metadata, starts, ends))
        };
        let (metadata, starts, ends) = client.retry(look_up).await?;

        let readers = partitions.iter().map(|partition| Self {
            client,
            partition: partition.clone(),
            metadata: Arc::clone(&metadata),
            start: starts[partition],
            end: ends[partition],
            next: starts[partition],
            fetched: Bytes::new(),
            entries: VecDeque::new(),
            empty_fetches: 0,
        });
        Ok(readers.collect())
    }

    /// Extends the reader to the current end of the log.
    pub(crate) async fn refresh(&mut self) -> Result<()> {
        let client = self.client;
        let read = async || {
            self.locate().await?;
            only(client.high_watermarks(&self.metadata, slice::from_ref(&self.partition)).await)
        };
        self.end = client.retry(read).await?;
        Ok(())
    }

    /// Waits until the log has `offset`, and returns whether it does. A former leader that is cut off from its cluster
    /// still reports its old end, so one lookup proves nothing.
    pub(crate) async fn await_end_after(&mut self, offset: Offset) -> Result<bool> {
        let deadline = self.client.uptime() + STALE_LEADER_TIME;
        while self.end <= offset && self.client.uptime() < deadline {
            self.client.sleep(RETRY_BACKOFF).await;
            self.refresh().await?;
        }
        Ok(offset < self.end)
    }

    /// Reads until there is an entry, or the log ends.
    pub(crate) async fn fill(&mut self) -> Result<()> {
        let client = self.client;
        while self.entries.is_empty() && self.next < self.end {
            if !self.decode_batch()? {
                client.retry(async || self.fetch().await).await?;
            }
        }
        Ok(())
    }

    /// Makes a reader that has not read anything start at `offset`, or at the start of the log if that is later.
    pub(crate) fn seek(&mut self, offset: Offset) {
        self.next = self.next.max(offset);
    }

    pub(crate) fn peek(&self) -> Option<&Entry> {
        self.entries.front()
    }

    pub(crate) fn pop(&mut self) -> Option<Entry> {
        self.entries.pop_front()
    }

    /// Drops the entries before `offset`. Returns whether there were any.
    pub(crate) fn skip_to(&mut self, offset: Offset) -> bool {
        let count = self.entries.partition_point(|entry| entry.offset < offset);
        self.entries.drain(..count);
        count > 0
    }

    /// Finds the leader, and the start of the log.
    async fn locate(&mut self) -> Result<()> {
        let partitions = slice::from_ref(&self.partition);
        self.metadata = self.client.metadata_of_partitions(partitions).await?;

        let start = only(self.client.log_starts(&self.metadata, partitions).await)?;
        self.start = self.start.max(start);
        self.next = self.next.max(start);
        Ok(())
    }

    async fn fetch(&mut self) -> Result<()> {
        match self.client.fetch_at(&self.metadata, &self.partition, self.next, LIMITS).await {
            Ok(fetched) if !fetched.records.is_empty() => {
                self.fetched = fetched.records;
                self.empty_fetches = 0;
                Ok(())
            }
            Ok(fetched) if self.is_in_last_gap(fetched.high_watermark).await? => {
                self.next = self.end;
                Ok(())
            }
            Err(error) if !error.is_retriable() && error.code() != Some(ErrorCode::OffsetOutOfRange) => Err(error),
            result => {
                let previous = self.next;
                self.locate().await?;
                if self.next > previous {
                    return Ok(());
                }
                Err(result.err().unwrap_or(self.client.side.error(ErrorCode::OffsetNotAvailable)))
            }
        }
    }

    /// Counts an empty response, and returns whether the log has no further record before `end`.
    async fn is_in_last_gap(&mut self, high_watermark: Offset) -> Result<bool> {
        self.empty_fetches += 1;
        if self.empty_fetches < MAX_EMPTY_FETCHES || high_watermark < self.end {
            return Ok(false);
        }
        self.client.confirms_gap(&self.metadata, &self.partition, self.next).await
    }

    /// Decodes the next fetched batch. Returns `false` if there is no complete one.
    fn decode_batch(&mut self) -> Result<bool> {
        let fetched = self.fetched.clone();
        let decoded = match batches(&fetched).next() {
            None | Some(Err(BatchError::Incomplete { .. })) => return Ok(false),
            Some(Err(error)) => Err(error.to_string()),
            Some(Ok(batch)) => entries(&batch).map(|entries| (batch, entries)),
        };

        let (batch, entries) = decoded.map_err(|reason| {
            Error::blocked(format!(
                "{} has an unreadable batch at offset {} of {}: {reason}",
                self.client.side, self.next, self.partition
            ))
        })?;
        self.entries.extend(entries.into_iter().filter(|entry| entry.offset >= self.next));
        self.next = self.next.max(batch.header().next_offset());
        self.fetched = fetched.slice(batch.bytes().len()..);
        Ok(true)
    }
}

fn entries(batch: &BatchView<'_>) -> Result<Vec<Entry>, String> {
    batch.check_crc().map_err(|error| error.to_string())?;
    let header = batch.header();
    let body = Bytes::from(batch.decompressed(MAX_DECOMPRESSED_BYTES).map_err(|error| error.to_string())?.into_owned());
    let share = |field: Option<&[u8]>| field.map(|field| body.slice_ref(field));

    let kind = match (header.attributes.is_control(), header.attributes.is_transactional()) {
        (true, _) => Kind::Control(batch.transaction_result()),
        (false, true) => Kind::Transactional,
        (false, false) => Kind::Plain,
    };

    let mut entries = Vec::new();
    for record in RecordIter::new(header, &body) {
        let record = record.map_err(|error| error.to_string())?;
        entries.push(Entry {
            offset: record.offset,
            timestamp: record.timestamp,
            key: share(record.key),
            value: share(record.value),
            headers: record.headers().map(|header| (body.slice_ref(header.key), share(header.value))).collect(),
            producer: header.producer().map(|producer| (foreign_producer(producer.id), producer.epoch)),
            kind,
        });
    }
    Ok(entries)
}
