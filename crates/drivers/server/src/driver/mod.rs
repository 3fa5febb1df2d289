//! Drives the core, which is the node's state machine. A step passes inputs to the core under a single lock. The driver
//! executes the resulting effects outside that lock.
//!
//! Any thread with an input (a connection, a disk thread, the timer) calls [`Driver::step`], which adds the input to
//! the [`Inbox`]. The thread that acquires the core lock processes the whole inbox, and no other thread waits for it.
//! Concurrent requests from many connections share one step ([`coalescer`]).
//!
//! The thread that stepped the core then executes the effects:
//!
//! - Ordered disk jobs go through their log's queue ([`LogQueues`]), which one thread drains at a time. Cheap jobs run
//!   on a network thread, and the others on the pools of their log directory ([`disk_jobs`]).
//! - The flushes of a log directory share a small pool, with group commit ([`flush`]).
//! - Records are validated inline, or on a pool if that is expensive ([`check`]).
//! - Responses are built, and go to their connections, which send them in request order.
//! - Large Metadata responses, metadata snapshots and the balancer's plans are built on a pool ([`pools`]).
//! - Jobs on remote storage run on threads of their own ([`remote`]).
//! - Requests to other nodes go into the queues of [`peers`](crate::peers).

mod check;
mod clock;
mod coalescer;
mod disk_jobs;
mod execute;
mod flush;
pub(crate) mod histogram;
mod holds;
mod housekeeping;
mod inline_runs;
mod job;
mod machine;
mod pool;
mod pools;
pub(crate) mod remote;
mod security_sink;
mod timer;
mod work;
pub(crate) mod workers;

use std::fmt;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use crossbeam_utils::CachePadded;
use ottla_collections::Order as _;
use ottla_engine::effect::Claim;
use ottla_engine::effect::{Deferred, Response};
use ottla_engine::group::{GroupReport, MonitoredGroups};
use ottla_engine::input::{ConnectionId, Request, RequestId};
use ottla_engine::memory::BudgetReport;
use ottla_engine::metadata::Image;
use ottla_engine::node::{ClusterHealth, MetadataStatus, RemoteStatus, ReplicaReport, TransactionReport};
use ottla_engine::share::SharePartitionStatus;
use ottla_engine::{Effect, Effects, Input, Now, Observer};
use ottla_extension::activity::Fetching;
use ottla_extension::problem::NodeProblem;
use ottla_protocol::ids::LogId;
use ottla_runtime::Inbox;
use ottla_runtime::disk::{LogQueues, Queued};
use ottla_storage::LogManager;
use tokio::runtime::Handle;
use tokio::sync::watch;

use crate::driver::histogram::Histogram;
use crate::driver::remote::Remote;
use crate::peers::{PeerError, Peers};
use coalescer::Coalescer;
use flush::Flusher;
use holds::Holds;
use housekeeping::Housekeeper;
use inline_runs::InlineRuns;
use job::Congestion;
use pools::Pools;
use timer::Timer;
use work::{Batch, Work};

pub(crate) use check::SchemaValidator;
pub use clock::{Clock, wall};
pub use machine::StateMachine;
pub use pool::Pool;
pub(crate) use security_sink::SecuritySink;

/// A map with a fast hasher. The default hasher is too slow for maps that every request uses under the core lock.
type HashMap<K, V> = std::collections::HashMap<K, V, foldhash::fast::RandomState>;

/// The destination of a request's response.
pub trait Responder: fmt::Debug + Send {
    /// Returns the connection that the response is sent on, if any.
    fn connection(&self) -> Option<ConnectionId>;

    /// Delivers the response. Called once, outside the core lock. `more_follow` is set if the next response is for the
    /// same connection.
    fn respond(self: Box<Self>, response: Response, more_follow: bool);

    /// Builds a large response and delivers it. Called instead of [`respond`](Self::respond), on a pool thread.
    fn build_and_respond(self: Box<Self>, response: Deferred<Response>) {
        self.respond(response.run(), false);
    }
}

/// The lifecycle state of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NodeState {
    /// The node is opening its logs.
    Starting,
    /// The node is serving clients.
    Ready,
    /// The node shut down cleanly, with this broker epoch.
    Stopped(i64),
    /// The node hit a fatal error, described by the message.
    Failed(String),
    /// The node failed because it chose its id automatically, and another new node registered the same id first.
    IdTaken,
    /// The node has stopped, because it is the voter of another cluster that has lost its disk.
    Claimed(Claim),
}

