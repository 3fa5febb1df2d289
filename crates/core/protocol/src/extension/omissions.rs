//! The field in which a leader tells its followers what compaction has removed (ADR 0046).

use bytes::{Buf as _, BufMut as _, Bytes};

use super::tags::OMISSIONS_TAG;
use crate::ids::Offset;
use crate::log::Omissions;
use crate::wire::UnknownTags;

impl Omissions {
    /// Reads the omissions from a partition of a Fetch response.
    #[must_use]
    pub fn read(fields: &UnknownTags) -> Option<Self> {
        let mut field: &[u8] = fields.get(OMISSIONS_TAG)?;
        let end = Offset::from_wire(field.try_get_i64().ok()?)?;
        Some(Self { end, fingerprint: field.try_get_u64().ok()? })
    }

    /// Adds the omissions to a partition of a Fetch response.
    pub fn write(self, fields: &mut UnknownTags) {
        let mut field = Vec::new();
        field.put_i64(self.end.get());
        field.put_u64(self.fingerprint);
        fields.push(OMISSIONS_TAG, Bytes::from(field));
    }
}
