//! The object store that all machines share, and its faults.
//!
//! A write takes effect at its own time, even if its sender has crashed, is paused or has received an error. The
//! condition of a conditional write is evaluated then too.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use futures_util::{FutureExt as _, TryStreamExt as _};
use ottla_collections::{OrdMap, OrdSet};
use ottla_storage::remote::{Bucket, Outcome, unavailable};

use super::executor::Scheduler;
use super::queue::Queue;
use crate::random::Random;

/// The deadline of a request, in µs.
const TIMEOUT_US: u64 = 2_000_000;
/// A write that has failed may take effect this long after it was sent, in µs.
pub(super) const LATE_MAX_US: u64 = 3_000_000;

/// What goes wrong with requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StoreFault {
    /// Each takes up to 1.4 s.
    Slow,
    /// All are rejected.
    Outage,
    /// All time out.
    Hang,
    /// A quarter fail or time out. A conditional write may be retried, and then finds its own object.
    Flaky,
    /// A third of the downloads are short or have a flipped bit.
    Corrupt,
    /// Deletions are rejected, as without the permission.
    NoDeletions,
}

/// A change to one object.
#[derive(Debug)]
pub(super) struct Write {
    /// The index of the sender's cluster in a disaster.
    pub(super) cluster: usize,
    pub(super) key: String,
    /// `None` if the object is deleted.
    pub(super) content: Option<Bytes>,
    /// For a conditional write, the flag that is set if it creates the object.
    has_created: Option<Arc<AtomicBool>>,
}

#[derive(Debug)]
pub(super) struct Store {
    pub(super) objects: OrdMap<String, Bytes>,
    /// The fault, the only machine that it affects if there is one, and when it ends.
    pub(super) fault: Option<(StoreFault, Option<usize>, u64)>,
    /// Whether any download has been corrupted.
    pub(super) has_corrupted: bool,
    /// The number of requests from machines, and the size of their downloads.
    pub(super) requests: u64,
    pub(super) downloaded_bytes: u64,
    now: u64,
    random: Random,
    in_flight: Queue<Write>,
}

/// A connection to the store. Without a machine, it has no latency and no faults, and cannot write.
#[derive(Debug, Clone)]
pub(super) struct SimBucket {
    store: Arc<Mutex<Store>>,
    cluster: usize,
    machine: Option<(usize, Scheduler)>,
}

impl StoreFault {
    pub(super) fn random(random: &mut Random) -> Self {
        *random.pick(&[
            Self::Slow,
            Self::Outage,
            Self::Hang,
            Self::Flaky,
            Self::Flaky,
            Self::Corrupt,
            Self::NoDeletions,
        ])
    }
}

impl Store {
    /// Advances the time, and returns the next write that is due. The caller passes it to [`Self::apply`].
    pub(super) fn pop_due(&mut self, now: u64) -> Option<Write> {
        self.now = now;
        while self.in_flight.next_time()? <= now {
            let (_, write) = self.in_flight.pop()?;
            if let Some(has_created) = &write.has_created {
                if self.objects.contains_key(&write.key) {
                    continue;
                }
                has_created.store(true, Ordering::Relaxed);
            }
            return Some(write);
        }

        None
    }

    pub(super) fn apply(&mut self, write: Write) {
        match write.content {
            Some(content) => self.objects.insert(write.key, content),
            None => self.objects.remove(&write.key),
        };
    }

    /// Returns the objects below the directory `prefix`.
    pub(super) fn below(&self, prefix: &str) -> impl Iterator<Item = (&String, &Bytes)> {
        let prefix = format!("{prefix}/");
        self.objects.range(prefix.clone()..).take_while(move |(key, _)| key.starts_with(&prefix))
    }

    fn fault_of(&self, machine: usize) -> Option<StoreFault> {
        self.fault.filter(|(_, only, until)| self.now < *until && only.is_none_or(|it| it == machine)).map(|it| it.0)
    }

    /// Accepts a request. Returns the latency of each direction, and whether the request succeeds.
    fn accept(&mut self, machine: usize, write: Option<Write>) -> ([u64; 2], bool) {
        self.requests += 1;

        let fault = self.fault_of(machine);
        let random = &mut self.random;
        let max_us = if fault == Some(StoreFault::Slow) { 700_000 } else { *random.pick(&[2_000, 2_000, 20_000]) };
        let latency = [random.between(100, max_us), random.between(100, max_us)];

        let is_deletion = matches!(write, Some(Write { content: None, .. }));
        let (latency, is_ok) = match fault {
            Some(StoreFault::Outage) => return (latency, false),
            Some(StoreFault::NoDeletions) if is_deletion => return (latency, false),
            Some(StoreFault::Hang) => ([0, TIMEOUT_US], false),
            Some(StoreFault::Flaky) if random.chance(1, 4) => {
                (*random.pick(&[latency, latency, [0, TIMEOUT_US]]), false)
            }
            _ => (latency, true),
        };

        if let Some(write) = write
            && (is_ok || random.chance(2, 3))
        {
            let is_late = !is_ok && random.chance(1, 2);
            self.in_flight.push(self.now + if is_late { random.below(LATE_MAX_US) } else { latency[0] }, write);
        }

        (latency, is_ok)
    }

