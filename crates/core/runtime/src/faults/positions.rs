//! The positions of the consumers in test mode (ADR 0027).
//!
//! A reset deletes records under open consumers. One that is behind would get OFFSET_OUT_OF_RANGE, and then fail, or
//! move to the end of the log and miss the next test's records. So its fetches skip the gap, as after compaction.
//! One that a fault has left without a position would miss them too, so it resumes at the end of the gap.

use std::collections::BTreeMap;

use ottla_collections::{OrdMap, OrdSet};
use ottla_engine::input::{ConnectionId, Request};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, TopicId};
use ottla_protocol::messages::fetch_response::FetchableTopicResponse;
use ottla_protocol::messages::{FetchResponse, OffsetFetchResponse, RequestBody};

use super::selection::TopicIds;

/// A topic and a partition index. A topic that is created again has another id.
type Partition = (TopicId, i32);

type Connection = (NodeId, ConnectionId);

/// The high watermark in each consumer's last Fetch response, by partition, client id and its latest connection.
type HighWatermarks = OrdMap<Partition, OrdMap<String, OrdMap<Connection, i64>>>;

/// Which consumers have a position, and which offsets they must skip.
#[derive(Debug, Default)]
pub struct Positions {
    /// The log start offsets after the last reset.
    starts: OrdMap<Partition, i64>,
    /// The ids of the declared topics after the last reset, by name.
    declared: OrdMap<String, TopicId>,
    fetchers: OrdMap<Connection, Fetcher>,
    /// The groups that have lost partitions or offsets to an action since the last reset.
    disturbed: OrdSet<String>,
    /// The groups that had done so before that reset.
    resuming: OrdSet<String>,
    /// By group, the argument of the last [`Self::on_stable`].
    members: OrdMap<String, BTreeMap<String, String>>,
    seen: HighWatermarks,
    /// Only these can be compared with the end that a reset has looked up, because the log may have grown since.
    seen_before_reset: HighWatermarks,
    unaware_of_truncation: Option<String>,
}

#[derive(Debug, Default)]
struct Fetcher {
    client_id: String,
    partitions: OrdSet<Partition>,
    /// The partitions for which it has got OFFSET_OUT_OF_RANGE, and which it has not listed since.
    out_of_range: OrdSet<Partition>,
    /// Whether its fetch session must end, so that it lists its partitions again.
    must_list: bool,
}

/// The offsets that one Fetch has listed.
#[derive(Debug)]
pub struct FetchOffsets {
    connection: Connection,
    /// Before version 13, messages refer to a topic by its name.
    ids: OrdMap<String, TopicId>,
    offsets: OrdMap<Partition, i64>,
}

impl FetchOffsets {
    fn topic_id(&self, topic: &FetchableTopicResponse) -> TopicId {
        self.ids.get(&topic.topic).copied().unwrap_or(topic.topic_id)
    }
}

impl Positions {
    /// Makes the fetches before `offset` continue at that offset, which is the end of the log. Call this before the
    /// records are deleted.
    pub fn skip_to(&mut self, topic: TopicId, partition: i32, offset: i64) {
        self.starts.insert((topic, partition), offset);
        for (client_id, consumers) in self.seen_before_reset.remove(&(topic, partition)).unwrap_or_default() {
            if consumers.values().any(|high_watermark| *high_watermark > offset) {
                self.unaware_of_truncation = Some(client_id);
            }
        }
    }

    /// Returns the id of a client that, before this reset, last saw a log that was longer than the reset has found it.
    /// Its position may be beyond the end, in which case it misses the next records.
    #[must_use]
    pub fn unaware_of_truncation(&self) -> Option<&str> {
        self.unaware_of_truncation.as_deref()
    }

    /// Counts the open connections with this client id that have fetched from a partition, at an offset in its log.
    #[must_use]
    pub fn fetchers(&self, client_id: &str, topic: TopicId, partition: i32) -> usize {
        let of_client = self.fetchers.values().filter(|it| it.client_id == client_id);
        of_client.filter(|it| it.partitions.contains(&(topic, partition))).count()
    }

    /// Returns whether an open consumer with this client id has lost its position in a partition. It then follows its
    /// `auto.offset.reset`, whatever its group has committed.
    #[must_use]
    pub fn is_out_of_range(&self, client_id: &str, topic: TopicId, partition: i32) -> bool {
        self.fetchers.values().any(|it| it.client_id == client_id && it.out_of_range.contains(&(topic, partition)))
    }

