//! The classic protocol: JoinGroup, SyncGroup, Heartbeat and LeaveGroup.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;

use ottla_protocol::ErrorCode;
use ottla_protocol::consumer::PROTOCOL_TYPE;
use ottla_protocol::error_code::check;
use ottla_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use ottla_protocol::messages::join_group_response::JoinGroupResponseMember;
use ottla_protocol::messages::leave_group_request::MemberIdentity;
use ottla_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use ottla_protocol::messages::{
    ApiKey, DescribeGroupsRequest, DescribeGroupsResponse, HeartbeatRequest, HeartbeatResponse, JoinGroupRequest,
    JoinGroupResponse, LeaveGroupRequest, SyncGroupRequest, SyncGroupResponse,
};

use super::assignor::{Assignment, Subscription};
use super::event::ConsumerEvent;
use super::member::Phase;
use super::{Consumer, Request, embedded};
use crate::clock::add_ms;
use crate::config::Value;
use crate::error::INCOMPLETE_RESPONSE;
use crate::network::{Call, Peer};

/// Added to the JoinGroup request timeout, because the coordinator may hold the request for the whole rebalance
/// timeout.
const JOIN_GRACE_MS: u32 = 5_000;
/// The first LeaveGroup version that takes a list of members (KIP-345).
const FIRST_BATCHED_LEAVE_VERSION: i16 = 3;

impl Consumer {
    pub(super) fn send_classic_request(&mut self, coordinator: Peer) -> Result<(), ErrorCode> {
        self.run_assignor()?;
        match &mut self.member.phase {
            // Wait for the in-flight commit, so that its response is not attributed to the new generation.
            Phase::Joining if self.member.commits.front().is_some_and(|commit| commit.is_in_flight) => {}
            Phase::Joining => self.send_join(coordinator)?,
            Phase::Syncing(assignments) => {
                let assignments = mem::take(assignments);
                self.send_sync(coordinator, assignments);
            }
            Phase::Stable if self.member.needs_describe => {
                let request =
                    DescribeGroupsRequest { groups: vec![self.config.group_id.clone()], ..Default::default() };
                self.send_membership_request(coordinator, self.heartbeat_timeout_ms(), request);
            }
            Phase::Stable => self.send_heartbeat(coordinator),
            Phase::Unjoined | Phase::Assigning { .. } => {}
        }

        Ok(())
    }

    /// Triggers a rebalance when a topic that the group consumes has been created, deleted or expanded. The group
    /// leader tracks the partition counts to detect such changes. A static member also tracks them, from its first join
    /// until the next rebalance.
    pub(super) fn rejoin_if_partition_counts_changed(&mut self) {
        self.member.needs_join |= self.member.is_stable() && self.have_partition_counts_changed();
    }

    fn have_partition_counts_changed(&self) -> bool {
        self.member.partition_counts.iter().any(|(topic, count)| self.network.metadata.partition_count(topic) != *count)
    }

    pub(super) fn handle_join_response(&mut self, response: JoinGroupResponse) -> Result<(), ErrorCode> {
        let result = check(response.error_code);
        // A dynamic member's first JoinGroup only obtains a member id (KIP-394).
        if result == Err(ErrorCode::MemberIdRequired) && self.member.id.is_empty() && !response.member_id.is_empty() {
            self.member.id = response.member_id;
            return Ok(());
        }

        result?;
        self.member.id = response.member_id;

        let is_leader = response.leader == self.member.id;
        // A follower has done all it can about a change by joining. The generation stays the same if the group has been
        // converted to the consumer protocol, where the coordinator tracks the partitions.
        let is_change_reported = !is_leader && self.have_partition_counts_changed();
        if self.member.generation != Some(response.generation_id) || is_change_reported {
            self.member.partition_counts.clear();
        }

        self.enter_generation(response.generation_id);
        self.member.phase = if is_leader {
            let (member_ids, subscriptions) = self.read_members(response.members);
            Phase::Assigning { member_ids, subscriptions, skip_assignment: response.skip_assignment }
        } else {
            Phase::Syncing(Vec::new())
        };

        Ok(())
    }

