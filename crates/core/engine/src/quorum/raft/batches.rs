//! Encodes and decodes the batches of the metadata log: metadata records and Raft control records.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use ottla_protocol::messages::{
    KRaftVersionRecord, LeaderChangeMessage, MetadataRecord, SnapshotFooterRecord, SnapshotHeaderRecord, VotersRecord,
};
use ottla_protocol::records::{BatchBuilder, BatchError, BatchView, ControlType, NewRecord, batches};
use ottla_protocol::wire::{DecodeError, EncodeError, Message, Reader, Writer};

/// Maximum batch size in bytes, as in Kafka's Raft layer. An atomic controller operation must fit in one batch.
pub const MAX_BATCH_BYTES: usize = 8 * 1024 * 1024;

/// A metadata record and the schema version to encode it with.
#[derive(Debug, Clone, PartialEq)]
pub struct VersionedRecord {
    /// The record.
    pub record: MetadataRecord,
    /// The schema version.
    pub version: i16,
}

impl VersionedRecord {
    /// Pairs a record with the schema version that every supported `metadata.version` can read. A record that lists
    /// cordoned log directories gets the next higher schema version instead.
    #[must_use]
    #[expect(clippy::wildcard_enum_match_arm, reason = "the other types have one version")]
    pub fn of(record: MetadataRecord) -> Self {
        let version = match &record {
            MetadataRecord::RegisterBrokerRecord(r) => 3 + i16::from(r.cordoned_log_dirs.is_some()),
            MetadataRecord::BrokerRegistrationChangeRecord(r) => 2 + i16::from(r.cordoned_log_dirs.is_some()),
            MetadataRecord::PartitionRecord(_) | MetadataRecord::PartitionChangeRecord(_) => 2,
            _ => 0,
        };
        Self { record, version }
    }
}

/// A control record of the metadata log (KIP-595, KIP-630, KIP-853).
#[derive(Debug, Clone, PartialEq)]
pub enum Control {
    /// The start of a leader's epoch.
    LeaderChange(LeaderChangeMessage),
    /// The finalized `kraft.version`.
    KRaftVersion(KRaftVersionRecord),
    /// The voter set.
    Voters(VotersRecord),
    /// The first record of a snapshot.
    SnapshotHeader(SnapshotHeaderRecord),
    /// The last record of a snapshot.
    SnapshotFooter(SnapshotFooterRecord),
}

/// The payload of one record in the metadata log.
#[derive(Debug, Clone, PartialEq)]
pub enum Content {
    /// A metadata record, written by the controller.
    Record(MetadataRecord),
    /// A control record, written by the Raft layer.
    Control(Control),
}

/// A decoded record.
#[derive(Debug, Clone, PartialEq)]
pub struct Entry {
    /// The record's offset.
    pub offset: Offset,
    /// The record's timestamp.
    pub timestamp: Timestamp,
    /// The record's payload.
    pub content: Content,
}

/// A decoded batch. All records of a batch commit atomically.
#[derive(Debug, Clone, PartialEq)]
pub struct Batch {
    /// The offset of the first record.
    pub base_offset: Offset,
    /// The offset after the last record.
    pub end_offset: Offset,
    /// The epoch of the leader that appended the batch.
    pub epoch: i32,
    /// The encoded size of the batch.
    pub size_bytes: u32,
    /// The records, except control records of unknown types.
    pub entries: Vec<Entry>,
}

/// Encodes metadata records as one batch at offset 0. The log sets the real base offset and epoch on append.
///
/// # Errors
///
/// Fails if a field cannot be encoded at the record's version.
pub fn encode_records(records: &[VersionedRecord], now: Timestamp) -> Result<BatchBuilder, EncodeError> {
    let mut batch = BatchBuilder::new();
    for VersionedRecord { record, version } in records {
        let value = record.to_value(*version)?;
        batch.push(&NewRecord { timestamp: now, key: None, value: Some(&value), headers: &[] });
    }
    Ok(batch)
}

/// Encodes control records as one batch.
///
/// # Errors
///
/// Fails if a field cannot be encoded at the record's version.
pub fn encode_controls(controls: &[Control], now: Timestamp) -> Result<BatchBuilder, EncodeError> {
    let mut batch = BatchBuilder::new().control();
    for control in controls {
        let (kind, value) = match control {
            Control::LeaderChange(message) => (ControlType::LeaderChange, value(message, message.version)?),
            Control::KRaftVersion(message) => (ControlType::KraftVersion, value(message, message.version)?),
            Control::Voters(message) => (ControlType::KraftVoters, value(message, message.version)?),
            Control::SnapshotHeader(message) => (ControlType::SnapshotHeader, value(message, message.version)?),
            Control::SnapshotFooter(message) => (ControlType::SnapshotFooter, value(message, message.version)?),
        };
        batch.push(&NewRecord { timestamp: now, key: Some(&kind.to_key()), value: Some(&value), headers: &[] });
    }

    Ok(batch)
}

