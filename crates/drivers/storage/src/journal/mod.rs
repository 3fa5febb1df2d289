//! A write-ahead journal shared by the logs of one log directory.
//!
//! Some appends must be flushed immediately. Without the journal, they would need one fsync per partition, and each
//! fsync would also have to persist the segment file's new length. Such appends go to one preallocated circular file
//! instead, so that one fsync covers all partitions. The data is later drained, that is, copied into the segments in
//! large blocks. All other appends go directly to their segments, and so do large ones, which would take longer to
//! write twice than to flush on their own.
//!
//! Callers see an ordinary file ([`JournaledFile`]) that keeps the guarantees of [`DiskFile`], except that an append
//! survives a crash of the process only after [`Journal::write_staged`]. After a crash, [`Journal::start`] replays the
//! journal before any log is opened, so log recovery does not need to know about the journal.
//!
//! The journal file is divided into areas, which are used round-robin. Each use of an area has a new generation. Before
//! the writer reuses an area, it [evicts](evict) every segment file that has entries there.

mod checksum;
mod entry;
mod erase;
mod evict;
mod file;
mod overlay;
mod replay;
mod scratch;
mod tail;
mod window;

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ottla_collections::OrdSet;
use parking_lot::Mutex;

use self::checksum::{checksum, verify};
use self::entry::{Entry, FILE_HEADER_BYTES, Kind, Layout};
use self::erase::Erasure;
pub(crate) use self::file::JournaledFile;
pub(crate) use self::overlay::Overlay;
pub(crate) use self::replay::{Run, read_runs};
use self::scratch::Scratch;
pub(crate) use self::tail::Tail;
use self::tail::{DrainScope, Extent};
use self::window::Window;
use crate::dirty::DirtyTracker;
use crate::error::{into_fatal, is_disk_full};
use crate::{Disk, DiskFile, EntryNumber, FileMode};

/// The journal's file name within a log directory.
const NAME: &str = "ottla.journal";
/// The file name used while the journal is being created.
const TMP_NAME: &str = "ottla.journal.tmp";
/// An empty directory that exists whenever the journal does. Apache Kafka ignores unknown files, but does not start on
/// a log directory with such a subdirectory, and prints its name. It would otherwise run without the journal's records.
const GUARD_NAME: &str = "ottla.journal.start_ottla_and_stop_it_cleanly_to_recover_records";
/// Maximum number of segment files with entries in one area. Once it is reached, appends to other files bypass the
/// journal. It bounds the fsyncs of one eviction, for which the appends may have to wait.
const MAX_FILES_PER_AREA: usize = 4000;
/// An append of this size or more bypasses the journal.
const LARGE_APPEND_BYTES: u32 = 112 << 10;
/// The journal keeps this fraction of a block in memory.
const WINDOW_DIVISOR: usize = 4;
/// Minimum and maximum preallocation step for a segment file. The step starts small and grows with the file's length,
/// so that thousands of nearly idle files do not each reserve the maximum.
const RESERVED_BYTES: [u64; 2] = [64 << 10, 4 << 20];
/// The journal is created only if the free space is at least this many times the journal's size.
const FREE_SPACE_SHARE: u64 = 8;
/// Write size for filling a new journal with zeros.
const FILL_BYTES: u32 = 1 << 20;

/// The size of a log directory's journal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct JournalConfig {
    /// Number of areas: at least 3, or 0 to disable the journal.
    pub areas: u32,
    /// Size of each area, in bytes.
    pub area_bytes: u32,
    /// Size of the blocks in which data is drained into a segment, in bytes. It should be at least 512.
    pub block_bytes: u32,
}

impl JournalConfig {
    /// Disables the journal. All appends go directly to their segments.
    pub const NONE: Self = Self { areas: 0, area_bytes: 0, block_bytes: 0 };
}

impl Default for JournalConfig {
    fn default() -> Self {
        Self { areas: 4, area_bytes: 8 << 20, block_bytes: 1 << 20 }
    }
}

