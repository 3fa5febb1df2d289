//! The bound on how much one request may parse.

use std::cell::Cell;

/// Enough to search 2,000 versions of 30 KB and then compare a schema with all of them.
const MAX_PARSED_BYTES: usize = 128 << 20;

/// Counts the bytes of schemas and references that one request has parsed.
///
/// Once the allowance is exhausted, every parse fails. That makes a valid schema look unusable, so the caller must call
/// [`Self::check`] before it trusts a result.
#[derive(Debug, Default)]
pub(crate) struct Allowance {
    spent_bytes: Cell<usize>,
}

impl Allowance {
    /// Counts `size_bytes`, and fails like [`Self::check`].
    pub(crate) fn spend(&self, size_bytes: usize) -> Result<(), String> {
        self.spent_bytes.set(self.spent_bytes.get().saturating_add(size_bytes));
        self.check()
    }

    pub(crate) const fn spent_bytes(&self) -> usize {
        self.spent_bytes.get()
    }

    /// Fails, with a message for the user, if the allowance is exhausted.
    pub(crate) fn check(&self) -> Result<(), String> {
        if self.spent_bytes.get() <= MAX_PARSED_BYTES {
            return Ok(());
        }

        Err(format!(
            "the request needs to parse more than {MAX_PARSED_BYTES} bytes of schemas and their references. Try again, \
             because a search resumes where it stopped. If the error persists, name the subject's context, use a level \
             that is not transitive, or delete old versions"
        ))
    }
}
