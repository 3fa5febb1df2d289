//! Tracks the tail of a segment file: the data that so far exists only in the journal.
//!
//! The tail is the contiguous range `start..end`. A journaled append advances `end`. Draining, which copies data from
//! the journal into the segment file, advances `start`. When the tail is empty, the segment file holds all the data.

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::{Mutex, RwLock};

use super::scratch::Scratch;
use super::window::Window;
use crate::dirty::DirtyTracker;
use crate::disk::SECTOR_BYTES;
use crate::{DiskFile, EntryNumber};

/// The journal state of one segment file.
#[derive(Debug)]
pub(crate) struct Tail {
    /// The path of the segment file.
    path: PathBuf,
    /// See [`Self::name_in`].
    name: OnceLock<Option<Box<str>>>,
    /// Held while data is copied from the journal into the segment file.
    draining: Mutex<()>,
    /// Set while a background job to drain full blocks is pending.
    is_drain_scheduled: AtomicBool,
    state: RwLock<State>,
    /// Tracks changes that only an fsync of the segment file itself makes durable.
    pub(crate) unsynced: DirtyTracker,
    /// The sequence number of the file's last journal entry, as counted by `Journal::entries`.
    pub(super) last_entry: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    /// Set while the journal has live entries for the file. An entry is live until it is evicted or invalidated.
    binding: Option<Binding>,
    /// The undrained data, contiguous and in order.
    extents: VecDeque<Extent>,
    /// Set if a flush was acknowledged after syncing only the journal.
    is_acked_via_journal: bool,
    /// Bytes appended since the last call to `take_appended_bytes`.
    appended_bytes: u64,
    /// The length up to which space is preallocated in the segment file.
    reserved: u64,
    /// The end of the range in the segment file that a journal replay could write to. `release` does not reset it,
    /// because evicted entries can be replayed until they are overwritten.
    journaled_end: u64,
    /// The generation of the file's latest entry, whether or not that is still live.
    last_generation: u64,
    /// The segment file durably has the data of its entries up to this generation.
    synced_generation: u64,
}

#[derive(Debug)]
struct Binding {
    file: Arc<dyn DiskFile>,
    journal: Arc<dyn DiskFile>,
    /// The generation of the file's latest entry.
    generation: u64,
}

/// A range of the segment file that is stored in the journal.
#[derive(Debug, Clone, Copy)]
pub(super) struct Extent {
    pub(super) position: u64,
    pub(super) len_bytes: u32,
    /// The position of the data in the journal file.
    pub(super) journal_position: u64,
}

impl Extent {
    fn end(&self) -> u64 {
        self.position + u64::from(self.len_bytes)
    }
}

/// Selects the data to drain from the journal into the segment file.
#[derive(Debug, Clone)]
pub(super) enum DrainScope {
    /// Only full blocks.
    FullBlocks,
    /// At least the data below this position of the segment file.
    Below(u64),
    All,
}

/// The result of reading from the tail.
pub(super) enum ReadOutcome {
    /// The data is in the segment file, at least up to this position.
    File(u64),
    /// This many bytes were copied from the journal. Zero means end of file.
    Copied(usize),
}

/// The next range to drain.
struct Chunk {
    range: Range<u64>,
    file: Arc<dyn DiskFile>,
    journal: Arc<dyn DiskFile>,
    extents: Vec<Extent>,
}

impl Tail {
    pub(crate) fn new(path: &Path) -> Self {
        let unsynced = DirtyTracker::default();
        // Start as dirty, because the file may have unsynced data from before it was opened.
        unsynced.mark_dirty();

        Self {
            path: path.to_owned(),
            name: OnceLock::new(),
            draining: Mutex::new(()),
            is_drain_scheduled: AtomicBool::new(false),
            state: RwLock::default(),
            unsynced,
            last_entry: AtomicU64::new(0),
        }
    }

    /// Returns the path by which entries refer to the file, or `None` if they cannot.
    pub(super) fn name_in(&self, log_dir: &Path) -> Option<&str> {
        self.name.get_or_init(|| Some(self.path.strip_prefix(log_dir).ok()?.to_str()?.into())).as_deref()
    }

    pub(super) fn last_entry(&self) -> EntryNumber {
        EntryNumber(self.last_entry.load(Ordering::Acquire))
    }

    /// Returns the end position of the tail, or `None` if the tail is empty.
    pub(super) fn end(&self) -> Option<u64> {
        self.state.read().extents.back().map(Extent::end)
    }

    /// Returns the start position of the tail, or `None` if the tail is empty.
    pub(super) fn start(&self) -> Option<u64> {
        self.state.read().extents.front().map(|first| first.position)
    }

    /// Returns whether the file has neither replayable journal entries nor space preallocated by the journal.
    pub(crate) fn is_untouched(&self) -> bool {
        let state = self.state.read();
        state.journaled_end == 0 && state.reserved == 0
    }

