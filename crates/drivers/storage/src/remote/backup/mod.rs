//! The backup of a cluster: everything besides the remote segments that a restore needs (ADR 0026).
//!
//! Its objects are below `ottla/<cluster id>/`, which Apache Kafka never reads:
//!
//! | key | content |
//! |---|---|
//! | `metadata/<end offset>.checkpoint` | a snapshot of the metadata log; the highest offset counts |
//! | `brokers/<id>` | the time at which the broker's backups were complete, and a [`LogMark`] on each further line |
//! | `logs/<topic id>/<partition>/…` | see [`manifest`] |

mod manifest;
mod restore;
mod write;

use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, PartitionId, Timestamp, Uuid};
use ottla_protocol::log::LogId;
use ottla_protocol::remote::{BackupMark, LogMark, MetadataBackup};

use self::manifest::Name;
pub use self::restore::{Loss, PartitionPlan, RestoredLog};
use super::bucket::{Bucket, Outcome, damaged};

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

    /// Returns the latest metadata snapshot with its end offset, or `None` if there is none.
    ///
    /// # Errors
    /// A request has failed, or the source has just replaced the snapshot.
    pub async fn read_metadata(&self) -> Outcome<Option<(Bytes, Offset)>> {
        let Some(key) = self.snapshots().await?.into_iter().max() else { return Ok(None) };
        let end = key.rsplit(['/', '.']).nth(1).and_then(|digits| Offset::from_wire(digits.parse().ok()?));
        let end = end.ok_or_else(|| damaged(&key, "its name is not an offset"))?;
        Ok(Some((self.bucket.require(&key, None).await?, end)))
    }

    /// Returns the mark of each broker that has an intact one.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn marks(&self) -> Outcome<Vec<BackupMark>> {
        let parse_log = |line: &str| {
            let [id, partition, epoch, at, end] = line.split(' ').collect::<Vec<_>>().try_into().ok()?;
            Some(LogMark {
                log: LogId { topic_id: Uuid::parse(id)?, partition: PartitionId::new(partition.parse().ok()?) },
                leader_epoch: LeaderEpoch::new(epoch.parse().ok()?),
                at: Timestamp::new(at.parse().ok()?),
                end_offset: Offset::from_wire(end.parse().ok()?)?,
            })
        };
        let parse = |key: &str, content: &[u8]| {
            let (broker, mut lines) = (key.rsplit('/').next()?.parse().ok()?, str::from_utf8(content).ok()?.lines());
            let (at, logs) =
                (Timestamp::new(lines.next()?.parse().ok()?), lines.map(parse_log).collect::<Option<_>>()?);
            Some(BackupMark { broker: NodeId::new(broker), at, logs, has_predecessor: false })
        };
        let mut marks = Vec::new();
        for key in self.bucket.list_keys(&format!("{}/brokers", self.dir)).await? {
            marks.extend(self.bucket.get(&key, None).await?.and_then(|content| parse(&key, &content)));
        }
        Ok(marks)
    }

    pub(super) async fn write_mark(&self, mark: &BackupMark) -> Outcome<()> {
        let key = format!("{}/brokers/{}", self.dir, mark.broker);
        if mark.has_predecessor && self.bucket.get(&key, Some(0..1)).await?.is_none() {
            return Err(damaged(&key, "it has disappeared, so the whole backup is checked and completed"));
        }
        let logs = mark.logs.iter().map(|LogMark { log, leader_epoch, at, end_offset }| {
            format!("{} {} {} {} {end_offset}\n", log.topic_id, log.partition, leader_epoch.get(), at.get())
        });
        self.bucket
            .put_bytes(&key, [format!("{}\n", mark.at.get())].into_iter().chain(logs).collect::<String>().into())
            .await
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
            let dir = format!("{}/logs/{id}", self.dir);
            let claimed_at = |key: &String| Name::parse(key).and_then(Name::claimed_at);
            let (claims, others): (Vec<_>, _) =
                self.bucket.list_keys(&dir).await?.into_iter().partition(|key| claimed_at(key).is_some());
            let is_deleted = match claims.iter().filter_map(claimed_at).min() {
                Some(offset) => offset <= job.end_offset,
                // These objects were written after an earlier deletion, unless the listing has missed a new claim.
                None => self.bucket.list_keys(&dir).await?.iter().all(|key| claimed_at(key).is_none()),
            };
            if is_deleted {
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
