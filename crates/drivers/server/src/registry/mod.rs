//! Runs the schema registry of `ottla-registry` on a node (see ADR 0014).
//!
//! The registry acts as a Kafka client of the leader of its topic, which may be its own node:
//!
//! | module | responsibility | requests |
//! |---|---|---|
//! | [`follower`] | applies the committed records to the local state | Fetch |
//! | [`barrier`] | waits until that state includes every acknowledged write | ListOffsets |
//! | [`writer`] | appends a decision's records, if the state is still the one it was based on | Produce |
//! | [`external`] | detects another registry on the same topic | ListGroups |
//! | [`topic`] | locates, checks and creates the topic | CreateTopics |
//!
//! Nothing runs until the first request over [`http`], or the first batch that needs [`validation`].

mod access;
mod barrier;
mod external;
mod follower;
mod http;
mod topic;
mod validation;
mod writer;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ottla_engine::config::NodeConfig;
use ottla_registry::{Access, Counts, Decision, Request, Response, State};
use parking_lot::RwLock;
use tokio::runtime::Handle;
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::{Instant, timeout_at};
use tracing::Instrument as _;

use crate::driver::Driver;
use crate::peers::Endpoints;
use crate::security::http::Client;

use barrier::Barrier;
use follower::{Position, Progress};
use topic::Topic;
use writer::{Outcome, Writer};

pub(crate) use http::serve;

/// How long a request waits for the topic. It covers a failover, and is below the 30 s at which clients time out.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// The delay before a failed request to a broker is retried.
const RETRY_BACKOFF: Duration = Duration::from_millis(50);

/// The error codes of the REST API that only a driver can produce.
const NOT_PERMITTED: u32 = 42205;
const SCHEMA_TOO_LARGE: u32 = 42209;
const STORE_ERROR: u32 = 50001;
const TIMEOUT: u32 = 50002;
const NO_LEADER: u32 = 50004;

/// The schema registry of one node.
#[derive(Debug)]
pub struct Registry {
    topic: Topic,
    /// Network threads use `read_recursive`, which does not queue behind a waiting writer. They therefore never wait
    /// for a slow request that holds the lock on a blocking thread.
    replica: RwLock<Replica>,
    progress: watch::Sender<Progress>,
    /// Wakes the follower while it is not following a topic.
    needs_follower: Notify,
    barrier: tokio::sync::Mutex<Barrier>,
    /// This lock is fair, so a node's writes take turns.
    writer: tokio::sync::Mutex<Writer>,
    /// Limits the number of blocking threads that work on requests.
    threads: Arc<Semaphore>,
    runtime: Handle,
    counters: Counters,
}

/// The state, and how much of the log it reflects.
#[derive(Debug, Default)]
struct Replica {
    state: State,
    /// `None` if there is no topic.
    position: Option<Position>,
    /// Whether the state has reached the high watermark at least once. Until then, it may hold deleted schemas.
    is_loaded: bool,
}

impl Replica {
    const fn is_loading(&self) -> bool {
        self.position.is_some() && !self.is_loaded
    }
}

#[derive(Debug, Default)]
struct Counters {
    requests: AtomicU64,
    server_errors: AtomicU64,
    write_conflicts: AtomicU64,
    rejected_batches: AtomicU64,
}

/// The registry's metrics. The counters are totals since the node started.
#[derive(Debug)]
pub(crate) struct Stats {
    pub(crate) counts: Counts,
    pub(crate) requests: u64,
    pub(crate) server_errors: u64,
    pub(crate) write_conflicts: u64,
    pub(crate) rejected_batches: u64,
}

impl Registry {
    /// Creates the registry on the current runtime, and makes it the driver's schema validator.
    pub(crate) fn start(driver: &Arc<Driver>, config: &NodeConfig, endpoints: Endpoints, cores: usize) -> Arc<Self> {
        let registry = Arc::new(Self {
            replica: RwLock::default(),
            progress: watch::Sender::default(),
            needs_follower: Notify::new(),
            barrier: Barrier::new(&endpoints).into(),
            writer: Writer::new(&endpoints).into(),
            topic: Topic::new(Arc::clone(driver), config.clone(), endpoints),
            threads: Arc::new(Semaphore::new((cores / 2).max(2))),
            runtime: Handle::current(),
            counters: Counters::default(),
        });
        driver.set_schema_validator(Arc::<Self>::downgrade(&registry));
        tokio::spawn(Arc::clone(&registry).follow().in_current_span());
        registry
    }

