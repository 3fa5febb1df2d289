//! What held retention allows one replica to delete (ADR 0048).

use ottla_config::topic::hold::Hold;
use ottla_protocol::ids::{LeaderEpoch, Offset};

use super::Replica;
use crate::primitives::time::Mono;

/// How long the groups' positions are trusted, since a group can go back at any time. That is long enough for the
/// retention of local and of remote segments, which follow one another.
const RELEASE_MS: i64 = 10_000;

/// It applies to the current value of `ottla.retention.hold.groups`.
#[derive(Debug, Default)]
pub(super) struct HoldState {
    /// Whether ordinary retention applies, because the disk is nearly full.
    is_suspended: bool,
    release: Option<Release>,
}

/// The permission to delete the records that all groups have read.
#[derive(Debug, Clone, Copy)]
struct Release {
    below: Offset,
    epoch: LeaderEpoch,
    until: Mono,
}

impl Replica {
    /// Returns the groups for which retention waits now.
    pub(crate) fn active_hold(&self) -> Option<&Hold> {
        if self.hold.is_suspended { None } else { self.config.hold.as_deref() }
    }

    /// Returns whether it has a hold that a nearly full disk suspends. That of dead letters never gives up a job.
    pub(crate) fn has_suspendable_hold(&self) -> bool {
        self.config.hold.as_ref().is_some_and(|hold| !hold.is_for_redrives())
    }

    pub(crate) const fn is_hold_suspended(&self) -> bool {
        self.hold.is_suspended
    }

    pub(crate) const fn set_hold_suspended(&mut self, is_suspended: bool) {
        self.hold.is_suspended = is_suspended;
    }

    /// Lets retention delete the records below an offset, for a short time.
    pub(crate) fn release_below(&mut self, below: Offset, now: Mono) {
        self.hold.release = Some(Release { below, epoch: self.leader_epoch(), until: now.plus_ms(RELEASE_MS) });
    }

    /// Returns the offset from which a leader's retention has to keep all records, or `None` if it waits for nobody.
    pub(crate) fn held_from(&self, now: Mono) -> Option<Offset> {
        self.active_hold()?;

        let release = self.hold.release.filter(|release| release.epoch == self.leader_epoch() && now <= release.until);
        Some(release.map_or(Offset::ZERO, |release| release.below))
    }
}