    /// Takes the current id of a declared topic. If the topic has been created again since the last call, returns the
    /// client id of an open consumer of the old one. Most clients keep their position, and so miss the new records.
    pub fn on_declared(&mut self, topic: &str, id: TopicId) -> Option<&str> {
        let old_id = self.declared.insert(topic.to_owned(), id)?;
        if old_id == id {
            return None;
        }

        let has_read_old = |it: &&Fetcher| it.partitions.iter().any(|(topic, _)| *topic == old_id);
        self.fetchers.values().find(has_read_old).map(|it| it.client_id.as_str())
    }

    /// Records that an action has taken partitions or offsets from a group.
    pub fn disturb(&mut self, group: &str) {
        self.resuming.remove(group);
        self.members.remove(group);
        self.disturbed.insert(group.to_owned());
    }

    /// Starts a reset. The disturbed groups [resume](Self::resume) after it, until the next action on them.
    pub fn on_reset(&mut self) {
        // A member can take longer to notice an action than the next test takes to run.
        self.resuming.append(&mut self.disturbed);
        self.seen_before_reset = std::mem::take(&mut self.seen);
        self.unaware_of_truncation = None;
    }

    /// Replaces the missing offsets in the response to a resuming group with the log start offsets of the reset.
    pub fn resume(&self, group: &str, response: &mut OffsetFetchResponse, topic_ids: TopicIds<'_>) {
        if !self.resuming.contains(group) {
            return;
        }

        let fill = |name: &str, id: TopicId, partition: i32, committed: &mut i64| {
            if *committed < 0
                && let Some(start) = self.starts.get(&(topic_ids(name).unwrap_or(id), partition))
            {
                *committed = *start;
            }
        };

        for topic in &mut response.topics {
            for partition in &mut topic.partitions {
                fill(&topic.name, TopicId::default(), partition.partition_index, &mut partition.committed_offset);
            }
        }

        for topic in response.groups.iter_mut().flat_map(|group| &mut group.topics) {
            for partition in &mut topic.partitions {
                fill(&topic.name, topic.topic_id, partition.partition_index, &mut partition.committed_offset);
            }
        }
    }

    /// Takes the client id of each member of a stable group. If the group has changed, forgets what those clients have
    /// fetched, because that was under an earlier assignment, or by a consumer that has been closed.
    pub fn on_stable(&mut self, group: &str, members: BTreeMap<String, String>) {
        if self.members.get(group) == Some(&members) {
            return;
        }

        for fetcher in self.fetchers.values_mut().filter(|fetcher| members.values().any(|id| *id == fetcher.client_id))
        {
            fetcher.partitions.clear();
            fetcher.must_list = true;
        }

        self.members.insert(group.to_owned(), members);
    }

    /// Forgets one connection of a node, or all of them.
    pub fn on_closed(&mut self, node: NodeId, connection: Option<ConnectionId>) {
        self.fetchers.retain(|(at, id), _| *at != node || connection.is_some_and(|closed| closed != *id));
    }

