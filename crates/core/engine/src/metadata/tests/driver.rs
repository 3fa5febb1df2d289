//! A test driver that runs one node with its metadata log on an in-memory disk. It executes effects and can crash and
//! restart the node.
#![allow(clippy::wildcard_enum_match_arm, reason = "the driver handles only the disk jobs that these tests need")]

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::{BrokerEpoch, LogId, Offset, Timestamp, TopicId, Uuid};
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::{IncrementalAlterConfigsRequest, RequestBody, ResponseBody};
use ottla_protocol::records::{CheckedRecords, ValidationError, batches, check, check_copies};
use ottla_protocol::wire::Message;
use ottla_storage_api::log::{
    AppendReport, CleanReport, DiskJob, DiskReport, FlushReport, LogState, LogWrite, ScannedFuture, StartupScan,
    StorageError, StorageErrorKind,
};

use crate::api;
use crate::config::{NodeConfig, Properties, TopicConfig};
use crate::interface::effect::{CheckJob, CheckRules, Effect, Effects, Response, SecurityChange};
use crate::interface::event::{Event, EventKind};
use crate::interface::input::{ConnectionId, Input, Origin, Request, RequestId};
use crate::interface::peer::Call;
use crate::metadata::{HostedPartition, Image, MetadataCause, MetadataEvent, MetadataEventKind, layers, topic_config};
use crate::node::NodeSetup;
use crate::primitives::time::{Mono, Now};
pub(crate) use crate::quorum::raft::tests::disk::{Disk, LOG_DIR};

/// A node under test. Its partition logs accept appends but never return records.
pub(crate) struct Node {
    pub(crate) node: crate::node::Node,
    pub(crate) disk: Disk,
    /// The configuration for the next restart.
    pub(crate) config: NodeConfig,
    pub(crate) log_dirs: Vec<(Uuid, bool)>,
    /// The future logs that the next start finds.
    pub(crate) futures: Vec<ScannedFuture>,
    /// The broker epoch of the previous incarnation, if it shut down cleanly.
    pub(crate) clean_broker_epoch: Option<i64>,
    /// The disk jobs issued for partition logs.
    pub(crate) jobs: Vec<DiskJob>,
    /// The requests sent to other nodes.
    pub(crate) calls: Vec<Call>,
    /// The metadata events emitted so far.
    pub(crate) events: Vec<MetadataEvent>,
    pub(crate) responses: Vec<(RequestId, Response)>,
    pub(crate) security_changes: Vec<SecurityChange>,
    pub(crate) connection_overrides: Option<crate::config::ConfigMap>,
    pub(crate) is_ready: bool,
    pub(crate) has_stopped: bool,
    pub(crate) fatal: Option<String>,
    /// Delays metadata log flushes until [`Node::flush`].
    pub(crate) holds_flushes: bool,
    held_flushes: Vec<Offset>,
    /// Delays the `Opened` reports of partition logs until [`Node::open_logs`]. A `LoadRecords` job that is issued
    /// during the delay gets no report.
    pub(crate) holds_logs: bool,
    held_logs: Vec<Input>,
    /// Delays the `Appended` reports of partition logs until [`Node::release_appends`].
    pub(crate) holds_appends: bool,
    /// Suppresses the `Deleted` reports of partition logs. The test must supply them.
    pub(crate) holds_deletions: bool,
    /// The same for their `Flushed` reports.
    pub(crate) holds_log_flushes: bool,
    held_appends: Vec<Input>,
    millis: u64,
    incarnation: u128,
    next_request: u64,
}

impl Node {
    /// Starts a node on an empty disk.
    pub(crate) fn new() -> Self {
        Self::with(&[])
    }

    pub(crate) fn with(properties: &[(&str, &str)]) -> Self {
        let mut node = Self::on(Disk::default(), properties);
        node.start();
        node
    }

    /// Creates a node on `disk` without starting it.
    pub(crate) fn on(disk: Disk, properties: &[(&str, &str)]) -> Self {
        let config = config(properties);
        Self {
            node: node(&config, 1),
            disk,
            config,
            log_dirs: vec![(LOG_DIR, true)],
            futures: Vec::new(),
            clean_broker_epoch: None,
            jobs: Vec::new(),
            calls: Vec::new(),
            events: Vec::new(),
            responses: Vec::new(),
            security_changes: Vec::new(),
            connection_overrides: None,
            is_ready: false,
            has_stopped: false,
            fatal: None,
            holds_flushes: false,
            held_flushes: Vec::new(),
            holds_logs: false,
            held_logs: Vec::new(),
            holds_appends: false,
            holds_deletions: false,
            holds_log_flushes: false,
            held_appends: Vec::new(),
            millis: 0,
            incarnation: 1,
            next_request: 0,
        }
    }

