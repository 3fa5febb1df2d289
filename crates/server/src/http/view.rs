//! What routes from outside this crate may know of a node.

use std::sync::Arc;

use ottla_engine::config::NodeConfig;
use ottla_engine::metadata::Image;

use crate::Addresses;
use crate::driver::Driver;
use crate::lag::LagMonitor;
use crate::peers::Endpoints;

/// A node, for reading only. It keeps the node's folders locked, so it must not outlive the node's runtime.
#[derive(Debug)]
pub struct NodeView {
    /// The settings that the node was started with.
    pub config: NodeConfig,
    /// Where it listens.
    pub addresses: Addresses,
    /// Where it reaches the brokers.
    pub endpoints: Endpoints,
    /// The lag of the cluster's groups.
    pub lag: Arc<LagMonitor>,
    pub(crate) driver: Arc<Driver>,
}

impl NodeView {
    /// Calls `read` with the cluster's metadata. The node serves no request meanwhile, so `read` must be short.
    pub fn with_image<T>(&self, read: impl FnOnce(&Image) -> T) -> T {
        self.driver.with_image(read)
    }
}
