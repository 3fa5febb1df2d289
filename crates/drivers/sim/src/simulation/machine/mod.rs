//! A simulated machine: the real engine and storage on an in-memory disk that persists across crashes and restarts.

mod boot;
mod damaged_logs;
mod disk_bugs;
mod jobs;
mod listeners;
mod log_aliases;
mod metadata_faults;
mod observed;
mod output;
mod queues;
mod recovery;
mod registry;
mod remote;
mod reports;
#[cfg(test)]
mod scripted_faults;
mod sessions;
mod slow_disk;
mod steps;
mod uncommitted;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::task::Waker;

use bytes::Bytes;
use ottla_collections::{OrdMap, OrdSet};
use ottla_engine::config::{NodeConfig, Properties};
use ottla_engine::effect::{CheckRules, Effect, SecurityChange};
use ottla_engine::input::{ConnectionId, Input, RequestId};
use ottla_engine::node::Node;
use ottla_engine::peer::{Call, CallId, Endpoint, Link};
use ottla_engine::{Mono, Now};
use ottla_protocol::ids::{LogId, Offset, PartitionId, Timestamp, TopicId, Uuid};
use ottla_protocol::messages::{RequestBody, ResponseBody};
use ottla_runtime::connection::Admission;
use ottla_runtime::disk::{FlushGroup, Flushes, LogQueues};
use ottla_runtime::registry::{Component, Finished, Job};
use ottla_runtime::validation::{PendingChecks, Tier};
use ottla_storage::{CrashKind, Disk as _, FaultPlan, LogManager, MemDisk, Operation};
use ottla_storage_api::log::{DiskJob, DiskReport, Verification};

pub(super) use self::listeners::{ADMIN, CLIENTS, CONTROLLER, Listener, host};
use self::log_aliases::LogAliases;
use self::metadata_faults::MetadataFaults;
pub(super) use self::metadata_faults::{FileDamage, VERIFY_METADATA_MS};
use self::queues::QueueOwner;
use self::recovery::LogHistory;
use self::registry::Registry;
use self::remote::{RemoteHistory, RemoteJobs};
pub(super) use self::reports::{CONFIG_EVENT, OTHER_USER, PROBLEM_CAUSE};
pub(super) use self::sessions::OutgoingResponse;
use self::sessions::Session;
pub(super) use self::slow_disk::{Calls, DiskStall};
pub(super) use self::steps::Dispute;
use self::uncommitted::UncommittedBatches;
use super::dump::Unflushed;
use super::plan::Plan;
use super::{InjectedBug, Observation, dump};
use crate::checkers::Anomaly;
use crate::history::{Exemptions, Expiration};
use crate::random::Random;

/// Interval of storage housekeeping, in µs.
const HOUSEKEEPING_US: u64 = 3_000_000;

/// Work that a machine schedules for itself.
#[derive(Debug)]
pub(crate) enum Task {
    /// Execute a disk job that need not run in order.
    Job(Box<DiskJob>),
    /// Continue with the jobs of a log.
    Queue(Box<QueueOwner>),
    /// Deliver the reports of a group's last flush, if any, and start its next flush.
    Flush(FlushGroup, Vec<Input>),
    /// Validate record batches.
    Check(Box<PendingChecks>, Tier),
    /// Run a job of the schema registry.
    RegistryJob(Box<Job>),
    /// Report the result of such a job.
    RegistryJobFinished(Box<Finished>),
    /// Fire the timers of the schema registry.
    PollRegistry,
    /// Fail the call with this number. The flag is set if the connection was refused.
    FailCall(Sender, u64, bool),
    /// Continue a job on remote storage.
    Wake(Waker),
    /// Deliver an input to the node.
    Report(Box<Input>),
    /// Step the node with the inputs that arrived while it was busy.
    Step,
    /// Fire the node's timer that was set for this time.
    Tick(u64),
    /// Notify the node that a connection has closed.
    Disconnected(ConnectionId),
    /// Run storage housekeeping.
    Housekeeping,
}

/// The part of a node that sends a request. Each has its own connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sender {
    Engine(Link),
    Registry(Component),
}

