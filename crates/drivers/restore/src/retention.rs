//! Finds the restored records that retention would delete at once.

use std::sync::Arc;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_engine::config::topic::hold::Hold;
use ottla_engine::config::topic::restore::RESTORE_ID;
use ottla_engine::config::{ConfigMap, TopicConfig};
use ottla_engine::metadata::{Topic, topic_config};
use ottla_engine::restore::Source;
use ottla_protocol::ids::Timestamp;
use ottla_storage::remote::PartitionPlan;

use crate::CONCURRENT_PARTITIONS;
use crate::error::RestoreError;
use crate::plan::Restore;
use crate::topic::TopicRestore;

/// A topic from which retention would delete restored records as soon as it runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExpiredTopic {
    /// Its name in the backup.
    pub name: Arc<str>,
    /// The approximate number of those records.
    pub records: u64,
    /// The configs that delete them: `retention.ms`, `retention.bytes` or both.
    pub limits: Vec<&'static str>,
}

impl Restore {
    /// Returns the topics from which retention would delete records at `now`.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn expired_topics(&self, now: Timestamp) -> Result<Vec<ExpiredTopic>, RestoreError> {
        let topics = self.partitions.chunk_by(|a, b| a.0.id == b.0.id);
        let checks = stream::iter(topics).map(|partitions| {
            let plans = partitions.iter().map(|(_, plan)| plan);
            self.check_retention(&self.source, &partitions[0].0, plans, now)
        });

        let results: Vec<_> = checks.buffered(CONCURRENT_PARTITIONS).try_collect().await?;
        Ok(results.into_iter().flatten().collect())
    }

    /// Judges the partitions of `topic` by its configs in `source`.
    async fn check_retention(
        &self,
        source: &Source,
        topic: &Topic,
        plans: impl Iterator<Item = &PartitionPlan>,
        now: Timestamp,
    ) -> Result<Option<ExpiredTopic>, RestoreError> {
        let TopicConfig { log: config, retention, .. } = topic_config(source.image(), &self.config, topic);
        // Such a topic deletes only what its groups have read, as it did before the backup.
        if retention.hold.as_ref().is_some_and(Hold::has_list) {
            return Ok(None);
        }

        let checks = stream::iter(plans).map(|plan| self.backup.predict_expiry(plan, &config, now));
        let partitions: Vec<_> = checks.buffer_unordered(CONCURRENT_PARTITIONS).try_collect().await?;

        let mut limits = Vec::new();
        if partitions.iter().any(|expiry| expiry.by_time > 0) {
            limits.push("retention.ms");
        }
        if partitions.iter().any(|expiry| expiry.by_size > 0) {
            limits.push("retention.bytes");
        }

        let records = partitions.iter().map(|expiry| expiry.by_time.max(expiry.by_size)).sum();
        Ok((records > 0).then(|| ExpiredTopic { name: Arc::clone(&topic.name), records, limits }))
    }
}

impl TopicRestore {
    /// Returns what retention would delete at `now`, if the restored topic has these `configs`.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn expired(&self, configs: &ConfigMap, now: Timestamp) -> Result<Option<ExpiredTopic>, RestoreError> {
        let mut target = self.restore.source.clone();
        // Retention starts once the topic is no longer hidden.
        for (key, value) in configs.iter().filter(|(key, _)| *key != RESTORE_ID) {
            target.set_topic_config(&self.topic.name, key, value);
        }
        self.restore.check_retention(&target, &self.topic, self.partitions(), now).await
    }
}
