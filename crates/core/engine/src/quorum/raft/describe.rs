//! DescribeQuorum: the voters, the observers and their replication progress (KIP-595, KIP-836, KIP-853).

use alloc::vec;
use alloc::vec::Vec;

use ottla_extension::tags::{HUNG_DISK_TAG, WAITING_VOTER_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::messages::describe_quorum_request::{DescribeQuorumRequest, TopicData as WantedTopic};
use ottla_protocol::messages::describe_quorum_response::{
    DescribeQuorumResponse, Listener, Node, PartitionData, ReplicaState, TopicData,
};

use super::leader::{Leader, OBSERVER_SESSION_TIMEOUT_MS};
use super::peers::ReplicaKey;
use super::voters::Voter;
use super::{Raft, Role};
use crate::metadata::METADATA_TOPIC;
use crate::primitives::time::{Mono, Now};

impl Raft {
    /// Handles DescribeQuorum. A member that is not the leader responds with `NOT_LEADER_OR_FOLLOWER`.
    #[must_use]
    pub fn describe(&self, request: &DescribeQuorumRequest, now: Now) -> DescribeQuorumResponse {
        let reject = |code: ErrorCode| DescribeQuorumResponse {
            error_message: None,
            topics: request.topics.iter().map(|topic| topic_error(topic, code)).collect(),
            ..Default::default()
        };

        let is_known = |topic: &WantedTopic| {
            topic.topic_name == METADATA_TOPIC
                && matches!(&topic.partitions[..], [partition] if partition.partition_index == 0)
        };
        if !matches!(&request.topics[..], [topic] if is_known(topic)) {
            return reject(ErrorCode::UnknownTopicOrPartition);
        }
        let Role::Leader(leader) = &self.role else { return reject(ErrorCode::NotLeaderOrFollower) };

        let voters = self.voters.current();
        let is_voter = |key: &ReplicaKey| voters.iter().any(|voter| voter.key.matches(*key));

        let is_shown = |seen_at: Mono| now.mono < seen_at.plus_ms(OBSERVER_SESSION_TIMEOUT_MS);
        let observers = leader.replicas.iter().filter(|(key, it)| !is_voter(key) && is_shown(it.last_contact));
        let partition = PartitionData {
            leader_id: self.setup.node.get(),
            leader_epoch: self.leader_and_epoch.epoch,
            high_watermark: if self.has_committed_in_epoch() { self.high_watermark.get() } else { -1 },
            current_voters: voters.iter().map(|voter| self.replica_state(voter.key, leader, now)).collect(),
            observers: observers.map(|(key, _)| self.replica_state(*key, leader, now)).collect(),
            ..Default::default()
        };

        DescribeQuorumResponse {
            topics: vec![TopicData {
                topic_name: METADATA_TOPIC.into(),
                partitions: vec![partition],
                ..Default::default()
            }],
            nodes: voters.iter().map(|voter| self.node(voter)).collect(),
            ..Default::default()
        }
    }

    fn replica_state(&self, key: ReplicaKey, leader: &Leader, now: Now) -> ReplicaState {
        let mut state = ReplicaState {
            replica_id: key.id.get(),
            replica_directory_id: key.directory,
            log_end_offset: -1,
            ..Default::default()
        };

        let known = leader.replicas.iter().find(|(known, _)| key.matches(**known)).map(|(_, progress)| progress);
        let is_me = key.matches(self.me());
        if (is_me && self.disk.is_stalled) || known.is_some_and(|it| Some(now.mono) < it.stalled_until) {
            HUNG_DISK_TAG.mark(&mut state.unknown_tagged_fields);
        }

        if known.is_some_and(|progress| !progress.is_voter() && Some(now.mono) < progress.waiting_until) {
            WAITING_VOTER_TAG.mark(&mut state.unknown_tagged_fields);
        }

        if is_me {
            let log_end_offset = self.log.end_offset().get();
            let time = now.wall.get();
            return ReplicaState {
                log_end_offset,
                last_fetch_timestamp: time,
                last_caught_up_timestamp: time,
                ..state
            };
        }

        let Some(progress) = known else { return state };
        let time = |at: Option<Mono>| at.map_or(-1, |at| wall_time(at, now).get());
        ReplicaState {
            log_end_offset: progress.end_offset.map_or(-1, Offset::get),
            last_fetch_timestamp: time(progress.last_fetch.map(|(at, _)| at)),
            last_caught_up_timestamp: time(progress.caught_up_at),
            ..state
        }
    }

    /// Describes a voter's endpoint. All voters are assumed to use the same listener name.
    fn node(&self, voter: &Voter) -> Node {
        let endpoint = if voter.key.matches(self.me()) { self.setup.endpoint() } else { voter.endpoint.clone() };

        let mut listeners = Vec::new();
        if let Some(own) = self.setup.endpoints.first()
            && let Some(endpoint) = endpoint
        {
            listeners.push(Listener {
                name: own.name.clone(),
                host: endpoint.host,
                port: endpoint.port,
                ..Default::default()
            });
        }

        Node { node_id: voter.key.id.get(), listeners, ..Default::default() }
    }
}

/// Converts a past monotonic time to wall-clock time, assuming that the wall clock has not jumped since.
fn wall_time(at: Mono, now: Now) -> Timestamp {
    let ago_ms = i64::try_from(now.mono.since_us(at) / 1000).unwrap_or(i64::MAX);
    Timestamp::new(now.wall.get().saturating_sub(ago_ms))
}

fn topic_error(topic: &WantedTopic, code: ErrorCode) -> TopicData {
    let partitions = topic.partitions.iter().map(|partition| PartitionData {
        partition_index: partition.partition_index,
        error_code: code.code(),
        error_message: None,
        leader_id: -1,
        leader_epoch: -1,
        high_watermark: -1,
        ..Default::default()
    });
    TopicData { topic_name: topic.topic_name.clone(), partitions: partitions.collect(), ..Default::default() }
}
