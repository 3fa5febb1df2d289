//! Measures the lag of the cluster's monitored groups, and of other groups on request, for the HTTP API, the metrics
//! and the web explorer's live view.
//!
//! The monitor is a Kafka client of all brokers, including its own node. [`ottla_lag`] decides what to send. This
//! module adds the connections, the timer and a rate limit.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use ottla_client::admin::MemberDescription;
use ottla_collections::{OrdMap, OrdSet};
use ottla_engine::config::NodeConfig;
use ottla_extension::activity::{Fetching, LAG_CLIENT_ID};
use ottla_extension::problem::{NodeProblem, StuckProblem};
use ottla_lag::{
    Call, Cluster, Collection, Collector, GroupLag, Leader, Measurement, Now, PartitionLag, Progress, Reply,
    ScanPolicy, Topic, Verdict,
};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, NodeId};
use ottla_storage_api::memory::{StateKind, Usage};
use tokio::sync::watch;
use tokio::task::block_in_place;
use tokio::time::MissedTickBehavior;
use tracing::Instrument as _;

use crate::driver::{Driver, NodeState};
use crate::peers::{Endpoints, Reconnecting};

/// How long a measurement is reused, counted from its start. The value is just under the one-second refresh interval of
/// the web explorer's live view. A slow measurement is reused for longer.
const MAX_AGE: Duration = Duration::from_millis(900);
/// The minimum time between measurements of unmonitored groups, each of which opens connections.
const UNMONITORED_SPACING: Duration = Duration::from_millis(50);
/// Bounds how long a broker that is frozen or lost can delay an HTTP request, because each measurement connects again.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// A measurement of more partitions would delay the requests of a network thread by milliseconds.
const MAX_INLINE_PARTITIONS: usize = 500;
/// How often a monitor that is large enough to matter checks whether other state needs its memory.
const MEMORY_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Bounds the size of the node's report on its problems.
const MAX_STUCK_PARTITIONS: usize = 1000;

/// The groups that a node coordinates.
#[derive(Debug, Clone, Default)]
pub(crate) struct Coordinated {
    /// The last periodic measurement of each.
    pub(crate) groups: OrdMap<Arc<str>, GroupLag>,
    /// The number of others that the coordinator has selected, but that exceed the monitor's memory.
    pub(crate) over_budget: usize,
}

/// The partitions that a node leads, and in which its monitor has last found a group stuck at an offset.
#[derive(Debug, Default)]
pub(crate) struct StuckGroups(parking_lot::Mutex<Vec<StuckProblem>>);

impl StuckGroups {
    pub(crate) fn problems(&self) -> Vec<NodeProblem> {
        self.0.lock().iter().cloned().map(NodeProblem::GroupStuck).collect()
    }

    fn update(&self, measurement: &Measurement, node: NodeId) {
        let mut found = Vec::new();
        for GroupLag { group, partitions, .. } in &measurement.groups {
            let led = partitions.iter().filter(|lag| lag.leader.node == Some(node));
            found.extend(
                led.filter(|lag| lag.verdict == Verdict::StuckAtOffset).filter_map(|lag| lag.as_stuck(&group.id)),
            );
        }

        let mut stuck = self.0.lock();
        stuck.retain(|problem| measurement.is_partial() && measurement.unmonitored_on(&problem.group).is_some());
        stuck.extend(found);
        stuck.truncate(MAX_STUCK_PARTITIONS);
    }
}

/// The lag monitor of one node.
#[derive(Debug)]
pub struct LagMonitor {
    driver: Arc<Driver>,
    endpoints: Endpoints,
    node_id: NodeId,
    stuck: Arc<StuckGroups>,
    state: tokio::sync::Mutex<State>,
    /// When the next measurement of an unmonitored group may start. Locked during such a measurement.
    next_unmonitored: tokio::sync::Mutex<Instant>,
    coordinated: parking_lot::Mutex<Arc<Coordinated>>,
    measured: watch::Sender<Arc<Measurement>>,
}

#[derive(Debug)]
struct State {
    collector: Collector,
    /// The last measurement of all monitored groups, and its expiry time.
    last: Option<(Arc<Measurement>, Instant)>,
}

impl LagMonitor {
    /// Starts measuring periodically until the node stops. This runs on every node with an HTTP port, because
    /// any of them may receive a request, and verdicts depend on earlier measurements.
    pub(crate) fn start(
        driver: Arc<Driver>,
        endpoints: Endpoints,
        stuck: Arc<StuckGroups>,
        config: &NodeConfig,
    ) -> Arc<Self> {
        let collector = Collector::new(ScanPolicy::Lazy);
        let state = State { collector, last: None };
        let (coordinated, measured) = Default::default();

        let next_unmonitored = Instant::now().into();
        let monitor = Arc::new(Self {
            driver,
            endpoints,
            node_id: config.node_id,
            stuck,
            state: state.into(),
            next_unmonitored,
            coordinated,
            measured,
        });
        let interval = Duration::from_millis(config.groups.lag_interval_ms.unsigned_abs());
        tokio::spawn(Arc::clone(&monitor).run(interval).in_current_span());
        monitor
    }

