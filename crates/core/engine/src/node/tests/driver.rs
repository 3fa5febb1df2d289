//! A test driver for one node with in-memory disks. It executes jobs one at a time, in any order that preserves the
//! order within each queue. Each log has one queue for flushes and one for its other jobs.
#![allow(clippy::wildcard_enum_match_arm, reason = "every effect other than a response is a job")]

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::net::IpAddr;

use bytes::Bytes;
use ottla_access::Principal;
use ottla_collections::OrdMap;
use ottla_protocol::frame::encode_response;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, PartitionId, Timestamp, Uuid};
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::delete_topics_request::DeleteTopicState;
use ottla_protocol::messages::{CreateTopicsRequest, DeleteTopicsRequest, RequestBody, ResponseBody};
use ottla_protocol::records::{BatchBuilder, NewRecord, PrecheckedBatch, ProducerBatch};
use ottla_storage_api::log::DiskJob;

use super::disks::Disks;
use crate::api;
use crate::config::NodeConfig;
use crate::interface::effect::{Effect, Effects, Response};
use crate::interface::event::Event;
use crate::interface::input::{ConnectionId, Input, Origin, Request, RequestId};
use crate::metadata::tests::driver::{Disk, alter_config_request, config, node, run_check};
use crate::node::Node;
use crate::primitives::time::{Mono, Now};

const CLIENT: ConnectionId = ConnectionId(1);

/// A node with its disks and client connections.
pub(super) struct TestNode {
    pub(super) node: Node,
    pub(super) disk: Disks,
    pub(super) config: NodeConfig,
    jobs: Vec<Effect>,
    /// Jobs that match this predicate do not run until `release` is called.
    held: Option<fn(&Effect) -> bool>,
    responses: OrdMap<RequestId, Response>,
    versions: OrdMap<RequestId, i16>,
    pub(super) events: Vec<Event>,
    /// Every effect emitted since the last restart, in order, except `RespondLater` and `Compute`.
    pub(super) seen: Vec<Effect>,
    /// The number of responses that were built outside a step.
    pub(super) deferred_responses: usize,
    /// The number of `Compute` effects.
    pub(super) snapshots: usize,
    pub(super) fatal: Option<String>,
    /// The sender of the next requests.
    pub(super) principal: Principal,
    pub(super) client_id: &'static str,
    /// The address from which the requests come.
    pub(super) address: IpAddr,
    /// The batches that the next request brings along as prechecked.
    pub(super) prechecked: Vec<PrecheckedBatch>,
    /// How far the wall clock has been set forward.
    pub(super) clock_step_ms: i64,
    micros: u64,
    incarnation: u128,
    last_request: u64,
}

impl TestNode {
    /// Starts a node and runs it until it is ready.
    pub(super) fn new() -> Self {
        Self::with(&[])
    }

    pub(super) fn with(properties: &[(&str, &str)]) -> Self {
        let config = config(properties);
        let mut test_node = Self {
            node: node(&config, 1),
            disk: Disks::default(),
            config,
            jobs: Vec::new(),
            held: None,
            responses: OrdMap::new(),
            versions: OrdMap::new(),
            events: Vec::new(),
            seen: Vec::new(),
            deferred_responses: 0,
            snapshots: 0,
            fatal: None,
            principal: Principal::anonymous(),
            client_id: "test",
            address: origin().address,
            prechecked: Vec::new(),
            clock_step_ms: 0,
            micros: 0,
            incarnation: 1,
            last_request: 0,
        };
        test_node.start();
        test_node
    }

    fn start(&mut self) {
        let found = self.disk.scan();
        self.step(Input::Start(found.into()));
        self.run();
        assert!(self.seen.iter().any(|effect| matches!(effect, Effect::Ready)), "the node is ready");
    }

    /// Simulates a process crash and restart. Unflushed data survives, as it would in the page cache.
    pub(super) fn restart(&mut self) {
        self.restart_holding(|_| false);
    }

    /// Simulates a power loss that takes every unflushed record, and a restart.
    pub(super) fn cut_power(&mut self) {
        for (_, log) in self.disk.logs.iter_mut().filter(|(id, _)| **id != LogId::METADATA) {
            log.lose_from(log.flushed);
        }
        self.restart();
    }

