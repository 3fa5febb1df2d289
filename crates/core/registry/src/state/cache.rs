//! The parsed schemas that validate produced records. A parsed schema is much larger than its text, so only the most
//! recently parsed ones are kept.

use std::collections::VecDeque;
use std::sync::Arc;

use ottla_schema::Schema;

/// The limit on the text of the cached schemas, including their references.
const MAX_TEXT_BYTES: usize = 8 << 20;
/// The least that a schema counts for, because a parsed schema has a fixed overhead.
const MIN_TEXT_BYTES: usize = 512;

/// Keeps parsed schemas alive, oldest first. A lookup does not go through the cache, so that the validations of
/// different schemas share no lock. An evicted schema that is still in use is therefore parsed once more.
#[derive(Debug, Default)]
pub(super) struct Cache {
    schemas: VecDeque<(Arc<Schema>, usize)>,
    text_bytes: usize,
}

impl Cache {
    /// Adds a schema that was parsed from `text_bytes` of text, and evicts older ones to make room.
    pub(super) fn add(&mut self, schema: Arc<Schema>, text_bytes: usize) {
        let text_bytes = text_bytes.max(MIN_TEXT_BYTES);
        self.text_bytes += text_bytes;

        while self.text_bytes > MAX_TEXT_BYTES
            && let Some((_, evicted_bytes)) = self.schemas.pop_front()
        {
            self.text_bytes -= evicted_bytes;
        }

        self.schemas.push_back((schema, text_bytes));
    }
}
