//! Damage to the files of the metadata log, and the job that replaces a damaged log.

use bytes::Bytes;
use ottla_protocol::ids::Offset;

use super::LogOpen;

/// Damage that the startup scan found in the metadata log or its snapshots. The log must be rebuilt before it is
/// opened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetadataDamage {
    /// The damaged files and offsets, for the operator.
    pub detail: String,
    /// The first offset of `intact`, or the end offset of the latest intact snapshot if `intact` is empty.
    pub start: Offset,
    /// The intact batches that continue the latest intact snapshot without a gap.
    pub intact: Bytes,
    /// What the log had beyond `intact`.
    pub loss: MetadataLoss,
}

/// The records that a damaged metadata log has lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MetadataLoss {
    /// No record is lost.
    None,
    /// The damage is of a kind that a power loss can cause, so the lost records may never have been flushed.
    Possible,
    /// Flushed records are lost. Holds lower bounds for the log's former last epoch and end offset.
    Certain(i32, Offset),
}

/// A request to replace the metadata log's segments. The old segments and any damaged snapshots are kept under new
/// names. A crash leaves either the old log or the new one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetadataRebuild {
    /// How to open the new log.
    pub open: LogOpen,
    /// The start offset of the new log.
    pub start: Offset,
    /// The batches of the new log.
    pub batches: Bytes,
    /// If not empty, the value of [`StartupScan::salvaged_batches`](super::StartupScan::salvaged_batches) for later
    /// startups.
    pub salvaged: Bytes,
}

/// A kind of file in the metadata log's directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum MetadataFile {
    /// A log segment.
    Segment,
    /// A snapshot.
    Snapshot,
    /// `quorum-state`.
    QuorumState,
}
