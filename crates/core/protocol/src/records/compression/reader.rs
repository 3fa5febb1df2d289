//! Decompression with a limit on the output size.

use std::fmt;
use std::io::{self, Read};

use super::error::DecompressError;
use super::{lz4, snappy};
use crate::records::Compression;

/// A streaming decompressor.
pub struct Decompressor<'a> {
    codec: Compression,
    inner: Inner<'a>,
    max_bytes: u64,
    left_bytes: u64,
}

enum Inner<'a> {
    None(&'a [u8]),
    Gzip(Box<flate2::bufread::MultiGzDecoder<&'a [u8]>>),
    Snappy(snappy::Reader<'a>),
    Lz4(::lz4::Decoder<&'a [u8]>),
    Zstd(zstd::stream::read::Decoder<'static, &'a [u8]>),
}

impl<'a> Decompressor<'a> {
    /// Creates a decompressor for a batch's body. Reads fail once the output exceeds `max_bytes`.
    ///
    /// # Errors
    /// [`DecompressError::Malformed`].
    pub fn new(codec: Compression, body: &'a [u8], max_bytes: u64) -> Result<Self, DecompressError> {
        let malformed = |detail: String| DecompressError::Malformed { codec, detail };
        let inner = match codec {
            Compression::None => Inner::None(body),
            Compression::Gzip => Inner::Gzip(Box::new(flate2::bufread::MultiGzDecoder::new(body))),
            Compression::Snappy => Inner::Snappy(snappy::Reader::new(body, max_bytes)),
            Compression::Lz4 => {
                lz4::check_frame(body).map_err(|what| malformed(what.to_owned()))?;
                Inner::Lz4(::lz4::Decoder::new(body).map_err(|error| malformed(error.to_string()))?)
            }
            Compression::Zstd => {
                let decoder = zstd::stream::read::Decoder::with_buffer(body);
                Inner::Zstd(decoder.map_err(|error| malformed(error.to_string()))?)
            }
        };
        Ok(Self { codec, inner, max_bytes, left_bytes: max_bytes })
    }

    /// Decompresses into `out` and returns the number of bytes written. Returns 0 at the end, or if `out` is empty.
    ///
    /// # Errors
    /// [`DecompressError`]. The result of reading after an error is unspecified.
    pub fn read(&mut self, out: &mut [u8]) -> Result<usize, DecompressError> {
        let read = match &mut self.inner {
            Inner::None(rest) => rest.read(out),
            Inner::Gzip(decoder) => decoder.read(out),
            Inner::Snappy(reader) => reader.read(out),
            Inner::Lz4(decoder) => decoder.read(out),
            Inner::Zstd(decoder) => decoder.read(out),
        };

        let count = read.map_err(|error| self.explain(&error))?;
        let count_u64 = u64::try_from(count).unwrap_or(u64::MAX);
        match self.left_bytes.checked_sub(count_u64) {
            Some(left) => self.left_bytes = left,
            None => return Err(DecompressError::TooLarge { max_bytes: self.max_bytes }),
        }

        Ok(count)
    }

    fn explain(&self, error: &io::Error) -> DecompressError {
        if error.kind() == io::ErrorKind::FileTooLarge {
            return DecompressError::TooLarge { max_bytes: self.max_bytes };
        }
        DecompressError::Malformed { codec: self.codec, detail: error.to_string() }
    }
}

impl fmt::Debug for Decompressor<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Decompressor({:?}, {} bytes left)", self.codec, self.left_bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_raw_snappy_block_above_the_limit_is_not_decompressed() {
        let body = snap::raw::Encoder::new().compress_vec(&[0; 1000]).unwrap();
        let first_byte = |max_bytes| Decompressor::new(Compression::Snappy, &body, max_bytes).unwrap().read(&mut [0]);

        assert!(matches!(first_byte(1000), Ok(1)));
        assert!(matches!(first_byte(999), Err(DecompressError::TooLarge { max_bytes: 999 })));
    }
}
