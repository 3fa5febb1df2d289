//! Measures the lag of every consumer group in the cluster, for the HTTP API, the metrics and the web explorer's live
//! view.
//!
//! The monitor acts as a Kafka client of all brokers, including its own node, so the same code handles a single node, a
//! multi-node cluster and Apache Kafka brokers. A measurement has the following steps, each of which queries its
//! brokers concurrently:
//!
//! | step | brokers | requests |
//! |---|---|---|
//! | [`groups`] | coordinators | ListGroups, DescribeGroups, ConsumerGroupDescribe, OffsetFetch |
//! | [`offsets`] | leaders of the groups' partitions | ListOffsets |
//! | [`markers`] | the same leaders | Fetch |
//! | [`transactions`], if one blocks a group | leaders, coordinators | DescribeProducers, ListTransactions |
//! | [`timestamps`], only for the groups whose time lag is needed | leaders | Fetch |
//!
//! The [`Tracker`] uses the responses to compute each partition's lag, its trend, and a verdict that names the likely
//! cause of the lag.

mod brokers;
mod groups;
mod markers;
mod metadata;
mod offsets;
mod scan;
mod timestamps;
mod transactions;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_engine::group::lag::{Cluster, Fetching, GroupLag, Member, PartitionLag, PartitionStatus, Tracker};
use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::log::LogId;
use tokio::sync::watch;
use tokio::time::MissedTickBehavior;
use tracing::Instrument as _;

use crate::driver::{Driver, NodeState};
use crate::peers::Endpoints;

use brokers::Brokers;
use groups::Listing;
use markers::Markers;
use metadata::Metadata;
use timestamps::Timestamps;

/// How long a measurement is reused, counted from its start. The value is just under the one-second refresh interval of
/// the web explorer's live view. A slow measurement is reused for longer.
const MAX_AGE: Duration = Duration::from_millis(900);

/// The isolation levels of Fetch and ListOffsets.
const READ_UNCOMMITTED: i8 = 0;
const READ_COMMITTED: i8 = 1;

/// The lag monitor of one node.
#[derive(Debug)]
pub struct LagMonitor {
    driver: Arc<Driver>,
    endpoints: Endpoints,
    state: tokio::sync::Mutex<State>,
    /// The groups that this node coordinated at the last periodic measurement.
    coordinated: parking_lot::Mutex<Arc<Vec<GroupLag>>>,
    measured: watch::Sender<()>,
}

#[derive(Debug)]
struct State {
    tracker: Tracker,
    markers: Markers,
    timestamps: Timestamps,
    /// The last measurement and its expiry time.
    last: Option<(Arc<Measurement>, Instant)>,
}

/// A snapshot of the lag of a cluster's groups.
#[derive(Debug)]
pub struct Measurement {
    /// The groups, sorted by id.
    pub groups: Vec<GroupLag>,
    /// The brokers that listed their groups.
    listed: BTreeSet<NodeId>,
    metadata: Arc<Metadata>,
}

impl LagMonitor {
    /// Starts measuring every `interval_ms` until the node stops. This runs on every node with an HTTP port, because
    /// any of them may receive a request, and verdicts depend on earlier measurements.
    pub(crate) fn start(driver: Arc<Driver>, endpoints: Endpoints, interval_ms: i64) -> Arc<Self> {
        let state = State {
            tracker: Tracker::default(),
            markers: Markers::default(),
            timestamps: Timestamps::default(),
            last: None,
        };
        let (coordinated, measured) = Default::default();
        let monitor = Arc::new(Self { driver, endpoints, state: state.into(), coordinated, measured });
        let interval = Duration::from_millis(interval_ms.unsigned_abs());
        tokio::spawn(Arc::clone(&monitor).run(interval).in_current_span());
        monitor
    }

    /// Measures the lag of every group in records only, leaving out the time lag. Concurrent callers share one
    /// measurement, and a recent one is reused (see `MAX_AGE`).
    pub async fn measure(&self) -> Arc<Measurement> {
        let arrived = Instant::now();
        let mut state = self.state.lock().await;
        if let Some((last, _)) = state.last.as_ref().filter(|(_, until)| arrived <= *until) {
            return Arc::clone(last);
        }
        let started = Instant::now();
        let measurement = Arc::new(Box::pin(self.collect(&mut state)).await);
        state.timestamps.retain_needed(&measurement.groups);
        // Rate limit: however often it is called, the monitor spends at most half of its time measuring.
        state.last = Some((Arc::clone(&measurement), started + MAX_AGE.max(started.elapsed() * 2)));
        measurement
    }

    /// Measures the groups whose id passes `filter`, including their time lag.
    pub async fn measure_with_time_lag(&self, filter: impl Fn(&str) -> bool) -> Measurement {
        let all = self.measure().await;
        let mut groups: Vec<_> = all.groups.iter().filter(|lag| filter(&lag.group.id)).cloned().collect();
        let mut brokers = Brokers::new(&all.metadata, &self.endpoints);
        let timestamps = &mut self.state.lock().await.timestamps;
        Box::pin(timestamps.fetch_missing(&groups, &all.metadata, &mut brokers)).await;
        timestamps.fill(&mut groups, self.driver.now().wall);
        Measurement { groups, listed: all.listed.clone(), metadata: Arc::clone(&all.metadata) }
    }