fn value<M: Message>(message: &M, version: i16) -> Result<Bytes, EncodeError> {
    let mut w = Writer::new();
    message.encode(&mut w, version)?;
    Ok(w.into_bytes())
}

/// Drops a trailing partial batch, unless it is the only batch. Kafka leaders limit a fetch response by size, so it may
/// end in the middle of a batch.
#[must_use]
pub fn complete_batches(bytes: &Bytes) -> Bytes {
    let mut length = 0;
    for batch in batches(bytes) {
        match batch {
            Ok(batch) => length += batch.bytes().len(),
            Err(BatchError::Incomplete { .. }) if length > 0 => return bytes.slice(..length),
            Err(_) => break,
        }
    }

    bytes.clone()
}

/// Returns the leading batches that end at or below `limit`.
pub(super) fn batches_below(bytes: &Bytes, limit: Offset) -> Bytes {
    let below = batches(bytes).map_while(Result::ok).take_while(|batch| batch.header().next_offset() <= limit);
    bytes.slice(..below.map(|batch| batch.bytes().len()).sum::<usize>())
}

/// Decodes a sequence of complete batches.
///
/// # Errors
///
/// Returns a description with the offset if the bytes are corrupt or use a format newer than this version of Ottla
/// supports.
pub fn decode(bytes: &[u8]) -> Result<Vec<Batch>, String> {
    let mut decoded = Vec::new();
    for batch in batches(bytes) {
        let batch = batch.map_err(|error| error.to_string())?;
        let header = batch.header();
        let at = header.base_offset;
        decoded.push(Batch {
            base_offset: at,
            end_offset: header.next_offset(),
            epoch: header.leader_epoch.map_or(0, LeaderEpoch::get),
            size_bytes: header.size_bytes,
            entries: decode_batch(&batch).map_err(|detail| format!("batch at offset {at}: {detail}"))?,
        });
    }

    Ok(decoded)
}

fn decode_batch(batch: &BatchView<'_>) -> Result<Vec<Entry>, String> {
    let mut entries = Vec::new();
    batch.check_crc().map_err(|error| error.to_string())?;

    let header = batch.header();
    let body = batch.decompressed(8 * MAX_BATCH_BYTES as u64).map_err(|error| error.to_string())?;
    for record in ottla_protocol::records::RecordIter::new(header, &body) {
        let record = record.map_err(|error| error.to_string())?;
        let value = record.value.ok_or_else(|| format!("the record at {} has no value", record.offset))?;
        let content = if header.attributes.is_control() {
            decode_control(record.key.unwrap_or_default(), value).map(|control| control.map(Content::Control))
        } else {
            MetadataRecord::from_value(Bytes::copy_from_slice(value))
                .map(|(record, _)| Some(Content::Record(record)))
                .map_err(|error| error.to_string())
        };

        let content = content.map_err(|detail| format!("the record at {}: {detail}", record.offset))?;
        if let Some(content) = content {
            entries.push(Entry { offset: record.offset, timestamp: record.timestamp, content });
        }
    }

    Ok(entries)
}

/// Decodes a control record. Returns `None` for types that readers must skip.
fn decode_control(key: &[u8], value: &[u8]) -> Result<Option<Control>, String> {
    let kind = ControlType::from_key(key).ok_or_else(|| "invalid control record key".to_string())?;
    let control = match kind {
        ControlType::LeaderChange => read(value).map(Control::LeaderChange),
        ControlType::SnapshotHeader => read(value).map(Control::SnapshotHeader),
        ControlType::SnapshotFooter => read(value).map(Control::SnapshotFooter),
        ControlType::KraftVersion => read(value).map(Control::KRaftVersion),
        ControlType::KraftVoters => read(value).map(Control::Voters),
        ControlType::Abort | ControlType::Commit | ControlType::Unknown(_) => return Ok(None),
    };
    control.map(Some).map_err(|error| error.to_string())
}

/// Decodes a control record's value, whose first field is its version.
fn read<M: Message>(value: &[u8]) -> Result<M, DecodeError> {
    let version = value.first_chunk::<2>().map_or(0, |bytes| i16::from_be_bytes(*bytes));
    // Decode an unknown, newer version as the latest known version. This assumes that a newer version only appends
    // fields.
    M::decode(&mut Reader::new(Bytes::copy_from_slice(value)), version.clamp(0, *M::VERSIONS.end()))
}
