//! A log segment: a file of record batches and its indexes.

mod arrival;
mod cursor;
mod health;
mod indexing;
mod newest;
mod scan;
mod shrink;
mod spans;
mod truncate;
mod trust;
mod verify;

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::records::BatchHeader;
use ottla_storage_api::log::{LogConfig, PendingBatch, StorageError};
use parking_lot::Mutex;

use self::arrival::Arrival;
pub(crate) use self::cursor::BatchCursor;
use self::health::Health;
pub(crate) use self::indexing::IndexBounds;
use self::newest::Newest;
pub use self::scan::BatchInfo;
pub(crate) use self::scan::{BatchScanner, Step};
pub(crate) use self::spans::Span;
pub(crate) use self::trust::{Trust, TrustEvent};
pub use self::verify::{Boundary, Damage, Expected, Found, Verifier};
use crate::error::{IoResultExt, into_fatal, is_disk_full};
use crate::files::bounds::Extent;
use crate::files::names::{DELETED, FileKind};
use crate::index::{OffsetIndex, TimeEntry, TimeIndex, TransactionIndex};
pub(crate) use crate::lazy_file::{LazyFile, Shared};
use crate::open_files::SharedHandle;
use crate::segment_memory::CountedSegment;
use crate::{Disk, DiskFile};

/// Size of the batch prefix that is rewritten on append: base offset, length and leader epoch.
const ASSIGNED_BYTES: usize = 16;
/// Maximum offset relative to the segment's base offset. The indexes store relative offsets in 31 bits.
pub(crate) const MAX_RELATIVE_OFFSET: i64 = i32::MAX as i64;

/// A log segment. Appending requires the log's writer lock. Readers first load the segment's size and never read beyond
/// it.
#[derive(Debug)]
pub(crate) struct Segment {
    /// See [`Segment::version`].
    id: u64,
    shared: Shared,
    dir: PathBuf,
    /// The base offset, which is also the file name. No batch in the segment is below it.
    pub(crate) base: Offset,
    file: LazyFile,
    pub(crate) offset_index: OffsetIndex,
    pub(crate) time_index: TimeIndex,
    pub(crate) txn_index: TransactionIndex,
    state: Mutex<SegmentState>,
    arrival: Mutex<Arrival>,
    /// See [`Segment::truncations`].
    truncations: AtomicU64,
    /// See [`Segment::is_shrinking`].
    is_shrinking: AtomicBool,
    /// Boxed, because nearly all segments have no damage.
    health: Mutex<Option<Box<Health>>>,
    /// Sorted and disjoint. Empty unless a lookup has had to read far.
    spans: Mutex<Vec<Span>>,
    pub(crate) read_handle: SharedHandle,
    _counted: CountedSegment,
}

/// The mutable state of a segment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SegmentState {
    /// The total size of the complete batches.
    pub(crate) size_bytes: u64,
    /// The offset after the last batch.
    pub(crate) next_offset: Offset,
    newest: Newest,
    /// The largest timestamp of the first batch, if known. `segment.ms` is measured from it.
    pub(crate) first_timestamp: Option<Timestamp>,
    /// When the records of the first append in this process arrived. `segment.ms` is measured from it if the batch
    /// timestamps cannot be used.
    pub(crate) created_at: Option<Timestamp>,
    bytes_since_index_entry: u64,
    /// The highest offset left in the offset index after `rewind`. When recovery re-adds batches, it does not index
    /// those that end at or below this offset.
    indexed_to: Option<Offset>,
}

impl SegmentState {
    /// Returns the state of an empty segment.
    pub(crate) const fn empty(base: Offset) -> Self {
        Self {
            size_bytes: 0,
            next_offset: base,
            newest: Newest::Absent,
            first_timestamp: None,
            created_at: None,
            bytes_since_index_entry: 0,
            indexed_to: None,
        }
    }

    /// Accounts for an appended batch.
    fn add(&mut self, last_offset: Offset, max_timestamp: Timestamp, size_bytes: u32) {
        debug_assert!(self.newest != Newest::Unread, "the newest timestamp must be loaded before an append");

        if self.size_bytes == 0 {
            self.first_timestamp = Some(max_timestamp);
        }
        if max_timestamp.get() >= 0 && self.newest.entry().is_none_or(|newest| newest.timestamp < max_timestamp) {
            self.newest = Newest::At(TimeEntry { timestamp: max_timestamp, offset: last_offset });
        }

        self.size_bytes += u64::from(size_bytes);
        self.bytes_since_index_entry += u64::from(size_bytes);
        self.next_offset = last_offset.next();
    }
}

