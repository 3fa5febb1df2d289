//! The HTTP API with which a test injects faults. `docs/reference/faults.md` describes it.
//!
//! It has a port of its own, because it must outlive the nodes that it stops.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use axum::extract::rejection::{JsonRejection, PathRejection};
use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::serve::Listener;
use axum::{Json, Router};
use ottla_access::TrustedNetworks;
use ottla_cli::{Action, ClientAction, Condition, Fetches, NodeAction, TemporaryMembers};
use ottla_protocol::ids::TopicId;
use ottla_server::faults::{ActiveRule, Faults, Rule};
use ottla_server::http::BrowserGuard;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot};

use crate::test_mode::OwnAddresses;

/// What only the owner of the nodes can do.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Command {
    Node(NodeAction),
    Reset { is_full: bool },
}

/// A command, and where to send a sentence about its outcome.
pub(crate) type Call = (Command, oneshot::Sender<Result<String, String>>);

/// The state of the handlers.
pub(crate) struct FaultApi {
    pub(crate) faults: Faults,
    pub(crate) nodes: Vec<i32>,
    /// The line that the process has printed.
    pub(crate) description: Value,
    pub(crate) own: OwnAddresses,
    pub(crate) members: TemporaryMembers,
    pub(crate) calls: mpsc::UnboundedSender<Call>,
}

type Api = State<Arc<FaultApi>>;

struct Failure(StatusCode, String);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Wait {
    #[serde(default)]
    hits: u64,
    timeout_ms: Option<u64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Reset {
    #[serde(default)]
    full: bool,
}

const DEFAULT_WAIT_MS: u64 = 10_000;
const ROUTES: &str =
    "expected POST /rules, /actions, /wait or /reset, GET /cluster, or GET or DELETE /rules or /rules/ID";

pub(crate) async fn bind(address: SocketAddr) -> anyhow::Result<TcpListener> {
    let failed = || format!("cannot listen for the fault API on {address}; choose another port with --fault-port");
    TcpListener::bind(address).await.with_context(failed)
}

/// Closes the connections from other addresses than the trusted ones.
struct TrustedListener {
    listener: TcpListener,
    trusted: TrustedNetworks,
}

impl Listener for TrustedListener {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (TcpStream, SocketAddr) {
        loop {
            let (stream, peer) = Listener::accept(&mut self.listener).await;
            if stream.local_addr().is_ok_and(|local| self.trusted.admits(peer.ip(), local.ip())) {
                return (stream, peer);
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.listener.local_addr()
    }
}

impl FaultApi {
    /// Serves the API in the background. It has no authentication.
    pub(crate) fn serve(self, listener: TcpListener, hosts: BrowserGuard, trusted: TrustedNetworks) {
        let router = Router::new()
            .route("/rules", get(list_rules).post(add_rule).delete(remove_rules))
            .route("/rules/{id}", get(get_rule).delete(remove_rule))
            .route("/actions", post(perform))
            .route("/wait", post(wait))
            .route("/cluster", get(async |State(api): Api| Json(api.description.clone())))
            .route("/reset", post(reset))
            .fallback(async || Failure(StatusCode::NOT_FOUND, ROUTES.to_owned()))
            .method_not_allowed_fallback(async || Failure(StatusCode::METHOD_NOT_ALLOWED, ROUTES.to_owned()))
            .with_state(Arc::new(self));
        tokio::spawn(axum::serve(TrustedListener { listener, trusted }, hosts.protect(router)).into_future());
    }

    fn check_node(&self, id: Option<i32>) -> Result<(), Failure> {
        match id.filter(|id| !self.nodes.contains(id)) {
            Some(id) => Err(invalid(format!("node {id} does not exist; the nodes are {:?}", self.nodes))),
            None => Ok(()),
        }
    }

    async fn call(&self, command: Command) -> Result<String, String> {
        let (sender, outcome) = oneshot::channel();
        drop(self.calls.send((command, sender)));
        outcome.await.unwrap_or_else(|_| Err("the cluster is shutting down".to_owned()))
    }
}

impl Fetches for FaultApi {
    fn on_stable(&self, group: &str, members: BTreeMap<String, String>) {
        if let Some(mut positions) = self.faults.positions() {
            positions.on_stable(group, members);
        }
    }

    fn fetchers(&self, client_id: &str, topic: TopicId, partition: i32) -> usize {
        self.faults.positions().map_or(0, |positions| positions.fetchers(client_id, topic, partition))
    }

