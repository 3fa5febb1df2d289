//! `<offset>.snapshot`: the producer state after all records below the offset.
//!
//! Kafka's format stores only each producer's last batch, but a producer may retry five. After a restart, Kafka rejects
//! the other four as out of order, and the producer then writes them a second time (KAFKA-9199). So Ottla appends a
//! trailer with the number of sequences before each last batch. Kafka includes it in the checksum, and ignores it.
//!
//! A completed transaction holds back the last stable offset until the high watermark passes its marker. The snapshot
//! does not store completed transactions, so recovery reads the log to find them.

use std::io::{self, IoSlice};
use std::path::Path;

use ottla_protocol::ids::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::records::crc32c;
use ottla_storage_api::log::{AppendedBatch, DerivedState, ProducerState, ProducerTable};

use super::names::{FileKind, parse_segment_file};
use crate::disk::{Entry, read_file};
use crate::{Disk, FileMode};

const VERSION: i16 = 1;
const HEADER_BYTES: usize = 10;
const ENTRY_BYTES: usize = 46;
const TRAILER_ENTRY_BYTES: usize = 4;
const CRC_AT: usize = 2;
/// The checksum covers everything from this position, starting with the entry count.
const CRC_FROM: usize = 6;
/// Size limit for reading a snapshot. It is large enough for ten million producers.
pub(crate) const MAX_BYTES: u64 = 500 << 20;

/// A producer snapshot that is ready to be written.
#[derive(Debug)]
pub(crate) struct Snapshot {
    /// The encoded file. The checksum and the count are filled in last.
    bytes: Vec<u8>,
    trailer: Vec<u8>,
    count: u32,
}

impl Snapshot {
    /// Takes a snapshot of a log's producers. The caller must prevent concurrent appends.
    pub(crate) fn from_state(state: &DerivedState) -> Self {
        let mut snapshot = Self::new();
        state.for_each_producer(|id, state| snapshot.push(id, state));
        snapshot
    }

    /// Takes a snapshot of a producer table that is not yet attached to a log.
    pub(crate) fn from_table(table: &ProducerTable) -> Self {
        let mut snapshot = Self::new();
        table.iter().for_each(|(id, state)| snapshot.push(id, state));
        snapshot
    }

    fn new() -> Self {
        let mut bytes = vec![0; HEADER_BYTES];
        put(&mut bytes, 0, VERSION.to_be_bytes());
        Self { bytes, trailer: Vec::new(), count: 0 }
    }

    fn push(&mut self, id: ProducerId, state: &ProducerState) {
        let last = state.batches.last();
        let delta = last.map_or(0, |batch| i32::try_from(batch.offset_delta).unwrap_or(i32::MAX));
        self.count = self.count.saturating_add(1);

        let out = &mut self.bytes;
        out.extend(id.get().to_be_bytes());
        out.extend(state.epoch.get().to_be_bytes());
        out.extend(last.map_or(-1, |batch| batch.last_sequence.get()).to_be_bytes());

        out.extend(last.map_or(-1, |batch| batch.last_offset.get()).to_be_bytes());
        out.extend(delta.to_be_bytes());
        out.extend(state.last_timestamp.get().to_be_bytes());
        out.extend(state.coordinator_epoch.unwrap_or(-1).to_be_bytes());
        out.extend(state.current_txn_first_offset.map_or(-1, Offset::get).to_be_bytes());
        self.trailer.extend(state.sequences_before_last_batch().to_be_bytes());
    }

    /// Writes the file, and syncs it if `durable` is set. Removes the file on error.
    pub(crate) fn write(self, disk: &dyn Disk, path: &Path, durable: bool) -> io::Result<()> {
        let bytes = self.encode();
        let write = || {
            let file = disk.open(path, FileMode::CreateEmpty)?;
            file.write_at(0, &[IoSlice::new(&bytes)])?;
            if durable { file.sync_data() } else { Ok(()) }
        };
        write().inspect_err(|_| {
            let _ = disk.remove_file(path);
        })
    }

    /// Returns the content of the file.
    pub(crate) fn encode(mut self) -> Vec<u8> {
        self.bytes.append(&mut self.trailer);
        put(&mut self.bytes, CRC_FROM, self.count.to_be_bytes());
        let crc = crc32c(self.bytes.get(CRC_FROM..).unwrap_or_default());
        put(&mut self.bytes, CRC_AT, crc.to_be_bytes());
        self.bytes
    }
}

/// Writes a header field at position `at`.
fn put<const N: usize>(bytes: &mut [u8], at: usize, field: [u8; N]) {
    if let Some(dest) = bytes.get_mut(at..at + N) {
        dest.copy_from_slice(&field);
    }
}

