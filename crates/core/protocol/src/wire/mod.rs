//! The protocol's primitive types: bounded decoding and chunked encoding.
//!
//! Source: "Protocol Primitive Types" in Apache Kafka's protocol documentation; KIP-482 for compact encodings and
//! tagged fields.

mod error;
mod reader;
mod tags;
mod writer;

use core::ops::RangeInclusive;

pub use error::{DecodeError, EncodeError};
pub use reader::Reader;
pub use tags::{Tags, UnknownTags};
pub use writer::{Chunk, Writer};

/// A versioned protocol message.
pub trait Message: Sized + Default {
    /// The name in Kafka's definitions.
    const NAME: &'static str;
    /// The versions that can be decoded and encoded.
    const VERSIONS: RangeInclusive<i16>;

    /// Whether this version has compact encodings and tagged fields (KIP-482).
    fn is_flexible(version: i16) -> bool;

    /// Decodes the message, leaving any trailing bytes unread.
    ///
    /// # Errors
    /// The input is not valid for this version, or decoding exceeds the reader's memory budget.
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError>;

    /// Encodes the message.
    ///
    /// # Errors
    /// The version is unknown, or a field cannot be represented in it.
    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError>;
}
