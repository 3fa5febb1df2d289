//! Splits a connection's byte stream into frames. Memory is allocated as bytes arrive, never from the declared length
//! alone.
//!
//! A frame is a 4-byte big-endian length followed by that many bytes. For a frame above `EXACT_READ_THRESHOLD`, reads
//! stop exactly at its end, so that the complete frame can take over the buffer without being copied.

pub mod budget;
mod buffer;

use std::mem;
use std::sync::Arc;

use bytes::{BufMut, Bytes};
use ottla_protocol::oversized::{CannotSkip, RecordSkipper};
use ottla_runtime::connection::Cost;

use self::budget::{Budget, Charge, SMALL_REQUEST_BYTES, SizeClass};
use self::buffer::{Buffer, MMAP_THRESHOLD};

const PREFIX: usize = 4;
/// The minimum buffer space for a read, so that one read can receive many small requests.
const MIN_READ: usize = 8 * 1024;
/// The maximum size of one read. Reads are limited because each one blocks the other connections on the same thread.
pub const MAX_READ: usize = 1024 * 1024;
/// The maximum size of one read of a frame above `MMAP_THRESHOLD`. It is below `MAX_READ` because such a read touches
/// new pages, and the page faults cost several times more than copying the bytes.
const MAX_LARGE_READ: usize = 128 * 1024;
/// The size of one read of a request whose records are dropped.
const SKIPPED_READ: usize = 32 * 1024;
/// The maximum size of the buffer that is allocated before a frame arrives. The buffer is sized from the connection's
/// earlier frames, up to this limit.
const MAX_PREALLOCATED: usize = 1024 * 1024;
/// A frame up to this size is copied out of the read buffer, so that it does not keep the whole buffer alive.
const MAX_COPIED_FRAME: usize = 4 * 1024;
/// For a frame above this size, reads stop exactly at its end.
const EXACT_READ_THRESHOLD: usize = 16 * 1024;

/// A complete request frame.
#[derive(Debug)]
pub struct Frame {
    /// The frame without its length prefix.
    pub bytes: Bytes,
    /// The memory charge for `bytes`, released when the request completes.
    pub charge: Charge,
    /// Whether the request has too many entries to be decoded on a network thread.
    pub is_expensive: bool,
    /// The original size, if this is a Produce request whose records were dropped because it is too large.
    pub oversized_bytes: Option<usize>,
}

impl Frame {
    /// Returns the cost of decoding the request, as far as it is known.
    #[must_use]
    pub fn cost(&self) -> Cost {
        Cost::of(&self.bytes, self.is_expensive)
    }
}

/// A framing error, which closes the connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    /// The length prefix is negative.
    #[error("invalid request size {0}")]
    Negative(i32),
    /// The length prefix exceeds the reader's limit, which is usually `socket.request.max.bytes`.
    #[error("request size {size} exceeds socket.request.max.bytes ({max})")]
    TooLarge {
        /// The declared size.
        size: usize,
        /// The maximum size.
        max: usize,
    },
    /// The stream starts with an HTTP request.
    #[error("received an HTTP request on a Kafka listener; use the node's HTTP port instead")]
    Http,
    /// The stream starts with a TLS handshake or alert.
    #[error("received a TLS handshake on a listener without TLS; check the client's security.protocol")]
    Tls,
}

/// Buffers incoming bytes and splits them into frames.
#[derive(Debug)]
pub struct FrameReader {
    buffer: Buffer,
    charge: Charge,
    budget: Arc<Budget>,
    max_frame: usize,
    /// The expected size of the next frame, estimated from previous frames.
    expected: usize,
    has_seen_frame: bool,
    /// Whether a Produce request above `max_frame` loses its records, instead of being an error.
    skips_records: bool,
    /// The size of such a request and its state, while it is being read. The buffer then starts within it.
    skipping: Option<Box<(usize, RecordSkipper)>>,
}

impl FrameReader {
    /// Creates a reader for a new connection.
    #[must_use]
    pub fn new(budget: Arc<Budget>, max_frame: usize) -> Self {
        let charge = Charge::empty(Arc::clone(&budget), SizeClass::Small);
        Self {
            buffer: Buffer::default(),
            charge,
            budget,
            max_frame,
            expected: 0,
            has_seen_frame: false,
            skips_records: false,
            skipping: None,
        }
    }

    /// Changes the maximum frame size. Frames that are already buffered are checked against the new value.
    pub const fn set_max_frame(&mut self, max_frame: usize) {
        self.max_frame = max_frame;
    }

