//! The broker connections used by one lag measurement.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::{JoinAll, join_all};
use ottla_engine::group::lag::CLIENT_ID;
use ottla_engine::peer::Endpoint;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{RequestBody, ResponseBody};

use super::metadata::Metadata;
use crate::peers::{Endpoints, Reconnecting};

/// Bounds how long an unresponsive broker can delay an HTTP request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// One session per registered broker.
pub(super) struct Brokers {
    sessions: BTreeMap<NodeId, Session>,
}

/// A lazily opened connection to one broker. It sends no more requests after a failure, so an unresponsive broker
/// delays the measurement by at most one timeout.
pub(super) struct Session {
    /// `None` after a failure.
    endpoint: Option<Endpoint>,
    connection: Reconnecting,
}

impl Brokers {
    /// Creates the sessions without connecting.
    pub(super) fn new(metadata: &Metadata, endpoints: &Endpoints) -> Self {
        let session = |id, broker| Session {
            endpoint: endpoints.for_broker(id, broker),
            connection: Reconnecting::new(CLIENT_ID, endpoints),
        };
        Self { sessions: metadata.brokers.iter().map(|(id, broker)| (*id, session(*id, broker))).collect() }
    }

    /// Runs `task` with each broker's share of the work, concurrently. Unregistered brokers are skipped.
    pub(super) fn run<'a, W, F: Future>(
        &'a mut self,
        mut work: BTreeMap<NodeId, W>,
        task: impl Fn(&'a mut Session, W) -> F,
    ) -> JoinAll<F> {
        join_all(self.sessions.iter_mut().filter_map(|(id, session)| Some(task(session, work.remove(id)?))))
    }
}

impl Session {
    /// Sends a request. Returns `None` if it fails or times out.
    pub(super) async fn send(&mut self, request: RequestBody) -> Option<ResponseBody> {
        let endpoint = self.endpoint.take()?;
        match self.connection.send(&endpoint, &request, REQUEST_TIMEOUT).await {
            Ok(response) => {
                self.endpoint = Some(endpoint);
                Some(response)
            }
            Err(error) => {
                let api = request.api_key().name();
                tracing::debug!(node = %endpoint, api, %error, "a request to measure consumer lag failed");
                None
            }
        }
    }
}
