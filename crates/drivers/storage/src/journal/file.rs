//! A segment file whose tail may still be in the journal.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::sync::Arc;

use super::tail::{DrainScope, ReadOutcome};
use super::{Append, Journal, Tail};
use crate::{Descriptor, DiskFile, EntryNumber, OpenFiles};

/// An open segment file that routes appends through the journal.
#[derive(Debug)]
pub(crate) struct JournaledFile {
    file: Arc<dyn DiskFile>,
    tail: Arc<Tail>,
    journal: Arc<Journal>,
    open_files: Arc<OpenFiles>,
}

impl JournaledFile {
    pub(crate) fn new(
        file: Arc<dyn DiskFile>,
        tail: &Arc<Tail>,
        journal: &Arc<Journal>,
        open_files: &Arc<OpenFiles>,
    ) -> Self {
        Self { file, tail: Arc::clone(tail), journal: Arc::clone(journal), open_files: Arc::clone(open_files) }
    }

    /// Copies all journaled data into the segment file.
    fn drain(&self) -> io::Result<()> {
        self.tail.drain(&DrainScope::All, &self.journal.scratch)
    }

    /// Starts a background job that drains full blocks into the segment file.
    ///
    /// If the job fails, the data stays in the journal, and the error surfaces when a writer needs to reuse the journal
    /// area that holds the data.
    fn maybe_schedule_drain(&self) {
        if self.tail.try_schedule_drain(self.journal.config.block_bytes) {
            let tail = Arc::clone(&self.tail);
            let journal = Arc::clone(&self.journal);
            self.journal.disk.spawn(Box::new(move || drop(tail.drain_full_blocks(&journal.scratch))));
        }
    }

    /// Invalidates the file's journal entries if any of them may cover data at or beyond `position`. Call it before
    /// changing that data.
    fn invalidate_from(&self, position: u64) -> io::Result<()> {
        if self.tail.is_journaled_beyond(position) { self.journal.invalidate(&self.tail) } else { Ok(()) }
    }
}

impl DiskFile for JournaledFile {
    fn len(&self) -> io::Result<u64> {
        self.tail.end().map_or_else(|| self.file.len(), Ok)
    }

    fn read_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let mut done = 0;
        while done < buffer.len() {
            let at = position + done as u64;
            let rest = buffer.get_mut(done..).unwrap_or_default();
            let read = match self.tail.read(at, rest)? {
                ReadOutcome::Copied(count) => count,
                ReadOutcome::File(up_to) => {
                    let len = usize::try_from(up_to - at).map_or(rest.len(), |len| len.min(rest.len()));
                    self.file.read_at(at, rest.get_mut(..len).unwrap_or_default())?
                }
            };

            if read == 0 {
                break;
            }

            done += read;
        }

