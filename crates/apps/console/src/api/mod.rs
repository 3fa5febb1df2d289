//! The console's JSON API.
//!
//! A handler receives a [`User`], whose Kafka clients have the identity of the request's sender. It is registered with
//! [`Routes`], which also describes it in the OpenAPI document. A handler that modifies anything is a [`Change`].

mod backend;
mod change;
mod delegation;
mod error;
mod json;
mod nodes;
mod openapi;
mod plans;
mod policy;
mod position;
mod routes;
mod runtime;
mod sampler;
mod session;
mod session_info;
mod user;

mod acls;
mod activity;
mod backup;
mod brokers;
mod configs;
mod connect;
mod delays;
mod groups;
mod overview;
mod partitions;
mod quotas;
mod records;
mod sample;
mod schema_changes;
mod schemas;
mod snippets;
mod throughput;
mod topics;
mod transactions;
mod trim;
mod users;

use std::sync::Arc;

use axum::Router;
use ottla_operations::shell::Command;
use ottla_server::FairSemaphore;

pub(crate) use self::backend::Backend;
pub use self::backend::{Clients, LoginFlags, Remote, Settings};
use self::change::Change;
use self::error::{ApiError, Code, Needs, Result, all_succeeded};
use self::json::{Int64, List, Named, NoQuery};
pub use self::openapi::openapi;
pub use self::policy::AnonymousAccess;
use self::routes::Routes;
use self::session::{Session, Sessions};
use self::user::User;

/// The state of the API on one node, or in `ottla console`.
pub(crate) struct Api {
    backend: Backend,
    settings: Settings,
    runtime: runtime::HandlerRuntime,
    sessions: Arc<Sessions>,
    /// One permit per POST request whose body has arrived.
    posts: FairSemaphore,
    /// One permit per large body that is being read.
    large_bodies: FairSemaphore,
    plans: Arc<plans::Plans>,
    groups: Arc<groups::GroupMonitor>,
    scans: records::ScanPool,
    sample: sample::Traffic,
}

impl Api {
    /// Starts the background tasks on the current runtime.
    pub(crate) fn new(backend: Backend, settings: Settings) -> Arc<Self> {
        Arc::new(Self {
            groups: groups::GroupMonitor::start(backend.node()),
            plans: plans::Plans::start(),
            scans: records::ScanPool::default(),
            sample: sample::Traffic::default(),
            runtime: runtime::HandlerRuntime::default(),
            backend,
            settings,
            sessions: Sessions::start(),
            posts: FairSemaphore::new(2 * routes::MAX_POSTS, routes::MAX_POSTS),
            large_bodies: FairSemaphore::new(2 * routes::MAX_POSTS, routes::MAX_POSTS),
        })
    }

    pub(crate) fn router(self: Arc<Self>) -> Router {
        routes().into_router(&self)
    }
}

fn routes() -> Routes {
    let mut routes = Routes::default();
    session_info::routes(&mut routes);
    snippets::routes(&mut routes);
    delays::routes(&mut routes);

    overview::routes(&mut routes);
    throughput::routes(&mut routes);
    activity::routes(&mut routes);
    topics::routes(&mut routes);
    backup::routes(&mut routes);
    configs::routes(&mut routes);
    records::routes(&mut routes);
    sample::routes(&mut routes);

    groups::routes(&mut routes);
    brokers::routes(&mut routes);
    partitions::routes(&mut routes);
    nodes::routes(&mut routes);
    trim::routes(&mut routes);
    transactions::routes(&mut routes);

    schemas::routes(&mut routes);
    schema_changes::routes(&mut routes);
    users::routes(&mut routes);
    acls::routes(&mut routes);
    quotas::routes(&mut routes);
    connect::routes(&mut routes);
    routes
}
