//! Runs the lag collector on an admin client.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use ottla_client::admin::{Metadata, Results};
use ottla_client::{Admin, Error, ErrorCode, NodeId, Result, Target, Timestamp};
use ottla_collections::{OrdMap, OrdSet};
use ottla_lag::{
    Call, Cluster, Collection, Collector, GroupLag, Leader, Measurement, Now, Progress, ScanPolicy, Topic, Verdict,
};
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::{ApiKey, ResponseBody};
use tokio::time::{sleep, timeout};

use crate::{DETAIL_TIMEOUT, Listing, groups, now_ms, responsive};

/// How long to look for a coordinator whose partition of `__consumer_offsets` may be offline.
const OFFLINE_LOOKUP_TIMEOUT: Duration = Duration::from_millis(750);
const FIRST_BACKOFF: Duration = Duration::from_millis(50);
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// Measures the lag of groups repeatedly. Trends and some verdicts depend on the earlier measurements.
#[derive(Debug)]
pub struct LagClient {
    admin: Admin,
    started: Instant,
    collector: Collector,
    measures_time_lag: bool,
}

/// The cluster during one measurement.
struct Snapshot {
    metadata: Metadata,
    /// Why brokers did not respond. The collector keeps only an error code.
    failures: OrdMap<NodeId, Error>,
    /// When the first leader was asked for its offsets.
    bounds_requested_at: Option<Instant>,
}

impl LagClient {
    /// Creates a client that has no measurements yet.
    #[must_use]
    pub fn new(admin: Admin) -> Self {
        Self { admin, started: Instant::now(), collector: Collector::new(ScanPolicy::Eager), measures_time_lag: true }
    }

    /// Like [`Self::new`], but leaves out the time lag, which takes a fetch for each partition with lag.
    pub(crate) fn without_time_lag(admin: Admin) -> Self {
        Self { collector: Collector::new(ScanPolicy::Lazy), measures_time_lag: false, ..Self::new(admin) }
    }

    /// Measures all groups that have a consumer lag, with a warning for each group that cannot be measured.
    ///
    /// # Errors
    /// Fails if no broker lists its groups.
    pub async fn measure_all(&mut self) -> Result<Listing<GroupLag>> {
        self.probe().await;

        let Listing { items: listed, mut warnings } = groups::list(&self.admin).await?;
        let ids = listed.into_iter().filter(|it| it.has_consumer_lag()).map(|it| it.group).collect();
        let mut items = Vec::new();
        for (id, lag) in self.measure_probed(&ids).await? {
            match lag {
                Ok(lag) => items.push(lag),
                // The group has been deleted since it was listed.
                Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => {}
                Err(error) => warnings.push(format!("cannot measure group {id}: {error}")),
            }
        }

        Ok(Listing { items, warnings })
    }

    /// Measures the groups that the coordinators monitor, once. That takes a bounded time, however many groups have
    /// been abandoned, and does not wait for a leader or a coordinator that is down.
    pub(crate) async fn measure_monitored(&mut self) -> Result<Vec<GroupLag>> {
        self.probe().await;
        let metadata = self.admin.metadata().await?;

        // The selection starts from that topic's leaders, which not every user may see.
        if metadata.topic(groups::OFFSETS_TOPIC).is_none() {
            return Ok(self.measure_all().await?.items);
        }

        let mut cluster = Snapshot { metadata, failures: OrdMap::new(), bounds_requested_at: None };
        Ok(self.collect(Collection::monitored_groups(&cluster), &mut cluster).await.groups)
    }

    /// Names the brokers that the last measurement has left out, if there are any.
    #[must_use]
    pub fn missing_brokers(&self) -> Option<String> {
        responsive::missing_brokers(&self.admin)
    }

    /// Measures these groups, and forgets the history of all others. A group fails with GROUP_ID_NOT_FOUND if it does
    /// not exist. A partition whose leader does not respond has the verdict `unknown`.
    ///
    /// # Errors
    /// Fails if no broker returns the metadata.
    pub async fn measure(&mut self, ids: &OrdSet<String>) -> Result<Results<String, GroupLag>> {
        self.probe().await;
        self.measure_probed(ids).await
    }

    async fn probe(&mut self) {
        self.admin = self.admin.avoiding(&responsive::probe_for_report(&self.admin).await);
    }