/// Returns the offsets of the snapshots in a partition directory, sorted.
pub(crate) fn list(disk: &dyn Disk, dir: &Path) -> io::Result<Vec<Offset>> {
    let snapshot_offset = |entry: &Entry| match parse_segment_file(&entry.name) {
        Some((offset, FileKind::ProducerSnapshot, "")) => Some(offset),
        _ => None,
    };
    // No sort is needed: the listing is sorted by name, and the names are zero-padded offsets.
    Ok(disk.list(dir)?.iter().filter_map(snapshot_offset).collect())
}

/// Reads a snapshot. Returns `None` if it is missing or corrupt, which is expected for an unsynced snapshot after a
/// power loss.
pub(crate) fn read(disk: &dyn Disk, path: &Path) -> io::Result<Option<ProducerTable>> {
    match read_file(disk, path, MAX_BYTES) {
        Ok(bytes) => Ok(bytes.as_deref().and_then(decode)),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => Ok(None),
        Err(error) => Err(error),
    }
}

/// Decodes the content of a snapshot. Returns `None` if it is corrupt.
pub(crate) fn decode(bytes: &[u8]) -> Option<ProducerTable> {
    let mut fields = Fields(bytes);
    if i16::from_be_bytes(fields.take()?) != VERSION {
        return None;
    }
    if u32::from_be_bytes(fields.take()?) != crc32c(bytes.get(CRC_FROM..)?) {
        return None;
    }

    let count = usize::try_from(u32::from_be_bytes(fields.take()?)).ok()?;
    let (_, trailer) = fields.0.split_at_checked(count.checked_mul(ENTRY_BYTES)?)?;
    if !trailer.is_empty() && trailer.len() != count * TRAILER_ENTRY_BYTES {
        return None;
    }

    let mut trailer = Fields(trailer);
    let mut table = ProducerTable::default();
    for _ in 0..count {
        let id = ProducerId::new(i64::from_be_bytes(fields.take()?));
        let epoch = ProducerEpoch::new(i16::from_be_bytes(fields.take()?));

        let last_sequence = Sequence::from_wire(i32::from_be_bytes(fields.take()?));
        let last_offset = Offset::from_wire(i64::from_be_bytes(fields.take()?));
        let offset_delta = u32::try_from(i32::from_be_bytes(fields.take()?)).ok()?;
        let timestamp = Timestamp::new(i64::from_be_bytes(fields.take()?));
        let coordinator_epoch = i32::from_be_bytes(fields.take()?);
        let coordinator_epoch = (coordinator_epoch >= 0).then_some(coordinator_epoch);

        let current_txn_first_offset = Offset::from_wire(i64::from_be_bytes(fields.take()?));
        let batch = last_sequence.zip(last_offset);
        let batch = batch.map(|(last_sequence, last_offset)| AppendedBatch {
            last_sequence,
            last_offset,
            offset_delta,
            timestamp,
        });

        let batches = batch.into_iter().collect();
        table.insert(
            id,
            ProducerState {
                epoch,
                coordinator_epoch,
                last_timestamp: timestamp,
                current_txn_first_offset,
                batches,
                earlier_sequences: trailer.take().map_or(0, u32::from_be_bytes),
            },
        );
    }

    Some(table)
}

struct Fields<'a>(&'a [u8]);

impl Fields<'_> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (field, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*field)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshot_round_trips_and_corruption_is_detected() {
        let mut table = ProducerTable::default();
        for id in 0..3 {
            let batch = AppendedBatch {
                last_sequence: Sequence::new(9),
                last_offset: Offset::new(100 + id),
                offset_delta: 4,
                timestamp: Timestamp::new(5000),
            };
            let state = ProducerState {
                epoch: ProducerEpoch::new(2),
                coordinator_epoch: (id == 1).then_some(3),
                last_timestamp: Timestamp::new(5000),
                current_txn_first_offset: (id == 2).then(|| Offset::new(98)),
                batches: if id == 0 { Vec::new() } else { vec![batch] },
                earlier_sequences: if id == 0 { 0 } else { 5 },
            };
            table.insert(ProducerId::new(id), state);
        }
        let bytes = Snapshot::from_table(&table).encode();
        assert_eq!(bytes.len(), HEADER_BYTES + 3 * (ENTRY_BYTES + TRAILER_ENTRY_BYTES));
        assert_eq!(decode(&bytes), Some(table));
        for at in 0..bytes.len() {
            let mut corrupted = bytes.clone();
            corrupted[at] ^= 1;
            assert_eq!(decode(&corrupted), None, "byte {at}");
            assert_eq!(decode(&bytes[..at]), None, "truncated at {at}");
        }
    }
}
