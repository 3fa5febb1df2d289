//! The subscriptions and assignments that the consumers of a classic group embed in JoinGroup and SyncGroup.
//!
//! Each is a version (int16) followed by a message. A later version only appends fields.
//!
//! Source: the definitions of `ConsumerProtocolSubscription` and `ConsumerProtocolAssignment` (KIP-429, KIP-792).

use bytes::Bytes;

use crate::messages::ConsumerProtocolSubscription;
use crate::wire::{DecodeError, EncodeError, Message, Reader, Writer};

/// The protocol type of the groups whose members use this encoding.
pub const PROTOCOL_TYPE: &str = "consumer";

/// Encodes a subscription or an assignment at `version`, or at the latest known version if that is lower.
///
/// # Errors
/// The version is negative, or cannot represent a field.
pub fn encode<M: Message>(message: &M, version: i16) -> Result<Bytes, EncodeError> {
    let version = version.min(*M::VERSIONS.end());
    let mut w = Writer::new();
    w.i16(version);
    message.encode(&mut w, version)?;
    Ok(w.into_bytes())
}

/// Decodes a subscription or an assignment, and returns it with its version. A later version is read, and returned, as
/// the latest known one.
///
/// # Errors
/// The version is negative, or a field of that version is missing or malformed.
pub fn decode<M: Message>(bytes: Bytes) -> Result<(i16, M), DecodeError> {
    let mut r = Reader::new(bytes);
    let version = r.i16()?.min(*M::VERSIONS.end());
    Ok((version, M::decode(&mut r, version)?))
}

/// Decodes the topics of a subscription. Like Apache Kafka, this ignores the version, because some clients declare a
/// later one than they write.
///
/// # Errors
/// A field of version 0 is missing or malformed.
pub fn subscribed_topics(subscription: Bytes) -> Result<Vec<String>, DecodeError> {
    let mut r = Reader::new(subscription);
    r.i16()?;
    Ok(ConsumerProtocolSubscription::decode(&mut r, 0)?.topics)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_are_decoded_whatever_version_is_declared() {
        let subscription = ConsumerProtocolSubscription { topics: vec!["orders".into()], ..Default::default() };
        for written in ConsumerProtocolSubscription::VERSIONS {
            let encoded = encode(&subscription, written).unwrap();
            for declared in [-1_i16, 0, 1, 2, 3, 9] {
                let bytes = [&declared.to_be_bytes(), &encoded[2..]].concat();
                let topics = subscribed_topics(bytes.into());
                assert_eq!(topics, Ok(subscription.topics.clone()), "version {written}, declared as {declared}");
            }
        }

        let encoded = encode(&subscription, 0).unwrap();
        for len in 0..encoded.len() {
            assert!(subscribed_topics(encoded.slice(..len)).is_err(), "truncated to {len} bytes");
        }
    }
}
