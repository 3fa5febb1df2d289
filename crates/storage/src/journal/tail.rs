//! What of one file only the journal holds.
//!
//! | state | an append through the journal | a block is full | all is asked for |
//! |---|---|---|---|
//! | empty: the file holds everything | becomes behind | - | - |
//! | behind: `start..end` lies in the journal | `end` rises | `start` rises by blocks | becomes empty |

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::{Mutex, RwLock};

use super::scratch::Scratch;
use crate::DiskFile;
use crate::log::Change;

/// A file whose end may lie in the journal.
#[derive(Debug)]
pub(crate) struct Tail {
    /// The file.
    pub(super) path: PathBuf,
    /// Held by who moves bytes from the journal into the file.
    moving: Mutex<()>,
    /// Somebody will move the blocks that are full.
    is_asked: AtomicBool,
    state: RwLock<State>,
    /// Bytes that nothing but a flush of the file itself makes durable.
    pub(crate) loose: Change,
    /// Which of the journal's entries is the last one of the file.
    pub(super) last_entry: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    /// Set as long as entries of the journal speak of the file.
    known: Option<Known>,
    /// What the journal alone holds: contiguous, in order.
    extents: VecDeque<Extent>,
    /// A flush was answered on the strength of the journal's entries.
    is_relied_on: bool,
    /// Bytes appended since somebody last asked.
    appended_bytes: u64,
    /// Space in the file is reserved up to here.
    reserved: u64,
    /// Entries that a crash would put back may speak of bytes below, also after nothing of the file is needed in the journal any more:
    /// they stay readable until others lie over them.
    journaled_end: u64,
}

#[derive(Debug)]
struct Known {
    file: Arc<dyn DiskFile>,
    journal: Arc<dyn DiskFile>,
    /// The last generation of an area that has an entry of it.
    generation: u64,
}

/// A piece of the file that lies in the journal.
#[derive(Debug, Clone, Copy)]
pub(super) struct Extent {
    pub(super) position: u64,
    pub(super) len_bytes: u32,
    /// Where its bytes begin in the journal's file.
    pub(super) lies_at: u64,
}

impl Extent {
    fn end(&self) -> u64 {
        self.position + u64::from(self.len_bytes)
    }
}

/// How much is moved from the journal into the file.
#[derive(Debug, Clone)]
pub(super) enum Amount {
    /// Blocks that are full.
    Blocks,
    /// What lies in this part of the journal's file.
    PartOfJournal(Range<u64>),
    All,
}

/// Where bytes of the file are.
pub(super) enum Whereabouts {
    /// In the file itself, up to this position at least.
    File(u64),
    /// So many were copied from the journal; none at the end.
    Copied(usize),
}

/// What is moved next.
struct Piece {
    range: Range<u64>,
    file: Arc<dyn DiskFile>,
    journal: Arc<dyn DiskFile>,
    extents: Vec<Extent>,
}

impl Tail {
    pub(crate) fn new(path: &Path) -> Self {
        let loose = Change::default();
        // Nobody knows what was written before.
        loose.note();
        Self {
            path: path.to_owned(),
            moving: Mutex::new(()),
            is_asked: AtomicBool::new(false),
            state: RwLock::default(),
            loose,
            last_entry: AtomicU64::new(0),
        }
    }

    /// Where the file ends, if its end lies in the journal.
    pub(super) fn end(&self) -> Option<u64> {
        self.state.read().extents.back().map(Extent::end)
    }

    /// Where the part begins that lies in the journal.
    pub(super) fn start(&self) -> Option<u64> {
        self.state.read().extents.front().map(|first| first.position)
    }

    /// Whether nothing of the file ever went through the journal.
    pub(crate) fn is_untouched(&self) -> bool {
        let state = self.state.read();
        state.journaled_end == 0 && state.reserved == 0
    }

    /// Whether entries that a crash would put back may speak of bytes at or beyond a position.
    pub(super) fn is_journaled_beyond(&self, position: u64) -> bool {
        self.state.read().journaled_end > position
    }

