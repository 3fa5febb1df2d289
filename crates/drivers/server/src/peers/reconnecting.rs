//! A connection that is opened on demand.

use std::time::Duration;

use ottla_client::admin::VersionedRequest;
use ottla_engine::peer::Endpoint;
use ottla_protocol::messages::ResponseBody;
use tokio::time::timeout;

use super::{Connection, Endpoints, PeerError};

/// Sends requests over a connection that is reopened after a failure or a change of endpoint.
#[derive(Debug)]
pub(crate) struct Reconnecting {
    client_id: &'static str,
    endpoints: Endpoints,
    connect_timeout: Duration,
    open: Option<(Endpoint, Connection)>,
}

impl Reconnecting {
    pub(crate) fn new(client_id: &'static str, endpoints: &Endpoints) -> Self {
        Self { client_id, endpoints: endpoints.clone(), connect_timeout: Duration::MAX, open: None }
    }

    /// Limits the part of a request's time that opening the connection may take.
    pub(crate) fn connecting_within(self, connect_timeout: Duration) -> Self {
        Self { connect_timeout, ..self }
    }

    /// Sends a request and waits for its response, for at most `limit`. Cancelling this closes the connection.
    pub(crate) async fn send(
        &mut self,
        to: &Endpoint,
        request: &VersionedRequest,
        limit: Duration,
    ) -> Result<ResponseBody, PeerError> {
        let open = self.open.take().filter(|(endpoint, _)| endpoint == to);
        let exchange = async {
            let (endpoint, mut connection) = match open {
                Some(open) => open,
                None => {
                    let connector = self.endpoints.connector(to);
                    let opened = timeout(self.connect_timeout, Connection::open(&connector, to, self.client_id.into()));
                    (to.clone(), opened.await.unwrap_or(Err(PeerError::TimedOut))?)
                }
            };

            let response = connection.send_versioned(request).await?;
            self.open = Some((endpoint, connection));
            Ok(response)
        };
        timeout(limit, Box::pin(exchange)).await.unwrap_or(Err(PeerError::TimedOut))
    }
}
