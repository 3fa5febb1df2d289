//! A file of fixed-size entries with a small write buffer.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use crate::error::{into_fatal, is_disk_full};
use crate::segment::{LazyFile, Shared};
use crate::{DiskFile, FileMode};

/// Buffered entries are written once they reach this size.
const BUFFER_BYTES: usize = 4096;
/// A search reads its last candidates at once, because that many bytes cost little more than one system call.
const SEARCH_BYTES: usize = 4096;
/// Read size for validating the file.
const CHECK_BYTES: usize = 64 << 10;

/// A file of `N`-byte entries.
///
/// The newest entries may be buffered in memory. Only a clean shutdown or a checkpoint needs them on disk, because
/// recovery rebuilds all entries beyond the recovery point.
#[derive(Debug)]
pub(crate) struct EntryFile<const N: usize> {
    file: LazyFile,
    state: Mutex<State<N>>,
}

#[derive(Debug)]
struct State<const N: usize> {
    /// Number of entries in the file.
    written: usize,
    /// Whether the file ends with part of an entry.
    has_partial_entry: bool,
    /// Entries that have not been written yet.
    buffered: Vec<[u8; N]>,
    /// Counts changes to the file. Truncations count too, because a power loss can undo an unsynced truncation.
    changes: u64,
    /// The value of `changes` at the last successful sync.
    synced: u64,
}

/// A snapshot of the entries. It can be searched without holding the lock.
pub(crate) struct Entries<const N: usize> {
    file: Option<Arc<dyn DiskFile>>,
    written: usize,
    buffered: Vec<[u8; N]>,
}

impl<const N: usize> EntryFile<N> {
    /// Creates an empty index. The file is created on the first write.
    pub(crate) fn new(shared: &Shared, path: PathBuf) -> Self {
        let file = LazyFile::new(shared, path, FileMode::Create);
        let state = State { written: 0, has_partial_entry: false, buffered: Vec::new(), changes: 0, synced: 0 };
        Self { file, state: Mutex::new(state) }
    }

    /// Loads an existing file, ignoring a partial last entry. Returns `None` if the file does not exist.
    pub(crate) fn load(shared: &Shared, path: PathBuf) -> io::Result<Option<Self>> {
        let len = match shared.disk.file_len(&path) {
            Ok(len) => len,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };

        let entries = Self::new(shared, path);
        {
            let mut state = entries.state.lock();
            state.written = usize::try_from(len).unwrap_or(0) / N;
            state.has_partial_entry = !len.is_multiple_of(N as u64);
            // Treat the file as dirty, because the previous process may not have synced it.
            state.changes = 1;
        }

        Ok(Some(entries))
    }

    pub(crate) fn path(&self) -> &Path {
        self.file.path()
    }

    /// Returns the number of entries, including buffered ones.
    pub(crate) fn len(&self) -> usize {
        let state = self.state.lock();
        state.written + state.buffered.len()
    }