    /// The groups that this node coordinated at the last periodic measurement, sorted by id.
    pub(crate) fn coordinated(&self) -> Arc<Vec<GroupLag>> {
        Arc::clone(&self.coordinated.lock())
    }

    /// Notifies the receiver after each periodic measurement. Calling [`Self::measure`] right afterwards reuses that
    /// measurement.
    pub fn subscribe(&self) -> watch::Receiver<()> {
        self.measured.subscribe()
    }

    async fn run(self: Arc<Self>, interval: Duration) {
        let mut ticks = tokio::time::interval(interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            let state = self.driver.state().borrow().clone();
            match state {
                NodeState::Starting => continue,
                NodeState::Ready => {}
                NodeState::Stopped(_) | NodeState::Failed(_) | NodeState::IdTaken => return,
            }
            let own: BTreeSet<_> = self.driver.groups().into_iter().map(|group| group.id).collect();
            let groups = self.measure_with_time_lag(|id| own.contains(id)).await.groups;
            *self.coordinated.lock() = Arc::new(groups);
            self.measured.send_replace(());
        }
    }

    async fn collect(&self, state: &mut State) -> Measurement {
        let metadata = Arc::new(Metadata::read(&self.driver));
        let mut brokers = Brokers::new(&metadata, &self.endpoints);
        let coordinators = metadata.coordinators().flatten().map(|broker| (broker, broker)).collect();
        let mut listings = BTreeMap::new();
        let mut described = Vec::new();
        let list = |session, broker| groups::list(session, broker, &metadata);
        for (broker, Listing { ids, groups }) in brokers.run(coordinators, list).await.into_iter().flatten() {
            listings.insert(broker, ids);
            described.extend(groups);
        }
        let logs = described.iter().flat_map(|group| group.partitions().into_keys()).map(|it| it.log).collect();
        let statuses = offsets::statuses(logs, &metadata, &mut brokers).await;
        let State { tracker, markers, .. } = state;
        markers.update(&described, &statuses, &metadata, &mut brokers).await;
        let responses = Responses { driver: &self.driver, metadata: &metadata, listings: &listings, statuses, markers };
        let now_ms = (self.driver.now().mono.as_micros() / 1000).cast_signed();
        let mut groups = tracker.update(described, &responses, now_ms);
        transactions::identify(&mut groups, &metadata, &mut brokers).await;
        Measurement { groups, listed: listings.into_keys().collect(), metadata: Arc::clone(&metadata) }
    }
}

impl Measurement {
    /// Whether every coordinator listed its groups. If a coordinator did not, its previously measured groups are kept
    /// with unknown lag, and its other groups are missing.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.metadata.coordinators().all(|broker| broker.is_some_and(|broker| self.listed.contains(&broker)))
    }

    /// Whether this measurement would include the group if it existed.
    #[must_use]
    pub fn covers(&self, group_id: &str) -> bool {
        !self.metadata.has_offsets_topic() || self.coordinator(group_id).is_some_and(|it| self.listed.contains(&it))
    }

    /// Returns a group's coordinator, or `None` if its `__consumer_offsets` partition has no leader.
    #[must_use]
    pub fn coordinator(&self, group_id: &str) -> Option<NodeId> {
        self.metadata.coordinator(group_id)
    }

    /// A partition's leader.
    pub(crate) fn leader(&self, log: LogId) -> Option<NodeId> {
        self.metadata.leader(log).map(|(broker, _)| broker)
    }
}

/// The responses of one measurement, in the form that the tracker reads.
struct Responses<'a> {
    driver: &'a Arc<Driver>,
    metadata: &'a Metadata,
    listings: &'a BTreeMap<NodeId, BTreeSet<String>>,
    statuses: BTreeMap<LogId, PartitionStatus>,
    markers: &'a Markers,
}

impl Cluster for Responses<'_> {
    fn is_deleted(&self, group_id: &str) -> bool {
        let listed = self.metadata.coordinator(group_id).and_then(|broker| self.listings.get(&broker));
        !self.metadata.has_offsets_topic() || listed.is_some_and(|ids| !ids.contains(group_id))
    }

    fn status(&self, log: LogId) -> PartitionStatus {
        self.statuses.get(&log).copied().unwrap_or(PartitionStatus::Unknown)
    }

    fn next_record_offset(&self, log: LogId, offset: Offset) -> Offset {
        self.markers.skip((log, offset))
    }

    fn fetching(&self, log: LogId, member: &Member) -> Fetching {
        self.driver.fetching(log, member)
    }

    fn verdict_changed(&self, group: &str, lag: &PartitionLag) {
        let (topic, partition) = (&*lag.partition.topic, lag.partition.log.partition.get());
        tracing::debug!(group, topic, partition, verdict = lag.verdict.name(), records = lag.records, "lag.judged");
    }
}