    fn now(&self) -> Now {
        let wall = Timestamp::new(1_700_000_000_000 + i64::try_from(self.millis).unwrap());
        Now { mono: Mono::from_micros(self.millis * 1000), wall }
    }

    pub(crate) fn start(&mut self) {
        let clean_broker_epoch = self.clean_broker_epoch.take();
        let futures = core::mem::take(&mut self.futures);
        self.step(Input::Start(StartupScan { clean_broker_epoch, futures, ..self.disk.found(&self.log_dirs) }.into()));
    }

    /// Kills and restarts the node, optionally dropping unflushed data.
    pub(crate) fn crash(&mut self, loses_unflushed: bool) {
        if loses_unflushed {
            self.disk.lose_unflushed();
        }
        self.held_flushes.clear();
        self.holds_flushes = false;
        self.jobs.clear();
        self.responses.clear();
        self.is_ready = false;
        self.incarnation += 1;
        self.node = node(&self.config, self.incarnation);
        self.start();
    }

    /// Feeds an input to the node and executes all resulting effects.
    pub(crate) fn step(&mut self, input: Input) {
        self.millis += 1;
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            let mut effects = Effects::new();
            let mut events = Vec::<Event>::new();
            self.node.step(self.now(), input, &mut effects, &mut events);
            assert_eq!(self.node.find_lost_wakeup(), None);
            self.events.extend(events.into_iter().filter_map(metadata_event));
            inputs.extend(effects.into_iter().filter_map(|effect| self.execute(effect)));
        }
    }

    /// Advances the clock by `ms`, with a tick at every deadline.
    pub(crate) fn advance_with_ticks(&mut self, ms: u64) {
        let until = self.millis + ms;
        while let Some(at) = self.next_deadline().filter(|at| at.as_micros() <= until * 1000) {
            // Subtract 1 ms, because `step` itself advances the clock by 1 ms.
            self.millis = self.millis.max(at.as_micros().div_ceil(1000)) - 1;
            self.step(Input::Tick);
        }
        self.millis = self.millis.max(until);
    }

    pub(crate) fn advance(&mut self, ms: u64) {
        self.millis += ms;
        self.step(Input::Tick);
    }

    /// Reports an I/O failure of a log directory.
    pub(crate) fn fail_log_dir(&mut self, log_dir: Uuid) {
        let error = StorageError { kind: StorageErrorKind::Io, log_dir: Some(log_dir), detail: "disk broken".into() };
        self.step(Input::Disk(DiskReport::LogDirFailed(error)));
    }

    /// Completes the delayed flushes.
    pub(crate) fn flush(&mut self) {
        for up_to in core::mem::take(&mut self.held_flushes) {
            self.disk.flushed = self.disk.flushed.max(up_to);
            self.step(Input::Disk(DiskReport::Flushed(LogId::METADATA, Ok(FlushReport { up_to }))));
        }
    }

    /// Delivers the delayed `Opened` reports.
    pub(crate) fn open_logs(&mut self) {
        self.holds_logs = false;
        for report in core::mem::take(&mut self.held_logs) {
            self.step(report);
        }
    }

    pub(crate) fn release_appends(&mut self) {
        self.holds_appends = false;
        for report in core::mem::take(&mut self.held_appends) {
            self.step(report);
        }
    }

    fn execute(&mut self, effect: Effect) -> Option<Input> {
        match effect {
            Effect::Disk(job) => return self.execute_job(job).map(Input::Disk),
            Effect::Compute(job) => return Some(job.run()),
            Effect::CheckRecords(ticket, jobs) => {
                return Some(Input::RecordsChecked(ticket, jobs.iter().map(run_check).collect()));
            }
            Effect::Respond(id, response) => self.responses.push((id, response)),
            Effect::RespondWith(id, response) | Effect::RespondLater(id, response) => {
                self.responses.push((id, response.run()))
            }
            Effect::Fatal(message) => self.fatal = Some(message),
            Effect::IdTaken => self.fatal = Some("the id is taken".into()),
            Effect::Claimed(claim) => self.fatal = Some(alloc::format!("{claim:?}")),
            Effect::Ready => self.is_ready = true,
            Effect::Call(call) => self.calls.push(*call),
            Effect::CheckConfigs(id, overrides, _) => {
                let is_usable = !overrides.values().any(|value| value == "unusable");
                return Some(Input::ConfigsChecked(id, if is_usable { Ok(()) } else { Err("unusable".into()) }));
            }
            Effect::SecurityChanged(SecurityChange::Configs(overrides)) => self.connection_overrides = Some(overrides),
            Effect::SecurityChanged(change) => self.security_changes.push(change),
            Effect::Denied(_) | Effect::Remote(..) => {}
            Effect::Stopped { .. } => self.has_stopped = true,
        }
        None
    }

    fn execute_job(&mut self, job: DiskJob) -> Option<DiskReport> {
        match job {
            DiskJob::Flush(LogId::METADATA, up_to) if self.holds_flushes => self.held_flushes.push(up_to),
            job if job.ordering_key() == Some(LogId::METADATA) => return self.disk.execute(job),
            DiskJob::Delete(_) if self.holds_deletions => {}
            job => {
                self.jobs.push(job.clone());
                match topic_job_report(job)? {
                    DiskReport::RecordsLoaded(..) if self.holds_logs => {}
                    DiskReport::Flushed(..) if self.holds_log_flushes => {}
                    report @ DiskReport::Opened(..) if self.holds_logs => self.held_logs.push(Input::Disk(report)),
                    report @ DiskReport::Appended(..) if self.holds_appends => {
                        self.held_appends.push(Input::Disk(report))
                    }
                    report => return Some(report),
                }
            }
        }
        None
    }

    pub(crate) fn send(&mut self, version: i16, body: impl Into<RequestBody>) -> RequestId {
        self.send_to("PLAINTEXT", version, body)
    }

    /// Sends a request to the named listener.
    pub(crate) fn send_to(&mut self, listener: &str, version: i16, body: impl Into<RequestBody>) -> RequestId {
        self.send_over(ConnectionId(1), listener, version, body)
    }

    /// Sends a request to the named listener on a specific connection.
    pub(crate) fn send_over(
        &mut self,
        connection: ConnectionId,
        listener: &str,
        version: i16,
        body: impl Into<RequestBody>,
    ) -> RequestId {
        self.next_request += 1;
        let id = RequestId(self.next_request);
        self.step(Input::Request(build_request(connection, listener, id, version, body.into()).into()));
        id
    }

    /// Sends a request and returns its response, which must be available immediately.
    pub(crate) fn request(&mut self, version: i16, body: impl Into<RequestBody>) -> ResponseBody {
        let id = self.send(version, body);
        self.take_response(id).expect("the node responds immediately")
    }

    /// Like [`Self::request`], but returns the API's own response type.
    pub(crate) fn call<A: api::Request>(&mut self, version: i16, body: A) -> A::Response {
        A::downcast_response(self.request(version, body)).unwrap()
    }

    /// Sets a topic config, or deletes it if `value` is `None`. Returns the error code.
    pub(crate) fn alter_topic_config(&mut self, topic: &str, name: &str, value: Option<&str>) -> i16 {
        self.call(1, alter_config_request(2, topic, name, value)).responses[0].error_code
    }

    pub(crate) fn take_response(&mut self, id: RequestId) -> Option<ResponseBody> {
        let index = self.responses.iter().position(|(request, _)| *request == id)?;
        match self.responses.remove(index).1 {
            Response::Body(body) => Some(*body),
            other @ (Response::Silent | Response::Close(_)) => panic!("{other:?}"),
        }
    }

    pub(crate) fn image(&self) -> &Image {
        self.node.image()
    }

    pub(crate) const fn broker_epoch(&self) -> Option<BrokerEpoch> {
        self.node.broker_epoch()
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.node.next_deadline()
    }

    /// Returns the node's configuration with dynamic overrides applied.
    pub(crate) fn settings(&self) -> NodeConfig {
        self.config.with_dynamic_config(layers(self.image(), &self.config))
    }

    /// Returns a topic's effective configuration.
    pub(crate) fn topic_config(&self, topic: TopicId) -> TopicConfig {
        topic_config(self.image(), &self.config, self.image().topics.by_id(topic).unwrap())
    }

    /// Returns every partition with a replica on this node.
    pub(crate) fn hosted(&self) -> Vec<HostedPartition> {
        HostedPartition::all(self.image(), self.config.node_id)
    }

    /// Returns the record types of all `RecordCommitted` events collected so far.
    pub(crate) fn committed_types(&self) -> Vec<&'static str> {
        let types = self.events.iter().filter_map(|event| match event.kind {
            MetadataEventKind::RecordCommitted { record_type, .. } => Some(record_type),
            _ => None,
        });
        types.collect()
    }
}

