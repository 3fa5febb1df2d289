//! Runs the lag collector on an admin client.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use ottla_client::admin::{Metadata, Results};
use ottla_client::{Admin, Error, ErrorCode, NodeId, Result, Target, Timestamp};
use ottla_lag::{
    Call, Cluster, Collection, Collector, GroupLag, Leader, Measurement, Now, Progress, ScanPolicy, Topic, Verdict,
};
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::{ApiKey, ResponseBody};
use tokio::time::{sleep, timeout};

use crate::{DETAIL_TIMEOUT, Listing, groups, now_ms};

const FIRST_BACKOFF: Duration = Duration::from_millis(50);
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// Measures the lag of groups repeatedly. Trends and some verdicts depend on the earlier measurements.
#[derive(Debug)]
pub struct LagClient {
    admin: Admin,
    started: Instant,
    collector: Collector,
}

/// The cluster during one measurement.
struct Snapshot {
    metadata: Metadata,
    /// Why brokers did not respond. The collector keeps only an error code.
    failures: BTreeMap<NodeId, Error>,
}

impl LagClient {
    /// Creates a client that has no measurements yet.
    #[must_use]
    pub fn new(admin: Admin) -> Self {
        Self { admin, started: Instant::now(), collector: Collector::new(ScanPolicy::Eager) }
    }

    /// Measures all groups that have a consumer lag, with a warning for each group that cannot be measured.
    ///
    /// # Errors
    /// Fails if no broker lists its groups.
    pub async fn measure_all(&mut self) -> Result<Listing<GroupLag>> {
        let Listing { items: listed, mut warnings } = groups::list(&self.admin).await?;
        let ids = listed.into_iter().filter(|it| it.has_consumer_lag()).map(|it| it.group).collect();
        let mut items = Vec::new();
        for (id, lag) in self.measure(&ids).await? {
            match lag {
                Ok(lag) => items.push(lag),
                // The group has been deleted since it was listed.
                Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => {}
                Err(error) => warnings.push(format!("cannot measure group {id}: {error}")),
            }
        }
        Ok(Listing { items, warnings })
    }

    /// Measures these groups, and forgets the history of all others. A group fails with GROUP_ID_NOT_FOUND if it does
    /// not exist. A partition whose leader does not respond has the verdict `unknown`.
    ///
    /// # Errors
    /// Fails if no broker returns the metadata.
    pub async fn measure(&mut self, ids: &BTreeSet<String>) -> Result<Results<String, GroupLag>> {
        let (started, mut backoff) = (Instant::now(), FIRST_BACKOFF);
        loop {
            let coordinators = self.admin.find_group_coordinators(ids.clone()).await;
            let results = Box::pin(self.attempt(&coordinators)).await?;
            // The collector never retries, so measure again while a coordinator or a leader is moving.
            let retry_for = results.iter().map(|(id, result)| match result {
                Err(error) if error.is_retriable() && coordinators[id].is_ok() => self.api_timeout(),
                Ok(lag) if lag.partitions.iter().any(|it| it.verdict == Verdict::Unknown) => self.detail_timeout(),
                Ok(_) | Err(_) => Duration::ZERO,
            });
            if retry_for.max() <= Some(started.elapsed() + backoff) {
                return Ok(results);
            }
            sleep(backoff).await;
            backoff = MAX_BACKOFF.min(backoff * 2);
        }
    }

    async fn attempt(&mut self, coordinators: &Results<String, NodeId>) -> Result<Results<String, GroupLag>> {
        let cluster = &mut Snapshot { metadata: self.admin.metadata().await?, failures: BTreeMap::new() };
        let found = coordinators.iter().filter_map(|(id, broker)| Some((id.clone(), *broker.as_ref().ok()?)));
        let measurement = self.collect(Collection::named_groups(found), cluster).await;
        let Measurement { groups, errors, .. } = self.collect(self.collector.time_lag(measurement), cluster).await;
        let mut groups: BTreeMap<_, _> = groups.into_iter().map(|lag| (Arc::clone(&lag.group.id), lag)).collect();
        let mut result = |id: &str, coordinator| match (errors.get(id), cluster.failures.get(&coordinator)) {
            (Some(ErrorCode::NetworkException), Some(failure)) => Err(failure.clone()),
            (Some(code), _) => Err(Error::from(*code)),
            (None, _) => Ok(groups.remove(id).expect("the collector returns each named group or its error")),
        };
        Ok(coordinators.iter().map(|(id, found)| (id.clone(), found.clone().and_then(|it| result(id, it)))).collect())
    }

    async fn collect(&mut self, mut collection: Collection, cluster: &mut Snapshot) -> Measurement {
        let (mut in_flight, limits) = (FuturesUnordered::new(), (self.api_timeout(), self.detail_timeout()));
        loop {
            let mono_us = self.started.elapsed().as_micros().try_into().unwrap_or(u64::MAX);
            match self.collector.poll(&mut collection, Now { mono_us, wall: Timestamp::new(now_ms()) }, cluster) {
                Progress::Waiting(calls) => in_flight.extend(calls.into_iter().map(|it| send(&self.admin, it, limits))),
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
    let reads_group =
        [ApiKey::ConsumerGroupDescribe, ApiKey::DescribeGroups, ApiKey::OffsetFetch].contains(&request.api());
    let result =
        timeout(if reads_group { long } else { short }, admin.call_versioned(Target::Broker(to), request)).await;
    (to, result.unwrap_or(Err(Error::TimedOut { operation: "describing groups", connection: None })))
}

impl Cluster for Snapshot {
    fn topic(&self, name: &str) -> Option<Topic> {
        let topic = self.metadata.topic(name)?;
        let leaders = topic.partitions.iter().map(|it| Leader { node: it.leader, epoch: it.leader_epoch });
        Some(Topic { name: Arc::clone(&topic.name), id: topic.id.unwrap_or(TopicId::ZERO), leaders: leaders.collect() })
    }

    fn brokers(&self) -> Vec<NodeId> {
        self.metadata.brokers.iter().map(|broker| broker.id).collect()
    }
}
