//! Downloads only the batches that a read returns, for when the cache cannot keep a chunk for each reader.
//!
//! A download runs from one entry of the offset index to another. The checksums of the chunks do not apply to it. The
//! batches' own checksums omit their offset and leader epoch, so those are compared with the index and the metadata.

use bytes::Bytes;
use ottla_protocol::ids::Offset;
use ottla_protocol::records::{BatchHeader, Records, batches};
use ottla_storage_api::log::{LogRead, ReadSlice};

use super::bucket::Outcome;
use super::segment::{IndexEntry, OpenSegment};

/// Verified batches, at least one.
struct Run {
    bytes: Bytes,
    headers: Vec<BatchHeader>,
}

/// Returns at least one batch, without the aborted transactions, and the position at which the download ends.
///
/// Returns `None` if the read has to use chunks: the segment is compressed, the index is too sparse, or the
/// batches cannot be verified, because they are damaged or compaction has left gaps between them.
pub(super) async fn read(segment: &mut OpenSegment<'_>, read: &LogRead) -> Outcome<Option<(ReadSlice, u64)>> {
    if segment.is_compressed() {
        return Ok(None);
    }

    let entries = segment.offset_index().await?;
    let next = entries.partition_point(|entry| entry.offset < read.from);

    // A sequential reader continues where its previous download has ended, which is at an entry.
    if let Some(ahead @ [first, second, ..]) = entries.get(next..) {
        let fitting = ahead.partition_point(|it| it.position <= first.position + u64::from(read.max_bytes));
        let needed = ahead.partition_point(|it| it.offset < read.upper);
        let end = ahead.get(fitting.saturating_sub(1).min(needed).max(1)).unwrap_or(second);
        let Some(run) = download(segment, first, end, read).await? else { return Ok(None) };
        if run.headers.first().is_some_and(|header| header.base_offset <= read.from) {
            return Ok(run.select(read).map(|slice| (slice, end.position)));
        }
    }

    // Any other reader first gets the batches before that entry, and then finds the download above in the cache.
    let Some([first, end, ..]) = entries.get(next.saturating_sub(1)..) else { return Ok(None) };
    let Some(run) = download(segment, first, end, read).await? else { return Ok(None) };
    Ok(run.select(read).map(|slice| (slice, end.position)))
}

async fn download(
    segment: &mut OpenSegment<'_>,
    first: &IndexEntry,
    end: &IndexEntry,
    read: &LogRead,
) -> Outcome<Option<Run>> {
    let range = first.position..end.position;
    let max_bytes = segment.chunks.first().map_or(0, |chunk| chunk.content.end).max(read.max_bytes.into());
    let is_valid = !range.is_empty() && range.end <= segment.segment.size_bytes.into();
    if !is_valid || range.end - range.start > max_bytes {
        return Ok(None);
    }

    let bytes = segment.exact_bytes(range).await?;
    Ok(verify(segment, first, &bytes).map(|headers| Run { bytes, headers }))
}

/// Returns the headers of the batches in `bytes`, which start at `first`, if every byte of them is known to be intact.
fn verify(segment: &OpenSegment<'_>, first: &IndexEntry, bytes: &[u8]) -> Option<Vec<BatchHeader>> {
    let mut headers: Vec<BatchHeader> = Vec::new();
    for batch in batches(bytes) {
        let batch = batch.ok()?;
        batch.check_crc().ok()?;

        let header = *batch.header();
        let is_in_place = match headers.last() {
            Some(previous) => header.base_offset == previous.next_offset(),
            None if first.position == 0 => header.base_offset == segment.segment.offsets.start,
            None => header.last_offset() == first.offset,
        };
        if !is_in_place || header.leader_epoch != segment.segment.epochs.epoch_at(header.base_offset) {
            return None;
        }

        headers.push(header);
    }

    (headers.last()?.next_offset() <= segment.segment.offsets.end).then_some(headers)
}

impl Run {
    /// Returns the batches that `read` asks for, if there are any.
    fn select(&self, read: &LogRead) -> Option<ReadSlice> {
        let (skipped, rest) = self.headers.split_at(self.headers.partition_point(|it| it.next_offset() <= read.from));
        let start: usize = skipped.iter().map(|header| header.size_bytes as usize).sum();

        let mut size_bytes = 0;
        let mut next_offset: Option<Offset> = None;
        for header in rest.iter().take_while(|header| header.base_offset < read.upper) {
            if size_bytes > 0 && size_bytes + header.size_bytes > read.max_bytes {
                break;
            }
            size_bytes += header.size_bytes;
            next_offset = Some(header.next_offset());
        }

        Some(ReadSlice::new(
            Records::Memory(self.bytes.slice(start..start + size_bytes as usize)),
            next_offset?,
            rest.first()?.first_timestamp(),
        ))
    }
}
