//! ConsumerGroupHeartbeat (API key 68, versions 0-1), with which members join, report their subscription and owned
//! partitions, and receive their assignment.

use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::{PartitionId, Uuid};
use ottla_protocol::messages::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, ConsumerGroupMemberMetadataValue,
};

use super::admit::Sender;
use super::member::{CurrentAssignment, Member, partitions, pattern};
use super::reconcile::Reconciliation;
use super::validate::validate;
use super::{Caller, Change, ConsumerGroup, Context, LeaveReason, Outcome, Settings, Trigger, patterns};
use crate::api::ApiError;
use crate::group::assign::Partitions;

impl ConsumerGroup {
    /// Handles ConsumerGroupHeartbeat. `new_uuid` generates unique ids.
    pub fn heartbeat(
        &mut self,
        caller: &Caller<'_>,
        request: &ConsumerGroupHeartbeatRequest,
        cx: &Context<'_>,
        new_uuid: &mut dyn FnMut() -> Uuid,
        out: &mut Outcome,
    ) {
        let before = self.stable_epoch();
        let result = validate(caller.version, request, cx.settings).and_then(|()| match request.member_epoch {
            ..0 => self.leave(request, cx, out),
            0.. => self.join_or_heartbeat(caller, request, cx, new_uuid, out),
        });
        out.reply(caller.request, result.unwrap_or_else(Into::into));
        self.report_if_stable(before, out);
    }

    fn join_or_heartbeat(
        &mut self,
        caller: &Caller<'_>,
        request: &ConsumerGroupHeartbeatRequest,
        cx: &Context<'_>,
        new_uuid: &mut dyn FnMut() -> Uuid,
        out: &mut Outcome,
    ) -> Result<ConsumerGroupHeartbeatResponse, ApiError> {
        let owned = request.topic_partitions.as_deref().map(owned_partitions);
        // Run every check before the first mutation.
        let sender = self.admit(request, owned.as_ref(), cx, new_uuid)?;
        let before = self.previous_member_state(&sender);
        let metadata = updated_metadata(&before.metadata, caller, request);
        if let Some(pattern) = pattern(&metadata).filter(|pattern| !self.durable.patterns.contains_key(*pattern)) {
            let found = patterns::find(pattern, cx)?;
            self.update_resolved(pattern, &found.topics, cx, out);
            if self.durable.patterns.is_empty() {
                self.patterns.begin(cx);
            }
        }
        let member_id = self.advance(sender, &before, metadata, owned.as_ref(), cx, out);
        Ok(self.heartbeat_response(&member_id, request, &before.current, cx))
    }

    /// Returns the sender's state before this request. A sender that replaces a static member gets that member's state,
    /// and a new member gets the default state.
    pub(super) fn previous_member_state(&self, sender: &Sender) -> Member {
        let (Sender::New(member_id) | Sender::Existing(member_id) | Sender::Successor { old_id: member_id, .. }) =
            sender;
        self.durable.members.get(member_id).cloned().unwrap_or_default()
    }

    /// Updates a member's metadata, then advances the group and the member by one step. `owned` holds the partitions
    /// that the member reports as owned. Returns the member id.
    pub(super) fn advance(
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
        let member_id = self.add_or_replace(sender, out);
        if is_new || metadata != before.metadata {
            self.write_member(&member_id, Some(metadata), out);
        }
        let has_new_matches = self.update_patterns(cx, out);
        if self.is_dead() {
            self.create(out);
        }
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
        self.maybe_bump_epoch(trigger, cx, out);
        self.maybe_update_target_assignment(cx, out);
        self.reconcile(&member_id, owned, has_resubscribed && !is_new, cx, out);
        self.restart_session_timer(&member_id, cx);
        member_id
    }

    /// Adds a new member, or replaces a static member with its successor. Returns the member id.
    fn add_or_replace(&mut self, sender: Sender, out: &mut Outcome) -> Arc<str> {
        match sender {
            Sender::Existing(member_id) => member_id,
            Sender::New(member_id) => {
                out.changes.push(Change::Joined { member_id: member_id.clone() });
                member_id
            }
            Sender::Successor { new_id, old_id } => {
                let Member { metadata, current } = self.durable.members.get(&old_id).cloned().unwrap_or_default();
                let target = self.durable.targets.get(&old_id).cloned().unwrap_or_default();
                self.remove(&old_id, LeaveReason::Replaced, out);
                self.write_member(&new_id, Some(metadata), out);
                self.write_target(&new_id, Some(&target), out);
                self.write_current(&new_id, Some(&CurrentAssignment { epoch: 0, previous_epoch: 0, ..current }), out);
                out.changes.push(Change::Joined { member_id: new_id.clone() });
                new_id
            }
        }
    }

    /// Advances a member by one step towards its target assignment.
    fn reconcile(
        &mut self,
        member_id: &Arc<str>,
        owned: Option<&Partitions>,
        has_resubscribed: bool,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) {
        let Some(member) = self.durable.members.get(member_id) else { return };
        let epoch = self.durable.epochs.assignment;
        if member.current.is_reconciled_to(epoch) && !has_resubscribed {
            return;
        }
        let (topics, nothing) = (self.topics_of(member, cx), Partitions::new());
        let reconciliation = Reconciliation {
            epoch,
            target: self.durable.targets.get(member_id).unwrap_or(&nothing),
            owned,
            has_resubscribed,
            is_subscribed: &|topic| topics.contains(&topic),
            is_owned_by_other: &|topic, partition: PartitionId| {
                self.durable.owners.get(&(topic, partition)).is_some_and(|holder| holder != member_id)
            },
        };
        let next = reconciliation.next(&member.current);
        if next != member.current {
            self.write_current(member_id, Some(&next), out);
            self.update_revocation_timer(member_id, cx);
        }
    }

    /// Returns the interval until the member's next heartbeat. It is shorter during a rebalance, because each heartbeat
    /// advances reconciliation by one step.
    fn heartbeat_interval_ms(&self, current: &CurrentAssignment, cx: &Context<'_>) -> i32 {
        let is_stable =
            current.is_reconciled_to(self.durable.epochs.group) && !self.schedule.was_bumped_recently(cx.now.mono);
        let Settings { heartbeat_interval_ms, rebalance_heartbeat_interval_ms, .. } = *cx.settings;
        if is_stable { heartbeat_interval_ms } else { heartbeat_interval_ms.min(rebalance_heartbeat_interval_ms) }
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
    names.sort_unstable();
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
