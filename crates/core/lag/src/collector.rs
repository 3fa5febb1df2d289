//! Takes a measurement through its steps.
//!
//! | step | brokers | requests |
//! |---|---|---|
//! | groups | coordinators | ListGroups, the describe API of each type, OffsetFetch or DescribeShareGroupOffsets |
//! | bounds | leaders of the groups' partitions | ListOffsets |
//! | deliveries, for share groups | the same leaders | DescribeCluster, with a tagged field that only Ottla knows |
//! | stuck, if consumers keep restarting | the same leaders | DescribeCluster, with another such field |
//! | markers | the same leaders | Fetch |
//! | retention, where a group is behind | the same leaders | ListOffsets, with a tagged field that only Ottla knows |
//! | transactions, if one blocks a group | leaders, coordinators | DescribeProducers, ListTransactions, and so on |
//! | timestamps, as a collection of its own | leaders | Fetch |
//!
//! The bounds are read after the committed offsets, or a commit could appear to be beyond the end of its log.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::mem::{replace, take};

use ottla_client_core::Now;
use ottla_collections::{OrdMap, Order as _};
use ottla_protocol::ids::NodeId;

use crate::budget::{self, Rank};
use crate::cluster::{Cluster, Topics};
use crate::crash_loop::Evidence;
use crate::group::GroupLag;
use crate::measurement::Measurement;
use crate::query::{Call, Calls, Queries, Reply};
use crate::steps::bounds::{self, BoundsQuery};
use crate::steps::deliveries::{self, DeliveryQuery};
use crate::steps::groups::GroupQuery;
use crate::steps::markers::{Markers, ScanPolicy};
use crate::steps::retention::{self, RetentionQuery};
use crate::steps::scan::ScanQuery;
use crate::steps::stuck::{self, ReportedStuck, StuckQuery};
use crate::steps::timestamps::Timestamps;
use crate::steps::transactions::{self, CoordinatorQuery, ProducerQuery};
use crate::topic::Topic;
use crate::tracker::Tracker;

const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// How many of a coordinator's groups without members are priority groups.
const PRIORITY_EMPTY_GROUPS: u32 = 20;
/// The most measurements of only the priority groups that follow one of all monitored groups.
const MAX_PARTIAL_MEASUREMENTS: u32 = 5;
/// How many partitions may be added to a measurement before the memory limit is applied again.
const MAX_UNCHECKED_PARTITIONS: usize = 5_000;

/// What outlives a measurement: the history from which trends and verdicts follow, and the results of fetches.
#[derive(Debug)]
pub struct Collector {
    tracker: Tracker,
    markers: Markers,
    timestamps: Timestamps,
    max_bytes: u64,
    /// `__consumer_offsets` at the last periodic measurement of all groups, unless a group could not be read since.
    measured_offsets_topic: Option<Topic>,
    /// The number of partial measurements since then.
    partial_measurements: u32,
}

/// One measurement in progress. The driver calls [`Collector::poll`] at the start and after each reply. Dropping a
/// collection cancels it.
#[derive(Debug)]
pub struct Collection {
    step: Step,
    calls: Calls,
    topics: Topics,
    measurement: Measurement,
    reported_stuck: ReportedStuck,
    /// Other measurements do not reach the metrics, so they must not postpone the next periodic one of all groups.
    is_periodic: bool,
}

/// The state of a collection after a poll.
#[derive(Debug)]
pub enum Progress {
    /// Send these calls, which may be none, and wait for the reply to any call in flight.
    Waiting(Vec<Call>),
    /// The collection has ended.
    Done(Measurement),
}

#[derive(Debug)]
enum Step {
    Groups(Queries<GroupQuery>),
    Bounds(Queries<BoundsQuery>),
    Deliveries(Queries<DeliveryQuery>),
    Stuck(Queries<StuckQuery>),
    Markers(Queries<ScanQuery>),
    UnstableMarkers(Queries<ScanQuery>),
    Retention(Queries<RetentionQuery>),
    Producers(Queries<ProducerQuery>),
    TransactionalIds { queries: Queries<CoordinatorQuery>, has_all_coordinators: bool },
    Hanging(Queries<ProducerQuery>),
    Timestamps(Queries<ScanQuery>),
    Done,
}

impl Collector {
    /// Creates a collector that has no history.
    #[must_use]
    pub fn new(policy: ScanPolicy) -> Self {
        Self {
            tracker: Tracker::default(),
            markers: Markers::new(policy),
            timestamps: Timestamps::default(),
            max_bytes: u64::MAX,
            measured_offsets_topic: None,
            partial_measurements: 0,
        }
    }

    /// Limits the estimated memory of the groups in later measurements. Those that do not fit count as unmonitored.
    pub const fn set_max_bytes(&mut self, max_bytes: u64) {
        self.max_bytes = max_bytes;
    }

