//! The journal's file, with its latest bytes in memory.
//!
//! A system call costs more than everything else that the journal does for a small append. So entries are first staged
//! in memory, and one write then covers those of many logs. They stay in memory a little longer, because followers and
//! consumers read them next.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::sync::Arc;

use parking_lot::{Mutex, RwLock};

use crate::{Descriptor, DiskFile};

/// A file whose staged bytes are readable at once, but survive a crash only after [`Window::write_staged`].
#[derive(Debug)]
pub(super) struct Window {
    file: Arc<dyn DiskFile>,
    /// The window starts over once it has this many bytes.
    capacity_bytes: usize,
    /// How many of the recent bytes the file has. Held during each change, so that no reader waits for the disk.
    written: Mutex<usize>,
    recent: RwLock<Recent>,
}

/// The latest consecutive bytes.
#[derive(Debug, Default)]
struct Recent {
    position: u64,
    bytes: Vec<u8>,
}

impl Recent {
    fn get(&self, position: u64, len: usize) -> Option<&[u8]> {
        let from = usize::try_from(position.checked_sub(self.position)?).ok()?;
        self.bytes.get(from..)?.get(..len)
    }
}

impl Window {
    pub(super) fn new(file: Arc<dyn DiskFile>, capacity_bytes: usize) -> Self {
        Self { file, capacity_bytes, written: Mutex::new(0), recent: RwLock::default() }
    }

    /// Adds an entry at `position`. After an error, nothing was added.
    pub(super) fn stage(&self, position: u64, head: &[u8], data: &[IoSlice<'_>]) -> io::Result<()> {
        let mut written = self.written.lock();
        let mut recent = self.recent.write();

        let is_consecutive = recent.position + recent.bytes.len() as u64 == position;
        if !is_consecutive || recent.bytes.len() >= self.capacity_bytes {
            drop(recent);
            self.write_rest(&mut written)?;

            recent = self.recent.write();
            recent.position = position;
            recent.bytes.clear();
            *written = 0;
        }

        recent.bytes.extend_from_slice(head);
        for buf in data {
            recent.bytes.extend_from_slice(buf);
        }
        Ok(())
    }

    /// Writes the staged bytes to the file. After an error they remain staged, so the call can be repeated.
    pub(super) fn write_staged(&self) -> io::Result<()> {
        self.write_rest(&mut self.written.lock())
    }

    /// Writes the staged bytes, and frees the memory.
    pub(super) fn release(&self) -> io::Result<()> {
        let mut written = self.written.lock();
        self.write_rest(&mut written)?;

        *self.recent.write() = Recent::default();
        *written = 0;
        Ok(())
    }

    fn write_rest(&self, written: &mut usize) -> io::Result<()> {
        let recent = self.recent.read();
        let rest = recent.bytes.get(*written..).expect("no more is written than was staged");
        if !rest.is_empty() {
            self.file.write_at(recent.position + *written as u64, &[IoSlice::new(rest)])?;
            *written = recent.bytes.len();
        }
        Ok(())
    }
}

impl DiskFile for Window {
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    /// The range must be within one entry, which is then either wholly in memory or wholly in the file.
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<usize> {
        if let Some(bytes) = self.recent.read().get(position, buffer.len()) {
            buffer.copy_from_slice(bytes);
            return Ok(buffer.len());
        }
        self.file.read_at(position, buffer)
    }

    fn write_at(&self, position: u64, bufs: &[IoSlice<'_>]) -> io::Result<()> {
        self.release()?;
        self.file.write_at(position, bufs)
    }

    fn set_len(&self, len_bytes: u64) -> io::Result<()> {
        self.release()?;
        self.file.set_len(len_bytes)
    }

    fn reserve(&self, len_bytes: u64) -> io::Result<()> {
        self.file.reserve(len_bytes)
    }

    /// Leaves out the staged bytes. A failure to write those can be retried, and a failed fsync cannot.
    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn descriptor(&self, _range: Range<u64>) -> Option<Descriptor<'_>> {
        None
    }
}
