//! The follower side of a fetch session (KIP-227): a full fetch lists all partitions, and incremental fetches list only
//! changes.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use ottla_protocol::ids::{BrokerEpoch, LeaderEpoch, NodeId, TopicId};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::FetchRequest;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic, ReplicaState};

use crate::config::ReplicationConfig;
use crate::replica::FetchPosition;

/// The session state that the leader has cached.
#[derive(Debug, Default)]
pub(super) struct Session {
    /// The session id; 0 without a session.
    id: i32,
    /// The session epoch of the next request; 0 for a full fetch.
    epoch: i32,
    sent: BTreeMap<LogId, FetchPosition>,
}

impl Session {
    /// Discards the session, so that the next request is a full fetch. Called when the leader has lost the session, or
    /// when the session's state is unknown.
    pub(super) fn reset(&mut self) {
        *self = Self::default();
    }

    /// Makes the next request a full fetch, which closes this session and gets a response for every partition.
    pub(super) const fn restart(&mut self) {
        self.epoch = 0;
    }

    /// Returns the position last sent for a partition, or `None` if the partition is not in the session.
    pub(super) fn sent_position(&self, log: LogId) -> Option<FetchPosition> {
        self.sent.get(&log).copied()
    }

    /// Advances the session epoch after a response with session id `id`.
    pub(super) fn on_response(&mut self, id: i32) {
        if id == 0 {
            (self.id, self.epoch) = (0, 0);
        } else {
            self.epoch = if self.id == id && self.epoch < i32::MAX { self.epoch + 1 } else { 1 };
            self.id = id;
        }
    }

    /// Builds the next request, which makes the session contain exactly the `requested` partitions.
    pub(super) fn request(
        &mut self,
        follower: (NodeId, BrokerEpoch),
        requested: BTreeMap<LogId, FetchPosition>,
        config: &ReplicationConfig,
    ) -> FetchRequest {
        let is_new = |log: &LogId, position: &FetchPosition| self.epoch == 0 || self.sent.get(log) != Some(position);
        let mut topics: Vec<FetchTopic> = Vec::new();
        for (log, position) in requested.iter().filter(|(log, position)| is_new(log, position)) {
            let partition = FetchPartition {
                partition: log.partition.get(),
                current_leader_epoch: position.leader_epoch.get(),
                fetch_offset: position.from.get(),
                last_fetched_epoch: position.last_epoch.map_or(-1, LeaderEpoch::get),
                log_start_offset: position.log_start_offset.get(),
                partition_max_bytes: config.fetch_max_bytes,
                ..Default::default()
            };
            match topics.last_mut() {
                Some(topic) if topic.topic_id == log.topic_id => topic.partitions.push(partition),
                _ => topics.push(FetchTopic {
                    topic_id: log.topic_id,
                    partitions: Vec::from([partition]),
                    ..Default::default()
                }),
            }
        }
        let removed: BTreeSet<LogId> = self.sent.keys().filter(|log| !requested.contains_key(log)).copied().collect();
        let forgotten_topics_data = if self.epoch == 0 { Vec::new() } else { forgotten(&removed) };
        self.sent = requested;
        FetchRequest {
            replica_state: ReplicaState {
                replica_id: follower.0.get(),
                replica_epoch: follower.1.get(),
                ..Default::default()
            },
            max_wait_ms: config.fetch_wait_max_ms,
            min_bytes: config.fetch_min_bytes,
            max_bytes: config.fetch_response_max_bytes,
            session_id: self.id,
            session_epoch: self.epoch,
            topics,
            forgotten_topics_data,
            ..Default::default()
        }
    }
}

fn forgotten(removed: &BTreeSet<LogId>) -> Vec<ForgottenTopic> {
    let mut topics: BTreeMap<TopicId, Vec<i32>> = BTreeMap::new();
    for log in removed {
        topics.entry(log.topic_id).or_default().push(log.partition.get());
    }
    let topic = |(topic_id, partitions)| ForgottenTopic { topic_id, partitions, ..Default::default() };
    topics.into_iter().map(topic).collect()
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{Offset, PartitionId, Uuid};

    use super::*;

    fn log(topic: u128, partition: i32) -> LogId {
        LogId { topic_id: Uuid::from_u128(topic), partition: PartitionId::new(partition) }
    }

    fn at(from: i64) -> FetchPosition {
        FetchPosition {
            from: Offset::new(from),
            last_epoch: None,
            log_start_offset: Offset::ZERO,
            leader_epoch: LeaderEpoch::new(1),
        }
    }

    fn next_request(session: &mut Session, requested: &[(LogId, i64)]) -> (i32, i32, Vec<(LogId, i64)>, usize) {
        let requested = requested.iter().map(|(log, from)| (*log, at(*from))).collect();
        let request = session.request((NodeId::new(2), BrokerEpoch::new(5)), requested, &ReplicationConfig::default());
        let named = request.topics.iter().flat_map(|topic| {
            let id = |p: &FetchPartition| LogId { topic_id: topic.topic_id, partition: PartitionId::new(p.partition) };
            topic.partitions.iter().map(move |p| (id(p), p.fetch_offset))
        });
        let forgotten = request.forgotten_topics_data.iter().map(|topic| topic.partitions.len()).sum();
        (request.session_id, request.session_epoch, named.collect(), forgotten)
    }

    #[test]
    fn incremental_fetch_contains_only_changes() {
        let mut session = Session::default();
        let (a, b) = (log(1, 0), log(1, 1));
        assert_eq!(next_request(&mut session, &[(a, 0), (b, 0)]), (0, 0, alloc::vec![(a, 0), (b, 0)], 0));
        session.on_response(7);
        assert_eq!(next_request(&mut session, &[(a, 5), (b, 0)]), (7, 1, alloc::vec![(a, 5)], 0));
        session.on_response(7);
        assert_eq!(next_request(&mut session, &[(a, 5)]), (7, 2, alloc::vec![], 1));
        session.on_response(7);
        assert_eq!(next_request(&mut session, &[(a, 5)]), (7, 3, alloc::vec![], 0));
        session.reset();
        assert_eq!(next_request(&mut session, &[(a, 5)]), (0, 0, alloc::vec![(a, 5)], 0));
        session.on_response(0);
        assert_eq!(
            next_request(&mut session, &[(a, 5)]),
            (0, 0, alloc::vec![(a, 5)], 0),
            "the leader did not create a session"
        );
    }
}
