//! Joins and leaves the share group, and receives the assignment. Unlike in a consumer group, nothing is revoked: the
//! locks belong to the share sessions, and outlast both the assignment and the membership.

use alloc::string::ToString;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::messages::{ApiKey, ResponseBody, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};

use super::event::ShareEvent;
use super::record::PartitionKey;
use super::{Request, ShareConsumer};
use crate::error::INCOMPLETE_RESPONSE;
use crate::network::{Call, Response};
use crate::topic::TopicPartition;

const JOINING_EPOCH: i32 = 0;
const LEAVING_EPOCH: i32 = -1;
/// The coordinator assigns a partition only after it has initialized the partition's state, which the join merely
/// starts. A new member without partitions sends this many heartbeats early, to save most of a heartbeat interval.
const EARLY_HEARTBEATS_MAX: u32 = 5;

/// The state of one membership.
#[derive(Debug, Clone, Default)]
pub(super) struct Member {
    /// `None` until a join is sent.
    epoch: Option<i32>,
    is_in_flight: bool,
    /// Whether the subscription has changed since the last heartbeat.
    pub(super) needs_heartbeat: bool,
    next_heartbeat_us: u64,
    early_heartbeats: u32,
    failures: u32,
    pub(super) assigned: OrdMap<PartitionKey, Assigned>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Assigned {
    /// `None` until the metadata has the topic's name.
    pub(super) name: Option<TopicPartition>,
    pub(super) failures: u32,
    pub(super) retry_us: u64,
}

impl Member {
    pub(super) const fn has_left(&self) -> bool {
        self.epoch.is_none()
    }
}

impl ShareConsumer {
    pub(super) fn maintain_membership(&mut self) {
        let wants_membership = self.wants_membership();
        if !wants_membership && self.member.has_left() {
            return;
        }

        let group_id = &self.config.group_id;
        let Some(coordinator) = self.coordinator.connect(&mut self.network, group_id, Request::FindCoordinator) else {
            return;
        };

        let member = &mut self.member;
        let is_urgent = !wants_membership || member.needs_heartbeat;
        if member.is_in_flight || !(is_urgent || self.network.clock.is_due(member.next_heartbeat_us)) {
            return;
        }

        member.is_in_flight = true;
        member.needs_heartbeat = false;

        // Every heartbeat carries all fields, so that its response has the assignment, and a lost one does no harm.
        let request = ShareGroupHeartbeatRequest {
            group_id: group_id.clone(),
            member_id: self.member_id.clone(),
            member_epoch: if wants_membership { *member.epoch.get_or_insert(JOINING_EPOCH) } else { LEAVING_EPOCH },
            rack_id: self.config.client_rack.clone(),
            subscribed_topic_names: wants_membership
                .then(|| self.subscription.iter().map(ToString::to_string).collect()),
            ..Default::default()
        };

        let context = if wants_membership { Request::Heartbeat } else { Request::Leave };
        self.network.send(Call::new(coordinator, ApiKey::ShareGroupHeartbeat), context, |_| request);
    }

    pub(super) fn handle_heartbeat_response(&mut self, response: Response) {
        self.member.is_in_flight = false;
        let result = response.and_then(|body| {
            let ResponseBody::ShareGroupHeartbeat(response) = body else { return Err(INCOMPLETE_RESPONSE) };
            check(response.error_code).map(|()| self.apply_heartbeat(response))
        });
        self.coordinator.observe(&mut self.network, result.err());

        let Err(error) = result else { return };
        let failures = self.member.failures.saturating_add(1);

        let is_fenced = matches!(error, ErrorCode::UnknownMemberId | ErrorCode::FencedMemberEpoch)
            // In response to a join, this error means that the group has another type.
            || (error == ErrorCode::GroupIdNotFound && self.member.epoch != Some(JOINING_EPOCH));
        if is_fenced {
            self.member = Member::default();
        } else {
            self.report_error(None, error);
        }

        self.member.failures = failures;
        self.member.next_heartbeat_us = self.network.retry_at(failures);
    }

    /// Looks up the names of the assigned topics, and reports a changed assignment.
    pub(super) fn resolve_assignment(&mut self) {
        let metadata = &mut self.network.metadata;
        for ((topic_id, index), partition) in self.member.assigned.iter_mut().filter(|(_, it)| it.name.is_none()) {
            partition.name = metadata.name_of(*topic_id).map(|name| TopicPartition::new(Arc::clone(name), *index));
            if partition.name.is_none() {
                metadata.request_update();
            }
        }

        let names = self.member.assigned.values().filter_map(|it| it.name.as_ref());
        if names.clone().ne(&self.assignment) {
            self.assignment = names.cloned().collect();
            self.events.push_back(ShareEvent::Assigned { partitions: self.assignment() });
        }
    }

    fn wants_membership(&mut self) -> bool {
        if self.closing_since_us.is_some() {
            // Leave last, in case the broker releases the records of a member that leaves.
            return !self.member.has_left() && self.has_sessions();
        }

        let is_receiving = self.demand.is_some()
            || !self.network.clock.has_elapsed(self.received_us, self.config.max_poll_interval_ms);
        is_receiving && !self.subscription.is_empty()
    }

    fn apply_heartbeat(&mut self, response: ShareGroupHeartbeatResponse) {
        let member = &mut self.member;
        let epoch = response.member_epoch;
        if member.epoch.replace(epoch) != Some(epoch) {
            self.events.push_back(ShareEvent::Joined { member_id: self.member_id.clone(), epoch });
        }

        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.iter();
            let keys = topics.flat_map(|topic| topic.partitions.iter().map(|index| (topic.topic_id, *index)));
            let assigned: Vec<_> = keys.map(|key| (key, member.assigned.remove(&key).unwrap_or_default())).collect();
            member.assigned = assigned.into_iter().collect();
        }

        member.failures = 0;
        member.next_heartbeat_us =
            self.network.clock.schedule_after(response.heartbeat_interval_ms.max(0).cast_unsigned());

        if member.assigned.is_empty() && member.early_heartbeats < EARLY_HEARTBEATS_MAX {
            member.early_heartbeats += 1;
            member.next_heartbeat_us = member.next_heartbeat_us.min(self.network.retry_at(member.early_heartbeats));
        }
    }
}
