//! A test driver for one node with in-memory disks. It executes jobs one at a time, in any order that preserves the
//! order within each queue. Each log has one queue for flushes and one for its other jobs.
#![allow(clippy::wildcard_enum_match_arm, reason = "every effect other than a response is a job")]

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};
use ottla_access::Principal;
use ottla_protocol::frame::encode_response;
use ottla_protocol::ids::{LeaderEpoch, Offset, PartitionId, Timestamp, Uuid};
use ottla_protocol::log::{
    AppendReport, CleanReport, DerivedStateWriter, DiskJob, DiskReport, FlushReport, LogClean, LogDirUsage, LogId,
    LogRead, LogState, LogWrite, OffsetQuery, ReadSlice, RemovalReason, RemovedSegments, ScannedLog, ScrubReport,
    StartupScan, StorageError, StorageErrorKind, TimestampAndOffset,
};
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::{CreateTopicsRequest, IncrementalAlterConfigsRequest, RequestBody, ResponseBody};
use ottla_protocol::records::{
    BatchBuilder, BatchView, EndTxn, NewRecord, ProducerBatch, Records, check, end_txn_coordinator_epoch, patch,
};

use crate::config::{NodeConfig, Properties};
use crate::effect::{Effect, Effects, Response};
use crate::event::Event;
use crate::input::{ConnectionId, Input, Origin, Request, RequestId};
use crate::node::{Node, NodeSetup};
use crate::time::{Mono, Now};

pub(super) const LOG_DIR: Uuid = Uuid::from_u128(0xf0_1d_e2 << 64);
const CLIENT: ConnectionId = ConnectionId(1);

/// One log on a disk.
#[derive(Debug, Default)]
pub(super) struct DiskLog {
    pub(super) topic: String,
    /// Whole batches, in order.
    pub(super) batches: Vec<Bytes>,
    pub(super) start: Offset,
    pub(super) flushed: Offset,
    pub(super) derived: DerivedStateWriter,
}

impl DiskLog {
    pub(super) fn end(&self) -> Offset {
        self.batches.last().map_or(self.start, |batch| BatchView::parse(batch).unwrap().header().next_offset())
    }

    fn state(&self) -> LogState {
        LogState {
            log_dir: LOG_DIR,
            log_start_offset: self.start,
            log_end_offset: self.end(),
            high_watermark: self.start,
            recovery_point: self.flushed,
            derived: self.derived.state().clone(),
            created: self.batches.is_empty(),
            truncated_bytes: 0,
            kept_files: Vec::new(),
            needs_examination: false,
            lost_below: None,
        }
    }

    fn append(&mut self, write: LogWrite) -> AppendReport {
        let base_offset = write.batches.first().unwrap().base_offset;
        let mut size_bytes = 0;
        for batch in write.batches {
            assert_eq!(batch.base_offset, self.end(), "appends are contiguous");
            let mut bytes = BytesMut::from(&batch.bytes[..]);
            patch(&mut bytes, batch.base_offset, batch.leader_epoch).unwrap();
            self.derived.update_epochs(|epochs| epochs.assign(batch.leader_epoch, batch.base_offset));
            self.derived.update_producers(|producers| match marker_of(&bytes) {
                Some(marker) => _ = producers.apply_marker(&marker, batch.base_offset),
                None => producers.apply(&batch.summary, batch.base_offset),
            });
            size_bytes += bytes.len() as u64;
            self.batches.push(bytes.freeze());
        }
        AppendReport { base_offset, log_end_offset: self.end(), size_bytes, segment_base: Offset::ZERO, rolled: false }
    }

    fn read(&self, read: &LogRead) -> ReadSlice {
        let mut out = BytesMut::new();
        let mut next_offset = read.from;
        let mut time = None;
        for batch in &self.batches {
            let header = *BatchView::parse(batch).unwrap().header();
            if header.next_offset() <= read.from {
                continue;
            }
            let fits = out.len() + batch.len() <= read.max_bytes as usize || (out.is_empty() && read.at_least_one);
            if header.base_offset < read.upper && time.is_none() {
                time = header.first_timestamp();
            }
            if header.base_offset >= read.upper || !fits {
                break;
            }
            out.extend_from_slice(batch);
            next_offset = header.next_offset();
        }
        ReadSlice { records: Records::Memory(out.freeze()), next_offset, first_timestamp: time, aborted: Vec::new() }
    }

