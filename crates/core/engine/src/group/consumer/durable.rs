//! The durable state of a group, which is built only from its records.

use alloc::borrow::ToOwned;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::sync::Arc;
use core::borrow::Borrow;

use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{PartitionId, TopicId};
use ottla_protocol::messages::ConsumerGroupTargetAssignmentMemberValue;
use ottla_protocol::messages::consumer_group_target_assignment_member_value::TopicPartition;

use super::State;
use super::member::{CurrentAssignment, Member, MemberState};
use crate::group::STRING_OVERHEAD_BYTES;
use crate::group::assign::Partitions;
use crate::group::epochs::Epochs;

/// The durable state. Replaying the same records always produces equal values.
#[derive(Debug, Clone, PartialEq, Default)]
pub(super) struct DurableState {
    pub(super) epochs: Epochs,
    pub(super) members: BTreeMap<Arc<str>, Member>,
    /// The target assignment of each member. A member without an entry has an empty target assignment.
    pub(super) targets: BTreeMap<Arc<str>, Partitions>,
    /// The topics that each pattern matches.
    pub(super) resolved: BTreeMap<String, BTreeSet<String>>,
    // The fields below are derived from the members, so that requests do not have to scan all members.
    /// Maps each instance id to its member id.
    pub(super) static_members: BTreeMap<String, Arc<str>>,
    /// The owner of each partition, including partitions pending revocation.
    pub(super) owners: BTreeMap<(TopicId, PartitionId), Arc<str>>,
    /// The number of members that subscribe to each topic by name.
    pub(super) names: BTreeMap<String, usize>,
    /// The number of members that subscribe to each pattern.
    pub(super) patterns: BTreeMap<String, usize>,
    /// The number of members that request each server-side assignor.
    pub(super) assignors: BTreeMap<String, usize>,
    /// The number of members in each rack.
    pub(super) racks: BTreeMap<String, usize>,
    /// The number of classic members that support each protocol (assignor).
    pub(super) classic_protocols: BTreeMap<String, usize>,
    /// The number of classic members.
    pub(super) classic_members: usize,
    /// The approximate memory used by member metadata and resolved patterns, in bytes.
    pub(super) held_bytes: usize,
    /// The number of stable members in each epoch.
    stable_members: BTreeMap<i32, usize>,
}

impl DurableState {
    pub(super) fn state(&self) -> State {
        let reconciled = self.stable_members.get(&self.epochs.assignment).copied().unwrap_or(0);
        self.epochs.state(self.members.len(), reconciled)
    }

