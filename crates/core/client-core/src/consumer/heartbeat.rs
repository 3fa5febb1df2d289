//! The consumer group protocol (KIP-848). ConsumerGroupHeartbeat is used to join, report owned partitions, receive
//! assignments and leave.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use ottla_protocol::messages::{ApiKey, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};

use super::event::ConsumerEvent;
use super::member::Phase;
use super::{Consumer, Request};
use crate::network::{Call, Peer};
use crate::topic::TopicPartition;

const JOINING_EPOCH: i32 = 0;
const LEAVING_EPOCH: i32 = -1;
/// The epoch with which a static member leaves temporarily. The coordinator reserves the member's partitions until it
/// returns or its session expires.
const STATIC_LEAVING_EPOCH: i32 = -2;

impl Consumer {
    /// Sends a ConsumerGroupHeartbeat. Every heartbeat carries all fields, so a lost request or response needs no
    /// special handling.
    pub(super) fn send_consumer_heartbeat(&mut self, coordinator: Peer) {
        let config = &self.config;
        if self.member.id.is_empty() {
            // Use the member id format of the classic protocol, so that operators can identify the client.
            let name = config.group_instance_id.as_ref().unwrap_or(&config.client.client_id);
            self.member.id = format!("{name}-{}", self.network.random.uuid());
        }

        let request = ConsumerGroupHeartbeatRequest {
            rack_id: config.client_rack.clone(),
            rebalance_timeout_ms: config.max_poll_interval_ms.cast_signed(),
            subscribed_topic_names: Some(self.subscription.iter().map(ToString::to_string).collect()),
            server_assignor: config.remote_assignor.clone(),
            topic_partitions: Some(self.owned_partitions()),
            ..self.base_heartbeat(self.member.id.clone(), self.member.generation.unwrap_or(JOINING_EPOCH))
        };
        self.send_membership_request(coordinator, self.heartbeat_timeout_ms(), request);
    }

    pub(super) fn send_leaving_heartbeat(&mut self, coordinator: Peer, member_id: String) {
        let epoch = if self.remains_in_group { STATIC_LEAVING_EPOCH } else { LEAVING_EPOCH };
        let request = self.base_heartbeat(member_id, epoch);
        self.network.send(Call::new(coordinator, ApiKey::ConsumerGroupHeartbeat), Request::Leave, |_| request);
    }

    pub(super) fn handle_consumer_heartbeat_response(
        &mut self,
        response: ConsumerGroupHeartbeatResponse,
    ) -> Result<(), ErrorCode> {
        check(response.error_code)?;
        self.member.phase = Phase::Stable;
        self.member.next_request_us =
            self.network.clock.schedule_after(response.heartbeat_interval_ms.max(0).cast_unsigned());
        self.enter_generation(response.member_epoch);
        self.events.push_back(ConsumerEvent::HeartbeatAcked);

        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.iter();
            let assigned = topics.flat_map(|topic| topic.partitions.iter().map(|index| (topic.topic_id, *index)));
            self.member.assigned = Some(by_topic_id(assigned));
        }

        Ok(())
    }

    /// Resolves the topic ids in the coordinator's assignment to names. A partition enters the target assignment once
    /// the metadata has its topic's name.
    pub(super) fn resolve_assignment(&mut self) {
        let Some(assigned) = &self.member.assigned else { return };
        let metadata = &mut self.network.metadata;
        let named =
            assigned.iter().filter_map(|(id, all)| Some((Arc::clone(metadata.name_of(*id)?), *id, all.clone())));
        let resolved: Vec<_> = named.collect();
        if resolved.len() < assigned.len() {
            metadata.request_update();
        }

        if self.member.resolved.as_ref() != Some(&resolved) {
            let target = resolved.iter().flat_map(|(name, id, indexes)| {
                indexes.iter().map(move |index| (TopicPartition::new(Arc::clone(name), *index), Some(*id)))
            });
            self.member.target = Some(target.collect());
            self.member.resolved = Some(resolved);
        }
    }

    /// Returns the partitions to report as owned. They include partitions that are assigned but not yet being consumed,
    /// because a poll may start consuming them while the heartbeat is in flight.
    fn owned_partitions(&self) -> Vec<TopicPartitions> {
        let read = self.partitions.iter().map(|(name, it)| (it.topic_id, name.index()));
        let topics = self.member.assigned.iter().flatten();
        let assigned = topics.flat_map(|(id, indexes)| indexes.iter().map(move |index| (*id, *index)));
        let topic = |(topic_id, partitions)| TopicPartitions { topic_id, partitions, ..Default::default() };
        by_topic_id(read.chain(assigned)).into_iter().map(topic).collect()
    }

    fn base_heartbeat(&self, member_id: String, member_epoch: i32) -> ConsumerGroupHeartbeatRequest {
        let group_id = self.config.group_id.clone();
        let instance_id = self.config.group_instance_id.clone();
        ConsumerGroupHeartbeatRequest { group_id, member_id, member_epoch, instance_id, ..Default::default() }
    }
}

/// Groups partition indexes by topic, sorted and without duplicates.
fn by_topic_id(partitions: impl Iterator<Item = (TopicId, i32)>) -> OrdMap<TopicId, Vec<i32>> {
    let mut topics: OrdMap<_, Vec<_>> = OrdMap::new();
    for (topic_id, index) in partitions.collect::<OrdSet<_>>() {
        topics.entry(topic_id).or_default().push(index);
    }
    topics
}
