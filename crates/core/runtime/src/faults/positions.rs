//! The positions of the consumers in test mode (ADR 0027).
//!
//! A reset deletes records under open consumers. One that is behind would get OFFSET_OUT_OF_RANGE, and then fail, or
//! move to the end of the log and miss the next test's records. So its fetches skip the gap, as after compaction.

use std::collections::{BTreeMap, BTreeSet};

use ottla_engine::input::{ConnectionId, Request};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, TopicId};
use ottla_protocol::messages::{FetchResponse, RequestBody};

use super::selection::TopicIds;

/// A topic and a partition index. A topic that is created again has another id.
type Partition = (TopicId, i32);

/// Which consumers have a position, and which offsets they must skip.
#[derive(Debug, Default)]
pub struct Positions {
    /// The log start offsets after the last reset.
    starts: BTreeMap<Partition, i64>,
    fetchers: BTreeMap<(NodeId, ConnectionId), Fetcher>,
}

#[derive(Debug, Default)]
struct Fetcher {
    client_id: String,
    partitions: BTreeSet<Partition>,
}

/// The offsets that one Fetch has listed.
#[derive(Debug, Default)]
pub struct FetchOffsets {
    /// Before version 13, messages refer to a topic by its name.
    ids: BTreeMap<String, TopicId>,
    offsets: BTreeMap<Partition, i64>,
}

impl Positions {
    /// Makes the fetches before `offset` continue at that offset. Call this before the records are deleted.
    pub fn skip_to(&mut self, topic: TopicId, partition: i32, offset: i64) {
        self.starts.insert((topic, partition), offset);
    }

    /// Returns whether an open connection with this client id has fetched from a partition.
    #[must_use]
    pub fn has_fetched(&self, client_id: &str, topic: TopicId, partition: i32) -> bool {
        self.fetchers.values().any(|it| it.client_id == client_id && it.partitions.contains(&(topic, partition)))
    }

    /// Forgets one connection of a node, or all of them.
    pub fn on_closed(&mut self, node: NodeId, connection: Option<ConnectionId>) {
        self.fetchers.retain(|(at, id), _| *at != node || connection.is_some_and(|closed| closed != *id));
    }

    /// Moves a consumer's Fetch past the records that resets have deleted. Returns `None` for any other request.
    pub fn on_request(&mut self, node: NodeId, request: &mut Request, topic_ids: TopicIds<'_>) -> Option<FetchOffsets> {
        let RequestBody::Fetch(fetch) = &mut request.body else { return None };
        let fetcher = self.fetchers.entry((node, request.origin.connection)).or_default();
        request.client_id.as_deref().unwrap_or_default().clone_into(&mut fetcher.client_id);
        let mut listed = FetchOffsets::default();
        for topic in &mut fetch.topics {
            let mut id = topic.topic_id;
            if id.is_zero() {
                id = topic_ids(&topic.topic).unwrap_or_default();
                listed.ids.insert(topic.topic.clone(), id);
            }
            for partition in &mut topic.partitions {
                let key = (id, partition.partition);
                if let Some(start) = self.starts.get(&key)
                    && (0..*start).contains(&partition.fetch_offset)
                {
                    partition.fetch_offset = *start;
                }
                fetcher.partitions.insert(key);
                listed.offsets.insert(key, partition.fetch_offset);
            }
        }
        Some(listed)
    }

    /// Makes the consumer repeat a Fetch whose offsets are older than the last reset: it was waiting for records, or
    /// its fetch session has supplied them (KIP-227).
    pub fn on_response(&self, listed: &FetchOffsets, response: &mut FetchResponse) {
        let mut ends_session = false;
        for topic in &mut response.responses {
            let id = listed.ids.get(&topic.topic).copied().unwrap_or(topic.topic_id);
            for partition in &mut topic.partitions {
                if partition.error_code != ErrorCode::OffsetOutOfRange.code() {
                    continue;
                }
                let key = (id, partition.partition_index);
                match listed.offsets.get(&key) {
                    Some(offset) if self.starts.get(&key).is_some_and(|start| (0..*start).contains(offset)) => {
                        partition.error_code = ErrorCode::NotLeaderOrFollower.code();
                    }
                    Some(_) => {}
                    None => ends_session = !self.starts.is_empty(),
                }
            }
        }
        if ends_session {
            *response = FetchResponse { error_code: ErrorCode::FetchSessionIdNotFound.code(), ..Default::default() };
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::messages::fetch_response::{FetchableTopicResponse, PartitionData};

    use super::*;

    #[test]
    fn only_a_fetch_that_has_waited_during_a_reset_is_repeated() {
        let topic_id = TopicId::from_u128(7);
        let mut positions = Positions::default();
        positions.skip_to(topic_id, 0, 5);
        for (offset, expected) in [(4, ErrorCode::NotLeaderOrFollower), (5, ErrorCode::OffsetOutOfRange)] {
            let listed = FetchOffsets { offsets: [((topic_id, 0), offset)].into(), ..FetchOffsets::default() };
            let partition = PartitionData { error_code: ErrorCode::OffsetOutOfRange.code(), ..Default::default() };
            let topic = FetchableTopicResponse { topic_id, partitions: vec![partition], ..Default::default() };
            let mut response = FetchResponse { responses: vec![topic], ..Default::default() };
            positions.on_response(&listed, &mut response);
            assert_eq!(response.responses[0].partitions[0].error_code, expected.code());
        }
    }
}
