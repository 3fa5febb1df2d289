//! A shard's pending writes, and how they are packed into batches.
//!
//! Consecutive writes share a batch. A write that is larger than a batch is split across several batches, provided that
//! each record fits in a batch.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, ProducerIdAndEpoch, Timestamp};
use ottla_protocol::records::{BatchBuilder, Compression, NewRecord, ProducerBatch};

use super::{LogEntry, Record, Shard, ShardHandle};
use crate::context::Context;
use crate::interface::event::Cause;
use crate::primitives::time::Mono;
use crate::replica::{Append, Marker, TransactionCheck};

/// An upper bound on a record's size excluding its key and value.
const RECORD_OVERHEAD_BYTES: usize = 32;

/// Related records, which are written in one batch if they fit. A write without records only waits for earlier writes.
#[derive(Debug)]
pub(crate) struct Write<S: Shard> {
    pub(crate) records: Vec<S::Record>,
    /// The action to take when the write completes, if any.
    pub(crate) completion: Option<S::Completion>,
    /// The cause to report in the events that are emitted when the records are committed.
    pub(crate) cause: Cause,
    pub(crate) kind: WriteKind,
}

/// How a write relates to transactions. Only plain (non-transactional) writes can share a batch, because a batch header
/// holds a single producer id.
#[derive(Debug, Clone, Copy)]
pub(crate) enum WriteKind {
    Plain,
    /// The records are part of this producer's transaction.
    Transactional(ProducerIdAndEpoch, TransactionCheck),
    /// The write has no records, and ends a transaction instead.
    Marker(Marker),
}

impl<S: Shard> Write<S> {
    /// Creates a plain write.
    pub(crate) const fn new(records: Vec<S::Record>, completion: Option<S::Completion>, cause: Cause) -> Self {
        Self { records, completion, cause, kind: WriteKind::Plain }
    }

    /// Passes the committed records to the shard, followed by the completion. Advances `offset` past the records.
    pub(super) fn commit(self, offset: &mut Offset, shard: &mut ShardHandle<'_, S>, cx: &mut Context<'_>) {
        let transaction = match self.kind {
            WriteKind::Plain => None,
            WriteKind::Transactional(producer, _) => Some(producer.id),
            WriteKind::Marker(Marker { end, result, .. }) => {
                S::on_committed(shard, LogEntry::Marker { producer_id: end.producer_id, result }, self.cause, cx);
                None
            }
        };

        for record in self.records {
            S::on_committed(shard, LogEntry::Record { record, offset: *offset, transaction }, self.cause, cx);
            *offset = offset.next();
        }

        if let Some(completion) = self.completion {
            S::on_write_complete(shard, completion, Ok(()), cx);
        }
    }

    pub(super) fn fail(self, code: ErrorCode, shard: &mut ShardHandle<'_, S>, cx: &mut Context<'_>) {
        for record in self.records {
            S::on_discarded(shard, record, cx);
        }

        if let Some(completion) = self.completion {
            S::on_write_complete(shard, completion, Err(code), cx);
        }
    }
}

/// A write that is not committed yet.
#[derive(Debug)]
struct PendingWrite<S: Shard> {
    write: Write<S>,
    /// When the write was queued.
    since: Mono,
    /// The number of the batch that holds the write, once it is appended.
    batch: Option<u64>,
    /// Whether part of the write is already appended, in which case the rest must be appended too.
    is_partially_appended: bool,
}

/// A shard's pending writes, in log order.
#[derive(Debug)]
pub(crate) struct WriteQueue<S: Shard> {
    in_flight: VecDeque<PendingWrite<S>>,
    queued: VecDeque<PendingWrite<S>>,
    needs_reload: bool,
}

impl<S: Shard> Default for WriteQueue<S> {
    fn default() -> Self {
        Self { in_flight: VecDeque::new(), queued: VecDeque::new(), needs_reload: false }
    }
}