    /// Starts a periodic measurement, leaving out the time lag.
    ///
    /// Most cover only the *priority groups*: those with members, and the first few others that each coordinator
    /// selects. Every sixth covers all monitored groups, as does the first after a coordinator has changed.
    #[must_use]
    pub fn periodic(&self, cluster: &dyn Cluster) -> Collection {
        let offsets_topic = cluster.topic(OFFSETS_TOPIC);
        let needs_all =
            self.partial_measurements >= MAX_PARTIAL_MEASUREMENTS || offsets_topic != self.measured_offsets_topic;
        let max_empty = if needs_all { None } else { Some(PRIORITY_EMPTY_GROUPS) };
        Collection { is_periodic: true, ..Collection::listed_groups(offsets_topic, max_empty) }
    }

    /// Starts adding the time lag to a measurement.
    #[must_use]
    pub fn time_lag(&self, mut measurement: Measurement) -> Collection {
        Collection::new(Step::Timestamps(self.timestamps.queries(&mut measurement.groups)), measurement)
    }

    /// Advances a collection as far as possible.
    pub fn poll(&mut self, collection: &mut Collection, now: Now, cluster: &dyn Cluster) -> Progress {
        loop {
            let calls = match &mut collection.step {
                Step::Groups(queries) => collection.calls.advance(queries, now),
                Step::Bounds(queries) => collection.calls.advance(queries, now),
                Step::Deliveries(queries) => collection.calls.advance(queries, now),
                Step::Stuck(queries) => collection.calls.advance(queries, now),
                Step::Markers(queries) | Step::UnstableMarkers(queries) | Step::Timestamps(queries) => {
                    collection.calls.advance(queries, now)
                }
                Step::Retention(queries) => collection.calls.advance(queries, now),
                Step::Producers(queries) | Step::Hanging(queries) => collection.calls.advance(queries, now),
                Step::TransactionalIds { queries, .. } => collection.calls.advance(queries, now),
                Step::Done => return Progress::Done(take(&mut collection.measurement)),
            };

            while collection.add_described_groups(cluster) {
                collection.remove_excess_groups(&self.tracker, self.max_bytes);
            }

            if collection.calls.has_calls_in_flight() {
                return Progress::Waiting(calls);
            }

            collection.step = self.finish_step(collection, now, cluster);
        }
    }

    /// Records what [`Self::periodic`] needs to know about a measurement.
    fn count(&mut self, measurement: &Measurement) {
        if measurement.is_partial() {
            self.partial_measurements += 1;
        } else {
            self.partial_measurements = 0;
            self.measured_offsets_topic.clone_from(&measurement.offsets_topic);
        }

        if !measurement.has_all_monitored() {
            self.measured_offsets_topic = None;
        }
    }

    /// Applies the results of a step whose queries have ended, and returns the next step.
    fn finish_step(&mut self, collection: &mut Collection, now: Now, cluster: &dyn Cluster) -> Step {
        // A partial measurement does not show which groups are gone, so it must not evict anything.
        let is_partial = collection.measurement.is_partial();
        let groups = &mut collection.measurement.groups;
        match replace(&mut collection.step, Step::Done) {
            Step::Groups(_) => {
                collection.add_unreachable_groups(&self.tracker, cluster);
                if collection.is_periodic {
                    self.count(&collection.measurement);
                }
                Step::Bounds(bounds::queries(&mut collection.measurement.groups))
            }
            Step::Bounds(queries) => {
                bounds::apply(&queries, groups);
                Step::Deliveries(deliveries::queries(groups))
            }
            Step::Deliveries(queries) => {
                deliveries::apply(queries, groups);
                Step::Stuck(stuck::queries(groups))
            }
            Step::Stuck(queries) => {
                collection.reported_stuck = stuck::results(queries);
                if !is_partial {
                    self.markers.retain(groups);
                }
                Step::Markers(self.markers.queries(groups))
            }
            Step::Markers(queries) => Step::UnstableMarkers(self.markers.unstable_queries(queries, groups)),
            Step::UnstableMarkers(queries) => {
                self.markers.apply(queries, groups);
                let now_ms = (now.mono_us / 1000).cast_signed();
                self.tracker.update(groups, Evidence { cluster, reported: &collection.reported_stuck, now_ms });
                self.timestamps.update(groups, &self.markers);

                if !is_partial {
                    self.tracker.retain(groups);
                    self.timestamps.retain(groups);
                }
                Step::Retention(retention::queries(groups))
            }
            Step::Retention(queries) => {
                retention::apply(queries, groups);
                Step::Producers(transactions::find_producers(groups))
            }
            Step::Producers(queries) => {
                transactions::apply_producers(&queries, groups);
                let (queries, has_all_coordinators) = transactions::find_ids(groups, cluster);
                Step::TransactionalIds { queries, has_all_coordinators }
            }
            Step::TransactionalIds { queries, has_all_coordinators } => {
                let is_complete = transactions::apply_ids(&queries, groups) && has_all_coordinators;
                if is_complete { Step::Hanging(transactions::find_hanging(groups)) } else { Step::Done }
            }
            Step::Hanging(queries) => {
                transactions::apply_hanging(&queries, groups);
                Step::Done
            }
            Step::Timestamps(queries) => {
                self.timestamps.apply(queries, groups, now.wall);
                Step::Done
            }
            Step::Done => Step::Done,
        }
    }
}

