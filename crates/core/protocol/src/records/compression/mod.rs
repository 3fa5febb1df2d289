//! Compression codecs for record batches, with a limit on the decompressed size (KIP-110, KIP-390).
//!
//! - gzip: writes one RFC 1952 member and reads one or more. Levels are 1 to 9, or -1 for the default.
//! - snappy: writes the Java stream framing with 32 KiB blocks, and reads that framing or one raw block. It has no
//!   levels.
//! - lz4: writes one frame with independent 64 KiB blocks, and reads one frame with independent blocks of any size,
//!   with or without checksums. Levels are 1 to 17. As in Kafka, 9 selects the fast compressor and all others select
//!   high compression.
//! - zstd: writes one frame and reads one or more. Levels are -131072 to 22.
//!
//! Any data accepted here must be readable by every client, or consumers would be stuck on it permanently. Input that
//! Kafka's reader rejects (linked lz4 blocks, a missing end mark, trailing bytes) is therefore rejected here too.
//!
//! A decompressor never allocates based on an unchecked size in a header. Its memory use depends on the codec's window
//! or block size:
//!
//! - zstd: at most 128 MiB of address space, touched as output is produced
//! - lz4: two blocks of at most 4 MiB
//! - gzip: 32 KiB
//! - snappy: the largest block, which is at most 32 times its compressed size. A raw block holds the whole output.

mod error;
#[cfg(not(target_family = "wasm"))]
mod lz4;
#[cfg(target_family = "wasm")]
mod omitted;
#[cfg(not(target_family = "wasm"))]
mod reader;
#[cfg(not(target_family = "wasm"))]
mod snappy;
#[cfg(test)]
mod tests;
#[cfg(not(target_family = "wasm"))]
mod writer;

pub use self::error::DecompressError;
#[cfg(target_family = "wasm")]
pub use self::omitted::{Compressor, Decompressor};
#[cfg(not(target_family = "wasm"))]
pub use self::{reader::Decompressor, writer::Compressor};
use crate::records::Compression;

/// The number of bytes decompressed at a time.
pub(super) const CHUNK_BYTES: usize = 16 * 1024;

/// Decompresses a whole body. The output buffer grows incrementally, up to `max_bytes`.
///
/// # Errors
/// [`DecompressError`].
pub fn decompress(codec: Compression, body: &[u8], max_bytes: u64) -> Result<Vec<u8>, DecompressError> {
    let mut decompressor = Decompressor::new(codec, body, max_bytes)?;
    let mut out = Vec::new();
    let mut chunk = [0; CHUNK_BYTES];
    loop {
        match decompressor.read(&mut chunk)? {
            0 => return Ok(out),
            count => out.extend_from_slice(chunk.get(..count).unwrap_or_default()),
        }
    }
}

/// Compresses `body` and appends it to `out`. `level` is clamped to the codec's range; `None` selects its default.
pub fn compress(codec: Compression, level: Option<i32>, body: &[u8], out: &mut Vec<u8>) {
    let mut compressor = Compressor::new(codec, level, std::mem::take(out));
    compressor.write(body);
    *out = compressor.finish();
}