    /// Restarts without the records from `end` on in a topic's first partition, although they were flushed. Recovery
    /// notices that if the log's checkpoint `had_passed_them`.
    pub(super) fn lose_records(&mut self, topic: &str, end: i64, had_passed_them: bool) {
        let id = self.log_id(topic, 0);
        let log = self.disk.logs.get_mut(&id).unwrap();
        if had_passed_them {
            self.disk.lost_below.insert(id, log.end());
        }

        log.lose_from(Offset::new(end));
        self.restart();
    }

    /// Like `restart`, but holds the jobs that match `kind` until `release` is called. This includes jobs issued during
    /// startup.
    pub(super) fn restart_holding(&mut self, kind: fn(&Effect) -> bool) {
        self.incarnation += 1;
        self.node = node(&self.config, self.incarnation);
        self.jobs.clear();
        self.seen.clear();
        self.held = Some(kind);
        self.micros = 0;
        self.start();
    }

    pub(super) fn now(&self) -> Now {
        let wall = Timestamp::new(1_700_000_000_000 + self.clock_step_ms + i64::try_from(self.micros / 1000).unwrap());
        Now { mono: Mono::from_micros(self.micros), wall }
    }

    pub(super) fn step(&mut self, input: Input) {
        self.micros += 1;
        let mut effects = Effects::new();
        self.node.step(self.now(), input, &mut effects, &mut self.events);
        assert_eq!(self.node.find_lost_wakeup(), None);
        for mut effect in effects {
            if let Effect::RespondWith(id, response) = effect {
                effect = Effect::Respond(id, response.run());
            }
            if let Effect::RespondLater(id, response) = effect {
                self.deferred_responses += 1;
                self.on_response(id, response.run());
                continue;
            }
            if let Effect::Compute(_) = effect {
                self.snapshots += 1;
                self.jobs.push(effect);
                continue;
            }
            match &effect {
                Effect::Respond(id, response) => self.on_response(*id, response.clone()),
                Effect::Fatal(message) => self.fatal = Some(message.clone()),
                Effect::IdTaken => self.fatal = Some("the id is taken".into()),
                Effect::Claimed(claim) => self.fatal = Some(alloc::format!("{claim:?}")),
                Effect::Ready
                | Effect::RespondWith(..)
                | Effect::RespondLater(..)
                | Effect::Compute(_)
                | Effect::Denied(_)
                | Effect::SecurityChanged(_)
                | Effect::Stopped { .. }
                | Effect::Disk(DiskJob::UpdateHighWatermark(..))
                | Effect::Disk(DiskJob::Configure(..)) => {}
                Effect::Disk(job) => self.jobs.push(Effect::Disk(job.clone())),
                Effect::CheckRecords(ticket, jobs) => self.jobs.push(Effect::CheckRecords(*ticket, jobs.clone())),
                Effect::CheckConfigs(..) => panic!("the metadata tests cover connection configs"),
                // The store never responds. The simulator covers remote storage.
                Effect::Remote(..) => {}
                Effect::Call(call) => self.jobs.push(Effect::Call(call.clone())),
            }
            self.seen.push(effect);
        }
    }

    fn on_response(&mut self, id: RequestId, response: Response) {
        if let Response::Body(body) = &response {
            encode_response(1, self.versions[&id], body).expect("the response is encodable at the request's version");
        }
        assert!(self.responses.insert(id, response).is_none(), "{id:?} gets only one response");
    }

    /// Advances time by `ms`, firing each timer at its deadline.
    pub(super) fn advance(&mut self, ms: u64) {
        let until = self.micros + ms * 1000;
        while let Some(deadline) = self.node.next_deadline().filter(|deadline| deadline.as_micros() <= until) {
            self.micros = self.micros.max(deadline.as_micros());
            self.step(Input::Tick);
            self.run();
        }
        self.micros = self.micros.max(until);
    }

    /// Returns the next deadline, once the stall detection has seen that the disk jobs have completed.
    pub(super) fn idle_deadline(&mut self) -> Option<Mono> {
        self.advance(501);
        self.node.next_deadline()
    }

    /// Advances time by `ms` without firing timers, as a pause of the process does.
    pub(super) const fn pause(&mut self, ms: u64) {
        self.micros += ms * 1000;
    }