        Ok(done)
    }

    fn write_at(&self, position: u64, bufs: &[IoSlice<'_>]) -> io::Result<()> {
        self.invalidate_from(position)?;
        self.drain()?;
        let written = self.file.write_at(position, bufs);
        // Mark the file dirty only after the write. Otherwise a flush that runs during the write would mark the file
        // clean without covering all of the data.
        self.tail.unsynced.mark_dirty();
        written
    }

    fn append_before_flush(&self, position: u64, bufs: &[IoSlice<'_>]) -> io::Result<()> {
        let Ok(len_bytes) = u32::try_from(bufs.iter().map(|buf| buf.len()).sum::<usize>()) else {
            return self.write_at(position, bufs);
        };
        self.invalidate_from(position)?;

        // The segment file must stay open for as long as it has journal entries. If the open file limit does not allow
        // that, bypass the journal.
        let Some(file) = self.tail.file().or_else(|| self.open_files.retain_for_journal(&self.file)) else {
            return self.write_at(position, bufs);
        };

        let append = Append { position, len_bytes, bufs };
        if !self.journal.write(&self.tail, &file, &append)? {
            return self.write_at(position, bufs);
        }

        self.maybe_schedule_drain();
        Ok(())
    }

    fn seal(&self, len_bytes: u64) -> io::Result<()> {
        self.drain()?;
        // Truncating to the current length frees the unused preallocated space.
        if self.tail.take_reserved() > len_bytes { self.file.set_len(len_bytes) } else { Ok(()) }
    }

    fn detach_from_journal(&self) -> io::Result<()> {
        self.invalidate_from(0)
    }

    fn set_len(&self, len_bytes: u64) -> io::Result<()> {
        self.invalidate_from(len_bytes)?;
        self.drain()?;

        // Reset the reservation, because `set_len` frees the unused preallocated space.
        self.tail.take_reserved();

        let truncated = self.file.set_len(len_bytes);
        self.tail.unsynced.mark_dirty();
        truncated
    }

    fn reserve(&self, len_bytes: u64) -> io::Result<()> {
        self.file.reserve(len_bytes)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.journal.flush(self.sync_outside_journal()?)
    }

    fn sync_outside_journal(&self) -> io::Result<EntryNumber> {
        let has_entries = self.tail.mark_acked_via_journal();
        self.tail.unsynced.persist(|| self.file.sync_data())?;
        Ok(if has_entries { self.tail.last_entry() } else { EntryNumber::NONE })
    }

    fn descriptor(&self, range: Range<u64>) -> Option<Descriptor<'_>> {
        let is_in_file = self.tail.end().is_none() || matches!(self.tail.start(), Some(start) if range.end <= start);
        if is_in_file { self.file.descriptor(range) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::atomic::{AtomicU32, Ordering};

    use parking_lot::Mutex;

    use super::*;
    use crate::{Disk, FileLimits, JournalConfig, MemDisk};

    /// A file that calls `sync_data` on its wrapper in the middle of every write.
    #[derive(Debug, Default)]
    struct FlushDuringWrite {
        other: Mutex<Option<Arc<JournaledFile>>>,
        flushes: AtomicU32,
    }

    impl DiskFile for FlushDuringWrite {
        fn len(&self) -> io::Result<u64> {
            Ok(0)
        }

        fn read_at(&self, _position: u64, _buffer: &mut [u8]) -> io::Result<usize> {
            Ok(0)
        }

        fn write_at(&self, _position: u64, _pieces: &[IoSlice<'_>]) -> io::Result<()> {
            self.set_len(0)
        }

        fn set_len(&self, _len_bytes: u64) -> io::Result<()> {
            let other = self.other.lock().clone();
            other.map_or(Ok(()), |file| file.sync_data())
        }

        fn reserve(&self, _len_bytes: u64) -> io::Result<()> {
            Ok(())
        }

        fn sync_data(&self) -> io::Result<()> {
            self.flushes.fetch_add(1, Ordering::Relaxed);
            Ok(())
        }

        fn descriptor(&self, _range: Range<u64>) -> Option<Descriptor<'_>> {
            None
        }
    }

    #[test]
    fn flush_concurrent_with_a_write_does_not_cover_it() {
        let disk: Arc<dyn Disk> = Arc::new(MemDisk::new(1));
        let journal = Journal::absent(&disk, Path::new("/d0"), JournalConfig::NONE, 0);
        let inner = Arc::new(FlushDuringWrite::default());
        let tail = Arc::new(Tail::new(Path::new("/d0/t-0/0.log")));
        let open_files = OpenFiles::new(FileLimits::default());
        let file = Arc::new(JournaledFile::new(Arc::clone(&inner) as Arc<dyn DiskFile>, &tail, &journal, &open_files));
        *inner.other.lock() = Some(Arc::clone(&file));
        let flushes = || inner.flushes.load(Ordering::Relaxed);
        for change in
            [&(|| file.write_at(0, &[IoSlice::new(b"x")])) as &dyn Fn() -> io::Result<()>, &|| file.set_len(0)]
        {
            file.sync_data().unwrap();
            change().unwrap();
            let before = flushes();
            file.sync_data().unwrap();
            assert_eq!(flushes(), before + 1);
        }
        inner.other.lock().take();
    }
}
