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
        let mut results = Results::new();
        results.extend(items.into_iter().map(|item| (item, Err(self.timed_out()))));

        let mut pending: Vec<K> = results.keys().cloned().collect();
        let mut failures = 0;
        while !pending.is_empty() {
            let located = complete(pending.clone(), locate(pending.clone(), failures).await);

            let mut requests = Vec::new();
            for (target, items) in split_into_requests(located, per_request, &mut results) {
                let response = send(target, items.clone());
                requests.push(async move { complete(items, response.await) });
            }

            for outcomes in concurrently(requests).await {
                update_each(&mut results, outcomes);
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
    let mut values = BTreeMap::new();
    for (key, result) in results {
        values.insert(key, result?);
    }
    Ok(values)
}

/// Returns the value of a call with one item.
///
/// # Errors
/// The error of that item.
///
/// # Panics
/// If the call had no item.
pub fn only<K, V, E>(results: impl IntoIterator<Item = (K, Result<V, E>)>) -> Result<V, E> {
    results.into_iter().next().expect("a call has a result for each item").1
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
    let mut results = Results::new();
    for item in items {
        let result = match &mut response {
            Ok(results) => results.remove(&item).unwrap_or_else(|| Err(omitted())),
            Err(error) => Err(error.clone()),
        };
        results.insert(item, result);
    }
    results
}

/// Returns a map with one entry. `BTreeMap::from` would compile a sort for it.
pub(crate) fn single<K: Ord, V>(key: K, value: V) -> BTreeMap<K, V> {
    let mut map = BTreeMap::new();
    map.insert(key, value);
    map
}

/// Groups the items by their brokers, with up to `per_request` in a request. The requests are interleaved by broker, so
/// that the brokers work in parallel. An item without a broker gets its error in `results` instead.
fn split_into_requests<K: Ord, V>(
    located: Results<K, Target>,
    per_request: usize,
    results: &mut Results<K, V>,
) -> Vec<(Target, Vec<K>)> {
    let mut by_broker = BTreeMap::<_, Vec<K>>::new();
    for (item, target) in located {
        match target {
            Ok(Target::Any) => by_broker.entry(None).or_default().push(item),
            Ok(Target::Broker(node)) => by_broker.entry(Some(node)).or_default().push(item),
            Err(error) => {
                results.entry(item).and_modify(|result| update(result, Err(error)));
            }
        }
    }

    let mut queues = Vec::new();
    for (broker, items) in by_broker {
        queues.push((broker.map_or(Target::Any, Target::Broker), items.into_iter()));
    }

    let mut requests = Vec::new();
    while !queues.is_empty() {
        for (target, items) in &mut queues {
            requests.push((*target, items.take(per_request).collect()));
        }
        queues.retain(|(_, items)| items.len() > 0);
    }
    requests
}

fn update_each<K: Ord, V>(results: &mut Results<K, V>, outcomes: Results<K, V>) {
    for (item, outcome) in outcomes {
        results.entry(item).and_modify(|result| update(result, outcome));
    }
}

/// Replaces a result with that of a new attempt. If the new attempt ran into the deadline, keeps the earlier error,
/// because it explains the failure better than a timeout does.
fn update<T>(result: &mut Result<T>, new: Result<T>) {
    if !matches!(new, Err(Error::TimedOut { connection: None, .. })) {
        *result = new;
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::NodeId;

    use super::*;

    #[test]
    fn requests_are_bounded_and_take_turns_between_the_brokers() {
        let first = Target::Broker(NodeId::new(1));
        let second = Target::Broker(NodeId::new(2));
        let offline = Error::from(ErrorCode::LeaderNotAvailable);
        let located = [('a', Ok(first)), ('b', Ok(second)), ('c', Ok(first)), ('d', Ok(first)), ('e', Err(offline))];
        let mut results: Results<char, ()> = single('e', Ok(()));

        let requests = split_into_requests(located.into(), 2, &mut results);

        assert_eq!(requests, [(first, vec!['a', 'c']), (second, vec!['b']), (first, vec!['d'])]);
        assert_eq!(results[&'e'].as_ref().unwrap_err().code(), Some(ErrorCode::LeaderNotAvailable));
    }
}
