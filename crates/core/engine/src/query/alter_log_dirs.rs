//! AlterReplicaLogDirs (API key 34; KIP-113).
//!
//! Moving a replica between the log directories of one broker is not implemented. However, a request succeeds if the
//! replica is already in the target directory. Rollback plans of `kafka-reassign-partitions` usually contain such
//! requests.

use ottla_protocol::ErrorCode;
use ottla_protocol::log::LogDirUsage;
use ottla_protocol::messages::{AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse};

use crate::api::map_replica_moves;
use crate::context::Context;
use crate::event::{Cause, EventKind};
use crate::input::RequestId;
use crate::metadata::{TopicRef, locate};
use crate::replica::Replicas;

/// Builds the response, given the state of this broker's log directories.
pub(super) fn respond(
    id: RequestId,
    request: &AlterReplicaLogDirsRequest,
    log_dirs: &[LogDirUsage],
    replicas: &Replicas,
    cx: &mut Context<'_>,
) -> AlterReplicaLogDirsResponse {
    map_replica_moves(request, |path, topic, partition| {
        let is_target = |dir: &&LogDirUsage| dir.path.trim_end_matches('/') == path.trim_end_matches('/');
        let target = log_dirs.iter().find(is_target).ok_or(ErrorCode::LogDirNotFound)?;
        if !target.is_online {
            return Err(ErrorCode::KafkaStorageError);
        }
        let log = locate(cx.image, TopicRef::Name(topic), partition)?;
        // Return `REPLICA_NOT_AVAILABLE` for a missing replica. Tools retry on that error until the reassignment has
        // created the replica.
        let replica = replicas.get(log).filter(|it| !it.is_opening()).ok_or(ErrorCode::ReplicaNotAvailable)?;
        if !replica.is_online() {
            return Err(ErrorCode::KafkaStorageError);
        }
        if replica.log_dir() == Some(target.id) {
            return Ok(());
        }
        // Reject the request, because moving a replica is not implemented. The response has no field for an error
        // message, so log the explanation. Kafka also returns `INVALID_REPLICA_ASSIGNMENT` when it rejects a move to a
        // cordoned directory (KIP-1066).
        let event = || EventKind::ReplicaMoveRejected { part: replica.name.clone(), log_dir: path.into() };
        cx.events.report(Cause::Request(id), event);
        Err(ErrorCode::InvalidReplicaAssignment)
    })
}
