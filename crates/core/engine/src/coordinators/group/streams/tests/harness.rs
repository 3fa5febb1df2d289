//! A test harness with one group, its members, a metadata image and a virtual clock.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{Timestamp, Uuid};
use ottla_protocol::messages::streams_group_describe_response::DescribedGroup;
use ottla_protocol::messages::streams_group_heartbeat_request::{Subtopology, TaskIds, TopicInfo, Topology};
use ottla_protocol::messages::{
    PartitionRecord, ResponseBody, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, TopicRecord,
};

use super::super::tasks::{Tasks, from_lists, to_lists};
use super::super::{Caller, Context, Settings, StreamsGroup};
use crate::config::ModernGroupSettings;
use crate::coordinators::group::modern::{Outcome, VisibleTopics};
use crate::interface::input::RequestId;
use crate::metadata::Image;
use crate::primitives::time::{Mono, Now};

pub(super) fn internal(names: &[&str]) -> Vec<TopicInfo> {
    names.iter().map(|name| TopicInfo { name: (*name).into(), ..Default::default() }).collect()
}

pub(super) fn subtopology(id: &str, sources: &[&str], repartitioned: &[&str], sinks: &[&str]) -> Subtopology {
    Subtopology {
        subtopology_id: id.into(),
        source_topics: sources.iter().map(|name| (*name).into()).collect(),
        repartition_source_topics: internal(repartitioned),
        repartition_sink_topics: sinks.iter().map(|name| (*name).into()).collect(),
        ..Default::default()
    }
}

/// Lists tasks as in `Active 0_1, Standby 0_0`.
pub(super) fn text(tasks: &Tasks) -> String {
    let all = tasks.iter().flat_map(|(key, ids)| ids.iter().map(move |id| (key, id)));
    all.map(|(key, id)| format!("{:?} {}_{id}", key.role, key.subtopology)).collect::<Vec<_>>().join(", ")
}

/// What a member knows.
#[derive(Debug, Default)]
pub(super) struct Client {
    pub(super) epoch: i32,
    pub(super) tasks: Tasks,
    endpoint_epoch: i32,
}

pub(super) struct Harness {
    pub(super) group: StreamsGroup,
    pub(super) settings: Settings,
    /// The topology with which members join. At first it reads `in`, and has the changelog `store`.
    pub(super) topology: Topology,
    pub(super) clients: OrdMap<String, Client>,
    pub(super) log: Vec<GroupRecord>,
    /// The outcome of the last step, without its records and responses.
    pub(super) last: Outcome,
    image: Image,
    version: u64,
    ms: u64,
}

impl Harness {
    /// Creates a harness in which `in` and `store` have `partitions` partitions.
    pub(super) fn new(partitions: i32) -> Self {
        let stateful =
            Subtopology { state_changelog_topics: internal(&["store"]), ..subtopology("0", &["in"], &[], &[]) };
        let mut harness = Self {
            group: StreamsGroup::new("app".into()),
            settings: Settings {
                common: ModernGroupSettings { assignment_interval_ms: Some(0), ..ModernGroupSettings::for_tests() },
                standby_replicas: 0,
                standby_replica_counts: 0..=2,
                initial_rebalance_delay_ms: 0,
                rack_aware_tags: Vec::new(),
            },
            topology: Topology { subtopologies: [stateful].into(), ..Default::default() },
            clients: OrdMap::new(),
            log: Vec::new(),
            last: Outcome::default(),
            image: Image::default(),
            version: 0,
            ms: 0,
        };
        harness.set_topics(&[("in", partitions), ("store", partitions)]);
        harness
    }

    pub(super) fn set_topics(&mut self, topics: &[(&str, i32)]) {
        self.image = Image::default();
        self.version += 1;
        for (id, (name, count)) in (1..).zip(topics) {
            let topic_id = Uuid::from_u128(id << 8);
            self.image.replay(&TopicRecord { name: (*name).into(), topic_id, ..Default::default() }.into()).unwrap();
            for partition_id in 0..*count {
                self.image.replay(&PartitionRecord { partition_id, topic_id, ..Default::default() }.into()).unwrap();
            }
        }
    }

