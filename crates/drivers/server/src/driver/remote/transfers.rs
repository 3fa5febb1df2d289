//! Adapts the number of concurrent transfers to the link, for backups, tiering and restores together (ADR 0025).
//!
//! Transfers that share a slow link all finish late, lose more when they are interrupted, and fill the queues in which
//! heartbeats wait. So each direction has a window. It grows by one for each transfer that is fast, which doubles it
//! per round, and shrinks by one for each that is slow.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use object_store::{Error, MultipartUpload, PutPayload, PutResult, Result, UploadPart};
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};
use tokio::time::{Instant, timeout};

/// A request of up to this size never waits for others.
const SMALL_BYTES: u64 = 256 << 10;
const INITIAL_WINDOW: usize = 2;

/// The requests to one store.
#[derive(Debug)]
pub(super) struct Transfers {
    /// The limit for each request, in a store whose progress cannot be watched.
    deadline: Option<Duration>,
    /// A transfer that takes longer is slow.
    target: Duration,
    uploads: Window,
    downloads: Window,
}

#[derive(Debug)]
struct Window {
    /// The number of slots, including those in use. At least 1.
    size: Mutex<usize>,
    slots: Semaphore,
    /// A transfer has failed after a long time.
    stalled: Notify,
}

impl Transfers {
    pub(super) fn new(deadline: Option<Duration>, target: Duration) -> Self {
        Self { deadline, target, uploads: Window::new(), downloads: Window::new() }
    }

    /// Runs a request that moves little data.
    pub(super) async fn request<T>(&self, request: impl Future<Output = Result<T>>) -> Result<T> {
        let Some(deadline) = self.deadline else { return request.await };
        timeout(deadline, request).await.map_err(|_| failure("the request has timed out"))?
    }

    pub(super) async fn upload<T>(&self, size_bytes: usize, request: impl Future<Output = Result<T>>) -> Result<T> {
        self.transfer(&self.uploads, size_bytes as u64, request).await
    }

    pub(super) async fn download<T>(&self, size_bytes: u64, request: impl Future<Output = Result<T>>) -> Result<T> {
        self.transfer(&self.downloads, size_bytes, request).await
    }

    /// Returns an upload whose parts are transfers.
    pub(super) fn in_parts(self: &Arc<Self>, upload: Box<dyn MultipartUpload>) -> Box<dyn MultipartUpload> {
        Box::new(Parts { upload, transfers: Arc::clone(self) })
    }

    /// The request starts only once it has a slot, because its signature expires.
    async fn transfer<T>(
        &self,
        window: &Window,
        size_bytes: u64,
        request: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let request = Box::pin(self.request(request));
        if size_bytes <= SMALL_BYTES {
            return request.await;
        }

        // Otherwise a job would notice a hung store only after each of its transfers has stalled in turn.
        let slot = tokio::select! {
            biased;
            () = window.stalled.notified() => return Err(failure("an earlier transfer has stalled")),
            slot = window.slots.acquire() => slot.expect("the semaphore is never closed"),
        };

        let started_at = Instant::now();
        let result = request.await;
        let is_slow = started_at.elapsed() > self.target;

        if is_slow && result.is_err() {
            window.stalled.notify_waiters();
        }

        let mut size = window.size.lock();
        let is_full = window.slots.available_permits() == 0;
        if is_slow && *size > 1 {
            *size -= 1;
            slot.forget();
        } else if !is_slow && is_full && result.is_ok() {
            *size += 1;
            window.slots.add_permits(1);
        }
        result
    }
}

impl Window {
    fn new() -> Self {
        Self { size: Mutex::new(INITIAL_WINDOW), slots: Semaphore::new(INITIAL_WINDOW), stalled: Notify::new() }
    }
}

fn failure(reason: &str) -> Error {
    Error::Generic { store: "store", source: reason.into() }
}

#[derive(Debug)]
struct Parts {
    upload: Box<dyn MultipartUpload>,
    transfers: Arc<Transfers>,
}

#[async_trait]
impl MultipartUpload for Parts {
    fn put_part(&mut self, data: PutPayload) -> UploadPart {
        let size_bytes = data.content_length();
        let part = self.upload.put_part(data);
        let transfers = Arc::clone(&self.transfers);
        Box::pin(async move { transfers.upload(size_bytes, part).await })
    }

    async fn complete(&mut self) -> Result<PutResult> {
        self.transfers.request(self.upload.complete()).await
    }

    async fn abort(&mut self) -> Result<()> {
        self.transfers.request(self.upload.abort()).await
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::future::{pending, ready};

    use futures_util::FutureExt as _;
    use futures_util::future::join_all;

    use super::*;

    const LARGE_BYTES: usize = 8 << 20;
    /// With this target, every transfer that waits for a timer is slow.
    const ALWAYS_SLOW: Duration = Duration::ZERO;
    const NEVER_SLOW: Duration = Duration::MAX;

    async fn take_time() {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }

    /// Starts 32 uploads at once, and returns the highest number that were running together.
    async fn peak_concurrency(transfers: &Transfers) -> usize {
        let running = Cell::new(0);
        let upload = async || {
            running.set(running.get() + 1);
            take_time().await;
            Ok(running.replace(running.get() - 1))
        };

        let counts = join_all((0..32).map(|_| transfers.upload(LARGE_BYTES, upload()))).await;
        counts.into_iter().map(Result::unwrap).max().unwrap()
    }

    #[tokio::test]
    async fn the_window_opens_on_a_fast_link_and_closes_on_a_slow_one() {
        let mut transfers = Transfers::new(None, NEVER_SLOW);
        assert!(peak_concurrency(&transfers).await >= 8);

        transfers.target = ALWAYS_SLOW;
        peak_concurrency(&transfers).await;
        peak_concurrency(&transfers).await;
        assert_eq!(peak_concurrency(&transfers).await, 1);

        transfers.target = NEVER_SLOW;
        assert!(peak_concurrency(&transfers).await >= 8);
    }

    #[tokio::test]
    async fn full_uploads_delay_neither_small_requests_nor_downloads() {
        let transfers = Transfers::new(None, NEVER_SLOW);
        let mut uploads = join_all((0..8).map(|_| transfers.upload(LARGE_BYTES, pending::<Result<()>>())));
        assert!((&mut uploads).now_or_never().is_none());

        assert!(transfers.upload(LARGE_BYTES, ready(Ok(()))).now_or_never().is_none());
        assert!(transfers.upload(100, ready(Ok(()))).now_or_never().is_some());
        assert!(transfers.download(LARGE_BYTES as u64, ready(Ok(()))).now_or_never().is_some());
    }

    #[tokio::test]
    async fn a_stall_also_fails_the_transfers_that_wait() {
        let transfers = Transfers::new(Some(Duration::from_millis(1)), ALWAYS_SLOW);
        let hung = join_all((0..INITIAL_WINDOW).map(|_| transfers.upload(LARGE_BYTES, pending::<Result<()>>())));
        let mut hung = std::pin::pin!(hung);
        assert!((&mut hung).now_or_never().is_none());

        let (waiting, hung) = tokio::join!(transfers.upload(LARGE_BYTES, ready(Ok(()))), hung);
        assert!(hung.iter().all(Result::is_err));
        assert!(waiting.unwrap_err().to_string().contains("an earlier transfer"));
    }
}