    /// Whether the journal speaks of the file, and a flush of it covers that.
    pub(crate) fn is_covered(&self) -> bool {
        self.state.read().known.is_some()
    }

    /// The handle that the journal holds while it has entries for the file.
    pub(super) fn file(&self) -> Option<Arc<dyn DiskFile>> {
        self.state.read().known.as_ref().map(|known| Arc::clone(&known.file))
    }

    /// Whether the last entry of it is of this generation.
    pub(super) fn is_of(&self, generation: u64) -> bool {
        self.state.read().known.as_ref().is_some_and(|known| known.generation == generation)
    }

    /// How far space in the file is reserved.
    pub(super) fn reserved(&self) -> u64 {
        self.state.read().reserved
    }

    /// An entry was written.
    pub(super) fn push(&self, extent: Extent, generation: u64, reserved: u64, files: [&Arc<dyn DiskFile>; 2]) {
        let mut state = self.state.write();
        debug_assert!(state.extents.back().is_none_or(|last| last.end() == extent.position), "a hole in the tail");
        state.extents.push_back(extent);
        state.appended_bytes += u64::from(extent.len_bytes);
        let [file, journal] = files.map(Arc::clone);
        state.known = Some(Known { file, journal, generation });
        state.journaled_end = state.journaled_end.max(extent.end());
        state.reserved = reserved;
    }

    /// Bytes that only the journal holds.
    fn behind_bytes(&self) -> u64 {
        let state = self.state.read();
        state.extents.front().zip(state.extents.back()).map_or(0, |(first, last)| last.end() - first.position)
    }

    /// The bytes appended through the journal since the last call.
    pub(super) fn take_appended_bytes(&self) -> u64 {
        std::mem::take(&mut self.state.write().appended_bytes)
    }

    /// Copies from the journal what lies there at a position.
    pub(super) fn read(&self, position: u64, buffer: &mut [u8]) -> io::Result<Whereabouts> {
        // While the lock is held nothing moves, so that the journal does not use the place for others.
        let state = self.state.read();
        let Some(first) = state.extents.front() else { return Ok(Whereabouts::File(u64::MAX)) };
        if position < first.position {
            return Ok(Whereabouts::File(first.position));
        }
        let Some(known) = &state.known else { return Ok(Whereabouts::File(u64::MAX)) };
        let from = state.extents.partition_point(|extent| extent.end() <= position);
        let extents = state.extents.range(from..).copied();
        copy(&*known.journal, extents, position, buffer).map(Whereabouts::Copied)
    }

    /// Whether the caller is to see to it that full blocks are moved: there is one, and nobody else was asked.
    pub(super) fn asks_for_blocks(&self, block_bytes: u32) -> bool {
        self.behind_bytes() >= u64::from(block_bytes) && !self.is_asked.swap(true, Ordering::AcqRel)
    }

    /// Moves the blocks that are full.
    pub(super) fn settle_blocks(&self, scratch: &Scratch) -> io::Result<()> {
        let settled = self.settle(&Amount::Blocks, scratch);
        self.is_asked.store(false, Ordering::Release);
        settled
    }

    /// Moves bytes from the journal into the file. Who finds another at it waits.
    pub(super) fn settle(&self, amount: &Amount, scratch: &Scratch) -> io::Result<()> {
        let _moving = self.moving.lock();
        while let Some(piece) = self.next_piece(amount, scratch.block_bytes) {
            let len = usize::try_from(piece.range.end - piece.range.start).map_err(io::Error::other)?;
            scratch.with(len, |bytes| {
                let copied = copy(&*piece.journal, piece.extents.iter().copied(), piece.range.start, bytes)?;
                debug_assert_eq!(copied, len, "the extents cover the piece");
                piece.file.write_at(piece.range.start, &[IoSlice::new(bytes)])
            })?;
            self.state.write().drop_below(piece.range.end);
        }
        Ok(())
    }