    /// Sets whether a Produce request above the maximum size becomes a frame without records, instead of an error.
    pub const fn set_skips_records(&mut self, skips_records: bool) {
        self.skips_records = skips_records;
    }

    /// Whether no frame is partly received.
    #[must_use]
    pub fn is_between_frames(&self) -> bool {
        self.buffer.is_empty() && self.skipping.is_none()
    }

    /// Returns the number of buffered bytes.
    #[must_use]
    pub fn received(&self) -> usize {
        self.buffer.len() + self.skipping.as_ref().map_or(0, |skipping| skipping.1.held_bytes())
    }

    /// Returns the current frame's API key and declared size, once both have been received.
    #[must_use]
    pub fn declared(&self) -> Option<(i16, usize)> {
        let (length, rest) = self.buffer.split_first_chunk::<PREFIX>()?;
        let key = rest.first_chunk::<2>()?;
        Some((i16::from_be_bytes(*key), usize::try_from(i32::from_be_bytes(*length)).ok()?))
    }

    /// Whether the current frame is large enough to get its own mapping.
    #[must_use]
    pub fn is_large(&self) -> bool {
        self.declared_total().is_some_and(|total| total > MMAP_THRESHOLD)
    }

    /// Whether a complete frame has arrived.
    #[must_use]
    pub fn has_frame(&self) -> bool {
        self.declared_total().is_some_and(|total| self.buffer.len() >= total)
    }

    /// Whether the memory budget allows another read.
    pub fn may_read(&mut self) -> bool {
        self.charge.may_grow()
    }

    /// Returns the budget account that the current frame is charged to.
    #[must_use]
    pub const fn size_class(&self) -> SizeClass {
        self.charge.class()
    }

    /// Lets `read` append up to [`MAX_READ`] bytes to the buffer. The caller must pass the number of bytes read to
    /// [`commit`](Self::commit).
    pub fn fill<R>(&mut self, read: impl FnOnce(&mut dyn BufMut) -> R) -> R {
        let have = self.buffer.len();
        let limit = have.saturating_add(if self.is_large() { MAX_LARGE_READ } else { MAX_READ });
        match self.declared_total() {
            Some(total) => {
                if total as u64 > SMALL_REQUEST_BYTES && self.budget.is_busy() {
                    self.buffer.move_to_pages(total);
                }

                let trusted = self.expected.max(MIN_READ).max(have.saturating_mul(2));
                let upper = if total > EXACT_READ_THRESHOLD { total.min(limit) } else { limit };
                self.buffer.fill(trusted.min(total), total, upper, read)
            }
            None if self.skipping.is_some() => self.buffer.fill(SKIPPED_READ, 0, have + SKIPPED_READ, read),
            None => self.buffer.fill(self.expected.max(MIN_READ), 0, limit, read),
        }
    }

    /// Frees the buffer if it is empty, so that an idle connection holds no read buffer.
    pub fn release_if_unused(&mut self) {
        if self.buffer.is_empty() {
            self.buffer = Buffer::default();
        }
    }

    /// Records the bytes that a read appended, and charges them to the budget.
    pub fn commit(&mut self, bytes: usize) {
        self.buffer.commit(bytes);
        let is_small = self.declared_total().is_none_or(|total| total as u64 <= SMALL_REQUEST_BYTES);
        self.charge.set_class(if is_small { SizeClass::Small } else { SizeClass::Large });
        self.charge.add(bytes as u64);
    }

    /// Removes and returns the next complete frame, if there is one.
    ///
    /// # Errors
    /// The buffered bytes are not a valid frame.
    pub fn next_frame(&mut self) -> Result<Option<Frame>, FrameError> {
        if !self.has_seen_frame {
            self.detect_other_protocols()?;
        }
        if let Err(FrameError::TooLarge { size, .. }) = self.declared_size()
            && self.skips_records
        {
            self.has_seen_frame = true;
            self.buffer.take(PREFIX, 0, 0);
            drop(self.charge.split(PREFIX as u64));
            self.skipping = Some(Box::new((size, RecordSkipper::new(size))));
        }
        if self.skipping.is_some() {
            return self.skip_records();
        }

        let Some(size) = self.declared_size()? else { return Ok(None) };
        let total = PREFIX + size;
        if self.buffer.len() < total {
            return Ok(None);
        }
        self.has_seen_frame = true;
        self.expected = total.max(self.expected / 4 * 3).min(MAX_PREALLOCATED);
        let bytes = self.buffer.take(PREFIX, size, MAX_COPIED_FRAME);
        let charge = if self.buffer.is_empty() {
            // Drop the empty buffer, so that its allocation does not outlive the frame. The frame takes the whole
            // charge.
            self.buffer = Buffer::default();
            mem::replace(&mut self.charge, Charge::empty(Arc::clone(&self.budget), SizeClass::Small))
        } else {
            self.charge.split(total as u64)
        };
        Ok(Some(Frame { bytes, charge, is_expensive: false, oversized_bytes: None }))
    }