    fn find(&self, query: OffsetQuery, upper: Offset) -> Option<TimestampAndOffset> {
        let mut best: Option<TimestampAndOffset> = None;
        for batch in &self.batches {
            let view = BatchView::parse(batch).unwrap();
            for record in view.records().unwrap().map(Result::unwrap).filter(|r| r.offset >= self.start) {
                let found = TimestampAndOffset {
                    offset: record.offset,
                    timestamp: record.timestamp,
                    leader_epoch: view.header().leader_epoch.unwrap(),
                };
                match query {
                    OffsetQuery::AtOrAfter(time) if record.timestamp >= time => return Some(found),
                    OffsetQuery::MaxTimestamp if best.is_none_or(|b| b.timestamp < record.timestamp) => {
                        best = Some(found);
                    }
                    OffsetQuery::AtOrAfter(_) | OffsetQuery::MaxTimestamp => {}
                }
            }
        }
        best.filter(|found| found.offset < upper)
    }
}

/// The state that survives a restart.
#[derive(Debug, Default)]
pub(super) struct Disk {
    quorum_state: Option<Bytes>,
    snapshot: Option<(Offset, i32, Bytes)>,
    pub(super) logs: BTreeMap<LogId, DiskLog>,
    /// Whether appends, snapshots and log creation fail with a full disk.
    pub(super) is_full: bool,
    /// Logs that reject appends until they are reopened.
    needs_reopen: BTreeSet<LogId>,
    /// Jobs on these logs fail.
    pub(super) broken: Vec<(LogId, StorageErrorKind)>,
    pub(super) strays: Vec<LogId>,
    /// The results of the next cleaning jobs. Once they are used up, a job reports that there was nothing to clean.
    pub(super) cleanings: VecDeque<CleanReport>,
    /// Whether every append rolls a new segment.
    pub(super) rolls: bool,
}