/// Returns the report for a disk job on a partition log. Returns `None` for jobs that have no report or are not
/// simulated, such as reads and truncations. A test that needs such a report must supply it.
fn topic_job_report(job: DiskJob) -> Option<DiskReport> {
    Some(match job {
        DiskJob::Open(open) => {
            let log_dir = open.log_dir.unwrap_or(LOG_DIR);
            DiskReport::Opened(open.log, Ok(LogState { log_dir, ..Disk::default().state() }.into()))
        }
        DiskJob::Delete(log) => DiskReport::Deleted(log, Ok(())),
        DiskJob::LoadRecords { log, .. } => DiskReport::RecordsLoaded(log, Ok(Bytes::new())),
        DiskJob::ApplyRetention { log, .. } => DiskReport::RetentionApplied(log, Ok(Default::default())),
        DiskJob::Clean(clean) => DiskReport::Cleaned(clean.log, Ok(CleanReport::default())),
        DiskJob::Append(write) => DiskReport::Appended(write.log, Ok(appended(&write))),
        DiskJob::Flush(log, up_to) => DiskReport::Flushed(log, Ok(FlushReport { up_to })),
        DiskJob::UpdateHighWatermark(..)
        | DiskJob::Configure(..)
        | DiskJob::KeepDeleted(_)
        | DiskJob::Roll(_)
        | DiskJob::MarkStray(_)
        | DiskJob::InspectStray(_)
        | DiskJob::DeleteStray(..)
        | DiskJob::AdvanceLogStart(..)
        | DiskJob::Read(..)
        | DiskJob::Load(..)
        | DiskJob::FindOffset(..)
        | DiskJob::DescribeLogDirs(_)
        | DiskJob::Scrub(_)
        | DiskJob::Repair(_)
        | DiskJob::Move(_)
        | DiskJob::Truncate(..)
        | DiskJob::TruncateFully(..) => return None,
        other => panic!("unexpected disk job for an empty partition log: {other:?}"),
    })
}