    /// Measures the lag of every monitored group in records only, leaving out the time lag. Concurrent callers share
    /// one measurement, and a recent one is reused (see `MAX_AGE`).
    pub async fn measure(&self) -> Arc<Measurement> {
        self.measure_with(|_| Collection::monitored_groups(self)).await
    }

    async fn measure_with(&self, start: impl FnOnce(&Collector) -> Collection) -> Arc<Measurement> {
        let arrived = Instant::now();
        let mut state = self.state.lock().await;
        if let Some((last, _)) = state.last.as_ref().filter(|(_, until)| arrived <= *until) {
            return Arc::clone(last);
        }
        let started = Instant::now();
        let pool = self.driver.storage().memory_pool();
        state.collector.set_max_bytes(spare_bytes(pool.usage(StateKind::LagMonitor)));

        let collection = start(&state.collector);
        let measurement = Arc::new(self.collect(&mut state.collector, collection).await);
        self.stuck.update(&measurement, self.node_id);
        if !measurement.is_partial() {
            pool.set(StateKind::LagMonitor, measurement.groups.iter().map(ottla_lag::estimated_bytes).sum());
            // Rate limit: however often it is called, the monitor spends at most half of its time measuring.
            state.last = Some((Arc::clone(&measurement), started + MAX_AGE.max(started.elapsed() * 2)));
        }
        measurement
    }

    /// Keeps the last measurement from being reused, because a group has been changed since.
    pub async fn invalidate(&self) {
        self.state.lock().await.last = None;
    }

    /// Measures the monitored groups, or `only` one group even if it is not monitored, including the time lag.
    pub async fn measure_with_time_lag(&self, only: Option<&str>) -> Measurement {
        let monitored = self.measure().await;
        if let Some(id) = only
            && let Some(coordinator) = monitored.unmonitored_on(id)
        {
            return self.measure_unmonitored(id, coordinator).await;
        }
        self.add_time_lag(monitored.select(|id| only.is_none_or(|only| only == id))).await
    }

    pub(crate) fn coordinated(&self) -> Arc<Coordinated> {
        Arc::clone(&self.coordinated.lock())
    }

    /// Sends each periodic measurement to the receiver. It has no time lag, and may be partial.
    pub fn subscribe(&self) -> watch::Receiver<Arc<Measurement>> {
        self.measured.subscribe()
    }

    async fn run(self: Arc<Self>, interval: Duration) {
        let mut ticks = tokio::time::interval(interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);

        let mut partitions = 0;
        loop {
            tokio::select! {
                _ = ticks.tick() => {}
                () = self.wait_until_oversized() => {}
            }
            let state = self.driver.state().borrow().clone();
            match state {
                NodeState::Starting => continue,
                NodeState::Ready => {}
                NodeState::Stopped(_) | NodeState::Failed(_) | NodeState::IdTaken | NodeState::Claimed(_) => return,
            }

            let mut refresh = pin!(self.refresh());
            let measurement = if partitions < MAX_INLINE_PARTITIONS {
                refresh.await
            } else {
                // Another thread serves the connections meanwhile.
                poll_fn(|cx| block_in_place(|| refresh.as_mut().poll(cx))).await
            };
            if !measurement.is_partial() {
                partitions = measurement.groups.iter().map(|group| group.partitions.len()).sum();
            }

            self.measured.send_replace(measurement);
        }
    }

    fn memory_usage(&self) -> Usage {
        self.driver.storage().memory_pool().usage(StateKind::LagMonitor)
    }

    /// Returns once other state needs memory that the monitor holds. A small monitor does not wake the node for that.
    async fn wait_until_oversized(&self) {
        while self.memory_usage().used_bytes > self.memory_usage().guaranteed_bytes() {
            tokio::time::sleep(MEMORY_CHECK_INTERVAL).await;
            if is_oversized(self.memory_usage()) {
                return;
            }
        }
        std::future::pending().await
    }

    /// Takes a periodic measurement, and updates the groups that this node coordinates.
    async fn refresh(&self) -> Arc<Measurement> {
        let start = |collector: &Collector| {
            // Only a measurement of all groups evicts any.
            if is_oversized(self.memory_usage()) {
                Collection::monitored_groups(self)
            } else {
                collector.periodic(self)
            }
        };
        let measurement = self.measure_with(start).await;
        let own = OrdSet::from_iter(self.driver.monitored_groups().into_ids());
        let groups = self.add_time_lag(measurement.select(|id| own.contains(id))).await.groups;

        let mut coordinated = self.coordinated.lock();
        if !measurement.is_partial() {
            let over_budget = if measurement.is_over_budget { own.len().saturating_sub(groups.len()) } else { 0 };
            *coordinated = Arc::new(Coordinated { groups: OrdMap::new(), over_budget });
        }

        Arc::make_mut(&mut coordinated).groups.extend(groups.into_iter().map(|lag| (Arc::clone(&lag.group.id), lag)));
        measurement
    }

