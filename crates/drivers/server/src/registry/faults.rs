//! Carries out the faults that rules inject into the requests to the schema registry.

use axum::Extension;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use ottla_protocol::ids::NodeId;
use ottla_registry::MAX_BODY_BYTES;
use ottla_runtime::faults::{Interruption, When};

use crate::net::faults::Faults;
use crate::net::http_listener::Disconnect;

pub(super) async fn inject(State((faults, node)): State<(Faults, NodeId)>, request: Request, next: Next) -> Response {
    match faults.change(|rules| rules.intercept_registry(node, request.uri().path())) {
        None => next.run(request).await,
        Some((When::Before, interruption)) => match interrupt(&faults, interruption).await {
            Some(replacement) => {
                // An unread body could reset the connection before the client has the response.
                drop(to_bytes(request.into_body(), MAX_BODY_BYTES).await);
                replacement
            }
            None => next.run(request).await,
        },
        Some((When::After, interruption)) => {
            let response = next.run(request).await;
            interrupt(&faults, interruption).await.unwrap_or(response)
        }
    }
}

/// Returns what replaces the response, if anything does.
async fn interrupt(faults: &Faults, interruption: Interruption) -> Option<Response> {
    match interruption {
        Interruption::Fail(status) => {
            let status = status.and_then(|it| StatusCode::from_u16(it).ok()).expect("a valid rule has a status");
            let error = ottla_registry::Response::error(status.as_u16().into(), "A fault rule has fired");
            Some((status, [(header::CONTENT_TYPE, error.content_type)], error.body).into_response())
        }
        Interruption::Close => Some(Extension(Disconnect).into_response()),
        Interruption::Wait(wait) => {
            faults.wait(wait).await;
            None
        }
    }
}
