//! Runs one typed call: finds the broker for each item, and retries transient errors until a deadline.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::{Either, select};
use futures_util::{StreamExt as _, stream};
use ottla_client_core::{Request, Target, VersionedRequest};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ResponseBody;

use crate::admin::{Admin, typed};
use crate::error::{Error, Result};

/// The outcome of a call for each of its items, such as partitions or groups. Every requested item has an entry.
pub type Results<K, V> = BTreeMap<K, Result<V>>;

/// Bounds how long one request occupies a broker.
pub(crate) const ITEMS_PER_REQUEST: usize = 1_000;
/// Keeps a request below the number of records that a controller writes at once. Such requests are sent one by one.
pub(crate) const CHANGES_PER_REQUEST: usize = 200;
/// Maximum number of in-flight requests per call.
pub(crate) const CONCURRENT_REQUESTS: usize = 32;
/// The backoff before the first retry. It is short, because most transient errors end as soon as a broker has applied a
/// metadata change.
const FIRST_BACKOFF: Duration = Duration::from_millis(10);

/// A typed call in progress.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Operation<'a> {
    pub(crate) admin: &'a Admin,
    /// A description of the call, used in its timeout error.
    name: &'static str,
    /// As an uptime.
    deadline: Duration,
}

impl Admin {
    pub(crate) fn operation(&self, name: &'static str) -> Operation<'_> {
        Operation { admin: self, name, deadline: self.env.uptime() + self.api_timeout() }
    }

    /// Returns `default.api.timeout.ms`.
    #[must_use]
    pub fn api_timeout(&self) -> Duration {
        Duration::from_millis(self.config().default_api_timeout_ms.into())
    }
}

impl Operation<'_> {
    /// Returns the same operation, with a deadline at most `limit` from now.
    pub(crate) fn limited_to(self, limit: Duration) -> Self {
        Self { deadline: self.deadline.min(self.admin.env.uptime() + limit), ..self }
    }

    /// Returns how long a broker may work on a request, so that its response still arrives in time.
    pub(crate) fn timeout_ms(self) -> i32 {
        let request_timeout = Duration::from_millis(self.admin.config().client.request_timeout_ms.into());
        let left = self.time_left().min(request_timeout);
        i32::try_from(left.as_millis() * 9 / 10).unwrap_or(i32::MAX).max(1)
    }

    /// Sends one request that has the same form in every version.
    pub(crate) async fn call<R: Request>(self, target: Target, request: R) -> Result<R::Response> {
        self.within_deadline(self.admin.call(target, request)).await
    }

    /// Sends one request, built for the highest common version up to `max_version`.
    pub(crate) async fn call_with<R: Request>(
        self,
        target: Target,
        max_version: i16,
        build: impl Fn(i16) -> R + Send + Sync + 'static,
    ) -> Result<R::Response> {
        self.within_deadline(self.admin.call_with(target, max_version, build)).await
    }

    /// Sends one request of the type `R`, which was built by [`ottla_client_core::requests`].
    pub(crate) async fn call_versioned<R: Request>(
        self,
        target: Target,
        request: VersionedRequest,
    ) -> Result<R::Response> {
        self.call_body(target, request).await.and_then(typed::<R>)
    }

    /// Sends one request whose API is not known at compile time.
    pub(crate) async fn call_body(self, target: Target, request: VersionedRequest) -> Result<ResponseBody> {
        self.within_deadline(self.admin.call_versioned(target, request)).await
    }

    /// Repeats `attempt` while it fails with a transient error, until the deadline passes. `attempt` receives the
    /// number of failed attempts so far.
    pub(crate) async fn retry<T, F: Future<Output = Result<T>>>(self, attempt: impl Fn(u32) -> F) -> Result<T> {
        let mut result = attempt(0).await;
        let mut failures = 0;
        while result.as_ref().is_err_and(is_transient) && self.back_off(&mut failures).await {
            update(&mut result, attempt(failures).await);
        }
        result
    }