    /// Passes the buffered part of an oversized request to its skipper. Only what that keeps stays charged.
    fn skip_records(&mut self) -> Result<Option<Frame>, FrameError> {
        let Some((size, skipper)) = self.skipping.as_deref_mut() else { return Ok(None) };
        let size = *size;

        let held_bytes = skipper.held_bytes();
        let piece_bytes = skipper.remaining_bytes().min(self.buffer.len());
        let result = skipper.feed(self.buffer.take(0, piece_bytes, 0));
        let kept_bytes = skipper.held_bytes();
        drop(self.charge.split((held_bytes + piece_bytes).saturating_sub(kept_bytes) as u64));

        let Some(bytes) = result.map_err(|CannotSkip| FrameError::TooLarge { size, max: self.max_frame })? else {
            return Ok(None);
        };
        self.skipping = None;
        let charge = self.charge.split(kept_bytes as u64);
        Ok(Some(Frame { bytes, charge, is_expensive: false, oversized_bytes: Some(size) }))
    }

    fn declared_size(&self) -> Result<Option<usize>, FrameError> {
        if self.skipping.is_some() {
            return Ok(None);
        }

        let Some(prefix) = self.buffer.first_chunk::<PREFIX>() else { return Ok(None) };
        let declared = i32::from_be_bytes(*prefix);
        let size = usize::try_from(declared).map_err(|_| FrameError::Negative(declared))?;
        if size > self.max_frame {
            return Err(FrameError::TooLarge { size, max: self.max_frame });
        }
        Ok(Some(size))
    }

    fn declared_total(&self) -> Option<usize> {
        self.declared_size().ok().flatten().map(|size| PREFIX + size)
    }

