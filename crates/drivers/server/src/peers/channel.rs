//! The task that sends requests (calls) to another node over one connection, one at a time.

use std::sync::Arc;
use std::time::Duration;

use ottla_engine::Mono;
use ottla_engine::api::is_inter_node_denial;
use ottla_engine::backoff::{Backoff, Delays};
use ottla_engine::peer::{Endpoint, Link};
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use super::Peers;
use super::connection::{Connection, PeerError};
use super::connectors::Connectors;
use super::queue::Queue;
use crate::host::random;

/// An idle connection is closed after this time. The value is below Kafka's default `connections.max.idle.ms` of 10
/// minutes. Otherwise the peer could close the connection just as a call is sent.
const MAX_IDLE: Duration = Duration::from_secs(9 * 60);
/// The timeout for connecting and negotiating API versions, matching Kafka's default
/// `socket.connection.setup.timeout.ms`.
const CONNECTION_SETUP_TIMEOUT: Duration = Duration::from_secs(10);
/// The backoff before a node is contacted again.
const RECONNECT_DELAYS: Delays = Delays { initial_ms: 50, max_ms: 1000 };
/// The backoff while a member of the quorum is unreachable. If it returns with an empty disk, it must be called within
/// the moment for which it listens before it founds a cluster of its own (ADR 0045).
const ABSENT_MEMBER_DELAYS: Delays = Delays { initial_ms: 40, max_ms: 40 };

/// The connection to one node for one kind of traffic (a `Link`).
#[derive(Debug)]
pub(super) struct Channel {
    connectors: watch::Receiver<Connectors>,
    to: Endpoint,
    link: Link,
    client_id: Arc<str>,
    /// The idle connection. `None` during a call, or if the last call left it unusable.
    connection: Option<Connection>,
    /// Counts the failures since the node last responded.
    backoff: Backoff,
    /// The origin of the times in `backoff`.
    created_at: Instant,
    /// Whether the node has been logged as not responding.
    is_logged_as_down: bool,
    /// Whether a rejection has been logged since the last response.
    is_logged_as_rejected: bool,
    /// Whether the most recent response was an authorization failure.
    is_logged_as_denied: bool,
    /// The APIs that have already been logged as unsupported.
    logged_unsupported: Vec<ApiKey>,
}

impl Channel {
    pub(super) fn new(connectors: watch::Receiver<Connectors>, to: Endpoint, link: Link, client_id: Arc<str>) -> Self {
        Self {
            connectors,
            to,
            link,
            client_id,
            connection: None,
            backoff: Backoff::default(),
            created_at: Instant::now(),
            is_logged_as_down: false,
            is_logged_as_rejected: false,
            is_logged_as_denied: false,
            logged_unsupported: Vec::new(),
        }
    }

    /// Sends the queued calls until the channel has been idle for `MAX_IDLE`.
    pub(super) async fn serve(mut self, peers: Peers, queue: Arc<Queue>) {
        loop {
            let call = tokio::select! {
                biased;
                call = queue.next() => call,
                () = closed(self.connection.as_mut()), if self.connection.is_some() => {
                    self.connection = None;
                    continue;
                }
                () = tokio::time::sleep(MAX_IDLE) => {
                    if peers.remove_if_empty(&self.to, self.link) {
                        return;
                    }
                    continue;
                }
            };

            let response = tokio::select! {
                response = self.execute(&call.body, call.deadline) => response,
                never = queue.expire_queued() => match never {},
            };
            (call.done)(response.map(Box::new));
        }
    }

    async fn execute(&mut self, body: &RequestBody, deadline: Instant) -> Result<ResponseBody, PeerError> {
        // Do not start a call that has already expired, because its timeout would close the connection.
        let response = if deadline <= Instant::now() {
            Err(PeerError::TimedOut)
        } else {
            timeout_at(deadline, self.send_request(body)).await.unwrap_or(Err(PeerError::TimedOut))
        };
        self.log_transition(&response);
        response
    }

    async fn send_request(&mut self, body: &RequestBody) -> Result<ResponseBody, PeerError> {
        // Take the connection for the duration of the call. Cancelling the call then drops the connection, so a late
        // response cannot be mistaken for the next call's response.
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.open().await?,
        };

