//! A test harness with one group, a metadata image and a virtual clock.

use alloc::string::{String, ToString};
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{PartitionId, Timestamp, TopicId, Uuid};
use ottla_protocol::messages::consumer_group_describe_response::DescribedGroup;
use ottla_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, PartitionRecord, RegisterBrokerRecord, ResponseBody,
    TopicRecord,
};

use super::super::*;
use crate::config::ModernGroupSettings;
use crate::interface::input::RequestId;
use crate::metadata::image::Image;
use crate::primitives::time::{Mono, Now};

/// Partitions by topic name.
pub(in super::super) type Owned = OrdMap<String, OrdSet<i32>>;

pub(in super::super) fn owned(topics: &[(&str, &[i32])]) -> Owned {
    topics.iter().map(|(name, ids)| ((*name).to_string(), ids.iter().copied().collect())).collect()
}

pub(in super::super) fn at(ms: u64) -> Now {
    Now { mono: Mono::from_micros(ms * 1000), wall: Timestamp::new(1_000_000 + i64::try_from(ms).unwrap()) }
}

pub(in super::super) fn join(member_id: &str, topics: &[&str]) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(topics.iter().map(ToString::to_string).collect()),
        topic_partitions: Some(Vec::new()),
        ..heartbeat(member_id, 0, None)
    }
}

pub(in super::super) fn heartbeat(
    member_id: &str,
    member_epoch: i32,
    topic_partitions: Option<Vec<TopicPartitions>>,
) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: "g".to_string(),
        member_id: member_id.to_string(),
        member_epoch,
        instance_id: None,
        rack_id: None,
        rebalance_timeout_ms: -1,
        subscribed_topic_names: None,
        subscribed_topic_regex: None,
        server_assignor: None,
        topic_partitions,
        ..ConsumerGroupHeartbeatRequest::default()
    }
}

pub(in super::super) struct Harness {
    pub(in super::super) group: ConsumerGroup,
    pub(in super::super) settings: Settings,
    pub(in super::super) ms: u64,
    /// The rack of each broker. Each partition has one replica, placed round-robin.
    pub(in super::super) racks: Vec<&'static str>,
    image: Image,
    version: u64,
    last_request: u64,
    last_uuid: u128,
    records: Vec<GroupRecord>,
    changes: Vec<Change>,
}

impl Harness {
    pub(in super::super) fn new(topics: &[(&str, i32)]) -> Self {
        let settings = Settings {
            common: ModernGroupSettings::for_tests(),
            assignors: alloc::vec![Assignor::Uniform, Assignor::Range],
            migration: Migration::Bidirectional,
            classic: crate::coordinators::group::classic::Settings {
                min_session_timeout_ms: 6_000,
                max_session_timeout_ms: 1_800_000,
                initial_rebalance_delay_ms: 3_000,
                max_size: 100,
            },
        };
        let mut harness = Self {
            group: ConsumerGroup::new("g".to_string()),
            settings,
            ms: 0,
            racks: Vec::new(),
            image: Image::default(),
            version: 0,
            last_request: 0,
            last_uuid: 0,
            records: Vec::new(),
            changes: Vec::new(),
        };
        harness.set_topics(topics);
        harness
    }

    /// Replaces all topics. Topic ids are derived from the names.
    pub(in super::super) fn set_topics(&mut self, topics: &[(&str, i32)]) {
        let topics: Vec<_> = topics.iter().map(|(name, count)| (topic_id(name), *name, *count)).collect();
        self.set_topics_with_ids(&topics);
    }

    pub(in super::super) fn set_topics_with_ids(&mut self, topics: &[(TopicId, &str, i32)]) {
        self.image = Image::default();
        self.version += 1;
        for (broker_id, rack) in (0..).zip(&self.racks) {
            let broker = RegisterBrokerRecord { broker_id, rack: Some((*rack).to_string()), ..Default::default() };
            self.image.replay(&broker.into()).unwrap();
        }
        for (topic_id, name, count) in topics.iter().copied() {
            let topic = TopicRecord { name: name.to_string(), topic_id, ..Default::default() };
            self.image.replay(&topic.into()).unwrap();
            for partition_id in 0..count {
                let brokers = i32::try_from(self.racks.len()).unwrap();
                let replicas = partition_id.checked_rem(brokers).into_iter().collect();
                let partition = PartitionRecord { partition_id, topic_id, replicas, ..Default::default() };
                self.image.replay(&partition.into()).unwrap();
            }
        }
    }

    pub(in super::super) fn topic(&self, name: &str) -> TopicId {
        self.image.topics.by_name(name).unwrap().id
    }

