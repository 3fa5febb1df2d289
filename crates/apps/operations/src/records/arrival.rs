//! Estimates when records arrived in their partition, so that a scan can merge partitions.
//!
//! A producer chooses the timestamp of a record. A scan returns each partition in offset order, so if it merged by
//! timestamp, one replayed record would hold back all the newer ones behind it. But a record has arrived no earlier
//! than those before it. Its estimate is therefore the largest timestamp up to its offset. Timestamps in the future are
//! left out, because they would make all later records the newest.

use crate::{MAX_CLOCK_SKEW_MS, now_ms};

/// The estimate for a position in a partition. It must see the timestamps in offset order.
#[derive(Debug, Clone, Copy)]
pub(super) struct Arrival {
    /// The largest plausible timestamp so far.
    latest_ms: Option<i64>,
    /// Later timestamps are in the future.
    max_plausible_ms: i64,
}

impl Arrival {
    pub(super) fn new() -> Self {
        Self { latest_ms: None, max_plausible_ms: now_ms().saturating_add(MAX_CLOCK_SKEW_MS) }
    }

    /// Moves past a record or a batch with this timestamp, and returns its estimated time of arrival.
    pub(super) fn observe(&mut self, timestamp_ms: i64) -> i64 {
        if timestamp_ms <= self.max_plausible_ms {
            self.latest_ms = self.latest_ms.max(Some(timestamp_ms));
        }
        self.latest_ms.unwrap_or(timestamp_ms)
    }
}
