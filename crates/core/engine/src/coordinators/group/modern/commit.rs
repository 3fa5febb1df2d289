//! OffsetCommit and OffsetFetch validation.

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::PartitionId;

use super::{AssignmentWithEpochs, ModernGroup, Protocol};

/// The first OffsetCommit version that supports member epochs.
const COMMIT_WITH_EPOCHS: i16 = 9;

impl<P: Protocol> ModernGroup<P> {
    /// Validates an offset commit for `partitions`, in which `None` is a partition that no member can own.
    ///
    /// A member with a stale epoch may still commit an offset for a partition that it has owned since that epoch, even
    /// if the partition is pending revocation (KIP-1251).
    ///
    /// # Errors
    ///
    /// Returns the error code to report for every partition of the request.
    pub(in crate::coordinators::group) fn check_commit(
        &self,
        version: i16,
        member_id: &str,
        member_epoch: i32,
        mut partitions: impl Iterator<Item = Option<(P::Key, PartitionId)>>,
    ) -> Result<(), ErrorCode> {
        if member_epoch < 0 && self.durable.members.is_empty() {
            // The sender is an admin client, or a consumer that uses manual partition assignment.
            return Ok(());
        }

        let member = self.durable.members.get(member_id).ok_or(ErrorCode::UnknownMemberId)?;
        let stale = if member.is_classic() { ErrorCode::IllegalGeneration } else { ErrorCode::StaleMemberEpoch };
        if version < COMMIT_WITH_EPOCHS && !member.is_classic() {
            return Err(ErrorCode::UnsupportedVersion);
        }

        let current = &member.current;
        let owned_at_epoch = |partition: Option<(P::Key, PartitionId)>| {
            let Some((key, partition)) = partition else { return false };
            let epoch = |held: &AssignmentWithEpochs<P::Key>| held.get(&key)?.get(&partition).copied();
            let since = epoch(&current.assigned).or_else(|| epoch(&current.revoking));
            since.is_some_and(|since| since <= member_epoch)
        };
        if member_epoch == current.epoch || (member_epoch < current.epoch && partitions.all(owned_at_epoch)) {
            Ok(())
        } else {
            Err(stale)
        }
    }

    /// Validates an OffsetFetch. A request without a member id and epoch, as sent by admin clients and classic members,
    /// is always allowed.
    ///
    /// # Errors
    ///
    /// Returns the group-level error code.
    pub(in crate::coordinators::group) fn check_fetch(
        &self,
        member_id: Option<&str>,
        member_epoch: i32,
    ) -> Result<(), ErrorCode> {
        if member_id.is_none() && member_epoch < 0 {
            return Ok(());
        }

        let member = member_id.and_then(|id| self.durable.members.get(id)).ok_or(ErrorCode::UnknownMemberId)?;
        if member.current.epoch == member_epoch {
            Ok(())
        } else if member.is_classic() {
            Err(ErrorCode::IllegalGeneration)
        } else {
            Err(ErrorCode::StaleMemberEpoch)
        }
    }
}
