//! Keeps track of the tombstones and markers that a log lacks (ADR 0046).
//!
//! The bounds record an omission before the log has it. The derived state shows it from the moment that a read can.

use ottla_extension::omissions::Omissions;
use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{LogConfig, StorageError};

use super::Log;
use super::recover::Recovered;
use crate::files::bounds::{Bounds, UNKNOWN_OMISSIONS};

impl Log {
    /// Durably replaces the omissions.
    pub(super) fn record_omissions(&self, omissions: Omissions) -> Result<(), StorageError> {
        if omissions != self.derived().omissions() {
            self.shrink_bounds(&|bounds| bounds.omissions = omissions)?;
            self.derived.set_omissions(omissions);
        }
        Ok(())
    }

    /// Returns the offset from which the cleaner must keep expired tombstones and markers, given the followers' limit.
    pub(super) fn retained_from(&self, for_followers: Option<Offset>) -> Offset {
        // A partial copy can continue only while its omissions are those of its source.
        let end = self.offsets().end;
        if self.derived().omissions().end > end {
            return Offset::ZERO;
        }
        for_followers.unwrap_or(end)
    }
}

/// Returns the omissions of a log that has just been recovered. `high_watermark` is the checkpointed one.
///
/// Apache Kafka and earlier versions do not record them. Any committed tombstone or marker may then be missing.
pub(super) fn recover(
    stored: Option<&Bounds>,
    recovered: &Recovered,
    high_watermark: Option<Offset>,
    config: &LogConfig,
) -> Omissions {
    if let Some(bounds) = stored
        && bounds.omissions != UNKNOWN_OMISSIONS
    {
        return bounds.omissions;
    }

    // The cleaner does not touch the active segment.
    let active_base = recovered.segments.last().map_or(Offset::ZERO, |active| active.base);
    let end = high_watermark.unwrap_or(active_base).min(recovered.offsets.end);

    let may_be_compacted = recovered.gaps.is_compacted || config.cleanup_policy.compact;
    if may_be_compacted && end > Offset::ZERO { Omissions::any_below(end) } else { Omissions::default() }
}
