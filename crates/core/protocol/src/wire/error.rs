//! Decoding and encoding errors.

use thiserror::Error;

/// An error decoding a message. Positions are byte offsets into the frame.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum DecodeError {
    /// The input ends in the middle of a value.
    #[error("the message is truncated: {missing} bytes are missing at byte {at}")]
    Truncated {
        /// The position where reading stopped.
        at: usize,
        /// The minimum number of additional bytes needed.
        missing: usize,
    },
    /// A length or count exceeds the remaining input.
    #[error("invalid length {length} at byte {at}: only {remaining} bytes remain")]
    Length {
        /// The position of the length field.
        at: usize,
        /// The declared length.
        length: i64,
        /// The number of bytes remaining.
        remaining: usize,
    },
    /// A field is null but is not nullable in this version.
    #[error("null in a non-nullable field at byte {at}")]
    Null {
        /// The position of the field.
        at: usize,
    },
    /// A string exceeds Kafka's limit of 32,767 bytes.
    #[error("a string of {size} bytes at byte {at} exceeds the limit of 32,767")]
    LongString {
        /// The position of the string.
        at: usize,
        /// The size of the string in bytes.
        size: usize,
    },
    /// A varint is longer than its type allows.
    #[error("the varint at byte {at} is too long")]
    Varint {
        /// The position of the varint.
        at: usize,
    },
    /// Decoding the message would exceed its memory budget.
    #[error("decoding the message exceeds its memory budget of {budget} bytes")]
    Budget {
        /// The budget in bytes.
        budget: usize,
    },
    /// There are trailing bytes after the message.
    #[error("{extra} trailing bytes at byte {at}")]
    Extra {
        /// The position of the first trailing byte.
        at: usize,
        /// The number of trailing bytes.
        extra: usize,
    },
    /// The message definition has no such version.
    #[error("{message} has no version {version}")]
    Version {
        /// The name of the message.
        message: &'static str,
        /// The requested version.
        version: i16,
    },
}

/// An error encoding a message.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum EncodeError {
    /// The message definition has no such version.
    #[error("{message} has no version {version}")]
    Version {
        /// The name of the message.
        message: &'static str,
        /// The requested version.
        version: i16,
    },
    /// A non-ignorable field is set, but does not exist in this version.
    #[error("{message} version {version} does not support the field {field}")]
    Absent {
        /// The name of the struct.
        message: &'static str,
        /// The name of the field.
        field: &'static str,
        /// The requested version.
        version: i16,
    },
    /// A field is `None` but is not nullable in this version.
    #[error("null in a field that is not nullable in this version")]
    Null,
    /// A value is too long for its length field.
    #[error("a value of {size_bytes} bytes is too long for its length field")]
    TooLong {
        /// The size of the value.
        size_bytes: usize,
    },
    /// A tag occurs twice in one struct.
    #[error("duplicate tag {tag}")]
    DuplicateTag {
        /// The duplicated tag.
        tag: u32,
    },
}
