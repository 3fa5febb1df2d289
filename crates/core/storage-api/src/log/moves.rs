//! The disk job that moves a log to another log directory of its node (KIP-113, ADR 0022).

use ottla_protocol::ids::{LogId, Offset, Uuid};

use super::StorageError;

/// A request for one step of a move. Only one step per log may be in flight.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogMove {
    /// The log to move.
    pub log: LogId,
    /// The `directory.id` of the log directory to move it to.
    pub target: Uuid,
    /// What to do.
    pub step: MoveStep,
    /// The maximum number of bytes of batches to copy.
    pub max_bytes: u64,
}

/// The kind of a [`LogMove`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MoveStep {
    /// Create the future log if necessary, and copy what it lacks. The log's other jobs run concurrently.
    Copy,
    /// Like `Copy`, but ordered with the log's other jobs. If the future log catches up, it replaces the log. Existing
    /// [`DerivedState`](super::DerivedState) handles stay valid.
    Swap,
    /// Delete the log's future logs, in all log directories. The log itself need not exist.
    Discard,
}

/// The result of a [`LogMove`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MoveReport {
    /// The log is still in its log directory.
    Copied(MoveProgress),
    /// The log is in the target directory.
    Swapped {
        /// The state of the future log when it replaced the log.
        progress: MoveProgress,
        /// Set if one of the two log directories has failed since.
        error: Option<StorageError>,
    },
    /// The log has no future log any more.
    Discarded,
}

/// The state of a future log after a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct MoveProgress {
    /// The bytes of batches that the step has copied.
    pub copied_bytes: u64,
    /// The total size of the future log's segments, in bytes.
    pub size_bytes: u64,
    /// The offset up to which the log has been copied. Within a segment, it is only as exact as the offset index.
    pub end_offset: Offset,
    /// Whether the step has reached the end of the log.
    pub is_caught_up: bool,
}

/// A future log found at startup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScannedFuture {
    /// The log that was being moved.
    pub log: LogId,
    /// The `directory.id` of the log directory that contains the future log.
    pub log_dir: Uuid,
    /// The path of that log directory.
    pub path: String,
}
