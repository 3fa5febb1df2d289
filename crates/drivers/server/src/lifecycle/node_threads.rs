//! The threads of one node.

use std::io;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use tokio::runtime::Runtime;
use tokio::sync::oneshot;
use tracing::Instrument as _;

use crate::driver::Driver;
use crate::driver::workers;

/// How long [`NodeThreads::stop`] waits for disk jobs that are still running. A stalled disk could block them forever.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// How long dropping waits for them. It blocks the caller, which may be exiting after Ctrl-C.
const DROP_TIMEOUT: Duration = Duration::from_millis(500);

/// The runtime that runs every task of one node. The tasks own the node's sockets and files, so stopping the runtime
/// releases those.
#[derive(Debug)]
pub(crate) struct NodeThreads {
    /// `None` once stopped.
    runtime: Option<Runtime>,
    /// The node's driver, once it exists.
    pub(crate) driver: Option<Arc<Driver>>,
}

impl NodeThreads {
    pub(crate) fn start(cores: usize, log_dirs: usize) -> io::Result<Self> {
        Ok(Self { runtime: Some(workers::start(workers::count(cores), log_dirs)?), driver: None })
    }

    /// Runs `task` on these threads, in the caller's span. Returns `None` if it panics.
    pub(crate) async fn run<T: Send + 'static>(&self, task: impl Future<Output = T> + Send + 'static) -> Option<T> {
        self.runtime.as_ref()?.spawn(Box::pin(task).in_current_span()).await.ok()
    }

    /// Cancels all tasks and waits for the threads to end.
    pub(crate) async fn stop(mut self) {
        let (done, is_done) = oneshot::channel::<()>();
        // If the thread cannot be spawned, the closure is dropped, which stops the threads too.
        let _ = thread::Builder::new().name("ottla-stop".to_owned()).spawn(move || {
            self.stop_within(STOP_TIMEOUT);
            drop(done);
        });

        let _ = is_done.await;
    }

    /// Blocks, so it must not run on the thread of a runtime.
    fn stop_within(&mut self, timeout: Duration) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_timeout(timeout);
        }
        if let Some(driver) = self.driver.take() {
            driver.release();
        }
    }
}

impl Drop for NodeThreads {
    fn drop(&mut self) {
        if self.runtime.is_some() {
            // Tokio does not let an asynchronous caller wait for a runtime on its own thread.
            thread::scope(|scope| drop(thread::Builder::new().spawn_scoped(scope, || self.stop_within(DROP_TIMEOUT))));
        }

        // The runtime is left only if that thread could not be spawned.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}