fn appended(write: &LogWrite) -> AppendReport {
    let first = write.batches.first().unwrap();
    let last = write.batches.last().unwrap();
    AppendReport {
        base_offset: first.base_offset,
        log_end_offset: last.base_offset.checked_add(last.summary.offset_count).unwrap(),
        size_bytes: write.batches.iter().map(|batch| batch.bytes.len() as u64).sum(),
        segment_base: Offset::ZERO,
        rolled: false,
    }
}

fn metadata_event(event: Event) -> Option<MetadataEvent> {
    let EventKind::Metadata(kind) = event.kind else { return None };
    let cause = event.caller.map_or(MetadataCause::Node, MetadataCause::Request);
    Some(MetadataEvent { cause, kind })
}

pub(crate) fn config(properties: &[(&str, &str)]) -> NodeConfig {
    let all = [("node.id", "1"), ("log.dirs", "/data")].iter().chain(properties);
    let all: Properties = all.map(|(key, value)| ((*key).into(), (*value).into())).collect();
    let mut config = NodeConfig::from_properties(all).unwrap();
    config.cluster_id = "cluster".into();
    config
}

/// Builds a request that sets a config, or deletes it if `value` is `None`.
pub(crate) fn alter_config_request(
    resource_type: i8,
    resource: &str,
    name: &str,
    value: Option<&str>,
) -> IncrementalAlterConfigsRequest {
    let config_operation = value.is_none().into();
    let value = value.map(String::from);
    let configs = vec![AlterableConfig { name: name.into(), config_operation, value, ..Default::default() }];
    let resource =
        AlterConfigsResource { resource_type, resource_name: resource.into(), configs, ..Default::default() };
    IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() }
}

pub(crate) fn node(config: &NodeConfig, incarnation: u128) -> crate::node::Node {
    let config = config.clone();
    let incarnation_id = Uuid::from_u128(incarnation << 64);
    crate::node::Node::new(NodeSetup { config, incarnation_id, seed: incarnation, pool: Default::default() })
}

fn build_request(connection: ConnectionId, listener: &str, id: RequestId, version: i16, body: RequestBody) -> Request {
    Request {
        id,
        origin: Arc::new(Origin {
            connection,
            listener: listener.into(),
            dialled: ("dialled".into(), 19_092),
            peer: "test".into(),
            address: [127, 0, 0, 1].into(),
            principal: ottla_access::Principal::anonymous(),
        }),
        client_id: None,
        version,
        body,
        prechecked: Vec::new(),
    }
}

/// Returns whether `message` can be encoded at `version`.
pub(crate) fn encodes<M: Message>(message: &M, version: i16) -> bool {
    message.encode(&mut ottla_protocol::wire::Writer::new(), version).is_ok()
}

/// Returns the number of batches in the disk's metadata log.
pub(crate) fn batch_count(disk: &Disk) -> usize {
    disk.log.iter().map(|bytes| batches(bytes).count()).sum()
}

/// Does the work of the runtime, except for the validation of schemas.
pub(crate) fn run_check(job: &CheckJob) -> Result<CheckedRecords, ValidationError> {
    match &job.rules {
        CheckRules::Topic(rules, _) => check(&job.records, rules).map(CheckedRecords::Produced),
        CheckRules::Copy => check_copies(&job.records).map(CheckedRecords::Copied),
    }
}
