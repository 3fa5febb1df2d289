//! What the storage needs in order to forecast when retention will delete a record (ADR 0050).

use std::ops::Range;

use ottla_protocol::ids::{LogId, Offset, Timestamp};

/// A request for the forecasts of some offsets of a log. It reads no records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForecastQuery {
    /// The log.
    pub log: LogId,
    /// The offsets. One below the log start offset stands for the oldest record.
    pub offsets: Vec<Offset>,
    /// Whether to count the [bytes below](ottla_extension::forecast::Forecast::bytes_below) each offset, which
    /// takes an index lookup.
    pub counts_bytes: bool,
    /// The current wall-clock time.
    pub now: Timestamp,
    /// The rate at which producers have recently written to the log.
    pub written_bytes_per_second: u64,
    /// The log's remote segments that end above its start, oldest first.
    pub remote: Vec<RemoteExtent>,
    /// Below this offset, retention applies to the remote segments instead of the local ones.
    pub uploaded_end: Offset,
}

/// What retention needs to know about a remote segment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteExtent {
    /// The offsets that the log reads from it.
    pub offsets: Range<Offset>,
    /// The size of those records.
    pub size_bytes: u64,
    /// The time from which the segment [ages](super::AgeBasis::start).
    pub ages_from: Timestamp,
}
