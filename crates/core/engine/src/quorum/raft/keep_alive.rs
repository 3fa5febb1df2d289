//! Keeps a follower in contact with its leader during a slow write.
//!
//! A follower's next fetch acknowledges the records that it is writing, so that fetch must wait for the flush. On a
//! saturated disk, a flush can outlast the fetch timeout and the leader's check-quorum timeout. An election would not
//! help, because votes need flushes too. The follower therefore repeats its previous fetch, which acknowledges nothing
//! new, and discards the records in the response.

use ottla_protocol::messages::FetchResponse;

use super::log_end::LogEnd;
use super::messages::{self, FetchPosition, FetchResult};
use super::peers::RequestState;
use super::{Raft, Role};
use crate::interface::peer::CallId;
use crate::primitives::time::{Mono, Now};

/// The number of repeated fetches per fetch timeout.
const REPEATS_PER_TIMEOUT: i64 = 4;

/// The state of the fetch that a follower repeats while it writes fetched records.
#[derive(Debug, Clone, Copy)]
pub(super) struct KeepAlive {
    /// The log's last epoch and end offset before the fetched records were appended.
    log_end: LogEnd,
    pub(super) request: RequestState,
}

impl Raft {
    /// Schedules a repeat of the last fetch. Call this before appending the fetched records.
    pub(super) fn start_keep_alive(&mut self, now: Now) {
        let log_end = self.log.end();
        let request = RequestState::Due(self.next_keep_alive(now));
        if let Role::Follower(follower) = &mut self.role {
            follower.keep_alive = Some(KeepAlive { log_end, request });
        }
    }

    pub(super) fn maybe_send_keep_alive(&mut self, now: Now) {
        let Role::Follower(follower) = &self.role else { unreachable!("the caller is a follower") };
        let Some(KeepAlive { log_end, .. }) =
            follower.keep_alive.filter(|keep_alive| keep_alive.request.is_due(now.mono))
        else {
            return;
        };

        // Repeat the fetch only if the log is persisted up to the fetch offset. Observers do not flush, so the log may
        // be unflushed if the fetched records have just turned this member into a voter.
        let request = if self.is_persisted(log_end.offset) {
            let position = FetchPosition { log_end, max_wait_ms: 0, ..self.fetch_position() };
            let body = messages::build_fetch_request(&self.setup.cluster_id, position);
            RequestState::Sent(self.calls.send(&follower.endpoint, body))
        } else {
            RequestState::Due(self.next_keep_alive(now))
        };

        if let Role::Follower(follower) = &mut self.role {
            follower.keep_alive = Some(KeepAlive { log_end, request });
        }
    }

    /// Returns whether `id` is the repeated fetch in flight.
    pub(super) fn is_keep_alive(&self, id: CallId) -> bool {
        let Role::Follower(follower) = &self.role else { return false };
        follower.keep_alive.is_some_and(|keep_alive| keep_alive.request == RequestState::Sent(id))
    }

    /// Handles the response to the repeated fetch, or its failure (`None`). Only a success extends the fetch timeout.
    pub(super) fn on_keep_alive_response(&mut self, now: Now, response: Option<FetchResponse>) {
        let request = RequestState::Due(self.next_keep_alive(now));
        let Role::Follower(follower) = &mut self.role else { unreachable!("`is_keep_alive` has matched the role") };
        follower.keep_alive = follower.keep_alive.map(|keep_alive| KeepAlive { request, ..keep_alive });

        if matches!(response.and_then(messages::parse_fetch_response), Some((FetchResult::Records(_), _))) {
            follower.deadline = now.mono.plus_ms(self.setup.timeouts.fetch_ms);
        }
    }

    fn next_keep_alive(&self, now: Now) -> Mono {
        now.mono.plus_ms((self.setup.timeouts.fetch_ms / REPEATS_PER_TIMEOUT).max(1))
    }
}
