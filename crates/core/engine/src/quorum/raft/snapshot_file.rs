//! The metadata snapshot format: a header, Raft control records, metadata records and a footer (KIP-630, KIP-853).

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};
use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use ottla_protocol::messages::{SnapshotFooterRecord, SnapshotHeaderRecord};
use ottla_protocol::records::BatchBuilder;
use ottla_protocol::wire::EncodeError;

use super::batches::{Content, Control, Entry, VersionedRecord, decode, encode_controls, encode_records};
use crate::primitives::snapshot_id::SnapshotId;

/// Maximum number of metadata records per batch.
const RECORDS_PER_BATCH: usize = 1024;

/// Encodes a snapshot.
///
/// # Errors
///
/// Fails if a field cannot be encoded at its record's version.
pub fn write(
    id: SnapshotId,
    quorum: Vec<Control>,
    records: &[VersionedRecord],
    last_timestamp: Timestamp,
    now: Timestamp,
) -> Result<Bytes, EncodeError> {
    let mut out = BytesMut::new();
    let mut offset = Offset::ZERO;
    let mut push = |batch: BatchBuilder| {
        let count = batch.record_count();
        out.extend_from_slice(&batch.base_offset(offset).leader_epoch(LeaderEpoch::new(id.epoch)).build());
        offset = Offset::new(offset.get() + i64::from(count));
    };

    let header = SnapshotHeaderRecord { last_contained_log_timestamp: last_timestamp.get(), ..Default::default() };
    let mut first = Vec::from([Control::SnapshotHeader(header)]);
    first.extend(quorum);
    push(encode_controls(&first, now)?);

    for chunk in records.chunks(RECORDS_PER_BATCH) {
        push(encode_records(chunk, now)?);
    }

    push(encode_controls(&[Control::SnapshotFooter(SnapshotFooterRecord::default())], now)?);
    Ok(out.freeze())
}

/// Decodes a snapshot and returns its entries without the header and footer.
///
/// # Errors
///
/// Returns a description if the snapshot is corrupt or incomplete.
pub fn read(bytes: &[u8]) -> Result<Vec<Entry>, String> {
    let mut entries: Vec<Entry> = decode(bytes)?.into_iter().flat_map(|batch| batch.entries).collect();
    let is_header = |entry: &Entry| matches!(entry.content, Content::Control(Control::SnapshotHeader(_)));
    let is_footer = |entry: &Entry| matches!(entry.content, Content::Control(Control::SnapshotFooter(_)));

    if !entries.first().is_some_and(is_header) {
        return Err("the header record is missing".to_string());
    }
    if !entries.last().is_some_and(is_footer) {
        return Err("the footer record is missing, so the snapshot is incomplete".to_string());
    }

    entries.retain(|entry| !is_header(entry) && !is_footer(entry));
    Ok(entries)
}
