//! The rule by which retention deletes a segment, on a disk or in remote storage. Its forecast uses the same functions.
//!
//! Segments go oldest first, each as soon as it has expired or is in excess.

use ottla_protocol::ids::Timestamp;

/// From when `retention.ms` counts for a segment (ADR 0053).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AgeBasis {
    /// From its largest timestamp, as in Apache Kafka.
    Timestamp,
    /// From that or from the arrival of its last record, whichever is later.
    Arrival,
}

impl AgeBasis {
    /// Returns the time from which a segment ages.
    #[must_use]
    pub fn start(self, largest_timestamp: Timestamp, arrived_at: Timestamp) -> Timestamp {
        match self {
            Self::Timestamp => largest_timestamp,
            Self::Arrival => largest_timestamp.max(arrived_at),
        }
    }
}

/// Why the start of a log advances.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeletionCause {
    /// The records have expired. Their bytes go with their segment.
    Retention,
    /// Someone wants them gone, so their bytes are erased from their segment (ADR 0049).
    Trim,
}

/// Returns the last time at which `retention.ms` keeps a segment that [ages](AgeBasis::start) from `newest`.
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
