//! Snappy in the Java library's framing: a 16-byte header followed by length-prefixed blocks.
//!
//! ```text
//! 82 'S' 'N' 'A' 'P' 'P' 'Y' 00 | version i32 = 1 | compatible i32 = 1 | { length i32 | block } ...
//! ```
//!
//! Some clients write a single raw block instead. Like the Java library, this module reads both.

use std::io::{self, Read};

const MAGIC: [u8; 8] = *b"\x82SNAPPY\x00";
const VERSION: i32 = 1;
/// The Java library's default block size.
const BLOCK_BYTES: usize = 32 * 1024;
/// An upper bound on the ratio of a block's decompressed size to its compressed size. Each snappy copy element takes at
/// least 2 bytes and decompresses to at most 64 bytes.
const MAX_EXPANSION: usize = 32;

/// Writes the stream framing.
pub(super) struct Writer {
    out: Vec<u8>,
    encoder: snap::raw::Encoder,
    /// Input that does not fill a block yet.
    pending: Vec<u8>,
}

impl Writer {
    pub(super) fn new(mut out: Vec<u8>) -> Self {
        out.extend_from_slice(&MAGIC);
        out.extend_from_slice(&VERSION.to_be_bytes());
        out.extend_from_slice(&VERSION.to_be_bytes());
        Self { out, encoder: snap::raw::Encoder::new(), pending: Vec::new() }
    }

    pub(super) fn write(&mut self, mut chunk: &[u8]) {
        while self.pending.len() + chunk.len() >= BLOCK_BYTES {
            let (now, later) = chunk.split_at(BLOCK_BYTES - self.pending.len());
            self.pending.extend_from_slice(now);
            self.put_block();
            chunk = later;
        }

        self.pending.extend_from_slice(chunk);
    }

    pub(super) fn size_bytes(&self) -> usize {
        self.out.len()
    }

    pub(super) fn finish(mut self) -> Vec<u8> {
        if !self.pending.is_empty() {
            self.put_block();
        }
        self.out
    }

    fn put_block(&mut self) {
        let block = self.encoder.compress_vec(&self.pending).expect("snappy accepts any block below 4 GiB");
        let length = i32::try_from(block.len()).expect("a block of 32 KiB stays below 2 GiB when compressed");
        self.out.extend_from_slice(&length.to_be_bytes());
        self.out.extend_from_slice(&block);
        self.pending.clear();
    }
}

/// Reads either the stream framing or a single raw block, one block at a time.
pub(super) struct Reader<'a> {
    rest: &'a [u8],
    is_framed: bool,
    block: Vec<u8>,
    block_at: usize,
    max_block_bytes: u64,
}

impl<'a> Reader<'a> {
    /// A block above `max_block_bytes` fails with [`io::ErrorKind::FileTooLarge`], before it takes any memory.
    pub(super) fn new(body: &'a [u8], max_block_bytes: u64) -> Self {
        // Reject framing versions below 1, as the Java library does. Such a body is treated as a raw block, which then
        // fails to decompress.
        let is_readable =
            |rest: &&[u8]| rest.first_chunk().is_some_and(|version| i32::from_be_bytes(*version) >= VERSION);
        let framed = body.strip_prefix(&MAGIC).filter(is_readable).and_then(|rest| rest.get(8..));
        Self {
            rest: framed.unwrap_or(body),
            is_framed: framed.is_some(),
            block: Vec::new(),
            block_at: 0,
            max_block_bytes,
        }
    }

    fn next_block(&mut self) -> io::Result<()> {
        let compressed = if self.is_framed {
            let (length, after) = self.rest.split_first_chunk::<4>().ok_or_else(|| invalid("truncated block"))?;
            let length = usize::try_from(i32::from_be_bytes(*length)).map_err(|_| invalid("negative block length"))?;
            let (block, after) = after.split_at_checked(length).ok_or_else(|| invalid("truncated block"))?;
            self.rest = after;
            block
        } else {
            std::mem::take(&mut self.rest)
        };

        let claimed = snap::raw::decompress_len(compressed)?;
        if claimed > compressed.len().saturating_mul(MAX_EXPANSION) {
            return Err(invalid("the block's declared size exceeds snappy's maximum expansion"));
        }
        if claimed as u64 > self.max_block_bytes {
            return Err(io::ErrorKind::FileTooLarge.into());
        }

        self.block.resize(claimed, 0);
        self.block_at = 0;
        snap::raw::Decoder::new().decompress(compressed, &mut self.block)?;
        Ok(())
    }
}

impl Read for Reader<'_> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        while self.block_at == self.block.len() {
            if self.rest.is_empty() {
                return Ok(0);
            }
            self.next_block()?;
        }

        let mut unread = self.block.get(self.block_at..).unwrap_or_default();
        let count = unread.read(out)?;
        self.block_at += count;
        Ok(count)
    }
}

fn invalid(what: &'static str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what)
}
