//! The framing of `__cluster_metadata` records: frame version (1), record type and record version, each an unsigned
//! varint, followed by the record's fields.
//!
//! Source: KIP-631 ("Record Format Versions").

use bytes::Bytes;
use thiserror::Error;

pub use crate::messages::MetadataRecord;
use crate::wire::{DecodeError, EncodeError, Reader, Writer};

const FRAME_VERSION: u32 = 1;

/// An error decoding a metadata record.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum MetadataRecordError {
    /// The frame version is unsupported.
    #[error("unsupported metadata record frame version {0} (expected 1)")]
    Frame(u32),
    /// The record type is unknown.
    #[error("unknown metadata record type {0}")]
    Type(u32),
    /// The record's fields are malformed.
    #[error(transparent)]
    Fields(#[from] DecodeError),
}

impl MetadataRecord {
    /// Encodes the record in `version`, for use as the value of a log record.
    ///
    /// # Errors
    /// A field cannot be represented in `version`.
    pub fn to_value(&self, version: i16) -> Result<Bytes, EncodeError> {
        let mut w = write_frame(self.api_key(), version);
        self.encode(&mut w, version)?;
        Ok(w.into_bytes())
    }

    /// Decodes the value of a log record. Returns the record and the version it was written in.
    ///
    /// # Errors
    /// The record is malformed, has an unknown type or version, or has trailing bytes. Kafka also rejects trailing
    /// bytes in metadata records.
    pub fn from_value(value: Bytes) -> Result<(Self, i16), MetadataRecordError> {
        let mut r = Reader::new(value);
        let (kind, version) = read_frame(&mut r)?;
        let key = i16::try_from(kind).map_err(|_| MetadataRecordError::Type(kind))?;
        let record = Self::decode(key, &mut r, version)?.ok_or(MetadataRecordError::Type(kind))?;
        r.finish()?;
        Ok((record, version))
    }
}

/// Starts a record of this type and version.
#[must_use]
pub fn write_frame(kind: i16, version: i16) -> Writer {
    let mut w = Writer::new();
    for field in [FRAME_VERSION, kind.unsigned_abs().into(), version.unsigned_abs().into()] {
        w.unsigned_varint(field);
    }
    w
}

/// Reads a record's type and version.
///
/// # Errors
/// The frame is truncated, or has an unknown version.
pub fn read_frame(r: &mut Reader) -> Result<(u32, i16), MetadataRecordError> {
    match r.unsigned_varint()? {
        FRAME_VERSION => Ok((r.unsigned_varint()?, i16::try_from(r.unsigned_varint()?).unwrap_or(i16::MAX))),
        frame => Err(MetadataRecordError::Frame(frame)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::Uuid;
    use crate::messages::TopicRecord;

    #[test]
    fn topic_record_framing_matches_kafka() {
        let record =
            MetadataRecord::from(TopicRecord { name: "a".into(), topic_id: Uuid::from_u128(7), ..Default::default() });
        let value = record.to_value(0).unwrap();
        assert_eq!(&value[..5], [1, 2, 0, 2, b'a']);
        assert_eq!(MetadataRecord::from_value(value.clone()), Ok((record, 0)));
        assert_eq!(MetadataRecord::from_value(Bytes::from_static(&[2])), Err(MetadataRecordError::Frame(2)));
        assert_eq!(MetadataRecord::from_value(Bytes::from_static(&[1, 99, 0])), Err(MetadataRecordError::Type(99)));
        assert!(MetadataRecord::from_value(value.slice(..value.len() - 1)).is_err());
    }
}
