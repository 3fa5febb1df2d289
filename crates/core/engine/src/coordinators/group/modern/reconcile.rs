//! Reconciles a member's current assignment with its target, one step per heartbeat.

use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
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
    pub(super) subscription: Option<&'a OrdSet<K>>,
    /// See [`Protocol::standby_key`](super::Protocol::standby_key).
    pub(super) standby_key: fn(&K) -> Option<K>,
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
        let target = |key: &K| if self.is_subscribed(key) { self.target.get(key) } else { None };
        let (mut assigned, mut revoking) =
            split(&current.assigned, |key, partition| target(key).is_some_and(|ids| ids.contains(&partition)));
        self.keep_standbys(current.epoch, &mut assigned, &mut revoking);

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
                    if let Some(standby) = (self.standby_key)(key) {
                        take(&mut assigned, &standby, partition);
                    }
                }
            }
        }

        let previous_epoch = if current.epoch == self.epoch { current.previous_epoch } else { current.epoch };
        CurrentAssignment { epoch: self.epoch, previous_epoch, state, assigned, revoking: OrdMap::new() }
    }

    /// Keeps a standby replica that is to be promoted until the partition is free. Turns a partition that is to be
    /// demoted into a standby replica at once, while its revocation is pending.
    fn keep_standbys(
        &self,
        epoch: i32,
        assigned: &mut AssignmentWithEpochs<K>,
        revoking: &mut AssignmentWithEpochs<K>,
    ) {
        let mut kept = Vec::new();
        for (key, partitions) in self.target {
            let Some(standby) = (self.standby_key)(key) else { continue };
            kept.extend(partitions.iter().filter(|it| take(revoking, &standby, **it)).map(|it| (standby.clone(), *it)));
        }

        let demoted = flatten(revoking).filter_map(|(key, partition)| Some(((self.standby_key)(key)?, partition)));
        kept.extend(demoted.filter(|(standby, partition)| {
            self.target.get(standby).is_some_and(|it| it.contains(partition))
                && !(self.is_unreleased)(standby, *partition)
        }));

        for (standby, partition) in kept {
            assigned.entry(standby).or_default().insert(partition, epoch);
        }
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

/// Removes a partition, and returns whether it was held.
fn take<K: Ord>(held: &mut AssignmentWithEpochs<K>, key: &K, partition: PartitionId) -> bool {
    let Some(partitions) = held.get_mut(key) else { return false };
    let was_held = partitions.remove(&partition).is_some();
    if partitions.is_empty() {
        held.remove(key);
    }
    was_held
}

/// Splits `held` into the partitions that match `is_first` and the rest.
fn split<K: Ord + Clone>(
    held: &AssignmentWithEpochs<K>,
    is_first: impl Fn(&K, PartitionId) -> bool,
) -> (AssignmentWithEpochs<K>, AssignmentWithEpochs<K>) {
    let mut first = OrdMap::new();
    let mut second = OrdMap::new();
    for (key, partitions) in held {
        let all = partitions.iter().map(|(partition, epoch)| (*partition, *epoch));
        let (yes, no): (OrdMap<_, _>, OrdMap<_, _>) = all.partition(|(partition, _)| is_first(key, *partition));
        for (side, partitions) in [(&mut first, yes), (&mut second, no)] {
            if !partitions.is_empty() {
                side.insert(key.clone(), partitions);
            }
        }
    }

    (first, second)
}