/// A request to a node. Its sender recognizes the response by `number`.
#[derive(Debug)]
pub(crate) struct OutgoingCall {
    pub(crate) sender: Sender,
    pub(crate) number: u64,
    pub(crate) to: Endpoint,
    pub(crate) timeout_ms: i64,
    pub(crate) body: RequestBody,
}

struct NodeProcess {
    node: Node,
    config: NodeConfig,
    manager: Arc<LogManager>,
    remote: Option<RemoteJobs>,
    started_at: u64,
    admission: Admission,
    sessions: OrdMap<ConnectionId, Session>,
    /// The pending requests, each with its connection and its number in that connection's pipeline.
    requests: OrdMap<RequestId, (ConnectionId, u64)>,
    log_queues: LogQueues,
    flushes: Flushes,
    registry: Registry,
    tick_at: Option<u64>,
    /// The inputs for the next step. Unless it is empty, a [`Task::Step`] is scheduled.
    inbox: Vec<Input>,
    /// When the last step ends.
    busy_until: u64,
    /// Whether the node has become ready. It stays set during shutdown.
    is_serving: bool,
    is_stopping: bool,
    opened: OrdMap<LogId, OpenedLog>,
    /// Logs that hit a full disk in this incarnation. Used by the `FreeSpaceIsNotSeen` bug.
    hit_disk_full: OrdSet<LogId>,
}

impl NodeProcess {
    /// Converts a simulation time to the node's monotonic clock.
    const fn mono(&self, now: u64) -> Mono {
        Mono::from_micros(now - self.started_at)
    }

    fn now(&self, now: u64, epoch_ms: i64) -> Now {
        Now { mono: self.mono(now), wall: Timestamp::new(wall(now, epoch_ms)) }
    }
}

/// A log that is open in the current incarnation.
struct OpenedLog {
    /// The directory with the log's files.
    path: PathBuf,
    /// The `directory.id` of its log directory.
    log_dir: Uuid,
    start: Offset,
    /// The first offset on the disk, unless `start` is higher.
    local_start: Offset,
    end: Offset,
    /// The last high watermark that has reached the storage.
    high_watermark: Offset,
    /// The node's own high watermark, which reaches the storage after the log's earlier disk jobs.
    node_high_watermark: Offset,
    /// The `index.interval.bytes` that has reached the storage.
    index_interval_bytes: u32,
}

pub(crate) struct Machine {
    /// The machine's index in the simulation.
    at: usize,
    seed: u64,
    plan: Plan,
    /// The node's properties, if the code that drives a manual simulation supplied them.
    custom_properties: Option<Properties>,
    /// How far the wall clock is ahead, in ms.
    pub(super) clock_error_ms: i64,
    /// The highest value that `clock_error_ms` has had.
    pub(super) max_clock_error_ms: i64,
    disk: MemDisk,
    /// The active disk faults.
    disk_faults: FaultPlan,
    delays: Random,
    step_times: Random,
    ids: Random,
    bug_random: Random,
    incarnation: u32,
    process: Option<NodeProcess>,
    crashes: u32,
    tasks: Vec<(u64, Task)>,
    responses: Vec<OutgoingResponse>,
    /// The connections whose next request may be able to start.
    unblocked: Vec<ConnectionId>,
    calls: Vec<OutgoingCall>,
    registry_responses: Vec<(u64, ottla_registry::Response)>,
    flushes_stalled_until: u64,
    disk_stall: Option<DiskStall>,
    became_ready: bool,
    became_stopped: bool,
    events: Vec<String>,
    observations: Vec<Observation>,
    log_aliases: LogAliases,
    log_history: LogHistory,
    metadata_faults: MetadataFaults,
    batches: UncommittedBatches,
    pub(super) remote: RemoteHistory,
    truncations: Vec<(LogId, Offset, Offset)>,
    /// The highest end offset and the most uncommitted offsets that each log had when retention was applied, across
    /// incarnations.
    retention_ends: OrdMap<LogId, (Offset, i64)>,
    pub(super) expirations: Vec<Expiration>,
    /// The logs that were emptied, each with the offset at which it restarted.
    pub(super) resets: Vec<(LogId, i64)>,
    /// The logs that the node deleted, each with this machine's index and the time.
    pub(super) deleted_replicas: Vec<(usize, LogId, u64)>,
    /// When older records of each log were last read, which loads them into the page cache.
    pub(super) backlog_read_at: OrdMap<LogId, u64>,
    elections: Vec<i32>,
    /// The disputes that the node has reported, and the simulation has not taken yet.
    disputes: Vec<Dispute>,
    anomalies: Vec<Anomaly>,
    /// What the checks of recovery and compaction have exempted.
    pub(super) exemptions: Exemptions,
    /// The partitions in which the node has reported damage that only a dropped fsync can explain.
    pub(super) unverified_damage: OrdSet<String>,
}