/// The limits and settings of a batch.
#[derive(Debug, Clone, Copy)]
pub(super) struct BatchOptions {
    pub(super) number: u64,
    pub(super) compression: Compression,
    pub(super) max_bytes: usize,
    pub(super) timestamp: Timestamp,
}

/// The next thing to do with a shard's queued writes.
pub(super) enum Next<S: Shard> {
    /// Append this batch. Its writes are now in flight.
    Append(Append),
    /// Fail this write, which cannot be appended.
    Reject(Write<S>, ErrorCode),
    /// Commit this write, which has no records and no earlier write to wait for.
    Complete(Write<S>),
}

impl<S: Shard> WriteQueue<S> {
    pub(crate) fn push(&mut self, write: Write<S>, now: Mono) {
        self.queued.push_back(PendingWrite { write, since: now, batch: None, is_partially_appended: false });
    }

    /// Returns every record that is not committed yet.
    pub(crate) fn uncommitted_records(&self) -> impl Iterator<Item = &S::Record> {
        self.in_flight.iter().chain(&self.queued).flat_map(|pending| &pending.write.records)
    }

    /// Returns whether nothing is queued or in flight.
    pub(crate) fn is_idle(&self) -> bool {
        self.in_flight.is_empty() && self.queued.is_empty()
    }

    /// Makes the runtime reload the shard before anything else is written. If a shard changes its state before a write
    /// and the write then fails, reloading rolls the change back.
    pub(crate) const fn request_reload(&mut self) {
        self.needs_reload = true;
    }

    pub(super) const fn needs_reload(&self) -> bool {
        self.needs_reload
    }

    pub(super) fn has_batch_in_flight(&self) -> bool {
        !self.in_flight.is_empty()
    }

    pub(super) fn needs_flush(&self) -> bool {
        self.needs_reload || !self.queued.is_empty()
    }

    pub(super) fn take_queued(&mut self) -> Vec<Write<S>> {
        self.queued.drain(..).map(|pending| pending.write).collect()
    }

    pub(super) fn take_all(&mut self) -> Vec<Write<S>> {
        self.in_flight.drain(..).chain(self.queued.drain(..)).map(|pending| pending.write).collect()
    }

    /// Removes and returns the writes of a batch. Empty if the batch belongs to an earlier incarnation of the shard.
    pub(super) fn take_batch(&mut self, number: u64) -> Vec<Write<S>> {
        let is_in_batch = |pending: &PendingWrite<S>| pending.batch == Some(number);
        let start = self.in_flight.iter().position(is_in_batch).unwrap_or(0);
        let count = self.in_flight.range(start..).take_while(|pending| is_in_batch(pending)).count();
        self.in_flight.drain(start..start + count).map(|pending| pending.write).collect()
    }

    /// Removes and returns the completions that have waited at least `timeout_ms`. Their records are still written.
    pub(super) fn take_overdue(&mut self, timeout_ms: i64, now: Mono) -> Vec<S::Completion> {
        let all = self.in_flight.iter_mut().chain(&mut self.queued);
        let overdue = all.take_while(|pending| pending.since.plus_ms(timeout_ms) <= now);
        overdue.filter_map(|pending| pending.write.completion.take()).collect()
    }

    /// Returns when the oldest write with a completion was queued.
    pub(super) fn oldest_waiter_since(&self) -> Option<Mono> {
        let mut all = self.in_flight.iter().chain(&self.queued);
        all.find(|pending| pending.write.completion.is_some()).map(|pending| pending.since)
    }

