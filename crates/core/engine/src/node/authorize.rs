//! Authorizes each request before it is routed.

use alloc::format;
use alloc::sync::Arc;

use ottla_protocol::messages::{ApiKey, RequestBody};

use super::{Io, Node};
use crate::api::authorization::{Access, Guard};
use crate::api::{self, Check, ListenerType};
use crate::interface::effect::Response;
use crate::interface::input::Request;
use crate::metadata::Viewer;

impl Node {
    /// Removes the denied parts of a request, and arranges for its response to be amended. `listener` is the type of
    /// listener that the client sent the request to.
    ///
    /// # Errors
    ///
    /// Returns the error response to send if no part of the request may be served.
    pub(super) fn authorize(
        &mut self,
        request: &mut Request,
        listener: ListenerType,
        io: &mut Io<'_>,
    ) -> Result<(), Response> {
        let Some(access) = Access::of(&request.origin, &self.config, self.metadata.image()) else { return Ok(()) };
        let api = request.body.api_key();
        if Arc::ptr_eq(&request.origin, &self.local_origin) {
            return Ok(());
        }

        if !self.raft.has_caught_up() && api != ApiKey::ApiVersions {
            return Err(Response::close(format!(
                "only super users are served until this node has loaded its ACLs; if {} is a controller, add it to \
                 super.users",
                request.origin.principal
            )));
        }

        let guard = Guard::new(access, &mut self.grants, api);
        let auto_creates_topics = self.config.auto_create_topics_enable;
        let is_restore = Viewer::of(request).is_restore();
        let mut check = Check { guard, version: request.version, listener, auto_creates_topics, is_restore };
        let verdict = api::authorize(&mut request.body, &mut check);
        check.guard.finish(io.effects);

        match verdict {
            Ok(None) => {}
            Ok(Some(amendment)) => self.requests.amend_later(request.id, request.origin.clone(), amendment),
            Err(denials) if matches!(&request.body, RequestBody::Produce(body) if body.acks == 0) => {
                return Err(Response::failed_without_acks(*denials));
            }
            Err(body) => return Err(Response::Body(body)),
        }

        Ok(())
    }
}
