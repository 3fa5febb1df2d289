//! Persists the changes of a share-partition, and confirms that its state is still current.
//!
//! One operation is in flight at a time. A write carries all changes since the previous one, and those of a failed
//! write.

use alloc::vec::Vec;
use core::mem::take;
use core::ops::Range;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, Offset};

use super::window::{State, Window};
use crate::calls::persister::{ShareState, StateOperation};
use crate::interface::input::RequestId;
use crate::primitives::time::Mono;

/// The delay after a failed operation. The persister has already retried it for a while.
const RETRY_MS: i64 = 500;

#[derive(Debug)]
pub(super) struct Writer {
    pub(super) leader_epoch: LeaderEpoch,
    state_epoch: i32,
    /// The offsets whose state the next write carries.
    pub(super) changed: Vec<Range<Offset>>,
    /// The requests whose acknowledgements the next write carries.
    pub(super) requests: Vec<RequestId>,
    in_flight: Option<InFlight>,
    pub(super) retry_at: Option<Mono>,
    /// The number of operations submitted so far.
    submitted: u64,
    /// The number of the latest operation that has succeeded.
    pub(super) succeeded: u64,
    /// The latest time at which the share coordinator is known to have had this state, and its start offset then.
    /// `None` if the start offset is not persisted yet, or the latest operation has failed.
    confirmed: Option<(Mono, Offset)>,
    /// The time since which a request needs the state to be confirmed.
    confirm_since: Option<Mono>,
}

#[derive(Debug)]
struct InFlight {
    submitted_at: Mono,
    /// The start offset that the coordinator has if the operation succeeds.
    start_offset: Offset,
    /// The offsets that a write carries, or `None` for a read.
    changed: Option<Vec<Range<Offset>>>,
}

impl Writer {
    /// `read_at` is when `state` was requested, or `None` if its start offset has only just been chosen.
    pub(super) fn new(leader_epoch: LeaderEpoch, state: &ShareState, read_at: Option<Mono>) -> Self {
        Self {
            leader_epoch,
            state_epoch: state.state_epoch,
            changed: Vec::new(),
            requests: Vec::new(),
            in_flight: None,
            retry_at: None,
            submitted: 0,
            succeeded: 0,
            confirmed: read_at.zip(state.start_offset),
            confirm_since: None,
        }
    }

    /// Returns the number of the write that will carry a change that is made now.
    pub(super) const fn next_write(&self) -> u64 {
        self.submitted + 1
    }

    pub(super) const fn is_idle(&self) -> bool {
        self.changed.is_empty() && self.confirmed.is_some() && self.in_flight.is_none()
    }

    /// Returns whether the share coordinator has confirmed the state at or after `time`. If not, arranges for that. The
    /// confirmation fails if the state has been reset or deleted, or if another broker has become the leader.
    pub(super) fn confirm_since(&mut self, time: Mono) -> bool {
        let is_confirmed = self.confirmed.is_some_and(|(at, _)| at >= time);
        if !is_confirmed {
            self.confirm_since = self.confirm_since.max(Some(time));
        }
        is_confirmed
    }

    /// Returns the next operation, if one is due, and the requests that wait for it.
    pub(super) fn begin(&mut self, window: &Window, now: Mono) -> Option<(StateOperation, Vec<RequestId>)> {
        if self.in_flight.is_some() || self.retry_at.is_some() || (self.is_idle() && self.confirm_since.is_none()) {
            return None;
        }

        self.submitted += 1;
        let leader_epoch = self.leader_epoch;
        // A group that was deleted and created again can have the same state epoch, so a write would not notice.
        if self.changed.is_empty()
            && let Some((_, start_offset)) = self.confirmed
        {
            self.in_flight = Some(InFlight { submitted_at: now, start_offset, changed: None });
            return Some((StateOperation::Read { leader_epoch }, Vec::new()));
        }

        let mut changed = take(&mut self.changed);
        let state = ShareState {
            state_epoch: self.state_epoch,
            start_offset: Some(window.start()),
            delivery_complete_count: i32::try_from(window.count(State::is_terminal)).unwrap_or(i32::MAX),
            batches: window.to_state_batches(&mut changed),
        };

        self.in_flight = Some(InFlight { submitted_at: now, start_offset: window.start(), changed: Some(changed) });
        Some((StateOperation::Write { leader_epoch, state }, take(&mut self.requests)))
    }

    /// Handles the result of the operation in flight. Returns whether a request has waited for a confirmation.
    pub(super) fn end(&mut self, result: &Result<ShareState, ErrorCode>, now: Mono) -> Result<bool, ErrorCode> {
        let InFlight { submitted_at, start_offset, changed } = self.in_flight.take().expect("a result arrives once");
        match result {
            Ok(stored)
                if changed.is_none()
                    && (stored.state_epoch, stored.start_offset) != (self.state_epoch, Some(start_offset)) =>
            {
                Err(ErrorCode::FencedStateEpoch)
            }
            Ok(_) => {
                self.confirmed = Some((submitted_at, start_offset));
                self.succeeded = self.submitted;
                Ok(self.confirm_since.take_if(|since| *since <= submitted_at).is_some())
            }
            Err(code) => {
                self.confirmed = None;
                self.retry_at = Some(now.plus_ms(RETRY_MS));
                self.changed.extend(changed.into_iter().flatten());
                Err(*code)
            }
        }
    }
}
