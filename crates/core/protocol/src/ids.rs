//! Newtypes for the protocol's identifiers and positions.
//!
//! Except for `Uuid`, they are plain integers on the wire, where `-1` means "none". `from_wire` converts `-1` to
//! `None`.

use std::fmt;
use std::sync::Arc;

use base64::Engine as _;
use base64::alphabet::URL_SAFE;
use base64::display::Base64Display;
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::ErrorCode;

macro_rules! number {
    ($(#[$doc:meta])* $name:ident($repr:ty)) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
        #[derive(Serialize, Deserialize, JsonSchema)]
        #[serde(transparent)]
        #[repr(transparent)]
        pub struct $name($repr);

        impl $name {
            /// Wraps a raw value without validating it.
            #[must_use]
            pub const fn new(value: $repr) -> Self {
                Self(value)
            }

            /// Returns the raw value.
            #[must_use]
            pub const fn get(self) -> $repr {
                self.0
            }

            /// Converts a wire value, mapping the negative "none" sentinels to `None`.
            #[must_use]
            pub const fn from_wire(value: $repr) -> Option<Self> {
                if value < 0 { None } else { Some(Self(value)) }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }
    };
}

number! {
    /// The position of a record in a partition's log, starting at 0.
    ///
    /// An *end* offset is exclusive: it is the offset of the next record to be appended.
    Offset(i64)
}
number! {
    /// The leadership term of a partition or of the metadata quorum. Never decreases.
    LeaderEpoch(i32)
}
number! {
    /// The version of a partition's state in the metadata log, bumped on every change. Never decreases.
    PartitionEpoch(i32)
}
number! {
    /// The `node.id` of a broker or controller.
    NodeId(i32)
}
number! {
    /// The index of a partition within its topic.
    PartitionId(i32)
}
number! {
    /// The id of an idempotent or transactional producer (KIP-98).
    ProducerId(i64)
}
number! {
    /// Fences older instances of the same producer (KIP-98).
    ProducerEpoch(i16)
}
number! {
    /// A record's sequence number, per producer and partition. Wraps from `i32::MAX` to 0 (KIP-98).
    Sequence(i32)
}
number! {
    /// The incarnation of a broker: the offset of its registration in the metadata log (KIP-631).
    BrokerEpoch(i64)
}
number! {
    /// Milliseconds since the Unix epoch.
    Timestamp(i64)
}

/// A partition, identified by topic name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct PartitionName {
    /// The topic name.
    pub topic: Arc<str>,
    /// The partition index.
    pub partition: PartitionId,
}

impl fmt::Display for PartitionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.topic, self.partition)
    }
}

/// One incarnation of a producer. It is fenced by any incarnation with the same id and a higher epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ProducerIdAndEpoch {
    /// The producer id.
    pub id: ProducerId,
    /// The producer epoch.
    pub epoch: ProducerEpoch,
}

impl ProducerIdAndEpoch {
    /// Wraps raw values without validating them.
    #[must_use]
    pub const fn new(id: i64, epoch: i16) -> Self {
        Self { id: ProducerId(id), epoch: ProducerEpoch(epoch) }
    }

    /// Checks that a coordinator could have issued these values.
    ///
    /// # Errors
    /// INVALID_PRODUCER_ID_MAPPING for a negative id, and INVALID_PRODUCER_EPOCH for a negative epoch.
    pub const fn check_valid(self) -> Result<(), ErrorCode> {
        match (self.id.0, self.epoch.0) {
            (..0, _) => Err(ErrorCode::InvalidProducerIdMapping),
            (_, ..0) => Err(ErrorCode::InvalidProducerEpoch),
            _ => Ok(()),
        }
    }
}

impl Offset {
    /// The first offset of any log.
    pub const ZERO: Self = Self(0);

    /// Adds `count` to the offset. Returns `None` on overflow.
    #[must_use]
    pub const fn checked_add(self, count: u32) -> Option<Self> {
        match self.0.checked_add(count as i64) {
            Some(v) => Some(Self(v)),
            None => None,
        }
    }

    /// The offset after this one.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// Returns the number of offsets in `[earlier, self)`, or 0 if `earlier >= self`.
    #[must_use]
    pub const fn distance_from(self, earlier: Self) -> u64 {
        if self.0 > earlier.0 { self.0.abs_diff(earlier.0) } else { 0 }
    }
}