/// An input waiting for the next step.
enum InboxEntry {
    Input(Input),
    /// A request and the destination of its response.
    Request(Box<Request>, Box<dyn Responder>),
    /// These requests no longer need a response, because their connection closed.
    Disconnected(Vec<RequestId>),
}

/// Runs one node: its core, its storage and the thread pools between them.
pub struct Driver {
    inbox: Inbox<Core, InboxEntry>,
    storage: Arc<LogManager>,
    remote: OnceLock<Remote>,
    clock: Clock,
    timer: Timer,
    schema_validator: OnceLock<Weak<dyn SchemaValidator>>,
    flusher: Flusher,
    housekeeper: Housekeeper,
    pools: Pools,
    congestion: Congestion,
    /// Allows half of the network threads to run disk jobs.
    inline_runs: InlineRuns<Batch>,
    /// The number of jobs in all log queues.
    queued_jobs: CachePadded<AtomicUsize>,
    peers: Peers,
    security_sink: OnceLock<Weak<dyn SecuritySink>>,
    state: watch::Sender<NodeState>,
    steps: AtomicU64,
    coalescer: CachePadded<Coalescer>,
    runtime: Handle,
}

/// The state protected by the core lock.
struct Core {
    machine: Box<dyn StateMachine>,
    observer: Box<dyn Observer + Send>,
    responders: HashMap<RequestId, Box<dyn Responder>>,
    log_queues: LogQueues,
    effects: Effects,
    holds: Holds,
}

impl fmt::Debug for Driver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Driver").field("state", &*self.state.borrow()).finish_non_exhaustive()
    }
}

impl Driver {
    /// Creates a driver, whose first input must be [`Input::Start`]. Its background tasks run on `runtime` until the
    /// runtime shuts down.
    #[must_use]
    pub fn new(
        machine: Box<dyn StateMachine>,
        observer: Box<dyn Observer + Send>,
        storage: Arc<LogManager>,
        clock: Clock,
        peers: Peers,
        cores: usize,
        runtime: &Handle,
    ) -> Arc<Self> {
        let core = Core {
            machine,
            observer,
            responders: HashMap::default(),
            log_queues: LogQueues::default(),
            effects: Effects::default(),
            holds: Holds::default(),
        };

        let driver = Arc::new(Self {
            inbox: Inbox::new(core),
            pools: Pools::new(cores, storage.log_dir_count(), runtime),
            housekeeper: Housekeeper::new(storage.log_dir_count()),
            storage,
            remote: OnceLock::new(),
            clock,
            timer: Timer::new(),
            schema_validator: OnceLock::new(),
            flusher: Flusher::default(),
            congestion: Congestion::default(),
            inline_runs: InlineRuns::new(workers::count(cores) / 2),
            queued_jobs: CachePadded::default(),
            peers,
            security_sink: OnceLock::new(),
            state: watch::Sender::new(NodeState::Starting),
            steps: AtomicU64::new(0),
            coalescer: CachePadded::default(),
            runtime: runtime.clone(),
        });

        let timer_driver = Arc::clone(&driver);
        runtime.spawn(async move {
            loop {
                timer_driver.timer.expired(&timer_driver.clock).await;
                timer_driver.step([Input::Tick]);
            }
        });

        housekeeping::start(Arc::clone(&driver), runtime);
        driver
    }

    /// Sets the remote storage. Call this before the first step if the node has a store.
    pub(crate) fn set_remote(&self, remote: Remote) {
        self.remote.get_or_init(|| remote);
    }

    /// Sets the validator for topics with schema validation. The reference is weak because the validator uses the
    /// driver.
    pub(crate) fn set_schema_validator(&self, validator: Weak<dyn SchemaValidator>) {
        self.schema_validator.get_or_init(|| validator);
    }

    /// Sets the receiver of denials and security changes. The reference is weak because the receiver uses the driver.
    pub(crate) fn set_security_sink(&self, sink: Weak<dyn SecuritySink>) {
        self.security_sink.get_or_init(|| sink);
    }

    /// Returns `None` without a sink, which happens only while the node is being dropped.
    fn with_security_sink<T>(&self, call: impl FnOnce(&dyn SecuritySink) -> T) -> Option<T> {
        Some(call(&*self.security_sink.get()?.upgrade()?))
    }

    /// Drops all pending work, because it refers to the driver and would keep the log directories locked. Call this
    /// after the runtime has shut down.
    pub(crate) fn release(&self) {
        self.peers.cancel_all();
        self.pools().for_each(Pool::cancel_queued);
        drop((self.inbox.take(), self.inbox.inspect(|core| std::mem::take(&mut core.responders))));
    }

