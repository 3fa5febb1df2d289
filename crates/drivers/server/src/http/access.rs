//! Decides who may use each route of the HTTP port.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{MatchedPath, Request};
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use ottla_access::acl::{CLUSTER_NAME, Operation, ResourceType};

use crate::security::http::Peer;

/// The prefix of the web console's routes. Their handlers act on behalf of the request's principal, so that the
/// principal's ACLs apply.
pub const CONSOLE_API: &str = "/api/v1/console/";

/// What a route requires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Rule {
    /// No authentication or authorization.
    Probe,
    /// Like [`Self::Cluster`], unless anonymous access is enabled.
    Metrics,
    /// A non-anonymous principal, if the node is secured and anonymous access is disabled. No ACL is needed, because
    /// these routes reveal nothing about the cluster.
    Explorer,
    /// Authentication, if the port requires it. The handler checks the ACLs.
    Filtered,
    /// DESCRIBE on the cluster.
    Cluster,
}

impl Rule {
    /// `route` is the matched pattern. It is `None` for the fallback, which serves the explorer's files.
    fn of(route: Option<&str>, path: &str) -> Self {
        match route {
            Some("/healthz" | "/readyz") => Self::Probe,
            Some("/metrics") => Self::Metrics,
            Some("/api/v1/groups" | "/api/v1/groups/{id}") => Self::Filtered,
            Some(route) if route.starts_with(CONSOLE_API) => Self::Filtered,
            Some("/" | "/api/v1/sim") => Self::Explorer,
            None if !path.starts_with("/api/") => Self::Explorer,
            Some(_) | None => Self::Cluster,
        }
    }
}

/// Middleware that enforces the route's rule, and gives the handler the request's client as an extension.
pub(super) async fn check(Extension(peer): Extension<Arc<Peer>>, mut request: Request, next: Next) -> Response {
    let rule = Rule::of(request.extensions().get::<MatchedPath>().map(MatchedPath::as_str), request.uri().path());
    let port = peer.port();
    let is_open = match rule {
        Rule::Probe => true,
        Rule::Metrics => port.is_open("metrics"),
        Rule::Explorer => port.is_open("explorer") || !port.is_node_secured(),
        Rule::Filtered | Rule::Cluster => false,
    };
    if is_open {
        return next.run(request).await;
    }

    let client = match Arc::clone(&peer).authenticate(request.headers()).await {
        Ok(client) => client,
        Err(rejection) => {
            let mut response = (rejection.status(), format!("{}\n", rejection.message())).into_response();
            if rejection.status() == StatusCode::UNAUTHORIZED {
                port.add_challenges(response.headers_mut());
            }
            return response;
        }
    };

    let denial = match rule {
        Rule::Probe | Rule::Filtered => None,
        Rule::Explorer => client
            .is_anonymous()
            .then_some("On a secured node, the explorer needs a login unless listed in ottla.http.anonymous.access\n"),
        Rule::Metrics | Rule::Cluster => (!client.authorize(Operation::Describe, ResourceType::Cluster, CLUSTER_NAME))
            .then_some("This request needs DESCRIBE on the cluster\n"),
    };

    if let Some(message) = denial {
        return (StatusCode::FORBIDDEN, message).into_response();
    }

    request.extensions_mut().insert(client);
    next.run(request).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unlisted_routes_get_the_strictest_rule() {
        for route in ["/api/v1/state", "/debug", "/healthz/details"] {
            assert_eq!(Rule::of(Some(route), route), Rule::Cluster);
        }
        assert_eq!(Rule::of(None, "/api/v2/nested"), Rule::Cluster);
        assert_eq!(Rule::of(None, "/assets/index.js"), Rule::Explorer);
    }
}