    /// Holds the jobs that match `kind` until `release` is called.
    pub(super) fn hold(&mut self, kind: fn(&Effect) -> bool) {
        self.held = Some(kind);
    }

    pub(super) fn release(&mut self) {
        self.held = None;
        self.run();
    }

    /// Executes all jobs that are not held, in order.
    pub(super) fn run(&mut self) {
        while self.run_one(0) {}
    }

    /// Executes the runnable job selected by `choice`. Returns `false` if there is none.
    pub(super) fn run_one(&mut self, choice: usize) -> bool {
        let mut queues = Vec::new();
        let mut ready = Vec::new();
        for (index, job) in self.jobs.iter().enumerate() {
            let queue = queue(job);
            let is_first = queue.is_none() || !queues.contains(&queue);
            queues.push(queue);
            if is_first && !self.held.is_some_and(|held| held(job)) {
                ready.push(index);
            }
        }
        if ready.is_empty() {
            return false;
        }
        let report = match self.jobs.remove(ready[choice % ready.len()]) {
            Effect::Disk(job) => self.disk.execute(job).map(Input::Disk),
            Effect::Compute(job) => Some(job.run()),
            Effect::CheckRecords(ticket, jobs) => {
                Some(Input::RecordsChecked(ticket, jobs.iter().map(run_check).collect()))
            }
            other => panic!("a single node sends no requests to peers: {other:?}"),
        };
        if let Some(report) = report {
            self.step(report);
        }
        true
    }

    /// Sends a request on a connection without executing the resulting jobs.
    pub(super) fn send_on(
        &mut self,
        connection: ConnectionId,
        version: i16,
        body: impl Into<RequestBody>,
    ) -> RequestId {
        self.last_request += 1;
        let id = RequestId(self.last_request);
        self.versions.insert(id, version);
        let origin =
            Arc::new(Origin { connection, address: self.address, principal: self.principal.clone(), ..origin() });
        let prechecked = core::mem::take(&mut self.prechecked);
        let request =
            Request { id, origin, client_id: Some(self.client_id.into()), version, body: body.into(), prechecked };
        self.step(Input::Request(request.into()));
        id
    }

    /// Sends a request and executes all runnable jobs.
    pub(super) fn send(&mut self, version: i16, body: impl Into<RequestBody>) -> RequestId {
        let id = self.send_on(CLIENT, version, body);
        self.run();
        id
    }

    pub(super) fn take_response(&mut self, id: RequestId) -> Option<Response> {
        self.responses.remove(&id)
    }

    /// Takes the response body for a request. Panics if there is none.
    pub(super) fn response(&mut self, id: RequestId) -> ResponseBody {
        match self.take_response(id).expect("the request has completed") {
            Response::Body(body) => *body,
            other @ (Response::Silent | Response::Close(_)) => panic!("{other:?}"),
        }
    }

    /// Sends a request and returns its response. Panics if the request is still pending after all runnable jobs.
    pub(super) fn request(&mut self, version: i16, body: impl Into<RequestBody>) -> ResponseBody {
        let id = self.send(version, body);
        self.response(id)
    }

    /// Like [`Self::request`], but returns the API's own response type.
    pub(super) fn call<A: api::Request>(&mut self, version: i16, body: A) -> A::Response {
        A::downcast_response(self.request(version, body)).unwrap()
    }

