//! Decodes the records of a batch for compaction.

use ottla_protocol::records::{BatchView, MAX_DECOMPRESSED_BYTES, Record, RecordIter};
use ottla_storage_api::log::StorageError;

use crate::error::corrupt;
use crate::segment::{BatchInfo, Segment};

/// Maximum growth of a record when its timestamp delta is re-encoded relative to a delete horizon.
const MAX_GROWTH_BYTES: usize = 16;

/// Keeps a rebuilt batch below the format's 2 GiB limit.
const MAX_REBUILT_BYTES: usize = 2_000_000_000;

/// Calls `visit` for each record of a batch, validating the CRC and the record offsets.
pub(super) fn each_record(batch: &[u8], mut visit: impl FnMut(&Record<'_>)) -> Result<(), String> {
    let view = BatchView::parse(batch).map_err(|error| error.to_string())?;
    view.check_crc().map_err(|error| error.to_string())?;

    let header = *view.header();
    let body = body(batch)?;
    let count = usize::try_from(header.record_count).unwrap_or(0);
    if body.len().saturating_add(count.saturating_mul(MAX_GROWTH_BYTES)) > MAX_REBUILT_BYTES {
        return Err("its records are too large to rewrite".to_owned());
    }

    let mut next = header.base_offset;
    for record in RecordIter::new(&header, &body) {
        let record = record.map_err(|error| error.to_string())?;
        if record.offset < next || record.offset > header.last_offset() {
            return Err(format!(
                "record offset {} is out of order or outside the batch (next expected offset: {next})",
                record.offset
            ));
        }

        next = record.offset.next();
        visit(&record);
    }

    Ok(())
}

/// Returns the decompressed records. An empty batch has no compressed payload, regardless of its codec.
pub(super) fn body(batch: &[u8]) -> Result<std::borrow::Cow<'_, [u8]>, String> {
    let view = BatchView::parse(batch).map_err(|error| error.to_string())?;
    if view.body().is_empty() {
        return Ok(view.body().into());
    }
    view.decompressed(MAX_DECOMPRESSED_BYTES).map_err(|error| error.to_string())
}

/// Returns the error for an unreadable batch. Compaction must fail, because skipping the batch would lose its records.
pub(super) fn corrupt_batch(segment: &Segment, found: &BatchInfo, reason: &str) -> StorageError {
    segment.suspect(found.position);
    corrupt("compact", segment.path().display(), &format!("the batch at byte {} is corrupt: {reason}", found.position))
}
