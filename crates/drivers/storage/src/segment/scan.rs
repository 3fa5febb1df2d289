//! Scans the batches of a file.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::records::{BatchError, BatchHeader, HEADER_BYTES, crc32c_append, parse_header};

use crate::DiskFile;

/// Read size for scanning headers. It usually covers the batches between two index entries.
const HEADER_READ_BYTES: usize = 4 << 10;
/// Read size for verifying CRCs. A larger buffer takes longer to clear, and leaves the CPU's cache before the checksum.
const CHECKSUM_READ_BYTES: usize = 128 << 10;
/// The end of a batch's CRC field. The CRC covers everything after it.
pub(super) const CRC_END: usize = 21;

/// The position and header of a batch.
#[derive(Debug, Clone, Copy)]
pub struct BatchInfo {
    /// The file position of the batch.
    pub position: u64,
    /// The header.
    pub header: BatchHeader,
}

impl BatchInfo {
    /// Returns the file position after the batch.
    #[must_use]
    pub fn end(&self) -> u64 {
        self.position + u64::from(self.header.size_bytes)
    }
}

/// The result of one scan step.
#[derive(Debug)]
pub(crate) enum Step {
    /// A complete batch.
    Batch {
        /// The file position of the batch.
        position: u64,
        header: BatchHeader,
    },
    /// The end of the scanned range.
    End,
    /// The bytes at this position are not a valid batch.
    Corrupt {
        /// The file position of the invalid bytes.
        position: u64,
        reason: BatchError,
    },
}

/// Scans the batches between two file positions through a sliding window. Batch lengths are checked against the
/// remaining bytes, and scanning never needs a whole batch in memory.
#[derive(Debug)]
pub(crate) struct BatchScanner {
    file: Arc<dyn DiskFile>,
    position: u64,
    end: u64,
    window: Vec<u8>,
    window_start: u64,
    /// The position beyond which CRCs are verified with small reads.
    read_ahead_end: u64,
    /// A part of the file that the caller has read already.
    copy: Bytes,
    copy_start: u64,
}

impl BatchScanner {
    pub(crate) fn new(file: Arc<dyn DiskFile>, position: u64, end: u64) -> Self {
        Self {
            file,
            position,
            end,
            window: Vec::new(),
            window_start: 0,
            read_ahead_end: end,
            copy: Bytes::new(),
            copy_start: 0,
        }
    }

    /// Continues the scan at `position`.
    pub(super) const fn seek(&mut self, position: u64) {
        self.position = position;
    }

    /// Reads little beyond file position `end` when verifying CRCs.
    pub(super) const fn limit_read_ahead(&mut self, end: u64) {
        self.read_ahead_end = end;
    }

    /// Takes the bytes from file position `start` on from `copy`, instead of reading them.
    pub(super) fn use_copy(&mut self, start: u64, copy: Bytes) {
        self.copy_start = start;
        self.copy = copy;
    }

    /// Returns the read size for verifying the CRCs at `position`.
    fn read_ahead_bytes(&self, position: u64) -> usize {
        let ahead = usize::try_from(self.read_ahead_end.saturating_sub(position)).unwrap_or(usize::MAX);
        ahead.saturating_add(HEADER_READ_BYTES).min(CHECKSUM_READ_BYTES)
    }

    /// Returns a range of the file.
    pub(super) fn read(&mut self, range: Range<u64>) -> io::Result<&[u8]> {
        let len = usize::try_from(range.end - range.start).map_err(io::Error::other)?;
        self.bytes(range.start, len, self.read_ahead_bytes(range.start))
    }

    /// Returns the bytes from `position` on that have already been read.
    pub(super) fn buffered(&self, position: u64) -> &[u8] {
        let copied = rest_from(position, &self.copy, self.copy_start);
        if copied.is_empty() { rest_from(position, &self.window, self.window_start) } else { copied }
    }

    /// Returns the position of the next batch.
    pub(crate) const fn position(&self) -> u64 {
        self.position
    }

    /// Returns the next batch, reading only its header.
    pub(crate) fn next_header(&mut self) -> io::Result<Step> {
        self.step(HEADER_READ_BYTES)
    }

