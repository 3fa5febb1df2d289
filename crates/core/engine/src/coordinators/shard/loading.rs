//! Replays a shard's log, one chunk at a time.

use alloc::format;
use alloc::string::{String, ToString as _};

use bytes::Bytes;
use ottla_collections::entry::Entry;
use ottla_protocol::ids::LogId;
use ottla_protocol::records::{BatchView, ControlType, RecordIter, TransactionResult, batches};
use ottla_storage_api::log::{DiskJob, StorageError};

use super::pacer::Pacer;
use super::runtime::{Loader, PendingRead, Phase, Slot};
use super::{LogEntry, Record as _, Runtime, Shard};
use crate::context::Context;
use crate::interface::effect::Effect;
use crate::interface::event::{Cause, EventKind};
use crate::primitives::time::{Mono, Now};
use crate::replica::{Replica, Replicas};

/// The size of each read of the log, in bytes. Every shard that is loading holds one such buffer.
const LOAD_BUFFER_BYTES: u32 = 256 * 1024;

/// The maximum decompressed size of a batch, in bytes.
const MAX_BATCH_BYTES: u64 = 256 * 1024 * 1024;

pub(super) fn replay_batch<S: Shard>(batch: &BatchView<'_>, state: &mut S, now: Now) -> Result<(), String> {
    batch.check_crc().map_err(|error| error.to_string())?;

    let header = batch.header();
    let transaction = if header.attributes.is_transactional() { header.producer_id } else { None };
    let body = batch.decompressed(MAX_BATCH_BYTES).map_err(|error| error.to_string())?;
    for record in RecordIter::new(header, &body) {
        let record = record.map_err(|error| error.to_string())?;
        let (Some(key), offset) = (record.key, record.offset) else { continue };
        let entry = if header.attributes.is_control() {
            let result = ControlType::from_key(key).and_then(TransactionResult::of_marker);
            transaction.zip(result).map(|(producer_id, result)| LogEntry::Marker { producer_id, result })
        } else {
            let decoded = S::Record::decode(Bytes::copy_from_slice(key), record.value.map(Bytes::copy_from_slice));
            let decoded = decoded.map_err(|error| format!("offset {offset}: {error}"))?;
            decoded.map(|record| LogEntry::Record { record, offset, transaction })
        };

        if let Some(entry) = entry {
            state.replay(entry, now);
        }
    }

    Ok(())
}

impl<S: Shard> Runtime<S> {
    /// Starts a shard's newly created loader.
    pub(super) fn start_loading(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        if let Some(read) = self.reads.get_mut(&log) {
            *read = PendingRead::Stale;
        }
        self.continue_loading(log, replicas, cx);
    }

    /// Returns the logs with a read in flight.
    pub(crate) fn logs_being_read(&self) -> impl Iterator<Item = LogId> {
        self.reads.keys().copied()
    }

    /// Replays what has been read of a shard's log. Then reads the next chunk, or activates the shard if the whole log
    /// is replayed and committed. Must be called when the high watermark advances or the log is truncated.
    pub(crate) fn continue_loading(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        if self.is_stopping {
            return;
        }

        let Some(slot) = self.slots.get_mut(&log) else { return };
        let Phase::Loading(loader) = &mut slot.phase else { return };
        if let Err(reason) = loader.replay(&mut slot.state, &mut self.pacer, cx.now) {
            return slot.fail_loading(reason, log, replicas, cx);
        }
        if !loader.buffered.is_empty() {
            return;
        }

        let Loader { next, end, started_at, .. } = *loader;
        if next < end {
            if let Entry::Vacant(read) = self.reads.entry(log) {
                read.insert(PendingRead::Current);
                cx.effects.push(Effect::Disk(DiskJob::LoadRecords { log, from: next, max_bytes: LOAD_BUFFER_BYTES }));
            }
            return;
        }

        // The end offset may include appends that failed for lack of disk space after loading began. Those will never
        // be committed, so do not wait for them.
        let is_committed = replicas.get(log).is_some_and(|it| it.high_watermark() >= end.min(it.next_offset()));
        if is_committed && slot.state.prepare(&mut self.pacer, cx) {
            slot.phase = Phase::Active;
            self.visit(log, cx, |shard, cx| S::on_loaded(shard, cx.now.mono.since_us(started_at), cx));
            if cfg!(debug_assertions) {
                S::check_invariants(self);
            }
        }
    }

    /// Handles a completed read. The broker passes each result to every coordinator, and a coordinator ignores the
    /// result if it did not issue the read.
    pub(crate) fn on_records_loaded(
        &mut self,
        log: LogId,
        result: &Result<Bytes, StorageError>,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        if self.reads.remove(&log) != Some(PendingRead::Current) {
            return self.continue_loading(log, replicas, cx);
        }

        let Some(slot) = self.slots.get_mut(&log) else { return };
        let Phase::Loading(loader) = &mut slot.phase else { unreachable!("a reload marks the pending read as stale") };
        match result {
            // Compaction or retention has removed all remaining records.
            Ok(bytes) if bytes.is_empty() => loader.next = loader.end,
            Ok(bytes) => loader.buffered = bytes.clone(),
            Err(error) => return slot.fail_loading(error.detail.clone(), log, replicas, cx),
        }

        self.continue_loading(log, replicas, cx);
    }
}

impl<S: Shard> Slot<S> {
    fn fail_loading(&mut self, reason: String, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        self.phase = Phase::Failed(reason.clone());
        self.state = S::default();
        let part = replicas.get(log).expect("a shard is unloaded when its replica is deleted").name.clone();
        cx.events.report(Cause::Storage, || EventKind::CoordinatorLoadFailed { part, reason });
    }
}

impl Loader {
    /// Creates a loader for the whole log, including in-flight appends and uncommitted records.
    pub(super) const fn new(replica: &Replica, now: Mono) -> Self {
        Self { next: replica.log_start_offset(), buffered: Bytes::new(), end: replica.next_offset(), started_at: now }
    }

    /// Replays as many buffered batches as `pacer` allows. Returns an error message if a batch cannot be decoded.
    fn replay<S: Shard>(&mut self, state: &mut S, pacer: &mut Pacer<S>, now: Now) -> Result<(), String> {
        let bytes = core::mem::take(&mut self.buffered);
        let mut replayed_bytes = 0;
        for batch in batches(&bytes) {
            let batch = batch.map_err(|error| error.to_string())?;
            if pacer.spend(batch.header().record_count.unsigned_abs() as usize, now.mono).is_err() {
                self.buffered = bytes.slice(replayed_bytes..);
                break;
            }

            replayed_bytes += batch.bytes().len();
            let next = batch.header().next_offset();
            replay_batch(&batch, state, now).map_err(|why| format!("batch before offset {next}: {why}"))?;
            self.next = next;
        }

        Ok(())
    }
}
