//! Finds a topic in a backup, with its configs and the offsets of its groups.

use std::sync::Arc;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_collections::OrdMap;
use ottla_engine::config::{ConfigMap, NodeConfig, Owner, Scope};
use ottla_engine::metadata::{
    ConfigResource, OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC, Topic, cleanup_configs,
};
use ottla_engine::restore::Source;
use ottla_extension::hidden::RESTORE_ID_PREFIX;
use ottla_protocol::ids::{LogId, Offset, TopicId};
use ottla_protocol::records::crc32c;
use ottla_storage::remote::{At, Backup, Deletion, PartitionPlan, RestorePoint};
use ottla_storage_api::remote::{Completeness, REMOTE_LOG_METADATA_TOPIC};

use super::chunks::Chunker;
use super::progress::{GroupOffsets, Replay};
use crate::CONCURRENT_PARTITIONS;
use crate::error::{RestoreError, refuse};
use crate::plan::{Restore, offset_topics, plan_topics, read_source};

/// One topic at one restore point.
#[derive(Debug)]
pub struct TopicRestore {
    /// The restore point, with the partitions of the topic and of the groups' offsets.
    pub restore: Restore,
    /// The topic, as the source had it.
    pub topic: Arc<Topic>,
    /// Present if the topic had been deleted before the restore point.
    pub deletion: Option<Deletion>,
    /// In that case, the partitions with the groups' offsets as they were before the deletion.
    earlier_offsets: OrdMap<LogId, PartitionPlan>,
    /// The number of partitions with which the topic was created. It may be `None` if the topic has not grown.
    original_partition_count: Option<u32>,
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
    /// Plans the restore of the topic `name`. With an `id`, that topic may have been deleted before the restore point.
    ///
    /// # Errors
    /// The topic is internal or not in the backup, or as for [`Restore::plan`].
    pub async fn plan(
        backup: &Backup,
        config: &NodeConfig,
        name: &str,
        id: Option<TopicId>,
        at: At,
    ) -> Result<Self, RestoreError> {
        Self::check_name(name)?;
        let point = backup.load(at).await?;
        let deletion = id.and_then(|id| point.deletion(id));

        let mut source = match id.zip(deletion.as_ref()) {
            Some((id, deletion)) => source_with_deleted(backup, &point, id, deletion).await?,
            None => read_source(backup, &point).await?,
        };
        let topic = find_topic(&source, &point, name, id)?;

        let mut partitions = plan_topics(backup, &point, vec![Arc::clone(&topic)]).await?;
        if partitions.iter().any(|(_, plan)| plan.segments().next().is_some()) {
            source.enable_tiering(&topic, config);
        }

        // The other topics keep their records, so unlike those of a cluster, these offsets can be the latest ones.
        partitions.extend(plan_topics(backup, &point, offset_topics(&source)).await?);
        let mut earlier_offsets = OrdMap::new();
        let mut original_partition_count = topic.original_partition_count();
        if let Some(entry) = deletion.as_ref().and_then(|deletion| deletion.offsets_entry)
            && let Some(earlier) = backup.load_earlier(&point, entry).await?
        {
            for (_, plan) in plan_topics(backup, &earlier, offset_topics(&source)).await? {
                earlier_offsets.insert(plan.log, plan);
            }

            // The description of a deleted topic does not say which partitions were added to it.
            if let Some(before) = read_source(backup, &earlier).await?.image().topics.by_id(topic.id) {
                original_partition_count = before.original_partition_count().or(Some(before.partition_count()));
            }
        }

        let restore = Restore {
            backup: backup.clone(),
            complete_at: point.summary().complete.map(|time| time.wall),
            damage: point.damage.clone(),
            point,
            source,
            partitions,
            config: config.clone(),
        };
        Ok(Self { restore, topic, deletion, earlier_offsets, original_partition_count })
    }

    /// Checks that a topic with this name can be restored on its own.
    ///
    /// # Errors
    /// The topic is internal.
    pub fn check_name(name: &str) -> Result<(), RestoreError> {
        if [OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC, REMOTE_LOG_METADATA_TOPIC].contains(&name) {
            return refuse(format!("the topic {name} is internal, so it can only be restored with the whole cluster"));
        }
        Ok(())
    }

    /// Describes what the backup lacks of a deleted topic, besides the losses of its objects.
    #[must_use]
    pub fn missing(&self) -> Vec<String> {
        let Some(deletion) = &self.deletion else { return Vec::new() };
        let mut missing =
            Vec::from_iter(deletion.partitions.iter().filter_map(Completeness::missing).map(str::to_owned));
        for producer in &deletion.undecided {
            missing.push(format!(
                "the result of the last transaction of producer {producer}, which may still be open until its \
                 transaction.timeout.ms. Without it, the transaction is restored as aborted"
            ));
        }

        missing
    }

    /// Returns whether the backup may lack offsets that the groups had committed in a deleted topic.
    #[must_use]
    pub fn may_lack_offsets(&self) -> bool {
        let Some(deletion) = &self.deletion else { return false };

        let has_groups = self.restore.partitions.iter().any(|(topic, _)| topic.id != self.topic.id);
        let has_expired = deletion.offsets_entry.is_some() && self.earlier_offsets.is_empty();
        let has_losses = self.earlier_offsets.values().any(|plan| !plan.losses.is_empty());
        has_groups && (has_expired || has_losses || !deletion.has_last_offsets)
    }