    /// Adds the time lag to a measurement that this monitor has taken.
    pub async fn add_time_lag(&self, measurement: Measurement) -> Measurement {
        let collector = &mut self.state.lock().await.collector;
        let collection = collector.time_lag(measurement);
        self.collect(collector, collection).await
    }

    /// Measures one group without keeping anything. The verdict of a group without members needs no history.
    async fn measure_unmonitored(&self, id: &str, coordinator: NodeId) -> Measurement {
        let mut next = self.next_unmonitored.lock().await;
        tokio::time::sleep_until((*next).into()).await;

        let started = Instant::now();
        let collector = &mut Collector::new(ScanPolicy::Eager);
        let measurement = self.collect(collector, Collection::named_groups([(id.to_owned(), coordinator)])).await;
        let collection = collector.time_lag(measurement);
        let mut measurement = self.collect(collector, collection).await;
        for lag in measurement.groups.iter_mut().flat_map(|group| &mut group.partitions) {
            lag.trend = None;
        }

        *next = started + UNMONITORED_SPACING.max(started.elapsed() * 2);
        measurement
    }

    /// Runs a collection on connections of its own.
    async fn collect(&self, collector: &mut Collector, mut collection: Collection) -> Measurement {
        let mut idle = OrdMap::new();
        let mut in_flight = FuturesUnordered::new();
        loop {
            let now = self.driver.now();
            match collector.poll(&mut collection, Now { mono_us: now.mono.as_micros(), wall: now.wall }, self) {
                Progress::Waiting(calls) => in_flight.extend(calls.into_iter().map(|call| {
                    let new = || Reconnecting::new(LAG_CLIENT_ID, &self.endpoints).connecting_within(CONNECT_TIMEOUT);
                    let connection = idle.remove(&call.to).unwrap_or_else(new);
                    self.send(call, connection)
                })),
                Progress::Done(measurement) => return measurement,
            }

            let (broker, connection, reply) =
                in_flight.next().await.expect("a waiting collection has a call in flight");
            idle.insert(broker, connection);
            collection.on_reply(broker, reply);
        }
    }

    async fn send(&self, Call { to, request }: Call, mut connection: Reconnecting) -> (NodeId, Reconnecting, Reply) {
        let endpoint = self.driver.with_image(|image| self.endpoints.for_broker(to, image.brokers.get(&to)?));
        let Some(endpoint) = endpoint else { return (to, connection, Err(ErrorCode::BrokerNotAvailable)) };
        let reply = connection.send(&endpoint, &request, REQUEST_TIMEOUT).await.map_err(|error| {
            let api = request.api().name();
            tracing::debug!(node = %endpoint, api, %error, "a request to measure consumer lag failed");
            if error.is_unsupported() { ErrorCode::UnsupportedVersion } else { ErrorCode::NetworkException }
        });
        (to, connection, reply)
    }
}

/// Each method holds the core lock only briefly.
impl Cluster for LagMonitor {
    fn topic(&self, name: &str) -> Option<Topic> {
        let topic = self.driver.with_image(|image| image.topics.by_name(name).cloned())?;
        let leaders = topic.partitions.iter().map(|it| Leader { node: it.leader, epoch: Some(it.leader_epoch) });
        Some(Topic { name: Arc::clone(&topic.name), id: topic.id, leaders: leaders.collect() })
    }

    fn brokers(&self) -> Vec<NodeId> {
        self.driver.with_image(|image| image.brokers.keys().copied().filter(|id| image.is_active(*id)).collect())
    }

    fn fetching(&self, lag: &PartitionLag, owner: &MemberDescription) -> Fetching {
        let log = LogId { topic_id: lag.topic_id, partition: lag.partition.partition };
        self.driver.fetching(log, &owner.client_id, &owner.host)
    }

    fn verdict_changed(&self, group: &str, lag: &PartitionLag) {
        let topic = &*lag.partition.topic;
        let partition = lag.partition.partition.get();
        tracing::debug!(group, topic, partition, verdict = lag.verdict.name(), records = lag.records, "lag.judged");
    }
}

fn is_oversized(usage: Usage) -> bool {
    usage.used_bytes > spare_bytes(usage)
}

/// Returns the memory that the monitor may use: at most half of the pool. As other state grows, it shrinks to an eighth
/// before the usage is high, and to its guarantee as the pool fills up.
fn spare_bytes(usage: Usage) -> u64 {
    let other_bytes = usage.total_bytes - usage.used_bytes;
    let share_bytes =
        (usage.max_bytes / 8 * 5).saturating_sub(other_bytes).clamp(usage.max_bytes / 8, usage.max_bytes / 2);
    share_bytes.min(usage.max_bytes.saturating_sub(other_bytes)).max(usage.guaranteed_bytes())
}