impl LeaderEpoch {
    /// The epoch after this one.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

impl Sequence {
    /// Advances the sequence by `delta`, wrapping from `i32::MAX` to 0.
    #[must_use]
    pub const fn advance_wrapping(self, delta: i32) -> Self {
        match self.0.checked_add(delta) {
            Some(v) => Self(v),
            None => Self(delta - (i32::MAX - self.0) - 1),
        }
    }
}

/// The text form of a [`Uuid`]. Like Java's decoder, it ignores the unused bits of the last character.
const UUID_TEXT: GeneralPurpose = GeneralPurpose::new(&URL_SAFE, NO_PAD.with_decode_allow_trailing_bits(true));

/// A 128-bit identifier. Its text form is Kafka's: URL-safe base64 without padding.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
// A `u128` is aligned to 16 bytes, which would pad every key, job and report that has a topic id.
#[repr(Rust, packed(8))]
pub struct Uuid(u128);

/// A topic's unique id. A topic that is re-created under the same name gets a new id (KIP-516).
pub type TopicId = Uuid;

impl Uuid {
    /// The all-zero UUID, which means "none".
    pub const ZERO: Self = Self(0);
    /// The topic id of `__cluster_metadata`.
    pub const METADATA_TOPIC: Self = Self(1);
    /// The mask and value of the version and variant bits of a version 4 UUID.
    const VERSION: (u128, u128) = ((0xf << 76) | (0b11 << 62), (0x4 << 76) | (0b10 << 62));

    /// Generates a random version 4 UUID. As in Apache Kafka, its text form never starts with a dash, which
    /// command-line tools would parse as an option. The version bits also rule out the reserved ids below 100.
    ///
    /// All of Ottla's random UUIDs come from here. `random_bits` must return fresh bits on every call.
    pub fn random(mut random_bits: impl FnMut() -> u128) -> Self {
        const DASH: u128 = 62;

        let (mask, version) = Self::VERSION;
        loop {
            let id = (random_bits() & !mask) | version;
            if id >> 122 != DASH {
                return Self(id);
            }
        }
    }

    /// Creates a UUID from its 128-bit value.
    #[must_use]
    pub const fn from_u128(bits: u128) -> Self {
        Self(bits)
    }

    /// Returns the 128-bit value.
    #[must_use]
    pub const fn as_u128(self) -> u128 {
        self.0
    }

    /// Creates a UUID from its big-endian wire bytes.
    #[must_use]
    pub const fn from_bytes(bytes: [u8; 16]) -> Self {
        Self(u128::from_be_bytes(bytes))
    }

    /// Returns the big-endian wire bytes.
    #[must_use]
    pub const fn to_bytes(self) -> [u8; 16] {
        self.0.to_be_bytes()
    }

    /// True for [`Uuid::ZERO`].
    #[must_use]
    pub const fn is_zero(self) -> bool {
        self.0 == 0
    }

    /// Parses the text form. Returns `None` unless `text` is 22 characters of URL-safe base64, optionally followed by
    /// `=` padding.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut bytes = [0; 16];
        let len = UUID_TEXT.decode_slice(text.trim_end_matches('='), &mut bytes).ok()?;
        (len == bytes.len()).then(|| Self::from_bytes(bytes))
    }
}

impl fmt::Display for Uuid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Base64Display::new(&self.to_bytes(), &UUID_TEXT).fmt(f)
    }
}

impl Serialize for Uuid {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Uuid {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::parse(&String::deserialize(deserializer)?).ok_or_else(|| de::Error::custom("not a UUID in base64"))
    }
}

impl fmt::Debug for Uuid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Identifies a partition's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LogId {
    /// The topic id.
    pub topic_id: TopicId,
    /// The partition index.
    pub partition: PartitionId,
}

impl LogId {
    /// `__cluster_metadata-0`.
    pub const METADATA: Self = Self { topic_id: Uuid::METADATA_TOPIC, partition: PartitionId::new(0) };
}

impl fmt::Display for LogId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic_id, self.partition)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sequences_wrap_to_zero_and_are_never_negative() {
        assert_eq!(Sequence::new(i32::MAX).advance_wrapping(1), Sequence::new(0));
        assert_eq!(Sequence::new(i32::MAX - 2).advance_wrapping(5), Sequence::new(2));
        assert_eq!(Sequence::new(7).advance_wrapping(3), Sequence::new(10));
    }

    #[test]
    fn random_uuid_never_starts_with_a_dash() {
        // Cycle through all 64 possible first characters.
        let mut first = 0;
        let mut bits = || {
            first = (first + 1) % 64;
            (first << 122) | (u128::MAX >> 6)
        };
        for _ in 0..63 {
            let id = Uuid::random(&mut bits);
            assert!(!id.to_string().starts_with('-'), "{id}");
            assert_eq!(((id.as_u128() >> 76) & 0xf, (id.as_u128() >> 62) & 0b11), (4, 0b10), "{id}");
        }
    }

    #[test]
    fn uuid_text_format_matches_kafka() {
        // Kafka's text forms of the metadata topic id and the zero UUID.
        assert_eq!(Uuid::METADATA_TOPIC.to_string(), "AAAAAAAAAAAAAAAAAAAAAQ");
        assert_eq!(Uuid::ZERO.to_string(), "AAAAAAAAAAAAAAAAAAAAAA");
        for bits in [0, 1, u128::MAX, 0x0123_4567_89ab_cdef_0011_2233_4455_6677] {
            let id = Uuid::from_u128(bits);
            assert_eq!(Uuid::parse(&id.to_string()), Some(id));
        }
        assert_eq!(Uuid::parse("short"), None);
        assert_eq!(Uuid::parse("!!!!!!!!!!!!!!!!!!!!!!"), None);
    }
}
