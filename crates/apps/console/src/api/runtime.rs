//! The thread that runs the handlers and their Kafka clients.
//!
//! On a node's runtime, hashing a password, comparing schemas or listing thousands of topics would delay Kafka
//! requests. The thread's priority is not lowered, because handlers take the node's core lock, which Kafka requests
//! also need.

use parking_lot::Mutex;
use tokio::runtime::{Builder, Handle, Runtime};

use super::{ApiError, Code, Result};

/// The runtime for handlers. It starts on first use, and stops when the caller's runtime stops. If it kept running, its
/// tasks would hold on to the node and keep the log directories locked.
#[derive(Default)]
pub(super) struct HandlerRuntime(Mutex<Option<Handle>>);

/// Stops a runtime without blocking, so that a task may drop it.
struct StopOnDrop(Option<Runtime>);

impl HandlerRuntime {
    pub(super) fn handle(&self) -> Result<Handle> {
        let mut started = self.0.lock();
        if let Some(handle) = &*started {
            return Ok(handle.clone());
        }

        let runtime = Builder::new_multi_thread().worker_threads(1).thread_name("ottla-console").enable_all().build();
        let runtime = runtime
            .map_err(|error| ApiError::new(Code::Failed, format!("cannot start the console's thread: {error}")))?;
        let handle = runtime.handle().clone();

        let guard = StopOnDrop(Some(runtime));
        tokio::spawn(async move {
            let _guard = guard;
            std::future::pending::<()>().await;
        });

        Ok(started.insert(handle).clone())
    }
}

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn handlers_run_on_their_own_thread_until_the_node_stops() {
        let node = Builder::new_current_thread().build().unwrap();
        let handlers = HandlerRuntime::default();
        let (sender, receiver) = std::sync::mpsc::channel();
        node.block_on(async { handlers.handle() }).ok().unwrap().spawn(async move {
            sender.send(std::thread::current()).unwrap();
            std::future::pending::<()>().await;
        });
        assert_eq!(receiver.recv().unwrap().name(), Some("ottla-console"));
        drop(node);
        assert!(receiver.recv().is_err());
    }
}