    pub(in super::super) fn context(&self) -> Context<'_> {
        context(&self.image, self.version, &self.settings, self.ms)
    }

    pub(in super::super) fn send(
        &mut self,
        version: i16,
        request: &ConsumerGroupHeartbeatRequest,
    ) -> ConsumerGroupHeartbeatResponse {
        self.last_request += 1;
        let caller = Caller { request: RequestId(self.last_request), version, client_id: "c", peer: "h:1" };
        let mut new_uuid = || {
            self.last_uuid += 1;
            Uuid::from_u128(self.last_uuid)
        };
        let cx = context(&self.image, self.version, &self.settings, self.ms);
        let mut out = Outcome::default();
        self.group.heartbeat(&caller, request, &cx, &mut new_uuid, &mut out);
        let ResponseBody::ConsumerGroupHeartbeat(response) = one_reply(&mut out, caller.request) else {
            panic!("not a heartbeat")
        };
        assert!(
            response.error_code == 0 || out.records.is_empty(),
            "a rejected heartbeat wrote records: {:?}",
            out.records
        );
        self.apply(out);
        response
    }

    /// Sends a classic protocol request through `send`, and returns the response.
    pub(in super::super) fn classic(
        &mut self,
        version: i16,
        send: impl FnOnce(&mut ConsumerGroup, &Caller<'_>, &Context<'_>, &mut dyn FnMut() -> Uuid, &mut Outcome),
    ) -> ResponseBody {
        self.last_request += 1;
        let caller = Caller { request: RequestId(self.last_request), version, client_id: "c", peer: "h:1" };
        let mut new_uuid = || {
            self.last_uuid += 1;
            Uuid::from_u128(self.last_uuid)
        };
        let cx = context(&self.image, self.version, &self.settings, self.ms);
        let mut out = Outcome::default();
        send(&mut self.group, &caller, &cx, &mut new_uuid, &mut out);
        let response = one_reply(&mut out, caller.request);
        self.apply(out);
        response
    }

    pub(in super::super) fn join(&mut self, member_id: &str, topics: &[&str]) -> ConsumerGroupHeartbeatResponse {
        self.send(1, &join(member_id, topics))
    }

    pub(in super::super) fn heartbeat(
        &mut self,
        member_id: &str,
        member_epoch: i32,
        owned: Option<&Owned>,
    ) -> ConsumerGroupHeartbeatResponse {
        let owned = owned.map(|owned| self.owned_on_wire(owned));
        self.send(1, &heartbeat(member_id, member_epoch, owned))
    }

    pub(in super::super) fn heartbeat_error(&mut self, member_id: &str, member_epoch: i32) -> ErrorCode {
        ErrorCode::from_code(self.heartbeat(member_id, member_epoch, None).error_code).unwrap()
    }

    /// Advances the clock and fires the timers that are due.
    pub(in super::super) fn advance(&mut self, ms: u64) {
        self.ms += ms;
        let mut out = Outcome::default();
        let cx = context(&self.image, self.version, &self.settings, self.ms);
        self.group.tick(&cx, &mut out);
        self.apply(out);
    }

    fn apply(&mut self, out: Outcome) {
        self.records.extend(out.records);
        self.changes.extend(out.changes);
    }

    /// Takes the records written since the last call.
    pub(in super::super) fn records(&mut self) -> Vec<GroupRecord> {
        core::mem::take(&mut self.records)
    }

    /// Takes the changes reported since the last call.
    pub(in super::super) fn changes(&mut self) -> Vec<Change> {
        core::mem::take(&mut self.changes)
    }

    pub(in super::super) fn describe(&self) -> DescribedGroup {
        self.group.describe(&self.context())
    }

    /// Replaces the group, as if another coordinator had loaded it.
    pub(in super::super) fn load(&mut self, mut group: ConsumerGroup) {
        group.on_loaded(&self.context());
        self.group = group;
    }

    pub(in super::super) fn assigned(&self, response: &ConsumerGroupHeartbeatResponse) -> Option<Owned> {
        let topics = &response.assignment.as_ref()?.topic_partitions;
        let name = |id| self.image.topics.by_id(id).unwrap().name.to_string();
        Some(topics.iter().map(|t| (name(t.topic_id), t.partitions.iter().copied().collect())).collect())
    }

    pub(in super::super) fn owned_on_wire(&self, owned: &Owned) -> Vec<TopicPartitions> {
        let topic = |(name, ids): (&String, &OrdSet<i32>)| TopicPartitions {
            topic_id: topic_id(name),
            partitions: ids.iter().copied().collect(),
            ..Default::default()
        };
        owned.iter().map(topic).collect()
    }

    pub(in super::super) fn topic_partition(&self, topic: &str, partition: i32) -> (TopicId, PartitionId) {
        (self.topic(topic), PartitionId::new(partition))
    }
}

fn context<'a>(image: &'a Image, version: u64, settings: &'a Settings, ms: u64) -> Context<'a> {
    let visible_topics = VisibleTopics::All;
    Context {
        topics: &image.topics,
        configs: &image.configs,
        visible_topics,
        brokers: &image.brokers,
        version,
        settings,
        now: at(ms),
    }
}

fn one_reply(out: &mut Outcome, request: RequestId) -> ResponseBody {
    assert_eq!(out.replies.len(), 1, "{:?}", out.replies);
    let (to, body) = out.replies.remove(0);
    assert_eq!(to, request);
    body
}

fn topic_id(name: &str) -> TopicId {
    Uuid::from_u128(name.bytes().fold(1, |id, byte| (id << 8) | u128::from(byte)))
}