    fn download(&mut self, machine: Option<usize>, key: &str, range: Option<Range<u64>>) -> Option<Bytes> {
        let object = self.objects.get(key)?;
        let position = |at: u64| usize::try_from(at).unwrap_or(usize::MAX).min(object.len());
        let bytes = range.map_or_else(|| object.clone(), |it| object.slice(position(it.start)..position(it.end)));
        let Some(machine) = machine else { return Some(bytes) };

        self.downloaded_bytes += bytes.len() as u64;
        if self.fault_of(machine) != Some(StoreFault::Corrupt) || bytes.is_empty() || !self.random.chance(1, 3) {
            return Some(bytes);
        }

        self.has_corrupted = true;

        let at = position(self.random.below(bytes.len() as u64));
        let mut bytes = bytes.to_vec();
        if self.random.chance(1, 3) {
            bytes.truncate(at);
        } else {
            bytes[at] ^= 1 << self.random.below(8);
        }

        Some(bytes.into())
    }
}

impl SimBucket {
    pub(super) fn new(seed: u64) -> Self {
        let store = Store {
            objects: OrdMap::new(),
            fault: None,
            has_corrupted: false,
            requests: 0,
            downloaded_bytes: 0,
            now: 0,
            random: Random::stream(seed, "bucket"),
            in_flight: Queue::default(),
        };
        Self { store: Arc::new(Mutex::new(store)), cluster: 0, machine: None }
    }

    /// Returns a machine's connection to the same store.
    pub(super) fn connect(&self, machine: usize, scheduler: Scheduler) -> Self {
        Self { machine: Some((machine, scheduler)), ..self.clone() }
    }

    /// Returns a connection whose writes are those of another cluster.
    pub(super) fn of_cluster(&self, cluster: usize) -> Self {
        Self { cluster, ..self.clone() }
    }

    pub(super) fn store(&self) -> MutexGuard<'_, Store> {
        self.store.lock().expect("a panic ends the simulation")
    }

    fn write(&self, key: &str, content: Option<Bytes>) -> Write {
        Write { cluster: self.cluster, key: key.to_owned(), content, has_created: None }
    }

    async fn request<T>(&self, write: Option<Write>, read: impl FnOnce(&mut Store) -> T) -> Outcome<T> {
        let Some((machine, scheduler)) = &self.machine else {
            assert!(write.is_none(), "a check does not modify the bucket");
            return Ok(read(&mut self.store()));
        };

        let ([there_us, back_us], is_ok) = self.store().accept(*machine, write);
        scheduler.sleep(there_us).await;

        let result = is_ok.then(|| read(&mut self.store()));
        scheduler.sleep(back_us).await;
        result.ok_or_else(|| unavailable("the request has failed (injected fault)".to_owned()))
    }
}

impl Bucket for SimBucket {
    fn get<'a>(&'a self, key: &'a str, range: Option<Range<u64>>) -> BoxFuture<'a, Outcome<Option<Bytes>>> {
        self.request(None, move |store| store.download(self.machine.as_ref().map(|it| it.0), key, range)).boxed()
    }

    fn put<'a>(&'a self, key: &'a str, content: BoxStream<'a, Outcome<Bytes>>) -> BoxFuture<'a, Outcome<()>> {
        async move {
            let parts: Vec<Bytes> = content.try_collect().await?;
            self.request(Some(self.write(key, Some(parts.concat().into()))), |_| ()).await
        }
        .boxed()
    }

    fn create<'a>(&'a self, key: &'a str, content: Bytes) -> BoxFuture<'a, Outcome<bool>> {
        async move {
            let has_created = Arc::new(AtomicBool::new(false));
            let write = Write { has_created: Some(Arc::clone(&has_created)), ..self.write(key, Some(content)) };
            let is_retry = |store: &mut Store| {
                let fault = self.machine.as_ref().and_then(|(machine, _)| store.fault_of(*machine));
                fault == Some(StoreFault::Flaky) && store.random.chance(1, 4)
            };

            let is_retry = self.request(Some(write), is_retry).await?;
            Ok(has_created.load(Ordering::Relaxed) && !is_retry)
        }
        .boxed()
    }

    fn list_after<'a>(&'a self, prefix: &'a str, key: &'a str) -> BoxFuture<'a, Outcome<Vec<String>>> {
        let is_later = move |other: &&String| other.as_str() > key;
        self.request(None, move |store| store.below(prefix).map(|it| it.0).filter(is_later).cloned().collect()).boxed()
    }

    fn list<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Outcome<Vec<(String, u64)>>> {
        let entry = |(key, content): (&String, &Bytes)| (key.clone(), content.len() as u64);
        self.request(None, move |store| store.below(prefix).map(entry).collect()).boxed()
    }

    fn list_dirs<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Outcome<Vec<String>>> {
        let dir = |key: &str| Some(key[prefix.len() + 1..].split_once('/')?.0.to_owned());
        let dirs = move |store: &mut Store| store.below(prefix).filter_map(|(key, _)| dir(key)).collect();
        self.request(None, dirs).map(|dirs: Outcome<OrdSet<_>>| Ok(dirs?.into_iter().collect())).boxed()
    }

    fn delete<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Outcome<()>> {
        self.request(Some(self.write(key, None)), |_| ()).boxed()
    }
}
