//! Derives the records that a restore appends to internal topics.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::StreamExt as _;
use ottla_engine::metadata::Image;
use ottla_engine::restore::{SNAPSHOT, ShareGroups, Source};
use ottla_protocol::ids::{LogId, NodeId, PartitionId, Timestamp};
use ottla_protocol::records::{MAX_DECOMPRESSED_BYTES, RecordIter, batches};
use ottla_registry::IssuedSchemaIds;
use ottla_storage::remote::{Backup, PartitionPlan, RestorePoint};
use ottla_storage_api::log::{StorageError, StorageErrorKind};
use ottla_storage_api::remote::{REMOTE_LOG_METADATA_TOPIC, RemoteSegment, SegmentState, metadata_partition};

use crate::plan::Restore;
use crate::store::Listing;

/// A record to append.
pub(crate) struct Record {
    pub(crate) log: LogId,
    pub(crate) key: Option<Bytes>,
    pub(crate) value: Option<Bytes>,
}

/// Returns the records of `__remote_log_metadata` that list the segments.
pub(crate) fn list_segments(
    segments: &[Arc<RemoteSegment>],
    image: &Image,
    node: NodeId,
    now: Timestamp,
) -> Vec<Record> {
    let topic = image.topics.by_name(REMOTE_LOG_METADATA_TOPIC).expect("the new metadata has a history");
    let mut records = Vec::new();
    for segment in segments {
        let log = LogId { topic_id: topic.id, partition: metadata_partition(segment.log, topic.partitions.len()) };
        for state in [SegmentState::CopyStarted, SegmentState::CopyFinished] {
            records.push(Record {
                log,
                key: None,
                value: Some(segment.to_record(state, node, now, SNAPSHOT.end_offset, false)),
            });
        }
    }

    records
}

impl Restore {
    /// Returns the name of the source's topic for schemas.
    pub(crate) fn registry_topic(&self) -> String {
        self.point.defaults().remove("ottla.registry.topic").unwrap_or_else(|| self.config.registry.topic.clone())
    }

    /// Returns the schema ids of the source and of its relatives among `backups`.
    pub(crate) async fn find_schema_ids(&self, backups: &[Listing]) -> Result<IssuedSchemaIds, StorageError> {
        let name = self.registry_topic();
        let mut points = vec![(&self.backup, &self.point)];
        for Listing { backup, latest } in backups {
            if let Some(latest) = latest
                && self.is_related(latest)
            {
                points.push((backup, latest));
            }
        }

        let mut issued = IssuedSchemaIds::default();
        for (backup, point) in points {
            for (context, id) in &point.used_ids().schema_ids {
                issued.add_id(context.clone(), *id);
            }

            for (log, _) in point.leader_epochs().filter(|(log, _)| point.topic_of(*log) == Some(&name)) {
                read(backup, &backup.plan(point, log).await?, &mut |key, value| issued.add(key, value)).await?;
            }
        }

        Ok(issued)
    }

    /// Returns the records that make the registry skip the `issued` ids.
    pub(crate) fn skip_schema_ids(&self, issued: IssuedSchemaIds, image: &Image) -> Vec<Record> {
        let Some(topic) = image.topics.by_name(&self.registry_topic()) else { return Vec::new() };
        let log = LogId { topic_id: topic.id, partition: PartitionId::new(0) };
        let records = issued.into_records().into_iter();
        records.map(|it| Record { log, key: Some(it.key.into()), value: it.value.map(Bytes::from) }).collect()
    }

    /// A restored cluster that has backed up nothing may descend from any other.
    fn is_related(&self, other: &RestorePoint) -> bool {
        other.history() == self.point.history()
            || other.summary().metadata_end.is_none()
            || other.source() == Some(self.backup.cluster_id())
            || other.leader_epochs().any(|(log, _)| self.point.topic_of(log).is_some())
    }

    /// Returns the [repairs](ShareGroups::repairs) of the share groups' states.
    pub(crate) async fn repair_share_groups(&self, now: Timestamp) -> Result<Vec<Record>, StorageError> {
        let image = self.source.image();
        let mut groups = ShareGroups::default();
        if ShareGroups::may_exist(image) {
            for (topic, plan) in self.partitions.iter().filter(|(topic, _)| Source::refers_to_offsets(topic)) {
                read(&self.backup, plan, &mut |key, value| groups.add(&topic.name, key, value)).await?;
            }
        }

        Ok(groups
            .repairs(image, now)
            .into_iter()
            .map(|(log, key, value)| Record { log, key: Some(key), value })
            .collect())
    }
}

/// Takes the key and the value of a record.
type Visitor<'a> = &'a mut dyn FnMut(&[u8], Option<&[u8]>);

/// Visits the records of a plan. Like the restored log, they end at a damaged object.
async fn read(backup: &Backup, plan: &PartitionPlan, visit: Visitor<'_>) -> Result<(), StorageError> {
    let mut downloads = backup.batches(plan);
    while let Some(download) = downloads.next().await {
        let bytes = match download {
            Err(error) if error.kind == StorageErrorKind::RemoteCorrupt => break,
            other => other?,
        };
        for batch in batches(&bytes).flatten().filter(|batch| !batch.header().attributes.is_control()) {
            let Ok(body) = batch.decompressed(MAX_DECOMPRESSED_BYTES) else { continue };
            for record in RecordIter::new(batch.header(), &body).flatten() {
                visit(record.key.unwrap_or_default(), record.value);
            }
        }
    }

    Ok(())
}
