//! Writes the logs and the metadata of the new cluster's first node.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_collections::OrdMap;
use ottla_engine::metadata::{METADATA_TOPIC, Topic, topic_config};
use ottla_engine::restore::{BROKER_EPOCH, IssuedIds, RestoredPartition, SNAPSHOT, Source, Target};
use ottla_protocol::ids::{LeaderEpoch, LogId, Timestamp, Uuid};
use ottla_protocol::records::{BatchBuilder, NewRecord};
use ottla_storage::LogManager;
use ottla_storage::remote::{At, OpenTransactions, PartitionPlan, RemoteStorage, RestoredLog, UsedIds};
use ottla_storage_api::log::{LogOpen, LogWrite, PendingBatch, StorageError};
use ottla_storage_api::remote::{HistoryId, RemoteSegment};

use crate::CONCURRENT_PARTITIONS;
use crate::error::{RestoreError, refuse};
use crate::plan::Restore;
use crate::records::{Record, list_segments};
use crate::store::{Listing, list};

/// The choices of the operator.
#[derive(Debug, Clone, Copy)]
pub struct RestoreOptions {
    /// The number of brokers that the new cluster will have, which limits the replication factors.
    pub brokers: usize,
    /// Whether the new cluster replaces the source, and so may write to the store. The caller should first call
    /// [`check_source_is_gone`](crate::check_source_is_gone).
    pub is_source_gone: bool,
    /// Whether to finish even if the restore point is incomplete, or there is a [`Loss`](crate::Loss).
    pub accepts_loss: bool,
}

/// The node that is being restored.
#[derive(Debug)]
pub struct Host {
    /// Its log directories, which are empty or have an earlier attempt. They have the new cluster's id.
    pub logs: Arc<LogManager>,
    /// The store, with those `logs`.
    pub storage: Arc<RemoteStorage>,
    /// The wall-clock time.
    pub now: Timestamp,
}

type Restored = OrdMap<LogId, RestoredPartition>;

/// One attempt at a restore.
struct Attempt<'a> {
    restore: &'a Restore,
    host: &'a Host,
    /// The source's metadata, with the new history id.
    source: Source,
    issued: IssuedIds,
}

