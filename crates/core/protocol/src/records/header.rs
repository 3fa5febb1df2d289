//! The fixed 61 bytes in front of every record batch.
//!
//! ```text
//!  0  base offset  i64      17 crc          u32     43 producer id     i64
//!  8  length       i32      21 attributes   i16     51 producer epoch  i16
//! 12  leader epoch i32      23 last delta   i32     53 base sequence   i32
//! 16  magic        i8       27 base time    i64     57 record count    i32
//!                           35 max time     i64
//! ```
//!
//! The checksum covers everything from the attributes on, so the leader may write the base offset and the leader epoch
//! in place (KIP-98, KIP-101).

use thiserror::Error;

use super::{BatchSummary, Compression, ProducerBatch, TimestampType, crc32c};
use crate::ids::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

/// The size of a batch header.
pub const HEADER_BYTES: usize = 61;
/// The size of the base offset and length fields, which the length field does not count.
pub const LENGTH_PREFIX_BYTES: usize = 12;
/// The only supported record batch format.
pub const MAGIC: i8 = 2;

const LEADER_EPOCH_AT: usize = 12;
/// The position of the checksum.
pub(super) const CRC_AT: usize = 17;
/// The first byte that the checksum covers.
pub(super) const CHECKSUMMED_FROM: usize = 21;
const MAX_TIMESTAMP_AT: usize = 35;

/// An error parsing or verifying a record batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum BatchError {
    /// The input is shorter than a header, or than the length that the header declares.
    #[error("incomplete batch: got {have} bytes, need {need}")]
    Incomplete {
        /// The number of bytes available.
        have: usize,
        /// The number of bytes required.
        need: usize,
    },
    /// The length field is smaller than that of an empty batch.
    #[error("batch length {0} is below the minimum of 49 bytes")]
    Length(i32),
    /// The magic byte is not 2.
    #[error("the batch has magic {0}; only 2 is supported")]
    Magic(i8),
    /// The checksum does not match.
    #[error("batch checksum mismatch: computed {computed:#010x}, stored {stored:#010x}")]
    Checksum {
        /// The checksum in the header.
        stored: u32,
        /// The checksum computed from the bytes.
        computed: u32,
    },
    /// Attribute bits 0-2 hold an unknown codec.
    #[error("unknown compression codec {0}")]
    Codec(u8),
    /// The last offset delta or the record count is negative, or there are more records than offsets.
    #[error("invalid batch header: record count {record_count} with last offset delta {last_offset_delta}")]
    Count {
        /// The header's last offset delta.
        last_offset_delta: i32,
        /// The header's record count.
        record_count: i32,
    },
}

/// The attribute bits of a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Attributes(i16);

impl Attributes {
    const CODEC: i16 = 0b111;
    const LOG_APPEND_TIME: i16 = 1 << 3;
    const TRANSACTIONAL: i16 = 1 << 4;
    const CONTROL: i16 = 1 << 5;
    const DELETE_HORIZON: i16 = 1 << 6;

    /// Wraps the raw attribute bits.
    #[must_use]
    pub const fn from_bits(bits: i16) -> Self {
        Self(bits)
    }

    /// Returns the raw attribute bits.
    #[must_use]
    pub const fn bits(self) -> i16 {
        self.0
    }

    /// The codec of the records (bits 0-2).
    ///
    /// # Errors
    /// [`BatchError::Codec`] for 5, 6 and 7.
    pub const fn compression(self) -> Result<Compression, BatchError> {
        match self.0 & Self::CODEC {
            0 => Ok(Compression::None),
            1 => Ok(Compression::Gzip),
            2 => Ok(Compression::Snappy),
            3 => Ok(Compression::Lz4),
            4 => Ok(Compression::Zstd),
            5 => Err(BatchError::Codec(5)),
            6 => Err(BatchError::Codec(6)),
            _ => Err(BatchError::Codec(7)),
        }
    }

    /// The timestamp type (bit 3, KIP-32).
    #[must_use]
    pub const fn timestamp_type(self) -> TimestampType {
        if self.0 & Self::LOG_APPEND_TIME == 0 { TimestampType::CreateTime } else { TimestampType::LogAppendTime }
    }

