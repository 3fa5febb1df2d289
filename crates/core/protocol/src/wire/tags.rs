//! Tagged fields (KIP-482).

use std::sync::Arc;

use bytes::Bytes;

use super::{EncodeError, Writer};

/// Enough for a topic id, which is the commonest tagged field.
const TYPICAL_FIELD_BYTES: usize = 16;

/// Tagged fields that are not in the message definitions. They are preserved when the message is encoded again.
///
/// Clones share the fields, so splitting a request into many parts does not multiply its size.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct UnknownTags(Option<Arc<Vec<(u32, Bytes)>>>);

impl UnknownTags {
    /// The empty set.
    pub const NONE: Self = Self(None);
    /// The approximate memory cost of one field.
    pub(super) const COST_BYTES: usize = 64;

    /// Adds a field.
    pub fn push(&mut self, tag: u32, data: Bytes) {
        Arc::make_mut(self.0.get_or_insert_default()).push((tag, data));
    }

    /// Iterates over the fields in insertion order.
    pub fn iter(&self) -> impl Iterator<Item = (u32, &Bytes)> {
        self.0.iter().flat_map(|fields| fields.iter().map(|(tag, data)| (*tag, data)))
    }

    /// Returns the data of a field.
    #[must_use]
    pub fn get(&self, tag: u32) -> Option<&Bytes> {
        self.iter().find(|(number, _)| *number == tag).map(|(_, data)| data)
    }

    /// Whether there are no fields.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_none()
    }
}

/// Collects a struct's tagged fields so that they can be written in tag order.
#[derive(Debug, Default)]
pub struct Tags {
    fields: Vec<(u32, Vec<u8>)>,
}

impl Tags {
    /// Creates an empty collection.
    #[must_use]
    pub const fn new() -> Self {
        Self { fields: Vec::new() }
    }

    /// Adds a field.
    ///
    /// # Errors
    /// Any error returned by `write`.
    pub fn add(
        &mut self,
        tag: u32,
        write: impl FnOnce(&mut Writer) -> Result<(), EncodeError>,
    ) -> Result<(), EncodeError> {
        let mut w = Writer::with_capacity(TYPICAL_FIELD_BYTES);
        write(&mut w)?;
        self.fields.push((tag, w.into_vec()));
        Ok(())
    }

    /// Writes the collected fields, merged with `unknown`.
    ///
    /// # Errors
    /// A tag occurs twice.
    pub fn finish(mut self, w: &mut Writer, unknown: &UnknownTags) -> Result<(), EncodeError> {
        self.fields.extend(unknown.iter().map(|(tag, data)| (tag, data.to_vec())));
        self.fields.sort_by_key(|(tag, _)| *tag);
        w.unsigned_varint(u32::try_from(self.fields.len()).map_err(|_| too_long(self.fields.len()))?);

        let mut last = None;
        for (tag, data) in &self.fields {
            if last == Some(*tag) {
                return Err(EncodeError::DuplicateTag { tag: *tag });
            }

            last = Some(*tag);
            w.unsigned_varint(*tag);
            w.unsigned_varint(u32::try_from(data.len()).map_err(|_| too_long(data.len()))?);
            w.raw(data);
        }

        Ok(())
    }
}

const fn too_long(size_bytes: usize) -> EncodeError {
    EncodeError::TooLong { size_bytes }
}

impl Writer {
    /// Writes a struct's unknown tagged fields. Use this only if the struct has no known tagged fields to write.
    ///
    /// # Errors
    /// A tag occurs twice.
    pub fn unknown_tags(&mut self, unknown: &UnknownTags) -> Result<(), EncodeError> {
        if unknown.is_empty() {
            self.i8(0);
            return Ok(());
        }
        Tags::new().finish(self, unknown)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clone_shares_the_fields_until_it_is_changed() {
        let mut tags = UnknownTags::NONE;
        tags.push(7, Bytes::new());
        let mut clone = tags.clone();
        assert!(Arc::ptr_eq(tags.0.as_ref().unwrap(), clone.0.as_ref().unwrap()));
        clone.push(8, Bytes::new());
        assert_eq!((tags.iter().count(), clone.iter().count()), (1, 2));
    }
}