impl Restore {
    /// Writes the log directories, and shuts them down. Calls `on_restored` for each partition of the plan. The node
    /// must not start before this has succeeded.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub async fn run(
        &self,
        host: &Host,
        options: RestoreOptions,
        mut on_restored: impl FnMut(&Topic, &PartitionPlan, &RestoredLog),
    ) -> Result<(), RestoreError> {
        if !options.accepts_loss {
            self.check_complete()?;
        }
        let logs = &host.logs;
        let log_dirs = logs.scan()?.log_dirs.into_iter().map(|(id, _)| id).collect();
        let topic = METADATA_TOPIC.into();
        let open =
            LogOpen { log: LogId::METADATA, topic, config: Arc::default(), log_dir: None, has_remote_leader: false };
        let metadata_log_dir = logs.open(&open)?.log_dir;
        // A directory id is random, and the same for all attempts in that directory.
        let history = HistoryId(metadata_log_dir);
        let backups = self.list_backups(logs.cluster_id(), history).await?;
        let issued = self.find_issued_ids(&backups);
        let schema_ids = self.find_schema_ids(&backups).await?;
        let used_ids = UsedIds {
            leader_epoch: issued.first_epoch().get(),
            next_producer_id: issued.first_producer_id(),
            schema_ids: schema_ids.skipped().into_iter().collect(),
        };
        let mut source = self.source.with_history(history).or_else(refuse)?;
        // The source may have created the topic, and issued schema ids, after the restore point.
        if self.config.registry.is_enabled {
            let topic_id = Uuid::from_u128(metadata_log_dir.as_u128() ^ 1);
            source.add_registry_topic(&self.registry_topic(), topic_id).or_else(refuse)?;
        }
        let attempt = Attempt { restore: self, host, source, issued };
        let segments: Vec<_> = self.partitions.iter().flat_map(|(_, plan)| plan.segments()).cloned().collect();

        let mut restored = Restored::new();
        let mut has_loss = false;
        let mut observe = |topic: &Topic, plan: &PartitionPlan, log: &RestoredLog| {
            has_loss |= log.loss.is_some();
            on_restored(topic, plan, log);
        };
        for phase in self.partitions.chunk_by(|a, b| Source::refers_to_offsets(&a.0) == Source::refers_to_offsets(&b.0))
        {
            attempt.restore_partitions(phase, &mut restored, &mut observe).await?;
        }
        if has_loss && !options.accepts_loss {
            return Err(RestoreError::Loss);
        }
        attempt.restore_partitions(&attempt.empty_partitions(&restored), &mut restored, &mut |_, _, _| {}).await?;
        let mut records = list_segments(&segments, attempt.source.image(), self.config.node_id, host.now);
        records.extend(self.skip_schema_ids(schema_ids, attempt.source.image()));
        records.extend(self.repair_share_groups(host.now).await?);
        attempt.append(records, &mut restored)?;
        if options.is_source_gone {
            self.register(&segments, used_ids, history, host).await?;
        }

        let target = Target {
            node: self.config.node_id,
            log_dirs,
            metadata_log_dir,
            brokers: options.brokers,
            is_read_only: !options.is_source_gone,
            logs: &restored,
            issued: &attempt.issued,
        };
        let snapshot = attempt.source.snapshot(&target, host.now).or_else(refuse)?;
        logs.write_snapshot(SNAPSHOT.end_offset, SNAPSHOT.epoch, &snapshot)?;
        logs.truncate_fully(LogId::METADATA, SNAPSHOT.end_offset)?;
        Ok(logs.stop(BROKER_EPOCH)?)
    }

    /// Returns all backups in the store but the new cluster's own. Fails if that cluster's id is taken.
    async fn list_backups(&self, cluster_id: &str, history: HistoryId) -> Result<Vec<Listing>, RestoreError> {
        let mut backups = self.backup.others().await?;
        backups.push(self.backup.clone());

        let mut listings = list(backups).await?;
        listings.retain(|listing| listing.latest.as_ref().is_none_or(|latest| latest.history() != Some(history)));

        if listings.iter().any(|listing| listing.backup.cluster_id() == cluster_id) {
            return Err(Self::taken_id_error(cluster_id));
        }
        Ok(listings)
    }

    /// Returns the highest ids in the `backups`. They include those that the source has issued after the restore point,
    /// and those of its other restores.
    fn find_issued_ids(&self, backups: &[Listing]) -> IssuedIds {
        let mut issued = IssuedIds::default();
        for point in backups.iter().flat_map(|listing| &listing.latest).chain([&self.point]) {
            let used = point.used_ids();
            let epochs = point.leader_epochs().map(|(_, epoch)| epoch);
            issued.add(epochs.fold(LeaderEpoch::new(used.leader_epoch), Ord::max), used.next_producer_id);
        }
        issued
    }

    /// Returns the error for a new cluster whose id already has a backup.
    #[must_use]
    pub fn taken_id_error(cluster_id: &str) -> RestoreError {
        RestoreError::Refused(format!(
            "the new cluster needs an id of its own, but the store has a backup of {cluster_id}. Remove or change \
             ottla.cluster.id or CLUSTER_ID"
        ))
    }

    /// Keeps all other clusters from reusing the ids and from deleting the segments. Fails if a deletion has started.
    async fn register(
        &self,
        segments: &[Arc<RemoteSegment>],
        used_ids: UsedIds,
        history: HistoryId,
        host: &Host,
    ) -> Result<(), RestoreError> {
        self.backup
            .of_cluster(host.logs.cluster_id())
            .register(history, &self.backup, segments, used_ids, host.now)
            .await?;

        let latest = self.backup.load(At::Latest).await?;
        if !segments.iter().all(|segment| latest.holds(segment)) {
            return refuse("the restore point has expired or been deleted during the restore; choose another one");
        }

        Ok(())
    }
}