    pub(super) fn create_topic(&mut self, name: &str, partitions: i32, configs: &[(&str, &str)]) -> Uuid {
        let config = |(name, value): &(&str, &str)| CreatableTopicConfig {
            name: (*name).into(),
            value: Some((*value).into()),
            ..Default::default()
        };
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: partitions,
            replication_factor: 1,
            configs: configs.iter().map(config).collect(),
            ..Default::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 1000, ..Default::default() };
        let response = self.call(7, request);
        assert_eq!(response.topics[0].error_code, 0, "{:?}", response.topics[0].error_message);
        response.topics[0].topic_id
    }

    /// Sends the next requests as the anonymous client `id`, from the host with this number.
    pub(super) fn switch_client(&mut self, id: &'static str, host: u8) {
        self.client_id = id;
        self.address = [10, 0, 0, host].into();
    }

    pub(super) fn delete_topic(&mut self, name: &str) {
        let topics = vec![DeleteTopicState { name: Some(name.into()), ..Default::default() }];
        self.request(6, DeleteTopicsRequest { topics, timeout_ms: 1000, ..Default::default() });
    }

    pub(super) fn configure_topic(&mut self, topic: &str, name: &str, value: &str) {
        self.configure(2, topic, name, value);
    }

    /// Sets a cluster-wide dynamic broker config.
    pub(super) fn configure_brokers(&mut self, name: &str, value: &str) {
        self.configure(4, "", name, value);
    }

    fn configure(&mut self, resource_type: i8, resource_name: &str, name: &str, value: &str) {
        let response = self.call(1, alter_config_request(resource_type, resource_name, name, Some(value)));
        assert_eq!(response.responses[0].error_code, 0, "{:?}", response.responses[0].error_message);
    }

    /// Appends a record to partition 0 of an internal topic behind the node's back. The node sees it after a restart.
    pub(super) fn plant_record(&mut self, topic: &str, key: &[u8], value: Option<&[u8]>) {
        let log = self.log_id(topic, 0);
        let epoch = self.leader_epoch(topic, 0);
        let log = self.disk.logs.get_mut(&log).unwrap();
        let mut batch = BatchBuilder::new();
        batch.push(&NewRecord { timestamp: Timestamp::new(1), key: Some(key), value, headers: &[] });
        log.log.push(batch.base_offset(log.end()).leader_epoch(epoch).build());
        log.flushed = log.end();
    }

    pub(super) fn log_id(&self, topic: &str, partition: i32) -> LogId {
        let topic_id = self.node.image().topics.by_name(topic).unwrap().id;
        LogId { topic_id, partition: PartitionId::new(partition) }
    }

    pub(super) fn log(&self, topic: &str, partition: i32) -> &Disk {
        &self.disk.logs[&self.log_id(topic, partition)]
    }

    pub(super) fn leader_epoch(&self, topic: &str, partition: i32) -> LeaderEpoch {
        let topic = self.node.image().topics.by_name(topic).unwrap();
        topic.partition(PartitionId::new(partition)).unwrap().leader_epoch
    }

    /// Returns the names of the events emitted since the last call.
    pub(super) fn take_events(&mut self) -> Vec<&'static str> {
        core::mem::take(&mut self.events).iter().map(|event| event.kind.name()).collect()
    }
}

/// Returns the queue that orders a job. Each log has one queue for flushes and one for all other jobs.
fn queue(job: &Effect) -> Option<(LogId, bool)> {
    match job {
        Effect::Disk(DiskJob::Flush(log, _)) => Some((*log, true)),
        Effect::Disk(job) => job.ordering_key().map(|log| (log, false)),
        _ => None,
    }
}

/// Returns the origin of a client's requests.
pub(super) fn origin() -> Origin {
    Origin {
        connection: CLIENT,
        listener: "PLAINTEXT".into(),
        dialled: ("localhost".into(), 9092),
        peer: "127.0.0.1:50000".into(),
        address: [127, 0, 0, 1].into(),
        principal: Principal::anonymous(),
    }
}

/// Builds a batch with these values. Each record's timestamp is the test's start time plus its index.
pub(super) fn batch(values: &[&str], producer: Option<ProducerBatch>) -> Bytes {
    let mut builder = BatchBuilder::new().producer(producer);
    for (index, value) in values.iter().enumerate() {
        builder.push(&NewRecord {
            timestamp: Timestamp::new(1_700_000_000_000 + i64::try_from(index).unwrap()),
            key: None,
            value: Some(value.as_bytes()),
            headers: &[],
        });
    }
    builder.build()
}

/// Returns the offset and value of every record in `bytes`.
pub(super) fn values(bytes: &[u8]) -> Vec<(i64, String)> {
    let views = ottla_protocol::records::batches(bytes).map(Result::unwrap);
    let records = views.flat_map(|view| {
        view.check_crc().unwrap();
        view.records().unwrap().map(Result::unwrap)
    });
    records.map(|r| (r.offset.get(), String::from_utf8(r.value.unwrap().to_vec()).unwrap())).collect()
}
