//! Shows a segment file as it will be after the journal's replay, without changing it.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::sync::Arc;

use super::Run;
use crate::{Descriptor, DiskFile};

/// A read-only segment file, with the journal's data on top of its own.
#[derive(Debug)]
pub(crate) struct Overlay {
    pub(crate) file: Arc<dyn DiskFile>,
    /// From [`read_runs`](super::read_runs), so they leave no hole.
    pub(crate) runs: Arc<[Run]>,
}

impl Overlay {
    /// Returns the length of a file of `len_bytes` once it has `runs`.
    pub(crate) fn len_with(len_bytes: u64, runs: &[Run]) -> u64 {
        runs.iter().map(Run::end).fold(len_bytes, u64::max)
    }
}

impl DiskFile for Overlay {
    fn len(&self) -> io::Result<u64> {
        Ok(Self::len_with(self.file.len()?, &self.runs))
    }

    fn read_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let mut filled = self.file.read_at(position, buffer)?;

        for run in self.runs.iter() {
            let skipped = usize::try_from(position.saturating_sub(run.position)).unwrap_or(usize::MAX);
            let start = usize::try_from(run.position.saturating_sub(position)).unwrap_or(usize::MAX);
            let (Some(source), Some(mut target)) = (run.bytes.get(skipped..), buffer.get_mut(start..)) else {
                continue;
            };

            let copied = io::Write::write(&mut target, source)?;
            filled = filled.max(start + copied);
        }

        Ok(filled)
    }

    fn write_at(&self, _position: u64, _bufs: &[IoSlice<'_>]) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn set_len(&self, _len_bytes: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn reserve(&self, _len_bytes: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn sync_data(&self) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn descriptor(&self, _range: Range<u64>) -> Option<Descriptor<'_>> {
        None
    }
}
