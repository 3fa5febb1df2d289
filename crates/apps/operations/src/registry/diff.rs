//! Compares the texts of two schemas.

use std::time::Duration;

pub use similar::ChangeTag;
use similar::TextDiff;

/// After this time, the algorithm falls back to a result that may not be minimal.
const TIMEOUT: Duration = Duration::from_millis(200);

/// Returns the lines that turn `old` into `new`. Blocks for up to about 200 ms.
#[must_use]
pub fn diff_lines<'a>(old: &'a str, new: &'a str) -> TextDiff<'a, 'a, str> {
    TextDiff::configure().timeout(TIMEOUT).diff_lines(old, new)
}
