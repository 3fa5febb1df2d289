//! Selects and reads the records that are uploaded to remote storage (KIP-405).
//!
//! Once a segment is uploaded, all replicas delete it, so an upload must not copy damage. Every batch is verified, and
//! the indexes and the producer snapshot are built from the batches instead of being copied. That also allows an upload
//! to start inside a segment, so that remote segments do not overlap after a leader change.

use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::records::{BatchView, batches};
use ottla_storage_api::log::{ProducerTable, StorageError, StorageErrorKind, Upload, UploadBacklog, UploadQuery};
use ottla_storage_api::remote::RemoteSegment;

use super::Log;
use super::control::ControlBatch;
use crate::FileSlice;
use crate::error::corrupt;
use crate::files::checkpoint::encode_epochs;
use crate::files::producer_snapshot::Snapshot;
use crate::segment::{Boundary, Segment, Verifier};

/// Remote indexes are this many times sparser than local ones, because they are downloaded and cached as a whole.
const INDEX_INTERVAL_FACTOR: u64 = 16;

/// The progress of reading one remote segment from the local log.
#[derive(Debug)]
pub(crate) struct Export {
    remote: Arc<RemoteSegment>,
    source: Arc<Segment>,
    /// The log's count of truncations at the start.
    truncations: u64,
    at: Boundary,
    /// The number of bytes that have been read, and their number at the last index entry.
    size_bytes: u64,
    indexed_at: u64,
    /// The largest timestamp with the last offset of its batch, and whether the time index has it.
    newest: Option<(Timestamp, Offset, bool)>,
    producers: ProducerTable,
    indexes: ExportedIndexes,
}

/// The files that accompany a remote segment, in Kafka's formats.
#[derive(Debug, Default)]
pub(crate) struct ExportedIndexes {
    pub(crate) offsets: Vec<u8>,
    pub(crate) times: Vec<u8>,
    pub(crate) producer_snapshot: Vec<u8>,
    pub(crate) leader_epochs: Vec<u8>,
    pub(crate) transactions: Vec<u8>,
}

impl Log {
    /// Describes the records from `query.from` on, and flushes those that are uploaded next.
    pub(crate) fn find_upload(&self, query: &UploadQuery) -> Result<UploadBacklog, StorageError> {
        let tiering = self.config().tiering.unwrap_or_default();
        let backlog = self.with_segments(|| {
            let segments = {
                // Wait for an append in progress, because the segments that it creates may still be rolled back.
                let _writer = self.writer.lock();
                self.segments_from(query.from)
            };
            let first = segments.first().expect("an open log always has a segment");
            let start = boundary_at(first, query.from)?;

            let mut newer_bytes: u64 = segments.iter().map(|segment| segment.size_bytes()).sum();
            let mut backlog =
                UploadBacklog { size_bytes: newer_bytes.saturating_sub(start.position), ..Default::default() };
            for (segment, next) in segments.iter().zip(segments.iter().skip(1)) {
                newer_bytes = newer_bytes.saturating_sub(segment.size_bytes());

                let age_ms = query.now.get().saturating_sub(segment.largest_timestamp()?.get());
                // As in Apache Kafka, a segment that is dated in the future is due, or it would hold back all others.
                let is_due = tiering.copy_lag_ms.is_some_and(|lag| age_ms < 0 || age_ms >= lag)
                    || tiering.copy_lag_bytes.is_some_and(|lag| newer_bytes >= lag);
                if !is_due {
                    break;
                }

                let start = if backlog.due_segments == 0 { start } else { Boundary::new(0, segment.base) };
                if backlog.due_segments == 0 && next.base <= query.upper {
                    backlog.next = Some(describe(segment, start, next.base, query.now)?);
                }

                backlog.due_segments += 1;
                backlog.due_bytes += segment.size_bytes() - start.position;
            }

            Ok(backlog)
        })?;

        // Otherwise a power loss could leave the log shorter than its remote segments.
        backlog.next.iter().try_for_each(|next| self.flush(next.offsets.end).map(drop))?;
        Ok(backlog)
    }

    /// Starts to read the records of `remote`.
    pub(crate) fn begin_export(&self, remote: Arc<RemoteSegment>) -> Result<Export, StorageError> {
        let truncations = self.changes().0;
        let from = remote.offsets.start;
        let source = Arc::clone(self.segments_from(from).first().expect("an open log always has a segment"));
        let at = boundary_at(&source, from)?;
        let size_bytes = source.size_bytes() - at.position;

        let end = source.state().next_offset;
        if at.next_offset != from || size_bytes != u64::from(remote.size_bytes) || end > remote.offsets.end {
            return Err(self.changed_error());
        }

        let producers = match self.producers_at(from)? {
            Some(producers) if self.derived().damage().rebuild_from.is_none() => producers,
            Some(_) | None => return Err(corrupt("upload", self.dir.display(), "damage must be repaired first")),
        };

        let indexes = ExportedIndexes::default();
        Ok(Export { remote, source, truncations, at, size_bytes: 0, indexed_at: 0, newest: None, producers, indexes })
    }

