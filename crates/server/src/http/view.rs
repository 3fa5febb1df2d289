//! The view of a node that is exposed to routes defined outside this crate.

use std::sync::Arc;

use ottla_engine::config::NodeConfig;
use ottla_engine::metadata::Image;

use crate::Addresses;
use crate::driver::Driver;
use crate::lag::LagMonitor;
use crate::peers::Endpoints;

/// A read-only handle to a node. The handle keeps the log directories locked, so it must not outlive the node's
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
}

impl NodeView {
    /// Calls `read` with the metadata image. This holds the core lock and blocks all requests, so `read` must be fast.
    pub fn with_image<T>(&self, read: impl FnOnce(&Image) -> T) -> T {
        self.driver.with_image(read)
    }
}
