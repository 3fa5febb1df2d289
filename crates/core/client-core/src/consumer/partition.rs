//! The fetch state of an assigned partition.
//!
//! | state | event | next |
//! |---|---|---|
//! | `Initializing` | the coordinator returns a committed offset | `Fetching` |
//! | `Initializing` | no committed offset | `Resetting` or `AwaitingSeek` |
//! | `Fetching` | the position is out of range | `Resetting` or `AwaitingSeek` |
//! | `Fetching` | the log was truncated | `Fetching` at the divergent offset, or `AwaitingSeek` |
//! | `Resetting` | the leader returns the offset | `Fetching` |
//! | `Resetting` | the position was out of range, and the leader changes | `Fetching` at that position |
//! | any | a seek | `Fetching` or `Resetting` |
//! | any | the topic was re-created (unless it was assigned by id) | `Initializing` |
//! | `Initializing` | the topic id changes back, and the coordinator accepts it | the state before the id changed |
//!
//! Where the table lists `AwaitingSeek`, the partition enters that state if `auto.offset.reset` is `none`.

use alloc::collections::VecDeque;

use ottla_protocol::fetch::OffsetSpec;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp, TopicId};

use super::event::PositionReason;
use super::record::{CompletedFetch, ConsumerRecord, CorruptBatch, Position};
use crate::metadata::Leader;
use crate::topic::TopicPartition;

/// The target of a seek.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SeekTo {
    /// A specific offset. If it is out of range, `auto.offset.reset` applies.
    Offset(Offset),
    /// The log start offset.
    Earliest,
    /// The high watermark or, with `read_committed`, the last stable offset.
    Latest,
    /// The first record with at least this timestamp, or [`Self::Latest`] if there is none (KIP-79).
    Time(Timestamp),
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum FetchState {
    #[default]
    Initializing,
    Resetting(OffsetSpec, PositionReason),
    Fetching(Position),
    AwaitingSeek,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Partition {
    /// Zero until the topic id is known.
    pub(super) topic_id: TopicId,
    pub(super) state: FetchState,
    /// The committed offset, or `None` if there is none or the consumer cannot be sure of its value.
    pub(super) committed: Option<Offset>,
    pub(super) leader: Option<Leader>,
    /// Whether the current leader has confirmed that its log does not diverge before the position.
    pub(super) is_validated: bool,
    /// The position that the current leader has reported as out of range, while the partition is `Resetting`.
    pub(super) rejected: Option<Position>,
    /// The preferred read replica and the time in µs at which the leader returned it (KIP-392).
    pub(super) read_replica: Option<(NodeId, u64)>,
    /// The id of the in-flight request. Responses to any other request are stale.
    pub(super) request: Option<u64>,
    /// The id of the last fetch that returned records for this partition.
    pub(super) served_by: u64,
    pub(super) failures: u32,
    pub(super) retry_us: u64,
    pub(super) is_paused: bool,
    /// Whether the next fetch waits until the buffer is empty.
    pub(super) must_drain: bool,
    /// The high watermark or last stable offset in the latest fetch response.
    pub(super) end_offset: Option<Offset>,
    /// The position at which the end of the partition was last reported.
    pub(super) reported_end: Option<Offset>,
    /// The fetches whose records the application has not received yet, oldest first. A fetch is removed as soon as it
    /// has no records left.
    buffer: VecDeque<CompletedFetch>,
    /// The topic id and state before [`Self::restart`]. Kept only while the partition is `Initializing`.
    previous: Option<(TopicId, FetchState)>,
}

impl Partition {
    pub(super) fn new(topic_id: TopicId) -> Self {
        Self { topic_id, ..Self::default() }
    }

    pub(super) const fn position(&self) -> Option<Position> {
        if let FetchState::Fetching(position) = self.state { Some(position) } else { None }
    }

    /// Returns where the next fetch starts. It is ahead of the position while records are buffered.
    pub(super) fn fetch_position(&self) -> Option<Position> {
        self.buffer.back().map(|fetch| fetch.end).or(self.position())
    }

    pub(super) fn leader_epoch(&self) -> Option<LeaderEpoch> {
        self.leader?.epoch
    }

    /// Changes the state and discards everything tied to the old position, including buffered records.
    pub(super) fn transition_to(&mut self, state: FetchState) {
        *self = Self {
            state,
            committed: self.committed,
            leader: self.leader,
            retry_us: self.retry_us,
            is_paused: self.is_paused,
            ..Self::new(self.topic_id)
        };
    }

    pub(super) fn update_leader(&mut self, leader: Leader) {
        if self.leader.replace(leader) != Some(leader) {
            self.is_validated = false;
            self.read_replica = None;
            self.request = None;
            self.failures = 0;
            self.retry_us = 0;
            self.end_offset = None;

            // Each replica applies retention on its own, so the new leader may still have the position. A reset to its
            // log start offset would then go backward.
            self.state = self.rejected.take().map_or(self.state, FetchState::Fetching);
        }
    }

    /// Starts over on a re-created topic.
    ///
    /// Topic ids have no order, so stale metadata that still lists a deleted topic looks like a re-creation. The state
    /// is therefore saved, in case the id changes back.
    pub(super) fn restart(&mut self, topic_id: TopicId) {
        let previous =
            if self.state == FetchState::Initializing { self.previous } else { Some((self.topic_id, self.state)) };
        *self = Self { previous, is_paused: self.is_paused, ..Self::new(topic_id) };
    }

    /// Returns the state that [`Self::restart`] saved, if it belongs to the topic with this id.
    pub(super) fn saved_state(&self, topic_id: TopicId) -> Option<FetchState> {
        self.previous.filter(|(id, _)| *id == topic_id).map(|(_, state)| state)
    }

    pub(super) fn has_records(&self) -> bool {
        !self.buffer.is_empty()
    }

    /// Returns the ids of the requests whose records are buffered, oldest first.
    pub(super) fn buffered_fetches(&self) -> impl Iterator<Item = u64> {
        self.buffer.iter().map(|fetch| fetch.request)
    }

    /// Appends a fetch that started at [`Self::fetch_position`].
    pub(super) fn buffer(&mut self, fetched: CompletedFetch) {
        self.must_drain = false;
        if !fetched.is_exhausted() {
            self.served_by = fetched.request;
            self.buffer.push_back(fetched);
        } else if let Some(last) = self.buffer.back_mut() {
            last.end = fetched.end;
        } else {
            self.state = FetchState::Fetching(fetched.end);
        }
    }

    /// Passes up to `max_records` records of one batch to `sink`, and advances the position past them. Returns the
    /// number of records. If the batch is corrupt, the whole buffer is discarded.
    pub(super) fn drain_oldest_fetch(
        &mut self,
        name: &TopicPartition,
        max_records: usize,
        sink: &mut impl FnMut(ConsumerRecord),
    ) -> Result<usize, CorruptBatch> {
        let (Some(fetch), FetchState::Fetching(position)) = (self.buffer.front_mut(), &mut self.state) else {
            return Ok(0);
        };
        let Ok(records) = fetch.next_records(name, position.offset) else {
            self.buffer.clear();
            return Err(CorruptBatch);
        };

        let count = max_records.min(records.len());
        for record in records.by_ref().take(count) {
            *position = Position { offset: record.offset.next(), epoch: record.leader_epoch };
            sink(record);
        }

        if fetch.is_exhausted() {
            *position = fetch.end;
            self.buffer.pop_front();
        }

        Ok(count)
    }
}
