//! Describes a topic that is about to be deleted, so that the backup can get its last records (ADR 0037).

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::{LogId, NodeId, Offset, Timestamp};
use ottla_storage_api::log::{DeletedLog, DeletedPartition, DeletedTopic};

use super::coordinator_topics::CoordinatorTopic;
use super::image::{Broker, ConfigResource, Image, Partition, Topic};
use crate::config::{BACKUP_REQUEST, PURGE_REQUEST};

/// Describes all partitions of a topic in `image`, which the metadata record at `offset` deletes.
pub(crate) fn describe_deletion(image: &Image, topic: &Topic, offset: Offset, at: Timestamp) -> Vec<DeletedLog> {
    let is_internal = CoordinatorTopic::by_name(&topic.name).is_some();
    let replication_factor = topic.partitions.iter().map(|it| it.target_replicas().len()).max().unwrap_or(1);
    let deleted = Arc::new(DeletedTopic {
        name: Arc::clone(&topic.name),
        partitions: i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX),
        replication_factor: i16::try_from(replication_factor).unwrap_or(i16::MAX),
        configs: image.configs.get(&ConfigResource::topic(&topic.name)).clone(),
        is_restorable: !is_internal && image.configs.restore_id(&topic.name).is_none(),
        deleted_at_ms: at.get(),
        metadata_offset: offset.get(),
        backup_request: request_number(image, BACKUP_REQUEST),
        purge_request: request_number(image, PURGE_REQUEST),
    });

    let mut logs = Vec::new();
    for (id, state) in topic.iter() {
        let mut replicas = complete_replicas(state);
        let is_unclean = replicas.is_empty();
        if is_unclean {
            replicas.clone_from(&state.last_known_elr);
        }
        // Apache Kafka keeps no deleted log.
        replicas.retain(|node| deleted.is_restorable && image.brokers.get(node).is_none_or(Broker::runs_ottla));

        let partition =
            DeletedPartition { topic: Arc::clone(&deleted), leader_epoch: state.leader_epoch, replicas, is_unclean };
        logs.push(DeletedLog { log: LogId { topic_id: topic.id, partition: id }, partition: Some(partition) });
    }
    logs
}

fn request_number(image: &Image, name: &str) -> i64 {
    let value = image.configs.get(&ConfigResource::cluster()).get(name);
    value.and_then(|value| value.trim().parse().ok()).unwrap_or(0)
}

/// Returns the replicas from which the controller would have elected the next leader, after the current one.
fn complete_replicas(partition: &Partition) -> Vec<NodeId> {
    let mut replicas = Vec::from_iter(partition.leader);
    let eligible = partition.isr.iter().chain(&partition.eligible_leader_replicas);
    replicas.extend(eligible.filter(|node| Some(**node) != partition.leader));
    replicas
}