impl Machine {
    /// Creates the machine with index `at`. Its random streams do not depend on the number of machines.
    pub(crate) fn new(seed: u64, plan: &Plan, at: usize) -> Self {
        let stream = |name: &str| match at {
            0 => Random::stream(seed, name),
            _ => Random::stream(seed, &format!("{name} of machine {at}")),
        };
        Self {
            at,
            seed,
            plan: plan.clone(),
            custom_properties: None,
            clock_error_ms: 0,
            max_clock_error_ms: 0,
            disk: MemDisk::new(if at == 0 { seed } else { stream("disk").next() }),
            disk_faults: FaultPlan::default(),
            delays: stream("delays"),
            step_times: stream("step times"),
            ids: stream("ids"),
            bug_random: stream("plants"),
            incarnation: 0,
            process: None,
            crashes: 0,
            tasks: Vec::new(),
            responses: Vec::new(),
            unblocked: Vec::new(),
            calls: Vec::new(),
            registry_responses: Vec::new(),
            flushes_stalled_until: 0,
            disk_stall: None,
            became_ready: false,
            became_stopped: false,
            events: Vec::new(),
            observations: Vec::new(),
            log_aliases: LogAliases::default(),
            log_history: LogHistory::default(),
            metadata_faults: MetadataFaults::default(),
            batches: UncommittedBatches::new(plan.has_bucket()),
            remote: RemoteHistory::default(),
            truncations: Vec::new(),
            retention_ends: OrdMap::new(),
            expirations: Vec::new(),
            resets: Vec::new(),
            deleted_replicas: Vec::new(),
            backlog_read_at: OrdMap::new(),
            elections: Vec::new(),
            disputes: Vec::new(),
            anomalies: Vec::new(),
            exemptions: Exemptions::default(),
            unverified_damage: OrdSet::new(),
        }
    }

    pub(crate) const fn incarnation(&self) -> u32 {
        self.incarnation
    }

    pub(crate) const fn crashes(&self) -> u32 {
        self.crashes
    }

    pub(crate) const fn is_running(&self) -> bool {
        self.process.is_some()
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.process.as_ref().is_some_and(|process| process.is_serving && !process.is_stopping)
    }

    /// Returns the node if it is running.
    pub(crate) fn node(&self) -> Option<&Node> {
        self.process.as_ref().map(|process| &process.node)
    }

    /// Returns whether a listener accepts requests. The controller listener does so from startup, before the node is
    /// ready.
    pub(crate) fn accepts_requests(&self, listener: Listener) -> bool {
        let Some(process) = &self.process else { return false };
        listener == CONTROLLER || (process.is_serving && self.plan.is_broker(self.at))
    }

    /// Returns whether this log has ever lost data to a dropped fsync.
    pub(crate) fn has_fsync_loss(&self, log: LogId) -> bool {
        self.log_history.has_fsync_loss(log)
    }

    /// Stops the node immediately. `kind` determines which data survives on disk.
    pub(crate) fn crash(&mut self, kind: CrashKind) {
        self.crashes += 1;
        self.terminate(kind);
    }

    fn terminate(&mut self, kind: CrashKind) {
        self.snapshot_logs(Unflushed::Cached);
        if kind != CrashKind::Process {
            self.log_history.lose_page_cache();
        }

        self.process = None;
        self.incarnation += 1;
        self.disk = self.disk.crash(kind);
        self.detect_fsync_losses();
    }

