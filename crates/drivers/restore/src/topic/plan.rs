//! Finds a topic in a backup, with its configs and the offsets of its groups.

use std::sync::Arc;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_collections::OrdMap;
use ottla_engine::config::topic::restore::RESTORE_ID_PREFIX;
use ottla_engine::config::{ConfigMap, NodeConfig, Owner, Scope};
use ottla_engine::metadata::{
    ConfigResource, OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC, Topic, cleanup_configs,
};
use ottla_engine::restore::Source;
use ottla_protocol::ids::{PartitionId, Timestamp, TopicId};
use ottla_protocol::log::LogId;
use ottla_protocol::records::{crc32c, parse_header};
use ottla_protocol::remote::REMOTE_LOG_METADATA_TOPIC;
use ottla_storage::remote::{At, Backup, PartitionPlan, SelectError};

use super::progress::{GroupOffsets, Replay};
use crate::CONCURRENT_PARTITIONS;
use crate::error::{RestoreError, refuse};
use crate::plan::Restore;

/// One topic at one restore point.
#[derive(Debug)]
pub struct TopicRestore {
    /// The restore point, with the partitions of the topic and of the groups' offsets.
    pub restore: Restore,
    /// The topic, as the source had it.
    pub topic: Arc<Topic>,
    /// Later topics of the same name, which were unfinished restores.
    skipped: Vec<TopicId>,
}

/// A group that has consumed the topic.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Group {
    /// The group id.
    pub id: String,
    /// Whether it is a share group.
    pub is_share: bool,
}

impl TopicRestore {
    /// Plans the restore of the topic `name`. [`At::Latest`] selects the last restore point that has it.
    ///
    /// # Errors
    /// The topic is internal or not in the backup, or as for [`Restore::plan`].
    pub async fn plan(backup: &Backup, config: &NodeConfig, name: &str, at: At) -> Result<Self, RestoreError> {
        if [OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC, REMOTE_LOG_METADATA_TOPIC].contains(&name) {
            return refuse(format!("the topic {name} is internal, so it can only be restored with the whole cluster"));
        }
        if at == At::Latest {
            return match Self::plan_last(backup, config, name, Vec::new()).await? {
                Some(plan) => Ok(plan),
                None => refuse(format!("no restore point has the topic {name}; check its name, and --cluster-id")),
            };
        }
        let plan = Self::plan_at(backup, config, name, at).await?;
        if plan.is_unfinished() {
            return refuse(format!("the topic {name} was itself being restored at that time; choose another time"));
        }
        Ok(plan)
    }

    /// Returns the last restore point of a deleted topic that had the same name before this one.
    ///
    /// # Errors
    /// As for [`Restore::plan`].
    pub async fn predecessor(&self) -> Result<Option<Self>, RestoreError> {
        let Restore { backup, config, .. } = &self.restore;
        // Most topics are older than all restore points, which saves reading the whole catalog.
        let first = LogId { topic_id: self.topic.id, partition: PartitionId::new(0) };
        if let Some(oldest) = backup.load(At::Latest).await?.summary().oldest_at
            && backup.load(At::Time(oldest)).await.is_ok_and(|point| point.topic_of(first).is_some())
        {
            return Ok(None);
        }
        let skipped = [&self.skipped[..], &[self.topic.id]].concat();
        Self::plan_last(backup, config, &self.topic.name, skipped).await
    }

