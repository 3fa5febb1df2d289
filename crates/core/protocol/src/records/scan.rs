//! Scans the records of a batch while decompressing it, keeping only the fields that the leader validates.
//!
//! Apart from the decompressor's own buffers, the scan holds only one chunk of output at a time.

use super::compression::{CHUNK_BYTES, DecompressError, Decompressor};
use super::record::RecordError;
use super::varint::{read_varint, read_varlong};

/// The fields of a record that the leader validates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ScannedRecord {
    pub(super) timestamp_delta: i64,
    pub(super) offset_delta: i32,
    pub(super) has_key: bool,
}

/// An error that stopped the scan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ScanError {
    Decompress(DecompressError),
    Record(RecordError),
}

impl From<DecompressError> for ScanError {
    fn from(error: DecompressError) -> Self {
        Self::Decompress(error)
    }
}

impl From<RecordError> for ScanError {
    fn from(error: RecordError) -> Self {
        Self::Record(error)
    }
}

/// A source of uncompressed record bytes.
pub(super) trait Source {
    /// Returns the next byte, or `None` at the end.
    fn byte(&mut self) -> Result<Option<u8>, DecompressError>;
    /// Skips `count` bytes. Returns false if fewer remain.
    fn skip(&mut self, count: u64) -> Result<bool, DecompressError>;
}

impl Source for &[u8] {
    fn byte(&mut self) -> Result<Option<u8>, DecompressError> {
        Ok(self.split_off_first().copied())
    }

    fn skip(&mut self, count: u64) -> Result<bool, DecompressError> {
        let skipped = usize::try_from(count).ok().and_then(|count| self.split_off(..count));
        Ok(skipped.is_some())
    }
}

/// A source that decompresses one chunk at a time.
pub(super) struct Stream<'a> {
    decompressor: Decompressor<'a>,
    chunk: Box<[u8]>,
    at: usize,
    end: usize,
}

impl<'a> Stream<'a> {
    pub(super) fn new(decompressor: Decompressor<'a>) -> Self {
        Self { decompressor, chunk: vec![0; CHUNK_BYTES].into_boxed_slice(), at: 0, end: 0 }
    }

    /// Refills the chunk if it is exhausted. Returns false at the end of the stream.
    fn fill(&mut self) -> Result<bool, DecompressError> {
        if self.at == self.end {
            self.at = 0;
            self.end = self.decompressor.read(&mut self.chunk)?;
        }
        Ok(self.at < self.end)
    }
}

impl Source for Stream<'_> {
    fn byte(&mut self) -> Result<Option<u8>, DecompressError> {
        if !self.fill()? {
            return Ok(None);
        }

        let byte = self.chunk.get(self.at).copied();
        self.at += 1;
        Ok(byte)
    }

    fn skip(&mut self, count: u64) -> Result<bool, DecompressError> {
        let mut left = count;
        while left > 0 {
            if !self.fill()? {
                return Ok(false);
            }

            let available = self.end - self.at;
            let step = usize::try_from(left).map_or(available, |left| left.min(available));
            self.at += step;
            left -= u64::try_from(step).unwrap_or(left);
        }

        Ok(true)
    }
}

/// Calls `visit` for each of `count` records, and checks that there are no trailing bytes.
pub(super) fn scan(
    source: &mut impl Source,
    count: u32,
    mut visit: impl FnMut(u32, ScannedRecord),
) -> Result<(), ScanError> {
    for index in 0..count {
        let length = read_varint(|| source.byte()?.ok_or(ScanError::Record(RecordError::Truncated { index })))?;
        let Some(Ok(length)) = length.map(u64::try_from) else {
            return Err(RecordError::Malformed { index, what: "invalid record length" }.into());
        };

        let mut fields = Fields { source, index, left: length };
        let record = fields.record()?;
        visit(index, record);
    }

    match source.byte()? {
        Some(_) => Err(RecordError::TrailingBytes { count }.into()),
        None => Ok(()),
    }
}

/// Reads one record's fields, bounded by the record's declared length.
struct Fields<'s, S> {
    source: &'s mut S,
    index: u32,
    left: u64,
}

impl<S: Source> Fields<'_, S> {
    fn record(&mut self) -> Result<ScannedRecord, ScanError> {
        let _attributes = self.byte()?;
        let timestamp_delta = read_varlong(|| self.byte())?;
        let timestamp_delta = timestamp_delta.ok_or_else(|| self.malformed("invalid timestamp delta"))?;
        let offset_delta = self.varint("invalid offset delta")?;
        let has_key = self.skip_nullable()?;
        self.skip_nullable()?;

        let header_count = self.varint("invalid header count")?;
        let header_count = u32::try_from(header_count).map_err(|_| self.malformed("invalid header count"))?;
        for _ in 0..header_count {
            if !self.skip_nullable()? {
                return Err(self.malformed("null header key"));
            }
            self.skip_nullable()?;
        }

        if self.left > 0 {
            return Err(self.malformed("the record length does not match its fields"));
        }

        Ok(ScannedRecord { timestamp_delta, offset_delta, has_key })
    }

    /// Skips a length-prefixed field. Returns whether it was non-null.
    fn skip_nullable(&mut self) -> Result<bool, ScanError> {
        let length = self.varint("invalid field length")?;
        if length == -1 {
            return Ok(false);
        }

        let length = u64::try_from(length).map_err(|_| self.malformed("invalid field length"))?;
        self.left = self
            .left
            .checked_sub(length)
            .ok_or_else(|| self.malformed("a field extends past the end of the record"))?;

        if self.source.skip(length)? { Ok(true) } else { Err(self.truncated()) }
    }

    fn varint(&mut self, what: &'static str) -> Result<i32, ScanError> {
        read_varint(|| self.byte())?.ok_or_else(|| self.malformed(what))
    }

    fn byte(&mut self) -> Result<u8, ScanError> {
        self.left =
            self.left.checked_sub(1).ok_or_else(|| self.malformed("a field extends past the end of the record"))?;
        self.source.byte()?.ok_or_else(|| self.truncated())
    }

    const fn truncated(&self) -> ScanError {
        ScanError::Record(RecordError::Truncated { index: self.index })
    }

    const fn malformed(&self, what: &'static str) -> ScanError {
        ScanError::Record(RecordError::Malformed { index: self.index, what })
    }
}
