//! Reconciles a member's current assignment with its target, one step per heartbeat.

use alloc::collections::{BTreeMap, BTreeSet};

use ottla_protocol::ids::PartitionId;

use super::member::{Assignment, AssignmentWithEpochs, CurrentAssignment, MemberState, flatten};

/// One step of a member's reconciliation.
pub(super) struct Reconciliation<'a, K> {
    /// The target assignment epoch.
    pub(super) epoch: i32,
    /// The member's target assignment.
    pub(super) target: &'a Assignment<K>,
    /// The partitions that the member reports as owned. `None` if the heartbeat omits them, in which case the member
    /// may still own everything that it was assigned.
    pub(super) owned: Option<&'a Assignment<K>>,
    /// Whether this heartbeat changed the member's subscription.
    pub(super) has_resubscribed: bool,
    /// See [`Protocol::subscription`](super::Protocol::subscription).
    pub(super) subscription: Option<&'a BTreeSet<K>>,
    /// See [`Protocol::is_unreleased`](super::Protocol::is_unreleased).
    pub(super) is_unreleased: &'a dyn Fn(&K, PartitionId) -> bool,
}

impl<K: Ord + Clone> Reconciliation<'_, K> {
    /// Returns the member's assignment after this step.
    pub(super) fn next(&self, current: &CurrentAssignment<K>) -> CurrentAssignment<K> {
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
    fn revoke_unsubscribed(&self, current: &CurrentAssignment<K>) -> CurrentAssignment<K> {
        let (assigned, unsubscribed) = split(&current.assigned, |key, _| self.is_subscribed(key));
        let mut revoking = current.revoking.clone();
        for (key, partitions) in unsubscribed {
            revoking.entry(key).or_default().extend(partitions);
        }
        if self.owns_any(&revoking) {
            CurrentAssignment { state: MemberState::UnrevokedPartitions, assigned, revoking, ..current.clone() }
        } else {
            CurrentAssignment { assigned, ..current.clone() }
        }
    }

    fn advance_to_target(&self, current: &CurrentAssignment<K>) -> CurrentAssignment<K> {
        let target = |key: &K| self.target.get(key).filter(|_| self.is_subscribed(key));
        let (mut assigned, revoking) =
            split(&current.assigned, |key, partition| target(key).is_some_and(|ids| ids.contains(&partition)));
        if self.owns_any(&revoking) {
            return CurrentAssignment {
                state: MemberState::UnrevokedPartitions,
                assigned,
                revoking,
                ..current.clone()
            };
        }
        let mut state = MemberState::Stable;
        for key in self.target.keys() {
            for partition in target(key).into_iter().flatten().copied() {
                if (self.is_unreleased)(key, partition) {
                    state = MemberState::UnreleasedPartitions;
                } else {
                    // A partition that the member already has keeps its assignment epoch.
                    assigned.entry(key.clone()).or_default().entry(partition).or_insert(self.epoch);
                }
            }
        }
        let previous_epoch = if current.epoch == self.epoch { current.previous_epoch } else { current.epoch };
        CurrentAssignment { epoch: self.epoch, previous_epoch, state, assigned, revoking: BTreeMap::new() }
    }

    fn is_subscribed(&self, key: &K) -> bool {
        self.subscription.is_none_or(|keys| keys.contains(key))
    }

    fn owns_any(&self, held: &AssignmentWithEpochs<K>) -> bool {
        let is_owned = |(key, partition): (&K, PartitionId)| match self.owned {
            Some(owned) => owned.get(key).is_some_and(|owned| owned.contains(&partition)),
            None => true,
        };
        flatten(held).any(is_owned)
    }
}

/// Splits `held` into the partitions that match `is_first` and the rest.
fn split<K: Ord + Clone>(
    held: &AssignmentWithEpochs<K>,
    is_first: impl Fn(&K, PartitionId) -> bool,
) -> (AssignmentWithEpochs<K>, AssignmentWithEpochs<K>) {
    let (mut first, mut second) = (BTreeMap::new(), BTreeMap::new());
    for (key, partitions) in held {
        let all = partitions.iter().map(|(partition, epoch)| (*partition, *epoch));
        let (yes, no): (BTreeMap<_, _>, BTreeMap<_, _>) = all.partition(|(partition, _)| is_first(key, *partition));
        for (side, partitions) in [(&mut first, yes), (&mut second, no)] {
            if !partitions.is_empty() {
                side.insert(key.clone(), partitions);
            }
        }
    }
    (first, second)
}
