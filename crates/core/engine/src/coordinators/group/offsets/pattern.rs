//! Remembers the patterns of a group beyond its last member, so that a hold covers the topics that are created while
//! it is stopped (ADR 0048).
//!
//! The last record of each commit has them. Compaction keeps the latest record, so a replay ends with the latest ones.

use alloc::string::String;

use ottla_extension::tags::PATTERN_TAG;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::messages::OffsetCommitValue;

use super::Offsets;

/// A longer pattern is not stored, because every commit repeats it.
const MAX_BYTES: usize = 1024;

impl Offsets {
    /// Returns a regular expression for the patterns that the group had at its latest commit, if it had any.
    pub(crate) fn pattern(&self) -> Option<&str> {
        self.pattern.as_deref()
    }

    pub(super) fn replay_pattern(&mut self, value: &OffsetCommitValue) {
        self.pattern = PATTERN_TAG.read(&value.unknown_tagged_fields);
    }
}

/// Adds a group's pattern to the `records` of its commit.
pub fn mark_pattern(pattern: &str, records: &mut [GroupRecord]) {
    if pattern.len() <= MAX_BYTES
        && let Some(GroupRecord::OffsetCommit(_, Some(value))) = records.last_mut()
    {
        PATTERN_TAG.write(&String::from(pattern), &mut value.unknown_tagged_fields);
    }
}
