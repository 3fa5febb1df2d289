//! Share groups (KIP-932): [modern groups](super::modern) that may assign a partition to several members.
//!
//! An assignment only tells a member where to fetch. The partition's leader decides which records the member gets, so
//! nothing is revoked, and a member reaches its target in one heartbeat. A partition is assigned only after the share
//! coordinator has initialized its state ([`partitions`]).

mod heartbeat;
mod partitions;
mod records;

use alloc::borrow::Cow;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{PartitionId, TopicId, Uuid};
use ottla_protocol::messages::share_group_describe_response as described;
use ottla_protocol::messages::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, ShareGroupMemberMetadataValue,
};

use super::assign::{self, Partitions, Racks, Subscriber};
use super::modern::{
    self, AnyGroup as _, Caller, Header, MemberMetadata, ModernGroup, Outcome, Protocol, Update, count,
};
use super::{GroupType, text_bytes};
use crate::api::ApiError;
use crate::config::{ConfigMap, GroupsConfig, ModernGroupSettings, modern_group};
use crate::primitives::time::Mono;

pub(super) use partitions::StateOperations;

use partitions::TopicState;

pub(super) type ShareGroup = ModernGroup<Share>;
pub(super) type Context<'a> = modern::Context<'a, Share>;
type DurableState = modern::DurableState<Share>;
type Member = modern::Member<Share>;

/// The durable state that only a share group has.
#[derive(Debug, Clone, PartialEq, Default)]
pub(super) struct Share {
    /// The topics for which the share coordinator may hold state.
    topics: OrdMap<TopicId, TopicState>,
    /// The number of members that subscribe to each topic. Derived from the members.
    names: OrdMap<String, usize>,
}

/// The state of a share group that is not stored.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// Why the group is waiting for the share coordinators, if it is.
    pub(super) pending: Option<Pending>,
    /// The group epoch at which all subscribed partitions were found initialized.
    initialized_epoch: Option<i32>,
    /// When a failed initialization may be retried.
    retry_at: Option<Mono>,
    /// Whether the target assignment is known to include all initialized partitions of the subscribed topics.
    is_fully_assigned: bool,
}

/// What a group's operations at the share coordinators are for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pending {
    /// New partitions are being initialized.
    Subscription,
    /// Offsets are being reset or deleted. The group must stay empty meanwhile.
    Administration,
}

impl Protocol for Share {
    const TYPE: GroupType = GroupType::Share;

    type Key = TopicId;
    type Metadata = ShareGroupMemberMetadataValue;
    type Transient = Progress;
    type Settings = ModernGroupSettings;
    type Heartbeat = ShareGroupHeartbeatRequest;