    pub(super) fn handle_sync_response(&mut self, response: SyncGroupResponse) -> Result<(), ErrorCode> {
        check(response.error_code)?;
        let assignment =
            embedded::decode_assignment(response.assignment).map_err(|_| ErrorCode::InconsistentGroupProtocol)?;
        let subscribed = assignment.iter().filter(|it| self.subscription.contains(&it.topic));
        self.member.target = Some(subscribed.map(|partition| (partition.clone(), None)).collect());

        self.member.needs_describe = self.config.group_instance_id.is_some() && self.member.last_assignment.1.is_none();
        self.member.last_assignment = (assignment, self.member.generation);
        self.member.phase = Phase::Stable;
        self.member.next_request_us = self.network.clock.schedule_after(self.config.heartbeat_interval_ms);
        Ok(())
    }

    /// Counts the assigned partitions of each subscribed topic across the whole group, so that a restarted static
    /// member can detect partitions that have no owner.
    ///
    /// The member's previous process may have exited before it triggered a required rebalance. As the group leader, it
    /// may have missed newly added partitions. In a cooperative rebalance, it may have revoked partitions without
    /// starting the second round. Without this check, those partitions would never be consumed.
    pub(super) fn handle_describe_groups_response(
        &mut self,
        mut response: DescribeGroupsResponse,
    ) -> Result<(), ErrorCode> {
        let group = response.groups.pop().ok_or(INCOMPLETE_RESPONSE)?;
        check(group.error_code)?;
        self.member.needs_describe = false;

        if group.group_state == "Stable" {
            let assignments =
                group.members.into_iter().filter_map(|it| embedded::decode_assignment(it.member_assignment).ok());
            let assigned: Assignment = assignments.flatten().collect();
            let count = |topic| assigned.iter().map(|it| u32::from(&it.topic == topic)).sum();
            self.member
                .partition_counts
                .extend(self.subscription.iter().map(|topic| (Arc::clone(topic), count(topic))));
        }

        Ok(())
    }

    pub(super) fn handle_heartbeat_response(&mut self, response: &HeartbeatResponse) -> Result<(), ErrorCode> {
        match check(response.error_code) {
            // Heartbeats continue and keep the session alive until the application polls and the member rejoins.
            Err(ErrorCode::RebalanceInProgress) => self.member.needs_join = true,
            other => other?,
        }

        self.events.push_back(ConsumerEvent::HeartbeatAcked);
        Ok(())
    }

    pub(super) fn send_leave_group(&mut self, coordinator: Peer, member_id: String, reason: &str) {
        let request = LeaveGroupRequest { group_id: self.config.group_id.clone(), ..Default::default() };
        self.network.send(Call::new(coordinator, ApiKey::LeaveGroup), Request::Leave, |version| {
            if version < FIRST_BATCHED_LEAVE_VERSION {
                return LeaveGroupRequest { member_id, ..request };
            }

            let group_instance_id = self.config.group_instance_id.clone();
            let member =
                MemberIdentity { member_id, group_instance_id, reason: Some(reason.into()), ..Default::default() };
            LeaveGroupRequest { members: vec![member], ..request }
        });
    }

    fn send_join(&mut self, coordinator: Peer) -> Result<(), ErrorCode> {
        let config = &self.config;
        let (last, generation) = &self.member.last_assignment;
        let owned = if config.is_eager() { last.clone() } else { self.partitions.names().cloned().collect() };
        let subscription = Subscription { topics: self.subscription.clone(), owned, generation: *generation };
        let metadata = embedded::encode_subscription(&subscription, config.assignor, config.client_rack.clone())
            .map_err(|_| ErrorCode::InvalidTopicException)?;
        let request = JoinGroupRequest {
            group_id: config.group_id.clone(),
            session_timeout_ms: config.session_timeout_ms.cast_signed(),
            rebalance_timeout_ms: config.max_poll_interval_ms.cast_signed(),
            member_id: self.member.id.clone(),
            group_instance_id: config.group_instance_id.clone(),
            protocol_type: PROTOCOL_TYPE.into(),
            protocols: vec![JoinGroupRequestProtocol { name: config.assignor.show(), metadata, ..Default::default() }],
            ..Default::default()
        };

        let timeout_ms =
            config.max_poll_interval_ms.saturating_add(JOIN_GRACE_MS).max(config.client.request_timeout_ms);
        self.send_membership_request(coordinator, timeout_ms, request);
        Ok(())
    }

