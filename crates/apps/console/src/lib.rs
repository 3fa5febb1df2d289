//! Serves the web console and the explorer, on a node's HTTP port or as `ottla console`.
//!
//! | route | content |
//! |---|---|
//! | `/`, `/topics/...` and the like, `/explore/...`, `/learn/...`, the bundle's files | the web page |
//! | `/docs/...` | the manual |
//! | `/api/v1/console/...` | the console's JSON API, which [`openapi`] describes |
//! | `/api/v1/sim` | one simulation per WebSocket |
//! | `/api/v1/state` | the live cluster, in the same format as a simulation's state |
//!
//! The node decides who may use each route. Routes unknown to the node require DESCRIBE on the cluster.
//!
//! The console reads and changes the cluster as a Kafka client with the identity of its user (ADR 0018).
//!
//! # Modules
//!
//! - `page` serves the embedded bundle, and `docs` the manual.
//! - `api` has one module per page.
//! - `simulations` gives each simulation a throttled thread, and keeps it from crashing the node.
//! - `live` has the real cluster's state.
//! - `standalone` is `ottla console`, and `token` guards it.
#![forbid(unsafe_code)]

mod api;
mod docs;
mod live;
mod page;
mod platform;
mod security;
mod simulations;
mod standalone;
mod token;

use std::sync::Arc;

use axum::Router;
use axum::middleware::map_response;
use axum::routing::get;
use ottla_server::http::NodeView;

use api::{Api, Backend};
use live::Live;
use simulations::SimulationPool;

pub use api::{AnonymousAccess, Clients, LoginFlags, Remote, Settings, openapi};
pub use page::Bundle;
pub use standalone::serve;
pub use token::Token;

/// The web pages of one process. Clones share one simulation pool, so its limits apply to all nodes together.
#[derive(Debug, Clone)]
pub struct Console {
    bundle: Option<Bundle>,
    pool: Arc<SimulationPool>,
    login_flags: LoginFlags,
}

impl Console {
    /// Creates a console that serves its page from `bundle`.
    #[must_use]
    pub fn new(bundle: Bundle) -> Self {
        Self { bundle: Some(bundle), ..Self::off() }
    }

    /// Creates a disabled console, which serves only a notice at `/` that lists the port's other endpoints.
    #[must_use]
    pub fn off() -> Self {
        Self { bundle: None, pool: Arc::default(), login_flags: LoginFlags::default() }
    }

    /// Returns the source of the page's files, or `None` if the console is disabled.
    #[must_use]
    pub const fn bundle(&self) -> Option<&Bundle> {
        self.bundle.as_ref()
    }

    /// Returns the flags with which the pages' commands log in.
    #[must_use]
    pub const fn login_flags(&self) -> &LoginFlags {
        &self.login_flags
    }

    /// Returns a function that builds one node's routes, to be passed to [`ottla_server::RunningNode::start`].
    pub fn routes(&self) -> impl FnOnce(NodeView) -> Router + use<> {
        let Self { bundle, pool, login_flags } = self.clone();
        move |node| {
            let routes = match bundle {
                Some(bundle) => {
                    let node = Arc::new(node);
                    let api = Api::new(Backend::Node(Arc::clone(&node)), Settings::of_node(&node.config, login_flags));
                    pages(bundle, pool, api).route("/api/v1/state", get(live::serve).with_state(Live::new(node)))
                }
                None => Router::new().route("/", get(async || page::disabled())),
            };
            routes.layer(map_response(async |response| security::with_headers(response)))
        }
    }
}

/// Returns the routes that need no node.
fn pages(bundle: Bundle, pool: Arc<SimulationPool>, api: Arc<Api>) -> Router {
    api.router()
        .route("/api/v1/sim", get(simulations::upgrade).with_state(pool))
        .fallback_service(get(page::serve).with_state(bundle))
}