/// The journal of one log directory.
///
/// Lock order: `creating`, `state`, a tail's `draining`, the tail's `state`.
#[derive(Debug)]
pub(crate) struct Journal {
    disk: Arc<dyn Disk>,
    log_dir: PathBuf,
    config: JournalConfig,
    /// A secret checksum seed, new for each process start. It stops a client from forging journal entries inside record
    /// data.
    salt: u32,
    scratch: Scratch,
    /// Held while the file is being created, so that a creation racing with shutdown cannot leave a journal behind.
    creating: Mutex<()>,
    state: Mutex<State>,
    /// Tracks how many entries have been written and how many are durable.
    entries: DirtyTracker,
    /// Set after an fsync has failed. The kernel reports the failure only once, so a retry would falsely succeed.
    has_failed: AtomicBool,
    /// See [`Self::set_preallocation`].
    may_preallocate: AtomicBool,
}

#[derive(Debug)]
struct State {
    lifecycle: Lifecycle,
    /// The active area.
    area: usize,
    /// The file position of the next entry.
    next: u64,
    /// The generation of the active area.
    generation: u64,
    /// For each area, the segment files that have entries in it.
    files: Vec<Vec<Arc<Tail>>>,
    /// For each area, whether it contains an invalidation entry.
    has_invalidation: Vec<bool>,
    erasure: Erasure,
}

/// The journal file is created in the background on first use.
///
/// | state | append | creation succeeds | creation fails | housekeeping | shutdown |
/// |---|---|---|---|---|---|
/// | `Absent` | `Creating` | - | - | - | - |
/// | `Creating` | - | `Ready` | `Unavailable` | - | `Absent`, and no file is left |
/// | `Unavailable` | - | - | - | `Absent` | `Absent` |
/// | `Ready` | writes an entry | - | - | - | `Absent` |
#[derive(Debug)]
enum Lifecycle {
    Absent,
    Creating,
    Unavailable,
    Ready(Arc<Window>),
}

/// An append to a segment file.
pub(super) struct Append<'a> {
    pub(super) position: u64,
    pub(super) len_bytes: u32,
    pub(super) bufs: &'a [IoSlice<'a>],
}

impl Journal {
    /// Replays and removes any journal left by a crash. The returned journal has no file yet.
    ///
    /// # Errors
    /// `InvalidData` if the journal is corrupt, or any I/O error.
    pub(crate) fn start(
        disk: &Arc<dyn Disk>,
        log_dir: &Path,
        config: JournalConfig,
        salt: u32,
    ) -> io::Result<Arc<Self>> {
        replay::replay_journal(disk.as_ref(), log_dir)?;
        unless_missing(disk.remove_file(&log_dir.join(TMP_NAME)))?;
        unless_missing(disk.remove_dir_all(&log_dir.join(GUARD_NAME)))?;
        Ok(Self::absent(disk, log_dir, config, salt))
    }

    /// Returns a journal whose file has not been created.
    pub(crate) fn absent(disk: &Arc<dyn Disk>, log_dir: &Path, config: JournalConfig, salt: u32) -> Arc<Self> {
        let files = (0..config.areas).map(|_| Vec::new()).collect();
        let has_invalidation = vec![false; config.areas as usize];
        Arc::new(Self {
            disk: Arc::clone(disk),
            log_dir: log_dir.to_owned(),
            config,
            salt,
            scratch: Scratch::new(config.block_bytes),
            creating: Mutex::new(()),
            state: Mutex::new(State {
                lifecycle: Lifecycle::Absent,
                area: 0,
                next: 0,
                generation: 0,
                files,
                has_invalidation,
                erasure: Erasure::default(),
            }),
            entries: DirtyTracker::default(),
            has_failed: AtomicBool::new(false),
            may_preallocate: AtomicBool::new(true),
        })
    }

    /// Turns the preallocation of segment files on or off. On a full disk, it would waste the reserve. Appends that
    /// would need it bypass the journal meanwhile. The others are not staged, so that each can fail on its own.
    pub(crate) fn set_preallocation(&self, is_enabled: bool) {
        self.may_preallocate.store(is_enabled, Ordering::Relaxed);
    }

