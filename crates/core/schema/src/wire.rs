//! How a record identifies its schema, as Confluent's serializers write it.
//!
//! | bytes | content |
//! |---|---|
//! | 1 | 0 for an id, or 1 for a GUID |
//! | 4 or 16 | the id in big-endian order, or the GUID |
//! | variable | Protobuf only: the message indexes, as a count and then the positions, all zigzag varints |
//!
//! These bytes either precede the payload, or are the value of a record header. The message indexes are the path to a
//! message through the nested messages of its file. The most common path, `[0]`, is shortened to a count of 0.

use std::fmt;

use prost::encoding::{decode_varint, encode_varint};

use crate::limits::MAX_DEPTH;
use crate::{Format, PayloadError};

/// The header that identifies the schema of a record's key.
pub const KEY_HEADER: &[u8] = b"__key_schema_id";
/// The header that identifies the schema of a record's value.
pub const VALUE_HEADER: &[u8] = b"__value_schema_id";

const MAGIC_ID: u8 = 0;
const MAGIC_GUID: u8 = 1;

/// A schema's GUID: a hash of its content, which is the same in every registry. Displayed like a UUID.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Guid(pub [u8; 16]);

impl Guid {
    /// Parses the form that `Display` prints, ignoring case.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let guid = Self(u128::from_str_radix(&text.replace('-', ""), 16).ok()?.to_be_bytes());
        guid.to_string().eq_ignore_ascii_case(text).then_some(guid)
    }
}

impl fmt::Display for Guid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hex = format!("{:032x}", u128::from_be_bytes(self.0));
        write!(f, "{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
    }
}

/// A record's reference to a schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SchemaKey {
    /// The id that the registry assigned.
    Id(i32),
    /// The GUID.
    Guid(Guid),
}

impl fmt::Display for SchemaKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Id(id) => write!(f, "id {id}"),
            Self::Guid(guid) => write!(f, "GUID {guid}"),
        }
    }
}

/// A record's key or value, split after its schema id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Framed<'a> {
    /// The schema.
    pub key: SchemaKey,
    /// The bytes that follow the id or GUID.
    rest: &'a [u8],
    /// The payload, if the id was in a header.
    detached_payload: Option<&'a [u8]>,
}

impl<'a> Framed<'a> {
    /// Reads the schema id from `header` if there is one, or else from the start of `data`. `header` is the value of
    /// the record's last [`KEY_HEADER`] or [`VALUE_HEADER`]. Returns `None` if there is no well-formed id.
    #[must_use]
    #[inline]
    pub fn parse(header: Option<&'a [u8]>, data: &'a [u8]) -> Option<Self> {
        let (key, rest) = match header.unwrap_or(data).split_first()? {
            (&MAGIC_ID, rest) => {
                rest.split_first_chunk().map(|(id, rest)| (SchemaKey::Id(i32::from_be_bytes(*id)), rest))?
            }
            (&MAGIC_GUID, rest) => rest.split_first_chunk().map(|(guid, rest)| (SchemaKey::Guid(Guid(*guid)), rest))?,
            _ => return None,
        };
        Some(Self { key, rest, detached_payload: header.map(|_| data) })
    }

    /// Returns the message indexes and the payload, given the schema's format. Only Protobuf has indexes.
    ///
    /// # Errors
    /// The message indexes are malformed.
    pub fn split(&self, format: Format) -> Result<(Vec<u32>, &'a [u8]), PayloadError> {
        let mut rest = self.rest;
        let indexes = match format {
            Format::Protobuf => {
                read_indexes(&mut rest).ok_or_else(|| PayloadError::new("the message indexes are malformed"))?
            }
            Format::Avro | Format::Json => Vec::new(),
        };
        Ok((indexes, self.detached_payload.unwrap_or(rest)))
    }
}

/// Returns the bytes that precede a payload. Only Protobuf uses `indexes`.
#[must_use]
pub fn prefix(id: i32, format: Format, indexes: &[u32]) -> Vec<u8> {
    let mut bytes = vec![MAGIC_ID];
    bytes.extend(id.to_be_bytes());

    if format == Format::Protobuf {
        let indexes = if indexes == [0] { &[] } else { indexes };
        encode_varint((indexes.len() as u64) << 1, &mut bytes);
        indexes.iter().for_each(|index| encode_varint(u64::from(*index) << 1, &mut bytes));
    }
    bytes
}

fn read_indexes(bytes: &mut &[u8]) -> Option<Vec<u32>> {
    // Reject odd values, which stand for negative numbers in zigzag encoding.
    let mut next = || u32::try_from(decode_varint(bytes).ok().filter(|value| value % 2 == 0)? >> 1).ok();
    match next()? {
        0 => Some(vec![0]),
        count if count as usize <= MAX_DEPTH => (0..count).map(|_| next()).collect(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_indexes_have_the_documented_encoding() {
        for (indexes, encoded) in [(&[0][..], &[0][..]), (&[1], &[2, 2]), (&[1, 1], &[4, 2, 2])] {
            let mut data = prefix(258, Format::Protobuf, indexes);
            assert_eq!(data, [&[0, 0, 0, 1, 2], encoded].concat());
            data.push(9);
            let framed = Framed::parse(None, &data).unwrap();
            assert_eq!(framed.key, SchemaKey::Id(258));
            assert_eq!(framed.split(Format::Protobuf).unwrap(), (indexes.to_vec(), &[9][..]));
        }
    }

    #[test]
    fn header_takes_precedence_and_leaves_the_payload_whole() {
        let guid = Guid::parse("EF524ea1-b91e-7317-3d93-8ade36c1db32").unwrap();
        let header = [&[1][..], &guid.0, &[2, 2]].concat();
        let framed = Framed::parse(Some(&header), &[0, 0, 0, 0, 7]).unwrap();
        assert_eq!(framed.key, SchemaKey::Guid(guid));
        assert_eq!(framed.split(Format::Protobuf).unwrap(), (vec![1], &[0, 0, 0, 0, 7][..]));
    }

    #[test]
    fn malformed_prefixes_are_rejected() {
        for data in [&[][..], &[0, 0, 0, 1], &[1, 0, 0, 0, 1], b"{\"a\":1}"] {
            assert_eq!(Framed::parse(None, data), None);
        }
        for indexes in [&[][..], &[1], &[4, 2], &[2, 1], &[0xfe, 0xff, 0xff, 0xff, 0x0f]] {
            let data = [&[0, 0, 0, 0, 1], indexes].concat();
            assert!(Framed::parse(None, &data).unwrap().split(Format::Protobuf).is_err(), "{indexes:?}");
        }
    }
}
