//! Overwrites the entries of removed segment files with zeros (ADR 0049).
//!
//! An invalidation only keeps an entry from being replayed. Its records stay in the journal until the area is reused,
//! which may be never on a quiet node. Even then, those beyond the last new entry stay.
//!
//! Only bytes that were written since the last erasure are overwritten, so erasures at most double the journal's
//! writes. Appends continue meanwhile, and wait for one block at most.

use std::io::{self, IoSlice};
use std::sync::Arc;

use ottla_protocol::ids::Timestamp;

use super::{FILL_BYTES, Journal, Lifecycle, State};
use crate::DiskFile;

/// The least time between two erasures, each of which may sync every file that has entries.
const INTERVAL_MS: u64 = 10_000;

/// What the journal has yet to erase.
#[derive(Debug, Default)]
pub(super) struct Erasure {
    /// The last generation that has entries of a removed file.
    through: Option<u64>,
    last_run: Option<Timestamp>,
    /// By area.
    contents: Vec<Content>,
}

/// The bytes of an area that are not zeros. The ends are file positions, and exclusive.
#[derive(Debug, Clone, Copy, Default)]
struct Content {
    generation: u64,
    /// The end of that generation's entries.
    entries_end: u64,
    /// The end of what any generation has written.
    written_end: u64,
}

impl Erasure {
    /// Returns the state of a new journal file.
    pub(super) fn new(areas: u32) -> Self {
        Self { contents: vec![Content::default(); areas as usize], ..Self::default() }
    }

    /// Requests that the entries of `generation` and all earlier ones be erased.
    pub(super) fn request(&mut self, generation: u64) {
        self.through = self.through.max(Some(generation));
    }

    pub(super) const fn is_requested(&self) -> bool {
        self.through.is_some()
    }

    /// Takes the request, unless the last erasure was too recent.
    fn begin(&mut self, now: Timestamp) -> Option<u64> {
        if self.last_run.is_some_and(|last| now.get().abs_diff(last.get()) < INTERVAL_MS) {
            return None;
        }

        let through = self.through.take()?;
        self.last_run = Some(now);
        Some(through)
    }
}

impl State {
    /// Records what has been written to the active area.
    pub(super) fn record_active_area(&mut self) {
        let generation = self.generation;
        let entries_end = self.next;
        let content = self.content_mut(self.area);
        *content = Content { generation, entries_end, written_end: content.written_end.max(entries_end) };
    }

    fn content(&mut self, area: usize) -> Content {
        self.record_active_area();
        *self.content_mut(area)
    }

    fn content_mut(&mut self, area: usize) -> &mut Content {
        self.erasure.contents.get_mut(area).expect("there is one content per area")
    }
}

impl Journal {
    /// Erases the entries of the files that were truncated, replaced or removed. Call it every few seconds.
    ///
    /// # Errors
    /// Any I/O error. A later call tries again.
    pub(crate) fn erase_removed(&self, now: Timestamp) -> io::Result<()> {
        // Keeps a shutdown from removing the file.
        let _creating = self.creating.lock();
        let Some(through) = self.state.lock().erasure.begin(now) else { return Ok(()) };

        self.erase_through(through).inspect_err(|_| self.state.lock().erasure.request(through))
    }

    fn erase_through(&self, through: u64) -> io::Result<()> {
        let mut state = self.state.lock();
        let Lifecycle::Ready(journal) = &state.lifecycle else { return Ok(()) };
        let journal = Arc::clone(journal);

        if state.generation == through {
            self.rotate(&mut state)?;
        }
        assert!(state.generation > through, "the entries of the active area are never erased");

        let active = state.area;
        let areas = state.files.len();
        drop(state);

        // This is the order of reuse, in which an invalidation outlives the entries that it cancels.
        for area in (active..areas).chain(0..active) {
            self.evict_if_obsolete(area, through)?;
            while self.erase_block(&*journal, area, through)? {}
        }

        self.sync(&*journal)
    }

    /// Evicts the files from an area, unless its generation is later than `through`.
    fn evict_if_obsolete(&self, area: usize, through: u64) -> io::Result<()> {
        let mut state = self.state.lock();
        if state.content(area).generation > through {
            return Ok(());
        }

        let eviction = state.eviction(area);
        drop(state);
        self.evict(&eviction)?;

        let mut state = self.state.lock();
        if state.end_eviction(area, &eviction) {
            self.erase_invalidations(&mut state, area)?;
        }

        Ok(())
    }

    /// Overwrites the last block of an area that is left from a generation up to `through`. Returns whether there was
    /// one.
    fn erase_block(&self, journal: &dyn DiskFile, area: usize, through: u64) -> io::Result<bool> {
        let mut state = self.state.lock();
        let Content { generation, entries_end, written_end } = state.content(area);
        let kept_end = if generation > through { entries_end } else { self.layout().start(area) };
        if written_end <= kept_end {
            return Ok(false);
        }

        let len_bytes = (written_end - kept_end).min(FILL_BYTES.into());
        let zeros = vec![0; usize::try_from(len_bytes).map_err(io::Error::other)?];
        journal.write_at(written_end - len_bytes, &[IoSlice::new(&zeros)])?;

        state.content_mut(area).written_end -= len_bytes;
        Ok(true)
    }
}