    /// Journals an append. Returns `false` if the journal cannot accept it, in which case the caller writes to the
    /// segment file directly.
    fn write(self: &Arc<Self>, tail: &Arc<Tail>, file: &Arc<dyn DiskFile>, append: &Append<'_>) -> io::Result<bool> {
        if self.config.areas == 0 || append.len_bytes >= LARGE_APPEND_BYTES {
            return Ok(false);
        }

        let Some(path) = tail.name_in(&self.log_dir) else { return Ok(false) };
        let Some(reserved) = self.reserve(tail, &**file, append)? else { return Ok(false) };

        let mut state = self.state.lock();
        let Lifecycle::Ready(journal) = &state.lifecycle else {
            let should_create = matches!(state.lifecycle, Lifecycle::Absent);
            if should_create {
                state.lifecycle = Lifecycle::Creating;
                drop(state);
                let this = Arc::clone(self);
                self.disk.spawn(Box::new(move || this.create()));
            }
            return Ok(false);
        };

        let journal = Arc::clone(journal);
        let is_at_file_limit = state.files.get(state.area).is_some_and(|files| files.len() >= MAX_FILES_PER_AREA);
        if is_at_file_limit && !tail.is_in_generation(state.generation) {
            return Ok(false);
        }

        let entry = Entry {
            generation: state.generation,
            kind: Kind::Data,
            position: append.position,
            len_bytes: append.len_bytes,
            crc: 0,
            path,
        };

        let Some((journal_position, has_rotated)) = self.write_entry(&mut state, &journal, entry, append.bufs)? else {
            return Ok(false);
        };

        let area = state.area;
        let generation = state.generation;
        if !tail.is_in_generation(generation) {
            state.files.get_mut(area).expect("there is one file list per area").push(Arc::clone(tail));
        }

        let extent = Extent { position: append.position, len_bytes: append.len_bytes, journal_position };
        tail.push(extent, generation, reserved, file, journal);
        drop(state);
        tail.last_entry.store(self.entries.mark_dirty(), Ordering::Release);

        if has_rotated {
            let this = Arc::clone(self);
            self.disk.spawn(Box::new(move || this.evict_ahead()));
        }

        Ok(true)
    }

