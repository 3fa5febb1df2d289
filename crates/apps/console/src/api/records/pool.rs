//! Bounds the number of scans and the CPU that they use.

use std::io;
use std::sync::LazyLock;
use std::time::Duration;

use ottla_operations::records::{Query, Scan};
use ottla_operations::registry::{self, Decoder, ErrorKind};
use ottla_server::FairSemaphore;
use tokio::runtime::{Builder, Runtime};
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
    slots: FairSemaphore,
}

/// A running scan. Dropping it cancels the scan and closes its connections.
#[derive(Debug)]
pub(super) struct ScanTask<T>(JoinSet<Result<T>>);

impl Default for ScanPool {
    fn default() -> Self {
        Self { slots: FairSemaphore::new(SCANS_MAX, SCANS_PER_USER_MAX) }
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
        let permission = format!("READ on topic {}", query.topic);
        let scan = async move |user: User| {
            let missing = format!("topic \"{}\" does not exist, or has no such partition", query.topic);
            match Scan::start(user.admin().clone(), schema_decoder(&user), query).await.map_err(ApiError::from) {
                Err(error) if error.code == Code::NotFound => Err(ApiError::new(Code::NotFound, missing)),
                scan => work(scan?).await,
            }
        };
        self.run(user, permission, scan).await
    }

    /// Runs `work`, which reads records as the user that it receives, on the scan thread. `permission` explains a
    /// denial.
    pub(super) async fn run<T: Send + 'static, F: Future<Output = Result<T>> + Send>(
        &self,
        user: &User,
        permission: String,
        work: impl FnOnce(User) -> F + Send + 'static,
    ) -> Result<ScanTask<T>> {
        user.require_records()?;

        let runtime = RUNTIME
            .as_ref()
            .map_err(|error| ApiError::new(Code::Failed, format!("cannot start the scan thread: {error}")))?;
        let permit = timeout(QUEUE_TIMEOUT, self.slots.acquire(Some(&user.owner()))).await.map_err(|_| {
            let message = format!("this server runs at most {SCANS_MAX} scans, and {SCANS_PER_USER_MAX} for one user");
            ApiError::new(Code::Busy, message).hint("stop a search or a live tail, and try again")
        })?;

        let user = user.clone();
        let run = async move {
            let _permit = permit;
            work(user.with_own_connections().await?).await
        };

        let mut task = JoinSet::new();
        task.spawn_on(async move { Box::pin(run).await.map_err(|error| error.needs(&permission)) }, runtime.handle());
        Ok(ScanTask(task))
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

/// Returns a decoder that looks up schemas as `user`.
pub(super) fn schema_decoder(user: &User) -> Decoder {
    let registry = user.registry().map_err(|error| registry::Error {
        kind: ErrorKind::Other,
        message: error.to_string(),
        why: None,
    });
    Decoder::new(registry)
}
