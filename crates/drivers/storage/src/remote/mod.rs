//! Tiered storage (KIP-405) and backups: executes the engine's [`RemoteJob`]s on a [`Bucket`].
//!
//! The jobs are futures, but depend on no runtime. A driver supplies the bucket and the [`Executor`], so the simulator
//! runs the same code as production. ADR 0025 describes the design.

mod backup;
mod bucket;
mod cache;
mod exact;
mod manifest;
mod read;
mod readers;
mod search;
mod segment;
mod upload;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use ottla_protocol::ids::{LogId, NodeId};
use ottla_storage_api::remote::{RemoteJob, RemoteOutcome};
use parking_lot::Mutex;

use self::backup::Writer;
pub use self::backup::{
    At, Backup, Deletion, Expiry, Loss, OpenTransactions, PartitionPlan, RestorePoint, RestoredLog, SelectError,
    UsedIds, Verification,
};
pub use self::bucket::{Bucket, Executor, Outcome, unavailable};
use self::cache::Cache;
use self::readers::Readers;
use crate::LogManager;
use crate::log::Log;

/// The number of reads and searches that may be in progress. Kafka's `remote.log.reader.max.pending.tasks` is similar.
const MAX_READERS: usize = 256;

/// The configuration of a [`RemoteStorage`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteConfig {
    /// The text with which all keys start.
    pub key_prefix: String,
    /// The id of the cluster, which names the directory of its backup.
    pub cluster_id: String,
    /// The id of the node.
    pub node_id: NodeId,
    /// The size of the ranges in which segments are checksummed and downloaded, in bytes. Not 0.
    pub chunk_bytes: u32,
    /// The size limit of the downloads that are cached or in flight, in bytes.
    pub cache_bytes: u64,
}

/// One node's access to remote storage.
#[derive(Debug)]
pub struct RemoteStorage {
    config: RemoteConfig,
    bucket: Arc<dyn Bucket>,
    executor: Arc<dyn Executor>,
    logs: Arc<LogManager>,
    cache: Cache,
    recent_readers: Mutex<Readers>,
    readers: AtomicUsize,
    writer: futures_util::lock::Mutex<Writer>,
}

impl RemoteStorage {
    /// Creates the remote storage of the node with these `logs`. Makes no request.
    #[must_use]
    pub fn new(
        config: RemoteConfig,
        bucket: Arc<dyn Bucket>,
        executor: Arc<dyn Executor>,
        logs: Arc<LogManager>,
    ) -> Arc<Self> {
        let cache = Cache::new(config.cache_bytes, Arc::clone(&executor));
        let recent_readers = Mutex::new(Readers::new(config.cache_bytes / u64::from(config.chunk_bytes)));
        Arc::new(Self {
            config,
            bucket,
            executor,
            logs,
            cache,
            recent_readers,
            readers: AtomicUsize::new(0),
            writer: Writer::default().into(),
        })
    }

    /// Returns the size of the downloads that are cached or in flight, in bytes.
    #[must_use]
    pub fn cached_bytes(&self) -> u64 {
        self.cache.size_bytes()
    }

    /// Executes a job. An error of the local log is handled as in a disk job, and keeps its kind.
    pub fn execute(self: Arc<Self>, job: RemoteJob) -> BoxFuture<'static, Outcome<RemoteOutcome>> {
        async move {
            let done = |()| RemoteOutcome::Done;
            match job {
                RemoteJob::Check { is_read_only } => self.check(is_read_only).await.map(done),
                RemoteJob::Upload(segment, earlier) => self.upload(segment, earlier).boxed().await.map(done),
                RemoteJob::Probe(segments) => self.probe(&segments).await.map(done),
                RemoteJob::Delete(job) => self.delete(&job).boxed().await.map(done),
                RemoteJob::Read(read, lineage) => {
                    self.as_reader(self.read(read, &lineage).boxed()).await.map(RemoteOutcome::Read)
                }
                RemoteJob::FindOffset(search, lineage) => {
                    let found = self.as_reader(self.find_offset(search, &lineage).boxed()).await?;
                    Ok(RemoteOutcome::Offset(found.filter(|found| found.offset < search.upper)))
                }
                RemoteJob::LoadPrefix(segment) => self.load_prefix(&segment).await.map(RemoteOutcome::Prefix),
                RemoteJob::BackUp(job) => self.back_up(&job).boxed().await.map(Box::new).map(RemoteOutcome::BackedUp),
                RemoteJob::FindBackup(history) => self.has_backup(history).boxed().await.map(RemoteOutcome::HasBackup),
                RemoteJob::Heartbeat { id, interval_ms } => {
                    self.backup().write_heartbeat(id, interval_ms).await.map(done)
                }
            }
        }
        .boxed()
    }

    fn backup(&self) -> Backup {
        Backup::new(Arc::clone(&self.bucket), &self.config.key_prefix, &self.config.cluster_id)
    }

    /// Makes one request of each kind.
    async fn check(&self, is_read_only: bool) -> Outcome<()> {
        let RemoteConfig { key_prefix, cluster_id, node_id, .. } = &self.config;
        let dir = format!("{key_prefix}ottla/{cluster_id}/checks");
        self.bucket.list(&dir).await?;

        if is_read_only {
            return Ok(());
        }

        let key = format!("{dir}/{node_id}");
        let content = Bytes::from_static(b"ottla");
        self.bucket.put_bytes(&key, content.clone()).await?;

        if self.bucket.get(&key, None).await? != Some(content) {
            return Err(unavailable(format!("the store does not return the object {key} that it has just accepted")));
        }

        self.bucket.delete(&key).await
    }

    async fn as_reader<T>(&self, job: BoxFuture<'_, Outcome<T>>) -> Outcome<T> {
        let result = match self.readers.fetch_add(1, Ordering::Relaxed) {
            ..MAX_READERS => job.await,
            _ => Err(unavailable("too many remote reads are in progress".to_owned())),
        };

        self.readers.fetch_sub(1, Ordering::Relaxed);
        result
    }

    /// Runs `work` where it may block.
    async fn blocking<T: Send + 'static>(&self, work: impl FnOnce() -> Outcome<T> + Send + 'static) -> Outcome<T> {
        let result = Arc::new(Mutex::new(None));
        let slot = Arc::clone(&result);
        self.executor.run_blocking(Box::new(move || *slot.lock() = Some(work()))).await;
        result.lock().take().unwrap_or_else(|| Err(unavailable("the node is stopping".to_owned())))
    }

    /// Runs `work` on a local log.
    async fn with_log<T: Send + 'static>(
        &self,
        log: LogId,
        work: impl FnMut(&Log) -> Outcome<T> + Send + 'static,
    ) -> Outcome<T> {
        let logs = Arc::clone(&self.logs);
        self.blocking(move || logs.inspect_log(log, work)).await
    }
}
