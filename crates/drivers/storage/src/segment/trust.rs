//! How far a segment can be trusted, and what changes that.

/// How far a segment can be trusted, apart from its known damaged ranges.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Trust {
    /// Nothing contradicts the batches or the indexes.
    #[default]
    Trusted,
    /// An operation has met damage, which a scan has yet to locate.
    Suspect,
    /// Like `Suspect`, and the damage hides the largest timestamp.
    SuspectTimestamps,
    /// A scan has found damage, and a marker file makes the next start scan the segment again.
    Marked,
    /// Like `Marked`, but the known ranges or the indexes may be outdated, so another scan is needed.
    MarkedSuspect,
}

/// An event that changes a segment's [`Trust`].
#[derive(Debug, Clone, Copy)]
pub(crate) enum TrustEvent {
    /// An operation has met something that the known damage does not explain.
    Suspected,
    /// The largest timestamp had to be estimated.
    TimestampEstimated,
    /// A truncation has discarded the largest timestamp, and with it any estimate.
    TimestampDiscarded,
    /// A scan has located all damage.
    Scanned,
    /// The marker file was created or found.
    Marked,
    /// The marker file was removed.
    Unmarked,
}

impl Trust {
    /// Returns the state after `event`.
    pub(super) const fn after(self, event: TrustEvent) -> Self {
        match (event, self) {
            (TrustEvent::Suspected, Self::Trusted) => Self::Suspect,
            (TrustEvent::TimestampEstimated, Self::Trusted | Self::Suspect) => Self::SuspectTimestamps,
            (TrustEvent::Suspected | TrustEvent::TimestampEstimated, Self::Marked) => Self::MarkedSuspect,
            (TrustEvent::TimestampDiscarded, Self::SuspectTimestamps) => Self::Suspect,
            (TrustEvent::Scanned, Self::Suspect | Self::SuspectTimestamps) => Self::Trusted,
            (TrustEvent::Scanned, Self::MarkedSuspect) => Self::Marked,
            (TrustEvent::Marked, Self::Trusted) => Self::Marked,
            (TrustEvent::Marked, Self::Suspect | Self::SuspectTimestamps) => Self::MarkedSuspect,
            (TrustEvent::Unmarked, Self::Marked) => Self::Trusted,
            (TrustEvent::Unmarked, Self::MarkedSuspect) => Self::SuspectTimestamps,
            (_, unchanged) => unchanged,
        }
    }

    /// Returns whether the segment has to be scanned.
    pub(crate) const fn is_suspect(self) -> bool {
        matches!(self, Self::Suspect | Self::SuspectTimestamps | Self::MarkedSuspect)
    }

    /// Returns whether the marker file exists. The batches must then reach the end offset, even in a compacted log.
    pub(crate) const fn is_marked(self) -> bool {
        matches!(self, Self::Marked | Self::MarkedSuspect)
    }

    /// Returns whether a lookup by timestamp may pass over batches without reading them.
    pub(crate) const fn is_searchable(self) -> bool {
        matches!(self, Self::Trusted | Self::Suspect | Self::Marked)
    }
}
