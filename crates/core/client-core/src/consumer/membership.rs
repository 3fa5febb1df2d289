//! Maintains group membership in the background, and leaves the group.

use core::mem;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody};

use super::event::ConsumerEvent;
use super::member::{Leave, Member, Phase};
use super::{Consumer, Request};
use crate::error::INCOMPLETE_RESPONSE;
use crate::network::{Call, Peer, Response};

impl Consumer {
    pub(super) fn maintain_membership(&mut self, coordinator: Peer) {
        // Complete a pending leave before joining. Otherwise the leave could remove the rejoined member.
        if let Some(leave) = &mut self.leave {
            match mem::replace(leave, Leave::InFlight) {
                Leave::Unsent { member_id, reason } if self.config.is_classic() => {
                    self.send_leave_group(coordinator, member_id, reason)
                }
                Leave::Unsent { member_id, .. } => self.send_leaving_heartbeat(coordinator, member_id),
                Leave::InFlight => {}
            }
            return;
        }

        let is_idle = self.member.request.is_none() && !matches!(self.member.phase, Phase::Unjoined);
        if !is_idle
            || !(mem::take(&mut self.member.needs_heartbeat) || self.network.clock.is_due(self.member.next_request_us))
        {
            return;
        }

        if !self.config.is_classic() {
            self.send_consumer_heartbeat(coordinator);
        } else if let Err(error) = self.send_classic_request(coordinator) {
            self.handle_membership_failure(error);
        }
    }

    pub(super) fn send_membership_request(&mut self, coordinator: Peer, timeout_ms: u32, body: impl Into<RequestBody>) {
        let number = self.next_request();
        let body = body.into();
        self.member.request = Some(number);

        if body.api_key() == ApiKey::JoinGroup {
            // Schedule a step, so that the coordinator is looked up again if the join outlasts `request.timeout.ms`.
            self.network.clock.schedule_after(self.config.client.request_timeout_ms);
        }

        self.network.send(
            Call::new(coordinator, body.api_key()).with_timeout(timeout_ms),
            Request::Membership(number),
            |_| body,
        );
    }

    /// Returns the request timeout for heartbeats. It is capped at the session timeout, so that the member does not
    /// wait longer than that for an unresponsive coordinator.
    pub(super) fn heartbeat_timeout_ms(&self) -> u32 {
        self.config.client.request_timeout_ms.min(self.config.session_timeout_ms)
    }

    #[allow(clippy::wildcard_enum_match_arm, reason = "a response always matches the API of its request")]
    pub(super) fn handle_membership_response(&mut self, number: u64, response: Response) {
        if self.member.request.take_if(|awaited| *awaited == number).is_none() {
            return;
        }

        let result = response.and_then(|body| match body {
            ResponseBody::JoinGroup(response) => self.handle_join_response(response),
            ResponseBody::SyncGroup(response) => self.handle_sync_response(response),
            ResponseBody::DescribeGroups(response) => self.handle_describe_groups_response(response),
            ResponseBody::Heartbeat(response) => self.handle_heartbeat_response(&response),
            ResponseBody::ConsumerGroupHeartbeat(response) => self.handle_consumer_heartbeat_response(response),
            _ => Err(INCOMPLETE_RESPONSE),
        });
        self.coordinator.observe(&mut self.network, result.err());

        match result {
            Ok(()) => self.member.failures = 0,
            Err(error) => self.handle_membership_failure(error),
        }
    }

    /// Applies an error from the coordinator to the membership. Returns whether the error concerned the membership.
    #[allow(clippy::wildcard_enum_match_arm, reason = "other error codes do not affect membership")]
    pub(super) fn handle_membership_error(&mut self, error: ErrorCode) -> bool {
        match error {
            _ if !self.joins_group() => return false,
            ErrorCode::RebalanceInProgress => {
                self.member.needs_join |= self.config.is_classic() && self.member.is_stable()
            }
            ErrorCode::StaleMemberEpoch => self.member.needs_heartbeat = true,
            ErrorCode::UnknownMemberId | ErrorCode::GroupIdNotFound => {
                self.end_membership(error);
                self.reset_classic_member_id();
            }
            ErrorCode::IllegalGeneration | ErrorCode::FencedMemberEpoch => self.end_membership(error),
            // Another process uses this instance id. Close the consumer, because rejoining would fence that process in
            // turn.
            ErrorCode::FencedInstanceId => {
                self.end_membership(error);
                self.report_group_error(error);
                self.closing_since_us.get_or_insert(self.network.clock.now_us());
            }
            _ => return false,
        }

        true
    }

    pub(super) fn handle_lookup_error(&mut self, error: ErrorCode) {
        // Fail the pending commits now. Otherwise they would wait for a coordinator until they time out.
        if error == ErrorCode::GroupAuthorizationFailed {
            self.fail_commits(error);
        }
        self.report_group_error(error);
    }

    pub(super) fn report_group_error(&mut self, error: ErrorCode) {
        if !error.is_retriable() {
            self.events.push_back(ConsumerEvent::Error { partition: None, error });
        }
    }

    pub(super) fn enter_generation(&mut self, generation: i32) {
        if self.member.generation.replace(generation) != Some(generation) {
            self.events.push_back(ConsumerEvent::Joined { member_id: self.member.id.clone(), generation });
        }
    }

    pub(super) fn leave_group(&mut self, reason: &'static str) {
        if matches!(self.member.phase, Phase::Unjoined) {
            return;
        }

        // A static member of a classic group sends no LeaveGroup, so its partitions stay reserved until its session
        // expires (KIP-345).
        let skips_leave = self.config.is_classic() && self.remains_in_group;
        if !skips_leave && !self.member.id.is_empty() {
            self.leave.get_or_insert(Leave::Unsent { member_id: self.member.id.clone(), reason });
        }

        // Drop the connection: a JoinGroup blocked at the coordinator would delay every request behind it.
        if self.config.is_classic() && !self.member.is_stable() && self.member.request.is_some() {
            self.coordinator.mark_unknown(&mut self.network);
        }

        self.end_membership(ErrorCode::UnknownMemberId);
        self.reset_classic_member_id();
    }

    fn handle_membership_failure(&mut self, error: ErrorCode) {
        let failures = self.member.failures.saturating_add(1);
        if matches!(self.member.phase, Phase::Assigning { .. } | Phase::Syncing(_)) {
            self.member.phase = Phase::Joining;
        }

        if !self.handle_membership_error(error) {
            self.report_group_error(error);
        }

        self.member.failures = failures;
        self.member.needs_heartbeat = false;
        self.member.needs_describe &= error.is_retriable();
        self.member.next_request_us = self.network.retry_at(failures);
    }

    fn end_membership(&mut self, error: ErrorCode) {
        self.fail_commits(error);
        let id = mem::take(&mut self.member.id);
        self.member = Member { id, is_lost: true, needs_join: true, ..Member::default() };
    }

    /// Clears the member id of a classic member. With the consumer protocol, the client generates its own member id and
    /// keeps it for its whole lifetime (KIP-1082).
    fn reset_classic_member_id(&mut self) {
        if self.config.is_classic() {
            self.member.id.clear();
        }
    }
}
