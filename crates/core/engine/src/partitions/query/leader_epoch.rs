//! OffsetForLeaderEpoch: returns the end offset of a leader epoch (API key 23; KIP-101, KIP-279, KIP-320).

use ottla_extension::tags::COMMITTED_END_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::DEBUGGING_REPLICA_ID;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset};
use ottla_protocol::messages::offset_for_leader_epoch_request::OffsetForLeaderPartition;
use ottla_protocol::messages::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use ottla_protocol::messages::{OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse};

use crate::metadata::{Image, TopicRef, Viewer, locate_for};
use crate::replica::Replicas;

/// A leader epoch and the offset after its last record. Each value is `None` if it is unknown.
type EpochEnd = (Option<LeaderEpoch>, Option<Offset>);

/// Serves the request from memory. An unknown epoch is not an error; its end offset is -1.
///
/// Unlike in Apache Kafka, the replicas of a leaderless partition serve requests from [`DEBUGGING_REPLICA_ID`], to
/// support unclean recovery. Such a request gets `LOG_DIR_NOT_FOUND` if `is_lost` reports that the replica's log
/// directory is missing. While the partition is leaderless, the request never gets `NOT_LEADER_OR_FOLLOWER`, because
/// the controller uses that error to recognize an Apache Kafka broker.
pub(crate) fn offset_for_leader_epoch(
    body: OffsetForLeaderEpochRequest,
    replicas: &Replicas,
    is_lost: impl Fn(LogId) -> bool,
    image: &Image,
) -> OffsetForLeaderEpochResponse {
    let is_inspection = body.replica_id == DEBUGGING_REPLICA_ID;
    let viewer = if is_inspection { Viewer::Broker } else { Viewer::Client };
    let topics = body.topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|requested| {
            let log = locate_for(viewer, image, TopicRef::Name(&topic.topic), requested.partition);
            let found = log.and_then(|log| {
                if is_inspection {
                    inspect(log, requested, replicas, is_lost(log))
                } else {
                    find(log, requested, replicas)
                }
            });

            let (epoch, end) = found.unwrap_or_default();
            let mut entry = EpochEndOffset {
                partition: requested.partition,
                error_code: found.err().unwrap_or(ErrorCode::None).code(),
                leader_epoch: epoch.map_or(-1, LeaderEpoch::get),
                end_offset: end.map_or(-1, Offset::get),
                ..Default::default()
            };

            if is_inspection
                && found.is_ok()
                && let Ok(log) = log
                && let Some(replica) = replicas.get(log)
                && replica.leader().is_none()
            {
                let committed = (replica.committed_epoch(), replica.high_watermark());
                COMMITTED_END_TAG.write(&committed, &mut entry.unknown_tagged_fields);
            }

            entry
        });

        let partitions = partitions.collect();
        OffsetForLeaderTopicResult { topic: topic.topic, partitions, ..Default::default() }
    });
    OffsetForLeaderEpochResponse { topics: topics.collect(), ..Default::default() }
}

fn find(log: LogId, requested: &OffsetForLeaderPartition, replicas: &Replicas) -> Result<EpochEnd, ErrorCode> {
    let replica = replicas.get_leader(log, LeaderEpoch::from_wire(requested.current_leader_epoch))?;
    let found = LeaderEpoch::from_wire(requested.leader_epoch).and_then(|epoch| replica.end_offset_for(epoch));
    Ok(found.map(|found| (found.leader_epoch, found.end_offset)).unzip())
}

fn inspect(
    log: LogId,
    requested: &OffsetForLeaderPartition,
    replicas: &Replicas,
    is_lost: bool,
) -> Result<EpochEnd, ErrorCode> {
    let replica = replicas.get(log).ok_or(ErrorCode::ReplicaNotAvailable)?;
    if is_lost {
        return Err(ErrorCode::LogDirNotFound);
    }

    // `check_readable` can return `NOT_LEADER_OR_FOLLOWER` if the log is corrupt or still being opened. Replace that
    // error, or the controller would mistake this node for an Apache Kafka broker.
    match replica.check_readable(LeaderEpoch::from_wire(requested.current_leader_epoch)) {
        Err(ErrorCode::NotLeaderOrFollower) => return Err(ErrorCode::ReplicaNotAvailable),
        result => result?,
    }

    if replica.leader().is_some() {
        return find(log, requested, replicas);
    }

    // Reject the request until the replica is idle. An in-flight append or truncation from the previous epoch could
    // still move the log end offset.
    if !replica.is_idle() {
        return Err(ErrorCode::ReplicaNotAvailable);
    }

    let end = LeaderEpoch::from_wire(requested.leader_epoch).map(|epoch| replica.written_epoch_end(epoch));
    Ok(end.map_or((None, None), |(epoch, offset)| (epoch, Some(offset))))
}
