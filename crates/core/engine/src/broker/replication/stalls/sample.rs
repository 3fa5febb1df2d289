//! The time of a sample.

use crate::primitives::time::Mono;

/// The number of samples in `ottla.stall.timeout.ms`.
pub(super) const SAMPLES_PER_TIMEOUT: u64 = 10;

/// One look at the work in flight.
///
/// Waits are measured in samples instead of time. A node that is paused or starved takes no samples, and so does not
/// blame its disks or its followers for that time.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sample {
    /// Increases by one with each sample.
    pub(super) number: u64,
    pub(super) now: Mono,
    /// `ottla.stall.timeout.ms`.
    pub(super) timeout_ms: i64,
}

/// Returns the time between two samples, in ms.
pub(super) const fn interval_ms(timeout_ms: i64) -> i64 {
    timeout_ms / SAMPLES_PER_TIMEOUT.cast_signed()
}
