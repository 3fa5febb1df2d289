//! Decodes the records of appended batches.

use bytes::Bytes;
use ottla_protocol::ids::Offset;
use ottla_protocol::records::{Record, RecordIter, batches};
use ottla_storage_api::log::PendingBatch;

const INTACT: &str = "the explorer's disks never corrupt batches";

/// Calls `map` with each record in a pending batch and its offset, and collects the results.
pub(super) fn records_of<T>(batch: &PendingBatch, map: impl Fn(i64, Record<'_>) -> T) -> Vec<T> {
    read(&batch.bytes, Some(batch.base_offset), map)
}

/// Like `records_of`, but for batches that were read from a log.
pub(crate) fn read_batches<T>(bytes: &Bytes, map: impl Fn(i64, Record<'_>) -> T) -> Vec<T> {
    read(bytes, None, map)
}

/// Maps each record in `bytes`. For a pending batch, `base` supplies the base offset, which is not yet written into the
/// batch's bytes.
fn read<T>(bytes: &Bytes, base: Option<Offset>, map: impl Fn(i64, Record<'_>) -> T) -> Vec<T> {
    let mut mapped = Vec::new();
    for view in batches(bytes).map(|view| view.expect(INTACT)) {
        let shift = base.map_or(0, |base| base.get() - view.header().base_offset.get());
        let body = view.decompressed(u32::MAX.into()).expect(INTACT);
        let records = RecordIter::new(view.header(), &body).map(|record| record.expect(INTACT));
        mapped.extend(records.map(|record| map(record.offset.get() + shift, record)));
    }
    mapped
}
