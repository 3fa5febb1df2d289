//! Reads batches from remote segments, and downloads ahead of a sequential reader.

use std::ops::Range;
use std::sync::Arc;

use futures_util::FutureExt as _;
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::records::Records;
use ottla_storage_api::log::{LogRead, ReadSlice, StorageError};
use ottla_storage_api::remote::{Lineage, Link};

use super::bucket::{Outcome, unavailable};
use super::cache::{Need, Part};
use super::{RemoteStorage, exact};
use crate::damage::gap_batch;
use crate::index::AbortedEntry;

/// The number of chunks that are downloaded ahead of a sequential reader, and of any other.
const READ_AHEAD_CHUNKS: [usize; 2] = [16, 1];

impl RemoteStorage {
    /// Returns at least one batch, from one segment.
    pub(super) async fn read(self: &Arc<Self>, read: LogRead, lineage: &Lineage) -> Outcome<ReadSlice> {
        let mut slice = self.read_batches(read, lineage).await?;
        if read.with_aborted {
            let aborted = self.aborted(read.log, read.from..slice.next_offset, lineage).await?;
            slice.aborted = aborted.into_iter().map(AbortedEntry::to_transaction).collect();
        }
        Ok(slice)
    }

    async fn read_batches(self: &Arc<Self>, read: LogRead, lineage: &Lineage) -> Outcome<ReadSlice> {
        let link = lineage.contiguous_from(read.from).next().ok_or_else(|| not_listed(read.from))?;
        let upper = read.upper.min(link.offsets.end);
        self.recent_readers.lock().record(&link.segment, read.from);

        let mut segment = self.open(&link.segment, Need::Now).await?;
        let is_exact = self.recent_readers.lock().choose_exact(link.segment.log, read.from);
        if is_exact && let Some((slice, end)) = exact::read(&mut segment, &LogRead { upper, ..read }).await? {
            self.start_read_ahead(lineage, read.from, segment.chunk_at(end - 1), read.upper);
            return Ok(slice);
        }

        let start = segment.seek(read.from).await?;
        self.start_read_ahead(lineage, read.from, segment.chunk_at(start.bytes), read.upper);

        let mut end = start;
        let mut first_timestamp = None;
        loop {
            let mut next = end;
            let Some(header) = segment.next_header(&mut next).await?.filter(|it| it.base_offset < upper) else { break };
            if end.bytes == start.bytes {
                first_timestamp = header.first_timestamp();
            } else if next.bytes - start.bytes > read.max_bytes.into() {
                break;
            }

            end = next;

            // End the read with the chunk, instead of waiting for the next one and copying both.
            if segment.chunk_at(end.bytes) != segment.chunk_at(start.bytes) {
                break;
            }
        }

        if end.bytes == start.bytes {
            // The topic was compacted before it was tiered.
            let gap = read.from..upper.min(read.from.checked_add(i32::MAX.unsigned_abs()).unwrap_or(upper));
            let records = Records::Memory(gap_batch(&gap, None));
            return Ok(ReadSlice::new(records, gap.end, first_timestamp));
        }

        let records = Records::Memory(segment.bytes(start.bytes..end.bytes).await?);
        Ok(ReadSlice::new(records, end.next_offset, first_timestamp))
    }

    /// Returns the aborted transactions that overlap `offsets`. Their markers may be in later segments of either tier.
    async fn aborted(&self, log: LogId, offsets: Range<Offset>, lineage: &Lineage) -> Outcome<Vec<AbortedEntry>> {
        let mut found = Vec::new();
        let mut searched_end = offsets.start;
        for link in lineage.contiguous_from(offsets.start) {
            let from = std::mem::replace(&mut searched_end, link.offsets.end);
            if from > offsets.start && !link.segment.has_abort_markers {
                continue;
            }

            let segment = self.open(&link.segment, Need::Now).await?;
            let overlaps =
                |it: &AbortedEntry| (from..searched_end).contains(&it.last_offset) && it.first_offset < offsets.end;
            found.extend(segment.aborted().await?.into_iter().filter(overlaps));

            // Usually all transactions have ended, so no later index is needed (KAFKA-16780).
            if link.is_whole()
                && segment.producers().await?.first_open_transaction().is_none_or(|(first, _)| first >= offsets.end)
            {
                return Ok(found);
            }
        }

        let (local, local_start) = self.with_log(log, move |log| log.aborted(searched_end, offsets.end)).await?;
        if local_start > searched_end {
            return Err(not_listed(searched_end));
        }

        found.extend(local);
        Ok(found)
    }

    /// Starts to download what follows chunk `at` of the segment that contains `from`, up to the offset `upper`.
    fn start_read_ahead(self: &Arc<Self>, lineage: &Lineage, from: Offset, at: usize, upper: Offset) {
        let storage = Arc::clone(self);
        let lineage = lineage.clone();
        let task = async move {
            let links: Vec<&Link> = lineage
                .contiguous_from(from)
                .take_while(|it| it.offsets.start < upper)
                .take(READ_AHEAD_CHUNKS[0])
                .collect();
            let Some(first) = links.first() else { return Ok(()) };

            // A reader that has come from the previous chunk or segment is likely to continue.
            let before = Offset::new(first.offsets.start.get() - 1);
            let previous = match at.checked_sub(1) {
                Some(previous) => Some((first.segment.id, Part::Chunk(previous))),
                None => lineage.contiguous_from(before).next().map(|link| (link.segment.id, Part::Chunk(0))),
            };

            let is_sequential = previous.is_some_and(|previous| storage.cache.contains(previous));
            let [long, short] = READ_AHEAD_CHUNKS;
            let wanted = if is_sequential { long } else { short };
            let count = wanted.min(storage.recent_readers.lock().read_ahead_chunks());
            storage.read_ahead(&links, at + 1, count).await
        };
        self.executor.spawn(task.map(drop).boxed());
    }

    async fn read_ahead(&self, links: &[&Link], mut from: usize, count: usize) -> Outcome<()> {
        // Request all manifests first, because small segments would otherwise be opened one round trip after the other.
        let mut planned = Vec::new();
        let mut remaining = count;
        for link in links {
            let chunks = (link.segment.size_bytes.div_ceil(self.config.chunk_bytes) as usize).min(from + remaining);
            drop(self.download_manifest(&link.segment, Need::Soon)?);
            remaining -= chunks.saturating_sub(from);
            planned.push((link, std::mem::take(&mut from)..chunks));

            if remaining == 0 {
                break;
            }
        }

        for (link, chunks) in planned {
            let segment = self.open(&link.segment, Need::Soon).await?;
            drop(segment.download_indexes(Need::Soon)?);
            for at in chunks.filter(|at| *at < segment.chunks.len()) {
                drop(segment.download_chunk(at, Need::Soon)?);
            }
        }

        Ok(())
    }
}

/// Returns the error for an offset that the job's lineage lacks. The engine may not have learned of its segment yet.
pub(super) fn not_listed(offset: Offset) -> StorageError {
    unavailable(format!("no remote segment with offset {offset} is known"))
}
