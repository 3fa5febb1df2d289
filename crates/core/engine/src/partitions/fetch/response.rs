//! Builds Fetch responses.

use alloc::boxed::Box;
use alloc::vec::Vec;

use ottla_extension::tags::{ARRIVAL_TAG, ERASED_BELOW_TAG, OMISSIONS_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Timestamp};
use ottla_protocol::messages::FetchResponse;
use ottla_protocol::messages::fetch_response::{
    AbortedTransaction, EpochEndOffset, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData,
};
use ottla_protocol::records::Records;
use ottla_protocol::wire::UnknownTags;
use ottla_storage_api::log::ReadSlice;

use super::idle::idle_log;
use super::partition::Redirect;
use super::plan::View;
use super::requester::FetchRequester;
use super::session_cache::SessionCache;
use super::{Fetch, PartitionRequest, Slot, TopicKey};
use crate::api::push_unique;
use crate::context::Context;
use crate::interface::event::{Cause, EventKind, Isolation, PartitionName};
use crate::interface::input::RequestId;
use crate::metadata::{Image, LeaderHint, Viewer, locate_for};
use crate::primitives::time::Mono;

/// The first version that returns the current leader's endpoint (KIP-951).
const FIRST_VERSION_WITH_ENDPOINTS: i16 = 16;
/// A follower dates younger records by its own clock, so that ordinary replication carries no arrival.
const NEW_RECORDS_MS: i64 = 1_000;

impl Fetch {
    /// Does the part of responding that needs the broker's state: updates the session, and looks up the leaders to
    /// name. An incremental response omits the partitions that have not changed (KIP-227).
    pub(super) fn conclude(&mut self, sessions: &mut SessionCache, view: View<'_>, now: Mono) {
        let is_expired = self.arrived.plus_ms(self.max_wait_ms) <= now;

        let mut session = sessions.session_of(self.session);
        for slot in &mut self.slots {
            if let Some(session) = &mut session {
                let has_changed = session.record_result(slot);
                let is_waiting = slot.awaits.is_some() && !is_expired;
                slot.is_omitted = self.session.is_incremental() && (is_waiting || !has_changed);
            }

            if !slot.is_omitted
                && let Err(code) = slot.lookup
            {
                slot.leader = leader_hint(code, &slot.request, &self.requester, view).map(Box::new);
            }
        }

        sessions.finish(self.session, &self.slots, |requester, partition| idle_log(requester, partition, view));
    }

    /// Builds the response of a request that has [concluded](Self::conclude).
    pub(super) fn into_response(mut self, now: Timestamp) -> FetchResponse {
        let mut response = FetchResponse { session_id: self.session.id(), ..Default::default() };
        for slot in self.slots.iter_mut().filter(|slot| !slot.is_omitted) {
            let mut data = partition_data(slot, self.requester.isolation);
            if self.requester.follower.is_some() {
                add_for_follower(slot, now, &mut data.unknown_tagged_fields);
            }

            if let Some(hint) = slot.leader.take() {
                let LeaderHint { leader_id, leader_epoch, endpoint } = *hint;
                data.current_leader = LeaderIdAndEpoch { leader_id, leader_epoch, ..Default::default() };

                if let Some((host, port, rack)) = endpoint {
                    let endpoint = NodeEndpoint { node_id: leader_id, host, port, rack, ..Default::default() };
                    push_unique(&mut response.node_endpoints, endpoint);
                }
            }

            push(&mut response.responses, &slot.request.topic, data);
        }

        response
    }

    /// Emits an event for each partition that was read for a consumer.
    pub(super) fn report(&self, id: RequestId, cx: &mut Context<'_>) {
        let wait_us = cx.now.mono.as_micros().saturating_sub(self.arrived.as_micros());
        for slot in &self.slots {
            let (Ok(found), Some(read)) = (&slot.lookup, &slot.read) else { continue };
            let image = cx.image;
            cx.events.report(Cause::Request(id), || EventKind::FetchCompleted {
                part: name_of(image, found.log),
                offset: found.from,
                next_offset: read.next_offset,
                bytes: read.records.size_bytes() as u64,
                isolation: self.requester.isolation,
                wait_us,
            });
        }
    }
}

