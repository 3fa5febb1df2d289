//! When the records of a segment arrived in the cluster, which is when their retention begins (ADR 0053).
//!
//! The file's modification time stores that. A copy of the records makes it too late: to another replica or log
//! directory, by compaction, or by an erasure. So a copy *inherits* the time of its source. A wrong clock of the node
//! makes it wrong too. So after a segment has changed, its file is *dated* if its time differs.

use ottla_protocol::ids::Timestamp;
use ottla_storage_api::log::{AgeBasis, StorageError};

use super::Segment;

/// An arrival that is further ahead than this was dated by a wrong clock.
const MAX_AHEAD_MS: i64 = 3_600_000;

/// A file whose modification time is nearer to the arrival keeps it.
const TOLERANCE_MS: u64 = 1_000;

/// The arrival of a segment's last record.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Arrival {
    /// A time by which all records had arrived.
    time: Timestamp,
    /// Whether the file's modification time may differ from that.
    is_unstored: bool,
    /// When `time` was first seen to be in the future.
    ahead_since: Option<Timestamp>,
}

impl Arrival {
    pub(super) const fn at(time: Timestamp) -> Self {
        Self { time, is_unstored: false, ahead_since: None }
    }
}

impl Segment {
    /// Returns a time by which all records had arrived.
    pub(crate) fn arrived_at(&self) -> Timestamp {
        self.arrival.lock().time
    }

    /// Notes that records are written which had arrived by `time`.
    pub(crate) fn note_arrival(&self, time: Timestamp) {
        let mut arrival = self.arrival.lock();
        *arrival = Arrival { is_unstored: true, ..Arrival::at(arrival.time.max(time)) };
    }

    /// Gives a new copy of some records the arrival of their source.
    pub(crate) fn inherit_arrival(&self, time: Timestamp) {
        *self.arrival.lock() = Arrival { is_unstored: true, ..Arrival::at(time) };
    }

    /// Returns the time from which `retention.ms` counts.
    ///
    /// An arrival in the future counts from when that was noticed. It is not overwritten, because the clock that is
    /// wrong may be the present one.
    pub(crate) fn ages_from(&self, basis: AgeBasis, now: Timestamp) -> Result<Timestamp, StorageError> {
        let largest_timestamp = self.largest_timestamp()?;

        let mut arrival = self.arrival.lock();
        let is_ahead = arrival.time.get() > now.get().saturating_add(MAX_AHEAD_MS);
        let arrived_at = if is_ahead { *arrival.ahead_since.get_or_insert(now) } else { arrival.time };
        Ok(basis.start(largest_timestamp, arrived_at))
    }

    /// Stores the arrival, so that it survives a restart. No append may run meanwhile.
    pub(crate) fn store_arrival(&self, is_active: bool) {
        let mut arrival = self.arrival.lock();
        if !arrival.is_unstored {
            return;
        }

        let disk = &self.shared.disk;
        if disk.modified(self.path()).is_ok_and(|time| time.get().abs_diff(arrival.time.get()) <= TOLERANCE_MS) {
            arrival.is_unstored = false;
        } else if disk.set_modified(self.path(), arrival.time).is_ok() {
            // The journal can still write to the file of an active segment, so look again next time.
            arrival.is_unstored = is_active;
        }
    }
}
