//! Finds the brokers that do not respond, so that later calls need not wait for them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use ottla_client_core::Target;
use ottla_protocol::ids::NodeId;
use tokio::time::{Instant, timeout, timeout_at};

use super::Admin;
use crate::transport::ConnectionError;
use crate::{Error, Result};

/// A broker may take this many times as long as the fastest one. A slow network or a busy client delays all responses
/// alike, and must not make healthy brokers look unresponsive.
const SLOWDOWN_MAX: u32 = 4;

/// A broker is slow if it needs more than the probe's limit divided by this.
const SLOW_DIVISOR: u32 = 3;

/// The result of [`Admin::probe`].
#[derive(Debug, Clone, Default)]
pub struct Probe {
    /// The unfenced broker that responded first, which serves the requests that any broker can serve. The least loaded
    /// broker might be a frozen one, because its connection is idle.
    fastest: Option<NodeId>,
    /// Each with the failure of its connection, if it had one.
    unresponsive: BTreeMap<NodeId, Option<ConnectionError>>,
    /// The brokers that responded in time, but much later than the fastest.
    slow: BTreeSet<NodeId>,
    /// When the slow brokers become unresponsive.
    deadline: Option<Instant>,
}

impl Admin {
    /// Sends a small request to every live broker. A broker is unresponsive if the request fails, or if it responds
    /// neither within `limit` nor within four times as long as the fastest broker.
    ///
    /// The result is empty if no broker responds within four times `limit`, because the client itself is then the more
    /// likely cause. Brokers respond in order, so this client should have no slow requests in flight.
    pub async fn probe(&self, limit: Duration) -> Probe {
        let admin = self.avoiding(&Probe::default());
        let Ok(Ok(brokers)) = timeout(limit * SLOWDOWN_MAX, admin.brokers()).await else { return Probe::default() };

        let admin = &admin.without_retries();
        let send = |id| Box::pin(async move { (id, admin.metadata_of(Target::Broker(id), Some(Vec::new())).await) });
        let mut responses = FuturesUnordered::from_iter(brokers.iter().map(|broker| send(broker.id)));
        let mut unresponsive = BTreeMap::from_iter(brokers.iter().map(|broker| (broker.id, None)));
        let started_at = Instant::now();
        let mut fastest = None;
        let mut limit_now = limit * SLOWDOWN_MAX;

        let mut slow = BTreeSet::new();
        let mut prompt = limit / SLOW_DIVISOR;
        while !unresponsive.is_empty()
            && let Ok(Some((id, response))) = timeout_at(started_at + limit_now, responses.next()).await
        {
            match response {
                Ok(cluster) if fastest.is_none() => {
                    fastest = Some(id);
                    limit_now = limit_now.min(limit.max(started_at.elapsed() * SLOWDOWN_MAX));
                    prompt = prompt.max(started_at.elapsed() * SLOWDOWN_MAX);

                    // The cached list is out of date if a broker has joined or has been fenced.
                    let live = BTreeSet::from_iter(cluster.brokers.iter().map(|broker| broker.id));
                    responses.extend(live.iter().copied().filter(|it| !unresponsive.contains_key(it)).map(send));

                    let others = live.into_iter().filter(|it| *it != id);
                    unresponsive = others.map(|it| (it, unresponsive.remove(&it).flatten())).collect();
                }
                Ok(cluster) => {
                    let is_live = unresponsive.remove(&id).is_some();
                    // A broker that cannot reach the controller does not know that it is fenced. Its metadata is out
                    // of date, and it cannot forward requests.
                    let is_fastest_fenced = !cluster.brokers.iter().any(|broker| Some(broker.id) == fastest);
                    if is_live && is_fastest_fenced {
                        fastest = Some(id);
                    }

                    if started_at.elapsed() > prompt {
                        slow.insert(id);
                    }
                }
                Err(error) => _ = unresponsive.entry(id).and_modify(|it| *it = error.connection_error().cloned()),
            }
        }

        if fastest.is_some() { Probe { fastest, unresponsive, slow, deadline: None } } else { Probe::default() }
    }

    /// Returns the brokers that this client [avoids](Self::avoiding), ordered by id. Once the
    /// [deadline](Probe::with_deadline) has passed, they include the slow brokers.
    pub fn avoided_brokers(&self) -> impl Iterator<Item = NodeId> {
        let Probe { unresponsive, slow, deadline, .. } = &self.link.probe;
        let mut avoided = BTreeSet::from_iter(unresponsive.keys().copied());
        if deadline.is_some_and(|it| it <= Instant::now()) {
            avoided.extend(slow);
        }
        avoided.into_iter()
    }

    /// Returns the brokers that this client's probe has found [slow](Probe::with_deadline), ordered by id.
    pub fn slow_brokers(&self) -> impl Iterator<Item = NodeId> {
        self.link.probe.slow.iter().copied()
    }
}

impl Probe {
    /// Makes a client that [avoids](Admin::avoiding) this probe's brokers also give up on the slow ones at `deadline`.
    /// A broker is slow if it needed over a third of the probe's limit, and over four times as long as the fastest.
    /// Several requests to it would add up to a long wait.
    ///
    /// A request that is in flight at the deadline is abandoned, so do not use such a client for changes.
    #[must_use]
    pub fn with_deadline(self, deadline: Instant) -> Self {
        Self { deadline: Some(deadline), ..self }
    }

    /// Awaits the response to a request for a routed `target`, but for a slow broker only until the deadline.
    pub(super) async fn limit<T>(&self, target: Target, response: impl Future<Output = Result<T>>) -> Result<T> {
        match (target, self.deadline) {
            (Target::Broker(broker), Some(deadline)) if self.slow.contains(&broker) => {
                let unresponsive = Err(Error::Unresponsive { broker, connection: None });
                if Instant::now() < deadline {
                    timeout_at(deadline, response).await.unwrap_or(unresponsive)
                } else {
                    unresponsive
                }
            }
            _ => response.await,
        }
    }

    /// Returns where to send a request for `target`.
    pub(super) fn route(&self, target: Target) -> Result<Target> {
        let Target::Broker(broker) = target else { return Ok(self.fastest.map_or(target, Target::Broker)) };
        let failure = self.unresponsive.get(&broker);
        failure.map_or(Ok(target), |connection| Err(Error::Unresponsive { broker, connection: connection.clone() }))
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test]
    async fn only_a_slow_broker_is_abandoned_and_only_at_a_deadline() {
        let probe = Probe { slow: [NodeId::new(2)].into(), ..Probe::default() };
        let [fast, slow] = [1, 2].map(|id| Target::Broker(NodeId::new(id)));
        assert!(probe.limit(slow, ready(Ok(()))).await.is_ok());
        let probe = probe.with_deadline(Instant::now() + Duration::from_millis(1));
        assert!(matches!(probe.limit::<()>(slow, pending()).await, Err(Error::Unresponsive { .. })));
        assert!(probe.limit(slow, ready(Ok(()))).await.is_err() && probe.limit(fast, ready(Ok(()))).await.is_ok());
    }
}
