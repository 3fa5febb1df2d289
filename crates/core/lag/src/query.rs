//! Runs one query per broker, concurrently.

use alloc::vec::Vec;

use ottla_client_core::{Now, VersionedRequest};
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{ApiKey, ResponseBody};

/// The error of an item that a response omits.
pub(crate) const OMITTED: ErrorCode = ErrorCode::UnknownServerError;

/// A request to a broker. The driver sends it once, and reports a [`Reply`] within a time limit of its choice.
#[derive(Debug)]
pub struct Call {
    /// The broker, which has no other call in flight.
    pub to: NodeId,
    /// The request.
    pub request: VersionedRequest,
}

/// A response, or why there is none. UNSUPPORTED_VERSION means that the broker does not support the request.
pub type Reply = Result<ResponseBody, ErrorCode>;

/// A sequence of requests to one broker. It must end even if every request fails.
pub(crate) trait Query {
    /// Returns the next request, or `None` if the query has ended.
    fn next_request(&mut self, now: Now) -> Option<VersionedRequest>;

    /// Handles the reply to the last request.
    fn on_reply(&mut self, reply: Reply);
}

/// The queries of one step.
pub(crate) type Queries<Q> = OrdMap<NodeId, Q>;

/// The calls of one collection.
#[derive(Debug, Default)]
pub(crate) struct Calls {
    in_flight: OrdMap<NodeId, ApiKey>,
    replies: OrdMap<NodeId, Reply>,
    /// These brokers get no more requests, so an unresponsive broker delays the collection by at most one timeout.
    failed: OrdMap<NodeId, ErrorCode>,
    /// These coordinators get no more DescribeShareGroupOffsets. That request waits for other brokers, so its failure
    /// says nothing about the coordinator's other groups and partitions.
    failed_share_offsets: OrdMap<NodeId, ErrorCode>,
}

impl Calls {
    pub(crate) fn on_reply(&mut self, broker: NodeId, reply: Reply) {
        let api = self.in_flight.remove(&broker).expect("the driver reports one reply per call");
        let error = reply.as_ref().err().filter(|error| **error != ErrorCode::UnsupportedVersion);
        let failed =
            if api == ApiKey::DescribeShareGroupOffsets { &mut self.failed_share_offsets } else { &mut self.failed };
        failed.extend(error.map(|error| (broker, *error)));
        self.replies.insert(broker, reply);
    }

    /// Passes the replies to their queries, and returns the new calls. If no call is in flight afterwards, all queries
    /// have ended.
    pub(crate) fn advance(&mut self, queries: &mut Queries<impl Query>, now: Now) -> Vec<Call> {
        let mut calls = Vec::new();
        for (&to, query) in queries {
            self.replies.remove(&to).into_iter().for_each(|reply| query.on_reply(reply));
            while !self.in_flight.contains_key(&to)
                && let Some(request) = query.next_request(now)
            {
                let of_api = if request.api() == ApiKey::DescribeShareGroupOffsets {
                    self.failed_share_offsets.get(&to)
                } else {
                    None
                };
                if let Some(error) = self.failed.get(&to).or(of_api) {
                    query.on_reply(Err(*error));
                } else {
                    self.in_flight.insert(to, request.api());
                    calls.push(Call { to, request });
                }
            }
        }

        calls
    }

    pub(crate) fn has_calls_in_flight(&self) -> bool {
        !self.in_flight.is_empty()
    }
}
