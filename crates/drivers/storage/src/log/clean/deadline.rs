//! Decides when `max.compaction.lag.ms` makes a round due (KIP-354).
//!
//! Apache Kafka starts to compact once that time has passed, and seals the active segment only for a later append. Here
//! the round starts early enough to end in time, and the cleaner seals the segment itself. So a tombstone removes its
//! key's values within the lag, even if it is the last record that is ever written.

use ottla_protocol::ids::Timestamp;
use ottla_storage_api::log::StorageError;

use super::DirtyTombstones;
use crate::log::Log;
use crate::segment::Segment;

/// A round is due this long before the lag ends, or after half of a shorter lag.
const HEAD_START_MS: i64 = 60_000;
/// How long the active segment stays open for records that were overdue on arrival, unless the lag is shorter. A
/// producer that sends old timestamps would otherwise cause one round after the other.
const MIN_OPEN_MS: i64 = 60_000;

impl Log {
    /// Seals the active segment if its first record is due for compaction, or it has the first `awaited` tombstone.
    pub(crate) fn roll_if_due_for_compaction(
        &self,
        awaited: DirtyTombstones,
        now: Timestamp,
    ) -> Result<(), StorageError> {
        let is_awaited = matches!(awaited, DirtyTombstones::From(first) if first >= self.active().base);
        let is_due = is_awaited || self.roll_due_at(now)?.is_some_and(|at| now >= at);
        if is_due { self.roll_unless_empty() } else { Ok(()) }
    }

    /// Returns when the active segment has to be sealed, if it has a record and the log has a maximum lag.
    pub(super) fn roll_due_at(&self, now: Timestamp) -> Result<Option<Timestamp>, StorageError> {
        let Some(wait_ms) = self.compaction_wait_ms() else { return Ok(None) };

        // A truncation must not change the segment while its first batch is read.
        let _writer = self.writer.lock();
        let active = self.active();
        let Some(due_at) = self.compaction_due_at(&active, now)? else { return Ok(None) };

        let opened_at = active.state().created_at.filter(|at| *at <= now);
        let earliest = opened_at.map(|at| Timestamp::new(at.get().saturating_add(wait_ms.min(MIN_OPEN_MS))));
        Ok(Some(due_at).max(earliest))
    }

    /// Returns when a round has to start for the first record of a dirty segment.
    pub(super) fn compaction_due_at(
        &self,
        segment: &Segment,
        now: Timestamp,
    ) -> Result<Option<Timestamp>, StorageError> {
        let Some(wait_ms) = self.compaction_wait_ms() else { return Ok(None) };
        let Some(timestamp) = segment.first_timestamp()? else { return Ok(None) };

        // A timestamp that is missing or in the future must not delay the round.
        let is_plausible = (Timestamp::new(0)..=now).contains(&timestamp);
        let written_at = match segment.state().created_at {
            Some(appended_at) if is_plausible => appended_at.min(timestamp),
            Some(appended_at) => appended_at,
            None if is_plausible => timestamp,
            None => segment.modified()?,
        };

        Ok(Some(Timestamp::new(written_at.get().saturating_add(wait_ms))))
    }

    /// Returns the age at which a record makes a round due.
    fn compaction_wait_ms(&self) -> Option<i64> {
        let lag_ms = self.config().max_compaction_lag_ms?;
        Some(lag_ms - (lag_ms / 2).min(HEAD_START_MS))
    }
}