    /// Whether the batch is part of a transaction (bit 4, KIP-98).
    #[must_use]
    pub const fn is_transactional(self) -> bool {
        self.0 & Self::TRANSACTIONAL != 0
    }

    /// Whether the batch holds control records (bit 5, KIP-98).
    #[must_use]
    pub const fn is_control(self) -> bool {
        self.0 & Self::CONTROL != 0
    }

    /// Whether the base timestamp is the delete horizon of a compacted batch (bit 6, KIP-534).
    #[must_use]
    pub const fn has_delete_horizon(self) -> bool {
        self.0 & Self::DELETE_HORIZON != 0
    }

    /// Returns a copy with the given codec.
    #[must_use]
    pub const fn with_compression(self, codec: Compression) -> Self {
        let bits = match codec {
            Compression::None => 0,
            Compression::Gzip => 1,
            Compression::Snappy => 2,
            Compression::Lz4 => 3,
            Compression::Zstd => 4,
        };
        Self((self.0 & !Self::CODEC) | bits)
    }

    /// Returns a copy with the given timestamp type.
    #[must_use]
    pub const fn with_timestamp_type(self, kind: TimestampType) -> Self {
        self.with_bit(Self::LOG_APPEND_TIME, matches!(kind, TimestampType::LogAppendTime))
    }

    /// Returns a copy with the transactional bit set or cleared.
    #[must_use]
    pub const fn with_transactional(self, enabled: bool) -> Self {
        self.with_bit(Self::TRANSACTIONAL, enabled)
    }

    /// Returns a copy with the control bit set or cleared.
    #[must_use]
    pub const fn with_control(self, enabled: bool) -> Self {
        self.with_bit(Self::CONTROL, enabled)
    }

    /// Returns a copy with the delete horizon bit set or cleared.
    #[must_use]
    pub const fn with_delete_horizon(self, enabled: bool) -> Self {
        self.with_bit(Self::DELETE_HORIZON, enabled)
    }

    const fn with_bit(self, bit: i16, enabled: bool) -> Self {
        Self(if enabled { self.0 | bit } else { self.0 & !bit })
    }
}

/// The raw fields of a batch header. [`BatchHeader::to_summary`] checks that they are consistent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchHeader {
    /// The offset of the first record.
    pub base_offset: Offset,
    /// The size of the whole batch, including the 12-byte prefix. At least [`HEADER_BYTES`].
    pub size_bytes: u32,
    /// The partition leader epoch, or `None` if it is unset. The leader overwrites whatever value the producer sent.
    pub leader_epoch: Option<LeaderEpoch>,
    /// CRC-32C of everything from the attributes on.
    pub crc: u32,
    /// Codec, timestamp type and flags.
    pub attributes: Attributes,
    /// The last record's offset minus the base offset.
    pub last_offset_delta: i32,
    /// The base for the records' timestamp deltas. Holds the delete horizon if that attribute is set.
    pub base_timestamp: Timestamp,
    /// The largest timestamp in the batch.
    pub max_timestamp: Timestamp,
    /// The producer id, if the producer is idempotent.
    pub producer_id: Option<ProducerId>,
    /// The producer's epoch; -1 for none.
    pub producer_epoch: ProducerEpoch,
    /// The sequence of the first record, if it has one.
    pub base_sequence: Option<Sequence>,
    /// The number of records.
    pub record_count: i32,
}

/// Parses a batch header from the first 61 bytes. The rest of the batch is not required.
///
/// # Errors
/// [`BatchError::Magic`], [`BatchError::Length`] or [`BatchError::Incomplete`], in that order of precedence. All batch
/// formats store the magic and length at the same positions, so a batch in an old format fails with the magic error
/// even if it is shorter than 61 bytes.
pub fn parse_header(bytes: &[u8]) -> Result<BatchHeader, BatchError> {
    let mut fields = Fields(bytes);
    let incomplete = BatchError::Incomplete { have: bytes.len(), need: HEADER_BYTES };
    let length = fields.prefix().ok_or(incomplete)??;
    // A non-negative i32 plus 12 fits in a u32.
    let size_bytes = length + 12;
    Fields(bytes).header(size_bytes).ok_or(incomplete)
}

