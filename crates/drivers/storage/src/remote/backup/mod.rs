//! The backup of a cluster: everything besides the remote segments that a restore needs (ADR 0026).
//!
//! Its objects are below `ottla/<cluster id>/`, which Apache Kafka never reads:
//!
//! | key | content |
//! |---|---|
//! | `metadata/<end offset>.checkpoint` | a snapshot of the metadata log; the highest offset counts |
//! | `brokers/<id>` | the time at which the backups of all partitions that the broker leads were complete |
//! | `logs/<topic id>/<partition>/…` | see [`manifest`] |

mod manifest;
mod restore;
mod write;

use std::sync::Arc;

use bytes::Bytes;
use ottla_collections::OrdMap;
use ottla_protocol::ids::{NodeId, Timestamp, Uuid};
use ottla_protocol::log::LogId;
use ottla_protocol::remote::MetadataBackup;

use self::manifest::Name;
pub use self::restore::{Loss, PartitionPlan, RestoredLog};
use super::bucket::{Bucket, Outcome};

/// The backup of one cluster.
#[derive(Debug, Clone)]
pub struct Backup {
    bucket: Arc<dyn Bucket>,
    key_prefix: String,
    dir: String,
}

impl Backup {
    /// Refers to the backup of a cluster. Makes no request.
    #[must_use]
    pub fn new(bucket: Arc<dyn Bucket>, key_prefix: &str, cluster_id: &str) -> Self {
        Self { bucket, key_prefix: key_prefix.to_owned(), dir: format!("{key_prefix}ottla/{cluster_id}") }
    }

    /// Returns the ids of the clusters that have a backup in a bucket.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn cluster_ids(bucket: &Arc<dyn Bucket>, key_prefix: &str) -> Outcome<Vec<String>> {
        let mut ids = Vec::new();
        for id in bucket.list_dirs(&format!("{key_prefix}ottla")).await? {
            if !Self::new(Arc::clone(bucket), key_prefix, &id).snapshots().await?.is_empty() {
                ids.push(id);
            }
        }
        Ok(ids)
    }

    /// Returns the latest metadata snapshot, or `None` if there is none.
    ///
    /// # Errors
    /// A request has failed, or the source has just replaced the snapshot.
    pub async fn read_metadata(&self) -> Outcome<Option<Bytes>> {
        let Some(key) = self.snapshots().await?.into_iter().max() else { return Ok(None) };
        self.bucket.require(&key, None).await.map(Some)
    }

    /// Returns the time up to which each broker has backed up the partitions that it leads.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn marks(&self) -> Outcome<OrdMap<NodeId, Timestamp>> {
        let mut marks = OrdMap::new();
        for key in self.bucket.list_keys(&format!("{}/brokers", self.dir)).await? {
            let content = self.bucket.get(&key, None).await?.unwrap_or_default();
            let broker = key.rsplit('/').next().and_then(|id| id.parse().ok()).map(NodeId::new);
            marks.extend(broker.zip(str::from_utf8(&content).ok().and_then(|ms| ms.parse().ok()).map(Timestamp::new)));
        }
        Ok(marks)
    }

    pub(super) async fn mark_complete(&self, broker: NodeId, at: Timestamp) -> Outcome<()> {
        self.bucket.put_bytes(&format!("{}/brokers/{broker}", self.dir), at.get().to_string().into()).await
    }

    /// Writes a metadata snapshot. Then deletes the earlier ones, and the logs of the topics that it shows as deleted.
    pub(super) async fn write_metadata(&self, job: MetadataBackup) -> Outcome<()> {
        let key = format!("{}/metadata/{:020}.checkpoint", self.dir, job.end_offset.get());
        self.bucket.put_bytes(&key, job.snapshot).await?;
        self.bucket.delete_all(self.snapshots().await?.into_iter().filter(|other| *other < key).collect()).await?;
        for id in self.bucket.list_dirs(&format!("{}/logs", self.dir)).await? {
            if Uuid::parse(&id).is_none_or(|id| job.topics.binary_search(&id).is_ok()) {
                continue;
            }
            // A topic is also absent from a snapshot that is older than it. Its claims show that, so they go last.
            let keys = self.bucket.list_keys(&format!("{}/logs/{id}", self.dir)).await?;
            let claimed_at = |key: &String| Name::parse(key).and_then(Name::claimed_at);
            if keys.iter().filter_map(claimed_at).any(|offset| offset <= job.end_offset) {
                let (claims, others) = keys.into_iter().partition(|key| claimed_at(key).is_some());
                self.bucket.delete_all(others).await?;
                self.bucket.delete_all(claims).await?;
            }
        }
        Ok(())
    }

    async fn snapshots(&self) -> Outcome<Vec<String>> {
        let keys = self.bucket.list_keys(&format!("{}/metadata", self.dir)).await?;
        Ok(keys.into_iter().filter(|key| key.ends_with(".checkpoint")).collect())
    }

    fn log_dir(&self, log: LogId) -> String {
        format!("{}/logs/{}/{}", self.dir, log.topic_id, log.partition)
    }
}
