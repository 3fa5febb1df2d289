//! The requests of a mirror. Each is sent once; the caller repeats a step with fresh metadata.

mod groups;
mod metadata;
mod partitions;
mod topics;

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;

use futures_util::future::{Either, join_all, select};
use ottla_client_core::{Request, Target, TopicPartition, VersionedRequest};
use ottla_common::extension::mirror::MirrorId;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;

pub(crate) use self::groups::{Commits, ListedGroup};
pub(crate) use self::partitions::{FetchLimits, Fetched};
pub(crate) use self::topics::NewTopic;
use crate::environment::{Endpoint, Environment};
use crate::error::{Error, Result, Side};
use crate::metadata::Metadata;

/// How long a request may take. Together with the requests before it, that must leave time for a mirror's next report.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a broker may work on a request, in ms.
const BROKER_TIMEOUT_MS: i32 = 5_000;
/// How long a step is repeated. That covers the failover of a broker or of the controller.
pub(crate) const RETRY_TIMEOUT: Duration = Duration::from_secs(40);
pub(crate) const RETRY_BACKOFF: Duration = Duration::from_millis(100);
/// The number of requests that are sent at a time, if each item needs its own.
pub(crate) const CONCURRENT_REQUESTS: usize = 16;

/// The outcome for each partition of a request.
pub(crate) type Results<V> = BTreeMap<TopicPartition, Result<V>>;

/// Sends requests to one cluster, with one identity.
#[derive(Clone)]
pub(crate) struct Client<'a> {
    pub(crate) env: &'a dyn Environment,
    endpoint: Endpoint,
    pub(crate) side: Side,
}

impl<'a> Client<'a> {
    pub(crate) const fn source(env: &'a dyn Environment) -> Self {
        Self { env, endpoint: Endpoint::Source, side: Side::Source }
    }

    /// Returns a client that sees the destination as applications do.
    pub(crate) const fn destination(env: &'a dyn Environment) -> Self {
        Self { env, endpoint: Endpoint::Destination { client_id: None }, side: Side::Destination }
    }

    /// Returns a client that sees only the hidden topics of a mirror.
    pub(crate) fn hidden(env: &'a dyn Environment, id: MirrorId<'_>) -> Self {
        Self { env, endpoint: Endpoint::Destination { client_id: Some(id.to_string()) }, side: Side::Destination }
    }

    /// Returns the time since an arbitrary origin.
    pub(crate) fn uptime(&self) -> Duration {
        Duration::from_micros(self.env.now().mono_us)
    }

    /// Repeats `attempt` while it fails with a retriable error, for at most [`RETRY_TIMEOUT`].
    pub(crate) async fn retry<T>(&self, mut attempt: impl AsyncFnMut() -> Result<T>) -> Result<T> {
        let deadline = self.uptime() + RETRY_TIMEOUT;
        loop {
            match attempt().await {
                Err(error) if error.is_retriable() && self.uptime() < deadline => self.env.sleep(RETRY_BACKOFF).await,
                result => return result,
            }
        }
    }

    async fn call<R: Request>(&self, target: Target, request: R) -> Result<R::Response> {
        self.call_versioned::<R>(target, VersionedRequest::from(request)).await
    }

    async fn call_versioned<R: Request>(&self, target: Target, request: VersionedRequest) -> Result<R::Response> {
        let response = pin!(self.env.call(&self.endpoint, target, request));
        match select(response, self.env.sleep(REQUEST_TIMEOUT)).await {
            Either::Left((body, _)) => R::response(body?).ok_or(self.side.error(ErrorCode::UnknownServerError)),
            Either::Right(_) => Err(self.side.error(ErrorCode::RequestTimedOut)),
        }
    }

    /// Sends one request to each leader of the partitions, which keep their order. Every partition gets a result.
    async fn on_leaders<V>(
        &self,
        metadata: &Metadata,
        partitions: impl IntoIterator<Item = TopicPartition>,
        send: impl AsyncFn(Target, &[TopicPartition]) -> Result<Results<V>>,
    ) -> Results<V> {
        let mut results = Results::new();
        let mut by_leader = BTreeMap::<NodeId, Vec<TopicPartition>>::new();
        for partition in partitions {
            match metadata.leader(&partition) {
                Some(leader) => by_leader.entry(leader.node).or_default().push(partition),
                None => _ = results.insert(partition, Err(self.side.error(ErrorCode::LeaderNotAvailable))),
            }
        }

        let requests = by_leader.iter().map(|(leader, partitions)| send(Target::Broker(*leader), partitions));
        let responses = join_all(requests).await;

        for (partitions, mut response) in by_leader.into_values().zip(responses) {
            for partition in partitions {
                let result = self.take_result(&mut response, &partition);
                results.insert(partition, result);
            }
        }

        results
    }

    /// Returns the result of one item of a request.
    fn take_result<K: Ord, V>(&self, response: &mut Result<BTreeMap<K, Result<V>>>, item: &K) -> Result<V> {
        match response {
            Ok(results) => results.remove(item).unwrap_or_else(|| Err(self.omitted())),
            Err(error) => Err(error.clone()),
        }
    }

    /// Returns the error for an item that a response lacks.
    fn omitted(&self) -> Error {
        let message = Some("the response is incomplete".to_owned());
        Error::Request { side: self.side, code: ErrorCode::RequestTimedOut, message }
    }
}

/// Returns all values, or the first error.
pub(crate) fn all<K: Ord, V>(results: BTreeMap<K, Result<V>>) -> Result<BTreeMap<K, V>> {
    results.into_iter().map(|(key, result)| Ok((key, result?))).collect()
}

/// Returns the result of a request with one item.
pub(crate) fn only<K: Ord, V>(results: BTreeMap<K, Result<V>>) -> Result<V> {
    results.into_values().next().expect("each item of a request gets a result")
}