    /// Detects HTTP and TLS clients, whose first bytes would otherwise be reported as an oversized length.
    fn detect_other_protocols(&self) -> Result<(), FrameError> {
        match self.buffer.first_chunk::<PREFIX>() {
            Some(b"GET " | b"PUT " | b"POST" | b"HEAD" | b"DELE" | b"OPTI" | b"PATC" | b"CONN" | b"PRI ") => {
                Err(FrameError::Http)
            }
            // A TLS record: alert (0x15) or handshake (0x16), version 3.x.
            Some([0x15 | 0x16, 0x03, 0..=4, _]) => Err(FrameError::Tls),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const MAX: usize = 100 * 1024 * 1024;

    fn reader() -> (FrameReader, Arc<Budget>) {
        let budget = Budget::new(1 << 30);
        (FrameReader::new(Arc::clone(&budget), MAX), budget)
    }

    /// Feeds as many of the bytes as one read would return.
    fn feed(reader: &mut FrameReader, bytes: &mut &[u8]) -> usize {
        let n = reader.fill(|buffer| {
            let n = buffer.remaining_mut().min(bytes.len());
            buffer.put_slice(&bytes[..n]);
            n
        });
        *bytes = &bytes[n..];
        reader.commit(n);
        n
    }

    fn framed(payload: &[u8]) -> Vec<u8> {
        let mut out = u32::try_from(payload.len()).unwrap().to_be_bytes().to_vec();
        out.extend_from_slice(payload);
        out
    }

    #[test]
    fn length_prefix_alone_does_not_allocate_the_whole_frame() {
        let (mut reader, budget) = reader();
        let mut prefix: &[u8] = &(100 * 1024 * 1024_i32).to_be_bytes();
        feed(&mut reader, &mut prefix);
        assert!(reader.next_frame().unwrap().is_none());
        let capacity = reader.fill(|buffer| buffer.remaining_mut());
        assert!(capacity <= 2 * MIN_READ, "{capacity} bytes were allocated for only a length prefix");
        assert_eq!(budget.used_bytes(), 4);
    }

    /// The sizes cover both heap buffers and mappings.
    #[test]
    fn large_frames_are_reassembled_and_charged_as_large() {
        for size in [MAX_PREALLOCATED, 2 * MAX_PREALLOCATED, 2 * MAX_PREALLOCATED + 1, 5 * MAX_PREALLOCATED + 3] {
            let (mut reader, budget) = reader();
            let payload: Vec<u8> = (0..size).map(|i| u8::try_from(i / 7 % 251).unwrap()).collect();
            let both = [framed(&payload), framed(b"next")].concat();
            let mut rest: &[u8] = &both;
            let mut frames = Vec::new();
            while !rest.is_empty() {
                let read = feed(&mut reader, &mut rest);
                assert!(read > 0 && read <= MAX_READ);
                if frames.is_empty() && reader.received() > 4 && reader.received() < size {
                    assert_eq!(reader.size_class(), SizeClass::Large);
                }
                while let Some(frame) = reader.next_frame().unwrap() {
                    frames.push(frame.bytes);
                }
            }
            assert!(frames.len() == 2 && frames[0] == payload && *frames[1] == *b"next");
            assert_eq!(budget.used_bytes(), 0);
        }
    }

    #[test]
    fn a_busy_budget_keeps_all_but_small_frames_off_the_heap() {
        for (used_bytes, size, is_mapped) in [(0, 900_000, false), (1 << 28, 900_000, true), (1 << 28, 60_000, false)] {
            let (mut reader, budget) = reader();
            let mut others = Charge::empty(budget, SizeClass::Large);
            others.add(used_bytes);
            let payload = vec![7; size];
            let mut rest: &[u8] = &[framed(&payload), framed(b"next")].concat();
            while reader.received() < PREFIX + size {
                assert_ne!(feed(&mut reader, &mut rest), 0);
            }
            assert_eq!(matches!(reader.buffer, Buffer::Pages { .. }), is_mapped);
            assert_eq!(reader.next_frame().unwrap().unwrap().bytes, payload);
            assert_eq!(rest, framed(b"next"));
        }
    }

    #[test]
    fn invalid_length_prefixes_are_rejected() {
        for (bytes, error) in [
            (*b"\xff\xff\xff\xff", FrameError::Negative(-1)),
            (*b"\x7f\xff\xff\xff", FrameError::TooLarge { size: 0x7fff_ffff, max: MAX }),
            (*b"GET ", FrameError::Http),
            (*b"POST", FrameError::Http),
            (*b"\x16\x03\x01\x02", FrameError::Tls),
        ] {
            let (mut reader, _) = reader();
            feed(&mut reader, &mut &bytes[..]);
            assert_eq!(reader.next_frame().unwrap_err(), error);
        }
    }

    #[test]
    fn a_second_large_frame_is_read_into_one_exact_buffer() {
        let (mut reader, budget) = reader();
        let frame = framed(&vec![7; 300_000]);
        let mut all: &[u8] = &[frame.clone(), frame].concat();
        let mut reads = 0;
        let mut frames = Vec::new();
        while !all.is_empty() {
            feed(&mut reader, &mut all);
            reads += 1;
            while let Some(frame) = reader.next_frame().unwrap() {
                frames.push((reads, frame));
            }
        }
        assert_eq!(frames.len(), 2);
        assert_eq!(frames[1].0 - frames[0].0, 1, "the second frame takes a single read");
        assert_eq!(budget.used_bytes(), 2 * 300_004);
        drop(frames);
        assert_eq!(budget.used_bytes(), 0);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]
        /// For any split of the stream into reads, frames come out complete and in order, and all memory is released.
        #[test]
        fn frames_do_not_depend_on_read_boundaries(
            sizes in prop::collection::vec(prop_oneof![0..40_usize, 4000..4200_usize, 16_000..70_000_usize], 1..8),
            chunk_sizes in prop::collection::vec(1..30_000_usize, 1..20),
        ) {
            let payloads: Vec<Vec<u8>> =
                sizes.iter().enumerate().map(|(i, n)| vec![u8::try_from(i).unwrap(); *n]).collect();
            let stream: Vec<u8> = payloads.iter().flat_map(|p| framed(p)).collect();
            let (mut reader, budget) = reader();
            let mut got = Vec::new();
            let mut rest: &[u8] = &stream;
            let mut chunk_size = chunk_sizes.iter().cycle();
            while !rest.is_empty() {
                let n = (*chunk_size.next().unwrap()).min(rest.len());
                let (mut chunk, after) = rest.split_at(n);
                rest = after;
                while !chunk.is_empty() {
                    feed(&mut reader, &mut chunk);
                    while let Some(frame) = reader.next_frame().unwrap() {
                        got.push(frame.bytes.to_vec());
                    }
                }
            }
            prop_assert!(reader.is_between_frames());
            prop_assert_eq!(got, payloads);
            prop_assert_eq!(budget.used_bytes(), 0);
        }
    }
}
