//! A bucket in memory that counts its requests, and responds at once.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::ops::Range;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use futures_util::{FutureExt as _, TryStreamExt as _};
use ottla_storage::remote::{Bucket, Executor, Outcome, unavailable};
use parking_lot::Mutex;

#[derive(Debug, Default)]
pub(super) struct MemoryBucket(pub(super) Mutex<Store>);

#[derive(Debug, Default)]
pub(super) struct Store {
    pub(super) objects: BTreeMap<String, Bytes>,
    pub(super) writes: u64,
    pub(super) listings: u64,
    /// The size of the packs that have been stored.
    pub(super) pack_bytes: usize,
    /// If set, one in this many writes fails.
    pub(super) failure_period: Option<u64>,
    pub(super) ignores_conditions: bool,
}

impl Store {
    fn write(&mut self, key: &str, content: Bytes) -> Outcome<()> {
        self.writes += 1;
        if self.failure_period.is_some_and(|period| self.writes.is_multiple_of(period)) {
            return Err(unavailable("injected".into()));
        }
        if key.contains("/logs/") {
            self.pack_bytes += content.len();
        }
        self.objects.insert(key.to_owned(), content);
        Ok(())
    }

    fn list(&mut self, prefix: &str) -> Vec<(String, u64)> {
        self.listings += 1;
        let below = self.objects.range(format!("{prefix}/")..format!("{prefix}0"));
        below.map(|(key, content)| (key.clone(), content.len() as u64)).collect()
    }
}

impl Bucket for MemoryBucket {
    fn get<'a>(&'a self, key: &'a str, range: Option<Range<u64>>) -> BoxFuture<'a, Outcome<Option<Bytes>>> {
        let range = range.unwrap_or(0..u64::MAX);
        let slice = |content: &Bytes| {
            let position = |at: u64| usize::try_from(at).unwrap().min(content.len());
            content.slice(position(range.start)..position(range.end))
        };
        ready(Ok(self.0.lock().objects.get(key).map(slice))).boxed()
    }

    fn put<'a>(&'a self, key: &'a str, content: BoxStream<'a, Outcome<Bytes>>) -> BoxFuture<'a, Outcome<()>> {
        content.try_collect::<Vec<_>>().map(move |parts| self.0.lock().write(key, parts?.concat().into())).boxed()
    }

    fn create<'a>(&'a self, key: &'a str, content: Bytes) -> BoxFuture<'a, Outcome<bool>> {
        let mut store = self.0.lock();
        let is_taken = store.objects.contains_key(key) && !store.ignores_conditions;
        ready(if is_taken { Ok(false) } else { store.write(key, content).map(|()| true) }).boxed()
    }

    fn list_after<'a>(&'a self, prefix: &'a str, key: &'a str) -> BoxFuture<'a, Outcome<Vec<String>>> {
        let keys = self.0.lock().list(prefix).into_iter().map(|(listed, _)| listed);
        ready(Ok(keys.filter(|listed| **listed > *key).collect())).boxed()
    }

    fn list<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Outcome<Vec<(String, u64)>>> {
        ready(Ok(self.0.lock().list(prefix))).boxed()
    }

    fn list_dirs<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Outcome<Vec<String>>> {
        let dir = |(key, _): (String, u64)| Some(key[prefix.len() + 1..].split_once('/')?.0.to_owned());
        let dirs: BTreeSet<_> = self.0.lock().list(prefix).into_iter().filter_map(dir).collect();
        ready(Ok(dirs.into_iter().collect())).boxed()
    }

    fn delete<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Outcome<()>> {
        self.0.lock().objects.remove(key);
        ready(Ok(())).boxed()
    }
}

#[derive(Debug)]
pub(super) struct Inline;

impl Executor for Inline {
    fn spawn(&self, task: BoxFuture<'static, ()>) {
        at_once(task);
    }

    fn run_blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        work();
        ready(()).boxed()
    }
}

/// Runs a future that waits for nothing.
pub(super) fn at_once<T>(future: impl Future<Output = T>) -> T {
    let mut future = Box::pin(future);
    (0..1000).find_map(|_| future.as_mut().now_or_never()).unwrap()
}
