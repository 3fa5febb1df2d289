//! The message definitions as tables, from which the tests build instances of every message.

#![allow(dead_code, reason = "the tables are complete, and the tests do not read every field")]

mod tables;

use ottla_protocol::wire::{DecodeError, EncodeError, Message, Reader, Writer};
use thiserror::Error;

pub(crate) use tables::ALL;

/// An inclusive range of versions; empty if the first is larger.
pub(crate) type VersionRange = (i16, i16);

/// The definition's `type`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MessageKind {
    /// A request's body.
    Request,
    /// A response's body.
    Response,
    /// A header.
    Header,
    /// A record of the metadata log.
    Metadata,
    /// The key of an internal topic's record.
    CoordinatorKey,
    /// The value of an internal topic's record.
    CoordinatorValue,
    /// Anything else.
    Data,
}

/// A field's type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FieldType {
    /// One byte, 0 or 1.
    Bool,
    /// 8 bits, signed.
    Int8,
    /// 16 bits, signed.
    Int16,
    /// 16 bits, unsigned.
    Uint16,
    /// 32 bits, signed.
    Int32,
    /// 32 bits, unsigned.
    Uint32,
    /// 64 bits, signed.
    Int64,
    /// IEEE 754.
    Float64,
    /// UTF-8.
    String,
    /// Bytes.
    Bytes,
    /// 16 bytes.
    Uuid,
    /// Record batches.
    Records,
    /// One of the message's structs, by index.
    Struct(usize),
    /// An array.
    Array(&'static Self),
}

/// A field.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FieldSchema {
    /// Kafka's name.
    pub(crate) name: &'static str,
    /// Its type.
    pub(crate) kind: FieldType,
    /// The versions that have the field.
    pub(crate) versions: VersionRange,
    /// The versions in which the field may be null.
    pub(crate) nullable: VersionRange,
    /// The tag, and the versions in which the field is tagged.
    pub(crate) tag: Option<(u32, VersionRange)>,
    /// Whether the field keeps the non-compact encoding in flexible versions.
    pub(crate) is_never_flexible: bool,
}

/// An error from decoding and re-encoding a message.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub(crate) enum RecodeError {
    /// Decoding failed.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// Encoding failed.
    #[error(transparent)]
    Encode(#[from] EncodeError),
}

pub(crate) fn recode<M: Message>(r: &mut Reader, w: &mut Writer, version: i16) -> Result<(), RecodeError> {
    let message = M::decode(r, version)?;
    r.finish()?;
    Ok(message.encode(w, version)?)
}

/// A row of the generated tables.
pub(crate) const fn field(
    name: &'static str,
    kind: FieldType,
    versions: VersionRange,
    nullable: VersionRange,
    tag: Option<(u32, VersionRange)>,
    is_never_flexible: bool,
) -> FieldSchema {
    FieldSchema { name, kind, versions, nullable, tag, is_never_flexible }
}

/// A struct.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StructSchema {
    /// Kafka's name.
    pub(crate) name: &'static str,
    /// Its fields, in order.
    pub(crate) fields: &'static [FieldSchema],
}

/// A message.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MessageSchema {
    /// Kafka's name.
    pub(crate) name: &'static str,
    pub(crate) kind: MessageKind,
    /// Its API key or record type.
    pub(crate) api_key: Option<i16>,
    /// Its versions.
    pub(crate) versions: VersionRange,
    /// Its flexible versions.
    pub(crate) flexible: VersionRange,
    /// Decodes and re-encodes the message in one version.
    pub(crate) recode: fn(&mut Reader, &mut Writer, i16) -> Result<(), RecodeError>,
    /// The top-level struct, followed by the nested ones.
    pub(crate) structs: &'static [StructSchema],
}