    /// Takes the next batch from the queue. Returns `None` if nothing is left to append.
    pub(super) fn next(&mut self, options: BatchOptions) -> Option<Next<S>> {
        let mut batch = BatchBuilder::new().compression(options.compression, None);
        let mut check = TransactionCheck::None;
        while let Some(mut pending) = self.queued.pop_front() {
            let kind = pending.write.kind;
            match kind {
                WriteKind::Plain => {}
                WriteKind::Transactional(..) | WriteKind::Marker(_) if batch.record_count() > 0 => {
                    self.queued.push_front(pending);
                    break;
                }
                WriteKind::Transactional(ProducerIdAndEpoch { id, epoch }, required) => {
                    batch = batch.producer(Some(ProducerBatch { id, epoch, base_sequence: None })).transactional(true);
                    check = required;
                }
                WriteKind::Marker(marker) => {
                    self.in_flight.push_back(PendingWrite { batch: Some(options.number), ..pending });
                    return Some(Next::Append(marker.into()));
                }
            }

            if pending.write.records.is_empty() {
                let Some(previous) = self.in_flight.back() else { return Some(Next::Complete(pending.write)) };
                self.in_flight.push_back(PendingWrite { batch: previous.batch, ..pending });
                continue;
            }

            let left_bytes = options.max_bytes.saturating_sub(batch.size_bytes());
            let (encoded, code) = encode_prefix(&pending.write.records, left_bytes);
            let rest = &pending.write.records[encoded.len()..];
            if !rest.is_empty() && batch.record_count() > 0 {
                self.queued.push_front(pending);
                break;
            }

            if !rest.is_empty() && encoded.is_empty() {
                return Some(Next::Reject(pending.write, code));
            }

            // Before splitting a write, check that every remaining record fits in a batch, so that the write cannot
            // fail halfway.
            if !pending.is_partially_appended
                && let Some(code) = find_unwritable(rest, left_bytes)
            {
                return Some(Next::Reject(pending.write, code));
            }

            for (key, value) in &encoded {
                let timestamp = options.timestamp;
                batch.push(&NewRecord { timestamp, key: Some(key), value: value.as_deref(), headers: &[] });
            }

            if !rest.is_empty() {
                let records = pending.write.records.drain(..encoded.len()).collect();
                let write = Write { records, completion: None, cause: pending.write.cause, kind };
                let since = pending.since;
                let batch = Some(options.number);
                self.in_flight.push_back(PendingWrite { write, since, batch, is_partially_appended: true });
                self.queued.push_front(PendingWrite { is_partially_appended: true, ..pending });
                break;
            }

            self.in_flight.push_back(PendingWrite { batch: Some(options.number), ..pending });
            if !matches!(kind, WriteKind::Plain) {
                break;
            }
        }

        (batch.record_count() > 0)
            .then(|| Next::Append(Append { batch: batch.build_checked(), check, expected_offset: None }))
    }
}

/// Encodes the longest prefix of `records` that fits in `max_bytes`. Also returns the error code for the first record
/// that was left out.
fn encode_prefix(records: &[impl Record], max_bytes: usize) -> (Vec<(Bytes, Option<Bytes>)>, ErrorCode) {
    let mut taken = Vec::with_capacity(records.len());
    let mut left = max_bytes;
    for record in records {
        // Encoding fails if a name is too long for the record version.
        let Ok(record) = record.encode() else { return (taken, ErrorCode::UnknownServerError) };
        let Some(rest) = left.checked_sub(size_bytes(&record)) else { return (taken, ErrorCode::MessageTooLarge) };
        left = rest;
        taken.push(record);
    }

    (taken, ErrorCode::None)
}

/// Returns the error for the first record that cannot be written even in a batch by itself.
fn find_unwritable(records: &[impl Record], max_bytes: usize) -> Option<ErrorCode> {
    records
        .iter()
        .map(|record| encode_prefix(core::slice::from_ref(record), max_bytes).1)
        .find(|code| *code != ErrorCode::None)
}

/// Returns an upper bound on a record's size within a batch.
fn size_bytes((key, value): &(Bytes, Option<Bytes>)) -> usize {
    key.len() + value.as_ref().map_or(0, Bytes::len) + RECORD_OVERHEAD_BYTES
}
