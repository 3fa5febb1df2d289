//! Stray logs: partition directories that a broker keeps, but does not serve.

use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::records::BatchHeader;

/// Identifies a stray directory until the node restarts. A stray that is found later has a higher id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct StrayId(pub u64);

/// A stray that can be compared with its partition's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StrayLog {
    /// The directory.
    pub id: StrayId,
    /// The partition that it once belonged to.
    pub log: LogId,
    /// The last batch, or `None` if the stray has no records.
    pub last_batch: Option<BatchHeader>,
    /// The first batch of the last segment, if earlier segments have records.
    pub last_segment_start: Option<BatchHeader>,
}

/// The part of a stray to delete.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StrayPart {
    /// The whole directory.
    All,
    /// The segments before [`StrayLog::last_segment_start`].
    EarlierSegments,
    /// The records below the partition's log start offset.
    Below(Offset),
}
