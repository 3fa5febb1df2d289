//! The result of a collection, and what a user may see of it.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_access::acl::ResourceType;
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;

use crate::group::GroupLag;
use crate::topic::Topic;

/// A snapshot of the lag of groups.
#[derive(Debug, Default)]
pub struct Measurement {
    /// The groups, sorted by id. A group that was measured before stays here, with unknown lag, until it is known to
    /// be deleted or no longer monitored.
    pub groups: Vec<GroupLag>,
    /// Why a group that was named or listed could not be read.
    pub errors: OrdMap<String, ErrorCode>,
    /// Whether groups were left out because of the collector's memory limit. They count as unmonitored.
    pub is_over_budget: bool,
    /// `__consumer_offsets`, if it exists and its leaders were to list their groups.
    pub(crate) offsets_topic: Option<Topic>,
    /// The brokers that listed their groups, each with the number of groups that it does not monitor.
    pub(crate) listed: OrdMap<NodeId, u64>,
    /// The limit on groups without members that each coordinator was given, in addition to its own.
    pub(crate) max_empty: Option<u32>,
}

impl Measurement {
    /// Returns whether every group of the cluster was read.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.has_all_monitored() && self.unmonitored() == 0
    }

    /// Returns whether every coordinator listed its monitored groups, and each of them was read. Otherwise, the
    /// affected groups that were measured before are kept with unknown lag, and the others are missing.
    #[must_use]
    pub fn has_all_monitored(&self) -> bool {
        self.offsets_topic.iter().flat_map(|topic| &*topic.leaders).all(|leader| self.has_listed(leader.node))
            && !self.errors.keys().any(|id| self.is_unread(id))
    }

    /// Returns whether monitored groups may be missing because only the priority groups were requested.
    #[must_use]
    pub fn is_partial(&self) -> bool {
        self.max_empty.is_some() && self.unmonitored() > 0
    }

    /// Returns the number of groups that their coordinators or the memory limit have left out.
    #[must_use]
    pub fn unmonitored(&self) -> u64 {
        self.listed.values().copied().fold(0, u64::saturating_add)
    }

    /// Returns the coordinator of a group that may be missing only because it is not monitored.
    #[must_use]
    pub fn unmonitored_on(&self, group_id: &str) -> Option<NodeId> {
        let coordinator = self.offsets_topic.as_ref()?.coordinator(group_id)?;
        let is_missing = self.groups.binary_search_by(|lag| (*lag.group.id).cmp(group_id)).is_err();
        (is_missing && *self.listed.get(&coordinator)? > 0).then_some(coordinator)
    }

    /// Returns whether this measurement would include the group if it existed.
    #[must_use]
    pub fn covers(&self, group_id: &str) -> bool {
        self.has_reached_coordinator(group_id) && self.unmonitored_on(group_id).is_none()
    }

    /// Returns whether this is a measurement of the monitored groups, or a part of one, rather than of named groups.
    #[must_use]
    pub const fn is_of_monitored(&self) -> bool {
        self.offsets_topic.is_some()
    }

    /// Returns a copy with only the groups whose id passes `filter`.
    #[must_use]
    pub fn select(&self, filter: impl Fn(&str) -> bool) -> Self {
        let groups = self.groups.iter().filter(|lag| filter(&lag.group.id)).cloned().collect();
        let errors = self.errors.iter().filter(|(id, _)| filter(id)).map(|(id, error)| (id.clone(), *error)).collect();
        Self { groups, errors, offsets_topic: self.offsets_topic.clone(), listed: self.listed.clone(), ..*self }
    }

    pub(crate) fn has_reached_coordinator(&self, group_id: &str) -> bool {
        self.offsets_topic.as_ref().is_none_or(|topic| self.has_listed(topic.coordinator(group_id)))
            && !self.is_unread(group_id)
    }

    /// A share group cannot be read while its share coordinator is unavailable, although its coordinator lists it.
    fn is_unread(&self, group_id: &str) -> bool {
        self.errors.get(group_id).is_some_and(|error| *error != ErrorCode::GroupIdNotFound)
    }

    fn has_listed(&self, broker: Option<NodeId>) -> bool {
        broker.is_some_and(|broker| self.listed.contains_key(&broker))
    }
}

/// Removes the groups, topics and transactions that a user may not describe.
pub fn redact(groups: &mut Vec<GroupLag>, may_describe: impl Fn(ResourceType, &str) -> bool) {
    groups.retain(|lag| may_describe(ResourceType::Group, &lag.group.id));

    let mut topics = OrdMap::new();
    let mut is_visible =
        |name: &Arc<str>| *topics.entry(name.clone()).or_insert_with(|| may_describe(ResourceType::Topic, name));
    for GroupLag { group, partitions, .. } in groups {
        partitions.retain(|lag| is_visible(&lag.partition.topic));
        if !group.topics().all(&mut is_visible) {
            let group = Arc::make_mut(group);
            group.offsets.committed.retain(|partition, _| is_visible(&partition.topic));
            group.offsets.share.retain(|partition, _| is_visible(&partition.topic));
            group.offsets.uncommitted_topics.retain(&mut is_visible);
            group.offsets.idle_ms.retain(|topic, _| is_visible(topic));
            if let Some(restarts) = &mut group.offsets.restarts {
                restarts.retain(|topic, _| is_visible(topic));
            }

            for member in group.members.iter_mut().map(Arc::make_mut) {
                member.subscription.retain(&mut is_visible);
                member.assignment.iter_mut().for_each(|assigned| assigned.retain(|it| is_visible(&it.topic)));
            }
        }

        for lag in partitions {
            // Refer to the redacted member.
            lag.owner = lag.owner.as_ref().and_then(|it| group.member(&it.id)).cloned();
            lag.blocked_by.take_if(|transaction| {
                transaction.status.transactional_id().is_some_and(|id| !may_describe(ResourceType::TransactionalId, id))
            });
        }
    }
}
