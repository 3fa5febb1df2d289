//! Keeps the members from before a forced recovery from competing with the recovered quorum (ADR 0041).
//!
//! `ottla recover` gives one survivor a snapshot in which it is the only voter. The snapshot's epoch and offset are far
//! beyond any that the old quorum can have reached. So every old member looks like a replica that is behind: it
//! downloads the snapshot, and loses every election. The gap in the epochs also tells it that its voter set is void.

use ottla_protocol::ids::{NodeId, Offset};

use super::Raft;
use crate::primitives::snapshot_id::SnapshotId;

/// A recovery skips at least this many epochs. The remaining epochs allow about 200 recoveries.
const SKIPPED_EPOCHS: i32 = 1 << 23;
const SKIPPED_OFFSETS: i64 = 1 << 40;
/// Each node skips a different multiple of this too, so that the recoveries of two nodes do not share an epoch.
const EPOCHS_PER_NODE: i32 = 1 << 10;

/// Returns the id of the snapshot with which `node` recovers the quorum. `epoch` is the latest that it knows, and
/// `end_offset` the end of its log. Returns `None` if the epochs or the offsets are exhausted.
pub(crate) fn snapshot_id(node: NodeId, epoch: i32, end_offset: Offset) -> Option<SnapshotId> {
    let skipped_epochs = SKIPPED_EPOCHS + node.get() % 1000 * EPOCHS_PER_NODE;
    let epoch = epoch.checked_add(skipped_epochs).filter(|epoch| *epoch < i32::MAX - SKIPPED_EPOCHS)?;
    let end_offset = Offset::new(end_offset.get().checked_add(SKIPPED_OFFSETS)?);
    Some(SnapshotId { end_offset, epoch })
}

/// Returns whether a forced recovery lies between two epochs. Elections do not come near half of the gap, and the other
/// half allows for the epochs that the old quorum has used without the survivor.
pub(crate) const fn is_between_epochs(earlier: i32, later: i32) -> bool {
    later.saturating_sub(earlier) >= SKIPPED_EPOCHS / 2
}

/// Returns whether a forced recovery lies between two offsets.
pub(super) const fn is_between_offsets(earlier: Offset, later: Offset) -> bool {
    later.get().saturating_sub(earlier.get()) >= SKIPPED_OFFSETS / 2
}

impl Raft {
    /// Returns whether this member has learned of a forced recovery, and still has the log from before it. It must not
    /// become a candidate then, because the old voters could elect it in a later epoch than the recovered quorum's.
    /// `quorum-state` has the epoch, so this outlasts a restart.
    pub(super) const fn is_superseded(&self) -> bool {
        is_between_epochs(self.log.end().epoch, self.epoch())
    }

    /// Returns whether this voter must give every other voter the chance to respond to its pre-vote. The quorum may
    /// have been recovered while it was down, and another old voter may respond sooner than the survivor.
    pub(super) fn may_have_missed_recovery(&self) -> bool {
        !self.has_caught_up && self.voters.latest().kraft_version() > 0
    }
}
