//! Prepares an area for reuse.
//!
//! Eviction drains the files that have entries in the area. It also syncs those that have had a flush acknowledged,
//! because the journal may have the only durable copy. With hundreds of files, those fsyncs are most of the journal's
//! cost. So a file is drained as far as possible first, and its fsync then serves for the later areas too.

use std::io::{self, IoSlice};
use std::sync::Arc;

use super::entry::ENTRY_MAGIC;
use super::tail::DrainScope;
use super::{Journal, Lifecycle, State, Tail, try_each_in_parallel};
use crate::DiskFile as _;

/// The files that have entries in one area.
#[derive(Debug)]
pub(super) struct Eviction {
    /// The generation in which the area was last used, or 0 if it is unused.
    generation: u64,
    /// No entry below this generation will be added.
    active_generation: u64,
    files: Vec<Arc<Tail>>,
}

impl State {
    fn last_use(&self, area: usize) -> u64 {
        let areas = self.files.len();
        let age = (self.area + areas - area) % areas;
        self.generation.saturating_sub(age as u64)
    }

    pub(super) fn eviction(&self, area: usize) -> Eviction {
        Eviction {
            generation: self.last_use(area),
            active_generation: self.generation,
            files: self.files.get(area).cloned().unwrap_or_default(),
        }
    }

    /// Forgets the files of an area after their eviction. Returns `false` if the writer has reached it in the meantime.
    pub(super) fn end_eviction(&mut self, area: usize, eviction: &Eviction) -> bool {
        let is_unchanged = self.last_use(area) == eviction.generation;
        if is_unchanged {
            self.files.get_mut(area).expect("there is one file list per area").clear();
        }
        is_unchanged
    }
}

impl Journal {
    /// Evicts all files from the next area and makes it the active area.
    pub(super) fn rotate(&self, state: &mut State) -> io::Result<()> {
        let next = (state.area + 1) % state.files.len();
        self.evict(&state.eviction(next))?;
        state.files.get_mut(next).expect("there is one file list per area").clear();
        self.erase_invalidations(state, next)?;

        state.record_active_area();
        state.area = next;
        state.next = self.layout().start(next);
        state.generation += 1;
        Ok(())
    }

    /// Evicts the half of the areas that the writer needs next, so that it does not have to wait for that.
    pub(super) fn evict_ahead(&self) {
        let areas = self.config.areas as usize;
        for distance in 1..=areas / 2 {
            let state = self.state.lock();
            let area = (state.area + distance) % areas;
            let eviction = state.eviction(area);
            drop(state);

            // The writer retries a failed write when it rotates, and a failed fsync sets `has_failed`, which the next
            // append or housekeeping reports.
            if self.evict(&eviction).is_err() {
                return;
            }
            self.state.lock().end_eviction(area, &eviction);
        }
    }

    pub(super) fn evict(&self, eviction: &Eviction) -> io::Result<()> {
        let Eviction { generation, active_generation, files } = eviction;

        // One file after the other, so that they share a buffer.
        let mut unsynced = Vec::new();
        for tail in files {
            if !tail.is_synced_through(*generation) {
                tail.drain(&DrainScope::Below(tail.end().unwrap_or(0)), &self.scratch)?;
            }
            unsynced.extend(tail.release(*generation).map(|file| (tail, file)));
        }

        try_each_in_parallel(&*self.disk, &unsynced, |(tail, file)| {
            self.sync(&**file)?;
            tail.on_synced(*generation, active_generation - 1);
            Ok(())
        })
    }

    /// Prepares an area that contains invalidation entries for reuse.
    ///
    /// An invalidation entry cancels a file's earlier data entries, and reusing the area overwrites the invalidation.
    /// If the canceled entries survived a power loss but the invalidation did not, they would be replayed. The canceled
    /// entries are either earlier in this area, or in other areas that have since been overwritten. So first sync the
    /// journal, which makes the overwrites of those other areas durable. Then zero the magic bytes of this area's first
    /// entry and sync again, which discards the whole area atomically.
    pub(super) fn erase_invalidations(&self, state: &mut State, area: usize) -> io::Result<()> {
        let Some(has_invalidation) = state.has_invalidation.get_mut(area).filter(|has_invalidation| **has_invalidation)
        else {
            return Ok(());
        };

        if let Lifecycle::Ready(journal) = &state.lifecycle {
            journal.write_staged()?;
            self.sync(&**journal)?;
            journal.write_at(self.layout().start(area), &[IoSlice::new(&[0; ENTRY_MAGIC.len()])])?;
            self.sync(&**journal)?;
        }

        *has_invalidation = false;
        Ok(())
    }
}
