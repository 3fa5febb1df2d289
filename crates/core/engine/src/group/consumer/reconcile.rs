//! Reconciles a member's current assignment with its target, one step per heartbeat.

use alloc::collections::BTreeMap;

use ottla_protocol::ids::{PartitionId, TopicId};

use super::member::{CurrentAssignment, MemberState, PartitionsWithEpochs, topic_partitions};
use crate::group::assign::Partitions;

/// One step of a member's reconciliation.
pub(super) struct Reconciliation<'a> {
    /// The target assignment epoch.
    pub(super) epoch: i32,
    /// The member's target assignment.
    pub(super) target: &'a Partitions,
    /// The partitions that the member reports as owned. `None` if the heartbeat omits them, in which case the member
    /// may still own everything that it was assigned.
    pub(super) owned: Option<&'a Partitions>,
    /// Whether this heartbeat changed the member's subscription.
    pub(super) has_resubscribed: bool,
    /// Returns whether the member subscribes to a topic. The target may have been computed for an older subscription.
    pub(super) is_subscribed: &'a dyn Fn(TopicId) -> bool,
    /// Returns whether another member owns a partition. A partition that is pending revocation still counts as owned.
    pub(super) is_owned_by_other: &'a dyn Fn(TopicId, PartitionId) -> bool,
}

impl Reconciliation<'_> {
    /// Returns the member's assignment after this step.
    pub(super) fn next(&self, current: &CurrentAssignment) -> CurrentAssignment {
        let has_to_wait = match current.state {
            MemberState::Stable => current.epoch == self.epoch,
            MemberState::UnrevokedPartitions => self.owns_any(&current.revoking),
            MemberState::UnreleasedPartitions | MemberState::Unknown => false,
        };
        match has_to_wait {
            false => self.advance_to_target(current),
            true if self.has_resubscribed => self.revoke_unsubscribed(current),
            true => current.clone(),
        }
    }

    /// Revokes the partitions of topics that the member no longer subscribes to, without waiting for a new target.
    fn revoke_unsubscribed(&self, current: &CurrentAssignment) -> CurrentAssignment {
        let (assigned, unsubscribed) = split(&current.assigned, |topic, _| (self.is_subscribed)(topic));
        let mut revoking = current.revoking.clone();
        for (topic, partitions) in unsubscribed {
            revoking.entry(topic).or_default().extend(partitions);
        }
        if self.owns_any(&revoking) {
            CurrentAssignment { state: MemberState::UnrevokedPartitions, assigned, revoking, ..current.clone() }
        } else {
            CurrentAssignment { assigned, ..current.clone() }
        }
    }

    fn advance_to_target(&self, current: &CurrentAssignment) -> CurrentAssignment {
        let target = |topic| self.target.get(&topic).filter(|_| (self.is_subscribed)(topic));
        let (mut assigned, revoking) =
            split(&current.assigned, |topic, partition| target(topic).is_some_and(|ids| ids.contains(&partition)));
        if self.owns_any(&revoking) {
            return CurrentAssignment {
                state: MemberState::UnrevokedPartitions,
                assigned,
                revoking,
                ..current.clone()
            };
        }
        let mut state = MemberState::Stable;
        for topic in self.target.keys().copied() {
            for partition in target(topic).into_iter().flatten().copied() {
                if (self.is_owned_by_other)(topic, partition) {
                    state = MemberState::UnreleasedPartitions;
                } else {
                    // A partition that the member already has keeps its assignment epoch.
                    assigned.entry(topic).or_default().entry(partition).or_insert(self.epoch);
                }
            }
        }
        let previous_epoch = if current.epoch == self.epoch { current.previous_epoch } else { current.epoch };
        CurrentAssignment { epoch: self.epoch, previous_epoch, state, assigned, revoking: PartitionsWithEpochs::new() }
    }

    fn owns_any(&self, held: &PartitionsWithEpochs) -> bool {
        let is_owned = |(topic, partition)| match self.owned {
            Some(owned) => owned.get(&topic).is_some_and(|owned| owned.contains(&partition)),
            None => true,
        };
        topic_partitions(held).any(is_owned)
    }
}

/// Splits `held` into the partitions that match `is_first` and the rest.
fn split(
    held: &PartitionsWithEpochs,
    is_first: impl Fn(TopicId, PartitionId) -> bool,
) -> (PartitionsWithEpochs, PartitionsWithEpochs) {
    let (mut first, mut second) = (PartitionsWithEpochs::new(), PartitionsWithEpochs::new());
    for (topic, partitions) in held {
        let all = partitions.iter().map(|(partition, epoch)| (*partition, *epoch));
        let (yes, no): (BTreeMap<_, _>, BTreeMap<_, _>) = all.partition(|(partition, _)| is_first(*topic, *partition));
        for (side, partitions) in [(&mut first, yes), (&mut second, no)] {
            if !partitions.is_empty() {
                side.insert(*topic, partitions);
            }
        }
    }
    (first, second)
}
