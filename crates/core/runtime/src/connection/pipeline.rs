//! A connection's in-flight requests. They complete in any order, and their responses are sent in request order.

use std::collections::VecDeque;

use ottla_engine::effect::Response;
use ottla_engine::input::RequestId;
use ottla_protocol::frame::{EncodedFrame, encode_response};
use ottla_protocol::messages::ApiKey;

/// The maximum number of in-flight requests per connection.
const MAX_IN_FLIGHT: usize = 128;

/// What a connection remembers of a request.
#[derive(Debug, Clone, Copy)]
pub struct RequestHead {
    /// The request's id in the engine.
    pub id: RequestId,
    /// The correlation id of the response.
    pub correlation_id: i32,
    /// The version of the response.
    pub version: i16,
    /// The request's API, if later requests of the same API may be pipelined behind it.
    pub pipelined_api: Option<ApiKey>,
}

/// The result of a request.
#[derive(Debug)]
pub enum Outcome {
    /// The engine's response, not yet encoded.
    Response(Response),
    /// An encoded response.
    Frame(EncodedFrame),
}

/// An in-flight request.
#[derive(Debug)]
pub struct Slot<T> {
    /// The request.
    pub head: RequestHead,
    /// The result, once the request has completed.
    pub outcome: Option<Outcome>,
    /// What the driver keeps until the response is due.
    pub held: T,
}

/// The in-flight requests of one connection. Each has a sequence number.
#[derive(Debug)]
pub struct Pipeline<T> {
    /// The sequence number of the oldest slot.
    first: u64,
    slots: VecDeque<Slot<T>>,
}

impl RequestHead {
    /// Encodes a response. If that fails, the outcome closes the connection.
    #[must_use]
    pub fn encode(&self, response: Response) -> Outcome {
        match response {
            Response::Body(body) => match encode_response(self.correlation_id, self.version, &body) {
                Ok(frame) => Outcome::Frame(frame),
                Err(error) => Outcome::Response(Response::close(format!("cannot encode the response: {error}"))),
            },
            response @ (Response::Silent | Response::Close(_)) => Outcome::Response(response),
        }
    }
}

impl<T> Default for Pipeline<T> {
    fn default() -> Self {
        Self { first: 0, slots: VecDeque::new() }
    }
}

impl<T> Pipeline<T> {
    /// Returns whether the request in `frame` may start now. Most requests must wait for the earlier ones, in order to
    /// observe their effects.
    #[must_use]
    pub fn may_start(&self, frame: &[u8]) -> bool {
        let api = api_of(frame).and_then(pipelined);
        // Either all slots have the same API, or there is only one.
        self.slots.len() < MAX_IN_FLIGHT
            && self.slots.back().is_none_or(|it| api.is_some() && it.head.pipelined_api == api)
    }

    /// Adds a request and returns its sequence number.
    pub fn push(&mut self, head: RequestHead, held: T) -> u64 {
        self.slots.push_back(Slot { head, outcome: None, held });
        self.first + self.slots.len() as u64 - 1
    }

    /// Returns a request that is still waiting for its result.
    pub fn pending(&mut self, number: u64) -> Option<&mut Slot<T>> {
        let index = usize::try_from(number.checked_sub(self.first)?).ok()?;
        self.slots.get_mut(index).filter(|slot| slot.outcome.is_none())
    }

    /// Sets the result of a request, unless the connection has closed.
    pub fn complete(&mut self, number: u64, outcome: Outcome) {
        if let Some(slot) = self.pending(number) {
            slot.outcome = Some(outcome);
        }
    }

    /// Returns the *due* responses: those whose requests have completed, as have all earlier ones.
    pub fn due(&mut self) -> impl Iterator<Item = (&RequestHead, &mut Outcome)> {
        self.slots.iter_mut().map_while(|slot| Some((&slot.head, slot.outcome.as_mut()?)))
    }

    /// Removes and returns the first due response.
    pub fn pop(&mut self) -> Option<(RequestHead, Outcome)> {
        let outcome = self.slots.front_mut()?.outcome.take()?;
        self.first += 1;
        self.slots.pop_front().map(|slot| (slot.head, outcome))
    }

    /// Returns the number of requests, including the completed ones whose response has not been taken.
    #[must_use]
    pub fn in_flight(&self) -> usize {
        self.slots.len()
    }

    /// Returns the request in flight, unless it is an append. A client can make such a request wait as long as it
    /// likes.
    #[must_use]
    pub fn parked(&self) -> Option<&Slot<T>> {
        self.slots.front().filter(|slot| slot.head.pipelined_api.is_none())
    }

    /// Ends the pipeline of a closed connection. Returns the requests that have not completed.
    #[must_use]
    pub fn into_pending(self) -> Vec<RequestId> {
        self.slots.into_iter().filter(|slot| slot.outcome.is_none()).map(|slot| slot.head.id).collect()
    }
}

/// Returns the API of a request frame that has no length prefix.
pub(super) fn api_of(frame: &[u8]) -> Option<ApiKey> {
    ApiKey::from_code(i16::from_be_bytes(*frame.first_chunk()?))
}

/// Returns `api` if its requests may be pipelined. That is safe for requests that only append to logs, because each log
/// keeps its appends in order.
pub(super) fn pipelined(api: ApiKey) -> Option<ApiKey> {
    matches!(api, ApiKey::Produce | ApiKey::OffsetCommit | ApiKey::WriteShareGroupState).then_some(api)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SILENT: Outcome = Outcome::Response(Response::Silent);

    fn push(pipeline: &mut Pipeline<()>, id: u64, api: ApiKey) -> u64 {
        pipeline
            .push(RequestHead { id: RequestId(id), correlation_id: 0, version: 0, pipelined_api: pipelined(api) }, ())
    }

    #[test]
    fn responses_are_released_in_request_order() {
        let mut pipeline = Pipeline::default();
        let numbers = [0, 1, 2].map(|id| push(&mut pipeline, id, ApiKey::Produce));
        pipeline.complete(numbers[2], SILENT);
        assert!(pipeline.pop().is_none());
        pipeline.complete(numbers[0], SILENT);
        assert_eq!(pipeline.due().count(), 1);
        assert_eq!(pipeline.pop().unwrap().0.id, RequestId(0));
        pipeline.complete(numbers[0], SILENT);
        assert!(pipeline.pop().is_none());
        assert_eq!(pipeline.into_pending(), [RequestId(1)]);
    }

    #[test]
    fn only_a_bounded_number_of_appends_of_one_api_are_pipelined() {
        let apis = [ApiKey::Produce, ApiKey::OffsetCommit, ApiKey::Metadata];
        let may_start = |pipeline: &Pipeline<()>| apis.map(|api| pipeline.may_start(&api.code().to_be_bytes()));
        assert_eq!(may_start(&Pipeline::default()), [true; 3]);
        for (api, expected) in apis.into_iter().zip([[true, false, false], [false, true, false], [false; 3]]) {
            let mut pipeline = Pipeline::default();
            push(&mut pipeline, 0, api);
            assert_eq!(may_start(&pipeline), expected, "{api:?}");
            (1..MAX_IN_FLIGHT as u64).for_each(|id| _ = push(&mut pipeline, id, api));
            assert_eq!(may_start(&pipeline), [false; 3]);
        }
    }
}
