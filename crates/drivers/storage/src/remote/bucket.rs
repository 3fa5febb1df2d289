//! The interfaces to an object store and to the driver's threads.

use std::fmt;
use std::ops::Range;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt as _, TryStreamExt as _};
use ottla_storage_api::log::{StorageError, StorageErrorKind};

/// The result of an operation on remote storage.
pub type Outcome<T> = Result<T, StorageError>;

/// The number of small requests that one job has in flight.
const CONCURRENT_REQUESTS: usize = 16;
/// An object counts as damaged if this many downloads return the same wrong bytes.
const DOWNLOAD_ATTEMPTS: usize = 3;

/// An object store with read-after-write consistency, such as S3. Keys are separated by `/`.
///
/// Every request must end within a deadline. Its errors have the kind [`StorageErrorKind::Remote`]. A request that has
/// failed may still take effect later.
pub trait Bucket: fmt::Debug + Send + Sync {
    /// Returns an object or a byte range of it, or `None` if the object does not exist.
    fn get<'a>(&'a self, key: &'a str, range: Option<Range<u64>>) -> BoxFuture<'a, Outcome<Option<Bytes>>>;

    /// Atomically creates an object from `content`. If that stream fails, returns its error and creates nothing.
    fn put<'a>(&'a self, key: &'a str, content: BoxStream<'a, Outcome<Bytes>>) -> BoxFuture<'a, Outcome<()>>;

    /// Atomically creates an object unless it exists, and returns whether it has. May also return `false` if a retry
    /// finds the object of its own first attempt.
    fn create<'a>(&'a self, key: &'a str, content: Bytes) -> BoxFuture<'a, Outcome<bool>>;

    /// Returns the keys below the directory `prefix` that are greater than `key`.
    fn list_after<'a>(&'a self, prefix: &'a str, key: &'a str) -> BoxFuture<'a, Outcome<Vec<String>>>;

    /// Returns the keys and sizes of all objects below the directory `prefix`, which has no trailing `/`.
    fn list<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Outcome<Vec<(String, u64)>>>;

    /// Returns the names of the directories that are directly below the directory `prefix`.
    fn list_dirs<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Outcome<Vec<String>>>;

    /// Deletes an object. Succeeds if it does not exist.
    fn delete<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Outcome<()>>;

    /// Deletes the records that unfinished uploads have left, which no listing shows. An upload that is still running
    /// then fails. Does nothing in a store that does not expose such data.
    fn delete_unfinished(&self) -> BoxFuture<'_, Outcome<()>> {
        Box::pin(std::future::ready(Ok(())))
    }
}

/// Runs the work that a job starts.
pub trait Executor: fmt::Debug + Send + Sync {
    /// Runs a task that may outlive the job.
    fn spawn(&self, task: BoxFuture<'static, ()>);

    /// Runs work that blocks on the disk, or takes more than microseconds.
    fn run_blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()>;
}

impl dyn Bucket {
    /// Like [`Bucket::get`], for an object that must exist and contain the range.
    pub(super) async fn require(&self, key: &str, range: Option<Range<u64>>) -> Outcome<Bytes> {
        let bytes = self.get(key, range.clone()).await?.ok_or_else(|| damaged(key, "it does not exist"))?;
        if range.is_some_and(|range| range.end - range.start != bytes.len() as u64) {
            return Err(damaged(key, "it is too short"));
        }
        Ok(bytes)
    }

    /// Like [`Bucket::get`], but also returns `None` if the stored bytes are not intact. Fails if the damage differs
    /// between downloads, because the object itself may then be intact.
    pub(super) async fn get_intact(
        &self,
        key: &str,
        range: Option<Range<u64>>,
        is_intact: &(dyn Fn(&[u8]) -> bool + Sync),
    ) -> Outcome<Option<Bytes>> {
        let mut damaged = Vec::new();
        for _ in 0..DOWNLOAD_ATTEMPTS {
            match self.get(key, range.clone()).await? {
                Some(bytes) if !is_intact(&bytes) => damaged.push(bytes),
                other => return Ok(other),
            }
        }

        damaged.dedup();
        if damaged.len() == 1 { Ok(None) } else { Err(unavailable(format!("the downloads of {key} are corrupted"))) }
    }

    pub(super) async fn put_bytes(&self, key: &str, content: Bytes) -> Outcome<()> {
        self.put(key, stream::iter([Ok(content)]).boxed()).await
    }

    pub(super) async fn list_keys(&self, prefix: &str) -> Outcome<Vec<String>> {
        Ok(self.list(prefix).await?.into_iter().map(|(key, _)| key).collect())
    }

    pub(super) async fn delete_all(&self, keys: Vec<String>) -> Outcome<()> {
        let deletions = keys.iter().map(|key| self.delete(key)).collect();
        concurrently(deletions).await.map(drop)
    }
}

/// Runs a bounded number of `requests` at a time, and returns their results in order.
pub(super) async fn concurrently<T>(requests: Vec<BoxFuture<'_, Outcome<T>>>) -> Outcome<Vec<T>> {
    stream::iter(requests).buffered(CONCURRENT_REQUESTS).try_collect().await
}

/// Returns the error for a request that has failed, or cannot be made yet.
#[must_use]
pub const fn unavailable(detail: String) -> StorageError {
    StorageError { kind: StorageErrorKind::Remote, log_dir: None, detail }
}

/// Returns the error for an object that is missing or damaged.
pub(super) fn damaged(key: &str, reason: impl fmt::Display) -> StorageError {
    let detail = format!("cannot use the object {key}: {reason}");
    StorageError { kind: StorageErrorKind::RemoteCorrupt, log_dir: None, detail }
}