    pub(crate) fn stats(&self) -> Stats {
        let Counters { requests, server_errors, write_conflicts, rejected_batches } = &self.counters;
        Stats {
            counts: self.replica.read_recursive().state.counts(),
            requests: requests.load(Ordering::Relaxed),
            server_errors: server_errors.load(Ordering::Relaxed),
            write_conflicts: write_conflicts.load(Ordering::Relaxed),
            rejected_batches: rejected_batches.load(Ordering::Relaxed),
        }
    }

    /// Responds at once if the request needs neither the latest state nor a blocking thread. Otherwise returns `None`.
    fn respond_immediately(&self, request: &Request, client: &Client) -> Option<Response> {
        let replica = self.replica.read_recursive();
        if replica.is_loaded {
            request.respond_immediately_as(&replica.state, access(client))
        } else {
            request.respond_immediately_as(&State::default(), access(client))
        }
    }

    /// Handles a request on a state that includes every write acknowledged before this call.
    async fn handle(
        self: &Arc<Self>,
        request: Request,
        client: Client,
        deadline: Instant,
    ) -> Result<Response, Response> {
        let request = Arc::new((request, client));
        self.catch_up(deadline).await.map_err(|reason| Response::error(NO_LEADER, &reason))?;
        // Serializers register their schema whenever they start. Such a request rarely needs a write, so try it first
        // without the writer lock.
        let (mut basis, mut decision) = self.decide(&request, deadline).await?;
        if decision.records.is_empty() {
            return Ok(decision.response);
        }
        let mut writer = timeout_at(deadline, self.writer.lock()).await.map_err(|_| overloaded())?;
        loop {
            Box::pin(writer.prepare(self, deadline)).await?;
            if self.progress.borrow().position != basis {
                (basis, decision) = self.decide(&request, deadline).await?;
            }
            if decision.records.is_empty() {
                return Ok(decision.response);
            }
            match Box::pin(writer.append(self, basis, &decision.records, deadline)).await? {
                Outcome::Committed => return Ok(decision.response),
                Outcome::Conflict => self.counters.write_conflicts.fetch_add(1, Ordering::Relaxed),
            };
        }
    }

    /// Returns the position of the current state, and the decision that follows from that state.
    async fn decide(
        self: &Arc<Self>,
        request: &Arc<(Request, Client)>,
        deadline: Instant,
    ) -> Result<(Option<Position>, Decision), Response> {
        loop {
            let (registry, request) = (Arc::clone(self), Arc::clone(request));
            let decide = move || {
                let (replica, (request, client)) = (registry.replica.read(), &*request);
                (!replica.is_loading()).then(|| (replica.position, request.handle_as(&replica.state, access(client))))
            };
            match self.on_thread(deadline, decide).await? {
                Some(decided) => return Ok(decided),
                None => self.catch_up(deadline).await.map_err(|reason| Response::error(NO_LEADER, &reason))?,
            }
        }
    }

    /// Runs `task` on a blocking thread. If the client disconnects while the task waits for a thread, the task is
    /// dropped.
    async fn on_thread<T: Send + 'static>(
        &self,
        deadline: Instant,
        task: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Response> {
        let permit = timeout_at(deadline, Arc::clone(&self.threads).acquire_owned()).await.map_err(|_| overloaded())?;
        let result = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            task()
        })
        .await;
        result.map_err(|error| Response::error(STORE_ERROR, &format!("The request was aborted: {error}")))
    }
}

/// Returns `None` if no ACLs apply, so that the handlers can skip all permission checks.
fn access(client: &Client) -> Option<&dyn Access> {
    if client.is_restricted() { Some(client) } else { None }
}

fn overloaded() -> Response {
    Response::error(TIMEOUT, "The request timed out while it was waiting for other requests")
}