    /// Returns whether replay could write at or beyond `position`.
    pub(super) fn is_journaled_beyond(&self, position: u64) -> bool {
        self.state.read().journaled_end > position
    }

    /// Returns whether the journal has live entries for the file.
    pub(crate) fn has_entries(&self) -> bool {
        self.state.read().binding.is_some()
    }

    /// Returns the segment file's handle, which is kept open while the journal has live entries for the file.
    pub(super) fn file(&self) -> Option<Arc<dyn DiskFile>> {
        self.state.read().binding.as_ref().map(|binding| Arc::clone(&binding.file))
    }

    /// Returns whether the file's latest entry has this generation.
    pub(super) fn is_in_generation(&self, generation: u64) -> bool {
        self.state.read().binding.as_ref().is_some_and(|binding| binding.generation == generation)
    }

    pub(super) fn last_generation(&self) -> u64 {
        self.state.read().last_generation
    }

    /// Returns the length up to which space is preallocated.
    pub(super) fn reserved(&self) -> u64 {
        self.state.read().reserved
    }

    /// Records a newly written journal entry.
    pub(super) fn push(
        &self,
        extent: Extent,
        generation: u64,
        reserved: u64,
        file: &Arc<dyn DiskFile>,
        journal: Arc<Window>,
    ) {
        let mut state = self.state.write();
        debug_assert!(
            state.extents.back().is_none_or(|last| last.end() == extent.position),
            "extents must be contiguous"
        );

        state.extents.push_back(extent);
        state.appended_bytes += u64::from(extent.len_bytes);

        state.binding = Some(Binding { file: Arc::clone(file), journal, generation });
        state.journaled_end = state.journaled_end.max(extent.end());
        state.last_generation = generation;
        state.synced_generation = state.synced_generation.min(generation - 1);
        state.reserved = reserved;
    }

    /// Returns the size of the tail.
    fn undrained_bytes(&self) -> u64 {
        let state = self.state.read();
        state.extents.front().zip(state.extents.back()).map_or(0, |(first, last)| last.end() - first.position)
    }

    /// Returns the number of bytes appended through the journal since the last call.
    pub(super) fn take_appended_bytes(&self) -> u64 {
        std::mem::take(&mut self.state.write().appended_bytes)
    }

    /// Reads from the journal if `position` is within the tail.
    pub(super) fn read(&self, position: u64, buffer: &mut [u8]) -> io::Result<ReadOutcome> {
        // Holding the lock keeps the extents in the tail, so the journal cannot reuse their space during the read.
        let state = self.state.read();
        let Some(first) = state.extents.front() else { return Ok(ReadOutcome::File(u64::MAX)) };
        if position < first.position {
            return Ok(ReadOutcome::File(first.position));
        }
        let Some(binding) = &state.binding else { return Ok(ReadOutcome::File(u64::MAX)) };

        let from = state.extents.partition_point(|extent| extent.end() <= position);
        let extents = state.extents.range(from..).copied();
        copy(&*binding.journal, extents, position, buffer).map(ReadOutcome::Copied)
    }

    /// Returns `true` if the caller must schedule a drain: a block is full and no drain is pending.
    pub(super) fn try_schedule_drain(&self, block_bytes: u32) -> bool {
        self.undrained_bytes() >= u64::from(block_bytes) && !self.is_drain_scheduled.swap(true, Ordering::AcqRel)
    }

    /// Runs a scheduled drain of the full blocks.
    pub(super) fn drain_full_blocks(&self, scratch: &Scratch) -> io::Result<()> {
        let result = self.drain(&DrainScope::FullBlocks, scratch);
        self.is_drain_scheduled.store(false, Ordering::Release);
        result
    }

    /// Copies data from the journal into the segment file. Waits if another thread is draining the same file.
    pub(super) fn drain(&self, scope: &DrainScope, scratch: &Scratch) -> io::Result<()> {
        let _draining = self.draining.lock();
        while let Some(chunk) = self.next_chunk(scope, scratch.block_bytes) {
            let len = usize::try_from(chunk.range.end - chunk.range.start).map_err(io::Error::other)?;
            scratch.with(len, |bytes| {
                let copied = copy(&*chunk.journal, chunk.extents.iter().copied(), chunk.range.start, bytes)?;
                debug_assert_eq!(copied, len, "the extents cover the chunk");
                chunk.file.write_at(chunk.range.start, &[IoSlice::new(bytes)])
            })?;
            self.state.write().drop_below(chunk.range.end);
        }

        Ok(())
    }