    /// Returns the next batch, verifying its CRC.
    pub(crate) fn next_checked(&mut self) -> io::Result<Step> {
        let step = self.next_with_read_ahead()?;
        self.checked(step)
    }

    /// Like `next_header`, for a caller that is going to verify the batch.
    pub(super) fn next_with_read_ahead(&mut self) -> io::Result<Step> {
        self.step(self.read_ahead_bytes(self.position))
    }

    /// Verifies the CRC of the batch in `step`.
    pub(crate) fn checked(&mut self, step: Step) -> io::Result<Step> {
        if let Step::Batch { position, header } = &step {
            let computed = self.checksum(*position, header.size_bytes)?;
            if computed != header.crc {
                let reason = BatchError::Checksum { stored: header.crc, computed };
                return Ok(Step::Corrupt { position: *position, reason });
            }
        }
        Ok(step)
    }

    /// Reads a whole batch into memory.
    pub(crate) fn load(&self, position: u64, header: &BatchHeader) -> io::Result<Bytes> {
        let mut bytes = vec![0; header.size_bytes as usize];
        self.file.read_exact_at(position, &mut bytes)?;
        Ok(Bytes::from(bytes))
    }

    fn step(&mut self, read_bytes: usize) -> io::Result<Step> {
        let position = self.position;
        let remaining = self.end.saturating_sub(self.position);
        if remaining == 0 {
            return Ok(Step::End);
        }

        let len = HEADER_BYTES.min(usize::try_from(remaining).unwrap_or(usize::MAX));
        let header = match parse_header(self.bytes(position, len, read_bytes)?) {
            Ok(header) => header,
            Err(reason) => return Ok(Step::Corrupt { position, reason }),
        };
        if u64::from(header.size_bytes) > remaining {
            let have = usize::try_from(remaining).unwrap_or(usize::MAX);
            let need = header.size_bytes as usize;
            return Ok(Step::Corrupt { position, reason: BatchError::Incomplete { have, need } });
        }

        if let Err(reason) = header.to_summary() {
            return Ok(Step::Corrupt { position, reason });
        }

        self.position += u64::from(header.size_bytes);
        Ok(Step::Batch { position, header })
    }

    fn checksum(&mut self, position: u64, size_bytes: u32) -> io::Result<u32> {
        let end = position + u64::from(size_bytes);
        let mut at = position + CRC_END as u64;
        let mut crc = 0;
        while at < end {
            // Use up the window before it is refilled, so that no byte is read twice.
            let buffered_bytes = self.buffered(at).len() as u64;
            let to = if buffered_bytes > 0 { end.min(at + buffered_bytes) } else { end };
            let len = usize::try_from(to - at).unwrap_or(usize::MAX).min(CHECKSUM_READ_BYTES);
            crc = crc32c_append(crc, self.bytes(at, len, self.read_ahead_bytes(at))?);
            at += len as u64;
        }

        Ok(crc)
    }

    /// Returns `len` bytes at `position`. If they have not been read, refills the window with a read of `read_bytes`.
    fn bytes(&mut self, position: u64, len: usize, read_bytes: usize) -> io::Result<&[u8]> {
        if self.buffered(position).len() >= len {
            return Ok(&self.buffered(position)[..len]);
        }

        let remaining = usize::try_from(self.end.saturating_sub(position)).unwrap_or(usize::MAX);
        let window_bytes = read_bytes.max(len).min(remaining);
        if window_bytes > self.window.len() {
            self.window = vec![0; window_bytes];
        }

        self.window.truncate(window_bytes);
        self.window_start = position;

        let mut read = self.file.read_at(position, &mut self.window);
        if read.is_err() && self.window.len() > len {
            // Only the read-ahead may have met a bad sector.
            self.window.truncate(len);
            read = self.file.read_at(position, &mut self.window);
        }

        self.window.truncate(*read.as_ref().unwrap_or(&0));
        read?;
        self.window.get(..len).ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
    }
}

/// Returns what `buffer`, which starts at file position `start`, has from `position` on.
fn rest_from(position: u64, buffer: &[u8], start: u64) -> &[u8] {
    let at = position.checked_sub(start).and_then(|at| usize::try_from(at).ok());
    at.and_then(|at| buffer.get(at..)).unwrap_or_default()
}