    async fn measure_probed(&mut self, ids: &OrdSet<String>) -> Result<Results<String, GroupLag>> {
        let started = Instant::now();
        let mut backoff = FIRST_BACKOFF;
        let mut results = Results::new();
        let mut bounds_requested_at = None;

        // The collector never retries, so measure again while a coordinator or a leader is moving.
        loop {
            let mut cluster = match self.admin.metadata().await {
                Ok(metadata) => Snapshot { metadata, failures: OrdMap::new(), bounds_requested_at },
                Err(error) => return if results.is_empty() { Err(error) } else { Ok(results) },
            };

            let offsets_topic = cluster.metadata.topic(groups::OFFSETS_TOPIC);
            let is_offline = offsets_topic.is_some_and(|topic| topic.partitions.iter().any(|it| it.leader.is_none()));
            let admin = self.admin.limited_to(if is_offline { OFFLINE_LOOKUP_TIMEOUT } else { Duration::MAX });
            let coordinators = admin.find_group_coordinators(ids.clone()).await;
            for (id, result) in Box::pin(self.attempt(&coordinators, &mut cluster)).await {
                // A passing failure does not undo an earlier success.
                if !result.as_ref().is_err_and(Error::is_retriable) || !results.get(&id).is_some_and(Result::is_ok) {
                    results.insert(id, result);
                }
            }

            let leader_deadline = *cluster.bounds_requested_at.get_or_insert_with(Instant::now) + self.detail_timeout();
            let is_awaited = |broker: NodeId| !self.admin.avoided_brokers().any(|it| it == broker);
            let is_coordinator_moving = results.iter().any(|(id, result)| {
                result.as_ref().is_err_and(Error::is_retriable)
                    && coordinators[id].as_ref().is_ok_and(|coordinator| is_awaited(*coordinator))
            });

            let mut partitions = results.values().flatten().flat_map(|lag| &lag.partitions);
            let is_leader_moving =
                partitions.any(|it| it.verdict == Verdict::Unknown && it.leader.node.is_none_or(is_awaited));

            let retry_at = Instant::now() + backoff;
            bounds_requested_at = if is_coordinator_moving && retry_at < started + self.api_timeout() {
                // The leaders get their own time once all groups have been read.
                None
            } else if is_leader_moving && retry_at < leader_deadline {
                cluster.bounds_requested_at
            } else {
                return Ok(results);
            };

            sleep(backoff).await;
            backoff = MAX_BACKOFF.min(backoff * 2);
        }
    }

    async fn attempt(
        &mut self,
        coordinators: &Results<String, NodeId>,
        cluster: &mut Snapshot,
    ) -> Results<String, GroupLag> {
        let found = coordinators.iter().filter_map(|(id, broker)| Some((id.clone(), *broker.as_ref().ok()?)));
        let mut measurement = self.collect(Collection::named_groups(found), cluster).await;
        if self.measures_time_lag {
            measurement = self.collect(self.collector.time_lag(measurement), cluster).await;
        }

        let Measurement { groups, errors, .. } = measurement;
        let mut groups: OrdMap<_, _> = groups.into_iter().map(|lag| (Arc::clone(&lag.group.id), lag)).collect();
        let mut result = |id: &str, coordinator| match (errors.get(id), cluster.failures.get(&coordinator)) {
            (Some(ErrorCode::NetworkException), Some(failure)) => Err(failure.clone()),
            (Some(code), _) => Err(Error::from(*code)),
            (None, _) => Ok(groups.remove(id).expect("the collector returns each named group or its error")),
        };
        coordinators.iter().map(|(id, found)| (id.clone(), found.clone().and_then(|it| result(id, it)))).collect()
    }

    async fn collect(&mut self, mut collection: Collection, cluster: &mut Snapshot) -> Measurement {
        let mut in_flight = FuturesUnordered::new();
        let limits = (self.api_timeout(), self.detail_timeout());
        loop {
            let mono_us = self.started.elapsed().as_micros().try_into().unwrap_or(u64::MAX);
            match self.collector.poll(&mut collection, Now { mono_us, wall: Timestamp::new(now_ms()) }, cluster) {
                Progress::Waiting(calls) => {
                    if calls.iter().any(|call| call.request.api() == ApiKey::ListOffsets) {
                        cluster.bounds_requested_at.get_or_insert_with(Instant::now);
                    }
                    in_flight.extend(calls.into_iter().map(|call| send(&self.admin, call, limits)));
                }
                Progress::Done(measurement) => return measurement,
            }

            let (broker, result) = in_flight.next().await.expect("a waiting collection has a call in flight");
            let reply = result.map_err(|error| {
                if error.code() == Some(ErrorCode::UnsupportedVersion) {
                    return ErrorCode::UnsupportedVersion;
                }
                cluster.failures.insert(broker, error);
                ErrorCode::NetworkException
            });
            collection.on_reply(broker, reply);
        }
    }

    fn api_timeout(&self) -> Duration {
        Duration::from_millis(self.admin.config().default_api_timeout_ms.into())
    }

    fn detail_timeout(&self) -> Duration {
        self.api_timeout().min(DETAIL_TIMEOUT)
    }
}

/// Waits long only for a group's coordinator, because there is no result without it.
async fn send(admin: &Admin, call: Call, (long, short): (Duration, Duration)) -> (NodeId, Result<ResponseBody>) {
    let Call { to, request } = call;
    let reads_group = matches!(
        request.api(),
        ApiKey::ConsumerGroupDescribe
            | ApiKey::DescribeGroups
            | ApiKey::ShareGroupDescribe
            | ApiKey::StreamsGroupDescribe
            | ApiKey::OffsetFetch
            | ApiKey::DescribeShareGroupOffsets
    );

    let result =
        timeout(if reads_group { long } else { short }, admin.call_versioned(Target::Broker(to), request)).await;
    (to, result.unwrap_or(Err(Error::TimedOut { operation: "describing groups", connection: None })))
}

impl Cluster for Snapshot {
    fn topic(&self, name: &str) -> Option<Topic> {
        let topic = self.metadata.topic(name)?;
        // Send no leader epochs, because brokers before Kafka 2.4 may report stale ones (KAFKA-9212).
        let leaders = topic.partitions.iter().map(|it| Leader { node: it.leader, epoch: None });
        Some(Topic { name: Arc::clone(&topic.name), id: topic.id.unwrap_or(TopicId::ZERO), leaders: leaders.collect() })
    }

    fn brokers(&self) -> Vec<NodeId> {
        self.metadata.brokers.iter().map(|broker| broker.id).collect()
    }
}