    /// Returns the next range to drain, at most one block long.
    fn next_chunk(&self, scope: &DrainScope, block_bytes: u32) -> Option<Chunk> {
        let state = self.state.read();
        let first = state.extents.front()?;
        let last = state.extents.back()?;
        let start = first.position;
        let undrained = last.end() - first.position;

        let block = u64::from(block_bytes);
        let is_due = match scope {
            DrainScope::FullBlocks => undrained >= block,
            DrainScope::Below(position) => start < *position,
            DrainScope::All => true,
        };
        if !is_due {
            return None;
        }

        // A write that ends inside a batch must end at a sector boundary. Recovery recognizes a torn batch by a sector
        // of zeros, which it would not find if a power loss kept one write to that sector and lost the other.
        let aligned = (start + block) / SECTOR_BYTES as u64 * SECTOR_BYTES as u64;
        let range = start..if undrained > block && aligned > start { aligned } else { start + undrained.min(block) };
        let extents = state.extents.iter().take_while(|extent| extent.position < range.end).copied().collect();
        let binding = state.binding.as_ref()?;
        Some(Chunk { range, file: Arc::clone(&binding.file), journal: Arc::clone(&binding.journal), extents })
    }

    /// Records that a flush is about to be acknowledged after syncing only the journal. Returns `false` if the file has
    /// no live journal entries.
    pub(super) fn mark_acked_via_journal(&self) -> bool {
        let mut state = self.state.write();
        state.is_acked_via_journal |= state.binding.is_some();
        state.binding.is_some()
    }

    /// Returns whether the segment file durably has the data of its entries up to `generation`.
    pub(super) fn is_synced_through(&self, generation: u64) -> bool {
        self.state.read().synced_generation >= generation
    }

    /// Lets the journal overwrite the file's entries of `generation`, which must have been drained. If an acknowledged
    /// flush relies on them, returns the segment file. The caller must then sync it, and call [`Self::on_synced`].
    pub(super) fn release(&self, generation: u64) -> Option<Arc<dyn DiskFile>> {
        let mut state = self.state.write();
        if state.synced_generation < generation {
            if state.is_acked_via_journal {
                return state.binding.as_ref().map(|binding| Arc::clone(&binding.file));
            }
            self.unsynced.mark_dirty();
        }

        state.unbind_unless_entries_follow(generation);
        None
    }

    /// Completes the release of the generation `released`. The entries up to `drained` were drained before the sync.
    pub(super) fn on_synced(&self, released: u64, drained: u64) {
        let mut state = self.state.write();
        state.synced_generation = state.synced_generation.max(drained);
        state.unbind_unless_entries_follow(released);
    }

    /// Returns the preallocated length and resets it to zero.
    pub(super) fn take_reserved(&self) -> u64 {
        std::mem::take(&mut self.state.write().reserved)
    }

    /// Returns the segment file if an acknowledged flush relies on its journal entries.
    pub(super) fn file_if_acked_via_journal(&self) -> Option<Arc<dyn DiskFile>> {
        let state = self.state.read();
        if !state.is_acked_via_journal {
            return None;
        }
        state.binding.as_ref().map(|binding| Arc::clone(&binding.file))
    }

    /// Resets the state after the file's journal entries have been invalidated or removed.
    pub(super) fn clear(&self) {
        let mut state = self.state.write();
        state.binding = None;
        state.is_acked_via_journal = false;
        state.journaled_end = 0;
    }
}

impl State {
    /// Closes the segment file if the tail is empty and the file has no entry newer than `generation`.
    fn unbind_unless_entries_follow(&mut self, generation: u64) {
        if self.extents.is_empty() && self.binding.as_ref().is_some_and(|binding| binding.generation <= generation) {
            self.binding = None;
            self.is_acked_via_journal = false;
        }
    }

    fn drop_below(&mut self, position: u64) {
        while let Some(first) = self.extents.front_mut() {
            if first.end() > position {
                let drained = position.saturating_sub(first.position);
                first.position += drained;
                first.journal_position += drained;
                first.len_bytes -= u32::try_from(drained).expect("the drained part is shorter than the extent");
                return;
            }

            self.extents.pop_front();
        }
    }
}

/// Copies the extents' data into `buffer`, starting at segment position `position`. Returns the number of bytes copied.
fn copy(
    journal: &dyn DiskFile,
    extents: impl Iterator<Item = Extent>,
    position: u64,
    buffer: &mut [u8],
) -> io::Result<usize> {
    let mut done = 0;
    for extent in extents {
        let skipped = (position + done as u64).saturating_sub(extent.position);
        let remaining =
            usize::try_from(u64::from(extent.len_bytes).saturating_sub(skipped)).map_err(io::Error::other)?;
        let free = buffer.len() - done;
        let Some(to) = buffer.get_mut(done..done + remaining.min(free)) else { break };
        journal.read_exact_at(extent.journal_position + skipped, to)?;
        done += to.len();

        if done == buffer.len() {
            break;
        }
    }

    Ok(done)
}
