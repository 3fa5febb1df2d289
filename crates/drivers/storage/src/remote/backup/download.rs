//! Downloads and verifies the batches in a backup, without a node.

use std::ops::Range;

use bytes::{Bytes, BytesMut};
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt as _, TryStreamExt as _};
use ottla_protocol::ids::Offset;
use ottla_protocol::records::{BatchView, HEADER_BYTES, batches, parse_header};
use ottla_storage_api::log::StorageErrorKind;

use super::Backup;
use super::manifest::Part;
use super::plan::{Loss, PartitionPlan};
use crate::cut::cut_batch;
use crate::remote::bucket::{Outcome, damaged};
use crate::remote::manifest::{LOG, MANIFEST, stem};
use crate::remote::segment::download_range;

/// The size of the downloads from a segment that has no chunks of its own.
const CHUNK_BYTES: u32 = 4 << 20;
const LOST: &str = "it is missing or has a wrong checksum";

impl Backup {
    /// Returns all batches of a plan, from both tiers and in offset order. Each item has one or more whole batches. The
    /// first batch may start below the plan's offsets.
    pub fn batches<'a>(&'a self, plan: &'a PartitionPlan) -> BoxStream<'a, Outcome<Bytes>> {
        let mut sources = Vec::new();
        for link in plan.lineage.from(plan.offsets.start) {
            if link.offsets.start >= plan.local_start {
                break;
            }

            let offsets = link.offsets.start..link.offsets.end.min(plan.local_start);
            let batches = self.segment_batches(stem(&link.segment));
            sources.push(batches.map_ok(move |bytes| within(&bytes, &offsets)).boxed());
        }

        for part in &plan.parts {
            let download = async move {
                let bytes = self.download_part(part).await?.ok_or_else(|| damaged(&self.key(&part.pack), LOST))?;
                Ok(within(&bytes, &(plan.local_start..plan.offsets.end)))
            };
            sources.push(stream::once(download).boxed());
        }

        stream::iter(sources).flatten().try_filter(|bytes| std::future::ready(!bytes.is_empty())).boxed()
    }

    /// Downloads a plan, and makes its [batches](Self::batches) end before the first damaged object.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn exclude_damage(&self, plan: &mut PartitionPlan) -> Outcome<()> {
        let mut end = plan.offsets.start;
        let advance = |bytes: Bytes| {
            end = batches(&bytes).flatten().last().map_or(end, |last| last.header().next_offset());
            std::future::ready(Ok(()))
        };

        let result = self.batches(plan).try_for_each(advance).await;
        let reason = match result {
            Err(error) if error.kind == StorageErrorKind::RemoteCorrupt => error.detail,
            other => return other,
        };

        if let Some(link) = plan.lineage.from(end).first() {
            end = end.min(link.offsets.start);
        }

        plan.losses.push(Loss { offsets: end..plan.offsets.end, reason });
        plan.offsets.end = end;
        plan.local_start = plan.local_start.min(end);
        plan.parts.retain(|part| part.offsets().end <= end);
        Ok(())
    }

    /// Returns `None` if the part is missing or damaged.
    pub(super) async fn download_part(&self, part: &Part) -> Outcome<Option<Bytes>> {
        self.bucket.get_intact(&self.key(&part.pack), Some(part.range()), &|bytes| part.matches(bytes)).await
    }

    /// Returns the whole batches that end in each chunk of a remote segment.
    pub(super) fn segment_batches(&self, stem: String) -> BoxStream<'_, Outcome<Bytes>> {
        let open = async move {
            let manifest_key = self.segment_key(&stem, MANIFEST);
            let manifest = self.read_segment_manifest(&stem).await?.ok_or_else(|| damaged(&manifest_key, LOST))?;
            let chunks = manifest.chunks(CHUNK_BYTES).map_err(|reason| damaged(&manifest_key, reason))?;

            let is_compressed = manifest.compression;
            let state = (self.segment_key(&stem, LOG), chunks.into_iter(), BytesMut::new());
            Ok(stream::try_unfold(state, move |(key, mut chunks, mut buffer)| async move {
                let Some(chunk) = chunks.next() else {
                    return if buffer.is_empty() { Ok(None) } else { Err(damaged(&key, "it ends inside a batch")) };
                };

                let size_bytes = is_compressed.then_some(chunk.content.end - chunk.content.start);
                let bytes = download_range(&*self.bucket, &key, chunk.stored, chunk.checksum, size_bytes).await?;
                buffer.extend_from_slice(&bytes);

                let whole_bytes = measure_batches(&buffer).ok_or_else(|| damaged(&key, "a batch is corrupt"))?;
                Ok(Some((buffer.split_to(whole_bytes).freeze(), (key, chunks, buffer))))
            }))
        };
        stream::once(open).try_flatten().boxed()
    }
}

/// Returns the size of the whole batches at the start of `bytes`, or `None` if one is corrupt.
fn measure_batches(bytes: &[u8]) -> Option<usize> {
    let mut rest = bytes;
    while rest.len() >= HEADER_BYTES {
        let Some((batch, later)) = rest.split_at_checked(parse_header(rest).ok()?.size_bytes as usize) else { break };
        BatchView::parse(batch).ok()?.check_crc().ok()?;
        rest = later;
    }
    Some(bytes.len() - rest.len())
}

/// Returns the batches that end within `offsets`.
pub(super) fn within(bytes: &Bytes, offsets: &Range<Offset>) -> Bytes {
    let size_below = |offset: Offset| -> usize {
        let below = batches(bytes).flatten().take_while(|batch| batch.header().next_offset() <= offset);
        below.map(|batch| batch.bytes().len()).sum()
    };
    bytes.slice(size_below(offsets.start.min(offsets.end))..size_below(offsets.end))
}

/// Returns the batches without the first one's records below `start`, or `None` if that batch is malformed.
pub(super) fn without_records_below(bytes: &Bytes, start: Offset) -> Option<Bytes> {
    let Some(first) = batches(bytes).next() else { return Some(bytes.clone()) };
    let first = first.ok()?;
    let Some(cut) = cut_batch(&first, start).ok()? else { return Some(bytes.clone()) };

    let later = bytes.slice(first.bytes().len()..);
    Some([cut, later].concat().into())
}