    /// Subscribes to the node's lifecycle state.
    #[must_use]
    pub fn state(&self) -> watch::Receiver<NodeState> {
        self.state.subscribe()
    }

    /// Returns the number of steps that the core has run.
    #[must_use]
    pub fn steps(&self) -> u64 {
        self.steps.load(Ordering::Relaxed)
    }

    /// Returns the number of requests awaiting a response.
    #[must_use]
    pub fn in_flight_requests(self: &Arc<Self>) -> usize {
        self.inspect(|core| core.responders.len())
    }

    /// Calls `inspect` under the core lock, then steps the core with any inputs that other threads queued in the
    /// meantime.
    fn inspect<T>(self: &Arc<Self>, inspect: impl FnOnce(&mut Core) -> T) -> T {
        let result = self.inbox.inspect(|core| {
            let started = self.clock.mono();
            let result = inspect(core);
            core.holds.record(started, self.clock.mono());
            result
        });

        self.run();
        result
    }

    /// Returns the number of jobs in log queues, and the number of flush groups that are queued or being flushed.
    #[must_use]
    pub fn backlog(&self) -> (usize, usize) {
        (self.queued_jobs.load(Ordering::Relaxed), self.flusher.active_groups())
    }

    /// Returns how long the core lock has been held.
    pub(crate) fn holds(self: &Arc<Self>) -> Holds {
        self.inspect(|core| core.holds)
    }

    /// Returns the thread pools. Those of different log directories have the same names.
    pub(crate) fn pools(&self) -> impl Iterator<Item = &Pool> {
        self.pools.all()
    }

    /// Returns the durations of the flushes that the core has requested.
    pub(crate) const fn flush_durations(&self) -> &Histogram {
        &self.flusher.durations
    }

    /// Calls `read` with the metadata image, under the core lock.
    pub(crate) fn with_image<T>(self: &Arc<Self>, read: impl FnOnce(&Image) -> T) -> T {
        self.inspect(|core| read(core.machine.image().unwrap_or(&Image::default())))
    }

    /// Describes all of the node's replicas. They are read in chunks, and the core lock is released between chunks.
    pub(crate) fn replicas(self: &Arc<Self>) -> Vec<ReplicaReport> {
        const SLICE: usize = 512;

        let mut replicas: Vec<ReplicaReport> = Vec::new();
        loop {
            let after = replicas.last().map(|replica| replica.log);
            let slice = self.inspect(|core| core.machine.replicas(after, SLICE));
            let is_last = slice.len() < SLICE;
            replicas.extend(slice);

            if is_last {
                return replicas;
            }
        }
    }

    /// Returns how far the node has followed the metadata log.
    pub(crate) fn metadata_status(self: &Arc<Self>) -> MetadataStatus {
        self.inspect(|core| core.machine.metadata_status())
    }

    /// Returns the status of the node's transactions.
    pub(crate) fn transactions(self: &Arc<Self>) -> TransactionReport {
        self.inspect(|core| core.machine.transactions())
    }

    /// Returns the status of tiered storage and backups.
    pub(crate) fn remote_status(self: &Arc<Self>) -> RemoteStatus {
        self.inspect(|core| core.machine.remote_storage())
    }

    /// Returns the size of the downloads that are cached or in flight, in bytes.
    pub(crate) fn remote_cache_bytes(&self) -> u64 {
        self.remote.get().map_or(0, |remote| remote.storage.cached_bytes())
    }

    /// Whether the node should receive client traffic: it has started and is neither fenced nor shutting down.
    pub(crate) fn is_ready(self: &Arc<Self>) -> bool {
        let has_started = *self.state.borrow() == NodeState::Ready;
        has_started && !self.inspect(|core| core.machine.is_inactive_broker())
    }

    /// Lists at most `max` of the node's problems, starting with those of the quorum.
    pub(crate) fn problems(self: &Arc<Self>, max: usize) -> Vec<NodeProblem> {
        let now = self.now().mono;
        let mut problems = self.inspect(|core| core.machine.problems(max, now));
        problems.extend(self.schema_budget().and_then(|report| report.into_problem(self.storage().memory_pool())));
        problems.truncate(max);
        problems
    }

    /// Returns the status of all memory budgets for client state.
    pub(crate) fn budgets(self: &Arc<Self>) -> Vec<BudgetReport> {
        let mut budgets = self.inspect(|core| core.machine.budgets());
        budgets.extend(self.schema_budget());
        budgets
    }

    fn schema_budget(&self) -> Option<BudgetReport> {
        Some(self.schema_validator.get()?.upgrade()?.budget())
    }