    /// Fails every `operation` on paths that contain `path`. The fault lasts until the next restart or the drain phase.
    pub(crate) fn break_disk(&mut self, now: u64, operation: Operation, path: &str) {
        self.log_fault(now, format_args!("{operation:?} of {path} fails"));
        self.disk_faults.failing = vec![(operation, path.to_owned())];
        self.disk.set_faults(self.disk_faults.clone());
    }

    /// Returns whether some operations on the disk fail.
    pub(crate) const fn has_failed_disk(&self) -> bool {
        !self.disk_faults.failing.is_empty()
    }

    /// Makes the disk skip each fsync of a topic file with a probability of `ppm` parts per million, while reporting
    /// success.
    pub(crate) fn drop_fsyncs(&mut self, now: u64, ppm: u32) {
        self.log_fault(now, format_args!("fsyncs are dropped"));
        self.disk_faults.lying_syncs_ppm = ppm;
        self.disk_faults.lying = vec![(Operation::Sync, "topic-".to_owned())];
        // Like the checkpoints, this file may be the only record of a deletion.
        self.disk_faults.truthful = vec![(Operation::Sync, "ottla.bounds".to_owned())];
        self.disk.set_faults(self.disk_faults.clone());
    }

    /// Limits the disk's free space to `spare_bytes`.
    pub(crate) fn fill_disk(&mut self, now: u64, spare_bytes: u64) {
        self.log_fault(now, format_args!("the disk has only {spare_bytes} bytes free"));
        let space = self.disk.copy().space(Path::new("/"));
        let used = space.map_or(0, |space| space.total_bytes.saturating_sub(space.usable_bytes));
        self.disk_faults.capacity_bytes = Some(used + spare_bytes);
        self.disk.set_faults(self.disk_faults.clone());
    }

    /// Removes the disk's capacity limit.
    pub(crate) fn free_disk(&mut self, now: u64) {
        self.log_fault(now, format_args!("the disk has free space again"));
        self.disk_faults.capacity_bytes = None;
        self.disk.set_faults(self.disk_faults.clone());
    }

    /// Returns whether the node is running with an offline log directory.
    pub(crate) fn has_offline_log_dir(&self) -> bool {
        let log_dirs = self.process.iter().flat_map(|process| process.manager.describe_log_dirs());
        log_dirs.into_iter().any(|log_dir| !log_dir.is_online)
    }

    /// Adds a fault to the event log.
    pub(crate) fn log_fault(&mut self, now: u64, fault: std::fmt::Arguments<'_>) {
        if self.plan.keeps_events {
            let event = serde_json::json!({
                "of_node": self.node_id().get(),
                "incarnation": self.incarnation,
                "t_us": now,
                "fault": fault.to_string(),
            });
            self.events.push(event.to_string());
        }
    }

    /// Steps the wall clock, so that it is `error_ms` ahead of the true time.
    pub(crate) fn set_clock_error(&mut self, now: u64, error_ms: i64) {
        self.log_fault(now, format_args!("the wall clock is off by {error_ms} ms"));
        self.clock_error_ms = error_ms;
        self.max_clock_error_ms = self.max_clock_error_ms.max(error_ms);
    }

    /// Clears all disk faults.
    pub(crate) fn heal_disk(&mut self) {
        self.disk_stall = None;
        self.disk_faults = FaultPlan::default();
        self.disk.set_faults(self.disk_faults.clone());
    }

    /// Starts a graceful shutdown.
    pub(crate) fn stop(&mut self, now: u64, epoch_ms: i64) {
        if let Some(process) = &mut self.process {
            process.is_stopping = true;
        }
        self.step(now, epoch_ms, [Input::Stop]);
    }

    /// Returns the log start offset if the log is open.
    pub(crate) fn start_of(&self, log: LogId) -> Option<Offset> {
        self.opened(log).map(|opened| opened.start)
    }

    /// Returns the log end offset if the log is open.
    pub(crate) fn end_of(&self, log: LogId) -> Option<Offset> {
        self.opened(log).map(|opened| opened.end)
    }

    /// Returns the highest end offset and the most uncommitted offsets that a log had when retention was applied.
    pub(crate) fn retention_end_of(&self, log: LogId) -> Option<(Offset, i64)> {
        self.retention_ends.get(&log).copied()
    }

