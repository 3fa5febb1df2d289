//! Tells saturated disks from a sick node.
//!
//! If clients write more than the disks can take, a single flush can outlast the stall timeout, on any node in turn.
//! One sick node leaves the others fast, so what shows saturation is that several nodes are late at the same time.

use super::sample::SAMPLES_PER_TIMEOUT;

/// How many of the samples of a window must have the evidence. A single pause of a disk is not enough.
const MIN_SAMPLES: u32 = 3;

/// What was late in one sample.
#[derive(Debug, Clone, Copy)]
pub(super) struct Delays {
    /// A write of this node has waited for a whole interval.
    pub(super) is_disk_late: bool,
    /// The sample itself came an interval too late.
    pub(super) was_paused: bool,
    /// Most followers were late, for reasons of their own.
    pub(super) are_followers_late: bool,
}

/// The evidence of the recent samples, one bit each, with the latest in the lowest bit.
#[derive(Debug, Default)]
pub(super) struct Saturation {
    /// A disk job of this node was late.
    local: u64,
    /// So were most of its followers.
    shared: u64,
    /// A disk job or the sample itself was late.
    delayed: u64,
}

impl Saturation {
    /// This window is short, because it delays the reaction to a single sick follower.
    const LOCAL_WINDOW: u64 = (1 << SAMPLES_PER_TIMEOUT) - 1;
    /// This one is long, because the followers catch up while this node waits for its own disk.
    const SHARED_WINDOW: u64 = (1 << (6 * SAMPLES_PER_TIMEOUT)) - 1;

    pub(super) const fn is_idle(&self) -> bool {
        self.local == 0 && self.shared == 0 && self.delayed == 0
    }

    pub(super) fn sample(&mut self, delays: Delays) {
        let Delays { is_disk_late, was_paused, are_followers_late } = delays;
        self.delayed = ((self.delayed << 1) | u64::from(is_disk_late || was_paused)) & Self::SHARED_WINDOW;
        self.local = ((self.local << 1) | u64::from(is_disk_late)) & Self::LOCAL_WINDOW;
        self.shared = ((self.shared << 1) | u64::from(is_disk_late && are_followers_late)) & Self::SHARED_WINDOW;
    }

    /// Returns whether this node's disks are too busy for it to blame a follower for being late.
    pub(super) const fn is_local(&self) -> bool {
        self.local.count_ones() >= MIN_SAMPLES || self.is_shared()
    }

    /// Returns whether this node has waited for its disks or for the CPU in each of the last four stall timeouts. A
    /// disk that hangs is found sooner, and then no longer counts.
    pub(super) fn is_often_delayed(&self) -> bool {
        (0..4).all(|timeout| (self.delayed >> (timeout * SAMPLES_PER_TIMEOUT)) & Self::LOCAL_WINDOW != 0)
    }

    /// Returns whether its followers are as busy, so that none of them would be a better leader.
    pub(super) const fn is_shared(&self) -> bool {
        self.shared.count_ones() >= MIN_SAMPLES
    }
}
