//! Limits on the segment and index files that a node keeps open, independent of the number of partitions and segments.
//!
//! A file can be open for four reasons, each with its own limit:
//!
//! - It was used recently ([`FileLimits::cached`]). At the limit, the file that was opened first is closed, and is
//!   reopened on demand.
//! - An unsent response or the journal holds it ([`FileLimits::retained`]). At the limit, reads copy their data into
//!   memory and appends bypass the journal.
//! - Compaction is replacing it ([`OpenFiles::max_merged_segments`]). At the limit, fewer segments are merged into one.
//! - A running job is using it. There are only a few such files per thread.

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::ops::Range;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use crate::segment_memory::SegmentMemory;
use crate::{Descriptor, DiskFile};

/// The log file and its three indexes.
const FILES_PER_SEGMENT: usize = 4;
/// The journal leaves this fraction of the retained files to readers.
const READERS_DIVISOR: usize = 4;

/// How many segment and index files a node keeps open between jobs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileLimits {
    /// Maximum number of files kept open for reuse.
    pub cached: usize,
    /// Maximum number of handles held by unsent fetch responses and by journals.
    pub retained: usize,
}

impl Default for FileLimits {
    /// Returns limits for disks that are not subject to a file descriptor limit.
    fn default() -> Self {
        Self { cached: 4096, retained: 4096 }
    }
}

/// A snapshot of [`OpenFiles`], for metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileStats {
    /// The configured limits.
    pub limits: FileLimits,
    /// Files in the cache.
    pub cached: usize,
    /// Handles held by unsent fetch responses and by journals.
    pub retained: usize,
    /// Files evicted from the cache since startup.
    pub evictions: u64,
}

/// Enforces [`FileLimits`] across all log directories of a node.
#[derive(Debug)]
pub struct OpenFiles {
    limits: FileLimits,
    /// Ordered by the time at which the file was opened.
    slots: Mutex<VecDeque<Weak<Slot>>>,
    cached: Arc<AtomicUsize>,
    retained: Arc<AtomicUsize>,
    evictions: AtomicU64,
    /// A segment takes memory even while its files are closed.
    pub(crate) segments: SegmentMemory,
}

/// Holds a file while it is in the cache.
pub(crate) type Slot = Mutex<Option<CountedFile>>;

/// The handle that the unsent reads of one file share.
pub(crate) type SharedHandle = Mutex<Weak<CountedFile>>;

impl OpenFiles {
    /// Creates an empty cache with the given limits.
    #[must_use]
    pub fn new(limits: FileLimits) -> Arc<Self> {
        Arc::new(Self {
            limits,
            slots: Mutex::default(),
            cached: Arc::default(),
            retained: Arc::default(),
            evictions: AtomicU64::new(0),
            segments: SegmentMemory::default(),
        })
    }

    /// Closes every cached file. A file that a job is using closes when the job ends.
    pub fn evict_all(&self) {
        self.evict_down_to(0);
    }

    /// Returns the current counts.
    #[must_use]
    pub fn stats(&self) -> FileStats {
        FileStats {
            limits: self.limits,
            cached: self.cached.load(Ordering::Relaxed),
            retained: self.retained.load(Ordering::Relaxed),
            evictions: self.evictions.load(Ordering::Relaxed),
        }
    }

    /// Caches a file in `slot` and returns it. If another thread filled the slot first, returns that thread's file.
    pub(crate) fn cache(&self, slot: &Arc<Slot>, file: Arc<dyn DiskFile>) -> Arc<dyn DiskFile> {
        {
            let mut slot = slot.lock();
            if let Some(other) = &*slot {
                return Arc::clone(&other.file);
            }

            self.cached.fetch_add(1, Ordering::Relaxed);
            *slot = Some(CountedFile { file: Arc::clone(&file), count: Arc::clone(&self.cached) });
        }

        self.enqueue(slot);
        self.evict_down_to(self.limits.cached);
        file
    }

    /// Returns a handle for the journal, or `None` at its limit.
    pub(crate) fn retain_for_journal(&self, file: &Arc<dyn DiskFile>) -> Option<Arc<dyn DiskFile>> {
        Some(self.retain_counted(file, self.limits.retained - self.limits.retained / READERS_DIVISOR)?)
    }

    /// Returns a handle for an unsent response, or `None` at the limit. All callers with the same `shared` count as
    /// one, as long as the file stays open.
    pub(crate) fn retain_shared(&self, file: &Arc<dyn DiskFile>, shared: &SharedHandle) -> Option<Arc<dyn DiskFile>> {
        let mut shared = shared.lock();
        let existing = shared.upgrade().filter(|it| Arc::ptr_eq(&it.file, file));
        let handle = existing.or_else(|| self.retain_counted(file, self.limits.retained))?;
        *shared = Arc::downgrade(&handle);
        Some(handle)
    }

    fn retain_counted(&self, file: &Arc<dyn DiskFile>, limit: usize) -> Option<Arc<CountedFile>> {
        let before = self.retained.fetch_add(1, Ordering::Relaxed);
        let handle = CountedFile { file: Arc::clone(file), count: Arc::clone(&self.retained) };
        (before < limit).then(|| Arc::new(handle))
    }

    /// Returns how many segments compaction may merge into one. Compaction keeps all their files open while it replaces
    /// them.
    pub(crate) fn max_merged_segments(&self) -> usize {
        (self.limits.retained / FILES_PER_SEGMENT).max(2)
    }

    fn enqueue(&self, slot: &Arc<Slot>) {
        let mut slots = self.slots.lock();
        // Remove the slots of deleted segments before growing the queue. Leaving it half empty amortizes the scan.
        if slots.len() == slots.capacity() {
            slots.retain(|slot| slot.strong_count() > 0);
            let live = slots.len();
            slots.reserve(live);
        }

        slots.push_back(Arc::downgrade(slot));
    }

    fn evict_down_to(&self, len: usize) {
        let mut slots = self.slots.lock();
        let excess = slots.len().saturating_sub(len);
        let evicted: Vec<_> = slots.drain(..excess).filter_map(|slot| slot.upgrade()).collect();
        drop(slots);

        for slot in evicted {
            let file = slot.lock().take();
            self.evictions.fetch_add(u64::from(file.is_some()), Ordering::Relaxed);
        }
    }
}

/// A file that counts against a limit until it is dropped.
#[derive(Debug)]
pub(crate) struct CountedFile {
    pub(crate) file: Arc<dyn DiskFile>,
    count: Arc<AtomicUsize>,
}

impl Drop for CountedFile {
    fn drop(&mut self) {
        self.count.fetch_sub(1, Ordering::Relaxed);
    }
}

impl DiskFile for CountedFile {
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn read_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<usize> {
        self.file.read_at(position, buffer)
    }

    fn write_at(&self, position: u64, bufs: &[IoSlice<'_>]) -> io::Result<()> {
        self.file.write_at(position, bufs)
    }

    fn set_len(&self, len_bytes: u64) -> io::Result<()> {
        self.file.set_len(len_bytes)
    }

    fn reserve(&self, len_bytes: u64) -> io::Result<()> {
        self.file.reserve(len_bytes)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn append_before_flush(&self, position: u64, bufs: &[IoSlice<'_>]) -> io::Result<()> {
        self.file.append_before_flush(position, bufs)
    }

    fn seal(&self, len_bytes: u64) -> io::Result<()> {
        self.file.seal(len_bytes)
    }

    fn detach_from_journal(&self) -> io::Result<()> {
        self.file.detach_from_journal()
    }

    fn descriptor(&self, range: Range<u64>) -> Option<Descriptor<'_>> {
        self.file.descriptor(range)
    }
}