    /// Returns the last high watermark that has reached the storage in this incarnation, or 0.
    pub(crate) fn high_watermark(&self, log: LogId) -> Offset {
        self.opened(log).map_or(Offset::ZERO, |opened| opened.high_watermark)
    }

    /// Like [`Self::high_watermark`], but includes updates that have not reached the storage yet.
    pub(crate) fn node_high_watermark(&self, log: LogId) -> Offset {
        self.opened(log).map_or(Offset::ZERO, |opened| opened.node_high_watermark)
    }

    /// Returns the `index.interval.bytes` that the storage uses for a log, if the log is open.
    pub(crate) fn index_interval_of(&self, log: LogId) -> Option<u32> {
        self.opened(log).map(|opened| opened.index_interval_bytes)
    }

    fn opened(&self, log: LogId) -> Option<&OpenedLog> {
        self.process.as_ref()?.opened.get(&log)
    }

    /// Returns all batches of a log.
    pub(crate) fn dump(&self, topic_id: TopicId, partition: i32) -> Bytes {
        let log = LogId { topic_id, partition: PartitionId::new(partition) };
        let target = self.log_aliases.resolve(log);
        self.process.as_ref().map(|process| dump::load(&process.manager, target)).unwrap_or_default()
    }

    /// Delivers the response to a call, or `None` if the call failed.
    pub(crate) fn on_call_response(
        &mut self,
        now: u64,
        epoch_ms: i64,
        (sender, number): (Sender, u64),
        body: Option<ResponseBody>,
    ) {
        match sender {
            Sender::Engine(link) => {
                let id = CallId { link, number };
                let input = body.map_or(Input::PeerResponse(id, None), |body| Input::peer_response(id, Box::new(body)));
                self.step(now, epoch_ms, [input]);
            }
            Sender::Registry(component) => {
                let result = body.ok_or_else(|| "no response".to_owned());
                self.with_registry(now, epoch_ms, |service| service.on_response(component, result));
            }
        }
    }

    pub(crate) fn run_task(&mut self, now: u64, epoch_ms: i64, task: Task) {
        let Some(task) = (if self.plan.has_workload() { self.hold_if_stalled(now, task) } else { Some(task) }) else {
            return;
        };

        match task {
            Task::Job(job) => {
                self.execute(now, *job).into_iter().for_each(|it| self.schedule_report(now, Input::Disk(it)))
            }
            Task::Queue(owner) => self.run_queue(now, epoch_ms, owner),
            Task::Flush(group, reports) => self.run_flush(now, epoch_ms, group, reports),
            Task::Check(checks, tier) => self.run_checks(now, epoch_ms, *checks, tier),
            Task::RegistryJob(job) => self.run_registry_job(now, *job),
            Task::RegistryJobFinished(finished) => self.with_registry(now, epoch_ms, |it| it.on_finished(*finished)),
            Task::PollRegistry => self.poll_registry(now, epoch_ms),
            Task::FailCall(Sender::Engine(link), number, true) => {
                self.step(now, epoch_ms, [Input::ConnectionRefused(CallId { link, number })]);
            }
            Task::FailCall(sender, number, _) => self.on_call_response(now, epoch_ms, (sender, number), None),
            Task::Report(input) => self.step(now, epoch_ms, [*input]),
            Task::Wake(waker) => self.wake_remote_job(now, &waker),
            Task::Step => self.step_inbox(now, epoch_ms),
            Task::Disconnected(connection) => self.disconnected(now, epoch_ms, connection),
            Task::Tick(set) => {
                if self.process.as_mut().is_some_and(|process| process.tick_at.take_if(|at| *at == set).is_some()) {
                    self.step(now, epoch_ms, [Input::Tick]);
                }
            }
            Task::Housekeeping if self.plan.bug == InjectedBug::ErasureIsSkipped => {}
            Task::Housekeeping => {
                self.run_housekeeping(now, epoch_ms);
                self.tasks.push((now + HOUSEKEEPING_US, Task::Housekeeping));
            }
        }
    }