struct Fields<'a>(&'a [u8]);

impl Fields<'_> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (field, rest) = self.0.split_first_chunk::<N>()?;
        self.0 = rest;
        Some(*field)
    }

    fn i64(&mut self) -> Option<i64> {
        self.take().map(i64::from_be_bytes)
    }

    fn i32(&mut self) -> Option<i32> {
        self.take().map(i32::from_be_bytes)
    }

    fn i16(&mut self) -> Option<i16> {
        self.take().map(i16::from_be_bytes)
    }

    /// Validates the magic and the length field, and returns the length. Returns `None` if the input ends before the
    /// magic.
    fn prefix(&mut self) -> Option<Result<u32, BatchError>> {
        let _base_offset = self.i64()?;
        let length = self.i32()?;
        let _leader_epoch = self.i32()?;
        let magic = self.take().map(i8::from_be_bytes)?;
        if magic != MAGIC {
            return Some(Err(BatchError::Magic(magic)));
        }

        let counted = u32::try_from(length).ok().filter(|counted| *counted >= 49);
        Some(counted.ok_or(BatchError::Length(length)))
    }

    fn header(&mut self, size_bytes: u32) -> Option<BatchHeader> {
        let base_offset = Offset::new(self.i64()?);
        let _length = self.i32()?;
        let leader_epoch = LeaderEpoch::from_wire(self.i32()?);
        let _magic: [u8; 1] = self.take()?;

        Some(BatchHeader {
            base_offset,
            size_bytes,
            leader_epoch,
            crc: self.take().map(u32::from_be_bytes)?,
            attributes: Attributes(self.i16()?),
            last_offset_delta: self.i32()?,
            base_timestamp: Timestamp::new(self.i64()?),
            max_timestamp: Timestamp::new(self.i64()?),
            producer_id: ProducerId::from_wire(self.i64()?),
            producer_epoch: ProducerEpoch::new(self.i16()?),
            base_sequence: Sequence::from_wire(self.i32()?),
            record_count: self.i32()?,
        })
    }
}

impl BatchHeader {
    /// Returns the batch's last offset. Compaction may have removed the record at that offset.
    #[must_use]
    pub const fn last_offset(&self) -> Offset {
        Offset::new(self.base_offset.get().saturating_add(self.last_offset_delta as i64))
    }

    /// The offset after the batch.
    #[must_use]
    pub const fn next_offset(&self) -> Offset {
        Offset::new(self.last_offset().get().saturating_add(1))
    }

    /// Returns the time from which compaction may remove the batch's tombstones, if it has been set (KIP-534).
    #[must_use]
    pub fn delete_horizon(&self) -> Option<Timestamp> {
        self.attributes.has_delete_horizon().then_some(self.base_timestamp)
    }

    /// Returns the producer id, epoch and base sequence, if the batch has a producer id.
    #[must_use]
    pub fn producer(&self) -> Option<ProducerBatch> {
        let base_sequence = self.base_sequence;
        self.producer_id.map(|id| ProducerBatch { id, epoch: self.producer_epoch, base_sequence })
    }

    /// Returns the first record's timestamp, if it has one. Returns the maximum timestamp instead if the batch uses
    /// `LogAppendTime`, or if compaction replaced the base timestamp with a delete horizon (KIP-534).
    #[must_use]
    pub fn first_timestamp(&self) -> Option<Timestamp> {
        let is_replaced =
            self.attributes.has_delete_horizon() || self.attributes.timestamp_type() == TimestampType::LogAppendTime;
        Timestamp::from_wire(if is_replaced { self.max_timestamp.get() } else { self.base_timestamp.get() })
    }

    /// Validates the header and returns the batch's summary.
    ///
    /// # Errors
    /// [`BatchError::Codec`] or [`BatchError::Count`] if the fields are invalid.
    pub fn to_summary(&self) -> Result<BatchSummary, BatchError> {
        let compression = self.attributes.compression()?;
        let invalid_count =
            BatchError::Count { last_offset_delta: self.last_offset_delta, record_count: self.record_count };
        let last_delta = u32::try_from(self.last_offset_delta).map_err(|_| invalid_count)?;

        let record_count = u32::try_from(self.record_count).map_err(|_| invalid_count)?;
        if record_count > last_delta + 1 {
            return Err(invalid_count);
        }

        Ok(BatchSummary {
            offset_count: last_delta + 1,
            record_count,
            size_bytes: self.size_bytes,
            max_timestamp: self.max_timestamp,
            timestamp_type: self.attributes.timestamp_type(),
            compression,
            producer: self.producer(),
            is_transactional: self.attributes.is_transactional(),
            is_control: self.attributes.is_control(),
        })
    }

