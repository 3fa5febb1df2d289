//! ConsumerGroupHeartbeat (API key 68, versions 0-1), with which members join, report their subscription and owned
//! partitions, and receive their assignment.

use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::Order as _;
use ottla_protocol::ids::{PartitionId, Uuid};
use ottla_protocol::messages::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, ConsumerGroupMemberMetadataValue,
};

use super::member::pattern;
use super::{Caller, Consumer, ConsumerGroup, Context, CurrentAssignment, Member, Outcome, Trigger, patterns};
use crate::api::ApiError;
use crate::coordinators::group::assign::Partitions;
use crate::coordinators::group::modern::{Header, Protocol as _, Sender, partitions};

impl ConsumerGroup {
    pub(super) fn join_or_heartbeat(
        &mut self,
        caller: &Caller<'_>,
        request: &ConsumerGroupHeartbeatRequest,
        cx: &Context<'_>,
        new_uuid: &mut dyn FnMut() -> Uuid,
        out: &mut Outcome,
    ) -> Result<ConsumerGroupHeartbeatResponse, ApiError> {
        let owned = request.topic_partitions.as_deref().map(owned_partitions);

        // In version 0, the client may leave the member id empty for the coordinator to generate.
        let generated_id = request.member_id.is_empty().then(|| new_uuid().to_string());
        let member_id = generated_id.as_deref().unwrap_or(&request.member_id);

        // Run every check before the first mutation.
        let sender = self.admit(Header { member_id, ..Consumer::header(request) }, owned.as_ref(), cx)?;
        let before = self.previous_member_state(&sender);
        let metadata = updated_metadata(&before.metadata, caller, request);
        if let Some(pattern) =
            pattern(&metadata).filter(|pattern| !self.durable.protocol.patterns.contains_key(*pattern))
        {
            let found = patterns::find(pattern, cx)?;
            self.update_resolved(pattern, &found.topics, cx, out);
            if self.durable.protocol.patterns.is_empty() {
                self.transient.begin(cx);
            }
        }

        let member_id = self.update_member(sender, &before, metadata, owned.as_ref(), cx, out);
        Ok(self.heartbeat_response(&member_id, request, &before.current, cx))
    }

    /// Updates a member's metadata, then advances the group and the member by one step. `owned` holds the partitions
    /// that the member reports as owned. Returns the member id.
    pub(super) fn update_member(
        &mut self,
        sender: Sender,
        before: &Member,
        metadata: ConsumerGroupMemberMetadataValue,
        owned: Option<&Partitions>,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) -> Arc<str> {
        let is_new = matches!(sender, Sender::New(_));
        let has_resubscribed = pattern(&metadata) != before.pattern()
            || metadata.subscribed_topic_names != before.metadata.subscribed_topic_names;
        let has_changed_rack = metadata.rack_id != before.metadata.rack_id;
        let assignor = self.assignor(cx.settings);

        let member_id = self.enroll(sender, metadata, out);
        let has_new_matches = self.update_patterns(cx, out);
        let trigger = if has_resubscribed {
            Some(if is_new { Trigger::MemberJoined } else { Trigger::SubscriptionChanged })
        } else if has_new_matches {
            Some(Trigger::PatternResolved)
        } else if assignor != self.assignor(cx.settings) {
            Some(Trigger::AssignorChanged)
        } else if has_changed_rack && self.is_rack_aware(cx) {
            Some(Trigger::RackChanged)
        } else {
            None
        };

        self.advance(&member_id, trigger, owned, cx, out);
        member_id
    }

    /// Builds the heartbeat response. It includes the assignment if the member is joining, if the assignment changed,
    /// or if the request is a full request. A full request sets the rebalance timeout, the subscription and the owned
    /// partitions. A member sends a full request when it may have missed a response.
    fn heartbeat_response(
        &self,
        member_id: &Arc<str>,
        request: &ConsumerGroupHeartbeatRequest,
        before: &CurrentAssignment,
        cx: &Context<'_>,
    ) -> ConsumerGroupHeartbeatResponse {
        let current = self.durable.members.get(member_id).map(|member| member.current.clone()).unwrap_or_default();
        let assigned = partitions(&current.assigned);
        let is_full_request = request.rebalance_timeout_ms != -1
            && (request.subscribed_topic_names.is_some() || request.subscribed_topic_regex.is_some())
            && request.topic_partitions.is_some();

        let has_changed = || assigned != partitions(&before.assigned);
        let assignment = (request.member_epoch == 0 || is_full_request || has_changed()).then(|| to_wire(&assigned));
        ConsumerGroupHeartbeatResponse {
            member_id: Some(member_id.to_string()),
            member_epoch: current.epoch,
            heartbeat_interval_ms: self.heartbeat_interval_ms(&current, cx),
            assignment,
            ..Default::default()
        }
    }
}

/// Applies a request to the member's metadata. Null fields in the request, and a rebalance timeout of -1, leave the
/// current values unchanged.
fn updated_metadata(
    metadata: &ConsumerGroupMemberMetadataValue,
    caller: &Caller<'_>,
    request: &ConsumerGroupHeartbeatRequest,
) -> ConsumerGroupMemberMetadataValue {
    let or = |new: &Option<String>, old: &Option<String>| new.as_ref().or(old.as_ref()).cloned();
    let mut names = request.subscribed_topic_names.clone().unwrap_or_else(|| metadata.subscribed_topic_names.clone());
    names.order();
    names.dedup();

    let timeout = request.rebalance_timeout_ms;
    ConsumerGroupMemberMetadataValue {
        instance_id: or(&request.instance_id, &metadata.instance_id),
        rack_id: or(&request.rack_id, &metadata.rack_id),
        client_id: caller.client_id.to_string(),
        client_host: caller.client_host(),
        subscribed_topic_names: names,
        subscribed_topic_regex: or(&request.subscribed_topic_regex, &metadata.subscribed_topic_regex),
        rebalance_timeout_ms: if timeout == -1 { metadata.rebalance_timeout_ms } else { timeout },
        server_assignor: or(&request.server_assignor, &metadata.server_assignor),
        ..Default::default()
    }
}

fn owned_partitions(
    topics: &[ottla_protocol::messages::consumer_group_heartbeat_request::TopicPartitions],
) -> Partitions {
    let mut owned = Partitions::new();
    for topic in topics {
        owned.entry(topic.topic_id).or_default().extend(topic.partitions.iter().copied().map(PartitionId::new));
    }
    owned
}

fn to_wire(partitions: &Partitions) -> Assignment {
    let topics = partitions.iter().map(|(topic_id, partitions)| TopicPartitions {
        topic_id: *topic_id,
        partitions: partitions.iter().map(|partition| partition.get()).collect::<Vec<_>>(),
        ..Default::default()
    });
    Assignment { topic_partitions: topics.collect(), ..Default::default() }
}