    /// Runs the storage's periodic work once, and reports the errors to the node.
    pub(crate) fn run_housekeeping(&mut self, now: u64, epoch_ms: i64) {
        let wall = Timestamp::new(wall(now, epoch_ms + self.clock_error_ms));
        let errors = self.process.as_ref().map(|process| process.manager.run_housekeeping(wall)).unwrap_or_default();
        self.step(now, epoch_ms, errors.into_iter().map(|it| Input::Disk(DiskReport::LogDirFailed(it))));
    }

    fn execute_effect(&mut self, now: u64, effect: Effect) {
        let Some(process) = &mut self.process else { return };
        match effect {
            Effect::Respond(id, response) => self.on_response(now, id, response),
            Effect::RespondWith(id, response) | Effect::RespondLater(id, response) => {
                self.on_response(now, id, response.run())
            }
            Effect::Compute(job) => self.schedule_report(now, job.run()),
            Effect::Ready => {
                process.is_serving = true;
                self.became_ready = true;
            }
            Effect::Stopped { broker_epoch } => {
                let _ = process.manager.stop(broker_epoch);
                // A shutdown does not flush a log directory that has failed.
                self.snapshot_logs(if self.has_failed_disk() { Unflushed::Cached } else { Unflushed::Durable });
                self.process = None;
                self.incarnation += 1;
                self.became_stopped = true;
            }
            Effect::Fatal(why) => {
                self.events.push(serde_json::json!({ "fatal": why }).to_string());
                self.observe([Observation::Failed(self.at, why)]);
                // Treat this as a crash, with the plan's `CrashKind`, because an operator would take the machine down
                // to repair its disk.
                self.terminate(self.plan.crash);
                self.became_stopped = true;
            }
            Effect::SecurityChanged(SecurityChange::Quotas(quotas)) => self.set_quotas(quotas),
            // Simulated connections have no passwords, certificates or limits, and there is no audit log.
            Effect::Denied(_)
            | Effect::SecurityChanged(
                SecurityChange::CredentialsChanged(_) | SecurityChange::UserDeleted(_) | SecurityChange::Configs(_),
            ) => {}
            Effect::CheckConfigs(id, ..) => self.schedule_report(now, Input::ConfigsChecked(id, Ok(()))),
            Effect::Remote(ticket, job) => self.start_remote_job(now, ticket, *job),
            Effect::IdTaken => unreachable!("simulated nodes have fixed, unique ids"),
            Effect::Claimed(_) => unreachable!("a simulated node that has lost its disk knows its cluster"),
            Effect::Call(call) => {
                self.observe(Observation::of_call(self.at, &call.body));
                let Call { id: CallId { link, number }, to, timeout_ms, body } = *call;
                self.calls.push(OutgoingCall { sender: Sender::Engine(link), number, to, timeout_ms, body });
            }
            Effect::CheckRecords(ticket, mut jobs) => {
                if self.plan.bug == InjectedBug::SchemasAreNotValidated {
                    for job in &mut jobs {
                        if let CheckRules::Topic(_, schema_rules) = &mut job.rules {
                            *schema_rules = None;
                        }
                    }
                }
                self.schedule_checks(now, PendingChecks::new(ticket, jobs), Tier::Inline);
            }
            Effect::Disk(job) => {
                if let DiskJob::UpdateHighWatermark(log, to) = job {
                    process.opened.entry(log).and_modify(|opened| opened.node_high_watermark = to);
                    // Uploads and deletions do not wait until this job has reached the storage.
                    if self.plan.has_bucket() {
                        self.batches.on_job(&job);
                    }
                }

                if let DiskJob::Delete(log) = job {
                    self.deleted_replicas.push((self.at, log, now));
                }

                if let DiskJob::Read(_, reads, _) | DiskJob::Load(_, reads, _) = &job {
                    let shared = reads.iter().filter(|read| matches!(read.verification, Verification::Shared { .. }));
                    self.backlog_read_at.extend(shared.map(|read| (read.log, now)));
                }

                self.queue_job(now, job);
            }
        }
    }
}

fn wall(now: u64, epoch_ms: i64) -> i64 {
    epoch_ms + i64::try_from(now / 1000).unwrap_or(0)
}
