//! Compression.

use std::fmt;
use std::io::{self, Write};

use zstd::stream::raw::CParameter;

use super::{lz4, snappy};
use crate::records::Compression;

const IN_MEMORY: &str = "writing to a Vec cannot fail";

/// A streaming compressor that appends to an existing buffer.
pub struct Compressor(Inner);

enum Inner {
    None(Vec<u8>),
    Gzip(flate2::write::GzEncoder<Vec<u8>>),
    Snappy(Box<snappy::Writer>),
    Lz4(lz4::Writer),
    Zstd(zstd::stream::write::Encoder<'static, Vec<u8>>),
}

impl Compressor {
    /// Creates a compressor that appends to `out`. `level` is clamped to the codec's range; `None` selects its default.
    #[must_use]
    pub fn new(codec: Compression, level: Option<i32>, out: Vec<u8>) -> Self {
        Self(match codec {
            Compression::None => Inner::None(out),
            Compression::Gzip => Inner::Gzip(flate2::write::GzEncoder::new(out, gzip_level(level))),
            Compression::Snappy => Inner::Snappy(Box::new(snappy::Writer::new(out))),
            Compression::Lz4 => Inner::Lz4(lz4::Writer::new(level, out).expect(IN_MEMORY)),
            Compression::Zstd => Inner::Zstd(zstd_encoder(level, out).expect("the parameters are in range")),
        })
    }

    /// Compresses the next chunk.
    pub fn write(&mut self, chunk: &[u8]) {
        let result = match &mut self.0 {
            Inner::None(out) => out.write_all(chunk),
            Inner::Gzip(encoder) => encoder.write_all(chunk),
            Inner::Snappy(writer) => {
                writer.write(chunk);
                Ok(())
            }
            Inner::Lz4(writer) => writer.write(chunk),
            Inner::Zstd(encoder) => encoder.write_all(chunk),
        };
        result.expect(IN_MEMORY);
    }

    /// Returns the output size so far, including the buffer's initial contents but not data buffered in the codec.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        match &self.0 {
            Inner::None(out) => out.len(),
            Inner::Gzip(encoder) => encoder.get_ref().len(),
            Inner::Snappy(writer) => writer.size_bytes(),
            Inner::Lz4(writer) => writer.size_bytes(),
            Inner::Zstd(encoder) => encoder.get_ref().len(),
        }
    }

    /// Completes the stream and returns the buffer.
    #[must_use]
    pub fn finish(self) -> Vec<u8> {
        let result = match self.0 {
            Inner::None(out) => Ok(out),
            Inner::Gzip(encoder) => encoder.finish(),
            Inner::Snappy(writer) => Ok(writer.finish()),
            Inner::Lz4(writer) => writer.finish(),
            Inner::Zstd(encoder) => encoder.finish(),
        };
        result.expect(IN_MEMORY)
    }
}

/// The higher levels size their tables for an input of unknown length, which takes 700 MiB at level 22. The limits
/// here take about 10 MiB, and suit a batch of up to 2 MiB.
fn zstd_encoder(level: Option<i32>, out: Vec<u8>) -> io::Result<zstd::stream::write::Encoder<'static, Vec<u8>>> {
    let level = level.unwrap_or(zstd::DEFAULT_COMPRESSION_LEVEL);
    let mut encoder = zstd::stream::write::Encoder::new(out, level)?;
    if level > 8 {
        for limit in [CParameter::WindowLog(21), CParameter::ChainLog(20), CParameter::HashLog(20)] {
            encoder.set_parameter(limit)?;
        }
    }
    Ok(encoder)
}

impl fmt::Debug for Compressor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Compressor({} bytes)", self.size_bytes())
    }
}

fn gzip_level(level: Option<i32>) -> flate2::Compression {
    match level.map(u32::try_from) {
        Some(Ok(level)) => flate2::Compression::new(level.clamp(1, 9)),
        // Kafka uses -1 for the default level.
        Some(Err(_)) | None => flate2::Compression::default(),
    }
}
