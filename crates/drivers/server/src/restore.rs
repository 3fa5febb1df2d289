//! Restores a cluster from its backup into the log directories of a node that has not started yet (ADR 0026).
//!
//! Nothing here modifies the bucket.

use std::fs::{self, File};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_collections::OrdMap;
use ottla_engine::config::{NodeConfig, REMOTE_STORAGE_URL, Store};
use ottla_engine::metadata::{METADATA_TOPIC, Topic, topic_config};
use ottla_engine::restore::{BROKER_EPOCH, Coverage, RestoredPartition, SNAPSHOT, Source, Target};
use ottla_protocol::ids::{Offset, PartitionId, Timestamp};
use ottla_protocol::log::{LogId, LogOpen, LogWrite, PendingBatch, StorageError};
use ottla_protocol::records::{BatchBuilder, NewRecord};
use ottla_protocol::remote::{REMOTE_LOG_METADATA_TOPIC, SegmentState, metadata_partition};
use ottla_storage::remote::{Backup, Bucket, RemoteStorage};
pub use ottla_storage::remote::{Loss, PartitionPlan, RestoredLog};
use ottla_storage::{LogManager, StartError};

use crate::descriptors::Descriptors;
use crate::driver::wall;
use crate::join::log_dir_owner;
use crate::log_dirs::{access_marker, open_log_dirs, restore_marker};
use crate::node::cores;
use crate::remote::Remote;
use crate::{random, remote};

/// The number of partitions that are planned or restored at a time.
const CONCURRENT_PARTITIONS: usize = 16;
/// A running source replaces objects, so that they seem lost. A loss counts only if this many attempts find one.
const ATTEMPTS: usize = 3;