    fn context(&self) -> Context<'_> {
        Context {
            topics: &self.image.topics,
            configs: &self.image.configs,
            visible_topics: VisibleTopics::All,
            brokers: &self.image.brokers,
            version: self.version,
            settings: &self.settings,
            now: Now { mono: Mono::from_micros(self.ms * 1000), wall: Timestamp::new(1) },
        }
    }

    fn step(&mut self, step: impl FnOnce(&mut StreamsGroup, &Context<'_>, &mut Outcome)) {
        let mut group = core::mem::replace(&mut self.group, StreamsGroup::new(String::new()));
        let mut out = Outcome::default();
        step(&mut group, &self.context(), &mut out);
        self.log.append(&mut out.records);
        self.group = group;
        self.last = out;
    }

    /// Returns a member's next request, which is a join if it has no epoch. The first letter of the member id is the
    /// process id.
    pub(super) fn request(&self, id: &str) -> StreamsGroupHeartbeatRequest {
        let new = Client::default();
        let client = self.clients.get(id).unwrap_or(&new);
        let ids = |subtopology_id, partitions| TaskIds { subtopology_id, partitions, ..Default::default() };
        let [active_tasks, standby_tasks, warmup_tasks] = to_lists(&client.tasks, ids).map(Some);
        let is_join = client.epoch == 0;
        StreamsGroupHeartbeatRequest {
            group_id: "app".into(),
            member_id: id.into(),
            member_epoch: client.epoch,
            endpoint_information_epoch: client.endpoint_epoch,
            rebalance_timeout_ms: if is_join { 30_000 } else { -1 },
            topology: is_join.then(|| self.topology.clone()),
            process_id: is_join.then(|| id[..1].to_string()),
            active_tasks,
            standby_tasks,
            warmup_tasks,
            ..Default::default()
        }
    }

    /// Sends a request, but does not deliver the response to the member.
    pub(super) fn lose(&mut self, request: &StreamsGroupHeartbeatRequest) -> StreamsGroupHeartbeatResponse {
        let caller = Caller { request: RequestId(1), version: 1, client_id: "c", peer: "h:1" };
        let end = self.log.len();
        self.step(|group, cx, out| {
            group.heartbeat(&caller, request, cx, &mut || unreachable!("members have their own ids"), out);
        });
        let Some((_, ResponseBody::StreamsGroupHeartbeat(response))) = self.last.replies.pop() else { panic!() };
        assert!(response.error_code == 0 || self.log.len() == end, "a rejected heartbeat wrote records");
        assert!(response.status.is_some(), "null would mean that the status is unchanged (KAFKA-19945)");
        response
    }

    pub(super) fn send(&mut self, request: &StreamsGroupHeartbeatRequest) -> StreamsGroupHeartbeatResponse {
        let response = self.lose(request);
        if response.member_epoch <= 0 {
            self.clients.remove(&request.member_id);
            return response;
        }
        let client = self.clients.entry(request.member_id.clone()).or_default();
        client.epoch = response.member_epoch;
        client.endpoint_epoch = response.endpoint_information_epoch;
        if let [Some(a), Some(b), Some(c)] = [&response.active_tasks, &response.standby_tasks, &response.warmup_tasks] {
            client.tasks = from_lists([&a[..], b, c], |ids| (&ids.subtopology_id, &ids.partitions));
        }
        response
    }

    pub(super) fn heartbeat(&mut self, id: &str) -> StreamsGroupHeartbeatResponse {
        self.send(&self.request(id))
    }

    pub(super) fn leave(&mut self, id: &str) {
        self.send(&StreamsGroupHeartbeatRequest { member_epoch: -1, topology: None, ..self.request(id) });
    }

    /// Sends enough heartbeats from these members for them to join and to finish a rebalance.
    pub(super) fn converge(&mut self, ids: &[&str]) {
        for id in ids.iter().cycle().take(6 * ids.len()) {
            self.heartbeat(id);
        }
    }

    pub(super) fn tasks(&self, id: &str) -> String {
        text(&self.clients[id].tasks)
    }

    pub(super) fn advance(&mut self, ms: u64) {
        self.ms += ms;
        self.step(|group, cx, out| group.tick(cx, out));
    }

    pub(super) fn describe(&self, group: &StreamsGroup) -> DescribedGroup {
        group.describe(&self.context())
    }

    /// Loads the group from encoded records, as another coordinator would.
    pub(super) fn load(&self, records: &[GroupRecord]) -> StreamsGroup {
        let mut group = StreamsGroup::new("app".into());
        for record in records {
            let (key, value) = record.to_key_value().unwrap();
            group.replay(&GroupRecord::from_key_value(key, value).unwrap().unwrap());
        }
        group.on_loaded(&self.context());
        group
    }
}