    /// Encodes the header with magic 2. The checksum is copied from `crc`, not recomputed.
    #[must_use]
    pub fn to_bytes(&self) -> [u8; HEADER_BYTES] {
        let mut bytes = [0; HEADER_BYTES];
        let mut at = bytes.as_mut_slice();
        let length = self.size_bytes.saturating_sub(12);
        put(&mut at, self.base_offset.get().to_be_bytes());
        put(&mut at, length.to_be_bytes());
        put(&mut at, self.leader_epoch.map_or(-1, LeaderEpoch::get).to_be_bytes());

        put(&mut at, MAGIC.to_be_bytes());
        put(&mut at, self.crc.to_be_bytes());
        put(&mut at, self.attributes.0.to_be_bytes());
        put(&mut at, self.last_offset_delta.to_be_bytes());
        put(&mut at, self.base_timestamp.get().to_be_bytes());
        put(&mut at, self.max_timestamp.get().to_be_bytes());

        put(&mut at, self.producer_id.map_or(-1, ProducerId::get).to_be_bytes());
        put(&mut at, self.producer_epoch.get().to_be_bytes());
        put(&mut at, self.base_sequence.map_or(-1, Sequence::get).to_be_bytes());
        put(&mut at, self.record_count.to_be_bytes());
        debug_assert!(at.is_empty(), "the fields fill the header");
        bytes
    }
}

/// Writes `value` at the start of `at` and advances `at`. The caller ensures that there is enough space.
fn put<const N: usize>(at: &mut &mut [u8], value: [u8; N]) {
    if let Some((field, rest)) = std::mem::take(at).split_first_chunk_mut::<N>() {
        *field = value;
        *at = rest;
    }
}

/// Writes the base offset and leader epoch into a header. The checksum does not cover these fields.
///
/// `batch` may be a whole batch or only its header.
///
/// # Errors
/// [`BatchError::Incomplete`] if `batch` is shorter than a header.
pub fn patch(batch: &mut [u8], base_offset: Offset, leader_epoch: LeaderEpoch) -> Result<(), BatchError> {
    let have = batch.len();
    let short = BatchError::Incomplete { have, need: HEADER_BYTES };
    let header: &mut [u8; HEADER_BYTES] = batch.first_chunk_mut().ok_or(short)?;
    let (front, rest) = header.split_at_mut(LEADER_EPOCH_AT);
    if let (Some(offset), Some(epoch)) = (front.first_chunk_mut::<8>(), rest.first_chunk_mut::<4>()) {
        *offset = base_offset.get().to_be_bytes();
        *epoch = leader_epoch.get().to_be_bytes();
    }

    Ok(())
}

/// Sets the attributes and maximum timestamp of a whole batch, and recomputes its checksum.
pub(super) fn set_timestamp_fields(batch: &mut [u8], max_timestamp: Timestamp, attributes: Attributes) {
    if let Some(field) = batch.get_mut(CHECKSUMMED_FROM..CHECKSUMMED_FROM + 2) {
        field.copy_from_slice(&attributes.0.to_be_bytes());
    }
    if let Some(field) = batch.get_mut(MAX_TIMESTAMP_AT..MAX_TIMESTAMP_AT + 8) {
        field.copy_from_slice(&max_timestamp.get().to_be_bytes());
    }

    write_crc(batch);
}

/// Computes and stores the checksum of a whole batch.
pub(super) fn write_crc(batch: &mut [u8]) {
    let crc = batch.get(CHECKSUMMED_FROM..).map_or(0, crc32c);
    if let Some(field) = batch.get_mut(CRC_AT..CHECKSUMMED_FROM) {
        field.copy_from_slice(&crc.to_be_bytes());
    }
}
