//! What held retention allows one replica to delete (ADR 0048).

use alloc::borrow::Cow;

use ottla_config::topic::hold::{Hold, Room};
use ottla_protocol::ids::{LeaderEpoch, Offset};

use super::Replica;
use crate::primitives::time::Mono;

/// How long the groups' positions are trusted, since a group can go back at any time. That is long enough for the
/// retention of local and of remote segments, which follow one another.
const RELEASE_MS: i64 = 10_000;

/// For how long a leader keeps all held records while it hands over. After that, it frees its full disk after all.
const HANDOVER_MS: i64 = 30_000;

#[derive(Debug, Default)]
pub(super) struct HoldState {
    /// How much of the hold applies on this replica's disk.
    room: Room,
    release: Option<Release>,
    /// Until when a leader that has begun to hand over deletes nothing.
    hands_over_until: Mono,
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
    pub(crate) fn active_hold(&self) -> Option<Cow<'_, Hold>> {
        self.config.hold()?.within(self.hold.room)
    }

    /// Returns whether a nearly full disk has ended the wait for a group in the topic's list.
    pub(crate) fn is_hold_suspended(&self) -> bool {
        self.hold.room == Room::NearlyFull && self.config.hold().is_some_and(Hold::has_yielding_item)
    }

    pub(crate) const fn room(&self) -> Room {
        self.hold.room
    }

    pub(crate) fn set_room(&mut self, room: Room) {
        // With more room, retention may wait for groups that the release has left out.
        if room < self.hold.room {
            self.revoke_release();
        }
        self.hold.room = room;
    }

    /// Leaves the held records to the next leader, whose disk may have room for them.
    pub(crate) const fn keep_records_for_successor(&mut self, now: Mono) {
        self.hold.hands_over_until = now.plus_ms(HANDOVER_MS);
    }

    pub(super) const fn revoke_release(&mut self) {
        self.hold.release = None;
    }

    /// Lets retention delete the records below an offset, for a short time.
    pub(crate) fn release_below(&mut self, below: Offset, now: Mono) {
        self.hold.release = Some(Release { below, epoch: self.leader_epoch(), until: now.plus_ms(RELEASE_MS) });
    }

    /// Returns the offset from which a leader's retention has to keep all records, or `None` if it waits for nobody.
    pub(crate) fn held_from(&self, now: Mono) -> Option<Offset> {
        self.config.hold()?;
        if now < self.hold.hands_over_until {
            return Some(Offset::ZERO);
        }
        self.active_hold()?;

        let release = self.hold.release.filter(|release| release.epoch == self.leader_epoch() && now <= release.until);
        Some(release.map_or(Offset::ZERO, |release| release.below))
    }
}
