//! AlterReplicaLogDirs (API key 34; KIP-113).

use alloc::format;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{PartitionId, Uuid};
use ottla_protocol::messages::{AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse};
use ottla_storage_api::log::LogDirUsage;

use super::{Directory, Moves};
use crate::api::map_replica_moves;
use crate::broker::shared::{BrokerState, Shared};
use crate::context::Context;
use crate::interface::event::PartitionName;
use crate::metadata::{TopicRef, Viewer, locate_for};

/// The longest `<topic>-<partition>` that leaves room for `.<32 hex digits>-future` in a file name.
const MAX_NAME_BYTES: usize = 255 - 40;
/// The maximum number of directories that are remembered for replicas which do not exist yet. Forgetting one costs only
/// a move, because tools repeat the request until the replica exists.
const MAX_PREFERRED: usize = 10_000;

impl Moves {
    /// Starts or cancels the requested moves, given the state of this broker's log directories.
    pub(crate) fn on_request(
        &mut self,
        request: &AlterReplicaLogDirsRequest,
        log_dirs: &[LogDirUsage],
        cordoned: &[Uuid],
        shared: &Shared,
        cx: &mut Context<'_>,
    ) -> AlterReplicaLogDirsResponse {
        let has_offline_dir = log_dirs.iter().any(|dir| !dir.is_online);
        map_replica_moves(request, |path, topic, partition| {
            if format!("{topic}-{partition}").len() > MAX_NAME_BYTES {
                return Err(ErrorCode::InvalidTopicException);
            }

            let is_target = |dir: &&LogDirUsage| dir.path.trim_end_matches('/') == path.trim_end_matches('/');
            let target = log_dirs.iter().find(is_target).ok_or(ErrorCode::LogDirNotFound)?;
            if !target.is_online {
                return Err(ErrorCode::KafkaStorageError);
            }

            let log = locate_for(Viewer::Broker, cx.image, TopicRef::Name(topic), partition);
            let replica = log.ok().and_then(|log| shared.replicas.get(log));

            // A replica may stay in a cordoned directory, which is also how a move out of it is cancelled.
            if cordoned.contains(&target.id) && replica.is_none_or(|it| it.log_dir() != Some(target.id)) {
                return Err(ErrorCode::InvalidReplicaAssignment);
            }

            let Some(replica) = replica else {
                // Until the broker has opened its logs, the replica may already have a log, in another directory.
                if shared.state == BrokerState::Serving {
                    self.prefer(
                        PartitionName { topic: topic.into(), partition: PartitionId::new(partition) },
                        target.id,
                    );
                }

                // Tools retry on `REPLICA_NOT_AVAILABLE` until the reassignment has created the replica.
                return log.and(Err(ErrorCode::ReplicaNotAvailable));
            };

            if !replica.is_online() {
                return Err(if replica.is_opening() {
                    ErrorCode::ReplicaNotAvailable
                } else {
                    ErrorCode::KafkaStorageError
                });
            }

            let known = self.moves.get_mut(&replica.log);
            let is_there = replica.log_dir() == Some(target.id);
            let target = Directory { id: target.id, path: target.path.as_str().into() };

            // As in Apache Kafka, because the offline directory may have a future log that cannot be discarded.
            if has_offline_dir && !is_there && known.as_ref().is_none_or(|it| it.requested.as_ref() != Some(&target)) {
                return Err(ErrorCode::KafkaStorageError);
            }

            match known {
                Some(it) => it.requested = Some(target),
                None if is_there => {}
                None => self.begin(replica, target, cx),
            }

            self.advance(replica.log, &shared.replicas, cx);
            Ok(())
        })
    }

    fn prefer(&mut self, name: PartitionName, log_dir: Uuid) {
        if self.preferred.len() >= MAX_PREFERRED && !self.preferred.contains_key(&name) {
            self.preferred.pop_first();
        }
        self.preferred.insert(name, log_dir);
    }

    /// Returns the directory that was requested for a new replica before it existed, and forgets it.
    pub(crate) fn take_preferred(&mut self, name: &PartitionName) -> Option<Uuid> {
        self.preferred.remove(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remembered_directories_are_bounded() {
        let name = |partition| PartitionName { topic: "t".into(), partition: PartitionId::new(partition) };
        let mut moves = Moves::default();
        let last = i32::try_from(MAX_PREFERRED).unwrap();
        (0..=last).for_each(|partition| moves.prefer(name(partition), Uuid::ZERO));
        assert_eq!(moves.preferred.len(), MAX_PREFERRED);
        assert_eq!(moves.take_preferred(&name(last)), Some(Uuid::ZERO));
    }
}
