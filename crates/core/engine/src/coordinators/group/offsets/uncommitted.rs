//! The topics that a group consumes, but has no offset in.
//!
//! A consumer that assigns itself partitions has no subscription, so lag would leave such a topic out. But it *looks
//! up* its offsets with OffsetFetch when it starts. Tools and exporters do that too, so a lookup counts only once its
//! client commits. The names are then stored with the committed offset, in [`UNCOMMITTED_TOPICS_TAG`], because the
//! consumer does not repeat its lookup for a new coordinator. They thus share the offset's memory budget and expiry.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_extension::tags::UNCOMMITTED_TOPICS_TAG;
use ottla_protocol::messages::OffsetCommitValue;

/// Bounds the names that one connection or one offset holds. It is enough for 100 names of 40 bytes.
const MAX_BYTES: usize = 4096;
/// The memory of a list that is not empty, without its text.
const OVERHEAD_BYTES: usize = 64;
/// No valid topic name contains it.
const SEPARATOR: &str = ",";

/// A sorted list of topic names with a bounded size. Most offsets have an empty one, which takes only a pointer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TopicNames(Option<Arc<Joined>>);

#[derive(Debug, PartialEq, Eq)]
struct Joined(String);

impl TopicNames {
    /// Keeps as many of `names` as fit, preferring the first ones.
    pub(crate) fn new<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        let mut kept = OrdSet::new();
        let mut left_bytes = MAX_BYTES;
        for name in names {
            let bytes = name.len() + SEPARATOR.len();
            if bytes <= left_bytes && !name.is_empty() && !name.contains(SEPARATOR) && kept.insert(name) {
                left_bytes -= bytes;
            }
        }

        if kept.is_empty() {
            return Self(None);
        }
        Self(Some(Arc::new(Joined(Vec::from_iter(kept).join(SEPARATOR)))))
    }

    /// Returns the names in the record of a committed offset.
    pub(super) fn read(value: &OffsetCommitValue) -> Self {
        match UNCOMMITTED_TOPICS_TAG.read(&value.unknown_tagged_fields) {
            Some(text) => Self::new(text.split(SEPARATOR)),
            None => Self(None),
        }
    }

    /// Adds the names to the record of a committed offset that has none.
    pub(crate) fn write(&self, value: &mut OffsetCommitValue) {
        if let Some(joined) = &self.0 {
            UNCOMMITTED_TOPICS_TAG.write(&joined.0, &mut value.unknown_tagged_fields);
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.iter().flat_map(|joined| joined.0.split(SEPARATOR))
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Returns the approximate memory of the names, in bytes.
    pub(crate) fn held_bytes(&self) -> usize {
        self.0.as_ref().map_or(0, |joined| OVERHEAD_BYTES + joined.0.len())
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;

    #[test]
    fn names_are_bounded_and_survive_a_record() {
        let many = Vec::from_iter((0..10_000).map(|index| format!("topic-{index}")));
        let names = TopicNames::new(["z", "", "a,b", "z"].into_iter().chain(many.iter().map(String::as_str)));
        assert!(names.held_bytes() <= OVERHEAD_BYTES + MAX_BYTES);
        assert_eq!(Vec::from_iter(names.iter().filter(|name| !name.starts_with("topic-"))), ["z"]);

        let mut value = OffsetCommitValue::default();
        names.write(&mut value);
        assert_eq!(TopicNames::read(&value), names);
    }
}
