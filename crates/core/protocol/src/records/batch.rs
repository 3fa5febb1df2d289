//! A zero-copy view of a record batch.

use std::borrow::Cow;

use super::compression::{DecompressError, Decompressor, decompress};
use super::crc32c;
use super::header::{BatchError, BatchHeader, CHECKSUMMED_FROM, HEADER_BYTES, parse_header};
use super::record::RecordIter;
use super::scan::{ScanError, Stream, scan};
use super::{BatchSummary, Compression, TimestampType};
use crate::ids::{Offset, Timestamp};

/// A record batch borrowed from a buffer. Parsing neither copies the batch nor verifies its checksum.
#[derive(Debug, Clone, Copy)]
pub struct BatchView<'a> {
    header: BatchHeader,
    bytes: &'a [u8],
}

impl<'a> BatchView<'a> {
    /// Parses the batch at the start of `bytes`, ignoring anything after it.
    ///
    /// # Errors
    /// [`BatchError::Incomplete`], [`BatchError::Length`] or [`BatchError::Magic`].
    pub fn parse(bytes: &'a [u8]) -> Result<Self, BatchError> {
        let header = parse_header(bytes)?;
        let need = header.size_bytes as usize;
        let bytes = bytes.get(..need).ok_or(BatchError::Incomplete { have: bytes.len(), need })?;
        Ok(Self { header, bytes })
    }

    /// Returns the parsed header.
    #[must_use]
    pub const fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// Returns the whole batch. Use `bytes::Bytes::slice_ref` to turn it into a slice of the underlying buffer.
    #[must_use]
    pub const fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Returns the bytes after the header: the records, possibly compressed.
    #[must_use]
    pub fn body(&self) -> &'a [u8] {
        self.bytes.get(HEADER_BYTES..).unwrap_or_default()
    }

    /// Verifies the checksum.
    ///
    /// # Errors
    /// [`BatchError::Checksum`].
    pub fn check_crc(&self) -> Result<(), BatchError> {
        let computed = self.bytes.get(CHECKSUMMED_FROM..).map_or(0, crc32c);
        let stored = self.header.crc;
        if computed == stored { Ok(()) } else { Err(BatchError::Checksum { stored, computed }) }
    }

    /// Returns the batch's summary.
    ///
    /// # Errors
    /// [`BatchError::Codec`] or [`BatchError::Count`].
    pub fn to_summary(&self) -> Result<BatchSummary, BatchError> {
        self.header.to_summary()
    }

    /// Returns the decompressed body, for use with [`RecordIter`].
    ///
    /// # Errors
    /// [`DecompressError`] if the codec is unknown, the data is malformed, or it expands beyond `max_bytes`.
    pub fn decompressed(&self, max_bytes: u64) -> Result<Cow<'a, [u8]>, DecompressError> {
        match self.header.attributes.compression() {
            Ok(Compression::None) => Ok(Cow::Borrowed(self.body())),
            Ok(codec) => decompress(codec, self.body(), max_bytes).map(Cow::Owned),
            Err(error) => Err(DecompressError::Malformed { codec: Compression::None, detail: error.to_string() }),
        }
    }

    /// Calls `visit` with the offset and the timestamp of each record, without holding the decompressed body in memory.
    ///
    /// # Errors
    /// Returns the reason if the batch is malformed, or expands beyond `max_bytes`.
    pub fn for_each_timestamp(&self, max_bytes: u64, mut visit: impl FnMut(Offset, Timestamp)) -> Result<(), String> {
        let header = &self.header;
        let codec = header.attributes.compression().map_err(|error| error.to_string())?;
        let decompressor = Decompressor::new(codec, self.body(), max_bytes).map_err(|error| error.to_string())?;

        let count = u32::try_from(header.record_count).unwrap_or(0);
        let scanned = scan(&mut Stream::new(decompressor), count, |_, record| {
            let timestamp = match header.attributes.timestamp_type() {
                TimestampType::CreateTime => {
                    Timestamp::new(header.base_timestamp.get().wrapping_add(record.timestamp_delta))
                }
                TimestampType::LogAppendTime => header.max_timestamp,
            };
            visit(Offset::new(header.base_offset.get().wrapping_add(record.offset_delta.into())), timestamp);
        });

        scanned.map_err(|error| match error {
            ScanError::Decompress(error) => error.to_string(),
            ScanError::Record(error) => error.to_string(),
        })
    }

    /// Iterates over the records. Returns `None` if the batch is compressed.
    #[must_use]
    pub fn records(&self) -> Option<RecordIter<'a>> {
        (self.header.attributes.compression() == Ok(Compression::None))
            .then(|| RecordIter::new(&self.header, self.body()))
    }
}

/// Iterates over the consecutive batches in `bytes`, stopping after the first error. A partial batch is an error.
#[must_use]
pub const fn batches(bytes: &[u8]) -> Batches<'_> {
    Batches { rest: bytes }
}

/// See [`batches`].
#[derive(Debug, Clone)]
pub struct Batches<'a> {
    rest: &'a [u8],
}

impl<'a> Iterator for Batches<'a> {
    type Item = Result<BatchView<'a>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }

        let parsed = BatchView::parse(self.rest);
        let taken = parsed.map_or(self.rest.len(), |view| view.bytes.len());
        self.rest = self.rest.get(taken..).unwrap_or_default();
        Some(parsed)
    }
}
