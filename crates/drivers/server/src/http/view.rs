//! The view of a node that is exposed to routes defined outside this crate.

use std::sync::Arc;

use axum::http::Request;
use bytes::Bytes;
use ottla_engine::config::{Listener, NodeConfig, Properties};
use ottla_engine::metadata::Image;
use ottla_sasl::Mechanism;

use super::Client;
use crate::driver::Driver;
use crate::lag::LagMonitor;
use crate::peers::Endpoints;
use crate::registry::Registry;
use crate::{Addresses, Security};

/// A handle to a node. The handle keeps the log directories locked, so it must not outlive the node's
/// runtime.
#[derive(Debug)]
pub struct NodeView {
    /// The settings that the node was started with.
    pub config: NodeConfig,
    /// The addresses that the node listens on.
    pub addresses: Addresses,
    /// Resolves the endpoints at which this node can reach brokers.
    pub endpoints: Endpoints,
    /// The consumer lag monitor.
    pub lag: Arc<LagMonitor>,
    pub(crate) driver: Arc<Driver>,
    pub(crate) registry: Arc<Registry>,
    pub(crate) security: Arc<Security>,
}

impl NodeView {
    /// Calls `read` with the metadata image. This holds the core lock and blocks all requests, so `read` must be fast.
    pub fn with_image<T>(&self, read: impl FnOnce(&Image) -> T) -> T {
        self.driver.with_image(read)
    }

    /// Returns the SASL mechanisms of `listener`, which must be one of this node's.
    #[must_use]
    pub fn sasl_mechanisms(&self, listener: &Listener) -> Vec<Mechanism> {
        self.security.listener(&listener.name).sasl().map(|sasl| sasl.mechanisms().to_vec()).unwrap_or_default()
    }

    /// Returns whether `listener`, which must be one of this node's, rejects clients without a certificate.
    #[must_use]
    pub fn requires_client_certificate(&self, listener: &Listener) -> bool {
        self.security.listener(&listener.name).requires_certificate()
    }

    /// Returns the current TLS and SASL properties of `listener`, which include its dynamic configs.
    #[must_use]
    pub fn listener_properties(&self, listener: &Listener) -> Properties {
        self.security.settings().config.listener_properties(&[&listener.name])
    }

    /// Returns a number that changes whenever those properties may have changed.
    #[must_use]
    pub fn security_generation(&self) -> u64 {
        self.security.settings().generation
    }

    /// Sends a request to this node's schema registry, which checks the ACLs of `client`.
    pub async fn call_registry(&self, client: Client, request: Request<Bytes>) -> ottla_registry::Response {
        if client.is_anonymous() && self.security.registry.as_ref().is_some_and(|port| port.requires_authentication()) {
            return ottla_registry::Response::error(403, "The schema registry requires authentication");
        }
        let (Ok(response) | Err(response)) = Box::pin(self.registry.call(Some(client), request)).await;
        response
    }
}
