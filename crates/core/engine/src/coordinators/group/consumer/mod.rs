//! Consumer groups (KIP-848): [modern groups](super::modern) that assign each subscribed partition to one member.

mod classic;
mod describe;
mod heartbeat;
mod member;
mod patterns;
mod racks;
mod records;
mod target;
#[cfg(test)]
mod tests;
mod validate;

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{PartitionId, Timestamp, TopicId, Uuid};
use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, ConsumerGroupMemberMetadataValue,
};

use super::GroupType;
use super::assign::Partitions;
use super::modern::{
    self, AnyGroup, Caller, Change, Header, LeaveReason, ModernGroup, Outcome, Protocol, Trigger, Update,
    VisibleTopics, count, set_owner,
};
use crate::api::ApiError;
use crate::config::consumer_group::{Assignor, Migration, Settings};
use crate::config::{ConfigMap, GroupsConfig, modern_group};

pub(super) type ConsumerGroup = ModernGroup<Consumer>;
pub(super) type Context<'a> = modern::Context<'a, Consumer>;
type DurableState = modern::DurableState<Consumer>;
type Member = modern::Member<Consumer>;
type CurrentAssignment = modern::CurrentAssignment<TopicId>;

/// The durable state that only a consumer group has.
#[derive(Debug, Clone, PartialEq, Default)]
pub(super) struct Consumer {
    /// The topics that each pattern matches.
    resolved: OrdMap<String, OrdSet<String>>,
    // The fields below are derived from the members.
    /// The owner of each partition, including partitions pending revocation.
    owners: OrdMap<(TopicId, PartitionId), Arc<str>>,
    /// The number of members that subscribe to each topic by name.
    names: OrdMap<String, usize>,
    /// The number of members that subscribe to each pattern.
    patterns: OrdMap<String, usize>,
    /// The number of members that request each server-side assignor.
    assignors: OrdMap<String, usize>,
    /// The number of members in each rack.
    racks: OrdMap<String, usize>,
    /// The number of classic members that support each protocol (assignor).
    classic_protocols: OrdMap<String, usize>,
    /// The number of classic members.
    classic_members: usize,
}

impl Protocol for Consumer {
    const TYPE: GroupType = GroupType::Consumer;

    type Key = TopicId;
    type Metadata = ConsumerGroupMemberMetadataValue;
    type Transient = patterns::Resolution;
    type Settings = Settings;
    type Heartbeat = ConsumerGroupHeartbeatRequest;

    fn settings<'a>(config: &'a GroupsConfig, own: &ConfigMap) -> Cow<'a, Settings> {
        let mut settings = Cow::Borrowed(&config.consumer);
        if !own.is_empty() {
            settings.to_mut().common.apply(&modern_group::CONSUMER, own);
        }
        settings
    }

    fn replay(durable: &mut DurableState, record: &GroupRecord) {
        records::replay(durable, record);
    }

    fn index(&mut self, member_id: &Arc<str>, member: &Member, is_added: bool) {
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
            let names: OrdSet<&String> = classic.supported_protocols.iter().map(|protocol| &protocol.name).collect();
            for name in names {
                count(&mut self.classic_protocols, name, is_added);
            }
        }

        for (topic, partition) in member.current.held() {
            set_owner(&mut self.owners, &(*topic, partition), member_id, is_added);
        }
    }

    fn record(group: &ConsumerGroup, update: Update<'_, Self>) -> GroupRecord {
        records::build(group.id.clone(), update)
    }

    fn delete(group: &mut ConsumerGroup, out: &mut Outcome) {
        for pattern in group.durable.protocol.resolved.keys().cloned().collect::<Vec<_>>() {
            group.write_pattern(&pattern, None, 0, Timestamp::new(0), out);
        }
    }

    fn header(request: &ConsumerGroupHeartbeatRequest) -> Header<'_> {
        let ConsumerGroupHeartbeatRequest { group_id, member_id, instance_id, member_epoch, .. } = request;
        Header { group_id, member_id, instance_id: instance_id.as_deref(), member_epoch: *member_epoch }
    }

    fn request_bytes(request: &ConsumerGroupHeartbeatRequest) -> usize {
        member::request_bytes(request)
    }

    fn replaced_bytes(_: &ConsumerGroup, member: &Member, request: &ConsumerGroupHeartbeatRequest) -> usize {
        member.replaced_bytes(request)
    }

    fn validate(version: i16, request: &ConsumerGroupHeartbeatRequest, settings: &Settings) -> Result<(), ApiError> {
        validate::validate(version, request, settings)
    }

    fn heartbeat(
        group: &mut ConsumerGroup,
        caller: &Caller<'_>,
        request: &ConsumerGroupHeartbeatRequest,
        cx: &Context<'_>,
        new_uuid: &mut dyn FnMut() -> Uuid,
        out: &mut Outcome,
    ) -> Result<ConsumerGroupHeartbeatResponse, ApiError> {
        if request.member_epoch >= 0 {
            return group.join_or_heartbeat(caller, request, cx, new_uuid, out);
        }

        group.leave(Self::header(request), cx, out)?;
        let member_id = Some(request.member_id.clone());
        let member_epoch = request.member_epoch;
        Ok(ConsumerGroupHeartbeatResponse { member_id, member_epoch, ..Default::default() })
    }

    fn metadata_hash(group: &ConsumerGroup, cx: &Context<'_>) -> i64 {
        let topics = group.subscribed(cx);
        modern::metadata_hash(&topics, &group.racks(&topics, cx))
    }

    fn assign(group: &ConsumerGroup, cx: &Context<'_>) -> Option<Vec<Partitions>> {
        Some(group.assign(cx))
    }

    fn subscription(group: &ConsumerGroup, member: &Member, cx: &Context<'_>) -> Option<OrdSet<TopicId>> {
        Some(group.topics_of(member, cx))
    }

    fn is_unreleased(group: &ConsumerGroup, member_id: &str, topic: &TopicId, partition: PartitionId) -> bool {
        group.durable.protocol.owners.get(&(*topic, partition)).is_some_and(|owner| **owner != *member_id)
    }

    fn commit_key(&self, _topic: &str, topic_id: TopicId) -> Option<TopicId> {
        Some(topic_id)
    }

    fn is_subscribed(&self, topic: &str) -> bool {
        self.names.contains_key(topic) || self.resolved.values().any(|topics| topics.contains(topic))
    }

    fn is_resolving(group: &ConsumerGroup) -> bool {
        group.transient.is_in_progress()
    }

    fn on_members_left(group: &mut ConsumerGroup, cx: &Context<'_>, out: &mut Outcome) {
        group.update_patterns(cx, out);
    }
}