    /// Adds an entry. If the disk is full, entries stay in memory until there is space. This is safe because they can
    /// always be rebuilt from the log.
    pub(crate) fn push(&self, entry: [u8; N]) -> io::Result<()> {
        let mut state = self.state.lock();
        state.buffered.push(entry);

        if state.buffered.len() * N < BUFFER_BYTES {
            return Ok(());
        }

        match self.write_buffered(&mut state) {
            Err(error) if !is_disk_full(&error) => Err(error),
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// Truncates to the first `count` entries.
    pub(crate) fn truncate(&self, count: usize) -> io::Result<()> {
        let mut state = self.state.lock();
        let kept_buffered = count.saturating_sub(state.written);
        state.buffered.truncate(kept_buffered);

        if count < state.written || state.has_partial_entry {
            let count = count.min(state.written);
            self.file.get()?.set_len((count * N) as u64)?;
            state.written = count;
            state.has_partial_entry = false;
            state.changes += 1;
        }

        Ok(())
    }

    /// Removes all entries and syncs the file.
    pub(crate) fn clear_durably(&self) -> io::Result<()> {
        let mut state = self.state.lock();
        state.buffered.clear();
        state.written = 0;
        state.has_partial_entry = false;

        let file = self.file.get()?;
        file.set_len(0)?;
        file.sync_data().map_err(into_fatal)?;
        state.synced = state.changes;
        Ok(())
    }

    /// Writes the buffered entries. If `create` is set, creates the file even if there are no entries.
    pub(crate) fn save(&self, create: bool) -> io::Result<()> {
        let mut state = self.state.lock();
        if !state.buffered.is_empty() || (create && state.written == 0) {
            self.write_buffered(&mut state)?;
        }

        // A rolled segment gets no more entries, but may be retained for years.
        state.buffered.shrink_to_fit();
        Ok(())
    }

    /// Writes the buffered entries and syncs the file, including any truncation.
    pub(crate) fn sync(&self) -> io::Result<()> {
        let (file, changes) = {
            let mut state = self.state.lock();
            if state.changes == state.synced && state.buffered.is_empty() {
                return Ok(());
            }
            (self.write_buffered(&mut state)?, state.changes)
        };
        file.sync_data().map_err(into_fatal)?;

        let mut state = self.state.lock();
        state.synced = state.synced.max(changes);
        Ok(())
    }

    /// See [`LazyFile::pin`].
    pub(crate) fn pin(&self) -> io::Result<()> {
        // Take the lock to wait for any concurrent `snapshot` call that is opening the file by its path.
        let _state = self.state.lock();
        self.file.pin()
    }

    /// Closes the file handle. The file is reopened on demand.
    pub(crate) fn close(&self) {
        self.file.close();
    }

    /// Returns a snapshot of the current entries.
    pub(crate) fn snapshot(&self) -> io::Result<Entries<N>> {
        let state = self.state.lock();
        let file = if state.written > 0 { Some(self.file.get()?) } else { None };
        Ok(Entries { file, written: state.written, buffered: state.buffered.clone() })
    }

    /// Reads all entries. Fails if the file was cut off within an entry, unless recovery has removed that part.
    pub(crate) fn read_all(&self) -> io::Result<Vec<[u8; N]>> {
        if self.state.lock().has_partial_entry {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        self.read_whole_entries()
    }

    /// Like `read_all`, but ignores a partial last entry, as lookups do.
    pub(crate) fn read_whole_entries(&self) -> io::Result<Vec<[u8; N]>> {
        let entries = self.snapshot()?;
        let mut all = Vec::with_capacity(entries.len());
        while all.len() < entries.len() {
            all.extend(entries.chunk(all.len(), CHECK_BYTES)?);
        }
        Ok(all)
    }

    /// Reads the entries at these positions.
    pub(crate) fn read_range(&self, positions: Range<usize>) -> io::Result<Vec<[u8; N]>> {
        let entries = self.snapshot()?;
        if positions.end > entries.len() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }

        let mut found = Vec::with_capacity(positions.len());
        while found.len() < positions.len() {
            found.extend(entries.chunk(positions.start + found.len(), (positions.len() - found.len()) * N)?);
        }

        found.truncate(positions.len());
        Ok(found)
    }

    /// Returns the last entry.
    pub(crate) fn last(&self) -> io::Result<Option<[u8; N]>> {
        let entries = self.snapshot()?;
        match entries.len().checked_sub(1) {
            Some(at) => entries.get(at).map(Some),
            None => Ok(None),
        }
    }

    /// Truncates at the first entry for which `is_valid(previous, entry)` is false. Returns the number of entries kept.
    pub(crate) fn retain_valid_prefix(
        &self,
        mut is_valid: impl FnMut(Option<&[u8; N]>, &[u8; N]) -> bool,
    ) -> io::Result<usize> {
        self.save(false)?;

        let entries = self.snapshot()?;
        let mut previous: Option<[u8; N]> = None;
        let mut valid = 0;
        while valid < entries.len() {
            for entry in entries.chunk(valid, CHECK_BYTES)? {
                if !is_valid(previous.as_ref(), &entry) {
                    self.truncate(valid)?;
                    return Ok(valid);
                }

                previous = Some(entry);
                valid += 1;
            }
        }

        Ok(valid)
    }

    fn write_buffered(&self, state: &mut State<N>) -> io::Result<Arc<dyn DiskFile>> {
        let file = self.file.get()?;
        state.changes += 1;

        if !state.buffered.is_empty() {
            let end = (state.written * N) as u64;
            if let Err(error) = file.write_at(end, &[IoSlice::new(state.buffered.as_flattened())]) {
                // Remove the partially written bytes. The buffered entries may still be rolled back, and a leftover
                // copy in the file would later be read as valid entries.
                let truncated = file.set_len(end);
                if is_disk_full(&error) {
                    truncated.map_err(into_fatal)?;
                }
                return Err(error);
            }

            state.written += state.buffered.len();
            state.has_partial_entry = false;
            state.buffered.clear();
        }

        Ok(file)
    }
}

impl<const N: usize> Entries<N> {
    pub(crate) const fn len(&self) -> usize {
        self.written + self.buffered.len()
    }

    pub(crate) fn get(&self, at: usize) -> io::Result<[u8; N]> {
        if let Some(entry) = at.checked_sub(self.written).and_then(|at| self.buffered.get(at)) {
            return Ok(*entry);
        }

        let mut entry = [0; N];
        let file = self.file.as_ref().ok_or(io::ErrorKind::UnexpectedEof)?;
        file.read_exact_at((at * N) as u64, &mut entry)?;
        Ok(entry)
    }

    /// Returns consecutive entries from `from`, with one read of at most `max_bytes`. The result is empty only if there
    /// is no entry at `from`.
    pub(crate) fn chunk(&self, from: usize, max_bytes: usize) -> io::Result<Vec<[u8; N]>> {
        if let Some(from) = from.checked_sub(self.written) {
            return Ok(self.buffered.get(from..).unwrap_or_default().to_vec());
        }

        let mut chunk = vec![[0; N]; (max_bytes / N).clamp(1, self.written - from)];
        let file = self.file.as_ref().ok_or(io::ErrorKind::UnexpectedEof)?;
        file.read_exact_at((from * N) as u64, chunk.as_flattened_mut())?;
        Ok(chunk)
    }

    /// Binary search, like `slice::partition_point`.
    pub(crate) fn partition_point(&self, predicate: impl Fn(&[u8; N]) -> bool) -> io::Result<usize> {
        Ok(self.last_where(predicate)?.map_or(0, |(at, _)| at + 1))
    }

    /// Returns the last entry that satisfies `predicate`, and its index. Those that do must precede all others.
    pub(crate) fn last_where(&self, predicate: impl Fn(&[u8; N]) -> bool) -> io::Result<Option<(usize, [u8; N])>> {
        let last_of = |entries: &[[u8; N]], first: usize| {
            let at = entries.partition_point(&predicate).checked_sub(1)?;
            Some((first + at, entries[at]))
        };

        // Most lookups are near the end of the log, so check the buffered entries first.
        if self.buffered.first().is_some_and(&predicate) {
            return Ok(last_of(&self.buffered, self.written));
        }

        let mut found = None;
        let mut low = 0;
        let mut high = self.written;
        while (high - low) * N > SEARCH_BYTES {
            let middle = usize::midpoint(low, high);
            let entry = self.get(middle)?;
            if predicate(&entry) {
                found = Some((middle, entry));
                low = middle + 1;
            } else {
                high = middle;
            }
        }

        if low == high {
            return Ok(found);
        }
        Ok(last_of(&self.chunk(low, (high - low) * N)?, low).or(found))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Disk as _, MemDisk};

    #[test]
    fn a_search_finds_every_entry_in_the_file_and_in_the_buffer() {
        let per_read = u32::try_from(SEARCH_BYTES / 4).unwrap();
        for (written, buffered) in [(0, 0), (0, 2), (1, 0), (per_read, 1), (per_read + 1, 0), (5 * per_read + 7, 3)] {
            let mut all: Vec<_> = (0..written + buffered).map(u32::to_be_bytes).collect();
            let in_memory = all.split_off(written as usize);
            let file = MemDisk::new(1).open(Path::new("/index"), FileMode::Create).unwrap();
            file.write_at(0, &[IoSlice::new(all.as_flattened())]).unwrap();
            let entries = Entries { file: Some(file), written: all.len(), buffered: in_memory };

            for count in 0..=written + buffered {
                let found = entries.last_where(|entry| u32::from_be_bytes(*entry) < count).unwrap();
                assert_eq!(found, count.checked_sub(1).map(|last| (last as usize, last.to_be_bytes())));
            }
        }
    }
}
