//! Conditional appends. They let every node's schema registry write to the same partition without electing a writer.
//!
//! The leader accepts such a batch only if it would get the expected offset, and otherwise responds with
//! OFFSET_OUT_OF_RANGE. As proposed in KIP-27, the condition travels in the batch's base offset, which the checksum
//! does not cover. The field holds the expected offset plus one. Apache Kafka rejects any base offset other than 0, so
//! a leader without this extension never appends the batch unconditionally.

use bytes::Bytes;

use crate::ids::Offset;

/// The client id of the schema registry. Only its batches can be conditional.
pub const REGISTRY_CLIENT_ID: &str = "ottla-registry";
/// The protocol type of the groups with which Confluent's registry and Karapace elect their writer.
pub const REGISTRY_PROTOCOL_TYPE: &str = "sr";

/// Returns the base offset for a batch that must be appended at `expected`.
#[must_use]
pub const fn conditional_base_offset(expected: Offset) -> Offset {
    Offset::new(expected.get().saturating_add(1))
}

/// Returns a conditional batch's expected offset, and a copy of the batch with base offset 0. Returns `None` if the
/// batch is not conditional.
#[must_use]
pub fn split_condition(batch: &[u8]) -> Option<(Offset, Bytes)> {
    let (base_offset, rest) = batch.split_first_chunk()?;
    let base_offset = i64::from_be_bytes(*base_offset);
    (base_offset > 0).then(|| (Offset::new(base_offset - 1), [&[0; 8], rest].concat().into()))
}
