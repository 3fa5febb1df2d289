//! The share session with one broker. The broker ties the session and the member's locks to the connection.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::share_acknowledge_request::{self, AcknowledgePartition, AcknowledgeTopic};
use ottla_protocol::messages::share_fetch_request::{self, FetchPartition, FetchTopic, ForgottenTopic};
use ottla_protocol::messages::{ShareAcknowledgeRequest, ShareFetchRequest};

use super::locks::{Acknowledgement, Locks, runs};
use super::record::PartitionKey;
use crate::topic::TopicPartition;

/// The epoch of the ShareFetch that opens a session.
const OPENING_EPOCH: i32 = 0;
/// The epoch of the request that closes a session.
const CLOSING_EPOCH: i32 = -1;

pub(super) type Partitions = OrdMap<PartitionKey, TopicPartition>;

/// At most one request of a session is in flight.
#[derive(Debug, Clone, Default)]
pub(super) struct Session {
    /// The epoch of the in-flight request or, if there is none, of the next request.
    epoch: i32,
    /// The partitions of the last ShareFetch.
    pub(super) partitions: Partitions,
    pub(super) locks: OrdMap<PartitionKey, Locks>,
    /// The acknowledgements in the in-flight request, or `None` if there is no such request.
    pub(super) in_flight: Option<OrdMap<PartitionKey, Vec<Acknowledgement>>>,
    /// When the unsent acknowledgements stop waiting for a fetch to carry them.
    pub(super) flush_us: Option<u64>,
    /// The earliest time for the next ShareFetch.
    pub(super) retry_us: u64,
    pub(super) failures: u32,
}

impl Session {
    pub(super) fn backing_off(failures: u32, retry_us: u64) -> Self {
        Self { failures, retry_us, ..Self::default() }
    }

    pub(super) const fn is_open(&self) -> bool {
        self.epoch != OPENING_EPOCH
    }

    pub(super) const fn is_closing(&self) -> bool {
        self.epoch == CLOSING_EPOCH
    }

    pub(super) fn has_unsent(&self) -> bool {
        self.locks.values().any(|it| !it.unsent.is_empty())
    }

    /// Returns whether a fetch of `wanted` can carry all unsent acknowledgements.
    pub(super) fn can_piggyback(&self, wanted: &Partitions, now_us: u64) -> bool {
        self.locks
            .iter()
            .all(|(key, it)| it.unsent.is_empty() || (wanted.contains_key(key) && it.can_piggyback(now_us)))
    }

    /// Handles a successful response.
    pub(super) fn advance(&mut self) {
        self.epoch = self.epoch.checked_add(1).unwrap_or(1);
        self.failures = 0;
    }

    /// Adds the session's fields to a request that fetches `wanted`.
    pub(super) fn fetch(&mut self, wanted: Partitions, request: ShareFetchRequest, now_us: u64) -> ShareFetchRequest {
        let sent = self.take_unsent(now_us);
        let previous = mem::replace(&mut self.partitions, wanted);
        let added = self.partitions.keys().filter(|key| !previous.contains_key(key));
        let listed = added.chain(sent.keys()).collect::<OrdSet<_>>().into_iter().map(|key| {
            let batches = runs(sent.get(key).map_or(&[], Vec::as_slice)).map(|(first_offset, last_offset, code)| {
                let batch = share_fetch_request::AcknowledgementBatch::default();
                share_fetch_request::AcknowledgementBatch {
                    first_offset,
                    last_offset,
                    acknowledge_types: vec![code],
                    ..batch
                }
            });

            (
                key.0,
                FetchPartition {
                    partition_index: key.1,
                    acknowledgement_batches: batches.collect(),
                    ..Default::default()
                },
            )
        });

        let topics =
            by_topic_id(listed, |topic_id, partitions| FetchTopic { topic_id, partitions, ..Default::default() });
        let removed = previous.into_keys().filter(|key| !self.partitions.contains_key(key));
        let forgotten_topics_data =
            by_topic_id(removed, |topic_id, partitions| ForgottenTopic { topic_id, partitions, ..Default::default() });

        self.in_flight = Some(sent);
        ShareFetchRequest { share_session_epoch: self.epoch, topics, forgotten_topics_data, ..request }
    }

    /// Builds the request for the next unsent acknowledgements.
    pub(super) fn acknowledge(&mut self, group_id: String, member_id: String, now_us: u64) -> ShareAcknowledgeRequest {
        let sent = self.take_unsent(now_us);
        let listed = sent.iter().map(|(key, acknowledgements)| {
            let batches = runs(acknowledgements).map(|(first_offset, last_offset, code)| {
                let batch = share_acknowledge_request::AcknowledgementBatch::default();
                share_acknowledge_request::AcknowledgementBatch {
                    first_offset,
                    last_offset,
                    acknowledge_types: vec![code],
                    ..batch
                }
            });

            (
                key.0,
                AcknowledgePartition {
                    partition_index: key.1,
                    acknowledgement_batches: batches.collect(),
                    ..Default::default()
                },
            )
        });

        let request = ShareAcknowledgeRequest {
            group_id: Some(group_id),
            member_id: Some(member_id),
            share_session_epoch: self.epoch,
            is_renew_ack: sent.values().flatten().any(Acknowledgement::is_renewal),
            topics: by_topic_id(listed, |topic_id, partitions| AcknowledgeTopic {
                topic_id,
                partitions,
                ..Default::default()
            }),
            ..Default::default()
        };

        self.in_flight = Some(sent);
        request
    }

    /// Makes the next request release the held records and close the session. The broker would release them by itself,
    /// but only after its response, and only in the partitions that the session still has.
    pub(super) fn close(&mut self, now_us: u64) {
        self.locks.values_mut().for_each(|it| it.release_all(now_us));
        self.epoch = CLOSING_EPOCH;
    }

    fn take_unsent(&mut self, now_us: u64) -> OrdMap<PartitionKey, Vec<Acknowledgement>> {
        let unsent = self.locks.iter_mut().filter(|(_, it)| !it.unsent.is_empty());
        let taken = unsent.map(|(key, it)| (*key, it.take_unsent(now_us))).collect();
        self.flush_us = self.has_unsent().then_some(now_us);
        taken
    }
}

fn by_topic_id<P, T>(entries: impl Iterator<Item = (TopicId, P)>, topic: impl Fn(TopicId, Vec<P>) -> T) -> Vec<T> {
    let mut topics: OrdMap<_, Vec<_>> = OrdMap::new();
    entries.for_each(|(id, entry)| topics.entry(id).or_default().push(entry));
    topics.into_iter().map(|(id, entries)| topic(id, entries)).collect()
}