    /// Returns the cluster's health, or `None` if this node is not the active controller.
    pub(crate) fn cluster_health(self: &Arc<Self>) -> Option<ClusterHealth> {
        self.inspect(|core| core.machine.cluster_health())
    }

    /// Selects the groups to monitor among those that this node coordinates.
    pub(crate) fn monitored_groups(self: &Arc<Self>) -> MonitoredGroups {
        self.inspect(|core| core.machine.monitored_groups())
    }

    /// Describes those of the groups that this node coordinates. The core lock is released between chunks.
    pub(crate) fn groups(self: &Arc<Self>, ids: &[Arc<str>]) -> Vec<GroupReport> {
        let mut groups = Vec::new();
        for chunk in ids.chunks(512) {
            self.inspect(|core| groups.extend(chunk.iter().filter_map(|id| core.machine.group(id))));
        }
        groups
    }

    /// Returns a group, or `None` if this node is not its coordinator.
    #[must_use]
    pub fn group(self: &Arc<Self>, id: &str) -> Option<GroupReport> {
        self.inspect(|core| core.machine.group(id))
    }

    /// Returns the share-partitions that this node leads and has loaded, sorted by group and partition.
    pub(crate) fn share_partitions(self: &Arc<Self>) -> Vec<SharePartitionStatus> {
        let mut partitions = self.inspect(|core| core.machine.share_partitions(self.clock.mono()));
        partitions.order_by(|a, b| (&a.group, &a.partition).cmp(&(&b.group, &b.partition)));
        partitions
    }

    /// Returns whether a member's client has recently fetched records from a partition on this node.
    pub(crate) fn fetching(self: &Arc<Self>, log: LogId, client_id: &str, host: &str) -> Fetching {
        self.inspect(|core| core.machine.fetching(log, client_id, host, self.clock.mono()))
    }

    /// Reads the clocks that the core uses.
    pub(crate) fn now(&self) -> Now {
        self.clock.now()
    }

    /// Returns the node's log manager.
    #[must_use]
    pub fn storage(&self) -> &Arc<LogManager> {
        &self.storage
    }

    /// Steps the core with these inputs and executes the resulting effects.
    pub fn step(self: &Arc<Self>, inputs: impl IntoIterator<Item = Input>) {
        self.inbox.push(inputs.into_iter().map(InboxEntry::Input));
        self.run();
    }

    /// Steps the core with requests from one connection, in order.
    pub fn submit(self: &Arc<Self>, requests: impl IntoIterator<Item = (Box<Request>, Box<dyn Responder>)>) {
        self.enqueue(requests);
        self.run();
    }

    /// Like [`submit`](Self::submit), but if several connections are sending requests, briefly defers the step so that
    /// they share it.
    pub fn submit_coalesced(
        self: &Arc<Self>,
        connection: ConnectionId,
        requests: impl IntoIterator<Item = (Box<Request>, Box<dyn Responder>)>,
    ) {
        if !self.coalescer.is_concurrent(connection, self.clock.mono()) {
            return self.submit(requests);
        }

        self.enqueue(requests);
        if self.coalescer.schedule() {
            let driver = Arc::clone(self);
            self.runtime.spawn(async move {
                coalescer::yield_to_ready_tasks().await;
                driver.run();
            });
        }
    }

    fn enqueue(&self, requests: impl IntoIterator<Item = (Box<Request>, Box<dyn Responder>)>) {
        self.inbox.push(requests.into_iter().map(|(request, responder)| InboxEntry::Request(request, responder)));
    }

    /// Cancels the in-flight requests of a closed connection.
    pub fn disconnected(self: &Arc<Self>, in_flight: Vec<RequestId>) {
        if !in_flight.is_empty() {
            self.inbox.push([InboxEntry::Disconnected(in_flight)]);
            self.run();
        }
    }

    /// Steps the core until all of this thread's effects are executed or handed to another thread.
    fn run(self: &Arc<Self>) {
        self.run_with(Vec::new(), Work::default());
    }

    /// Like [`run`](Self::run), for a thread with `reports` of the log queues in `work`. It keeps those queues until
    /// the reports are in the inbox. Otherwise another thread could report later jobs first.
    fn run_with(self: &Arc<Self>, mut reports: Vec<InboxEntry>, mut work: Work) {
        // Reset the coalescer before reading the inbox, so that later requests schedule their own step.
        self.coalescer.begin_step();

        loop {
            self.step_inbox(&mut reports, &mut work);
            self.execute(&mut work, &mut reports);
            if reports.is_empty() {
                return;
            }
        }
    }

