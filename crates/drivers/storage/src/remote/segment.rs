//! Reads the indexes and the batches of one remote segment, through the cache.

use std::ops::Range;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use futures_util::FutureExt as _;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::records::{BatchHeader, BatchView, Compression, HEADER_BYTES, crc32c, decompress, parse_header};
use ottla_storage_api::log::{EpochCache, LogPrefix, ProducerTable, StorageError, StorageErrorKind};
use ottla_storage_api::remote::RemoteSegment;

use super::RemoteStorage;
use super::bucket::{Bucket, Outcome, damaged};
use super::cache::{Download, Need, Part};
use super::manifest::{Chunk, INDEXES, LOG, MANIFEST, Manifest, Span, key};
use crate::files::{checkpoint, producer_snapshot};
use crate::index::AbortedEntry;

/// A generous estimate of a manifest's size.
const MANIFEST_BYTES: u64 = 4096;

/// A remote segment whose manifest has been downloaded.
pub(super) struct OpenSegment<'a> {
    storage: &'a RemoteStorage,
    pub(super) segment: &'a RemoteSegment,
    manifest: Manifest,
    pub(super) chunks: Vec<Chunk>,
    /// The chunk that was used last.
    current: Option<(usize, Bytes)>,
}

/// A position between two batches, and an offset that the next batch must not start below.
#[derive(Debug, Clone, Copy)]
pub(super) struct Position {
    pub(super) bytes: u64,
    pub(super) next_offset: Offset,
}

/// The position of a batch in bytes, and its last offset.
#[derive(Debug, Clone, Copy)]
pub(super) struct IndexEntry {
    pub(super) offset: Offset,
    pub(super) position: u64,
}

impl RemoteStorage {
    pub(super) fn download_manifest(&self, segment: &RemoteSegment, need: Need) -> Outcome<Download> {
        let bucket = Arc::clone(&self.bucket);
        let key = key(&self.config.key_prefix, segment, MANIFEST);
        let request = async move { bucket.require(&key, None).await };
        self.cache.get((segment.id, Part::Manifest), MANIFEST_BYTES, need, request.boxed())
    }

    pub(super) async fn open<'a>(&'a self, segment: &'a RemoteSegment, need: Need) -> Outcome<OpenSegment<'a>> {
        let bytes = self.download_manifest(segment, need)?.await?;
        let decoded = Manifest::decode(&bytes).and_then(|it| Ok((it.chunks(self.config.chunk_bytes)?, it)));
        let (chunks, manifest) = decoded.map_err(|reason| self.on_damage(segment, MANIFEST, &reason))?;
        if chunks.last().map_or(0, |last| last.content.end) != u64::from(segment.size_bytes) {
            return Err(self.on_damage(segment, MANIFEST, "it has another size than the segment's metadata"));
        }
        Ok(OpenSegment { storage: self, segment, manifest, chunks, current: None })
    }

    /// Returns the state of a log at the end of `segment`.
    pub(super) async fn load_prefix(&self, segment: &RemoteSegment) -> Outcome<LogPrefix> {
        let open = self.open(segment, Need::Now).await?;
        let indexes = &open.manifest.segment_indexes;
        open.producers().await?;

        let epochs = checkpoint::decode_epochs(&open.index(indexes.leader_epoch).await?).map(EpochCache::from_entries);
        let offsets = &segment.offsets;
        let end_offset = segment.offsets.end;
        let matches = |epochs: &EpochCache| epochs.first_difference(&segment.epochs, offsets) == end_offset;
        let epochs = epochs.ok().filter(matches).ok_or_else(|| open.damaged(INDEXES, "its leader epochs are wrong"))?;
        Ok(LogPrefix { end_offset, epochs, producer_snapshot: open.index(indexes.producer_snapshot).await? })
    }

    fn on_damage(&self, segment: &RemoteSegment, suffix: &str, reason: &str) -> StorageError {
        self.cache.evict(segment.id);
        damaged(&key(&self.config.key_prefix, segment, suffix), reason)
    }
}