    /// Downloads all partitions once, and turns their damaged objects into losses.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn exclude_damage(&mut self) -> Result<(), RestoreError> {
        for (_, plan) in &mut self.restore.partitions {
            self.restore.backup.exclude_damage(plan).await?;
        }
        Ok(())
    }

    /// Returns the topic's partitions in order.
    pub fn partitions(&self) -> impl Iterator<Item = &PartitionPlan> {
        self.restore.partitions.iter().filter(|(topic, _)| topic.id == self.topic.id).map(|(_, plan)| plan)
    }

    /// Returns the value for `ottla.restore.id` in the cluster with the id `target`. Plans with the same id have the
    /// same batches. The id differs between clusters, because the restore of a whole cluster adds its own abort markers
    /// to an unfinished topic.
    #[must_use]
    pub fn id(&self, target: &str) -> String {
        // Objects can be lost or put back between two attempts.
        let losses =
            self.partitions().flat_map(|plan| plan.losses.iter().map(|loss| (plan.log.partition, &loss.offsets)));
        let losses: String = losses.map(|(partition, it)| format!("{partition} {} {},", it.start, it.end)).collect();
        let point = self.restore.point.summary().entry;
        let cluster_id = self.restore.backup.cluster_id();
        format!("{RESTORE_ID_PREFIX}{point}:{cluster_id}:{}:{target}:{:x}", self.topic.id, crc32c(losses.as_bytes()))
    }

    /// Returns the restore point that an [id](Self::id) names.
    #[must_use]
    pub fn point_of(id: &str) -> Option<At> {
        let (point, _) = id.strip_prefix(RESTORE_ID_PREFIX)?.split_once(':')?;
        point.parse().ok().map(At::Point)
    }

    /// Returns the topic's own configs, without the state of operations.
    #[must_use]
    pub fn overrides(&self) -> ConfigMap {
        let mut configs = self.restore.source.image().configs.get(&ConfigResource::topic(&self.topic.name)).clone();
        configs.retain(|name, _| Scope::Topic.owner(name) == Owner::Portable);
        configs
    }

    /// Returns the configs that decided which records the source deleted, including those that it inherited.
    #[must_use]
    pub fn cleanup_configs(&self) -> Vec<(&'static str, String)> {
        cleanup_configs(self.restore.source.image(), &self.restore.config, &self.topic)
    }

    /// Downloads the first batch of each partition, and returns the earliest of their timestamps.
    ///
    /// # Errors
    /// An object is damaged, or a request has failed.
    pub async fn oldest_timestamp(&self) -> Result<Option<Timestamp>, RestoreError> {
        let downloads = stream::iter(self.partitions()).map(async |plan| {
            let bytes = self.restore.backup.batches(plan).try_next().await?;
            Ok::<_, RestoreError>(bytes.and_then(|bytes| parse_header(&bytes).ok()?.first_timestamp()))
        });
        let timestamps: Vec<_> = downloads.buffer_unordered(CONCURRENT_PARTITIONS).try_collect().await?;
        Ok(timestamps.into_iter().flatten().min())
    }

    /// Downloads the groups' offsets in the topic. None of them is beyond the end of its restored partition.
    ///
    /// # Errors
    /// An object is damaged, or a request has failed.
    pub async fn groups(&self) -> Result<OrdMap<Group, GroupOffsets>, RestoreError> {
        let ends: OrdMap<_, _> = self.partitions().map(|plan| (plan.log.partition, plan.offsets.end)).collect();
        let logs = self.restore.partitions.iter().filter(|(topic, _)| topic.id != self.topic.id);
        let replays = stream::iter(logs).map(|(internal, plan)| self.replay(internal, plan));
        let mut replays = replays.buffer_unordered(CONCURRENT_PARTITIONS);
        let mut groups = OrdMap::<Group, GroupOffsets>::new();
        while let Some(replay) = replays.try_next().await? {
            let is_share = replay.is_share_state;
            for (id, partition, mut commit) in replay.finish() {
                let Some(end) = ends.get(&partition) else { continue };
                commit.offset = commit.offset.min(*end);
                groups.entry(Group { id, is_share }).or_default().insert(partition, commit);
            }
        }
        Ok(groups)
    }

    async fn replay(&self, internal: &Topic, plan: &PartitionPlan) -> Result<Replay<'_>, RestoreError> {
        let mut replay = Replay::new(&self.topic, &internal.name);
        let mut batches = self.restore.backup.batches(plan);
        while let Some(bytes) = batches.try_next().await? {
            if let Err(error) = replay.push(&bytes) {
                return refuse(format!("cannot read the backup of {}-{}: {error}", internal.name, plan.log.partition));
            }
        }
        Ok(replay)
    }

    /// The backup also has the partial topics of earlier attempts, which this passes over.
    async fn plan_last(
        backup: &Backup,
        config: &NodeConfig,
        name: &str,
        mut skipped: Vec<TopicId>,
    ) -> Result<Option<Self>, RestoreError> {
        while let Some(number) = backup.last_point_with(name, &skipped).await? {
            let plan = match Self::plan_at(backup, config, name, At::Point(number)).await {
                Err(RestoreError::Select(SelectError::NotFound(_))) => break,
                result => result?,
            };
            if skipped.contains(&plan.topic.id) {
                break;
            }
            if !plan.is_unfinished() {
                return Ok(Some(Self { skipped, ..plan }));
            }
            skipped.push(plan.topic.id);
        }
        Ok(None)
    }

    async fn plan_at(backup: &Backup, config: &NodeConfig, name: &str, at: At) -> Result<Self, RestoreError> {
        let is_needed = |topic: &Topic| *topic.name == *name || Source::refers_to_offsets(topic);
        let restore = Restore::plan_topics(backup.clone(), config.clone(), at, is_needed).await?;
        let Some(topic) = restore.source.image().topics.by_name(name).cloned() else {
            let point = restore.point.summary().entry;
            return refuse(format!("restore point {point} has no topic {name}; choose a time at which it existed"));
        };
        Ok(Self { restore, topic, skipped: Vec::new() })
    }

    fn is_unfinished(&self) -> bool {
        self.restore.source.image().configs.restore_id(&self.topic.name).is_some()
    }
}
