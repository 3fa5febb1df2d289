//! Restores a recovering voter's log while the quorum has no leader (docs/adr/0020-metadata-repair.md).
//!
//! If a majority of the voters is damaged, none of them may have a complete log, although every batch is intact on one
//! of them. Each voter keeps the intact batches from beyond its damage. It fetches the missing batches from any other
//! voter with the debugging replica id, and then continues with its own.
//!
//! A batch is appended only if it is known to follow the log's last epoch and end offset. The log therefore always
//! remains a prefix of some leader's log, as Raft requires.

use bytes::Bytes;
use ottla_protocol::fetch::DEBUGGING_REPLICA_ID;
use ottla_protocol::ids::LeaderEpoch;
use ottla_protocol::messages::{FetchRequest, FetchResponse};
use ottla_protocol::records::{Records, batches};

use super::follower::FetchState;
use super::log::{LOAD_BYTES, LoadPurpose};
use super::log_end::LogEnd;
use super::messages::{self, FetchPosition, FetchResult};
use super::peers::RequestState;
use super::{Fatal, Raft, Role};
use crate::interface::effect::Effects;
use crate::interface::input::RequestId;
use crate::interface::peer::CallId;
use crate::primitives::time::{Mono, Now};

/// The pause after a fetch that returned nothing, in ms.
const RETRY_MS: i64 = 100;

/// The intact batches from beyond this member's damage, and its search for the missing ones.
#[derive(Debug)]
pub(super) struct Salvage {
    pub(super) batches: Bytes,
    request: RequestState,
    /// The log end in the latest fetch.
    requested_from: LogEnd,
    /// The number of fetches so far, which selects the next voter.
    attempts: usize,
}

impl Default for Salvage {
    fn default() -> Self {
        let request = RequestState::Due(Mono::default());
        Self { batches: Bytes::new(), request, requested_from: Default::default(), attempts: 0 }
    }
}

impl Salvage {
    /// Returns the contiguous batches that are known to continue a log with this `end`, up to about [`LOAD_BYTES`].
    fn continuation(&self, end: LogEnd) -> Bytes {
        let Some(from) = self.find_continuation(end) else { return Bytes::new() };

        let mut size_bytes = 0;
        let mut next = end.offset;
        for view in batches(&self.batches[from..]).map_while(Result::ok) {
            if view.header().base_offset != next || size_bytes >= LOAD_BYTES as usize {
                break;
            }

            size_bytes += view.bytes().len();
            next = view.header().next_offset();
        }

        self.batches.slice(from..from + size_bytes)
    }

    /// Returns the position of the batch that follows `end`. An equal offset alone does not prove that: either the
    /// batch has the epoch of `end`, which has only one leader, or the salvaged batch before it ends exactly at `end`.
    fn find_continuation(&self, end: LogEnd) -> Option<usize> {
        let mut position = 0;
        let mut previous_end = None;
        for view in batches(&self.batches).map_while(Result::ok) {
            let header = view.header();
            let epoch = header.leader_epoch.map_or(0, LeaderEpoch::get);
            if header.base_offset == end.offset && (epoch == end.epoch || previous_end == Some(end)) {
                return Some(position);
            }

            position += view.bytes().len();
            previous_end = Some(LogEnd { epoch, offset: header.next_offset() });
        }

        None
    }
}

impl Raft {
    /// Returns when [`Self::tick_salvage`] is next due.
    pub(super) fn salvage_deadline(&self) -> Option<Mono> {
        let due = self.salvage.request.due()?;
        self.needs_salvage().then_some(due)
    }

    fn needs_salvage(&self) -> bool {
        let is_leaderless = match &self.role {
            Role::Unattached(_) | Role::Prospective(_) => true,
            Role::Follower(it) => !it.has_fetched && matches!(it.fetch_state, FetchState::Due(_) | FetchState::Sent(_)),
            Role::Starting | Role::Candidate(_) | Role::Leader(_) | Role::Resigned(_) => false,
        };
        let lacks_records = self.log.end() < self.claimed_log_end() || self.lacks_voters();
        is_leaderless && lacks_records && self.log.check_appends().is_ok()
    }

    /// Extends the log with this member's own salvaged batches, or else fetches from the next voter.
    pub(super) fn tick_salvage(&mut self, now: Now, effects: &mut Effects) {
        if !self.salvage.request.is_due(now.mono) || !self.needs_salvage() {
            return;
        }

        self.salvage.request = RequestState::Due(now.mono.plus_ms(RETRY_MS));
        let own = self.salvage.continuation(self.log.end());
        // Batches that cannot be decoded are fetched like missing ones. Nothing is appended in that case.
        if !own.is_empty() && self.append_fetched(now, &Records::Memory(own), effects).is_ok() {
            return;
        }

        let peers = self.peer_endpoints();
        if peers.is_empty() {
            return;
        }

        let position = FetchPosition { replica: None, max_wait_ms: 0, ..self.fetch_position() };
        let mut request = messages::build_fetch_request(&self.setup.cluster_id, position);
        request.replica_state.replica_id = DEBUGGING_REPLICA_ID;

        let to = &peers[self.salvage.attempts % peers.len()];
        self.salvage.request = RequestState::Sent(self.calls.send(to, request));
        self.salvage.requested_from = position.log_end;
        self.salvage.attempts += 1;
    }

    /// Handles a Fetch response, or a failed request (`None`), if it belongs to [`Self::tick_salvage`].
    pub(super) fn on_salvage_response(
        &mut self,
        now: Now,
        id: CallId,
        response: Option<&FetchResponse>,
        effects: &mut Effects,
    ) -> Result<(), Fatal> {
        if self.salvage.request != RequestState::Sent(id) {
            return Ok(());
        }

        self.salvage.request = RequestState::Due(now.mono.plus_ms(RETRY_MS));
        match response.cloned().and_then(messages::parse_fetch_response) {
            Some((FetchResult::Records(records), _))
                if self.needs_salvage() && self.log.end() == self.salvage.requested_from =>
            {
                self.append_fetched(now, &records, effects)
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Serves a Fetch request if it comes from another voter's [`Self::tick_salvage`]. Returns whether it did.
    pub(super) fn serve_salvage(
        &mut self,
        request: RequestId,
        body: &FetchRequest,
        log_end: LogEnd,
        effects: &mut Effects,
    ) -> bool {
        if body.replica_state.replica_id != DEBUGGING_REPLICA_ID {
            return false;
        }

        if self.log.continues(log_end) {
            self.log.load(log_end.offset, LoadPurpose::Fetch(request, None), effects);
        } else {
            let salvaged = self.salvage.continuation(log_end);
            self.send_fetch_response(request, FetchResult::Records(Records::Memory(salvaged)));
        }

        true
    }
}
