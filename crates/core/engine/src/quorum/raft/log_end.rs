//! The end of a member's log, by which Raft compares two logs.

use ottla_protocol::ids::Offset;

/// Where a log ends. The greater of two values belongs to the log that is more up to date: the later epoch wins, and
/// then the longer log (Raft paper, section 5.4.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct LogEnd {
    /// The epoch of the last record.
    pub epoch: i32,
    /// The offset after the last record.
    pub offset: Offset,
}

impl LogEnd {
    /// The end of a log that has never had a record.
    pub const EMPTY: Self = Self { epoch: 0, offset: Offset::ZERO };
}