impl Collection {
    /// Starts measuring the groups that the leaders of `__consumer_offsets` monitor, leaving out the time lag.
    #[must_use]
    pub fn monitored_groups(cluster: &dyn Cluster) -> Self {
        Self::listed_groups(cluster.topic(OFFSETS_TOPIC), None)
    }

    fn listed_groups(offsets_topic: Option<Topic>, max_empty: Option<u32>) -> Self {
        let mut queries = Queries::new();
        if let Some(topic) = &offsets_topic {
            let coordinators = topic.leaders.iter().filter_map(|it| it.node);
            queries.extend(coordinators.map(|it| (it, GroupQuery::monitored(it, topic, max_empty))));
        }
        Self::new(Step::Groups(queries), Measurement { offsets_topic, max_empty, ..Measurement::default() })
    }

    /// Starts measuring groups on the given coordinators, leaving out the time lag. The collector forgets all other
    /// groups.
    pub fn named_groups(groups: impl IntoIterator<Item = (String, NodeId)>) -> Self {
        let mut ids = OrdMap::<_, Vec<_>>::new();
        groups.into_iter().for_each(|(id, coordinator)| ids.entry(coordinator).or_default().push(id));
        let queries = ids.into_iter().map(|(broker, ids)| (broker, GroupQuery::named(broker, &ids))).collect();
        Self::new(Step::Groups(queries), Measurement::default())
    }

    /// Reports the outcome of the call to a broker.
    pub fn on_reply(&mut self, broker: NodeId, reply: Reply) {
        self.calls.on_reply(broker, reply);
    }

    fn new(step: Step, measurement: Measurement) -> Self {
        Self {
            step,
            calls: Calls::default(),
            topics: Topics::default(),
            measurement,
            reported_stuck: ReportedStuck::new(),
            is_periodic: false,
        }
    }

    /// Takes the results of the group queries as they arrive, so that only their existing partitions stay in memory.
    /// Returns whether it has added a group. It stops after a few large ones, because a group with a single offset
    /// still gets all partitions of that topic.
    fn add_described_groups(&mut self, cluster: &dyn Cluster) -> bool {
        let Self { step: Step::Groups(queries), topics, measurement, .. } = self else { return false };
        let groups_before = measurement.groups.len();
        let mut added_partitions = 0;

        for (&broker, query) in queries {
            if let Some(count) = query.unmonitored {
                measurement.listed.entry(broker).or_insert(count);
            }

            while added_partitions < MAX_UNCHECKED_PARTITIONS
                && let Some((id, result)) = query.results.pop_first()
            {
                match result {
                    Ok((description, offsets)) => {
                        let group = Arc::new(topics.group(id, description, offsets, cluster));
                        let partitions = topics.partitions(&group, cluster);
                        added_partitions += partitions.len();

                        let coordinator = Some(broker);
                        measurement.groups.push(GroupLag { group, coordinator, is_current: true, partitions });
                    }
                    Err(error) => _ = measurement.errors.insert(id, error),
                }
            }
        }

        measurement.groups.len() > groups_before
    }

    fn remove_excess_groups(&mut self, tracker: &Tracker, max_bytes: u64) {
        let Self { step: Step::Groups(queries), measurement, .. } = self else { return };
        let rank = |GroupLag { group, coordinator, .. }: &GroupLag| {
            let index = coordinator.and_then(|it| queries.get(&it)?.indexes.get(&*group.id).copied()).unwrap_or(0);
            let lacks_priority = group.members.is_empty() && index >= PRIORITY_EMPTY_GROUPS as usize;
            Rank { lacks_priority, is_new: !tracker.contains(&group.id), index }
        };

        let excess = budget::remove_excess(&mut measurement.groups, max_bytes, rank);
        for coordinator in excess.iter().filter_map(|lag| lag.coordinator) {
            let unmonitored = measurement.listed.entry(coordinator).or_default();
            *unmonitored = unmonitored.saturating_add(1);
            measurement.is_over_budget = true;
        }
    }

    /// Adds the tracked groups that could not be read and may still exist, and sorts all groups.
    fn add_unreachable_groups(&mut self, tracker: &Tracker, cluster: &dyn Cluster) {
        let Self { topics, measurement, .. } = self;
        for group in tracker.groups().cloned() {
            if measurement.errors.contains_key(&*group.id) || !measurement.has_reached_coordinator(&group.id) {
                let coordinator = measurement.offsets_topic.as_ref().and_then(|topic| topic.coordinator(&group.id));
                let partitions = topics.partitions(&group, cluster);
                measurement.groups.push(GroupLag { group, coordinator, is_current: false, partitions });
            }
        }

        measurement.groups.order_by(|a, b| a.group.id.cmp(&b.group.id));
    }
}