    /// Preallocates space in the segment file, so that draining the append later does not fail on a full disk (where
    /// the file system supports preallocation). Returns the preallocated length, or `None` if there is no room.
    fn reserve(&self, tail: &Tail, file: &dyn DiskFile, append: &Append<'_>) -> io::Result<Option<u64>> {
        let end = append.position + u64::from(append.len_bytes);
        let reserved = tail.reserved();
        if end <= reserved {
            return Ok(Some(reserved));
        }

        // Only a journaled append records the reservation, so without a journal each one would repeat it.
        let is_unavailable = matches!(self.state.lock().lifecycle, Lifecycle::Unavailable);
        if is_unavailable || !self.may_preallocate.load(Ordering::Relaxed) {
            return Ok(None);
        }

        let [min_step, max_step] = RESERVED_BYTES.map(|bytes| bytes.min(u64::from(self.config.block_bytes) * 4));
        let target = end.next_multiple_of(end.next_power_of_two().clamp(min_step, max_step));
        match file.reserve(target) {
            Ok(()) => Ok(Some(target)),
            Err(error) if is_disk_full(&error) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Writes an entry, rotating to the next area if the active one is full.
    ///
    /// Returns the journal position of the entry's data and whether the journal rotated, or `None` if the entry is
    /// larger than an area.
    fn write_entry(
        &self,
        state: &mut State,
        journal: &Window,
        mut entry: Entry<'_>,
        bufs: &[IoSlice<'_>],
    ) -> io::Result<Option<(u64, bool)>> {
        let area_bytes = u64::from(self.config.area_bytes);
        let size = entry.size_bytes();
        if size > area_bytes {
            return Ok(None);
        }

        self.check_not_failed()?;
        let has_rotated = state.next + size > self.layout().start(state.area) + area_bytes;
        if has_rotated {
            self.rotate(state)?;
            entry.generation = state.generation;
        }

        entry.crc = checksum(bufs);

        let head = entry.to_bytes(self.salt);
        let journal_position = state.next + head.len() as u64;
        if self.may_preallocate.load(Ordering::Relaxed) {
            journal.stage(state.next, &head, bufs)?;
        } else {
            journal.write_at(state.next, &[&[IoSlice::new(&head)], bufs].concat())?;
        }
        state.next += size;

        if entry.kind == Kind::Invalidation
            && let Some(has_invalidation) = state.has_invalidation.get_mut(state.area)
        {
            *has_invalidation = true;
        }

        Ok(Some((journal_position, has_rotated)))
    }

    fn check_not_failed(&self) -> io::Result<()> {
        let has_failed = self.has_failed.load(Ordering::Acquire);
        if has_failed { Err(io::Error::other("an earlier flush of the journal failed")) } else { Ok(()) }
    }

    /// Syncs a file on which acknowledged flushes depend. After a failure, every later journal write and sync fails
    /// too.
    fn sync(&self, file: &dyn DiskFile) -> io::Result<()> {
        self.check_not_failed()?;
        file.sync_data().map_err(|error| {
            self.has_failed.store(true, Ordering::Release);
            into_fatal(error)
        })
    }

    fn file(&self) -> Option<Arc<Window>> {
        match &self.state.lock().lifecycle {
            Lifecycle::Ready(journal) => Some(Arc::clone(journal)),
            Lifecycle::Absent | Lifecycle::Creating | Lifecycle::Unavailable => None,
        }
    }

    /// Writes the entries of all appends so far, which then survive a crash of the process. May be repeated after an
    /// error.
    pub(crate) fn write_staged(&self) -> io::Result<()> {
        self.file().map_or(Ok(()), |journal| journal.write_staged())
    }

    /// Makes the entries up to `last` durable. Skips the fsync if an earlier one has covered them.
    ///
    /// # Errors
    /// A disk-full error is from the write that precedes the fsync, so the call may be repeated after it.
    pub(crate) fn flush(&self, last: EntryNumber) -> io::Result<()> {
        if last == EntryNumber::NONE {
            return Ok(());
        }

        self.entries.persist_up_to(last.0, || {
            let Some(journal) = self.file() else { return Ok(()) };
            journal.write_staged()?;
            self.sync(&*journal)
        })
    }

    /// Drains a file and durably invalidates its entries, before the file is truncated, renamed or removed.
    fn invalidate(&self, tail: &Tail) -> io::Result<()> {
        tail.drain(&DrainScope::All, &self.scratch)?;

        // Mark the file dirty before checking for acknowledged flushes, so that any later flush syncs the segment file
        // itself.
        tail.unsynced.mark_dirty();

        if let Some(file) = tail.file_if_acked_via_journal() {
            self.sync(&*file)?;
        }

        let path = tail.name_in(&self.log_dir).unwrap_or_default();
        let mut state = self.state.lock();
        if let Lifecycle::Ready(journal) = &state.lifecycle {
            let journal = Arc::clone(journal);
            let generation = state.generation;
            let entry = Entry { generation, kind: Kind::Invalidation, position: 0, len_bytes: 0, crc: 0, path };
            self.write_entry(&mut state, &journal, entry, &[])?;
            state.erasure.request(tail.last_generation().min(generation));
        }

        drop(state);
        tail.last_entry.store(self.entries.mark_dirty(), Ordering::Release);
        self.flush(tail.last_entry())?;
        tail.clear();
        Ok(())
    }

    const fn layout(&self) -> Layout {
        Layout { areas: self.config.areas, area_bytes: self.config.area_bytes, salt: self.salt }
    }

    /// Creates the journal file. It is filled with zeros up front, so that later fsyncs need no metadata update.
    fn create(&self) {
        let _creating = self.creating.lock();
        if !matches!(self.state.lock().lifecycle, Lifecycle::Creating) {
            return;
        }

        let created = self.try_create();
        let mut state = self.state.lock();
        state.lifecycle = match created {
            Ok(file) => {
                Lifecycle::Ready(Arc::new(Window::new(file, self.config.block_bytes as usize / WINDOW_DIVISOR)))
            }
            // Continue without a journal. Flushes still work, only more slowly. If the disk is broken, the direct
            // writes will report it.
            Err(_) => {
                let _ignored = [TMP_NAME, NAME].map(|name| self.disk.remove_file(&self.log_dir.join(name)));
                let _ignored = self.disk.remove_dir_all(&self.log_dir.join(GUARD_NAME));
                Lifecycle::Unavailable
            }
        };

        state.area = 0;
        state.next = FILE_HEADER_BYTES;
        state.generation = 1;
        state.erasure = Erasure::new(self.config.areas);
    }

    fn try_create(&self) -> io::Result<Arc<dyn DiskFile>> {
        let end = self.layout().start(self.config.areas as usize);
        if self.disk.space(&self.log_dir)?.usable_bytes / FREE_SPACE_SHARE < end {
            return Err(io::ErrorKind::StorageFull.into());
        }

        let tmp_path = self.log_dir.join(TMP_NAME);
        let final_path = self.log_dir.join(NAME);
        let file = self.disk.open(&tmp_path, FileMode::CreateEmpty)?;
        file.disable_copy_on_write();
        file.reserve(end)?;

        let zeros = vec![0; FILL_BYTES.min(self.config.area_bytes) as usize];
        let mut at = FILE_HEADER_BYTES;
        while at < end {
            file.write_at(at, &[IoSlice::new(&zeros)])?;
            at += zeros.len() as u64;
        }

        file.write_at(0, &[IoSlice::new(&self.layout().to_bytes())])?;
        file.sync_data()?;

        self.disk.create_dir_all(&self.log_dir.join(GUARD_NAME))?;
        self.disk.sync_dir(&self.log_dir)?;

        self.disk.rename(&tmp_path, &final_path)?;
        self.disk.sync_dir(&self.log_dir)?;
        Ok(file)
    }

    /// Returns whether [`Journal::drain_idle`] or [`Journal::erase_removed`] may have work to do. Never waits for a
    /// write to the journal.
    pub(crate) fn needs_housekeeping(&self) -> bool {
        let Some(state) = self.state.try_lock() else { return true };
        self.has_failed.load(Ordering::Acquire)
            || matches!(state.lifecycle, Lifecycle::Unavailable)
            || state.erasure.is_requested()
            || state.files.iter().flatten().any(|tail| tail.end().is_some())
    }

    /// Drains the files that received less than a block since the last call, so that external tools see complete
    /// segments. Also allows a failed journal creation to be retried. Call it every few seconds.
    ///
    /// # Errors
    /// Any I/O error, including that of an earlier fsync in the background, which has no caller to report it to.
    pub(crate) fn drain_idle(&self) -> io::Result<()> {
        self.check_not_failed()?;

        let files: Vec<Arc<Tail>> = {
            let mut state = self.state.lock();
            if matches!(state.lifecycle, Lifecycle::Unavailable) {
                state.lifecycle = Lifecycle::Absent;
            }
            state.files.iter().flatten().cloned().collect()
        };

        let mut is_busy = false;

        // A file is listed once per area that holds its entries. On a second visit, a busy file would look idle.
        let mut visited = OrdSet::new();
        for tail in &files {
            if tail.end().is_none() || !visited.insert(Arc::as_ptr(tail)) {
                continue;
            }

            if tail.take_appended_bytes() < u64::from(self.config.block_bytes) {
                tail.drain(&DrainScope::All, &self.scratch)?;
            } else {
                is_busy = true;
            }
        }

        if !is_busy {
            self.scratch.clear();
            self.file().map_or(Ok(()), |journal| journal.release())?;
        }

        Ok(())
    }

    /// Drains all files, syncs those with acknowledged flushes, and removes the journal. Call it after the logs are
    /// closed.
    pub(crate) fn close(&self) -> io::Result<()> {
        let _creating = self.creating.lock();
        let mut state = self.state.lock();
        if !matches!(state.lifecycle, Lifecycle::Ready(_)) {
            state.lifecycle = Lifecycle::Absent;
            return Ok(());
        }

        for tail in state.files.iter().flatten() {
            tail.drain(&DrainScope::All, &self.scratch)?;
            if let Some(file) = tail.file_if_acked_via_journal() {
                self.sync(&*file)?;
            }

            tail.unsynced.mark_dirty();
            tail.clear();
        }

        state.files.iter_mut().for_each(Vec::clear);
        state.lifecycle = Lifecycle::Absent;
        self.disk.remove_file(&self.log_dir.join(NAME))?;
        self.disk.remove_dir_all(&self.log_dir.join(GUARD_NAME))?;
        self.disk.sync_dir(&self.log_dir)
    }
}

/// Runs a job that syncs a file for each item. Hundreds of slow fsyncs in a row would take seconds.
fn try_each_in_parallel<T: Sync>(
    disk: &dyn Disk,
    items: &[T],
    job: impl Fn(&T) -> io::Result<()> + Sync,
) -> io::Result<()> {
    let outcome = Mutex::new(Ok(()));
    disk.run_parallel(items.len(), &|index| {
        if let Some(Err(error)) = items.get(index).map(&job) {
            *outcome.lock() = Err(error);
        }
    });
    outcome.into_inner()
}

fn unless_missing(removed: io::Result<()>) -> io::Result<()> {
    match removed {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other,
    }
}
