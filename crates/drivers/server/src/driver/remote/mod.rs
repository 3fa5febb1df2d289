//! Connects the storage's remote jobs to a real object store and to threads.

mod bucket;
mod long_names;
mod settings;
mod stalls;
#[cfg(test)]
mod tests;
mod transfers;
mod unfinished;

use std::io;
use std::sync::Arc;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use ottla_engine::config::{NodeConfig, Store};
use ottla_storage::LogManager;
use ottla_storage::remote::{Bucket, Executor, RemoteConfig, RemoteStorage};
use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;

pub(crate) use self::bucket::open;

/// Enough to saturate a network link of 10 Gbit/s with TLS.
const MAX_THREADS: usize = 4;

/// A node's remote storage, and the runtime on which its jobs must run.
#[derive(Debug)]
pub(crate) struct Remote {
    pub(crate) storage: Arc<RemoteStorage>,
    pub(crate) runtime: Handle,
}

impl Remote {
    /// Starts threads that end with the current runtime. Transfers encrypt and hash megabytes at a time, so on the
    /// network threads they would delay requests.
    pub(crate) fn start(
        config: &NodeConfig,
        (store, bucket): (&Store, Arc<dyn Bucket>),
        logs: Arc<LogManager>,
        cores: usize,
    ) -> io::Result<Self> {
        let threads = cores.div_ceil(2).min(MAX_THREADS);
        let own =
            Builder::new_multi_thread().worker_threads(threads).thread_name("ottla-remote").enable_all().build()?;
        let runtime = own.handle().clone();

        let (running, ended) = oneshot::channel::<()>();
        tokio::task::spawn_blocking(move || own.block_on(ended));
        tokio::spawn(async move {
            let _running = running;
            std::future::pending::<()>().await;
        });

        let config = RemoteConfig {
            key_prefix: store.key_prefix.clone(),
            cluster_id: logs.cluster_id().to_owned(),
            node_id: config.node_id,
            chunk_bytes: config.remote_storage.chunk_bytes,
            cache_bytes: config.memory.remote_cache_bytes,
        };
        Ok(Self { storage: RemoteStorage::new(config, bucket, Arc::new(Threads(runtime.clone())), logs), runtime })
    }
}

/// Needs no limit, because the engine and the cache limit the jobs.
#[derive(Debug)]
struct Threads(Handle);

impl Executor for Threads {
    fn spawn(&self, task: BoxFuture<'static, ()>) {
        self.0.spawn(task);
    }

    fn run_blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        self.0.spawn_blocking(work).map(drop).boxed()
    }
}
