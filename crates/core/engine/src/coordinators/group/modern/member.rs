//! The durable state of a member.

use alloc::string::String;
use core::fmt::Debug;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::PartitionId;

use super::Protocol;

/// The member epoch of a static member that has left temporarily.
pub(in crate::coordinators::group) const LEAVE_GROUP_STATIC_MEMBER_EPOCH: i32 = -2;

/// Sets of partitions, by [`Protocol::Key`].
pub(in crate::coordinators::group) type Assignment<K> = OrdMap<K, OrdSet<PartitionId>>;

/// Partitions, each with the member epoch at which it was assigned (KIP-1251).
pub(in crate::coordinators::group) type AssignmentWithEpochs<K> = OrdMap<K, OrdMap<PartitionId, i32>>;

/// The state of a member's reconciliation with its target assignment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(in crate::coordinators::group) enum MemberState {
    /// The member has all partitions of the target assignment for its epoch.
    #[default]
    Stable,
    /// The member must revoke partitions before its epoch can advance.
    UnrevokedPartitions,
    /// The member is waiting for partitions that other members have not released yet.
    UnreleasedPartitions,
    /// An unrecognized state, written by a newer coordinator version.
    Unknown,
}

impl MemberState {
    /// Returns the state's number in a record. `stable` is the number of `Stable`, which depends on the group type.
    pub(in crate::coordinators::group) const fn to_wire(self, stable: i8) -> i8 {
        match self {
            Self::Stable => stable,
            Self::UnrevokedPartitions => stable + 1,
            Self::UnreleasedPartitions => stable + 2,
            Self::Unknown => 127,
        }
    }

    pub(in crate::coordinators::group) const fn from_wire(state: i8, stable: i8) -> Self {
        match state.wrapping_sub(stable) {
            0 => Self::Stable,
            1 => Self::UnrevokedPartitions,
            2 => Self::UnreleasedPartitions,
            _ => Self::Unknown,
        }
    }
}

/// A member's current assignment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::coordinators::group) struct CurrentAssignment<K> {
    /// The member epoch: 0 before the first assignment, and [`LEAVE_GROUP_STATIC_MEMBER_EPOCH`] after a temporary
    /// leave.
    pub(in crate::coordinators::group) epoch: i32,
    pub(in crate::coordinators::group) previous_epoch: i32,
    pub(in crate::coordinators::group) state: MemberState,
    pub(in crate::coordinators::group) assigned: AssignmentWithEpochs<K>,
    /// Partitions whose revocation the member has not confirmed yet.
    pub(in crate::coordinators::group) revoking: AssignmentWithEpochs<K>,
}

impl<K> Default for CurrentAssignment<K> {
    fn default() -> Self {
        let assigned = OrdMap::new();
        let revoking = OrdMap::new();
        Self { epoch: 0, previous_epoch: 0, state: MemberState::Stable, assigned, revoking }
    }
}

impl<K> CurrentAssignment<K> {
    /// Returns the assigned partitions and those pending revocation.
    pub(in crate::coordinators::group) fn held(&self) -> impl Iterator<Item = (&K, PartitionId)> {
        flatten(&self.assigned).chain(flatten(&self.revoking))
    }

    /// Like [`Self::held`], by topic or task type.
    pub(in crate::coordinators::group) fn unreleased(&self) -> Assignment<K>
    where
        K: Ord + Clone,
    {
        let mut unreleased = Assignment::<K>::new();
        for (key, partition) in self.held() {
            unreleased.entry(key.clone()).or_default().insert(partition);
        }
        unreleased
    }

    /// Returns whether the member is fully reconciled with the target assignment of `epoch`.
    pub(super) fn is_reconciled_to(&self, epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == epoch
    }
}

/// The value of a member's metadata record.
pub(in crate::coordinators::group) trait MemberMetadata:
    Debug + Clone + PartialEq + Send
{
    /// Returns the metadata of a member that has not sent a heartbeat yet.
    fn initial() -> Self;

    /// Returns the approximate memory used by the strings and lists, in bytes.
    fn held_bytes(&self) -> usize;

    /// Returns the instance id of a static member.
    fn instance_id(&self) -> Option<&String>;

    /// Returns how long the member may take to revoke partitions.
    fn rebalance_timeout_ms(&self) -> i32;

    /// Returns the member's own session timeout if it uses the classic protocol.
    fn classic_session_timeout_ms(&self) -> Option<i32> {
        None
    }
}

/// A member of a modern group.
#[derive(Debug, Clone, PartialEq)]
pub(in crate::coordinators::group) struct Member<P: Protocol> {
    pub(in crate::coordinators::group) metadata: P::Metadata,
    pub(in crate::coordinators::group) current: CurrentAssignment<P::Key>,
}

impl<P: Protocol> Default for Member<P> {
    fn default() -> Self {
        Self { metadata: P::Metadata::initial(), current: CurrentAssignment::default() }
    }
}

impl<P: Protocol> Member<P> {
    /// Returns whether the member uses the classic protocol.
    pub(in crate::coordinators::group) fn is_classic(&self) -> bool {
        self.metadata.classic_session_timeout_ms().is_some()
    }

    /// Returns the approximate memory used by the member's metadata, in bytes.
    pub(super) fn held_bytes(&self) -> usize {
        size_of::<Self>() + self.metadata.held_bytes()
    }
}

pub(super) fn flatten<K>(held: &AssignmentWithEpochs<K>) -> impl Iterator<Item = (&K, PartitionId)> {
    held.iter().flat_map(|(key, partitions)| partitions.keys().map(move |partition| (key, *partition)))
}

/// Returns the partitions without their epochs.
pub(in crate::coordinators::group) fn partitions<K: Ord + Clone>(held: &AssignmentWithEpochs<K>) -> Assignment<K> {
    held.iter().map(|(key, partitions)| (key.clone(), partitions.keys().copied().collect())).collect()
}

/// Pairs the partitions of a record with their assignment epochs. If the record has none, each partition gets the
/// member epoch. No partition can have been assigned later than that epoch.
pub(in crate::coordinators::group) fn with_epochs<'a>(
    partitions: &'a [i32],
    epochs: Option<&'a [i32]>,
    member_epoch: i32,
) -> impl Iterator<Item = (PartitionId, i32)> {
    let epochs = epochs.unwrap_or_default().iter().copied().chain(core::iter::repeat(member_epoch));
    partitions.iter().copied().map(PartitionId::new).zip(epochs)
}