impl Segment {
    /// Creates an empty segment, truncating any existing log file with the same name.
    pub(crate) fn create(shared: &Shared, dir: &Path, base: Offset) -> Result<Self, StorageError> {
        let path = FileKind::Log.path(dir, base);

        // Remove stale indexes of an earlier segment with the same base offset.
        for kind in FileKind::OF_SEGMENT {
            remove_if_exists(shared.disk.as_ref(), &kind.path(dir, base))?;
        }

        let file = LazyFile::create(shared, path.clone()).context("create", &path)?;
        Ok(Self {
            id: shared.verified.next_segment_id(),
            shared: shared.clone(),
            dir: dir.to_owned(),
            base,
            file,
            offset_index: OffsetIndex::new(shared, dir, base),
            time_index: TimeIndex::new(shared, dir, base),
            txn_index: TransactionIndex::new(shared, dir, base),
            state: Mutex::new(SegmentState::empty(base)),
            arrival: Mutex::default(),
            truncations: AtomicU64::new(0),
            is_shrinking: AtomicBool::new(false),
            health: Mutex::default(),
            spans: Mutex::default(),
            read_handle: SharedHandle::default(),
            _counted: shared.open_files.segments.count_segment(),
        })
    }

    /// Loads a segment without reading its batches, assuming that the whole file is valid and ends at `next_offset`.
    /// Also returns whether both the offset index and the time index exist.
    pub(crate) fn load(
        shared: &Shared,
        dir: &Path,
        base: Offset,
        next_offset: Offset,
    ) -> Result<(Self, bool), StorageError> {
        let path = FileKind::Log.path(dir, base);
        let size_bytes = shared.disk.file_len(&path).context("stat", &path)?;
        let offset_index = OffsetIndex::load(shared, dir, base).context("open the index of", &path)?;
        let time_index = TimeIndex::load(shared, dir, base).context("open the time index of", &path)?;
        let is_indexed = offset_index.is_some() && time_index.is_some();
        let txn_index = TransactionIndex::load(shared, dir, base).context("open the transaction index of", &path)?;

        let arrival = match size_bytes {
            0 => Arrival::default(),
            _ => Arrival::at(shared.disk.modified(&path).context("stat", &path)?),
        };

        let state = SegmentState { size_bytes, next_offset, newest: Newest::Unread, ..SegmentState::empty(base) };
        let segment = Self {
            id: shared.verified.next_segment_id(),
            shared: shared.clone(),
            dir: dir.to_owned(),
            base,
            file: LazyFile::journaled(shared, path),
            offset_index: offset_index.unwrap_or_else(|| OffsetIndex::new(shared, dir, base)),
            time_index: time_index.unwrap_or_else(|| TimeIndex::new(shared, dir, base)),
            txn_index,
            state: Mutex::new(state),
            arrival: Mutex::new(arrival),
            truncations: AtomicU64::new(0),
            is_shrinking: AtomicBool::new(false),
            health: Mutex::default(),
            spans: Mutex::default(),
            read_handle: SharedHandle::default(),
            _counted: shared.open_files.segments.count_segment(),
        };
        Ok((segment, is_indexed))
    }

    pub(crate) fn path(&self) -> &Path {
        self.file.path()
    }

