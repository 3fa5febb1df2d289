//! Responses that the driver builds outside the node's step. Their size grows with the cluster, so even a small request
//! could otherwise stall the node.

use alloc::boxed::Box;
use alloc::sync::Arc;

use ottla_protocol::messages::RequestBody;

use super::handlers::metadata::exceeds_step;
use super::{Image, View, handle_read_request};
use crate::api::Amendment;
use crate::authorization::Access;
use crate::config::NodeConfig;
use crate::context::Context;
use crate::effect::{Effect, Response};
use crate::input::Request;

/// A response that the driver builds. It reflects the metadata and the ACLs as of the step that served the request.
#[derive(Debug)]
pub struct DeferredResponse {
    request: Request,
    image: Arc<Image>,
    properties: Arc<NodeConfig>,
    /// How authorization amends the response, and the node configuration that holds the authorizer.
    amendment: Option<(Amendment, Arc<NodeConfig>)>,
}

impl DeferredResponse {
    /// Completes a request with [`Effect::RespondLater`] if its response is too large to build in a step. Returns
    /// whether it did so.
    pub(crate) fn try_defer(request: &Request, properties: &Arc<NodeConfig>, cx: &mut Context<'_>) -> bool {
        let RequestBody::Metadata(body) = &request.body else { return false };
        if !exceeds_step(body, request.version, cx.image) {
            return false;
        }
        let amendment = cx.requests.take_amendment(request.id).map(|(_, it)| (it, Arc::clone(cx.config)));
        if cx.requests.close(request.id) {
            let (image, properties) = (Arc::clone(cx.image), Arc::clone(properties));
            let response = Self { request: request.clone(), image, properties, amendment };
            cx.effects.push(Effect::RespondLater(request.id, Box::new(response)));
        }
        true
    }

    /// Builds the response, in time proportional to its size.
    #[must_use]
    pub fn build(self) -> Response {
        let Self { request, image, properties, amendment } = self;
        let view = View { image: &image, config: &properties, request: &request };
        let mut body = handle_read_request(view).expect("only Metadata requests are deferred");
        if let Some((amendment, config)) = amendment {
            let access = Access::of(&request.origin, &config, &image);
            amendment.apply(&mut body, access.expect("only a request that is subject to ACLs has an amendment"));
        }
        Response::Body(Box::new(body))
    }
}
