//! The failures of accepted records, which a flush reports.

use crate::error::Error;

/// Counts the failures. Each handle of a producer remembers the count at its last flush, so that a flush of one handle
/// does not hide a failure from the others.
#[derive(Debug, Default)]
pub(super) struct Failures {
    count: u64,
    /// The count at the last flush of any handle.
    reported: u64,
    latest: Option<Error>,
}

impl Failures {
    pub(super) fn record(&mut self, error: Error) {
        self.count += 1;
        self.latest = Some(error);
    }

    pub(super) const fn reported(&self) -> u64 {
        self.reported
    }

    /// Returns the latest failure, unless the caller has already seen it. `seen` is the failure count at the caller's
    /// last flush.
    pub(super) fn report(&mut self, seen: u64) -> Option<Error> {
        self.reported = self.count;
        if self.count > seen { self.latest.clone() } else { None }
    }
}