    fn read_members(&mut self, mut members: Vec<JoinGroupResponseMember>) -> (Vec<String>, Vec<Subscription>) {
        // Sort by instance id first, so that a static member keeps its place in the order when its member id changes.
        members.sort_by_cached_key(|member| {
            (member.group_instance_id.is_none(), member.group_instance_id.clone(), member.member_id.clone())
        });

        let read = members.into_iter().map(|member| {
            // A member with an undecodable subscription gets no partitions, but must not block the rest of the group.
            let subscription = embedded::decode_subscription(member.metadata, self.config.assignor)
                .inspect_err(|_| self.report_group_error(ErrorCode::InconsistentGroupProtocol))
                .unwrap_or_default();
            subscription.topics.iter().for_each(|topic| self.network.metadata.track(topic));
            (member.member_id, subscription)
        });
        read.unzip()
    }

    /// Runs the assignor on the group leader, once metadata for all subscribed topics has arrived.
    fn run_assignor(&mut self) -> Result<(), ErrorCode> {
        let Phase::Assigning { member_ids, subscriptions, skip_assignment: is_skipped } = &self.member.phase else {
            return Ok(());
        };

        let metadata = &self.network.metadata;
        let topics = subscriptions.iter().flat_map(|it| &it.topics);
        let counts =
            topics.map(|topic| metadata.status(topic).map(|_| (Arc::clone(topic), metadata.partition_count(topic))));
        let Some(counts) = counts.collect() else { return Ok(()) };

        let assignments = if *is_skipped { Vec::new() } else { self.config.assignor.assign(subscriptions, &counts) };
        let encoded = member_ids.iter().zip(&assignments).map(|(member_id, assignment)| {
            let assignment = embedded::encode_assignment(assignment).map_err(|_| ErrorCode::InvalidTopicException)?;
            Ok(SyncGroupRequestAssignment { member_id: member_id.clone(), assignment, ..Default::default() })
        });
        self.member.phase = Phase::Syncing(encoded.collect::<Result<_, ErrorCode>>()?);

        // A leader whose SyncGroup got no response joins the same generation again, and cannot know which of its
        // assignments the coordinator receives first.
        let earlier = mem::replace(&mut self.member.partition_counts, counts);
        self.member.needs_join |= !earlier.is_empty() && earlier != self.member.partition_counts;

        // The previous group leader may have had newer metadata with more partitions. Refresh the metadata, which
        // triggers another rebalance in that case.
        self.network.metadata.request_update();
        Ok(())
    }

    fn send_sync(&mut self, coordinator: Peer, assignments: Vec<SyncGroupRequestAssignment>) {
        let HeartbeatRequest { group_id, generation_id, member_id, group_instance_id, .. } = self.heartbeat();
        let request = SyncGroupRequest {
            group_id,
            generation_id,
            member_id,
            group_instance_id,
            protocol_type: Some(PROTOCOL_TYPE.into()),
            protocol_name: Some(self.config.assignor.show()),
            assignments,
            ..Default::default()
        };
        self.send_membership_request(coordinator, self.config.client.request_timeout_ms, request);
    }

    fn send_heartbeat(&mut self, coordinator: Peer) {
        self.member.next_request_us = add_ms(self.network.clock.now_us(), self.config.heartbeat_interval_ms);
        self.send_membership_request(coordinator, self.heartbeat_timeout_ms(), self.heartbeat());
    }

    fn heartbeat(&self) -> HeartbeatRequest {
        HeartbeatRequest {
            group_id: self.config.group_id.clone(),
            generation_id: self.member.generation.unwrap_or(-1),
            member_id: self.member.id.clone(),
            group_instance_id: self.config.group_instance_id.clone(),
            ..Default::default()
        }
    }
}
