//! A segment's file, the end of which may lie in the journal.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::sync::Arc;

use super::tail::{Amount, Whereabouts};
use super::{Append, Journal, Tail};
use crate::{Descriptor, DiskFile, OpenFiles};

/// An open file of a segment.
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

    /// Has the file itself hold everything.
    fn settle(&self) -> io::Result<()> {
        self.tail.settle(&Amount::All, &self.journal.scratch)
    }

    /// Has blocks that are full moved into the file, beside the caller. Where that fails the bytes stay in the journal, and who needs their
    /// place there meets the fault.
    fn move_blocks(&self) {
        if self.tail.asks_for_blocks(self.journal.plan.block_bytes) {
            let (tail, journal) = (Arc::clone(&self.tail), Arc::clone(&self.journal));
            self.journal.disk.beside(Box::new(move || drop(tail.settle_blocks(&journal.scratch))));
        }
    }

    /// Before bytes change that the journal may speak of.
    fn forget_beyond(&self, position: u64) -> io::Result<()> {
        if self.tail.is_journaled_beyond(position) { self.journal.forget(&self.tail) } else { Ok(()) }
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
                Whereabouts::Copied(count) => count,
                Whereabouts::File(up_to) => {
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

    fn write_at(&self, position: u64, pieces: &[IoSlice<'_>]) -> io::Result<()> {
        self.forget_beyond(position)?;
        self.settle()?;
        let written = self.file.write_at(position, pieces);
        // Not before: a flush that runs beside the write need not have seen all of it.
        self.tail.loose.note();
        written
    }

    fn append_before_flush(&self, position: u64, pieces: &[IoSlice<'_>]) -> io::Result<()> {
        let Ok(len_bytes) = u32::try_from(pieces.iter().map(|piece| piece.len()).sum::<usize>()) else {
            return self.write_at(position, pieces);
        };
        self.forget_beyond(position)?;
        // The journal keeps the file open for as long as it has entries for it.
        let Some(file) = self.tail.file().or_else(|| self.open_files.retain(&self.file)) else {
            return self.write_at(position, pieces);
        };
        let append = Append { position, len_bytes, pieces };
        if !self.journal.write(&self.tail, &file, &append)? {
            return self.write_at(position, pieces);
        }
        self.move_blocks();
        Ok(())
    }

    fn end_at(&self, len_bytes: u64) -> io::Result<()> {
        self.settle()?;
        // Frees the reserved space that was not used.
        if self.tail.take_reserved() > len_bytes { self.file.set_len(len_bytes) } else { Ok(()) }
    }

    fn forget(&self) -> io::Result<()> {
        self.forget_beyond(0)
    }

    fn set_len(&self, len_bytes: u64) -> io::Result<()> {
        self.forget_beyond(len_bytes)?;
        self.settle()?;
        // This frees reserved space that was not used yet.
        self.tail.take_reserved();
        let cut = self.file.set_len(len_bytes);
        self.tail.loose.note();
        cut
    }

    fn reserve(&self, len_bytes: u64) -> io::Result<()> {
        self.file.reserve(len_bytes)
    }

    fn sync_data(&self) -> io::Result<()> {
        let is_told = self.tail.rely();
        self.tail.loose.settle(|| self.file.sync_data())?;
        if is_told { self.journal.flush(&self.tail) } else { Ok(()) }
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
    use crate::{Disk, FileLimits, JournalPlan, MemDisk};

    /// A file that does something else in the middle of every write.
    #[derive(Debug, Default)]
    struct Meanwhile {
        other: Mutex<Option<Arc<JournaledFile>>>,
        flushes: AtomicU32,
    }

    impl DiskFile for Meanwhile {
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
    fn a_flush_beside_a_write_does_not_count_for_it() {
        let disk: Arc<dyn Disk> = Arc::new(MemDisk::new(1));
        let journal = Journal::absent(&disk, Path::new("/d0"), JournalPlan::NONE, 0);
        let inner = Arc::new(Meanwhile::default());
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
