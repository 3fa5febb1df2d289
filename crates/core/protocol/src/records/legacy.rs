//! Recognizes the message formats v0 and v1, which Apache Kafka wrote before 0.11 and still reads (KIP-724).
//!
//! A message starts with an offset (i64), a length (i32), a CRC-32 of the rest (u32) and the magic (i8).

use super::LENGTH_PREFIX_BYTES;

const MAGIC_AT: usize = 16;

/// Returns the size in bytes of the message that starts `bytes`, or `None` unless its magic is 0 or 1.
#[must_use]
pub fn legacy_message_bytes(bytes: &[u8]) -> Option<usize> {
    let length = i32::from_be_bytes(*bytes.get(LENGTH_PREFIX_BYTES - 4..)?.first_chunk()?);
    let size_bytes = usize::try_from(length).ok()? + LENGTH_PREFIX_BYTES;
    (*bytes.get(MAGIC_AT)? < 2 && size_bytes > MAGIC_AT).then_some(size_bytes)
}

/// Returns whether `message` is exactly one intact v0 or v1 message, rather than a batch with a corrupt magic.
#[must_use]
pub fn is_legacy_message(message: &[u8]) -> bool {
    let crc = crc32fast::hash(message.get(MAGIC_AT..).unwrap_or_default());
    legacy_message_bytes(message) == Some(message.len())
        && message.get(LENGTH_PREFIX_BYTES..MAGIC_AT) == Some(&crc.to_be_bytes())
}
