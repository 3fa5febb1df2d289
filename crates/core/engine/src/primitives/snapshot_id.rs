//! The identity of a metadata snapshot.

use ottla_protocol::ids::Offset;

/// Identifies a snapshot by its position in the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SnapshotId {
    /// The offset after the last record that the snapshot covers.
    pub end_offset: Offset,
    /// The epoch of the last record that the snapshot covers.
    pub epoch: i32,
}
