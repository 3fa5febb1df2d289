//! Applies the responses to OffsetFetch, ListOffsets, OffsetForLeaderEpoch and Fetch to the partitions.

use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::fetch::OffsetSpec;
use ottla_protocol::messages::{ApiKey, ResponseBody};

use super::Consumer;
use super::config::AutoOffsetReset;
use super::event::{ConsumerEvent, PositionReason};
use super::partition::FetchState;
use super::partitions::Slot;
use super::record::{CompletedFetch, Position};
use super::results::{PartitionResponse, PartitionResults};
use super::session::is_session_error;
use crate::error::INCOMPLETE_RESPONSE;
use crate::network::{Call, Peer, Response};

impl Consumer {
    pub(super) fn handle_query_response(&mut self, number: u64, call: Call, response: &Response) {
        let omitted = if call.api == ApiKey::Fetch {
            self.advance_session(call.peer, response)
        } else {
            Err(INCOMPLETE_RESPONSE)
        };

        let mut results = match response {
            Ok(body) => PartitionResults::new(body, self.config.isolation_level, omitted),
            Err(error) => PartitionResults::uniform(Err(*error)),
        };

        let has_records = results.has_records();
        for slot in 0..self.partitions.len() {
            let (name, partition) = self.partitions.at_mut(slot);
            if partition.request.take_if(|awaited| *awaited == number).is_none() {
                continue;
            }

            // Skip the 1 ms delay between requests if the response contained records.
            if has_records {
                partition.retry_us = 0;
            }

            let result = results.take(name, partition.topic_id);
            if let Err(error) = result.and_then(|it| self.handle_partition_response(slot, number, call.peer, it)) {
                let partition = self.partitions.at_mut(slot).1;
                if error == ErrorCode::CorruptMessage && partition.has_records() {
                    // Deliver the intact records first. The next fetch then fails again.
                    partition.must_drain = true;
                } else {
                    self.handle_partition_error(slot, call.api, error);
                }
            }
        }
    }

    pub(super) fn set_position(&mut self, slot: Slot, position: Position, reason: PositionReason) {
        let (name, partition) = self.partitions.at_mut(slot);
        partition.transition_to(FetchState::Fetching(position));
        let partition = name.clone();
        self.events.push_back(ConsumerEvent::Positioned { partition, offset: position.offset, reason });
    }

    pub(super) fn handle_partition_error(&mut self, slot: Slot, api: ApiKey, error: ErrorCode) {
        let (name, partition) = self.partitions.at_mut(slot);
        // A follower may just be lagging, so only `OFFSET_OUT_OF_RANGE` from the leader resets the position.
        let is_from_leader = partition.read_replica.take().is_none();
        if error == ErrorCode::OffsetOutOfRange && is_from_leader {
            // Delay the reset until the application has read the buffered records. A reset would discard them, and the
            // broker may no longer have them.
            partition.must_drain = partition.has_records();
            if !partition.must_drain {
                self.reset(slot, Some(PositionReason::OutOfRange));
            }
            return;
        }

        let name = name.clone();
        partition.request = None;
        partition.failures = partition.failures.saturating_add(1);
        partition.retry_us = self.network.retry_at(partition.failures);
        self.network.metadata.request_update();

        if api == ApiKey::OffsetFetch {
            self.coordinator.observe(&mut self.network, Some(error));
            if self.handle_membership_error(error) {
                return;
            }
        }

        if error == ErrorCode::CorruptMessage || !(error.is_retriable() || error == ErrorCode::OffsetOutOfRange) {
            self.events.push_back(ConsumerEvent::Error { partition: Some(name), error });
        }
    }

    /// Applies `auto.offset.reset`. `reason` is `None` when there is no committed offset.
    pub(super) fn reset(&mut self, slot: Slot, reason: Option<PositionReason>) {
        let (name, partition) = self.partitions.at_mut(slot);
        let position = partition.position();

        partition.transition_to(match self.config.auto_offset_reset {
            AutoOffsetReset::Earliest => {
                FetchState::Resetting(OffsetSpec::Earliest, reason.unwrap_or(PositionReason::Earliest))
            }
            AutoOffsetReset::Latest => {
                FetchState::Resetting(OffsetSpec::Latest, reason.unwrap_or(PositionReason::Latest))
            }
            AutoOffsetReset::None => {
                let error = ErrorCode::OffsetOutOfRange;
                self.events.push_back(ConsumerEvent::Error { partition: Some(name.clone()), error });
                FetchState::AwaitingSeek
            }
        });
        partition.rejected = if partition.state == FetchState::AwaitingSeek { None } else { position };
    }

