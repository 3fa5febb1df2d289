//! Serves the explorer on a node's HTTP port.
//!
//! | route | content |
//! |---|---|
//! | `/`, `/explore/...`, `/learn/...`, the bundle's files | the web page |
//! | `/api/v1/sim` | one simulation per WebSocket |
//! | `/api/v1/state` | the live cluster, in the same format as a simulation's state |
//!
//! The node decides who may use each route; one that it does not know needs DESCRIBE on the cluster.
//!
//! All work is done on demand, and nothing in this crate modifies the real cluster.
#![forbid(unsafe_code)]

mod live;
mod page;
mod platform;
mod security;
mod simulations;

use std::sync::Arc;

use axum::Router;
use axum::middleware::map_response;
use axum::routing::get;
use ottla_server::http::NodeView;

use live::Live;
use simulations::SimulationPool;

pub use page::Bundle;

/// The explorer for one process. Clones share one simulation pool, so its limits apply to all nodes together.
#[derive(Debug, Clone)]
pub struct Console {
    bundle: Option<Bundle>,
    pool: Arc<SimulationPool>,
}

impl Console {
    /// Creates an explorer that serves its page from `bundle`.
    #[must_use]
    pub fn new(bundle: Bundle) -> Self {
        Self { bundle: Some(bundle), ..Self::off() }
    }

    /// Creates a disabled explorer, which serves only a notice at `/` that lists the port's other endpoints.
    #[must_use]
    pub fn off() -> Self {
        Self { bundle: None, pool: Arc::default() }
    }

    /// Returns the source of the page's files, or `None` if the explorer is disabled.
    #[must_use]
    pub const fn bundle(&self) -> Option<&Bundle> {
        self.bundle.as_ref()
    }

    /// Returns a function that builds one node's routes, to be passed to [`ottla_server::PreparedNode::start`].
    pub fn routes(&self) -> impl FnOnce(NodeView) -> Router + use<> {
        let Self { bundle, pool } = self.clone();
        move |node| {
            let routes = match bundle {
                Some(bundle) => Router::new()
                    .route("/api/v1/sim", get(simulations::upgrade).with_state(pool))
                    .route("/api/v1/state", get(live::serve).with_state(Live::new(node)))
                    .fallback_service(get(page::serve).with_state(bundle)),
                None => Router::new().route("/", get(async || page::disabled())),
            };
            routes.layer(map_response(async |response| security::with_headers(response)))
        }
    }
}
