//! The rule by which retention deletes a segment, on a disk or in remote storage. Its forecast uses the same functions.
//!
//! Segments go oldest first, each as soon as it has expired or is in excess.

use ottla_protocol::ids::Timestamp;

/// Returns the last time at which `retention.ms` keeps a segment whose largest timestamp is `newest`.
#[must_use]
pub const fn retained_until(newest: Timestamp, retention_ms: i64) -> Timestamp {
    Timestamp::new(newest.get().saturating_add(retention_ms))
}

/// Returns how many more bytes must be written after a segment before `retention.bytes` deletes it, or 0 if it is in
/// excess. `later_bytes` is the size of the segments after it.
#[must_use]
pub const fn bytes_until_excess(segment_bytes: u64, later_bytes: u64, retention_bytes: u64) -> u64 {
    // A log of exactly `retention.bytes` has no excess, so it keeps even an empty segment.
    let required_bytes = if segment_bytes == 0 { retention_bytes.saturating_add(1) } else { retention_bytes };
    required_bytes.saturating_sub(later_bytes)
}