    pub(super) fn is_subscribed(&self, topic: &str) -> bool {
        self.names.contains_key(topic) || self.resolved.values().any(|topics| topics.contains(topic))
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "offset and classic group records are ignored")]
    pub(super) fn replay(&mut self, group_id: &str, record: &GroupRecord) {
        match record {
            GroupRecord::ConsumerGroupMetadata(key, value) if key.group_id == group_id => {
                self.epochs.exists = value.is_some();
                self.epochs.group = value.as_ref().map_or(0, |value| value.epoch);
                self.epochs.metadata_hash = value.as_ref().map_or(0, |value| value.metadata_hash);
            }
            GroupRecord::ConsumerGroupMember(key, value) if key.group_id == group_id => match value {
                Some(value) => self.change(&key.member_id, |member| member.metadata = value.clone()),
                None => self.remove(&key.member_id),
            },
            GroupRecord::TargetAssignment(key, value) if key.group_id == group_id => {
                self.epochs.assignment = value.as_ref().map_or(0, |value| value.assignment_epoch);
            }
            GroupRecord::TargetAssignmentMember(key, value) if key.group_id == group_id => {
                let target = value.as_ref().map(target_from_record).filter(|target| !target.is_empty());
                match target {
                    Some(target) => self.targets.insert(Arc::from(key.member_id.as_str()), target),
                    None => self.targets.remove(key.member_id.as_str()),
                };
            }
            // Replaying a tombstone must not create the member.
            GroupRecord::CurrentAssignment(key, value)
                if key.group_id == group_id
                    && (value.is_some() || self.members.contains_key(key.member_id.as_str())) =>
            {
                let current = value.as_ref().map(CurrentAssignment::from_record).unwrap_or_default();
                self.change(&key.member_id, |member| member.current = current);
            }
            GroupRecord::RegularExpression(key, value) if key.group_id == group_id => {
                let topics: Option<BTreeSet<String>> =
                    value.as_ref().map(|value| value.topics.iter().cloned().collect());
                self.held_bytes += topics.as_ref().map_or(0, size_of_topics);
                let before = match topics {
                    Some(topics) => self.resolved.insert(key.regular_expression.clone(), topics),
                    None => self.resolved.remove(&key.regular_expression),
                };
                self.held_bytes -= before.as_ref().map_or(0, size_of_topics);
            }
            // ConsumerGroupPartitionMetadata is ignored too, since the metadata hash supersedes it.
            _ => {}
        }
    }

    /// Applies `change` to a member, creating it if needed, and updates the derived fields.
    fn change(&mut self, member_id: &str, change: impl FnOnce(&mut Member)) {
        let (member_id, mut member) = match self.members.remove_entry(member_id) {
            Some((member_id, member)) => {
                self.count(&member_id, &member, false);
                (member_id, member)
            }
            None => (Arc::from(member_id), Member::default()),
        };
        change(&mut member);
        self.count(&member_id, &member, true);
        self.members.insert(member_id, member);
    }

    fn remove(&mut self, member_id: &str) {
        if let Some((member_id, member)) = self.members.remove_entry(member_id) {
            self.count(&member_id, &member, false);
        }
    }

    fn count(&mut self, member_id: &Arc<str>, member: &Member, is_added: bool) {
        let held_bytes = STRING_OVERHEAD_BYTES + member_id.len() + member.held_bytes();
        self.held_bytes = if is_added { self.held_bytes + held_bytes } else { self.held_bytes - held_bytes };
        for name in &member.metadata.subscribed_topic_names {
            count(&mut self.names, name, is_added);
        }
        if let Some(pattern) = member.pattern() {
            count(&mut self.patterns, pattern, is_added);
        }
        if let Some(assignor) = &member.metadata.server_assignor {
            count(&mut self.assignors, assignor, is_added);
        }
        if let Some(rack) = &member.metadata.rack_id {
            count(&mut self.racks, rack, is_added);
        }
        if let Some(classic) = &member.metadata.classic_member_metadata {
            self.classic_members =
                if is_added { self.classic_members + 1 } else { self.classic_members.saturating_sub(1) };
            // A JoinGroup request may repeat a protocol. Count it only once, because the count is compared with the
            // number of members.
            let names: BTreeSet<&String> = classic.supported_protocols.iter().map(|protocol| &protocol.name).collect();
            for name in names {
                count(&mut self.classic_protocols, name, is_added);
            }
        }
        if member.current.state == MemberState::Stable {
            count(&mut self.stable_members, &member.current.epoch, is_added);
        }
        if let Some(instance_id) = &member.metadata.instance_id {
            set_owner(&mut self.static_members, instance_id, member_id, is_added);
        }
        for tp in member.current.held() {
            set_owner(&mut self.owners, &tp, member_id, is_added);
        }
    }
}

fn size_of_topics(topics: &BTreeSet<String>) -> usize {
    topics.iter().map(|topic| STRING_OVERHEAD_BYTES + topic.len()).sum()
}

/// Increments or decrements a count. Counts of zero are removed.
fn count<K, Q>(counts: &mut BTreeMap<K, usize>, key: &Q, is_increment: bool)
where
    K: Ord + Borrow<Q>,
    Q: Ord + ToOwned<Owned = K> + ?Sized,
{
    match counts.get_mut(key) {
        Some(count) if is_increment => *count += 1,
        Some(count) if *count > 1 => *count -= 1,
        Some(_) => {
            counts.remove(key);
        }
        None if is_increment => {
            counts.insert(key.to_owned(), 1);
        }
        None => {}
    }
}

/// If `is_owner` is true, makes the member the owner of `key`. Otherwise removes the entry, unless another member now
/// owns it.
fn set_owner<K: Ord + Clone>(owners: &mut BTreeMap<K, Arc<str>>, key: &K, member_id: &Arc<str>, is_owner: bool) {
    if is_owner {
        owners.insert(key.clone(), member_id.clone());
    } else if owners.get(key) == Some(member_id) {
        owners.remove(key);
    }
}

fn target_from_record(record: &ConsumerGroupTargetAssignmentMemberValue) -> Partitions {
    let topic =
        |topic: &TopicPartition| (topic.topic_id, topic.partitions.iter().copied().map(PartitionId::new).collect());
    record.topic_partitions.iter().map(topic).collect()
}
