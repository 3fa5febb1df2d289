//! The LZ4 frame as Kafka writes and reads it.

use std::io::{self, Write as _};
use std::ops::RangeInclusive;

use lz4::{BlockMode, BlockSize, ContentChecksum, Encoder, EncoderBuilder, liblz4::BlockChecksum};

const MAGIC: [u8; 4] = 0x184d_2204_u32.to_le_bytes();
const VERSION_MASK: u8 = 0b1100_0000;
const VERSION_1: u8 = 0b0100_0000;
const INDEPENDENT_BLOCKS: u8 = 1 << 5;
const BLOCK_CHECKSUMS: u8 = 1 << 4;
const CONTENT_SIZE: u8 = 1 << 3;
const CONTENT_CHECKSUM: u8 = 1 << 2;
const DICTIONARY: u8 = 1;

/// The level that selects the fast compressor, as in Apache Kafka. All other levels use the high-compression one.
const FAST_LEVEL: i32 = 9;
/// The library's level for the fast compressor.
const LIBRARY_FAST_LEVEL: u32 = 0;
/// The levels of the high-compression compressor. Kafka accepts up to 17, but levels above 12 behave like 12.
const HIGH_COMPRESSION_LEVELS: RangeInclusive<i32> = 2..=12;

/// Writes one frame with independent 64 KiB blocks and only a header checksum.
pub(super) struct Writer(Encoder<Vec<u8>>);

impl Writer {
    /// Creates a writer that appends to `out`.
    pub(super) fn new(level: Option<i32>, out: Vec<u8>) -> io::Result<Self> {
        let level = level.filter(|level| *level != FAST_LEVEL).map_or(LIBRARY_FAST_LEVEL, |level| {
            level.clamp(*HIGH_COMPRESSION_LEVELS.start(), *HIGH_COMPRESSION_LEVELS.end()).unsigned_abs()
        });
        EncoderBuilder::new()
            .level(level)
            .block_size(BlockSize::Max64KB)
            .block_mode(BlockMode::Independent)
            .block_checksum(BlockChecksum::NoBlockChecksum)
            .checksum(ContentChecksum::NoChecksum)
            .build(out)
            .map(Self)
    }

    pub(super) fn write(&mut self, chunk: &[u8]) -> io::Result<()> {
        self.0.write_all(chunk)
    }

    /// Returns the output size so far, including the buffer's initial contents.
    pub(super) fn size_bytes(&self) -> usize {
        self.0.writer().len()
    }

    pub(super) fn finish(self) -> io::Result<Vec<u8>> {
        let (out, done) = self.0.finish();
        done.map(|()| out)
    }
}

/// Validates the framing without decompressing: one frame, independent blocks, an end mark and no trailing bytes.
///
/// The library also accepts linked blocks, multiple frames and a frame truncated between blocks, but Kafka's reader
/// does not.
pub(super) fn check_frame(frame: &[u8]) -> Result<(), &'static str> {
    const SHORT: &str = "truncated frame";

    let rest = frame.strip_prefix(&MAGIC).ok_or("missing frame magic")?;
    let ([flags, _block_size], mut rest) = rest.split_first_chunk::<2>().ok_or(SHORT)?;
    if flags & VERSION_MASK != VERSION_1 {
        return Err("unsupported frame version");
    }

    if flags & INDEPENDENT_BLOCKS == 0 {
        return Err("linked blocks are not supported");
    }
    if flags & DICTIONARY != 0 {
        return Err("dictionaries are not supported");
    }

    let header_checksum = 1;
    let content_size = if flags & CONTENT_SIZE == 0 { 0 } else { 8 };
    rest = rest.get(content_size + header_checksum..).ok_or(SHORT)?;

    let block_checksum = if flags & BLOCK_CHECKSUMS == 0 { 0 } else { 4 };
    loop {
        let (word, after) = rest.split_first_chunk::<4>().ok_or(SHORT)?;
        // The high bit marks an uncompressed block.
        let length = u32::from_le_bytes(*word) & 0x7fff_ffff;

        if u32::from_le_bytes(*word) == 0 {
            let content_checksum = if flags & CONTENT_CHECKSUM == 0 { 0 } else { 4 };
            return match after.len().checked_sub(content_checksum) {
                Some(0) => Ok(()),
                Some(_) => Err("trailing bytes after the frame"),
                None => Err(SHORT),
            };
        }

        // Reject an empty uncompressed block. The LZ4 library skips it, but Kafka's reader treats it as the end mark.
        if length == 0 {
            return Err("empty uncompressed block");
        }

        rest = after.get(length as usize + block_checksum..).ok_or(SHORT)?;
    }
}