        let response = connection.send_request(body).await;
        match &response {
            Ok(_) => self.backoff.reset(),
            Err(error) if error.is_unsupported() => {}
            Err(_) => {
                self.back_off(delays_after_disconnect(&self.backoff));
                return response;
            }
        }

        self.connection = Some(connection);
        response
    }

    async fn open(&mut self) -> Result<Connection, PeerError> {
        if self.backoff.is_running(self.now()) {
            sleep_until(self.created_at + Duration::from_micros(self.backoff.until().as_micros())).await;
        }

        let connector = self.connectors.borrow().for_link(self.link).clone();
        let open = Connection::open(&connector, &self.to, Arc::clone(&self.client_id));
        let opened = timeout(CONNECTION_SETUP_TIMEOUT, open).await.unwrap_or(Err(PeerError::TimedOut));
        if let Err(error) = &opened {
            let is_for_quorum = matches!(self.link, Link::Quorum | Link::Elections);
            let is_awaited = is_for_quorum && !error.is_rejection();
            self.back_off(if is_awaited { ABSENT_MEMBER_DELAYS } else { RECONNECT_DELAYS });
        }
        opened
    }

    /// Delays the next connection attempt, with ±20% jitter so that the nodes do not all reconnect at the same moment.
    fn back_off(&mut self, delays: Delays) {
        let percent = 80 + i64::try_from(random::number() % 41).expect("the remainder is small");
        let jittered = Delays { initial_ms: delays.initial_ms * percent / 100, max_ms: delays.max_ms * percent / 100 };
        self.backoff.record_failure(self.now(), jittered);
    }

    fn now(&self) -> Mono {
        Mono::from_micros(u64::try_from(self.created_at.elapsed().as_micros()).unwrap_or(u64::MAX))
    }

    /// Logs when a node stops or resumes responding, rather than warning about every failed call.
    fn log_transition(&mut self, response: &Result<ResponseBody, PeerError>) {
        let node = self.to.to_string();
        let link = self.link;
        match response {
            Ok(body) if is_inter_node_denial(body) => {
                if !std::mem::replace(&mut self.is_logged_as_denied, true) {
                    let api = body.api_key().name();
                    tracing::warn!(
                        node,
                        ?link,
                        api,
                        "peer denied this node's request; add this node's principal to super.users on every node"
                    );
                }
            }
            Ok(_) if self.is_logged_as_down || self.is_logged_as_denied => {
                self.is_logged_as_denied = false;
                self.is_logged_as_down = false;
                self.is_logged_as_rejected = false;
                tracing::info!(node, ?link, "peer is responding again");
            }
            Ok(_) => {}
            Err(PeerError::UnsupportedApi(api)) => {
                if !self.logged_unsupported.contains(api) {
                    self.logged_unsupported.push(*api);
                    tracing::warn!(node, ?link, api = api.name(), "peer does not support a required API");
                }
            }
            Err(error) if error.is_rejection() && !self.is_logged_as_rejected => {
                self.is_logged_as_down = true;
                self.is_logged_as_rejected = true;
                tracing::warn!(node, ?link, %error, "TLS or SASL setup with peer was rejected");
            }
            Err(error) if !self.is_logged_as_down => {
                self.is_logged_as_down = true;
                tracing::warn!(node, ?link, %error, "peer is not responding");
            }
            Err(error) => tracing::debug!(node, ?link, %error, "call to peer failed"),
        }
    }
}

/// Returns the delays after a connection has broken. The first failure causes none, because the node may simply have
/// restarted.
const fn delays_after_disconnect(backoff: &Backoff) -> Delays {
    if backoff.failures() == 0 { Delays { initial_ms: 0, max_ms: 0 } } else { RECONNECT_DELAYS }
}

async fn closed(connection: Option<&mut Connection>) {
    if let Some(connection) = connection {
        connection.closed().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_repeated_disconnect_causes_a_backoff() {
        let mut backoff = Backoff::default();
        let now = Mono::default();
        for is_repeated in [false, true] {
            backoff.record_failure(now, delays_after_disconnect(&backoff));
            assert_eq!(backoff.is_running(now), is_repeated);
        }
    }
}