impl Attempt<'_> {
    /// The `partitions` may refer to the offsets of those that are already `restored`.
    async fn restore_partitions(
        &self,
        partitions: &[(Arc<Topic>, PartitionPlan)],
        restored: &mut Restored,
        on_restored: &mut dyn FnMut(&Topic, &PartitionPlan, &RestoredLog),
    ) -> Result<(), StorageError> {
        let earlier = restored.clone();
        let jobs = stream::iter(partitions)
            .map(async |(topic, plan)| self.restore_partition(topic, plan, &earlier).await.map(|it| (topic, plan, it)));
        let mut jobs = std::pin::pin!(jobs.buffer_unordered(CONCURRENT_PARTITIONS));
        while let Some((topic, plan, log)) = jobs.try_next().await? {
            on_restored(topic, plan, &log);
            let leader_epoch = self.issued.first_epoch();
            restored.insert(
                plan.log,
                RestoredPartition { end_offset: log.offsets.end, leader_epoch, log_dir: log.log_dir },
            );
        }

        Ok(())
    }

    async fn restore_partition(
        &self,
        topic: &Topic,
        plan: &PartitionPlan,
        earlier: &Restored,
    ) -> Result<RestoredLog, StorageError> {
        let log = plan.log;
        let config = topic_config(self.source.image(), &self.restore.config, topic).log;
        let open = LogOpen { log, topic: Arc::clone(&topic.name), config, log_dir: None, has_remote_leader: false };

        let has_offsets = Source::refers_to_offsets(topic);
        let rewrite = |batch: Bytes| {
            // The storage rejects an empty result as an invalid batch.
            if has_offsets { self.source.limit_offsets(topic, batch, earlier).unwrap_or_default() } else { batch }
        };

        // A mirror continues at the end of its copy, so a marker would take the offset of one of the source's records.
        // Its promotion aborts what is still open.
        let is_hidden = self.source.image().configs.restore_id(&topic.name).is_some();
        let transactions =
            if is_hidden { OpenTransactions::Keep } else { OpenTransactions::Abort(self.issued.first_epoch()) };
        let ending = (transactions, self.host.now);
        let storage = &self.host.storage;

        // An earlier attempt may have limited the offsets to other ends, or have had records without their tombstones.
        if has_offsets || open.config.cleanup_policy.compact {
            storage.restore(&self.restore.backup, &PartitionPlan::empty(log), open.clone(), ending, &rewrite).await?;
        }

        storage.restore(&self.restore.backup, plan, open, ending, &rewrite).await
    }

    /// Returns the partitions of the internal topics that have no backup.
    fn empty_partitions(&self, restored: &Restored) -> Vec<(Arc<Topic>, PartitionPlan)> {
        let mut partitions = Vec::new();
        for topic in self.source.image().topics.iter() {
            for (partition, _) in topic.iter() {
                let log = LogId { topic_id: topic.id, partition };
                if !restored.contains_key(&log) {
                    partitions.push((Arc::clone(topic), PartitionPlan::empty(log)));
                }
            }
        }

        partitions
    }

    /// Appends and commits records.
    fn append(&self, records: Vec<Record>, restored: &mut Restored) -> Result<(), StorageError> {
        let Host { logs, now, .. } = self.host;
        let mut ends = OrdMap::new();
        for Record { log, key, value } in records {
            let partition = restored.get_mut(&log).expect("all partitions have been restored");
            let mut batch = BatchBuilder::new();
            batch.push(&NewRecord { timestamp: *now, key: key.as_deref(), value: value.as_deref(), headers: &[] });

            let batch = PendingBatch::parse(batch.build(), partition.end_offset, partition.leader_epoch);
            let batches = vec![batch.expect("the batch has just been built")];
            partition.end_offset = logs.append(&LogWrite::new(log, batches, *now))?.log_end_offset;
            ends.insert(log, partition.end_offset);
        }

        for (log, end) in ends {
            logs.flush(log, end)?;
            logs.update_high_watermark(log, end);
        }

        Ok(())
    }
}
