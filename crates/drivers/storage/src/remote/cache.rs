//! Shares downloads between reads, and keeps the most recently used ones.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Shared, select_all};
use ottla_collections::OrdMap;
use ottla_protocol::ids::Uuid;
use parking_lot::Mutex;

use super::bucket::{Executor, Outcome, unavailable};

/// What an entry costs besides its bytes.
const ENTRY_OVERHEAD_BYTES: u64 = 512;

/// A segment's id, and one of its parts.
pub(super) type Key = (Uuid, Part);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    Manifest,
    Indexes,
    Chunk(usize),
    /// The batches between two positions.
    Range(u64, u64),
}

impl Part {
    const fn is_range(self) -> bool {
        matches!(self, Self::Range(..))
    }
}

/// Why a download is requested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Need {
    Now,
    /// For read-ahead, which may use half of the cache.
    Soon,
}

pub(super) type Download = Shared<BoxFuture<'static, Outcome<Bytes>>>;

/// The downloads that are in flight or complete. A download continues if the read that has started it gives up.
#[derive(Debug, Clone)]
pub(super) struct Cache {
    max_bytes: u64,
    executor: Arc<dyn Executor>,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    entries: OrdMap<Key, Entry>,
    /// The complete entries by their last use.
    by_use: OrdMap<u64, Key>,
    clock: u64,
    size_bytes: u64,
    /// The size of the entries that read-ahead has requested, and no read has used.
    unread_bytes: u64,
    /// The size of the entries for a [`Part::Range`].
    range_bytes: u64,
}

struct Entry {
    download: Download,
    size_bytes: u64,
    /// `None` while the download is in flight.
    used_at: Option<u64>,
    is_unread: bool,
}

impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Entry").field("size_bytes", &self.size_bytes).finish_non_exhaustive()
    }
}

impl Cache {
    pub(super) fn new(max_bytes: u64, executor: Arc<dyn Executor>) -> Self {
        Self { max_bytes, executor, state: Arc::default() }
    }

    pub(super) fn size_bytes(&self) -> u64 {
        self.state.lock().size_bytes
    }

    pub(super) fn contains(&self, key: Key) -> bool {
        self.state.lock().entries.contains_key(&key)
    }

    /// Returns the download of about `size_bytes` for `key`, after starting `request` if necessary. If too much is in
    /// flight, the download waits for room.
    ///
    /// # Errors
    /// There is no room for read-ahead.
    pub(super) fn get(
        &self,
        key: Key,
        size_bytes: u64,
        need: Need,
        request: BoxFuture<'static, Outcome<Bytes>>,
    ) -> Outcome<Download> {
        let mut state = self.state.lock();
        if let Some(download) = state.touch(key, need) {
            return Ok(download);
        }

        let content_bytes = size_bytes;
        let size_bytes = size_bytes + ENTRY_OVERHEAD_BYTES;
        let is_allowed = need == Need::Now || state.unread_bytes + size_bytes <= self.max_bytes / 2;
        if !is_allowed || !state.make_room(size_bytes, self.max_bytes) {
            if need == Need::Soon {
                return Err(unavailable("the cache has no room for read-ahead".into()));
            }

            // Only downloads in flight are left.
            let cache = self.clone();
            let others = Vec::from_iter(state.entries.values().map(|it| it.download.clone()));
            let retry = async move {
                drop(select_all(others).await);
                cache.get(key, content_bytes, need, request)?.await
            };
            return Ok(retry.boxed().shared());
        }

        // Update the entry before any reader sees the result, so that a retry does not find the failed download.
        let shared = Arc::downgrade(&self.state);
        let on_done = move |result: &Outcome<Bytes>| {
            shared.upgrade().inspect(|state| state.lock().on_done(key, result.is_ok()));
        };
        let download = request.inspect(on_done).boxed().shared();
        let is_unread = need == Need::Soon;

        state.size_bytes += size_bytes;
        state.range_bytes += if key.1.is_range() { size_bytes } else { 0 };
        state.unread_bytes += if is_unread { size_bytes } else { 0 };
        state.entries.insert(key, Entry { download: download.clone(), size_bytes, used_at: None, is_unread });
        drop(state);
        self.executor.spawn(download.clone().map(drop).boxed());
        Ok(download)
    }

