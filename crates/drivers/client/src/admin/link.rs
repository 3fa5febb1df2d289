//! Gives the typed calls their connections and their clock.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use ottla_admin::Environment;
use ottla_client_core::{Target, VersionedRequest};
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::ResponseBody;
use tokio::time::Instant;

use super::Admin;
use super::calls::Calls;
use super::probe::Probe;
use crate::driver::Driver;
use crate::error::{Error, Result};

#[derive(Debug)]
pub(super) struct Link {
    pub(super) driver: Arc<Driver<Calls>>,
    pub(super) probe: Probe,
    created_at: Instant,
}

impl Admin {
    /// Returns a client with the same connections, which sends nothing to the unresponsive brokers of `probe`. A call
    /// that needs such a broker fails at once with [`Error::Unresponsive`], instead of waiting for a failover.
    #[must_use]
    pub fn avoiding(&self, probe: &Probe) -> Self {
        let link = Link::new(Arc::clone(&self.link.driver), probe.clone());
        Self::new(link, self.config().clone(), self.connector.clone())
    }
}

impl Link {
    pub(super) fn new(driver: Arc<Driver<Calls>>, probe: Probe) -> Self {
        Self { driver, probe, created_at: Instant::now() }
    }

    async fn send(&self, target: Target, request: VersionedRequest) -> Result<ResponseBody> {
        let target = self.probe.route(target)?;
        let call = async {
            let response = self.driver.with(|calls, now| calls.start(now, target, request));
            response.await.unwrap_or(Err(Error::Closed))
        };
        self.probe.limit(target, call).await
    }
}

impl Environment for Link {
    fn call(&self, target: Target, request: VersionedRequest) -> BoxFuture<'_, Result<ResponseBody>> {
        self.send(target, request).boxed()
    }

    fn uptime(&self) -> Duration {
        self.created_at.elapsed()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'_, ()> {
        tokio::time::sleep(duration).boxed()
    }

    fn avoids(&self, broker: NodeId) -> bool {
        self.probe.route(Target::Broker(broker)).is_err()
    }
}
