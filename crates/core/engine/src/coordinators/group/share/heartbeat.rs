//! ShareGroupHeartbeat (API key 76, version 1), with which members join, report their subscription, and receive their
//! assignment.

use alloc::string::ToString as _;

use ottla_collections::{OrdSet, Order as _};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::share_group_heartbeat_response::{Assignment, TopicPartitions};
use ottla_protocol::messages::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, ShareGroupMemberMetadataValue,
};

use super::{Context, Pending, Share, ShareGroup};
use crate::api::ApiError;
use crate::config::ModernGroupSettings;
use crate::coordinators::group::assign::Partitions;
use crate::coordinators::group::modern::{Caller, Outcome, Protocol as _, Sender, Trigger, invalid, partitions};

/// The length of a UUID in its longer text form, and Apache Kafka's limit for a member id in a share session.
const MAX_MEMBER_ID_CHARS: usize = 36;

pub(super) fn validate(request: &ShareGroupHeartbeatRequest, settings: &ModernGroupSettings) -> Result<(), ApiError> {
    if request.member_epoch < -1 {
        return Err(invalid("MemberEpoch is invalid."));
    }

    Share::header(request).validate(true, request.rack_id.as_deref())?;

    let names = request.subscribed_topic_names.as_deref().unwrap_or_default();
    let size_bytes: usize = names.iter().chain(&request.rack_id).map(|text| text.len() + size_of::<i16>()).sum();
    if request.member_id.chars().count() > MAX_MEMBER_ID_CHARS {
        Err(invalid("MemberId can't be longer than 36 characters."))
    } else if request.member_epoch == 0 && names.is_empty() {
        Err(invalid("SubscribedTopicNames must be set in first request."))
    } else if size_bytes > settings.member_max_bytes {
        Err(invalid("The subscription is too large for a member's record."))
    } else {
        Ok(())
    }
}

impl ShareGroup {
    pub(super) fn join_or_heartbeat(
        &mut self,
        caller: &Caller<'_>,
        request: &ShareGroupHeartbeatRequest,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) -> Result<ShareGroupHeartbeatResponse, ApiError> {
        if self.transient.pending == Some(Pending::Administration) {
            return Err(ApiError::new(ErrorCode::CoordinatorLoadInProgress, "The group's offsets are being changed."));
        }
        let nothing_to_revoke = Partitions::new();
        let sender = self.admit(Share::header(request), Some(&nothing_to_revoke), cx)?;
        let before = self.previous_member_state(&sender);
        let mut names =
            request.subscribed_topic_names.as_ref().unwrap_or(&before.metadata.subscribed_topic_names).clone();
        names.order();
        names.dedup();
        let trigger = if matches!(sender, Sender::New(_)) {
            Some(Trigger::MemberJoined)
        } else if names != before.metadata.subscribed_topic_names {
            Some(Trigger::SubscriptionChanged)
        } else {
            self.has_unassigned_partitions(cx).then_some(Trigger::PartitionsInitialized)
        };
        let metadata = ShareGroupMemberMetadataValue {
            rack_id: request.rack_id.clone().or(before.metadata.rack_id),
            client_id: caller.client_id.to_string(),
            client_host: caller.client_host(),
            subscribed_topic_names: names,
            ..Default::default()
        };
        let member_id = self.enroll(sender, metadata, out);
        self.advance(&member_id, trigger, Some(&nothing_to_revoke), cx, out);

        let current = &self.durable.members[&member_id].current;
        let assigned = partitions(&current.assigned);
        let mut heartbeat_interval_ms = self.heartbeat_interval_ms(current, cx);
        if assigned.is_empty() && self.needs_initialization(cx) {
            // Initialization takes only a few commits, and the member is idle until it asks again.
            heartbeat_interval_ms = heartbeat_interval_ms.min((cx.settings.rebalance_heartbeat_interval_ms / 5).max(1));
        }
        // A member repeats its subscription when it joins, and when it may have missed a response.
        let is_needed = request.subscribed_topic_names.is_some() || assigned != partitions(&before.current.assigned);
        let topics = assigned.iter().map(|(topic_id, partitions)| TopicPartitions {
            topic_id: *topic_id,
            partitions: partitions.iter().map(|partition| partition.get()).collect(),
            ..Default::default()
        });
        Ok(ShareGroupHeartbeatResponse {
            member_id: Some(member_id.to_string()),
            member_epoch: current.epoch,
            heartbeat_interval_ms,
            assignment: is_needed.then(|| Assignment { topic_partitions: topics.collect(), ..Default::default() }),
            ..Default::default()
        })
    }

    /// Returns whether partitions have been initialized since the last assignment, and no new assignment is due anyway.
    fn has_unassigned_partitions(&mut self, cx: &Context<'_>) -> bool {
        if self.durable.epochs.is_assigning() || core::mem::replace(&mut self.transient.is_fully_assigned, true) {
            return false;
        }

        let targets = self.durable.targets.values().flatten();
        let assigned: OrdSet<_> = targets.flat_map(|(topic, ids)| ids.iter().map(move |id| (topic, id))).collect();
        self.assignable(cx).iter().any(|(topic, ids)| ids.iter().any(|id| !assigned.contains(&(topic, id))))
    }
}