    fn settings<'a>(config: &'a GroupsConfig, own: &ConfigMap) -> Cow<'a, ModernGroupSettings> {
        let mut settings = Cow::Borrowed(&config.share);
        if !own.is_empty() {
            settings.to_mut().apply(&modern_group::SHARE, own);
        }
        settings
    }

    fn replay(durable: &mut DurableState, record: &GroupRecord) {
        records::replay(durable, record);
    }

    fn index(&mut self, _member_id: &Arc<str>, member: &Member, is_added: bool) {
        for name in &member.metadata.subscribed_topic_names {
            count(&mut self.names, name, is_added);
        }
    }

    fn record(group: &ShareGroup, update: Update<'_, Self>) -> GroupRecord {
        records::build(group.id.clone(), update)
    }

    fn delete(group: &mut ShareGroup, out: &mut Outcome) {
        group.write(partitions::record(&group.id, None), out);
    }

    fn header(request: &ShareGroupHeartbeatRequest) -> Header<'_> {
        let ShareGroupHeartbeatRequest { group_id, member_id, member_epoch, .. } = request;
        Header { group_id, member_id, instance_id: None, member_epoch: *member_epoch }
    }

    fn request_bytes(request: &ShareGroupHeartbeatRequest) -> usize {
        request.rack_id.iter().chain(request.subscribed_topic_names.iter().flatten()).map(|it| text_bytes(it)).sum()
    }

    fn replaced_bytes(_: &ShareGroup, member: &Member, request: &ShareGroupHeartbeatRequest) -> usize {
        let rack = request.rack_id.iter().flat_map(|_| &member.metadata.rack_id);
        let names = request.subscribed_topic_names.iter().flat_map(|_| &member.metadata.subscribed_topic_names);
        rack.chain(names).chain([&member.metadata.client_id]).map(|it| text_bytes(it)).sum()
    }

    fn validate(_: i16, request: &ShareGroupHeartbeatRequest, settings: &ModernGroupSettings) -> Result<(), ApiError> {
        heartbeat::validate(request, settings)
    }

    fn heartbeat(
        group: &mut ShareGroup,
        caller: &Caller<'_>,
        request: &ShareGroupHeartbeatRequest,
        cx: &Context<'_>,
        _new_uuid: &mut dyn FnMut() -> Uuid,
        out: &mut Outcome,
    ) -> Result<ShareGroupHeartbeatResponse, ApiError> {
        if request.member_epoch >= 0 {
            return group.join_or_heartbeat(caller, request, cx, out);
        }

        group.leave(Self::header(request), cx, out)?;
        Ok(ShareGroupHeartbeatResponse {
            member_id: Some(request.member_id.clone()),
            member_epoch: -1,
            ..Default::default()
        })
    }

    fn metadata_hash(group: &ShareGroup, cx: &Context<'_>) -> i64 {
        modern::metadata_hash(&group.subscribed(cx).collect::<Vec<_>>(), &Racks::new())
    }

    fn assign(group: &ShareGroup, cx: &Context<'_>) -> Option<Vec<Partitions>> {
        let subscribers = group.durable.members.iter().map(|(member_id, member)| Subscriber {
            member_id: member_id.clone(),
            instance_id: None,
            rack: None,
            topics: Self::subscription(group, member, cx).unwrap_or_default(),
            target: group.durable.targets.get(member_id).cloned().unwrap_or_default(),
        });
        Some(assign::simple(&subscribers.collect::<Vec<_>>(), &group.assignable(cx)))
    }

    fn subscription(_: &ShareGroup, member: &Member, cx: &Context<'_>) -> Option<OrdSet<TopicId>> {
        Some(member.metadata.subscribed_topic_names.iter().filter_map(|it| Some(cx.topics.by_name(it)?.id)).collect())
    }

    fn is_unreleased(_: &ShareGroup, _: &str, _: &TopicId, _: PartitionId) -> bool {
        false
    }

    fn commit_key(&self, _topic: &str, _topic_id: TopicId) -> Option<TopicId> {
        None
    }

    fn is_subscribed(&self, topic: &str) -> bool {
        self.names.contains_key(topic)
    }
}

impl MemberMetadata for ShareGroupMemberMetadataValue {
    fn initial() -> Self {
        Self { rack_id: None, ..Default::default() }
    }

    fn held_bytes(&self) -> usize {
        let texts = self.rack_id.iter().chain([&self.client_id, &self.client_host]);
        texts.chain(&self.subscribed_topic_names).map(|text| text_bytes(text)).sum()
    }

    fn instance_id(&self) -> Option<&String> {
        None
    }

    /// Members revoke nothing, so they have no rebalance timeout.
    fn rebalance_timeout_ms(&self) -> i32 {
        0
    }
}

impl ShareGroup {
    /// Returns the group's ShareGroupDescribe entry. Assignments omit deleted topics.
    pub(super) fn describe(&self, cx: &Context<'_>) -> described::DescribedGroup {
        let members = self.durable.members.iter().map(|(member_id, Member { metadata, current })| {
            let topics = current.assigned.iter().filter_map(|(topic_id, partitions)| {
                Some(described::TopicPartitions {
                    topic_id: *topic_id,
                    topic_name: cx.topics.by_id(*topic_id)?.name.to_string(),
                    partitions: partitions.keys().map(|partition| partition.get()).collect(),
                    ..Default::default()
                })
            });

            described::Member {
                member_id: member_id.to_string(),
                rack_id: metadata.rack_id.clone(),
                member_epoch: current.epoch,
                client_id: metadata.client_id.clone(),
                client_host: metadata.client_host.clone(),
                subscribed_topic_names: metadata.subscribed_topic_names.clone(),
                assignment: described::Assignment { topic_partitions: topics.collect(), ..Default::default() },
                ..Default::default()
            }
        });

        described::DescribedGroup {
            group_id: self.id.clone(),
            group_state: self.state().name().to_string(),
            group_epoch: self.durable.epochs.group,
            assignment_epoch: self.durable.epochs.assignment,
            assignor_name: "simple".into(),
            members: members.collect(),
            ..Default::default()
        }
    }
}