    /// Updates the broker's fetch session, and returns the result for the partitions that the response omits.
    fn advance_session(&mut self, peer: Peer, response: &Response) -> Result<PartitionResponse, ErrorCode> {
        let session = self.sessions.entry(peer).or_default();
        let was_incremental = session.is_incremental();

        let outcome = match response {
            Ok(ResponseBody::Fetch(response)) => check(response.error_code).map(|()| response.session_id),
            Ok(_) => Err(INCOMPLETE_RESPONSE),
            Err(error) => Err(*error),
        };
        match outcome {
            Ok(session_id) if self.config.enable_fetch_sessions => session.advance(session_id),
            _ => session.restart(),
        }

        match outcome {
            Ok(_) if was_incremental => Ok(PartitionResponse::Unchanged),
            // A throttled response to a full fetch contains no partitions.
            Ok(_) => Err(ErrorCode::ThrottlingQuotaExceeded),
            Err(error) if was_incremental && is_session_error(error) => Ok(PartitionResponse::Unchanged),
            Err(error) => Err(error),
        }
    }

    fn handle_partition_response(
        &mut self,
        slot: Slot,
        number: u64,
        peer: Peer,
        result: PartitionResponse,
    ) -> Result<(), ErrorCode> {
        let (name, partition) = self.partitions.at_mut(slot);
        match (result, partition.state, peer) {
            (PartitionResponse::Committed { position, topic_id }, ..) => {
                partition.committed = position.map(|it| it.offset).or(partition.committed);

                // Only a response with a topic id shows that the topic still exists. Resuming without one could commit
                // a deleted topic's position to its successor.
                match (partition.saved_state(topic_id), position) {
                    (Some(state), _) => partition.transition_to(state),
                    (None, Some(position)) => self.set_position(slot, position, PositionReason::Committed),
                    (None, None) => self.reset(slot, None),
                }
            }
            (PartitionResponse::Listed(None), FetchState::Resetting(OffsetSpec::Timestamp(_), reason), _) => {
                partition.transition_to(FetchState::Resetting(OffsetSpec::Latest, reason));
            }
            (PartitionResponse::Listed(position), FetchState::Resetting(_, reason), _) => {
                self.set_position(slot, position.ok_or(ErrorCode::OffsetNotAvailable)?, reason);
            }
            (PartitionResponse::EpochEnd(end), FetchState::Fetching(position), _)
                if self.config.auto_offset_reset == AutoOffsetReset::None
                    && end.is_none_or(|end| end.offset < position.offset) =>
            {
                partition.transition_to(FetchState::AwaitingSeek);
                self.events.push_back(ConsumerEvent::LogTruncated {
                    partition: name.clone(),
                    fetch_offset: position.offset,
                    divergent_offset: end.map(|end| end.offset),
                });
            }
            (PartitionResponse::EpochEnd(Some(end)), FetchState::Fetching(position), _)
                if end.offset < position.offset =>
            {
                self.set_position(slot, end, PositionReason::Truncated);
            }
            // Either the position is valid, or the leader has no entry for the position's leader epoch. In the second
            // case, the next fetch detects whether the position is out of range.
            (PartitionResponse::EpochEnd(_), ..) => partition.is_validated = true,
            (PartitionResponse::PreferredReadReplica(replica), ..) => {
                partition.read_replica = Some((replica, self.network.clock.now_us()))
            }
            (PartitionResponse::Records { bytes, aborted, end_offset }, _, Peer::Broker(broker)) => {
                let Some(from) = partition.fetch_position() else { return Ok(()) };
                partition.buffer(CompletedFetch::new(&bytes, aborted, from, number, broker)?);
                partition.is_validated = true;
                partition.failures = 0;
                partition.end_offset = end_offset;
            }
            (PartitionResponse::Unchanged, ..) => partition.failures = 0,
            // Unreachable in practice. A response always matches the partition's state, because every state transition
            // invalidates the in-flight request.
            (PartitionResponse::Listed(_) | PartitionResponse::Records { .. }, ..) => {}
        }

        Ok(())
    }
}
