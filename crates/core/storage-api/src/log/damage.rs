//! Damaged records, and the disk jobs that find and repair them (ADR 0019).

use std::ops::Range;

use bytes::Bytes;
use ottla_protocol::ids::{LogId, Offset, Timestamp};

/// The known damage of one log.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LogDamage {
    /// The records that cannot be read, in offset order.
    pub ranges: Vec<DamagedRange>,
    /// Set while the producer state and the transaction indexes from this offset on have to be rebuilt. The rebuild
    /// starts once `ranges` is empty.
    pub rebuild_from: Option<Offset>,
}

impl LogDamage {
    /// Returns whether no damage is known.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.ranges.is_empty() && self.rebuild_from.is_none()
    }
}

/// Records that are corrupt, unreadable or missing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DamagedRange {
    /// The offsets of the records. Empty if the damaged bytes replaced no records.
    pub offsets: Range<Offset>,
    /// The size of the damaged bytes, or `None` if part of the range is missing from its file.
    pub size_bytes: Option<u64>,
    /// A message for the operator: the file, the position and what is wrong there.
    pub detail: String,
}

/// A request for the next step of the scrubber, which verifies logs and rebuilds the files derived from them.
///
/// The logs in which another job found damage come first. Otherwise the step continues the background pass over all
/// logs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogScrub {
    /// The current wall-clock time.
    pub now: Timestamp,
    /// The number of bytes after which a step of the background pass ends. If 0, the pass does not continue.
    pub max_bytes: u64,
    /// The pause between two background passes, in ms.
    pub interval_ms: i64,
}

/// The result of a [`LogScrub`]. Damage is published through [`DerivedState::damage`](super::DerivedState::damage).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ScrubReport {
    /// The log in which damage was suspected, if this step examined one.
    pub examined: Option<LogId>,
    /// Describes the files of that log that were rebuilt from its batches, if any.
    pub rebuilt: Option<String>,
    /// The bytes that the background pass has read.
    pub scrubbed_bytes: u64,
    /// Whether a log is waiting to be examined, so that the next step should follow without a pause.
    pub is_urgent: bool,
    /// How long after [`LogScrub::now`] the next background pass starts. `None` if a pass is in progress, or the step
    /// did not look at the pass. This is a delay, because the wall clock may change while the step runs.
    pub next_pass_in_ms: Option<i64>,
}

/// A request to replace damaged records with the batches of another replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogRepair {
    /// The log to repair.
    pub log: LogId,
    /// The start of the [`DamagedRange`]. The job does nothing if no such range exists any more.
    pub from: Offset,
    /// Committed batches from `from` or the log start offset on, whichever is higher. They are used up to the first
    /// one that is invalid or does not fit.
    pub records: Bytes,
}
