//! Stands in for the codecs in WebAssembly, and handles only uncompressed batches.
//!
//! The explorer rejects `compression.type`, so the codecs are omitted to keep its download small.

use std::io::Read as _;

use super::error::DecompressError;
use crate::records::Compression;

/// Appends to an existing buffer.
#[derive(Debug)]
pub struct Compressor(Vec<u8>);

impl Compressor {
    /// Creates a compressor that appends to `out`.
    ///
    /// # Panics
    /// If `codec` is not [`Compression::None`].
    #[must_use]
    pub fn new(codec: Compression, _level: Option<i32>, out: Vec<u8>) -> Self {
        assert_eq!(codec, Compression::None, "the WebAssembly build has no codecs");
        Self(out)
    }

    /// Appends the next chunk.
    pub fn write(&mut self, chunk: &[u8]) {
        self.0.extend_from_slice(chunk);
    }

    /// Returns the size of the buffer.
    #[must_use]
    pub const fn size_bytes(&self) -> usize {
        self.0.len()
    }

    /// Returns the buffer.
    #[must_use]
    pub fn finish(self) -> Vec<u8> {
        self.0
    }
}

/// Reads an uncompressed body.
#[derive(Debug)]
pub struct Decompressor<'a>(&'a [u8]);

impl<'a> Decompressor<'a> {
    /// Creates a reader for a batch's body.
    ///
    /// # Errors
    /// Fails if the body is compressed or larger than `max_bytes`.
    pub fn new(codec: Compression, body: &'a [u8], max_bytes: u64) -> Result<Self, DecompressError> {
        if codec != Compression::None {
            return Err(DecompressError::Malformed { codec, detail: "the WebAssembly build has no codecs".to_owned() });
        }
        if body.len() as u64 > max_bytes {
            return Err(DecompressError::TooLarge { max_bytes });
        }
        Ok(Self(body))
    }

    /// Copies into `out` and returns the number of bytes written. Returns 0 at the end, or if `out` is empty.
    ///
    /// # Errors
    /// Never.
    pub fn read(&mut self, out: &mut [u8]) -> Result<usize, DecompressError> {
        Ok(self.0.read(out).expect("reading from a slice cannot fail"))
    }
}