/// A node with its disks and client connections.
pub(super) struct TestNode {
    pub(super) node: Node,
    pub(super) disk: Disk,
    config: NodeConfig,
    jobs: Vec<Effect>,
    /// Jobs that match this predicate do not run until `release` is called.
    held: Option<fn(&Effect) -> bool>,
    responses: BTreeMap<RequestId, Response>,
    versions: BTreeMap<RequestId, i16>,
    pub(super) events: Vec<Event>,
    /// Every effect emitted since the last restart, in order, except `RespondLater` and `EncodeSnapshot`.
    pub(super) seen: Vec<Effect>,
    /// The number of responses that were built outside a step.
    pub(super) deferred_responses: usize,
    /// The number of `EncodeSnapshot` effects.
    pub(super) snapshots: usize,
    pub(super) fatal: Option<String>,
    /// The sender of the next requests.
    pub(super) principal: Principal,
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
        let mut all = Properties::new();
        for (key, value) in [("node.id", "1"), ("log.dirs", "/data")].iter().chain(properties) {
            all.insert((*key).into(), (*value).into());
        }
        let mut config = NodeConfig::from_properties(all).unwrap();
        config.cluster_id = "cluster".into();
        let mut test_node = Self {
            node: node(&config, 1),
            disk: Disk::default(),
            config,
            jobs: Vec::new(),
            held: None,
            responses: BTreeMap::new(),
            versions: BTreeMap::new(),
            events: Vec::new(),
            seen: Vec::new(),
            deferred_responses: 0,
            snapshots: 0,
            fatal: None,
            principal: Principal::anonymous(),
            micros: 0,
            incarnation: 1,
            last_request: 0,
        };
        test_node.start();
        test_node
    }

    fn start(&mut self) {
        let logs = self.disk.logs.iter().filter(|(log, _)| **log != LogId::METADATA);
        let found = StartupScan {
            has_metadata_records: self.disk.logs.contains_key(&LogId::METADATA),
            log_dirs: vec![(LOG_DIR, true)],
            quorum_state: self.disk.quorum_state.clone(),
            snapshot: self.disk.snapshot.clone(),
            logs: logs
                .map(|(log, on_disk)| ScannedLog { log: *log, topic: on_disk.topic.as_str().into(), log_dir: LOG_DIR })
                .collect(),
            ..StartupScan::default()
        };
        self.step(Input::Start(found));
        self.run();
        assert!(self.seen.iter().any(|effect| matches!(effect, Effect::Ready)), "the node is ready");
    }

    /// Simulates a process crash and restart. Unflushed data survives, as it would in the page cache.
    pub(super) fn restart(&mut self) {
        self.restart_holding(|_| false);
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
        let wall = Timestamp::new(1_700_000_000_000 + i64::try_from(self.micros / 1000).unwrap());
        Now { mono: Mono::from_micros(self.micros), wall }
    }

    pub(super) fn step(&mut self, input: Input) {
        self.micros += 1;
        let mut effects = Effects::new();
        self.node.step(self.now(), input, &mut effects, &mut self.events);
        assert_eq!(self.node.find_lost_wakeup(), None);
        for effect in effects {
            if let Effect::RespondLater(id, response) = effect {
                self.deferred_responses += 1;
                self.on_response(id, response.run());
                continue;
            }
            if let Effect::EncodeSnapshot(_) = effect {
                self.snapshots += 1;
                self.jobs.push(effect);
                continue;
            }
            match &effect {
                Effect::Respond(id, response) => self.on_response(*id, response.clone()),
                Effect::Fatal(message) => self.fatal = Some(message.clone()),
                Effect::IdTaken => self.fatal = Some("the id is taken".into()),
                Effect::Ready
                | Effect::RespondLater(..)
                | Effect::EncodeSnapshot(_)
                | Effect::Denied(_)
                | Effect::SecurityChanged(_)
                | Effect::Stopped { .. }
                | Effect::Disk(DiskJob::UpdateHighWatermark(..))
                | Effect::Disk(DiskJob::Configure(..)) => {}
                Effect::Disk(job) => self.jobs.push(Effect::Disk(job.clone())),
                Effect::CheckRecords(ticket, jobs) => self.jobs.push(Effect::CheckRecords(*ticket, jobs.clone())),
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
        let job = self.jobs.remove(ready[choice % ready.len()]);
        if let Some(report) = self.execute(job) {
            self.step(report);
        }
        true
    }

    fn error(&self, log: LogId) -> Option<StorageError> {
        let (_, kind) = self.disk.broken.iter().find(|(broken, _)| *broken == log)?;
        Some(StorageError { kind: *kind, log_dir: Some(LOG_DIR), detail: "broken".into() })
    }

    fn on_log<T>(&mut self, log: LogId, apply: impl FnOnce(&mut DiskLog) -> T) -> Result<T, StorageError> {
        if let Some(error) = self.error(log) {
            return Err(error);
        }
        let missing = StorageError { kind: StorageErrorKind::Missing, log_dir: None, detail: "no such log".into() };
        self.disk.logs.get_mut(&log).map(apply).ok_or(missing)
    }

    fn append(&mut self, write: LogWrite) -> Result<AppendReport, StorageError> {
        if self.disk.is_full || self.disk.needs_reopen.contains(&write.log) {
            self.disk.needs_reopen.insert(write.log);
            return Err(disk_full_error());
        }
        let rolled = self.disk.rolls;
        self.on_log(write.log, |log| AppendReport { rolled, ..log.append(write) })
    }

    fn execute(&mut self, job: Effect) -> Option<Input> {
        Some(match job {
            Effect::Disk(DiskJob::Open(open)) if self.disk.is_full && !self.disk.logs.contains_key(&open.log) => {
                Input::Disk(DiskReport::Opened(open.log, Err(disk_full_error())))
            }
            Effect::Disk(DiskJob::WriteSnapshot { end_offset, .. }) if self.disk.is_full => {
                Input::Disk(DiskReport::SnapshotWritten(end_offset, Err(disk_full_error())))
            }
            Effect::EncodeSnapshot(job) => job.run(),
            Effect::CheckRecords(ticket, jobs) => {
                Input::RecordsChecked(ticket, jobs.iter().map(|job| check(&job.records, &job.rules)).collect())
            }
            Effect::Disk(DiskJob::Open(open)) => {
                let has_same_name = |(log, existing): (&LogId, &DiskLog)| {
                    *log != open.log && log.partition == open.log.partition && existing.topic == *open.topic
                };
                assert!(
                    !self.disk.logs.iter().any(has_same_name),
                    "{}: another log still uses the directory",
                    open.topic
                );
                self.disk.needs_reopen.remove(&open.log);
                let log = self.disk.logs.entry(open.log).or_default();
                log.topic = (*open.topic).into();
                Input::Disk(DiskReport::Opened(open.log, self.on_log(open.log, |log| log.state())))
            }
            Effect::Disk(DiskJob::Append(write)) => Input::Disk(DiskReport::Appended(write.log, self.append(write))),
            Effect::Disk(DiskJob::Flush(log, up_to)) => {
                let report = self.on_log(log, |log| {
                    let up_to = up_to.min(log.end());
                    log.flushed = log.flushed.max(up_to);
                    FlushReport { up_to }
                });
                Input::Disk(DiskReport::Flushed(log, report))
            }
            Effect::Call(call) => panic!("a single node sends no requests to peers: {call:?}"),
            Effect::Disk(DiskJob::Truncate(..) | DiskJob::TruncateFully(..) | DiskJob::ReadSnapshot { .. }) => {
                panic!("a single node neither truncates logs nor sends snapshots: {job:?}")
            }
            Effect::Disk(DiskJob::Read(ticket, reads, _)) => Input::Disk(DiskReport::Read(
                ticket,
                reads.iter().map(|read| self.on_log(read.log, |log| log.read(read))).collect(),
            )),
            Effect::Disk(DiskJob::LoadRecords { log, from, max_bytes }) => {
                let read = LogRead {
                    log,
                    from,
                    upper: Offset::new(i64::MAX),
                    max_bytes,
                    at_least_one: true,
                    with_aborted: false,
                    is_recent: false,
                };
                let bytes = self.on_log(log, |log| log.read(&read).records.in_memory().unwrap().clone());
                Input::Disk(DiskReport::RecordsLoaded(log, bytes))
            }
            Effect::Disk(DiskJob::FindOffset { ticket, log, query, upper }) => {
                Input::Disk(DiskReport::OffsetFound(ticket, self.on_log(log, |log| log.find(query, upper))))
            }
            Effect::Disk(DiskJob::AdvanceLogStart(log, to)) => {
                let moved = self.on_log(log, |log| {
                    log.start = log.start.max(to);
                    log.derived.update_epochs(|epochs| epochs.truncate_start(log.start));
                    log.start
                });
                Input::Disk(DiskReport::LogStartAdvanced(log, moved))
            }
            Effect::Disk(DiskJob::ApplyRetention { log, now, producer_id_expiration_ms }) => {
                let removed = self.on_log(log, |log| {
                    log.derived.expire_producers(None, now, producer_id_expiration_ms);
                    let before = log.batches.len();
                    let start = log.start;
                    log.batches.retain(|b| BatchView::parse(b).unwrap().header().next_offset() > start);
                    let segments = u32::try_from(before - log.batches.len()).unwrap();
                    let removal = RemovedSegments {
                        reason: RemovalReason::LogStart,
                        segments,
                        size_bytes: 0,
                        log_start_offset: start,
                    };
                    Vec::from_iter((segments > 0).then_some(removal))
                });
                Input::Disk(DiskReport::RetentionApplied(log, removed))
            }
            Effect::Disk(DiskJob::Clean(LogClean { log, .. })) => {
                let report = self.disk.cleanings.pop_front().unwrap_or_default();
                Input::Disk(DiskReport::Cleaned(log, self.on_log(log, |_| report)))
            }
            Effect::Disk(DiskJob::Scrub(scrub)) => {
                let next_pass_at = Some(Timestamp::new(scrub.now.get() + scrub.interval_ms));
                Input::Disk(DiskReport::Scrubbed(Ok(ScrubReport { next_pass_at, ..ScrubReport::default() })))
            }
            Effect::Disk(DiskJob::Repair(repair)) => Input::Disk(DiskReport::Repaired(repair.log, Ok(0))),
            Effect::Disk(DiskJob::Delete(log)) => {
                self.disk.logs.remove(&log);
                Input::Disk(DiskReport::Deleted(log, Ok(())))
            }
            Effect::Disk(DiskJob::MarkStray(log)) => {
                self.disk.logs.remove(&log);
                self.disk.strays.push(log);
                return None;
            }
            Effect::Disk(DiskJob::DescribeLogDirs(ticket)) => {
                Input::Disk(DiskReport::LogDirsDescribed(ticket, vec![self.usage()]))
            }
            Effect::Disk(DiskJob::WriteQuorumState(bytes)) => {
                self.disk.quorum_state = Some(bytes);
                Input::Disk(DiskReport::QuorumStateWritten(Ok(())))
            }
            Effect::Disk(DiskJob::WriteSnapshot { end_offset, epoch, batches }) => {
                self.disk.snapshot = Some((end_offset, epoch, batches));
                Input::Disk(DiskReport::SnapshotWritten(end_offset, Ok(())))
            }
            Effect::Disk(DiskJob::VerifyMetadata { .. }) => Input::Disk(DiskReport::MetadataVerified(Ok(Vec::new()))),
            Effect::Disk(DiskJob::TrimMetadata(_) | DiskJob::RebuildMetadataLog(_) | DiskJob::SetAsideQuorumState)
            | Effect::Respond(..)
            | Effect::RespondLater(..)
            | Effect::Disk(DiskJob::UpdateHighWatermark(..))
            | Effect::Disk(DiskJob::Configure(..))
            | Effect::Ready
            | Effect::Stopped { .. }
            | Effect::Fatal(_)
            | Effect::Denied(_)
            | Effect::SecurityChanged(_)
            | Effect::IdTaken => return None,
        })
    }

    fn usage(&self) -> LogDirUsage {
        let sizes = self.disk.logs.iter().filter(|(log, _)| **log != LogId::METADATA);
        LogDirUsage {
            id: LOG_DIR,
            path: "/data".into(),
            is_online: true,
            total_bytes: Some(1000),
            usable_bytes: None,
            logs: sizes.map(|(log, l)| (*log, l.batches.iter().map(|b| b.len() as u64).sum())).collect(),
        }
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
        let request = Request {
            id,
            origin: Arc::new(Origin {
                connection,
                listener: Arc::from("PLAINTEXT"),
                dialled: (Arc::from("localhost"), 9092),
                peer: Arc::from("127.0.0.1:50000"),
                address: [127, 0, 0, 1].into(),
                principal: self.principal.clone(),
            }),
            client_id: Some("test".into()),
            version,
            body: body.into(),
        };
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
        let ResponseBody::CreateTopics(response) = self.request(7, RequestBody::CreateTopics(request)) else {
            panic!()
        };
        assert_eq!(response.topics[0].error_code, 0, "{:?}", response.topics[0].error_message);
        response.topics[0].topic_id
    }

    pub(super) fn configure_topic(&mut self, topic: &str, name: &str, value: &str) {
        self.configure(2, topic, name, value);
    }

    /// Sets a cluster-wide dynamic broker config.
    pub(super) fn configure_brokers(&mut self, name: &str, value: &str) {
        self.configure(4, "", name, value);
    }

    fn configure(&mut self, resource_type: i8, resource_name: &str, name: &str, value: &str) {
        let config = AlterableConfig { name: name.into(), value: Some(value.into()), ..Default::default() };
        let resource = AlterConfigsResource {
            resource_type,
            resource_name: resource_name.into(),
            configs: vec![config],
            ..Default::default()
        };
        let request = IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() };
        let ResponseBody::IncrementalAlterConfigs(response) = self.request(1, request) else { panic!() };
        assert_eq!(response.responses[0].error_code, 0, "{:?}", response.responses[0].error_message);
    }

    /// Appends a record to partition 0 of an internal topic behind the node's back. The node sees it after a restart.
    pub(super) fn plant_record(&mut self, topic: &str, key: &[u8], value: Option<&[u8]>) {
        let (log, epoch) = (self.log_id(topic, 0), self.leader_epoch(topic, 0));
        let log = self.disk.logs.get_mut(&log).unwrap();
        let mut batch = BatchBuilder::new();
        batch.push(&NewRecord { timestamp: Timestamp::new(1), key: Some(key), value, headers: &[] });
        log.batches.push(batch.base_offset(log.end()).leader_epoch(epoch).build());
    }

    pub(super) fn log_id(&self, topic: &str, partition: i32) -> LogId {
        let topic_id = self.node.image().topics.by_name(topic).unwrap().id;
        LogId { topic_id, partition: PartitionId::new(partition) }
    }

    pub(super) fn log(&self, topic: &str, partition: i32) -> &DiskLog {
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

fn marker_of(batch: &[u8]) -> Option<EndTxn> {
    let view = BatchView::parse(batch).unwrap();
    let producer = view.header().producer().filter(|_| view.header().attributes.is_control())?;
    let record = view.records().unwrap().next()?.unwrap();
    let coordinator_epoch = end_txn_coordinator_epoch(record.value?)?;
    Some(EndTxn {
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        coordinator_epoch,
        timestamp: record.timestamp,
    })
}

fn disk_full_error() -> StorageError {
    StorageError {
        kind: StorageErrorKind::Full,
        log_dir: Some(LOG_DIR),
        detail: "the log directory /data is full".into(),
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

fn node(config: &NodeConfig, run: u128) -> Node {
    Node::new(NodeSetup { config: config.clone(), incarnation_id: Uuid::from_u128(run << 64), seed: run })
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
