//! Responses that the driver builds outside the node's step. Their size grows with the cluster, so even a small request
//! could otherwise stall the node.

use alloc::boxed::Box;
use alloc::sync::Arc;

use ottla_protocol::messages::RequestBody;

use super::metadata::exceeds_step;
use super::{View, handle_read_request};
use crate::api::authorization::Access;
use crate::config::NodeConfig;
use crate::context::Context;
use crate::interface::effect::{Deferred, Effect, Response};
use crate::interface::input::Request;

/// Completes a request with [`Effect::RespondLater`] if its response is too large to build in a step. Returns whether
/// it did so. The response reflects the current metadata and ACLs.
pub(crate) fn try_defer(request: &Request, properties: &Arc<NodeConfig>, cx: &mut Context<'_>) -> bool {
    let RequestBody::Metadata(body) = &request.body else { return false };
    if !exceeds_step(body, request.version, cx.image) {
        return false;
    }

    let amendment = cx.requests.take_amendment(request.id);
    if !cx.requests.close(request.id) {
        return true;
    }

    let id = request.id;
    let request = request.clone();
    let image = Arc::clone(cx.image);

    let properties = Arc::clone(properties);
    let config = Arc::clone(cx.config);
    let build = move || {
        let view = View { image: &image, config: &properties, request: &request, loggers: None };
        let mut body = handle_read_request(view).expect("only Metadata requests are deferred");
        if let Some((_, amendment)) = amendment {
            let access = Access::of(&request.origin, &config, &image);
            amendment.apply(&mut body, access.expect("only a request that is subject to ACLs has an amendment"));
        }
        Response::Body(Box::new(body))
    };

    cx.effects.push(Effect::RespondLater(id, Deferred::new(build)));
    true
}
