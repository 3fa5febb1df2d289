//! Reads the batches of a log and checks their order, their checksums, and what recovery made of them.

use std::path::PathBuf;

use bytes::Bytes;
use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, Offset, ProducerId};
use ottla_protocol::records::{BatchHeader, BatchView, EndTxn, MAX_DECOMPRESSED_BYTES, RecordIter, batches};
use ottla_storage::LogManager;
use ottla_storage_api::log::{AppendedBatch, EpochCache, LogState, ProducerState, ProducerTable, StorageErrorKind};

use super::raw::StoredBatch;
use crate::checkers::Anomaly;

/// The contents of a log when its node exited, and how much of it must survive the restart.
#[derive(Debug)]
pub(super) struct LogBeforeRestart {
    /// The base offset and the path of each segment.
    pub(super) segments: Vec<(Offset, PathBuf)>,
    pub(super) batches: Vec<StoredBatch>,
    /// All offsets below this one were flushed.
    pub(super) flushed: Offset,
    pub(super) unflushed: Unflushed,
    /// The first offset lost to a dropped fsync, if any.
    pub(super) first_lost: Option<Offset>,
}

/// What has become of the batches that were not flushed when a node exited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Unflushed {
    /// The shutdown has flushed them.
    Durable,
    /// They are in the page cache, and survive as long as the machine has power.
    Cached,
    MayBeLost,
}

/// Maximum bytes per read.
const LOAD_BYTES: u32 = 1 << 20;

/// Returns all batches in a log's files, including those below the log start offset. Batches that the storage reports
/// as corrupt are skipped.
pub(super) fn load(manager: &LogManager, log: LogId) -> Bytes {
    let mut all = Vec::new();
    let mut from = Offset::ZERO;
    loop {
        match manager.load_records(log, from, LOAD_BYTES) {
            Ok(bytes) => {
                let complete: Vec<_> = batches(&bytes).map_while(Result::ok).collect();
                let Some(next) = complete.last().map(|view| view.header().next_offset()).filter(|next| *next > from)
                else {
                    break;
                };

                let len: usize = complete.iter().map(|view| view.header().size_bytes as usize).sum();
                all.extend_from_slice(bytes.get(..len).unwrap_or_default());
                from = next;
            }
            Err(error) if error.kind == StorageErrorKind::Corrupt => from = from.next(),
            Err(_) => break,
        }
    }

    all.into()
}

/// Returns the batch headers and an anomaly for each batch that is out of order or corrupt. Comparing two
/// logs needs only their headers, because a header's CRC covers the records. The CRC does not cover the base offset, so
/// that is checked separately: a batch whose base offset goes backward is reported and omitted.
pub(super) fn headers(log: LogId, bytes: &Bytes) -> (Vec<BatchHeader>, Vec<Anomaly>) {
    let mut headers: Vec<BatchHeader> = Vec::new();
    let mut found = Vec::new();
    for view in batches(bytes) {
        match view {
            Ok(view) => {
                if let Err(error) = view.check_crc() {
                    let detail =
                        format!("{log}: the batch at {} fails its CRC check: {error}", view.header().base_offset);
                    found.push(Anomaly { name: "stored-batch-broken", detail });
                }

                let end = headers.last().map_or(Offset::ZERO, BatchHeader::next_offset);
                if view.header().base_offset < end {
                    let detail =
                        format!("{log}: a batch at {} follows one that ends at {end}", view.header().base_offset);
                    found.push(Anomaly { name: "offsets-not-increasing", detail });
                } else {
                    headers.push(*view.header());
                }
            }
            Err(error) => {
                found.push(Anomaly { name: "stored-batch-broken", detail: format!("{log}: {error}") });
                break;
            }
        }
    }

    (headers, found)
}

/// Returns whether two batches are the same, apart from records below the log start offset `start`, which each replica
/// erases in its own time.
pub(super) fn is_same_batch(one: &BatchView<'_>, other: &BatchView<'_>, start: Offset) -> bool {
    if one.header().base_offset >= start {
        return one.bytes() == other.bytes();
    }
    has_same_origin(one.header(), other.header()) && records_from(one, start) == records_from(other, start)
}

/// Compares the fields that stay the same when records are erased from a batch.
fn has_same_origin(one: &BatchHeader, other: &BatchHeader) -> bool {
    let origin = |it: &BatchHeader| (it.base_offset, it.next_offset(), it.leader_epoch, it.producer());
    origin(one) == origin(other)
}

/// Describes the records of a batch from offset `start` on. Returns `None` if the batch is unreadable.
fn records_from(batch: &BatchView<'_>, start: Offset) -> Option<Vec<String>> {
    let body = batch.decompressed(MAX_DECOMPRESSED_BYTES).ok()?;
    let mut records = Vec::new();
    for record in RecordIter::new(batch.header(), &body) {
        let record = record.ok()?;
        if record.offset >= start {
            let headers: Vec<_> = record.headers().collect();
            records.push(format!("{:?}", (record.offset, record.timestamp, record.key, record.value, headers)));
        }
    }
    Some(records)
}

