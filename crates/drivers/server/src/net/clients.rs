//! Shows the requests of clients to the [`Tracker`], outside the core lock (ADR 0035).

use std::cell::RefCell;
use std::hash::RandomState;
use std::sync::{Arc, Weak};

use ottla_collections::OrdMap;
use ottla_engine::Mono;
use ottla_engine::config::NodeConfig;
use ottla_engine::effect::Response;
use ottla_engine::input::{ConnectionId, Origin, Request};
use ottla_engine::log_limiter::{LogLimit, LogLimiter};
use ottla_engine::metadata::topic_config;
use ottla_storage_api::log::LogConfig;
use ottla_usage::{Catalog, Outcome, Rejection, Report, RequestSummary, Sender, TopicKey, Tracker, TrackerStats};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tracing::{Instrument as _, Span};

use crate::driver::{Clock, Driver};

const REJECTION_LOG_LIMIT: LogLimit = LogLimit { repeat_ms: 10_000, lines_per_second: 1.0, burst_seconds: 20.0 };

/// The clients of this node.
#[derive(Debug)]
pub(super) struct Clients {
    tracker: Mutex<Tracker>,
    rejection_lines: Mutex<LogLimiter<RandomState>>,
    clock: Clock,
    /// Weak, because the driver holds the requests in flight.
    driver: Weak<Driver>,
    runtime: Handle,
    span: Span,
}

/// A request that is counted when its response is ready.
#[derive(Debug)]
pub(super) struct TrackedRequest {
    clients: Arc<Clients>,
    origin: Arc<Origin>,
    summary: RequestSummary,
}

impl Clients {
    /// Returns `None` if `max_bytes` is 0.
    pub(super) fn new(max_bytes: u64, clock: Clock, driver: &Arc<Driver>) -> Option<Arc<Self>> {
        if max_bytes == 0 {
            return None;
        }

        Some(Arc::new(Self {
            tracker: Mutex::new(Tracker::new(max_bytes.try_into().unwrap_or(usize::MAX))),
            rejection_lines: Mutex::new(LogLimiter::new(REJECTION_LOG_LIMIT)),
            clock,
            driver: Arc::downgrade(driver),
            runtime: Handle::current(),
            span: Span::current(),
        }))
    }

    pub(super) fn open(&self, connection: ConnectionId) {
        self.tracker.lock().open(connection.0);
    }

    pub(super) fn close(&self, connection: ConnectionId) {
        self.tracker.lock().close(connection.0);
    }

    pub(super) fn stats(&self) -> TrackerStats {
        self.tracker.lock().stats()
    }

    pub(super) fn begin(self: &Arc<Self>, request: &Request) -> TrackedRequest {
        let summary = RequestSummary::new(request.client_id.as_deref(), &request.body);
        TrackedRequest { clients: Arc::clone(self), origin: Arc::clone(&request.origin), summary }
    }

    /// Describes all clients. It holds the tracker for only one client at a time.
    pub(super) fn report(&self, broker: i32, catalog: &dyn Catalog) -> Report {
        let now = self.clock.now();
        let epoch_ms = now.wall.get() - millis(now.mono);
        let mut report = self.tracker.lock().empty_report(millis(now.mono), epoch_ms);

        let mut before = u64::MAX;
        loop {
            let Some((number, client)) = self.tracker.lock().client_before(before) else { return report };
            before = number;
            report.clients.push(client.describe(broker, catalog, millis(self.clock.mono()), epoch_ms));
        }
    }
}

impl TrackedRequest {
    pub(super) fn finish(self, response: &Response, throttle_time_ms: u64, now: Mono) {
        let outcome = match response {
            Response::Body(body) => Outcome::Response(body),
            Response::Silent => Outcome::Silent,
            Response::Close(disconnect) => disconnect.unsent.as_ref().map_or(Outcome::Closed, Outcome::Response),
        };

        let Origin { connection, principal, address, .. } = &*self.origin;
        let sender = Sender { connection: connection.0, user: principal.as_str(), address: *address };
        let rejection =
            self.clients.tracker.lock().record(sender, &self.summary, outcome, throttle_time_ms, millis(now));
        if let Some(rejection) = rejection {
            self.log(rejection, now);
        }
    }

    #[cold]
    fn log(self, Rejection { topic, error }: Rejection, now: Mono) {
        let Self { clients, origin, summary } = self;
        let line = (summary.client_id(), origin.principal.as_str(), &topic, error.code());
        let Some(suppressed) = clients.rejection_lines.lock().admit(line, now) else { return };
        let Some(driver) = clients.driver.upgrade() else { return };

        // Resolving a topic id takes the core lock, which a thread that delivers responses must not wait for.
        let log = async move {
            let topic = topic_name(&driver, &topic);
            let suppressed = (suppressed > 0).then_some(suppressed);
            tracing::info!(
                topic,
                error = error.name(),
                client_id = summary.client_id(),
                principal = origin.principal.as_str(),
                peer = &*origin.peer,
                suppressed,
                "rejected a producer's records"
            );
        };
        clients.runtime.spawn(log.instrument(clients.span.clone()));
    }
}

/// The topics in the node's metadata image. Each lookup takes the core lock.
pub(super) struct Topics<'a> {
    driver: &'a Arc<Driver>,
    config: &'a NodeConfig,
    /// Many clients use the same topics.
    names: RefCell<OrdMap<TopicKey, Option<String>>>,
    existence: RefCell<OrdMap<String, bool>>,
}

impl<'a> Topics<'a> {
    pub(super) fn new(driver: &'a Arc<Driver>, config: &'a NodeConfig) -> Self {
        Self { driver, config, names: RefCell::default(), existence: RefCell::default() }
    }
}

impl Catalog for Topics<'_> {
    fn topic_name(&self, topic: &TopicKey) -> Option<String> {
        self.names.borrow_mut().entry(topic.clone()).or_insert_with(|| topic_name(self.driver, topic)).clone()
    }

    fn exists(&self, topic: &str) -> bool {
        let look_up = || self.driver.with_image(|image| image.topics.by_name(topic).is_some());
        *self.existence.borrow_mut().entry(topic.to_owned()).or_insert_with(look_up)
    }

    fn has_leader_only_acks(&self, topic: &str) -> bool {
        self.log_config(topic).is_some_and(|log| !log.has_durable_acks())
    }
}

impl Topics<'_> {
    fn log_config(&self, topic: &str) -> Option<Arc<LogConfig>> {
        self.driver.with_image(|image| Some(topic_config(image, self.config, image.topics.by_name(topic)?).log))
    }
}

/// Returns `None` for the id of a topic that does not exist.
fn topic_name(driver: &Arc<Driver>, topic: &TopicKey) -> Option<String> {
    match topic {
        TopicKey::Name(name) => Some(name.clone()),
        TopicKey::Id(id) => driver.with_image(|image| Some(image.topics.by_id(*id)?.name.to_string())),
    }
}

fn millis(time: Mono) -> i64 {
    (time.as_micros() / 1000).cast_signed()
}
