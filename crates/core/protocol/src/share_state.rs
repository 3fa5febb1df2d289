//! The records of `__share_group_state`: the delivery state of each share-partition (KIP-932).
//!
//! Keys and values are framed like those of [`group`](crate::group). The topic is not compacted. The state of a
//! share-partition is its latest snapshot, together with all updates that follow it.

use bytes::Bytes;

use crate::group::{decode_value, encode};
use crate::messages::{ShareSnapshotKey, ShareSnapshotValue, ShareUpdateKey, ShareUpdateValue};
use crate::wire::{DecodeError, EncodeError, Message as _, Reader};

const SNAPSHOT: i16 = 0;
const UPDATE: i16 = 1;

/// A `__share_group_state` record: a key and its value, where `None` is a tombstone.
#[derive(Debug, Clone, PartialEq)]
pub enum ShareStateRecord {
    /// The whole state of a share-partition. A tombstone deletes the state.
    Snapshot(ShareSnapshotKey, Option<ShareSnapshotValue>),
    /// A change to the state of a share-partition.
    Update(ShareUpdateKey, Option<ShareUpdateValue>),
}

impl ShareStateRecord {
    /// Encodes the record's key and value.
    ///
    /// # Errors
    /// The group id is too long.
    pub fn to_key_value(&self) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        match self {
            Self::Snapshot(key, value) => encode(SNAPSHOT, key, value.as_ref().map(|value| (0, value))),
            Self::Update(key, value) => encode(UPDATE, key, value.as_ref().map(|value| (0, value))),
        }
    }

    /// Decodes a record. Returns `None` for an unknown record type, which callers should skip.
    ///
    /// # Errors
    /// The key or value is malformed, or the value's version is unknown.
    pub fn from_key_value(key: Bytes, value: Option<Bytes>) -> Result<Option<Self>, DecodeError> {
        let mut r = Reader::new(key);
        Ok(match r.i16()? {
            SNAPSHOT => {
                Some(Self::Snapshot(ShareSnapshotKey::decode(&mut r, 0)?, value.map(decode_value).transpose()?))
            }
            UPDATE => Some(Self::Update(ShareUpdateKey::decode(&mut r, 0)?, value.map(decode_value).transpose()?)),
            _ => None,
        })
    }
}
