//! Notes what a round has to back up.

use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::{LogId, Offset, Timestamp};
use ottla_protocol::messages::MetadataRecord;
use ottla_protocol::wire::EncodeError;
use ottla_storage_api::remote::{BackupRequests, BackupRound, BackupTime, LogBackup, MetadataBackup};

use crate::config::{Properties, cluster_defaults};
use crate::context::Context;
use crate::interface::effect::{Deferred, Effect};
use crate::interface::input::Input;
use crate::metadata::{Image, ResourceType, has_backup, layers};
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::raft::batches::VersionedRecord;
use crate::quorum::raft::snapshot_file;
use crate::replica::{Replica, Replicas};

/// The number of replicas that one step scans.
const REPLICAS_PER_STEP: usize = 500;

pub(super) fn new_round(entry: u64, started: BackupTime, requests: BackupRequests, cx: &Context<'_>) -> BackupRound {
    let retention_ms = cx.config.remote_storage.backup_retention_ms;
    let metadata_end = cx.image.end_offset;
    BackupRound { entry, started, requests, retention_ms, metadata_end, ..BackupRound::default() }
}

/// Adds some of the replicas that follow `after`. Returns the last of them, unless no more remain.
pub(super) fn add_logs(round: &mut BackupRound, after: Option<LogId>, replicas: &Replicas) -> Option<LogId> {
    let slice: Vec<&Replica> = replicas.iter_after(after).take(REPLICAS_PER_STEP).collect();
    round.logs.extend(slice.iter().copied().filter_map(state_of));
    slice.get(REPLICAS_PER_STEP - 1).map(|last| last.log)
}

fn state_of(replica: &Replica) -> Option<LogBackup> {
    if replica.check_leader(None).is_err() || !has_backup(&replica.name.topic) {
        return None;
    }

    // Until the lineage is loaded, it is unknown which records need no copy.
    let lineage = if replica.is_tiered() { Some(replica.lineage()?.clone()) } else { None };
    Some(LogBackup {
        log: replica.log,
        leader_epoch: replica.leader_epoch(),
        offsets: replica.log_start_offset()..replica.high_watermark(),
        is_high_watermark_current: replica.is_high_watermark_current(),
        is_compacted: replica.config.log.cleanup_policy.compact,
        lineage,
        uploaded_end: replica.uploaded_end(),
    })
}

/// Has the driver encode the current metadata, and return it as [`Input::BackupEncoded`].
pub(super) fn encode_metadata(cx: &mut Context<'_>) {
    let image = Arc::clone(cx.image);
    let defaults = cluster_defaults::for_backup(layers(cx.image, cx.config));
    cx.effects.push(Effect::Compute(Deferred::new(move || Input::BackupEncoded(encode(image, defaults)))));
}

fn encode(image: Arc<Image>, defaults: Properties) -> Result<Box<MetadataBackup>, EncodeError> {
    let mut partitions = Vec::new();
    for topic in image.topics.iter().filter(|topic| has_backup(&topic.name)) {
        for (partition, state) in topic.iter() {
            partitions.push((LogId { topic_id: topic.id, partition }, Arc::clone(&topic.name), state.leader_epoch));
        }
    }

    let brokers = image.brokers.iter().filter(|(_, broker)| !broker.is_fenced).map(|(id, _)| *id).collect();
    let end_offset = image.end_offset;
    let next_producer_id = image.producer_ids.next_producer_id;
    let records: Vec<_> = image.to_records().into_iter().map(without_secret).map(VersionedRecord::of).collect();

    // While the image is shared, the node has to copy it in order to apply a record.
    drop(image);

    let id = SnapshotId { end_offset: Offset::ZERO, epoch: 0 };
    let snapshot = snapshot_file::write(id, Vec::new(), &records, Timestamp::new(0), Timestamp::new(0))?;
    Ok(Box::new(MetadataBackup { end_offset, snapshot, partitions, brokers, next_producer_id, defaults }))
}

/// Removes the value of a secret config. Its name stays, so that a restore can ask for it.
fn without_secret(mut record: MetadataRecord) -> MetadataRecord {
    if let MetadataRecord::ConfigRecord(config) = &mut record
        && ResourceType::from_code(config.resource_type).is_some_and(|kind| kind.is_secret(&config.name))
    {
        config.value = None;
    }
    record
}

#[cfg(test)]
mod tests {
    use ottla_protocol::messages::ConfigRecord;

    use super::*;
    use crate::metadata::ConfigResource;
    use crate::offline::restore::{MissingSecret, Source};

    #[test]
    fn secret_configs_lose_their_values_and_are_named_by_a_restore() {
        let secrets = [
            ("", "plugin.token"),
            ("", "sasl.oauthbearer.jwks.endpoint.url"),
            ("1", "listener.name.client.plain.sasl.jaas.config"),
            ("1", "ssl.keystore.key"),
        ];
        let mut image = Image::default();
        let configs = secrets.map(|(broker, name)| (broker, name, "hunter2"));
        for (broker, name, value) in configs.into_iter().chain([("", "log.retention.ms", "5")]) {
            let record = ConfigRecord {
                resource_type: ResourceType::Broker.code(),
                resource_name: broker.into(),
                name: name.into(),
                value: Some(value.into()),
                ..Default::default()
            };
            image.replay(&record.into()).unwrap();
        }

        let snapshot = encode(Arc::new(image), Properties::new()).unwrap().snapshot;
        assert!(!snapshot.windows(7).any(|bytes| bytes == b"hunter2"));

        let source = Source::read(&snapshot).unwrap();
        let missing =
            |(id, name): (&str, &str)| MissingSecret { broker: (!id.is_empty()).then(|| id.into()), name: name.into() };
        assert_eq!(source.missing_secrets(), secrets.map(missing));
        assert_eq!(source.image().configs.get(&ConfigResource::cluster()).len(), 1);
    }
}
