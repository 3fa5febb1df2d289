//! Bounds the number of scans and the CPU that they use.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, LazyLock, Weak};
use std::time::Duration;

use ottla_operations::records::{Query, Scan};
use ottla_operations::registry::{self, Decoder, ErrorKind};
use parking_lot::Mutex;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::api::{ApiError, Code, Result, User};
use crate::platform::lower_thread_priority;

const SCANS_MAX: usize = 8;
const SCANS_PER_USER_MAX: usize = 4;
/// How long a request waits for another scan to end.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(1);

/// All scans of a process share one thread with a low priority. On the node's runtime, decompressing and filtering
/// would delay Kafka requests.
static RUNTIME: LazyLock<io::Result<Runtime>> = LazyLock::new(|| {
    Builder::new_multi_thread()
        .worker_threads(1)
        .thread_name("ottla-scan")
        .on_thread_start(lower_thread_priority)
        .enable_all()
        .build()
});

/// Admits the scans of one node.
#[derive(Debug)]
pub(crate) struct ScanPool {
    slots: Arc<Semaphore>,
    /// Each user's slots, keyed by principal, or by address for anonymous users.
    user_slots: Mutex<BTreeMap<String, Weak<Semaphore>>>,
}

/// A running scan. Dropping it cancels the scan and closes its connections.
#[derive(Debug)]
pub(super) struct ScanTask<T>(JoinSet<Result<T>>);

impl Default for ScanPool {
    fn default() -> Self {
        Self { slots: Arc::new(Semaphore::new(SCANS_MAX)), user_slots: Mutex::default() }
    }
}

impl ScanPool {
    /// Starts a scan as `user`, and passes it to `work` on the scan thread.
    pub(super) async fn spawn<T: Send + 'static, F: Future<Output = Result<T>> + Send>(
        &self,
        user: &User,
        query: Query,
        work: impl FnOnce(Scan) -> F + Send + 'static,
    ) -> Result<ScanTask<T>> {
        user.require_records()?;
        let runtime = RUNTIME
            .as_ref()
            .map_err(|error| ApiError::new(Code::Failed, format!("cannot start the scan thread: {error}")))?;
        let permits =
            self.admit(user.principal().map_or_else(|| user.address.to_string(), ToString::to_string)).await?;
        let registry = user.registry().map_err(|error| registry::Error {
            kind: ErrorKind::Other,
            message: error.to_string(),
            why: None,
        });
        // A scan has its own connections, so that the user's other requests do not wait behind its fetches.
        let admin = user.new_admin();
        let permission = format!("READ on topic {}", query.topic);
        let run = async move {
            let _permits = permits;
            let scan = Scan::start(admin.build()?, Decoder::new(registry), query).await?;
            work(scan).await
        };
        let mut task = JoinSet::new();
        task.spawn_on(async move { Box::pin(run).await.map_err(|error| error.needs(&permission)) }, runtime.handle());
        Ok(ScanTask(task))
    }

    async fn admit(&self, user: String) -> Result<[OwnedSemaphorePermit; 2]> {
        Ok([
            acquire(self.slots_of(user), format!("you are already running {SCANS_PER_USER_MAX} scans")).await?,
            acquire(Arc::clone(&self.slots), format!("this server is already running {SCANS_MAX} scans")).await?,
        ])
    }

    fn slots_of(&self, user: String) -> Arc<Semaphore> {
        let mut users = self.user_slots.lock();
        users.retain(|_, slots| slots.strong_count() > 0);
        users.get(&user).and_then(Weak::upgrade).unwrap_or_else(|| {
            let slots = Arc::new(Semaphore::new(SCANS_PER_USER_MAX));
            users.insert(user, Arc::downgrade(&slots));
            slots
        })
    }
}

impl<T: 'static> ScanTask<T> {
    /// Waits for the result.
    pub(super) async fn join(mut self) -> Result<T> {
        match self.0.join_next().await {
            Some(Ok(result)) => result,
            Some(Err(_)) | None => Err(ApiError::new(Code::Failed, "the scan ended unexpectedly")),
        }
    }
}

async fn acquire(slots: Arc<Semaphore>, if_busy: String) -> Result<OwnedSemaphorePermit> {
    let Ok(Ok(permit)) = timeout(QUEUE_TIMEOUT, slots.acquire_owned()).await else {
        return Err(ApiError::new(Code::Busy, if_busy).hint("stop a search or a live tail, and try again"));
    };
    Ok(permit)
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn one_user_gets_only_half_of_the_slots() {
        let pool = ScanPool::default();
        let take_all =
            |user: &str| Vec::from_iter(std::iter::from_fn(|| pool.admit(user.to_owned()).now_or_never()?.ok()));
        assert_eq!(["a", "b", "c"].map(take_all).map(|permits| permits.len()), [4, 4, 0]);
        assert_eq!(take_all("c").len(), 4);
        assert_eq!(pool.user_slots.lock().len(), 1, "idle users are forgotten");
    }
}
