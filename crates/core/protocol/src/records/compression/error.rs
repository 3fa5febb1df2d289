//! The error of all codecs.

use thiserror::Error;

use crate::records::Compression;

/// An error decompressing a batch.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum DecompressError {
    /// The data is not valid for the codec.
    #[error("the {codec} data is malformed: {detail}")]
    Malformed {
        /// The codec.
        codec: Compression,
        /// A human-readable description of the problem.
        detail: String,
    },
    /// The decompressed size exceeds the caller's limit.
    #[error("the decompressed records exceed {max_bytes} bytes")]
    TooLarge {
        /// The limit.
        max_bytes: u64,
    },
}
