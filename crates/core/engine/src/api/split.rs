//! Request splitting: large requests are served in parts, so that no single step takes long.
//!
//! The engine handles one input per step, so a long step delays all other requests. A single request can list millions
//! of topics or partitions. The driver therefore passes each request to [`split_request`] first. A large request
//! becomes [`RequestParts`]: smaller requests of the same API. Each step serves one part, and the responses are merged.
//! Other requests run in between, so a split request does not see a consistent snapshot. Kafka does not guarantee a
//! consistent snapshot across topics either.
//!
//! CreateTopics is split too, because topics are created independently. Other metadata changes are not split, because
//! each is one batch of records. A change that exceeds one batch is rejected, as is a request for more new topics than
//! one batch can hold.

use alloc::boxed::Box;
use alloc::string::String;

use ottla_protocol::messages::{RequestBody, ResponseBody};

use super::parts::{Parts, Plan, SplitOptions};
use super::table;
use crate::interface::effect::Response;
use crate::interface::input::Request;

/// The number of entries (such as topics, partitions or groups) of a splittable request that are served per step.
pub const ENTRIES_PER_STEP: usize = 1000;

/// How a request is served.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "the value is matched immediately and never stored")]
pub enum Split {
    /// The request fits into one step.
    Whole(Box<Request>),
    /// The request is rejected with this response and never reaches the node.
    Rejected(ResponseBody),
    /// The request is served in several steps.
    Parts(RequestParts),
}

/// A request that is served in parts.
///
/// Step the node with [`next_part`](Self::next_part), pass the response to [`add_response`](Self::add_response), and
/// repeat until no part is left. [`into_response`](Self::into_response) then returns the merged response. All parts
/// share the request's id, so at most one may be in flight.
#[derive(Debug)]
pub struct RequestParts {
    /// The request, without its body.
    head: Request,
    parts: Box<dyn Parts>,
    /// Why a part closed the connection. Once this is set, no further parts are served.
    close_reason: Option<String>,
}

/// Splits a request if it is too large for one step. `max_page_partitions` is `max.request.partition.size.limit`.
#[must_use]
pub fn split_request(mut request: Box<Request>, max_page_partitions: u32) -> Split {
    let options = SplitOptions { version: request.version, max_page_partitions };
    let Some(descriptor) = table::descriptor_mut(&mut request.body) else { return Split::Whole(request) };
    descriptor.normalize();

    if descriptor.cost() <= descriptor.step_limit() {
        return Split::Whole(request);
    }

    match descriptor.plan(options) {
        Plan::Reject(response) => Split::Rejected(*response),
        Plan::Serve(parts) => Split::Parts(RequestParts { head: *request, parts, close_reason: None }),
    }
}

/// Returns whether a request has too many entries for one step.
#[must_use]
pub fn exceeds_step(body: &RequestBody) -> bool {
    table::descriptor(body).is_some_and(|descriptor| descriptor.cost() > descriptor.step_limit())
}

impl RequestParts {
    /// Returns the next part, or `None` once the response is complete.
    pub fn next_part(&mut self) -> Option<Box<Request>> {
        if self.close_reason.is_some() {
            return None;
        }
        let (body, version) = self.parts.next(self.head.version)?;
        Some(Box::new(Request { version, body, ..self.head.clone() }))
    }

    /// Merges the response to the most recent part.
    pub fn add_response(&mut self, response: Response) {
        match response {
            Response::Body(body) => self.parts.add_response(*body),
            Response::Close(disconnect) => self.close_reason = Some(disconnect.reason),
            Response::Silent => {}
        }
    }

    /// Returns the merged response.
    #[must_use]
    pub fn into_response(self) -> Response {
        match self.close_reason {
            Some(reason) => Response::close(reason),
            None => self.parts.into_response().map_or(Response::Silent, |body| Response::Body(Box::new(body))),
        }
    }
}
