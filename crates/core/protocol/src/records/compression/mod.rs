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
//!
//! The WebAssembly build has no codecs, to keep the explorer's download small. The explorer never compresses a batch.

mod lz4;
mod reader;
mod snappy;
mod writer;

pub(super) use reader::CHUNK_BYTES;
pub use reader::{DecompressError, Decompressor, decompress};
pub use writer::{Compressor, compress};

#[cfg(test)]
mod tests;