    /// Drops the complete downloads of a segment, so that a retry does not see the same damaged bytes.
    pub(super) fn evict(&self, segment: Uuid) {
        let mut state = self.state.lock();
        let own = state.entries.range((segment, Part::Manifest)..).take_while(|((id, _), _)| *id == segment);
        for key in own.filter(|(_, entry)| entry.used_at.is_some()).map(|(key, _)| *key).collect::<Vec<_>>() {
            state.remove(key);
        }
    }
}

impl State {
    fn touch(&mut self, key: Key, need: Need) -> Option<Download> {
        let entry = self.entries.get_mut(&key)?;
        if need == Need::Now && std::mem::take(&mut entry.is_unread) {
            self.unread_bytes -= entry.size_bytes;
        }

        if let Some(used_at) = &mut entry.used_at {
            self.clock += 1;
            self.by_use.remove(&std::mem::replace(used_at, self.clock));
            self.by_use.insert(self.clock, key);
        }

        Some(entry.download.clone())
    }

    fn on_done(&mut self, key: Key, is_ok: bool) {
        if !is_ok {
            return self.remove(key);
        }

        self.clock += 1;
        self.entries.get_mut(&key).expect("an entry is not evicted while it is in flight").used_at = Some(self.clock);
        self.by_use.insert(self.clock, key);
    }

    /// Evicts complete entries until `size_bytes` fit. An empty cache has room for anything.
    fn make_room(&mut self, size_bytes: u64, max_bytes: u64) -> bool {
        while self.size_bytes > 0 && self.size_bytes + size_bytes > max_bytes {
            let Some(key) = self.next_to_evict(max_bytes) else { return false };
            self.remove(key);
        }
        true
    }

    fn next_to_evict(&self, max_bytes: u64) -> Option<Key> {
        // Few ranges are read twice, so they must not displace the indexes that each of their readers needs again.
        if self.range_bytes > max_bytes / 2
            && let Some(range) = self.by_use.values().find(|(_, part)| part.is_range())
        {
            return Some(*range);
        }
        self.by_use.values().next().copied()
    }

    fn remove(&mut self, key: Key) {
        let entry = self.entries.remove(&key).expect("only existing entries are removed");
        entry.used_at.inspect(|at| _ = self.by_use.remove(at));
        self.size_bytes -= entry.size_bytes;
        self.range_bytes -= if key.1.is_range() { entry.size_bytes } else { 0 };
        self.unread_bytes -= if entry.is_unread { entry.size_bytes } else { 0 };
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::task::Poll;

    use super::*;

    /// Leaves each download to its readers.
    #[derive(Debug)]
    struct Idle;

    impl Executor for Idle {
        fn spawn(&self, _: BoxFuture<'static, ()>) {}

        fn run_blocking(&self, _: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
            unreachable!("the cache never blocks")
        }
    }

    #[test]
    fn a_read_waits_for_room_and_read_ahead_does_not() {
        let cache = Cache::new(3000, Arc::new(Idle));
        let is_open = Arc::new(AtomicBool::new(false));
        let get = |at, need| {
            let is_open = Arc::clone(&is_open);
            let request = std::future::poll_fn(move |cx| {
                cx.waker().wake_by_ref();
                if is_open.load(Ordering::Relaxed) { Poll::Ready(Ok(Bytes::new())) } else { Poll::Pending }
            });
            cache.get((Uuid::ZERO, Part::Chunk(at)), 900, need, request.boxed())
        };
        let downloads = [0, 1, 2, 3].map(|at| get(at, Need::Now).unwrap());
        assert!(get(4, Need::Soon).is_err());
        assert!(downloads.iter().all(|it| it.clone().now_or_never().is_none()));
        is_open.store(true, Ordering::Relaxed);
        for download in downloads.into_iter().rev() {
            assert_eq!(download.now_or_never(), Some(Ok(Bytes::new())));
            assert!(cache.size_bytes() <= 3000);
        }
    }
}