    fn is_out_of_range(&self, client_id: &str, topic: TopicId, partition: i32) -> bool {
        self.faults.positions().is_some_and(|positions| positions.is_out_of_range(client_id, topic, partition))
    }
}

async fn list_rules(State(api): Api) -> Json<Vec<ActiveRule>> {
    Json(api.faults.list())
}

async fn add_rule(State(api): Api, rule: Result<Json<Value>, JsonRejection>) -> Result<Response, Failure> {
    let rule: Rule = serde_json::from_value(rule?.0).map_err(invalid)?;
    api.check_node(rule.node)?;
    Ok((StatusCode::CREATED, Json(api.faults.add(rule).map_err(invalid)?)).into_response())
}

async fn remove_rules(State(api): Api, RawQuery(query): RawQuery) -> Result<Json<Vec<ActiveRule>>, Failure> {
    query.map_or_else(|| Ok(Json(api.faults.clear())), |_| Err(invalid("to remove one rule, use DELETE /rules/ID")))
}

async fn get_rule(
    State(api): Api,
    id: Result<Path<u64>, PathRejection>,
    RawQuery(query): RawQuery,
) -> Result<Json<ActiveRule>, Failure> {
    let Path(id) = id.map_err(invalid)?;
    let wait = serde_urlencoded::from_str(&query.unwrap_or_default());
    let Wait { hits, timeout_ms } = wait.map_err(|error| invalid(format!("expected ?hits=N&timeout_ms=N: {error}")))?;
    let timeout = Duration::from_millis(timeout_ms.unwrap_or(DEFAULT_WAIT_MS));
    drop(tokio::time::timeout(timeout, api.faults.wait_for_hits(id, hits)).await);

    let rule = api.faults.wait_for_hits(id, 0).await.ok_or_else(|| unknown_rule(id))?;
    if rule.hits < hits {
        let message = format!("rule {id} has {} of {hits} hits, and has selected {} requests", rule.hits, rule.matches);
        return Err(Failure(StatusCode::CONFLICT, message));
    }

    Ok(Json(rule))
}

async fn remove_rule(State(api): Api, id: Result<Path<u64>, PathRejection>) -> Result<Json<ActiveRule>, Failure> {
    let Path(id) = id.map_err(invalid)?;
    api.faults.remove(id).map(Json).ok_or_else(|| unknown_rule(id))
}

async fn perform(State(api): Api, action: Result<Json<Value>, JsonRejection>) -> Result<Json<Value>, Failure> {
    let action = Action::try_from(action?.0).map_err(invalid)?;
    api.check_node(action.node())?;

    report(match action {
        Action::Node(action) => api.call(Command::Node(action)).await,
        Action::Client(action) => {
            let outcome = action.perform(api.own.cluster(), &api.members).await;
            if let ClientAction::Rebalance { group }
            | ClientAction::EvictMember { group, .. }
            | ClientAction::ExpireOffsets { group, .. } = &action
                && outcome.is_ok()
                && let Some(mut positions) = api.faults.positions()
            {
                positions.disturb(group);
            }

            outcome
        }
    })
}

async fn wait(State(api): Api, body: Result<Json<Value>, JsonRejection>) -> Result<Json<Value>, Failure> {
    let condition: Condition = serde_json::from_value(body?.0).map_err(invalid)?;
    report(condition.wait(api.own.cluster(), &*api).await)
}

/// Requires JSON, because a web page can send any other POST to any address.
async fn reset(State(api): Api, body: Result<Json<Value>, JsonRejection>) -> Result<Json<Value>, Failure> {
    let Reset { full } = serde_json::from_value(body?.0).map_err(invalid)?;
    report(api.call(Command::Reset { is_full: full }).await)
}

fn report(outcome: Result<String, String>) -> Result<Json<Value>, Failure> {
    outcome.map(|message| Json(json!({ "message": message }))).map_err(|error| Failure(StatusCode::CONFLICT, error))
}

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
fn invalid(error: impl ToString) -> Failure {
    Failure(StatusCode::BAD_REQUEST, error.to_string())
}

fn unknown_rule(id: u64) -> Failure {
    Failure(StatusCode::NOT_FOUND, format!("rule {id} does not exist"))
}

impl From<JsonRejection> for Failure {
    fn from(rejection: JsonRejection) -> Self {
        invalid(rejection.body_text())
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        (self.0, Json(json!({ "error": self.1 }))).into_response()
    }
}