    pub(crate) fn file(&self) -> Result<Arc<dyn DiskFile>, StorageError> {
        match self.file.get() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => self.check_read(Err(error), self.path()),
            other => other.context("open", self.path()),
        }
    }

    pub(crate) fn state(&self) -> SegmentState {
        *self.state.lock()
    }

    pub(crate) fn size_bytes(&self) -> u64 {
        self.state.lock().size_bytes
    }

    /// Describes a sealed segment, given the base offset of the next one.
    pub(crate) fn extent(&self, next_base: Offset) -> Extent {
        Extent { base: self.base, end: next_base, size_bytes: self.size_bytes(), txn_index: self.txn_index.checksum() }
    }

    /// Records the end offset and removes the index entries beyond it. The caller must have verified that the last
    /// batch ends at the end of the file. `indexed_at` is the position of the last indexed batch, or 0.
    pub(crate) fn set_end(&self, next_offset: Offset, indexed_at: u64) -> Result<(), StorageError> {
        self.offset_index.truncate(next_offset).context("truncate", self.offset_index.file().path())?;
        self.time_index.truncate(next_offset).context("truncate", self.time_index.file().path())?;

        {
            let mut state = self.state.lock();
            state.next_offset = next_offset;
            state.bytes_since_index_entry = state.size_bytes - indexed_at;
        }

        // Load the largest timestamp now, because appends need it.
        self.newest().map(drop)
    }

    /// Sets an unverified end offset, for a segment whose batches do not end where expected.
    pub(crate) fn assume_end(&self, next_offset: Offset) {
        let mut state = self.state.lock();
        state.next_offset = next_offset;
        state.newest = Newest::Unread;
    }

    /// Returns the largest timestamp of the first batch, reading it from the file if necessary.
    pub(crate) fn first_timestamp(&self) -> Result<Option<Timestamp>, StorageError> {
        let state = self.state();
        if state.first_timestamp.is_some() || state.size_bytes == 0 {
            return Ok(state.first_timestamp);
        }

        let first = match self.check_read(self.scanner_from(0)?.next_header(), self.path())? {
            Step::Batch { header, .. } => Some(header.max_timestamp),
            Step::End | Step::Corrupt { .. } => None,
        };
        self.state.lock().first_timestamp = first;
        Ok(first)
    }

    /// Returns the segment's creation time, setting it to `now` if it is unknown.
    pub(crate) fn created_at_or_init(&self, now: Timestamp) -> Timestamp {
        *self.state.lock().created_at.get_or_insert(now)
    }

    /// Appends batches with one vectored write, copying only the first 16 bytes of each.
    ///
    /// If the write fails, any partially written data is truncated. If that truncation fails after a disk-full error,
    /// this returns the truncation's error, which is fatal.
    pub(crate) fn append(&self, batches: &[PendingBatch], config: &LogConfig) -> Result<(), StorageError> {
        let file = self.file()?;

        // Load the largest timestamp from the index, because the new batches are compared with it.
        self.newest()?;

        let mut state = self.state();
        let heads: Vec<[u8; ASSIGNED_BYTES]> = batches.iter().map(assigned_bytes).collect();
        let mut bufs = Vec::with_capacity(2 * batches.len());
        for (batch, head) in batches.iter().zip(&heads) {
            bufs.push(IoSlice::new(head));
            bufs.push(IoSlice::new(batch.bytes.get(ASSIGNED_BYTES..).unwrap_or_default()));
        }

        let written = if config.is_flushed_often() {
            file.append_before_flush(state.size_bytes, &bufs)
        } else {
            file.write_at(state.size_bytes, &bufs)
        };

        if let Err(error) = written {
            // Remove the partial write, so that neither readers nor recovery treat it as batches.
            let truncated = self.truncate_file();
            if is_disk_full(&error) {
                truncated?;
            }
            return Err(error).context("write to", self.path());
        }

        for batch in batches {
            let last_offset = Offset::new(batch.base_offset.get() + i64::from(batch.summary.offset_count) - 1);
            let size_bytes = batch.summary.size_bytes;
            self.index(&mut state, last_offset, batch.summary.max_timestamp, size_bytes, config.index_interval_bytes)?;
        }

        *self.state.lock() = state;
        Ok(())
    }

    /// Returns whether a batch found in the file can validly follow offset `end`.
    pub(crate) fn is_valid_next(&self, header: &BatchHeader, end: Offset, allows_gaps: bool) -> bool {
        let continues = header.base_offset == end || (allows_gaps && header.base_offset > end);
        continues && header.last_offset().get() - self.base.get() <= MAX_RELATIVE_OFFSET
    }

    /// Returns a scanner from `position`, which must be a batch boundary, to the end of the segment.
    pub(crate) fn scanner_from(&self, position: u64) -> Result<BatchScanner, StorageError> {
        Ok(BatchScanner::new(self.file()?, position, self.size_bytes()))
    }

    /// Preallocates space for the whole segment, for the topic config `preallocate`. On a full disk, the segment is
    /// used without preallocation.
    pub(crate) fn reserve(&self, len_bytes: u32) -> Result<(), StorageError> {
        let file = self.file()?;
        match file.reserve(u64::from(len_bytes)) {
            // Release any partial allocation.
            Err(error) if is_disk_full(&error) => file.set_len(self.size_bytes()),
            other => other,
        }
        .context("reserve space in", self.path())
    }

    /// Returns whether syncing the journal is enough to flush this segment.
    pub(crate) fn relies_on_journal(&self) -> bool {
        self.file.relies_on_journal()
    }

    /// Drains the segment's journaled data into its file after the last append.
    pub(crate) fn seal(&self) -> Result<(), StorageError> {
        if !self.file.is_journaled() {
            return Ok(());
        }
        self.file()?.seal(self.size_bytes()).context("write to", self.path())
    }

    /// Invalidates the segment's journal entries, before its file is renamed or removed.
    pub(crate) fn detach_from_journal(&self) -> Result<(), StorageError> {
        if !self.file.is_journaled() {
            return Ok(());
        }
        self.file()?.detach_from_journal().map_err(into_fatal).context("write to", self.path())
    }

    /// Keeps the files open, so that current readers still see the old content after the files are replaced.
    pub(crate) fn pin_files(&self) -> Result<(), StorageError> {
        self.detach_from_journal()?;
        self.file.pin().context("open", self.path())?;

        if self.txn_index.file().len() > 0 {
            self.txn_index.file().pin().context("open", self.txn_index.file().path())?;
        }

        self.offset_index.file().pin().context("open", self.offset_index.file().path())?;
        self.time_index.file().pin().context("open", self.time_index.file().path())
    }

    /// Renames the files with the suffix `.deleted` and returns the new paths. The log file is renamed first, so a
    /// crash can leave indexes without a log file, but not the reverse.
    pub(crate) fn mark_deleted(&self) -> Result<Vec<PathBuf>, StorageError> {
        self.detach_from_journal()?;
        let mut marked = Vec::new();
        for kind in FileKind::ALL {
            let path = kind.path(&self.dir, self.base);
            let mut name = path.clone().into_os_string();
            name.push(DELETED);

            match self.shared.disk.rename(&path, Path::new(&name)) {
                Ok(()) => marked.push(PathBuf::from(name)),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error).context("rename", &path),
            }
        }

        Ok(marked)
    }

    /// Deletes the files in the same order as [`Self::mark_deleted`]. The deletion is durable once the directory is
    /// synced.
    pub(crate) fn remove(&self) -> Result<(), StorageError> {
        self.close_indexes();
        self.detach_from_journal()?;
        let paths = FileKind::ALL.map(|kind| kind.path(&self.dir, self.base));
        paths.iter().try_for_each(|path| remove_if_exists(self.shared.disk.as_ref(), path))
    }

    /// Returns how many ms have passed since `timestamp`. For a timestamp in the future, counts from the last append.
    pub(crate) fn age_ms(&self, timestamp: Timestamp, now: Timestamp) -> Result<i64, StorageError> {
        let since = if (Timestamp::new(0)..=now).contains(&timestamp) { timestamp } else { self.modified()? };
        Ok(now.get().saturating_sub(since.get()))
    }

    /// Returns the largest record timestamp, or the file's modification time if no record has a timestamp.
    pub(crate) fn largest_timestamp(&self) -> Result<Timestamp, StorageError> {
        match self.newest()? {
            Some(newest) => Ok(newest.timestamp),
            None => self.modified(),
        }
    }
}

/// Encodes the base offset, length and leader epoch of a batch.
fn assigned_bytes(batch: &PendingBatch) -> [u8; ASSIGNED_BYTES] {
    let mut head = [0; ASSIGNED_BYTES];
    let length = batch.bytes.get(8..12).unwrap_or_default();
    let fields = batch.base_offset.get().to_be_bytes().into_iter();
    let fields = fields.chain(length.iter().copied()).chain(batch.leader_epoch.get().to_be_bytes());
    head.iter_mut().zip(fields).for_each(|(to, from)| *to = from);
    head
}

/// Removes a file, ignoring `NotFound`.
pub(crate) fn remove_if_exists(disk: &dyn Disk, path: &Path) -> Result<(), StorageError> {
    match disk.remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other.context("remove", path),
    }
}
