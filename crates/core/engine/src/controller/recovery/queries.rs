//! The OffsetForLeaderEpoch requests with which the controller inspects the logs of leaderless partitions.
//!
//! Each broker has at most one request in flight, for all of its partitions. See
//! [`offset_for_leader_epoch`](crate::partitions::query::offset_for_leader_epoch) for the broker's side.

use alloc::string::ToString as _;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_extension::tags::COMMITTED_END_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::DEBUGGING_REPLICA_ID;
use ottla_protocol::ids::{BrokerEpoch, LeaderEpoch, LogId, NodeId, Offset};
use ottla_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use ottla_protocol::messages::offset_for_leader_epoch_response::EpochEndOffset;
use ottla_protocol::messages::{OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse};

use super::choice::{LogEnd, ReplicaLog};
use crate::interface::peer::{CallId, Link};
use crate::primitives::backoff::{Backoff, Delays};
use crate::primitives::time::Mono;

/// The first delay is short, because a query usually fails while the broker's metadata lags briefly.
const RETRY_DELAYS: Delays = Delays { initial_ms: 10, max_ms: 1000 };

/// Requests the end of one replica's log, up to a leader epoch.
#[derive(Debug, Clone)]
pub(super) struct Query {
    pub(super) log: LogId,
    pub(super) topic: Arc<str>,
    /// The partition's current leader epoch, in which it has no leader. A broker that has applied this epoch has
    /// stopped appending.
    pub(super) current_epoch: LeaderEpoch,
    pub(super) up_to_epoch: LeaderEpoch,
}

/// A request that the node has to send to a broker.
#[derive(Debug)]
pub(crate) struct LogRequest {
    pub(crate) id: CallId,
    pub(crate) broker: NodeId,
    pub(crate) body: OffsetForLeaderEpochRequest,
}

/// The queries that succeeded in one response.
#[derive(Debug)]
pub(super) struct Results {
    pub(super) broker: NodeId,
    /// The broker's epoch when the request was sent.
    pub(super) broker_epoch: BrokerEpoch,
    pub(super) logs: Vec<(Query, ReplicaLog)>,
}

#[derive(Debug)]
struct SentRequest {
    id: CallId,
    broker_epoch: BrokerEpoch,
    queries: Vec<Query>,
}

#[derive(Debug, Default)]
struct Channel {
    in_flight: Option<SentRequest>,
    backoff: Backoff,
}

/// Per-broker request state.
#[derive(Debug)]
pub(super) struct Queries {
    channels: OrdMap<NodeId, Channel>,
    outgoing: Vec<LogRequest>,
    last_call: u64,
}

impl Queries {
    /// Creates the state for one quorum epoch. Call ids include the quorum epoch, so that a late response to an earlier
    /// controller cannot match a new request.
    pub(super) fn new(quorum_epoch: i32) -> Self {
        let last_call = u64::from(quorum_epoch.unsigned_abs()) << 32;
        Self { channels: OrdMap::new(), outgoing: Vec::new(), last_call }
    }

    /// Queues a request, unless one is in flight or the broker is in backoff. Returns the time at which the backoff
    /// ends, if any.
    pub(super) fn send(&mut self, broker: NodeId, epoch: BrokerEpoch, queries: Vec<Query>, now: Mono) -> Option<Mono> {
        let channel = self.channels.entry(broker).or_default();
        if channel.in_flight.is_some() {
            return None;
        }
        if channel.backoff.is_running(now) {
            return Some(channel.backoff.until());
        }

        self.last_call += 1;
        let id = CallId { link: Link::Recovery, number: self.last_call };
        self.outgoing.push(LogRequest { id, broker, body: request(&queries) });
        channel.in_flight = Some(SentRequest { id, broker_epoch: epoch, queries });
        None
    }

    pub(super) fn take_outgoing(&mut self) -> Vec<LogRequest> {
        core::mem::take(&mut self.outgoing)
    }

    /// Handles a response, or the failure of a request (`None`). Returns `None` if the request is not in flight.
    pub(super) fn complete(
        &mut self,
        id: CallId,
        response: Option<&OffsetForLeaderEpochResponse>,
        now: Mono,
    ) -> Option<Results> {
        let (&broker, channel) = self
            .channels
            .iter_mut()
            .find(|(_, channel)| channel.in_flight.as_ref().is_some_and(|sent| sent.id == id))?;
        let SentRequest { broker_epoch, queries, .. } = channel.in_flight.take()?;

        let mut entries = OrdMap::new();
        for topic in response.iter().flat_map(|response| &response.topics) {
            entries.extend(topic.partitions.iter().map(|entry| ((topic.topic.as_str(), entry.partition), entry)));
        }

        let count = queries.len();
        let mut logs = Vec::new();
        for query in queries {
            let entry = entries.get(&(&*query.topic, query.log.partition.get()));
            if let Some(log) = entry.and_then(|entry| replica_log(entry)) {
                logs.push((query, log));
            }
        }

        if logs.len() == count {
            channel.backoff.reset();
        } else {
            channel.backoff.record_failure(now, RETRY_DELAYS);
        }

        Some(Results { broker, broker_epoch, logs })
    }
}

fn request(queries: &[Query]) -> OffsetForLeaderEpochRequest {
    let partition = |query: &Query| OffsetForLeaderPartition {
        partition: query.log.partition.get(),
        current_leader_epoch: query.current_epoch.get(),
        leader_epoch: query.up_to_epoch.get(),
        ..Default::default()
    };

    let topic = |queries: &[Query]| OffsetForLeaderTopic {
        topic: queries[0].topic.to_string(),
        partitions: queries.iter().map(partition).collect(),
        ..Default::default()
    };
    let topics = queries.chunk_by(|a, b| a.log.topic_id == b.log.topic_id).map(topic).collect();
    OffsetForLeaderEpochRequest { replica_id: DEBUGGING_REPLICA_ID, topics, ..Default::default() }
}

/// Converts a response entry to a report. Returns `None` if the query must be retried.
fn replica_log(entry: &EpochEndOffset) -> Option<ReplicaLog> {
    match ErrorCode::from_code(entry.error_code) {
        Some(ErrorCode::None) => {
            let epoch = LeaderEpoch::from_wire(entry.leader_epoch);
            let offset = Offset::from_wire(entry.end_offset)?;

            let committed = COMMITTED_END_TAG.read(&entry.unknown_tagged_fields);
            let committed = committed.map(|(epoch, offset)| LogEnd { epoch, offset });
            Some(ReplicaLog::Online { end: LogEnd { epoch, offset }, committed })
        }
        Some(ErrorCode::LogDirNotFound) => Some(ReplicaLog::Lost),
        Some(ErrorCode::NotLeaderOrFollower) => Some(ReplicaLog::Unreported),
        _ => None,
    }
}
