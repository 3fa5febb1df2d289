//! The task that sends requests (calls) to another node over one connection, one at a time.

use std::sync::Arc;
use std::time::Duration;

use ottla_engine::api::is_inter_node_denial;
use ottla_engine::peer::{Endpoint, Link};
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody};
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};

use super::Peers;
use super::backoff::Backoff;
use super::connection::{Connection, PeerError};
use super::connectors::Connectors;
use super::queue::Queue;

/// An idle connection is closed after this time. The value is below Kafka's default `connections.max.idle.ms` of 10
/// minutes. Otherwise the peer could close the connection just as a call is sent.
const MAX_IDLE: Duration = Duration::from_secs(9 * 60);
/// The timeout for connecting and negotiating API versions, matching Kafka's default
/// `socket.connection.setup.timeout.ms`.
const CONNECTION_SETUP_TIMEOUT: Duration = Duration::from_secs(10);

/// The connection to one node for one kind of traffic (a `Link`).
#[derive(Debug)]
pub(super) struct Channel {
    connectors: watch::Receiver<Connectors>,
    to: Endpoint,
    link: Link,
    client_id: Arc<str>,
    /// The idle connection. `None` during a call, or if the last call left it unusable.
    connection: Option<Connection>,
    backoff: Backoff,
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
        let backoff = Backoff::default();
        Self {
            connectors,
            to,
            link,
            client_id,
            connection: None,
            backoff,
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
                self.backoff.on_disconnected();
                return response;
            }
        }

        self.connection = Some(connection);
        response
    }

    async fn open(&mut self) -> Result<Connection, PeerError> {
        self.backoff.wait().await;

        let connector = self.connectors.borrow().for_link(self.link).clone();
        let open = Connection::open(&connector, &self.to, Arc::clone(&self.client_id));
        let opened = timeout(CONNECTION_SETUP_TIMEOUT, open).await.unwrap_or(Err(PeerError::TimedOut));
        if opened.is_err() {
            self.backoff.on_connect_failed();
        }
        opened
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

async fn closed(connection: Option<&mut Connection>) {
    if let Some(connection) = connection {
        connection.closed().await;
    }
}