    /// The next bytes to move, at most a block of them.
    fn next_piece(&self, amount: &Amount, block_bytes: u32) -> Option<Piece> {
        let state = self.state.read();
        let (first, last) = (state.extents.front()?, state.extents.back()?);
        let (start, behind, block) = (first.position, last.end() - first.position, u64::from(block_bytes));
        let is_due = match amount {
            Amount::Blocks => behind >= block,
            Amount::PartOfJournal(part) => part.contains(&first.lies_at),
            Amount::All => true,
        };
        if !is_due {
            return None;
        }
        let range = start..start + behind.min(block);
        let extents = state.extents.iter().take_while(|extent| extent.position < range.end).copied().collect();
        let known = state.known.as_ref()?;
        Some(Piece { range, file: Arc::clone(&known.file), journal: Arc::clone(&known.journal), extents })
    }

    /// A flush is about to be answered on the strength of the journal's entries, if there are any of the file. Returns whether.
    pub(super) fn rely(&self) -> bool {
        let mut state = self.state.write();
        state.is_relied_on |= state.known.is_some();
        state.known.is_some()
    }

    /// The journal wants to use a part of its file for others: what lies there moves, and what was promised on the strength of it is made
    /// good by a flush of the file.
    pub(super) fn leave(
        &self,
        part: Range<u64>,
        generation: u64,
        scratch: &Scratch,
        sync: impl FnOnce(&dyn DiskFile) -> io::Result<()>,
    ) -> io::Result<()> {
        self.settle(&Amount::PartOfJournal(part), scratch)?;
        let relied = {
            let mut state = self.state.write();
            if !state.is_relied_on {
                self.loose.note();
            }
            let relied = state.is_relied_on;
            if !relied && state.is_journaled_last(generation) {
                state.known = None;
            }
            relied.then(|| state.known.as_ref().map(|known| Arc::clone(&known.file))).flatten()
        };
        if let Some(file) = relied {
            sync(&*file)?;
            let mut state = self.state.write();
            if state.is_journaled_last(generation) {
                (state.known, state.is_relied_on) = (None, false);
            }
        }
        Ok(())
    }

    /// Removes and returns how far space in the file was reserved.
    pub(super) fn take_reserved(&self) -> u64 {
        std::mem::take(&mut self.state.write().reserved)
    }

    /// The file, if flushes of it were answered on the strength of the journal's entries.
    pub(super) fn relied_on(&self) -> Option<Arc<dyn DiskFile>> {
        let state = self.state.read();
        state.known.as_ref().filter(|_| state.is_relied_on).map(|known| Arc::clone(&known.file))
    }

    /// No entry of the journal speaks of the file any more.
    pub(super) fn forget(&self) {
        let mut state = self.state.write();
        (state.known, state.is_relied_on, state.journaled_end) = (None, false, 0);
    }
}

impl State {
    /// Whether the journal would not speak of the file any more without the area of this generation.
    fn is_journaled_last(&self, generation: u64) -> bool {
        self.extents.is_empty() && self.known.as_ref().is_some_and(|known| known.generation <= generation)
    }

    fn drop_below(&mut self, position: u64) {
        while let Some(first) = self.extents.front_mut() {
            if first.end() > position {
                let gone = position.saturating_sub(first.position);
                first.position += gone;
                first.lies_at += gone;
                first.len_bytes -= u32::try_from(gone).expect("less than the extent's length");
                return;
            }
            self.extents.pop_front();
        }
    }
}

/// Copies from a position on what extents hold; returns how much.
fn copy(
    journal: &dyn DiskFile,
    extents: impl Iterator<Item = Extent>,
    position: u64,
    buffer: &mut [u8],
) -> io::Result<usize> {
    let mut done = 0;
    for extent in extents {
        let skipped = (position + done as u64).saturating_sub(extent.position);
        let left = usize::try_from(u64::from(extent.len_bytes).saturating_sub(skipped)).map_err(io::Error::other)?;
        let free = buffer.len() - done;
        let Some(to) = buffer.get_mut(done..done + left.min(free)) else { break };
        journal.read_exact_at(extent.lies_at + skipped, to)?;
        done += to.len();
        if done == buffer.len() {
            break;
        }
    }
    Ok(done)
}