/// An error that ends a restore. A later attempt continues with what is already downloaded.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RestoreError {
    /// The settings, the log directories or the backup do not allow a restore.
    #[error("{0}")]
    Refused(String),
    /// The bucket has the backups of these clusters, each with the time of its last update, and none was chosen.
    #[error("the store has the backups of several clusters")]
    Ambiguous(Vec<(String, Option<Timestamp>)>),
    /// Records are lost, and that was not accepted.
    #[error("the backup has missing or damaged objects")]
    Loss,
    /// A request to the store or a write to a log has failed.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The log directories cannot be opened.
    #[error(transparent)]
    LogDirs(#[from] StartError),
    /// A file cannot be written.
    #[error("cannot write to the metadata log directory: {0}")]
    Io(#[from] io::Error),
}

/// The choices of the operator.
#[derive(Debug, Clone, Copy)]
pub struct RestoreOptions {
    /// The number of brokers that the new cluster will have, which limits the replication factors.
    pub brokers: usize,
    /// Whether the source is gone for good, so that the new cluster may modify its objects.
    pub is_source_gone: bool,
    /// Whether to finish even if there is a [`Loss`].
    pub accepts_loss: bool,
}

/// A backup that has been listed, and can be restored.
#[derive(Debug)]
pub struct Restore {
    /// The id of the cluster that has written the backup.
    pub cluster_id: String,
    /// That cluster's metadata.
    pub source: Source,
    /// Up to which time the backup is complete.
    pub coverage: Coverage,
    /// All partitions, by topic.
    pub partitions: Vec<(Arc<Topic>, PartitionPlan)>,
    config: NodeConfig,
    store: Store,
    bucket: Arc<dyn Bucket>,
    backup: Backup,
}

fn refuse<T>(reason: impl Into<String>) -> Result<T, RestoreError> {
    Err(RestoreError::Refused(reason.into()))
}

impl Restore {
    /// Lists the backup of the cluster `cluster_id`, or of the only cluster, in the store of `config`. Writes nothing.
    ///
    /// # Errors
    /// There is no such backup, its metadata is damaged, or a request has failed.
    pub async fn plan(config: NodeConfig, cluster_id: Option<String>) -> Result<Self, RestoreError> {
        let Some(store) = config.remote_storage.store.clone() else {
            return refuse(format!("set {REMOTE_STORAGE_URL}"));
        };
        let bucket = remote::open(&store).map_err(RestoreError::Refused)?;
        let mut ids = Backup::cluster_ids(&bucket, &store.key_prefix).await?;
        let cluster_id = match cluster_id {
            _ if ids.is_empty() => {
                return refuse(format!("{store:?} has no backup; check the URL, including its prefix"));
            }
            Some(id) if ids.contains(&id) => id,
            Some(id) => return refuse(format!("{store:?} has no backup of {id}, only of {}", ids.join(", "))),
            None if ids.len() > 1 => {
                let mut clusters = Vec::new();
                for id in ids {
                    let marks = Backup::new(Arc::clone(&bucket), &store.key_prefix, &id).marks().await?;
                    clusters.push((id, marks.iter().map(|mark| mark.at).max()));
                }
                return Err(RestoreError::Ambiguous(clusters));
            }
            None => ids.remove(0),
        };
        let backup = Backup::new(Arc::clone(&bucket), &store.key_prefix, &cluster_id);
        let marks = backup.marks().await?;
        let snapshot = match backup.read_metadata().await {
            Err(_) => backup.read_metadata().await?,
            Ok(snapshot) => snapshot,
        };
        let (snapshot, snapshot_end) = snapshot.unwrap_or_default();
        let source = Source::read(&snapshot);
        let mut source = source.or_else(|reason| {
            refuse(format!("the snapshot in {store:?}ottla/{cluster_id}/metadata is damaged: {reason}"))
        })?;
        let coverage = source.coverage(&marks, snapshot_end);
        let plans = stream::iter(partitions_of(&source))
            .map(async |(topic, log)| plan_partition(&backup, &topic, log).await.map(|plan| (log, (topic, plan))));
        let plans: Vec<_> = plans.buffer_unordered(CONCURRENT_PARTITIONS).try_collect().await?;
        let mut plans: OrdMap<_, _> = plans.into_iter().collect();
        for (log, confirmed) in &coverage.expected {
            plans.get_mut(log).into_iter().for_each(|(_, plan)| plan.expect_backup(&backup, *confirmed));
        }
        for (topic, _) in plans.values().filter(|(_, plan)| has_remote_segments(plan)) {
            source.enable_tiering(topic, &config, random::id());
        }
        let plan_of = |(topic, log)| plans.remove(&log).unwrap_or_else(|| (topic, PartitionPlan::empty(log)));
        let partitions = partitions_of(&source).into_iter().map(plan_of).collect();
        Ok(Self { cluster_id, source, coverage, partitions, config, store, bucket, backup })
    }

    /// Writes the log directories, and returns the id of the new cluster. Calls `on_restored` for each partition, with
    /// the plan that was followed in the end. The node cannot start before this has succeeded.
    ///
    /// # Errors
    /// [`RestoreError`].
    pub async fn run(
        &self,
        options: RestoreOptions,
        mut on_restored: impl FnMut(&Topic, &PartitionPlan, &RestoredLog),
    ) -> Result<String, RestoreError> {
        if !options.accepts_loss && self.partitions.iter().any(|(_, plan)| !plan.losses.is_empty()) {
            return Err(RestoreError::Loss);
        }
        Self::claim_log_dirs(&self.config)?;
        self.record_source()?;
        let logs = Arc::new(open_log_dirs(&self.config, &Descriptors::from_process_limit(1))?);
        let log_dirs = logs.scan()?.log_dirs.into_iter().map(|(id, _)| id).collect();
        let remote = Remote::start(&self.config, (&self.store, Arc::clone(&self.bucket)), Arc::clone(&logs), cores())?;
        let (mut restored, mut tiered, mut has_loss) = (OrdMap::new(), Vec::new(), false);
        for phase in self.partitions.chunk_by(|a, b| Source::refers_to_offsets(&a.0) == Source::refers_to_offsets(&b.0))
        {
            let earlier = restored.clone();
            let jobs = stream::iter(phase).map(async |(topic, plan)| {
                self.restore_partition(&remote.storage, topic, plan.clone(), &earlier).await.map(|it| (topic, it))
            });
            let mut jobs = std::pin::pin!(jobs.buffer_unordered(CONCURRENT_PARTITIONS));
            while let Some((topic, (plan, log))) = jobs.try_next().await? {
                on_restored(topic, &plan, &log);
                has_loss |= log.loss.is_some() || !plan.losses.is_empty();
                let partition = RestoredPartition {
                    end_offset: log.offsets.end,
                    leader_epoch: self.source.next_epoch(plan.log, plan.latest_epoch()),
                    log_dir: log.log_dir,
                    max_producer_id: log.max_producer_id,
                };
                restored.insert(plan.log, partition);
                tiered.extend(Some(plan).filter(has_remote_segments));
            }
        }
        if has_loss && !options.accepts_loss {
            return Err(RestoreError::Loss);
        }
        let RestoreOptions { brokers, is_source_gone, .. } = options;
        let (log, topic, config) = (LogId::METADATA, METADATA_TOPIC.into(), Arc::default());
        let metadata_log_dir =
            logs.open(&LogOpen { log, topic, config, log_dir: None, has_remote_leader: false })?.log_dir;
        let (node, is_read_only) = (self.config.node_id, !is_source_gone);
        let target = Target { node, log_dirs, metadata_log_dir, brokers, is_read_only, logs: &restored };
        let snapshot = self.source.snapshot(&target, wall()).map_err(RestoreError::Refused)?;
        logs.write_snapshot(SNAPSHOT.end_offset, SNAPSHOT.epoch, &snapshot)?;
        logs.truncate_fully(log, SNAPSHOT.end_offset)?;
        self.list_remote_segments(&logs, &tiered, &restored)?;
        logs.stop(BROKER_EPOCH)?;
        if self.source.is_secured() {
            fs::write(
                access_marker(&self.config),
                "While this file exists, the node starts only with an authorizer.\n",
            )?;
        }
        fs::remove_file(restore_marker(&self.config))?;
        File::open(&self.config.metadata_log_dir)?.sync_all()?;
        Ok(logs.cluster_id().to_owned())
    }

    /// Checks that the log directories are new, or are those of an earlier attempt. Marks them as unfinished, so that a
    /// node does not create an empty cluster in them if the restore fails.
    ///
    /// # Errors
    /// The directories are in use, or the settings are not those of a cluster's first node.
    pub fn claim_log_dirs(config: &NodeConfig) -> Result<(), RestoreError> {
        if !config.is_broker || !config.is_controller || config.quorum.endpoints().count() > 1 {
            return refuse(
                "the restored node must be a broker and the only controller; remove process.roles and the \
                 controller.quorum settings. The other nodes join it with --join",
            );
        }
        if !restore_marker(config).exists() {
            if log_dir_owner(config)?.is_some() {
                return refuse("the data directory is in use; choose an empty one");
            }
            fs::create_dir_all(&config.metadata_log_dir)?;
            // Formatting the directory makes the file's name durable.
            File::create(restore_marker(config))?.sync_all()?;
        }
        Ok(())
    }

    fn record_source(&self) -> Result<(), RestoreError> {
        if self.config.cluster_id == self.cluster_id {
            return refuse("the new cluster needs an id of its own; remove ottla.cluster.id or CLUSTER_ID");
        }
        match fs::read_to_string(restore_marker(&self.config))? {
            id if id.is_empty() => Ok(fs::write(restore_marker(&self.config), &self.cluster_id)?),
            id if id == self.cluster_id => Ok(()),
            id => refuse(format!("the data directory has an unfinished restore of the cluster {id}")),
        }
    }

    /// `earlier` are the partitions whose offsets this one may refer to.
    async fn restore_partition(
        &self,
        storage: &RemoteStorage,
        topic: &Topic,
        mut plan: PartitionPlan,
        earlier: &OrdMap<LogId, RestoredPartition>,
    ) -> Result<(PartitionPlan, RestoredLog), StorageError> {
        let (log, config) = (plan.log, topic_config(self.source.image(), &self.config, topic).log);
        let open = LogOpen { log, topic: Arc::clone(&topic.name), config, log_dir: None, has_remote_leader: false };
        let has_offsets = Source::refers_to_offsets(topic);
        let rewrite = |batch: Bytes| match has_offsets {
            // The storage rejects the empty result as an invalid batch.
            true => self.source.limit_offsets(topic, batch, earlier).unwrap_or_default(),
            false => batch,
        };
        let restore = async |plan: &PartitionPlan| {
            let epoch = self.source.next_epoch(log, plan.latest_epoch());
            storage.restore(&self.backup, plan, open.clone(), (epoch, wall()), &rewrite).await
        };
        if has_offsets {
            // An earlier attempt has limited the offsets to other log ends.
            restore(&PartitionPlan::empty(log)).await?;
        }
        let mut restored = restore(&plan).await?;
        for _ in 1..ATTEMPTS {
            if restored.loss.is_none() {
                break;
            }
            let newer = plan_partition(&self.backup, topic, log).await?;
            if open.config.tiering.is_some() || !has_remote_segments(&newer) {
                (restored, plan) = (restore(&newer).await?, newer);
            }
        }
        Ok((plan, restored))
    }

    /// Writes the records of `__remote_log_metadata` that list the segments of the `tiered` partitions.
    fn list_remote_segments(
        &self,
        logs: &LogManager,
        tiered: &[PartitionPlan],
        restored: &OrdMap<LogId, RestoredPartition>,
    ) -> Result<(), RestoreError> {
        let (mut ends, timestamp) = (OrdMap::<PartitionId, Offset>::new(), wall());
        for plan in tiered {
            let Some(topic) = self.source.image().topics.by_name(REMOTE_LOG_METADATA_TOPIC) else {
                return refuse("the source has started to upload segments during the restore; run it again");
            };
            let log = LogId { topic_id: topic.id, partition: metadata_partition(plan.log, topic.partitions.len()) };
            let end = ends.entry(log.partition).or_insert(Offset::ZERO);
            for link in plan.lineage.from(plan.offsets.start) {
                let mut batch = BatchBuilder::new();
                for state in [SegmentState::CopyStarted, SegmentState::CopyFinished] {
                    let value = link.segment.to_record(state, self.config.node_id, timestamp, SNAPSHOT.end_offset);
                    batch.push(&NewRecord { timestamp, key: None, value: Some(&value), headers: &[] });
                }
                let batch = PendingBatch::parse(batch.build(), *end, restored[&log].leader_epoch);
                let batches = vec![batch.expect("the batch has just been built")];
                *end = logs.append(&LogWrite { log, batches, now: timestamp })?.log_end_offset;
            }
            logs.flush(log, *end)?;
            logs.update_high_watermark(log, *end);
        }
        Ok(())
    }
}

fn partitions_of(source: &Source) -> Vec<(Arc<Topic>, LogId)> {
    let mut partitions = Vec::new();
    for topic in source.topics() {
        partitions
            .extend(topic.iter().map(|(partition, _)| (Arc::clone(&topic), LogId { topic_id: topic.id, partition })));
    }
    partitions
}

fn has_remote_segments(plan: &PartitionPlan) -> bool {
    !plan.lineage.from(plan.offsets.start).is_empty()
}

async fn plan_partition(backup: &Backup, topic: &Topic, log: LogId) -> Result<PartitionPlan, StorageError> {
    let mut plan = backup.plan(&topic.name, log).await?;
    for _ in 1..ATTEMPTS {
        if !plan.losses.is_empty() {
            plan = backup.plan(&topic.name, log).await?;
        }
    }
    Ok(plan)
}