    /// Steps the core with the inputs in the inbox, followed by `reports`, unless another thread is doing so.
    fn step_inbox(self: &Arc<Self>, reports: &mut Vec<InboxEntry>, work: &mut Work) {
        if !self.inbox.process(reports, |core, entries| self.step_all(core, entries, work)) {
            // Inputs keep arriving, but this thread must execute its own effects. Continue in a new task.
            let driver = Arc::clone(self);
            self.runtime.spawn(async move { driver.run() });
        }
    }

    fn step_all(self: &Arc<Self>, core: &mut Core, entries: &mut Vec<InboxEntry>, work: &mut Work) {
        let Core { machine, observer, responders, log_queues, effects, holds } = core;
        self.steps.fetch_add(1, Ordering::Relaxed);

        let now = self.clock.now();
        let mut inputs = entries.drain(..).map(|entry| match entry {
            InboxEntry::Input(input) => {
                log_queues.on_input(&input);
                input
            }
            InboxEntry::Request(request, responder) => {
                responders.insert(request.id, responder);
                Input::Request(request)
            }
            InboxEntry::Disconnected(requests) => {
                for request in &requests {
                    responders.remove(request);
                }
                Input::Disconnected(requests)
            }
        });

        machine.step_all(now, &mut inputs, effects, &mut **observer);
        drop(inputs);

        for effect in effects.drain(..) {
            route_effect(self, effect, responders, log_queues, work);
        }

        self.timer.set(machine.next_deadline());
        holds.record(now.mono, self.clock.mono());
    }
}

/// Routes an effect to its executor. Ordered disk jobs and requests to other nodes are enqueued under the core lock,
/// which preserves the order in which the core emitted them.
fn route_effect(
    driver: &Arc<Driver>,
    effect: Effect,
    responders: &mut HashMap<RequestId, Box<dyn Responder>>,
    log_queues: &mut LogQueues,
    work: &mut Work,
) {
    let job = match effect {
        Effect::Respond(request, response) => {
            work.responses.extend(responders.remove(&request).map(|responder| (responder, response)));
            return;
        }
        Effect::RespondWith(request, response) => {
            work.unbuilt_responses.extend(responders.remove(&request).map(|responder| (responder, response)));
            return;
        }
        Effect::RespondLater(request, response) => {
            work.deferred_responses.extend(responders.remove(&request).map(|responder| (responder, response)));
            return;
        }
        Effect::Compute(job) => return work.computations.push(job),
        Effect::CheckRecords(ticket, jobs) => return work.checks.push((ticket, jobs)),
        Effect::Remote(ticket, job) => return work.remote_jobs.push((ticket, *job)),
        Effect::Call(call) => {
            let caller = Arc::clone(driver);
            let id = call.id;
            let on_response = move |response: Result<_, PeerError>| {
                caller.step([match response {
                    Ok(body) => Input::peer_response(id, body),
                    Err(error) if error.is_connection_refused() => Input::ConnectionRefused(id),
                    Err(_) => Input::PeerResponse(id, None),
                }]);
            };
            return work.calls.push(driver.peers.enqueue(*call, on_response));
        }
        Effect::Denied(denial) => return work.denials.push(*denial),
        Effect::SecurityChanged(change) => {
            return driver.with_security_sink(|sink| sink.on_changed(change)).unwrap_or_default();
        }
        Effect::CheckConfigs(request, overrides, origin) => {
            let checker = Arc::clone(driver);
            return drop(driver.runtime.spawn_blocking(move || {
                let result = checker.with_security_sink(|sink| sink.check_configs(&overrides, &origin));
                checker.step(result.map(|result| Input::ConfigsChecked(request, result)));
            }));
        }
        Effect::Ready => return work.state = Some(NodeState::Ready),
        Effect::Stopped { broker_epoch } => return work.state = Some(NodeState::Stopped(broker_epoch)),
        Effect::Fatal(reason) => return work.state = Some(NodeState::Failed(reason)),
        Effect::IdTaken => return work.state = Some(NodeState::IdTaken),
        Effect::Claimed(claim) => return work.state = Some(NodeState::Claimed(*claim)),
        Effect::Disk(job) => job,
    };

    // Count the job first, because the queue's owner may take it at once.
    driver.queued_jobs.fetch_add(job.ordering_key().is_some().into(), Ordering::Relaxed);

    match log_queues.push(job) {
        Queued::Unordered(job) => work.jobs.push(job),
        Queued::Owned(log_queue) => work.log_queues.push(log_queue),
        Queued::Waiting => {}
    }
}

#[cfg(test)]
mod tests;