    /// Checks that the backup has all of the topic.
    ///
    /// # Errors
    /// The operator has to accept a loss.
    pub fn check_complete(&self) -> Result<(), RestoreError> {
        if self.deletion.is_none() {
            return self.restore.check_complete();
        }

        self.restore.check_objects()?;
        if !self.missing().is_empty() {
            return refuse(
                "the backup lacks what is listed as missing. Run the command again once the brokers have uploaded it, \
                 or pass --accept-loss",
            );
        }
        Ok(())
    }

    /// Returns the converter for one of the topic's partitions.
    #[must_use]
    pub fn chunker(&self, plan: &PartitionPlan) -> Chunker {
        // Before lost records, an earlier transaction of the same producer may be the open one.
        let has_end = plan.losses.iter().all(|loss| loss.offsets.start < plan.offsets.end);
        let committed = self.deletion.iter().flat_map(|deletion| &deletion.committed);
        let in_partition = committed.filter(|(partition, _)| has_end && *partition == plan.log.partition);
        Chunker::new(&plan.losses, in_partition.map(|(_, producer)| *producer))
    }

    /// Downloads all partitions once, and turns their damaged objects into losses.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn exclude_damage(&mut self) -> Result<(), RestoreError> {
        for plan in self.restore.partitions.iter_mut().map(|(_, plan)| plan).chain(self.earlier_offsets.values_mut()) {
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

    /// Returns the restore point and the topic that an [id](Self::id) names.
    #[must_use]
    pub fn parse_id(id: &str) -> Option<(At, TopicId)> {
        let mut fields = id.strip_prefix(RESTORE_ID_PREFIX)?.split(':');
        let point = fields.next()?.parse().ok()?;
        Some((At::Point(point), TopicId::parse(fields.nth(1)?)?))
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

    /// Downloads the groups' offsets in the topic. None of them is beyond the end of its restored partition.
    ///
    /// # Errors
    /// An object is damaged, or a request has failed.
    pub async fn groups(&self) -> Result<OrdMap<Group, GroupOffsets>, RestoreError> {
        let ends: OrdMap<_, _> = self.partitions().map(|plan| (plan.log.partition, plan.offsets.end)).collect();
        let logs = self.restore.partitions.iter().filter(|(topic, _)| topic.id != self.topic.id);
        let replays = stream::iter(logs).map(|(internal, plan)| self.read_offsets(internal, plan));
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

    /// A deletion removes the offsets of all groups. So for a deleted topic, this adds the later commits to the offsets
    /// that the groups had shortly before.
    async fn read_offsets(&self, internal: &Topic, plan: &PartitionPlan) -> Result<Replay<'_>, RestoreError> {
        let defaults = self.restore.config.defaults;
        let mut replay = Replay::new(&self.topic, self.original_partition_count, defaults, &internal.name);
        if self.deletion.is_some() {
            let earlier = self.earlier_offsets.get(&plan.log);
            if let Some(earlier) = earlier {
                self.replay(&mut replay, internal, earlier).await?;
            }
            replay.restart_with_only_commits_from(earlier.map_or(Offset::ZERO, |earlier| earlier.offsets.end));
        }

        self.replay(&mut replay, internal, plan).await?;
        Ok(replay)
    }

    async fn replay(
        &self,
        replay: &mut Replay<'_>,
        internal: &Topic,
        plan: &PartitionPlan,
    ) -> Result<(), RestoreError> {
        let mut batches = self.restore.backup.batches(plan);
        while let Some(bytes) = batches.try_next().await? {
            if let Err(error) = replay.push(&bytes) {
                return refuse(format!("cannot read the backup of {}-{}: {error}", internal.name, plan.log.partition));
            }
        }
        Ok(())
    }
}

/// Returns the cluster's metadata at the time of a deletion, with the deleted topic.
async fn source_with_deleted(
    backup: &Backup,
    point: &RestorePoint,
    id: TopicId,
    deletion: &Deletion,
) -> Result<Source, RestoreError> {
    // That entry can have expired during a long upload.
    let earlier = backup.load_earlier(point, deletion.metadata_entry).await?;
    let mut source = read_source(backup, earlier.as_ref().unwrap_or(point)).await?;

    if let Some(topic) = &deletion.topic {
        source.add_deleted_topic(id, topic).or_else(|reason| refuse(format!("invalid metadata: {reason}")))?;
    }
    Ok(source)
}

fn find_topic(
    source: &Source,
    point: &RestorePoint,
    name: &str,
    id: Option<TopicId>,
) -> Result<Arc<Topic>, RestoreError> {
    let number = point.summary().entry;
    let Some(topic) = source.image().topics.by_name(name) else {
        return refuse(format!("restore point {number} has no topic {name}; choose a time at which it existed"));
    };

    if id.is_some_and(|id| id != topic.id) {
        return refuse(format!("at restore point {number}, the topic {name} had the id {}", topic.id));
    }
    if source.image().configs.restore_id(name).is_some() {
        return refuse(format!("the topic {name} was itself being restored at that time; choose another time"));
    }
    Ok(Arc::clone(topic))
}
