//! The parts of a split request, and the merging of their responses.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::fmt::Debug;

use ottla_protocol::messages::{RequestBody, ResponseBody};

use super::{Api, ApiError};

/// The inputs of a split, besides the request.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SplitOptions {
    /// The request's API version.
    pub(super) version: i16,
    /// `max.request.partition.size.limit`.
    pub(super) max_page_partitions: u32,
}

/// The part of a request that one step serves.
#[derive(Debug)]
pub(super) struct Part<A> {
    pub(super) body: A,
    pub(super) continues: Continues,
}

/// Whether a part continues the last entry of the previous part. If so, their response entries are merged into one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Continues {
    Nothing,
    /// The first group continues the previous part's last group with further topics.
    Group,
    /// The first topic continues the previous part's last topic with further partitions. If the request has groups, the
    /// first group continues as well.
    Topic,
}

/// Merges one part's response (the second argument) into the merged response of the earlier parts.
pub(super) type Merge<R> = fn(&mut R, R, Continues);

/// A limit that applies to a whole request, and is therefore shared by its parts.
pub(super) trait Budget<A: Api>: Debug + Send + 'static {
    /// Applies the remaining budget to a part. Returns the API version at which to serve the part.
    fn prepare(&mut self, _part: &mut A, version: i16, _is_last: bool) -> i16 {
        version
    }

    /// Subtracts a part's response from the budget.
    fn charge(&mut self, _response: &mut A::Response) {}

    /// Returns the error for all remaining parts, if they must not be served.
    fn exhausted(&self) -> Option<ApiError> {
        None
    }

    /// Returns whether the response is already complete. If so, `next` and all later parts are skipped.
    fn ends_before(&self, _next: &A, _response: &mut A::Response) -> bool {
        false
    }
}

/// No limit.
impl<A: Api> Budget<A> for () {}

/// How a request that exceeds the step limit is served.
#[derive(Debug)]
pub(crate) enum Plan {
    Reject(Box<ResponseBody>),
    Serve(Box<dyn Parts>),
}

impl Plan {
    pub(super) fn reject<A: Api>(request: &A, options: SplitOptions, error: &ApiError) -> Self {
        Self::Reject(Box::new(request.error_response(options.version, error).into()))
    }

    /// Serves independent parts.
    pub(super) fn serve<A: Api>(parts: Vec<Part<A>>, merge: Merge<A::Response>) -> Self {
        Self::serve_within((), parts, merge)
    }

    /// Serves parts that share a budget.
    pub(super) fn serve_within<A: Api>(budget: impl Budget<A>, parts: Vec<Part<A>>, merge: Merge<A::Response>) -> Self {
        let remaining = parts.into();
        let continues = Continues::Nothing;
        Self::Serve(Box::new(TypedParts { remaining, continues, response: None, merge, budget }))
    }
}

/// The remaining parts of a request of any API, and the response so far.
pub(crate) trait Parts: Debug + Send {
    /// Returns the next part and the version at which to serve it, or `None` once the response is complete.
    fn next(&mut self, version: i16) -> Option<(RequestBody, i16)>;

    /// Merges the response to the most recent part.
    fn add_response(&mut self, body: ResponseBody);

    /// Returns the merged response, or `None` if no part produced a response.
    fn into_response(self: Box<Self>) -> Option<ResponseBody>;
}

#[derive(Debug)]
struct TypedParts<A: Api, B> {
    remaining: VecDeque<Part<A>>,
    /// How the most recent part relates to its predecessor.
    continues: Continues,
    response: Option<A::Response>,
    merge: Merge<A::Response>,
    budget: B,
}

impl<A: Api, B: Budget<A>> Parts for TypedParts<A, B> {
    fn next(&mut self, version: i16) -> Option<(RequestBody, i16)> {
        if let Some(whole) = &mut self.response {
            if let Some(error) = self.budget.exhausted() {
                for Part { body, continues } in self.remaining.drain(..) {
                    (self.merge)(whole, body.error_response(version, &error), continues);
                }
            }

            if self.budget.ends_before(&self.remaining.front()?.body, whole) {
                self.remaining.clear();
            }
        }

        let Part { mut body, continues } = self.remaining.pop_front()?;
        self.continues = continues;

        let version = self.budget.prepare(&mut body, version, self.remaining.is_empty());
        Some((body.into(), version))
    }

    fn add_response(&mut self, body: ResponseBody) {
        let mut part = A::downcast_response(body).expect("a handler responds with the API of its request");
        self.budget.charge(&mut part);

        match &mut self.response {
            Some(whole) => (self.merge)(whole, part, self.continues),
            None => self.response = Some(part),
        }
    }

    fn into_response(self: Box<Self>) -> Option<ResponseBody> {
        self.response.map(Into::into)
    }
}
