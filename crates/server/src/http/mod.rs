//! The HTTP endpoint: metrics, health probes, consumer groups, and any routes that the binary using this crate adds.

mod allowed_hosts;
mod exposition;
mod groups;
mod listener;
mod metrics;
mod view;

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::from_fn_with_state;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use tokio::net::TcpListener;

use crate::descriptors::Descriptors;
use crate::driver::{Driver, NodeState};
use crate::lag::LagMonitor;
use crate::net::Net;
use crate::observe::Counters;
use crate::registry::Registry;

pub use allowed_hosts::AllowedHosts;
pub use exposition::Format;
pub(crate) use listener::{ConnectionLimits, serve_router};
pub use metrics::Metrics;
pub use view::NodeView;

/// The state shared by the HTTP handlers.
#[derive(Debug, Clone)]
pub struct HttpState {
    driver: Arc<Driver>,
    lag: Arc<LagMonitor>,
    metrics: Arc<Metrics>,
    max_connections: usize,
}

impl HttpState {
    /// Creates the handler state for one node.
    #[must_use]
    pub fn new(
        node: &NodeView,
        net: Arc<Net>,
        counters: Arc<Counters>,
        descriptors: Arc<Descriptors>,
        registry: Arc<Registry>,
    ) -> Self {
        let max_connections = descriptors.shares.http_connections;
        let (driver, lag) = (Arc::clone(&node.driver), Arc::clone(&node.lag));
        let metrics =
            Arc::new(Metrics::new(counters, net, Arc::clone(&driver), descriptors, Arc::clone(&lag), registry));
        Self { driver, lag, metrics, max_connections }
    }
}

/// Serves the built-in routes and `extra_routes`. The server keeps running during shutdown, so that a stopping node can
/// still be monitored.
pub fn serve(sockets: Vec<TcpListener>, http_state: HttpState, extra_routes: Router, allowed_hosts: AllowedHosts) {
    let limits = ConnectionLimits { max_connections: http_state.max_connections, idle_timeout: None };
    let router = Router::new()
        .route("/metrics", get(get_metrics))
        .route("/api/v1/groups", get(groups::list))
        .route("/api/v1/groups/{id}", get(groups::describe))
        .route("/healthz", get(healthz))
        .route("/readyz", get(readyz))
        .with_state(http_state)
        .merge(extra_routes)
        .layer(from_fn_with_state(Arc::new(allowed_hosts), allowed_hosts::check));
    serve_router(sockets, &router, limits);
}

async fn get_metrics(State(http_state): State<HttpState>, headers: HeaderMap) -> Response {
    let accepted = headers.get_all(header::ACCEPT).iter().filter_map(|value| value.to_str().ok());
    let format = Format::accepted_by(accepted);
    match http_state.metrics.to_text(format) {
        Ok(text) => ([(header::CONTENT_TYPE, format.content_type())], text).into_response(),
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

/// The liveness probe: 200 unless the node hit a fatal error and should be restarted.
async fn healthz(State(http_state): State<HttpState>) -> Response {
    let state = http_state.driver.state().borrow().clone();
    let status = if matches!(state, NodeState::Failed(_) | NodeState::IdTaken) {
        StatusCode::SERVICE_UNAVAILABLE
    } else {
        StatusCode::OK
    };
    (status, describe(&state) + "\n").into_response()
}

/// The readiness probe: 200 while the node is serving clients.
async fn readyz(State(http_state): State<HttpState>) -> Response {
    let state = http_state.driver.state().borrow().clone();
    if state == NodeState::Ready && !http_state.driver.is_ready() {
        return (StatusCode::SERVICE_UNAVAILABLE, "fenced or shutting down\n").into_response();
    }
    let status = if state == NodeState::Ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (status, describe(&state) + "\n").into_response()
}

fn describe(state: &NodeState) -> String {
    match state {
        NodeState::Starting => "starting".to_owned(),
        NodeState::Ready => "ready".to_owned(),
        NodeState::Stopped(_) => "stopped".to_owned(),
        NodeState::Failed(reason) => format!("failed: {reason}"),
        NodeState::IdTaken => "failed: another node has the same node id".to_owned(),
    }
}