/// Returns the offset of the first batch that the recovered log lacks, although it had to survive the restart. Leading
/// segments that retention was about to delete may be missing.
pub(super) fn find_lost_batch(
    before_restart: &LogBeforeRestart,
    log_start_offset: Offset,
    after: &[BatchHeader],
) -> Option<Offset> {
    let LogBeforeRestart { batches, flushed, unflushed, .. } = before_restart;

    // The recovered log may start later than before, because retention has run. It may also start earlier, because a
    // deleted segment reappears if its rename was not durable.
    let start = after.first().map_or(Offset::ZERO, |first| first.base_offset);
    let recovered: OrdMap<Offset, &BatchHeader> = after.iter().map(|header| (header.base_offset, header)).collect();

    // Batches below the log start offset need not survive.
    let is_required = |header: &&BatchHeader| header.base_offset >= start && header.next_offset() > log_start_offset;
    let mut before = batches.iter().map(|stored| &stored.header).filter(is_required);

    // A power loss may undo the erasure of a batch's first records.
    let is_recovered = |header: &BatchHeader| match recovered.get(&header.base_offset) {
        Some(found) if header.base_offset < log_start_offset => has_same_origin(found, header),
        found => found == Some(&header),
    };
    let lost = before.find(|header| !is_recovered(header))?;
    let is_guaranteed = *unflushed != Unflushed::MayBeLost || lost.next_offset() <= *flushed;
    is_guaranteed.then_some(lost.base_offset)
}

/// Checks that the producer state and leader epochs that were recovered when the log was opened match those from a full
/// scan. Only logs that still start at offset 0 are checked.
pub(super) fn compare_state(state: &LogState, log: LogId, headers: &[BatchHeader]) -> Vec<Anomaly> {
    let headers = &headers[..headers.partition_point(|h| h.base_offset < state.log_end_offset)];
    if state.local_log_start_offset != Offset::ZERO || headers.first().is_some_and(|h| h.base_offset != Offset::ZERO) {
        return Vec::new();
    }
    compare_state_from(Offset::ZERO, state, log, headers)
}

/// Like [`compare_state`], for the `headers` from offset 0 on. The log may have forgotten the records below `start`.
pub(super) fn compare_state_from(start: Offset, state: &LogState, log: LogId, headers: &[BatchHeader]) -> Vec<Anomaly> {
    let mut found = Vec::new();
    let mut producers = ProducerTable::default();
    let mut epochs = EpochCache::default();
    for header in headers {
        if header.attributes.is_control()
            && let Some(producer_id) = header.producer_id
        {
            // The coordinator epoch is not in the header, and is not compared.
            let producer_epoch = header.producer_epoch;
            let timestamp = header.max_timestamp;
            let marker = EndTxn { producer_id, producer_epoch, coordinator_epoch: 0, timestamp };
            producers.apply_marker(&marker, header.base_offset);
        } else if let Ok(summary) = header.to_summary() {
            producers.apply(&summary, header.base_offset);
        }

        if let Some(epoch) = header.leader_epoch {
            epochs.assign(epoch, header.base_offset);
        }
    }

    let known = |all: EpochCache| if start == Offset::ZERO { all } else { all.slice(&(start..state.log_end_offset)) };
    let epochs = known(epochs);
    let recovered = known(state.derived.epochs());
    if epochs != recovered && (start == Offset::ZERO || start < state.log_end_offset) {
        let detail = format!(
            "{log}: recovered leader epochs {:?}, but a scan gives {:?}",
            recovered.entries(),
            epochs.entries()
        );
        found.push(Anomaly { name: "epochs-differ", detail });
    }

    // Kafka's snapshot format has one timestamp per producer. A marker overwrites that timestamp, so the last batch's
    // own timestamp cannot be recovered and is not compared.
    let summarize = |(id, state): (ProducerId, &ProducerState)| {
        let batch = state.batches.last().map(|batch| AppendedBatch { timestamp: state.last_timestamp, ..*batch });
        (id, state.epoch, batch, state.current_txn_first_offset)
    };

    let is_known = |(id, _): &(ProducerId, &ProducerState)| {
        let first = |state: &ProducerState| {
            state.current_txn_first_offset.or_else(|| Some(state.batches.last()?.base_offset()))
        };
        start == Offset::ZERO || producers.get(*id).and_then(first) >= Some(start)
    };

    let last = |table: &ProducerTable| table.iter().filter(is_known).map(summarize).collect::<Vec<_>>();
    let recovered = state.derived.producers();
    if last(&producers) != last(&recovered) {
        let detail =
            format!("{log}: recovered producers {:?}, but a scan gives {:?}", last(&recovered), last(&producers));
        found.push(Anomaly { name: "producers-differ", detail });
    }

    found
}

/// `sequence-broken`: within one producer epoch, sequence numbers have no gaps or repeats.
pub(super) fn compare_sequences(log: LogId, headers: &[BatchHeader]) -> Option<Anomaly> {
    let mut expected = OrdMap::new();
    headers.iter().find_map(|header| {
        let (producer, sequence) = header.producer_id.zip(header.base_sequence)?;
        let next = sequence.advance_wrapping(header.record_count);
        let expected = expected.insert((producer, header.producer_epoch), next).filter(|it| *it != sequence)?;
        let detail =
            format!("{log}@{}: producer {producer} has sequence {sequence}, not {expected}", header.base_offset);
        Some(Anomaly { name: "sequence-broken", detail })
    })
}
