//! The admin client of one side. It sends each request once; the caller repeats a step with fresh metadata.

mod fetch;

use std::sync::Arc;
use std::time::Duration;

use ottla_admin::hidden::Writer;
pub(crate) use ottla_admin::only;
use ottla_admin::{Admin, ConfigChanges, Coordinators};
use ottla_client_core::{IsolationLevel, Target, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::hidden::Chunk;
use ottla_extension::mirror::{MirrorId, MirrorReport};
use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::OffsetSpec;
use ottla_protocol::ids::Offset;

pub(crate) use self::fetch::{FetchLimits, Fetched};
use crate::environment::{Endpoint, Environment};
use crate::error::{Error, Result, Side};
use crate::metadata::{Metadata, TopicConfigs};

/// How long a request may take. Together with the requests before it, that must leave time for a mirror's next report.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a leader may wait for its followers to delete records. The copy waits too, and tries again later.
const TRIM_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a step is repeated. That covers the failover of a broker or of the controller.
pub(crate) const RETRY_TIMEOUT: Duration = Duration::from_secs(40);
pub(crate) const RETRY_BACKOFF: Duration = Duration::from_millis(100);
/// The number of requests that are sent at a time, if each item needs its own.
pub(crate) const CONCURRENT_REQUESTS: usize = 16;

/// The outcome for each item of a request.
pub(crate) type Results<V, K = TopicPartition> = OrdMap<K, Result<V>>;

/// Returns the values of all items, or the first error.
pub(crate) fn all<K: Ord, V>(results: Results<V, K>) -> Result<OrdMap<K, V>> {
    results.into_iter().map(|(item, result)| Ok((item, result?))).collect()
}

/// Sends requests to one cluster, with one identity. Its errors name that cluster.
#[derive(Clone)]
pub(crate) struct Client<'a> {
    pub(crate) env: &'a dyn Environment,
    pub(crate) admin: Admin,
    pub(crate) side: Side,
}

impl<'a> Client<'a> {
    pub(crate) fn source(env: &'a dyn Environment) -> Self {
        Self::new(env, &Endpoint::Source)
    }

    /// Returns a client that sees the destination as applications do.
    pub(crate) fn destination(env: &'a dyn Environment) -> Self {
        Self::new(env, &Endpoint::Destination { client_id: None })
    }

    /// Returns a client that sees only the hidden topics of a mirror.
    pub(crate) fn hidden(env: &'a dyn Environment, id: MirrorId<'_>) -> Self {
        Self::new(env, &Endpoint::Destination { client_id: Some(id.to_string()) })
    }

    fn new(env: &'a dyn Environment, endpoint: &Endpoint) -> Self {
        Self { env, admin: env.connect(endpoint).limited_to(REQUEST_TIMEOUT).without_retries(), side: endpoint.side() }
    }

    /// Returns a client that asks the brokers which have just listed the groups.
    pub(crate) fn knowing(&self, coordinators: &Coordinators) -> Self {
        Self { admin: self.admin.knowing_groups(coordinators), ..self.clone() }
    }

    /// Returns the time since an arbitrary origin.
    pub(crate) fn uptime(&self) -> Duration {
        Duration::from_micros(self.env.now().mono_us)
    }

    pub(crate) async fn sleep(&self, duration: Duration) {
        self.admin.environment().sleep(duration).await;
    }

    /// Repeats `attempt` while it fails with a retriable error, for at most [`RETRY_TIMEOUT`].
    pub(crate) async fn retry<T>(&self, attempt: impl AsyncFnMut() -> Result<T>) -> Result<T> {
        self.admin.repeat(RETRY_TIMEOUT, Error::is_retriable, attempt).await
    }

    /// Returns all topics that the client may describe.
    pub(crate) async fn metadata(&self) -> Result<Arc<Metadata>> {
        self.side.own(self.admin.metadata().await).map(Arc::new)
    }

    /// Returns the topics of these partitions, except those that do not exist.
    pub(crate) async fn metadata_of_partitions(&self, partitions: &[TopicPartition]) -> Result<Arc<Metadata>> {
        let names = OrdSet::from_iter(partitions.iter().map(|partition| &*partition.topic));
        let names = names.into_iter().map(str::to_owned).collect();
        self.side.own(self.admin.metadata_of(Target::Any, Some(names)).await).map(Arc::new)
    }

    /// Returns the topics of the destination, whoever hides them.
    pub(crate) async fn metadata_with_hidden_topics(&self) -> Result<Metadata> {
        self.retry(async || self.side.own(self.admin.metadata_with_hidden_topics().await)).await
    }

    pub(crate) async fn describe_configs(&self, topics: Vec<Arc<str>>) -> Results<TopicConfigs, Arc<str>> {
        self.side.own_each(self.admin.describe_topic_configs(topics).await)
    }

    pub(crate) async fn alter_configs(&self, changes: OrdMap<Arc<str>, ConfigChanges>) -> Results<(), Arc<str>> {
        self.side.own_each(self.admin.alter_topic_configs(changes.into_iter().collect()).await)
    }

    pub(crate) async fn log_starts(&self, metadata: &Arc<Metadata>, partitions: &[TopicPartition]) -> Results<Offset> {
        self.offsets(metadata, partitions, OffsetSpec::Earliest, IsolationLevel::ReadUncommitted).await
    }

    pub(crate) async fn high_watermarks(
        &self,
        metadata: &Arc<Metadata>,
        partitions: &[TopicPartition],
    ) -> Results<Offset> {
        self.offsets(metadata, partitions, OffsetSpec::Latest, IsolationLevel::ReadUncommitted).await
    }

    pub(crate) async fn stable_offsets(
        &self,
        metadata: &Arc<Metadata>,
        partitions: &[TopicPartition],
    ) -> Results<Offset> {
        self.offsets(metadata, partitions, OffsetSpec::Latest, IsolationLevel::ReadCommitted).await
    }

    pub(crate) async fn offsets(
        &self,
        metadata: &Arc<Metadata>,
        partitions: &[TopicPartition],
        spec: OffsetSpec,
        isolation: IsolationLevel,
    ) -> Results<Offset> {
        let specs = partitions.iter().map(|partition| (partition.clone(), spec));
        let listed = self.admin.knowing(metadata).list_offsets(specs, isolation).await;

        let require = |offset: Option<Offset>| offset.ok_or(self.side.error(ErrorCode::OffsetNotAvailable));
        listed.into_iter().map(|(partition, offset)| (partition, self.side.own(offset).and_then(require))).collect()
    }

    /// See [`Writer::append`].
    pub(crate) async fn append(
        &self,
        topics: &Arc<Metadata>,
        chunks: &OrdMap<TopicPartition, Chunk>,
        report: Option<&MirrorReport>,
    ) -> Results<Offset> {
        self.side.own_each(Writer::new(&self.admin, topics).append(chunks, report).await)
    }

    /// See [`Writer::settled_ends`].
    pub(crate) async fn settled_ends(&self, topics: &Arc<Metadata>, partitions: &[TopicPartition]) -> Results<Offset> {
        self.side.own_each(Writer::new(&self.admin, topics).settled_ends(partitions).await)
    }

    /// See [`Writer::trim`].
    pub(crate) async fn trim(&self, topics: &Arc<Metadata>, starts: OrdMap<TopicPartition, Offset>) -> Results<Offset> {
        self.side.own_each(Writer::new(&self.admin.limited_to(TRIM_TIMEOUT), topics).trim(starts).await)
    }
}