    /// Moves a consumer's Fetch past the records that resets have deleted. Returns `None` for any other request.
    pub fn on_request(&mut self, node: NodeId, request: &mut Request, topic_ids: TopicIds<'_>) -> Option<FetchOffsets> {
        let RequestBody::Fetch(fetch) = &mut request.body else { return None };
        let connection = (node, request.origin.connection);
        let fetcher = self.fetchers.entry(connection).or_default();
        request.client_id.as_deref().unwrap_or_default().clone_into(&mut fetcher.client_id);

        let mut listed = FetchOffsets { connection, ids: OrdMap::new(), offsets: OrdMap::new() };
        if std::mem::take(&mut fetcher.must_list) && fetch.session_epoch > 0 {
            // The broker rejects this epoch, and the consumer starts a new session.
            fetch.session_epoch = i32::MAX;
        }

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
                fetcher.out_of_range.remove(&key);
                listed.offsets.insert(key, partition.fetch_offset);
            }
        }

        Some(listed)
    }

    /// Makes the consumer repeat a Fetch whose offsets are older than the last reset: it was waiting for records, or
    /// its fetch session has supplied them (KIP-227).
    pub fn on_response(&mut self, listed: &FetchOffsets, response: &mut FetchResponse) {
        self.on_errors(listed, response);
        let mut ends_session = false;
        for topic in &mut response.responses {
            let id = listed.topic_id(topic);
            for partition in &mut topic.partitions {
                let key = (id, partition.partition_index);
                if partition.error_code == ErrorCode::None.code() {
                    self.record_high_watermark(listed.connection, key, partition.high_watermark);
                }

                if partition.error_code != ErrorCode::OffsetOutOfRange.code() {
                    continue;
                }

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

    /// Notes the partitions that are out of range in a response, or in the part of one that a rule is going to inject.
    pub fn on_errors(&mut self, listed: &FetchOffsets, response: &FetchResponse) {
        let Some(fetcher) = self.fetchers.get_mut(&listed.connection) else { return };
        for topic in &response.responses {
            for partition in topic.partitions.iter().filter(|it| it.error_code == ErrorCode::OffsetOutOfRange.code()) {
                let key = (listed.topic_id(topic), partition.partition_index);
                fetcher.partitions.remove(&key);
                fetcher.out_of_range.insert(key);
            }
        }
    }

    fn record_high_watermark(&mut self, connection: Connection, partition: Partition, high_watermark: i64) {
        let Some(fetcher) = self.fetchers.get(&connection) else { return };
        let consumers = self.seen.entry(partition).or_default().entry(fetcher.client_id.clone()).or_default();
        if !consumers.contains_key(&connection) {
            // One of the consumers with this client id has moved here, and a Fetch does not say which. Assume the one
            // that has seen the least, so that no other is taken to have noticed a truncation.
            let may_have_moved = |from: &Connection| from.0 != connection.0 || !self.fetchers.contains_key(from);
            let candidates = consumers.iter().filter(|(from, _)| may_have_moved(from));
            if let Some((&from, _)) = candidates.min_by_key(|(_, seen)| **seen) {
                consumers.remove(&from);
            }
        }

        consumers.insert(connection, high_watermark);
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::messages::fetch_response::PartitionData;

    use super::*;

    const TOPIC: TopicId = TopicId::from_u128(7);

    /// Passes the response to a Fetch of the client `app` at `offset`, and returns its final error code.
    fn respond(positions: &mut Positions, offset: i64, partition: PartitionData) -> i16 {
        respond_on(positions, (NodeId::new(1), ConnectionId(1)), offset, partition)
    }

    fn respond_on(positions: &mut Positions, connection: Connection, offset: i64, partition: PartitionData) -> i16 {
        positions.fetchers.insert(connection, Fetcher { client_id: "app".into(), ..Default::default() });
        let listed = FetchOffsets { connection, ids: OrdMap::new(), offsets: [((TOPIC, 0), offset)].into() };
        let topic = FetchableTopicResponse { topic_id: TOPIC, partitions: vec![partition], ..Default::default() };
        let mut response = FetchResponse { responses: vec![topic], ..Default::default() };
        positions.on_response(&listed, &mut response);
        response.responses[0].partitions[0].error_code
    }

    #[test]
    fn a_reset_finds_a_consumer_that_has_not_fetched_since_a_truncation() {
        for (seen, expected) in [(&[5][..], None), (&[6], Some("app")), (&[6, 5], None)] {
            let positions = &mut Positions::default();
            for &high_watermark in seen {
                respond(positions, 0, PartitionData { high_watermark, ..Default::default() });
            }
            positions.on_closed(NodeId::new(1), None);
            positions.on_reset();
            // A producer appends while the reset runs.
            respond(positions, 0, PartitionData { high_watermark: 9, ..Default::default() });
            positions.skip_to(TOPIC, 0, 5);
            assert_eq!(positions.unaware_of_truncation(), expected);
        }
    }

    #[test]
    fn each_consumer_with_the_same_client_id_must_notice_a_truncation() {
        // The node, the connection and the high watermark of each response.
        let before = [(1, 1, 6), (1, 2, 6)];
        let one = &[(2, 1, 5)][..];
        let one_on_two_leaders = &[(2, 1, 5), (3, 1, 5)][..];
        let both = &[(2, 1, 5), (2, 2, 5)][..];
        for (after, expected) in [(one, Some("app")), (one_on_two_leaders, Some("app")), (both, None)] {
            let positions = &mut Positions::default();
            for &(node, id, high_watermark) in before.iter().chain(after) {
                let partition = PartitionData { high_watermark, ..Default::default() };
                respond_on(positions, (NodeId::new(node), ConnectionId(id)), 0, partition);
            }
            positions.on_reset();
            positions.skip_to(TOPIC, 0, 5);
            assert_eq!(positions.unaware_of_truncation(), expected, "{after:?}");
        }
    }

    #[test]
    fn a_disturbed_group_resumes_after_several_resets() {
        let mut positions = Positions::default();
        positions.disturb("g");
        positions.on_reset();
        positions.on_reset();
        assert!(positions.resuming.contains("g"));
    }

    #[test]
    fn only_a_fetch_that_has_waited_during_a_reset_is_repeated() {
        let mut positions = Positions::default();
        positions.skip_to(TOPIC, 0, 5);
        for (offset, expected) in [(4, ErrorCode::NotLeaderOrFollower), (5, ErrorCode::OffsetOutOfRange)] {
            let partition = PartitionData { error_code: ErrorCode::OffsetOutOfRange.code(), ..Default::default() };
            assert_eq!(respond(&mut positions, offset, partition), expected.code());
        }
    }
}
