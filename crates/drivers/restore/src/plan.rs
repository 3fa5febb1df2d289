//! Reads what a restore point has, and what it has lost.

use std::sync::Arc;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_engine::config::NodeConfig;
use ottla_engine::metadata::{ConfigResource, Topic};
use ottla_engine::restore::Source;
use ottla_protocol::ids::{LogId, Timestamp};
use ottla_storage::remote::{At, Backup, PartitionPlan, RestorePoint};
use ottla_storage_api::remote::Laggard;

use crate::CONCURRENT_PARTITIONS;
use crate::error::{RestoreError, refuse};

/// An ordinary failover holds the backup back for less than this.
const MIN_REPORTED_LAG_MS: i64 = 15_000;

/// A restore point that has been read, and can be restored.
#[derive(Debug)]
pub struct Restore {
    /// The backup.
    pub backup: Backup,
    /// The restore point.
    pub point: RestorePoint,
    /// Its metadata.
    pub source: Source,
    /// The restore returns all records, offsets and metadata from before this time. `None` if some broker or partition
    /// had not finished its first backup.
    pub complete_at: Option<Timestamp>,
    /// A lost entry of the catalog, because of which the restore is older than was requested.
    pub damage: Option<String>,
    /// All partitions that have a backup, by topic. Those with the groups' offsets come last, as of the commit point.
    pub partitions: Vec<(Arc<Topic>, PartitionPlan)>,
    pub(crate) config: NodeConfig,
}

impl Restore {
    /// Plans the restore onto a node with this `config`. Writes nothing.
    ///
    /// # Errors
    /// There is no such restore point, its metadata is lost, or a request has failed.
    pub async fn plan(backup: Backup, config: NodeConfig, at: At) -> Result<Self, RestoreError> {
        let point = backup.load(at).await?;
        let mut source = read_source(&backup, &point).await?;
        let commit_point = backup.load_commit_point(&point).await?;

        let others = source.topics().into_iter().filter(|topic| !Source::refers_to_offsets(topic)).collect();
        let mut partitions = plan_topics(&backup, &point, others).await?;
        partitions.extend(plan_topics(&backup, &commit_point, offset_topics(&source)).await?);
        for (topic, _) in partitions.iter().filter(|(_, plan)| plan.segments().next().is_some()) {
            source.enable_tiering(topic, &config);
        }

        let oldest = if commit_point.damage.is_some() { &commit_point } else { &point };
        let complete_at = oldest.summary().complete.map(|time| time.wall);
        let damage = point.damage.clone().or(commit_point.damage);
        Ok(Self { backup, point, source, complete_at, damage, partitions, config })
    }

    /// Takes the groups' offsets from the restore point itself, instead of its commit point. A restored commit may then
    /// follow writes to a partition whose backup is behind.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn use_latest_offsets(&mut self) -> Result<(), RestoreError> {
        self.partitions.retain(|(topic, _)| !Source::refers_to_offsets(topic));
        self.partitions.extend(plan_topics(&self.backup, &self.point, offset_topics(&self.source)).await?);
        Ok(())
    }

    /// Checks that the restore point is complete, and that none of its objects is known to be lost.
    ///
    /// # Errors
    /// It needs [`accepts_loss`](crate::RestoreOptions::accepts_loss).
    pub fn check_complete(&self) -> Result<(), RestoreError> {
        self.check_objects()?;
        if self.complete_at.is_none() {
            let laggard = self.laggard();
            return refuse(format!(
                "{laggard} has not finished its first backup. Pass --accept-loss to restore what there is"
            ));
        }
        Ok(())
    }

    pub(crate) fn check_objects(&self) -> Result<(), RestoreError> {
        if self.damage.is_some() || self.partitions.iter().any(|(_, plan)| !plan.losses.is_empty()) {
            return Err(RestoreError::Loss);
        }
        Ok(())
    }

    /// Returns a warning if a part of the cluster had fallen behind by more than `ottla.backup.interval.ms`.
    #[must_use]
    pub fn describe_lag(&self) -> Option<String> {
        let summary = self.point.summary();
        let lag_ms = summary.latest.clock_ms.saturating_sub(summary.complete?.clock_ms);

        let configs = self.source.image().configs.get(&ConfigResource::cluster());
        let interval_ms: i64 = configs.get("ottla.backup.interval.ms")?.trim().parse().ok()?;
        if lag_ms <= interval_ms.max(MIN_REPORTED_LAG_MS) {
            return None;
        }
        Some(format!("the backup of {} is {} s behind", self.laggard(), lag_ms / 1000))
    }

    /// Names the broker or the partition whose backup is the oldest.
    fn laggard(&self) -> String {
        match self.point.summary().laggard {
            Some(Laggard::Broker(id)) => format!("broker {id}"),
            Some(Laggard::Partition(log)) => format!("{}-{}", self.point.topic_of(log).unwrap_or("?"), log.partition),
            None => "the cluster".to_owned(),
        }
    }
}

/// Reads the metadata of a restore point.
pub(crate) async fn read_source(backup: &Backup, point: &RestorePoint) -> Result<Source, RestoreError> {
    let Some(snapshot) = backup.read_metadata(point).await? else {
        let empty = format!("the cluster {} has not backed up anything", backup.cluster_id());
        return refuse(point.damage.clone().unwrap_or(empty));
    };

    let mut source = Source::read(&snapshot).or_else(|reason| refuse(format!("invalid metadata: {reason}")))?;
    source.adopt_defaults(&point.defaults());
    Ok(source)
}

/// Returns the topics that hold the offsets of groups.
pub(crate) fn offset_topics(source: &Source) -> Vec<Arc<Topic>> {
    source.topics().into_iter().filter(|topic| Source::refers_to_offsets(topic)).collect()
}

/// Plans all partitions of some topics, in order.
pub(crate) async fn plan_topics(
    backup: &Backup,
    point: &RestorePoint,
    topics: Vec<Arc<Topic>>,
) -> Result<Vec<(Arc<Topic>, PartitionPlan)>, RestoreError> {
    let mut logs = Vec::new();
    for topic in topics {
        logs.extend(topic.iter().map(|(partition, _)| (Arc::clone(&topic), LogId { topic_id: topic.id, partition })));
    }

    let plans = stream::iter(logs).map(async |(topic, log)| backup.plan(point, log).await.map(|plan| (topic, plan)));
    Ok(plans.buffered(CONCURRENT_PARTITIONS).try_collect().await?)
}