    /// Sends each item to the broker that `locate` returns for it, with up to `per_request` items in a request. Items
    /// that fail with a transient error are located and sent again.
    pub(crate) async fn route<K, V, L, S>(
        self,
        items: impl IntoIterator<Item = K>,
        per_request: usize,
        locate: impl Fn(Vec<K>, u32) -> L,
        send: impl Fn(Target, Vec<K>) -> S,
    ) -> Results<K, V>
    where
        K: Ord + Clone,
        L: Future<Output = Result<Results<K, Target>>>,
        S: Future<Output = Result<Results<K, V>>>,
    {
        let mut results: Results<K, V> = items.into_iter().map(|item| (item, Err(self.timed_out()))).collect();
        let mut pending: Vec<K> = results.keys().cloned().collect();
        let mut failures = 0;
        while !pending.is_empty() {
            let mut by_target = BTreeMap::<_, Vec<K>>::new();
            let mut outcomes = Vec::new();
            for (item, target) in complete(pending.clone(), locate(pending.clone(), failures).await) {
                match target {
                    Ok(Target::Any) => by_target.entry(None).or_default().push(item),
                    Ok(Target::Broker(node)) => by_target.entry(Some(node)).or_default().push(item),
                    Err(error) => outcomes.push((item, Err(error))),
                }
            }

            let mut requests = Vec::new();
            for (node, items) in by_target {
                for (rank, items) in items.chunks(per_request).map(<[K]>::to_vec).enumerate() {
                    let response = send(node.map_or(Target::Any, Target::Broker), items.clone());
                    requests.push((rank, async move { complete(items, response.await) }));
                }
            }

            // Interleave the requests by broker, so that the brokers work in parallel.
            requests.sort_by_key(|(rank, _)| *rank);

            let (_, requests): (Vec<_>, Vec<_>) = requests.into_iter().unzip();
            outcomes.extend(concurrently(requests).await.into_iter().flatten());

            for (item, outcome) in outcomes {
                results.entry(item).and_modify(|result| update(result, outcome));
            }

            pending.retain(|item| results[item].as_ref().is_err_and(is_transient));
            if !pending.is_empty() && !self.back_off(&mut failures).await {
                break;
            }
        }

        results
    }

    /// Counts a failure and waits for the next attempt. Returns false at once if there is none, or if the backoff
    /// would end after the deadline.
    pub(crate) async fn back_off(self, failures: &mut u32) -> bool {
        let max = Duration::from_millis(self.admin.config().client.retry_backoff_max_ms.into());
        let backoff = FIRST_BACKOFF.saturating_mul(2_u32.saturating_pow(*failures)).min(max);
        *failures = failures.saturating_add(1);

        let has_time = self.admin.retries && backoff < self.time_left();
        if has_time {
            self.admin.env.sleep(backoff).await;
        }
        has_time
    }

    fn time_left(self) -> Duration {
        if self.admin.retries {
            self.deadline.saturating_sub(self.admin.env.uptime())
        } else {
            self.admin.api_timeout()
        }
    }

    async fn within_deadline<T>(self, call: impl Future<Output = Result<T>>) -> Result<T> {
        // Boxed, because a request body is large and every caller's future would include it.
        match select(Box::pin(call), self.admin.env.sleep(self.time_left())).await {
            Either::Left((result, _)) => result,
            Either::Right(_) => Err(self.timed_out()),
        }
    }

    fn timed_out(self) -> Error {
        Error::TimedOut { operation: self.name, connection: None }
    }
}

/// Returns the values of all items.
///
/// # Errors
/// The first error of an item.
pub fn all<K: Ord, V, E>(results: BTreeMap<K, Result<V, E>>) -> Result<BTreeMap<K, V>, E> {
    results.into_iter().map(|(key, result)| Ok((key, result?))).collect()
}

/// Returns the value of a call with one item.
///
/// # Errors
/// The error of that item.
///
/// # Panics
/// If the call had no item.
pub fn only<K, V, E>(results: BTreeMap<K, Result<V, E>>) -> Result<V, E> {
    results.into_values().next().expect("a call has a result for each item")
}

/// Returns whether a later attempt may succeed. The errors in `FINAL` are retriable according to the protocol, but are
/// final results for an admin call.
pub(crate) fn is_transient(error: &Error) -> bool {
    const FINAL: [ErrorCode; 6] = [
        ErrorCode::UnknownTopicOrPartition,
        ErrorCode::UnknownTopicId,
        ErrorCode::ElectionNotNeeded,
        ErrorCode::PreferredLeaderNotAvailable,
        ErrorCode::EligibleLeadersNotAvailable,
        ErrorCode::CorruptMessage,
    ];

    let is_avoided = matches!(error, Error::Unresponsive { .. });
    error.is_retriable() && !is_avoided && !error.code().is_some_and(|code| FINAL.contains(&code))
}

/// Returns the error for an item that a response omits.
pub(crate) fn omitted() -> Error {
    Error::Broker { code: ErrorCode::UnknownServerError, message: Some("the response omits a requested item".into()) }
}

/// Awaits the requests, with a bounded number in flight, and returns their outcomes in any order.
pub(crate) async fn concurrently<F: Future>(requests: Vec<F>) -> Vec<F::Output> {
    stream::iter(requests).buffer_unordered(CONCURRENT_REQUESTS).collect().await
}

/// Returns exactly one result per item, whatever the response contains.
pub(crate) fn complete<K: Ord, V>(items: Vec<K>, mut response: Result<Results<K, V>>) -> Results<K, V> {
    let results = items.into_iter().map(|item| {
        let result = match &mut response {
            Ok(results) => results.remove(&item).unwrap_or_else(|| Err(omitted())),
            Err(error) => Err(error.clone()),
        };
        (item, result)
    });
    results.collect()
}

/// Replaces a result with that of a new attempt. If the new attempt ran into the deadline, keeps the earlier error,
/// because it explains the failure better than a timeout does.
fn update<T>(result: &mut Result<T>, new: Result<T>) {
    if !matches!(new, Err(Error::TimedOut { connection: None, .. })) {
        *result = new;
    }
}