/// Downloads a range and verifies its checksum. If `decompressed_bytes` is set, the range is compressed.
pub(super) async fn download_range(
    bucket: &(dyn Bucket + 'static),
    key: &str,
    range: Range<u64>,
    checksum: Option<u32>,
    decompressed_bytes: Option<u64>,
) -> Outcome<Bytes> {
    let bytes = bucket.require(key, Some(range.clone())).await?;
    if checksum.is_some_and(|checksum| checksum != crc32c(&bytes)) {
        return Err(damaged(key, format_args!("bytes {range:?} have a wrong checksum")));
    }
    let Some(size_bytes) = decompressed_bytes else { return Ok(bytes) };
    let content = decompress(Compression::Zstd, &bytes, size_bytes).ok();
    let content = content.filter(|content| content.len() as u64 == size_bytes);
    content.map(Bytes::from).ok_or_else(|| damaged(key, format_args!("bytes {range:?} do not decompress")))
}

impl OpenSegment<'_> {
    pub(super) fn damaged(&self, suffix: &str, reason: &str) -> StorageError {
        self.storage.on_damage(self.segment, suffix, reason)
    }

    pub(super) fn download_indexes(&self, need: Need) -> Outcome<Download> {
        let size_bytes = self.manifest.indexes_bytes();
        self.download(Part::Indexes, INDEXES, (0..size_bytes, self.manifest.indexes_checksum()), None, need)
    }

    pub(super) fn download_chunk(&self, at: usize, need: Need) -> Outcome<Download> {
        let Chunk { content, stored, checksum } =
            self.chunks.get(at).ok_or_else(|| self.damaged(LOG, "it ends inside a batch"))?;
        let decompressed_bytes = self.manifest.compression.then_some(content.end - content.start);
        self.download(Part::Chunk(at), LOG, (stored.clone(), *checksum), decompressed_bytes, need)
    }

    /// Like [`Self::bytes`], but downloads only the part of the range that no cached chunk at its ends contains. The
    /// segment must not be compressed, and the caller has to verify the result.
    pub(super) async fn exact_bytes(&mut self, range: Range<u64>) -> Outcome<Bytes> {
        let mut missing = range.clone();
        while let Some(chunk) = self.cached_chunk(missing.start)
            && !missing.is_empty()
        {
            missing.start = chunk.end;
        }

        if missing.is_empty() {
            return self.bytes(range).await;
        }

        if let Some(chunk) = self.cached_chunk(missing.end - 1)
            && chunk.start > missing.start
        {
            missing.end = chunk.start;
        }

        let head = self.bytes(range.start..missing.start).await?;
        let tail = self.bytes(missing.end..range.end).await?;
        let part = Part::Range(missing.start, missing.end);
        let middle = self.download(part, LOG, (missing, None), None, Need::Now)?.await?;
        Ok(if head.is_empty() && tail.is_empty() { middle } else { [head, middle, tail].concat().into() })
    }

    pub(super) const fn is_compressed(&self) -> bool {
        self.manifest.compression
    }

    /// Returns the range of the chunk that contains `position`, if it is cached or being downloaded.
    fn cached_chunk(&self, position: u64) -> Option<Range<u64>> {
        let at = self.chunk_at(position);
        let chunk = self.chunks.get(at)?;
        self.storage.cache.contains((self.segment.id, Part::Chunk(at))).then(|| chunk.content.clone())
    }

    /// Calls [`download_range`] through the cache.
    fn download(
        &self,
        part: Part,
        suffix: &str,
        (range, checksum): (Range<u64>, Option<u32>),
        decompressed_bytes: Option<u64>,
        need: Need,
    ) -> Outcome<Download> {
        let RemoteStorage { config, bucket, cache, .. } = self.storage;
        let size_bytes = decompressed_bytes.unwrap_or(range.end - range.start);
        let bucket = Arc::clone(bucket);
        let key = key(&config.key_prefix, self.segment, suffix);
        let download = async move { download_range(&*bucket, &key, range, checksum, decompressed_bytes).await };
        cache.get((self.segment.id, part), size_bytes, need, download.boxed())
    }

    async fn index(&self, span: Span) -> Outcome<Bytes> {
        let indexes = self.download_indexes(Need::Now)?.await;
        // The manifest may be what is wrong.
        let is_damage = |error: &StorageError| error.kind == StorageErrorKind::RemoteCorrupt;
        let indexes = indexes.inspect_err(|it| _ = is_damage(it).then(|| self.storage.cache.evict(self.segment.id)))?;
        Ok(indexes.slice(span.range()))
    }

    /// Returns the producer state at the end of the segment.
    pub(super) async fn producers(&self) -> Outcome<ProducerTable> {
        let snapshot = self.index(self.manifest.segment_indexes.producer_snapshot).await?;
        producer_snapshot::decode(&snapshot).ok_or_else(|| self.damaged(INDEXES, "its producer snapshot is corrupt"))
    }

    /// Returns the transactions whose abort marker is in the segment.
    pub(super) async fn aborted(&self) -> Outcome<Vec<AbortedEntry>> {
        let index = self.index(self.manifest.segment_indexes.transaction.unwrap_or_default()).await?;
        AbortedEntry::decode_all(&index).ok_or_else(|| self.damaged(INDEXES, "its transaction index is corrupt"))
    }

    /// Returns an offset below which all records are older than `timestamp`.
    pub(super) async fn floor_by_time(&self, timestamp: Timestamp) -> Outcome<Offset> {
        let index = self.index(self.manifest.segment_indexes.timestamp).await?;
        let (entries, _) = index.as_chunks::<12>();
        let older = entries
            .partition_point(|entry| entry.first_chunk().is_some_and(|it| i64::from_be_bytes(*it) < timestamp.get()));
        let last = older.checked_sub(1).and_then(|at| entries.get(at)?.last_chunk());
        Ok(Offset::new(self.segment.offsets.start.get() + last.map_or(0, |it| u32::from_be_bytes(*it).into())))
    }

    /// Returns the entries of the offset index, between one for the segment's start and one for its end.
    pub(super) async fn offset_index(&self) -> Outcome<Vec<IndexEntry>> {
        let index = self.index(self.manifest.segment_indexes.offset).await?;
        let offsets = &self.segment.offsets;
        let mut entries = vec![IndexEntry { offset: offsets.start, position: 0 }];
        entries.extend(index.as_chunks::<8>().0.iter().map(|&[a, b, c, d, position @ ..]| IndexEntry {
            offset: offsets.start.checked_add(u32::from_be_bytes([a, b, c, d])).unwrap_or(offsets.end),
            position: u32::from_be_bytes(position).into(),
        }));

        entries.push(IndexEntry { offset: offsets.end, position: self.segment.size_bytes.into() });
        Ok(entries)
    }

    /// Returns the position of the first batch that ends above `offset`, or the end of the segment.
    pub(super) async fn seek(&mut self, offset: Offset) -> Outcome<Position> {
        let mut at = Position { bytes: 0, next_offset: self.segment.offsets.start };
        let relative = offset.distance_from(at.next_offset);
        if relative > 0 {
            let index = self.index(self.manifest.segment_indexes.offset).await?;
            let (entries, _) = index.as_chunks::<8>();
            let earlier = entries.partition_point(|entry| u64::from_be_bytes(*entry) >> 32 <= relative);
            let last = earlier.checked_sub(1).and_then(|at| entries.get(at));
            at.bytes = last.map_or(0, |entry| u64::from_be_bytes(*entry) & u64::from(u32::MAX));
        }

        let indexed = at.bytes;
        loop {
            let before = at;
            let header = self.next_header(&mut at).await?;
            if indexed > 0 && before.bytes == indexed && header.is_none_or(|it| it.base_offset > offset) {
                return Err(self.damaged(INDEXES, "its offset index is wrong"));
            }
            if header.is_none_or(|header| header.next_offset() > offset) {
                return Ok(before);
            }
        }
    }

    /// Returns the header of the batch at `at`, and advances `at` past the batch. Returns `None` at the end.
    pub(super) async fn next_header(&mut self, at: &mut Position) -> Outcome<Option<BatchHeader>> {
        if at.bytes >= self.segment.size_bytes.into() {
            return Ok(None);
        }

        let header = parse_header(&self.bytes(at.bytes..at.bytes + HEADER_BYTES as u64).await?).ok();
        let corrupt = |reader: &Self| reader.damaged(LOG, &format!("the batch at byte {} is corrupt", at.bytes));
        let Some(header) = header else { return Err(corrupt(self)) };
        let end = at.bytes + u64::from(header.size_bytes);

        let is_in_order = header.base_offset >= at.next_offset && header.next_offset() <= self.segment.offsets.end;
        if !is_in_order || end > u64::from(self.segment.size_bytes) {
            return Err(corrupt(self));
        }

        // The plugin writes no checksums, which leaves those of the batches.
        if self.manifest.indexes_checksum().is_none() {
            let batch = self.bytes(at.bytes..end).await?;
            if BatchView::parse(&batch).and_then(|batch| batch.check_crc()).is_err() {
                return Err(corrupt(self));
            }
        }

        *at = Position { bytes: end, next_offset: header.next_offset() };
        Ok(Some(header))
    }

    /// Returns the index of the chunk that contains `position`.
    pub(super) fn chunk_at(&self, position: u64) -> usize {
        self.chunks.partition_point(|chunk| chunk.content.end <= position)
    }

    /// Returns a range of the batches. It is copied only if it spans chunks.
    pub(super) async fn bytes(&mut self, range: Range<u64>) -> Outcome<Bytes> {
        let mut joined = BytesMut::new();
        let mut from = range.start;
        while from < range.end {
            let at = self.chunk_at(from);
            let chunk = match self.current.take().filter(|(current, _)| *current == at) {
                Some((_, chunk)) => chunk,
                None => self.download_chunk(at, Need::Now)?.await?,
            };

            let start = self.chunks.get(at).map_or(0, |chunk| chunk.content.start);
            let [first, end] =
                [from, range.end].map(|it| usize::try_from(it - start).unwrap_or(usize::MAX).min(chunk.len()));
            let part = chunk.slice(first..end);
            self.current = Some((at, chunk));

            if part.len() as u64 == range.end - range.start {
                return Ok(part);
            }

            joined.reserve(usize::try_from(range.end - from).unwrap_or(0));
            joined.extend_from_slice(&part);
            from += part.len() as u64;
        }

        Ok(joined.freeze())
    }
}