    /// Returns about `max_bytes` of verified batches, or `None` after the last one.
    pub(crate) fn continue_export(&self, export: &mut Export, max_bytes: u64) -> Result<Option<Bytes>, StorageError> {
        let source = Arc::clone(&export.source);
        let position = export.at.position;
        let (bytes, at) = self.with_segments(|| {
            self.check_unchanged(export)?;
            let mut verifier = Verifier::new(source.file()?, self.expected(&source), export.at);
            while verifier.boundary().position - position < max_bytes {
                let at = verifier.boundary().position;
                if verifier.next_batch().map_err(|reason| source.damaged(at, &reason))?.is_none() {
                    break;
                }
            }

            let len_bytes = u32::try_from(verifier.boundary().position - position).unwrap_or(u32::MAX);
            let read = FileSlice { file: source.file()?, position, len_bytes }.read_into_memory();
            Ok((source.check_read(read, source.path())?, verifier.boundary()))
        })?;
        export.at = at;

        let interval_bytes = u64::from(self.config().index_interval_bytes) * INDEX_INTERVAL_FACTOR;
        for batch in batches(&bytes) {
            // These are not the bytes that the verifier has seen, and the file may have changed in between.
            let batch = batch.and_then(|batch| batch.check_crc().map(|()| batch));
            export.index(&batch.map_err(|error| source.damaged(position, &error.to_string()))?, interval_bytes);
        }

        export.producers.prune_completed_transactions(export.at.next_offset);
        Ok(if bytes.is_empty() { None } else { Some(bytes) })
    }

    /// Returns the indexes, after checking that the records match the metadata that the engine has recorded.
    pub(crate) fn finish_export(&self, export: &mut Export) -> Result<ExportedIndexes, StorageError> {
        let epochs = self.epochs().slice(&(Offset::ZERO..export.remote.offsets.end));
        self.check_unchanged(export)?;
        export.index_newest();

        let Export { remote, source, newest, producers, indexes, size_bytes, .. } = export;
        if epochs.first_difference(&remote.epochs, &remote.offsets) < remote.offsets.end {
            return Err(self.changed_error());
        }
        if *size_bytes != u64::from(remote.size_bytes) || newest.is_some_and(|(at, ..)| at > remote.max_timestamp) {
            source.suspect_anywhere();
            return Err(corrupt("upload", source.path().display(), "its size or its time index is wrong"));
        }

        if !indexes.transactions.is_empty() && !remote.has_abort_markers {
            let error = corrupt("upload", source.path().display(), "its transaction index is incomplete");
            return self.on_corrupt_txn_index(source.base, error);
        }

        indexes.producer_snapshot = Snapshot::from_table(producers).encode();
        indexes.leader_epochs = encode_epochs(epochs.entries()).into_bytes();
        Ok(std::mem::take(indexes))
    }

    fn check_unchanged(&self, export: &Export) -> Result<(), StorageError> {
        let is_present =
            self.segments_from(export.source.base).first().is_some_and(|it| Arc::ptr_eq(it, &export.source));
        if is_present && self.changes().0 == export.truncations { Ok(()) } else { Err(self.changed_error()) }
    }

    /// Returns the error for a copy whose source was truncated, deleted or replaced.
    pub(crate) fn changed_error(&self) -> StorageError {
        let detail = format!("{} has changed while it was being copied", self.dir.display());
        StorageError { kind: StorageErrorKind::Missing, log_dir: None, detail }
    }
}

impl Export {
    fn index(&mut self, batch: &BatchView<'_>, interval_bytes: u64) {
        let header = batch.header();
        if header.max_timestamp.get() >= 0 && self.newest.is_none_or(|(newest, ..)| newest < header.max_timestamp) {
            self.newest = Some((header.max_timestamp, header.last_offset(), false));
        }

        if self.size_bytes - self.indexed_at > interval_bytes {
            let position = u32::try_from(self.size_bytes).unwrap_or(u32::MAX);
            self.indexes.offsets.extend(self.relative(header.last_offset()).into_iter().chain(position.to_be_bytes()));
            self.indexed_at = self.size_bytes;
            self.index_newest();
        }

        self.size_bytes += u64::from(header.size_bytes);
        if header.attributes.is_control() {
            let aborted = ControlBatch::parse(batch.bytes()).apply(&mut self.producers, header.base_offset);
            self.indexes.transactions.extend(aborted.iter().flat_map(|entry| entry.encode()));
        } else if let Ok(summary) = header.to_summary() {
            self.producers.apply(&summary, header.base_offset);
        }
    }

    fn index_newest(&mut self) {
        if let Some((timestamp, offset, false)) = self.newest {
            self.indexes.times.extend(timestamp.get().to_be_bytes().into_iter().chain(self.relative(offset)));
            self.newest = Some((timestamp, offset, true));
        }
    }

    fn relative(&self, offset: Offset) -> [u8; 4] {
        u32::try_from(offset.distance_from(self.remote.offsets.start)).unwrap_or(u32::MAX).to_be_bytes()
    }
}

/// Returns the start of the batch that contains `offset`, or of the next batch.
fn boundary_at(segment: &Segment, offset: Offset) -> Result<Boundary, StorageError> {
    if offset <= segment.base {
        return Ok(Boundary::new(0, segment.base));
    }

    Ok(match segment.cursor_at(offset)?.1 {
        Some(batch) => Boundary::new(batch.position, batch.header.base_offset.min(offset)),
        None => Boundary::new(segment.size_bytes(), offset),
    })
}

/// Describes the batches from `start` to the end of a closed segment.
fn describe(segment: &Segment, start: Boundary, end: Offset, now: Timestamp) -> Result<Upload, StorageError> {
    let mut newest = None;
    if start.position > 0 {
        let (mut cursor, mut next) = segment.cursor_at(start.next_offset)?;
        while let Some(batch) = next {
            if batch.header.max_timestamp.get() >= 0 {
                newest = newest.max(Some(batch.header.max_timestamp));
            }
            next = cursor.next_batch()?;
        }
    }

    Ok(Upload {
        offsets: start.next_offset..end,
        size_bytes: u32::try_from(segment.size_bytes() - start.position).unwrap_or(u32::MAX),
        max_timestamp: newest.map_or_else(|| segment.largest_timestamp(), Ok)?,
        arrived_at: segment.arrived_at().min(now),
        has_abort_markers: segment.txn_index.file().len() > 0,
    })
}
