//! Keeps the responses small that the lag collector requests (ADR 0012).
//!
//! It names many groups at once, because it cannot know their sizes. Together, they can be most of a node's memory.

use core::cell::Cell;

use ottla_extension::tags::BRIEF_RESPONSE_TAG;
use ottla_protocol::wire::UnknownTags;

/// The size from which a brief response takes no further group.
const MAX_BYTES: usize = 1024 * 1024;

/// The size of a brief response so far.
#[derive(Debug, Default)]
pub(super) struct BriefResponse {
    size_bytes: Cell<usize>,
}

impl BriefResponse {
    /// Returns `None` unless a request with these tagged fields asks for one.
    pub(super) fn requested_by(fields: &UnknownTags) -> Option<Self> {
        BRIEF_RESPONSE_TAG.is_in(fields).then(Self::default)
    }

    /// Adds a group, unless the response is full. The first group always fits, so that each request makes progress.
    pub(super) fn admit(&self, group_bytes: usize) -> bool {
        let has_room = self.size_bytes.get() < MAX_BYTES;
        if has_room {
            self.size_bytes.set(self.size_bytes.get() + group_bytes);
        }
        has_room
    }
}