/// Adds what a follower needs besides the records, so that its log keeps and deletes them as this one does.
fn add_for_follower(slot: &Slot, now: Timestamp, fields: &mut UnknownTags) {
    if let Some(omissions) = slot.read.as_ref().and_then(|read| read.omissions) {
        OMISSIONS_TAG.write(&omissions, fields);
    }

    if let Ok(found) = &slot.lookup
        && found.erased_below < found.log_start_offset
        && slot.request.log_start_offset < found.log_start_offset.get()
    {
        ERASED_BELOW_TAG.write(&found.erased_below, fields);
    }

    if let Some(arrived_at) = slot.read.as_ref().and_then(|read| read.arrived_at)
        && now.get().saturating_sub(arrived_at.get()) > NEW_RECORDS_MS
    {
        ARRIVAL_TAG.write(&arrived_at, fields);
    }
}

fn name_of(image: &Image, log: LogId) -> PartitionName {
    let topic = image.topics.by_id(log.topic_id).map(|topic| topic.name.clone()).unwrap_or_default();
    PartitionName { topic, partition: log.partition }
}

fn partition_data(slot: &Slot, isolation: Isolation) -> PartitionData {
    let base = PartitionData { partition_index: slot.request.partition, ..Default::default() };
    match &slot.lookup {
        Err(code) => PartitionData {
            error_code: code.code(),
            // A follower whose log ends within the damage may have the only intact copy of some records. It serves them
            // for a repair only once it knows that they are committed.
            high_watermark: slot.before_damage.as_ref().map_or(-1, |found| found.high_watermark.get()),
            last_stable_offset: -1,
            log_start_offset: slot.before_damage.as_ref().map_or(-1, |found| found.log_start_offset.get()),
            // For an unknown or denied partition, Kafka returns an empty list here. For other errors it returns null.
            aborted_transactions: if slot.denial.is_some()
                || matches!(code, ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId)
            {
                base.aborted_transactions
            } else {
                None
            },
            records: Some(Records::EMPTY),
            partition_index: base.partition_index,
            ..Default::default()
        },
        Ok(found) => PartitionData {
            high_watermark: found.high_watermark.get(),
            last_stable_offset: found.last_stable_offset.get(),
            log_start_offset: found.log_start_offset.get(),
            aborted_transactions: match isolation {
                Isolation::ReadUncommitted => None,
                Isolation::ReadCommitted => Some(slot.read.as_ref().map(aborted).unwrap_or_default()),
            },
            records: Some(slot.read.as_ref().map_or(Records::EMPTY, |read| read.records.clone())),
            preferred_read_replica: match found.redirect {
                Some(Redirect::PreferredReplica(node)) => node.get(),
                Some(Redirect::Diverging(_)) | None => base.preferred_read_replica,
            },
            diverging_epoch: match found.redirect {
                Some(Redirect::Diverging(found)) => EpochEndOffset {
                    epoch: found.leader_epoch.get(),
                    end_offset: found.end_offset.get(),
                    ..Default::default()
                },
                Some(Redirect::PreferredReplica(_)) | None => base.diverging_epoch,
            },
            ..base
        },
    }
}

fn aborted(read: &ReadSlice) -> Vec<AbortedTransaction> {
    let wire = |one: &ottla_storage_api::log::AbortedTransaction| AbortedTransaction {
        producer_id: one.producer_id.get(),
        first_offset: one.first_offset.get(),
        ..Default::default()
    };
    read.aborted.iter().map(wire).collect()
}

/// Returns the current leader for a `NOT_LEADER_OR_FOLLOWER` or `FENCED_LEADER_EPOCH` error (KIP-951).
fn leader_hint(
    code: ErrorCode,
    request: &PartitionRequest,
    requester: &FetchRequester,
    View { image, config, .. }: View<'_>,
) -> Option<LeaderHint> {
    let is_redirect = matches!(code, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch);
    if !is_redirect || requester.version < FIRST_VERSION_WITH_ENDPOINTS {
        return None;
    }

    // Followers get endpoints from the metadata, not from the response.
    let listener = if requester.follower.is_none() { &*requester.origin.listener } else { "" };
    let log = locate_for(Viewer::Broker, image, request.topic.to_ref(), request.partition).ok()?;
    LeaderHint::of(image, log, listener).filter(|hint| !hint.contradicts(code, config.node_id))
}

/// Appends a partition to the response. Consecutive partitions of one topic share a topic entry.
fn push(topics: &mut Vec<FetchableTopicResponse>, key: &TopicKey, data: PartitionData) {
    let (name, id) = match key {
        TopicKey::Name(name) => (&**name, ottla_protocol::ids::Uuid::ZERO),
        TopicKey::Id(id) => ("", *id),
    };

    match topics.last_mut() {
        Some(topic) if topic.topic == name && topic.topic_id == id => topic.partitions.push(data),
        _ => topics.push(FetchableTopicResponse {
            topic: name.into(),
            topic_id: id,
            partitions: alloc::vec![data],
            ..Default::default()
        }),
    }
}
