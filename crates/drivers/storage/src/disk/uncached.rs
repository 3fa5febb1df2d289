//! Reads a file without the page cache.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "implements the real disk")]

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

/// Direct I/O needs buffers, positions and lengths that are multiples of the device's block size, which is at most
/// this.
const ALIGNMENT: usize = 4096;

/// Like [`DiskFile::read_at`](super::DiskFile::read_at), for a file that was opened for direct I/O.
pub(super) fn read_at(file: &File, position: u64, buffer: &mut [u8]) -> io::Result<usize> {
    let skipped = usize::try_from(position % ALIGNMENT as u64).map_err(io::Error::other)?;
    let len = (skipped + buffer.len()).next_multiple_of(ALIGNMENT);
    let mut memory = vec![0; len + ALIGNMENT];
    let padding = memory.as_ptr().addr().wrapping_neg() % ALIGNMENT;
    let aligned = memory.get_mut(padding..padding + len).expect("the padding is less than the alignment");
    let mut done = 0;

    // Only the end of the file makes a read end between two blocks.
    while let Some(rest) = aligned.get_mut(done..).filter(|rest| !rest.is_empty() && done.is_multiple_of(ALIGNMENT)) {
        match file.read_at(rest, position - skipped as u64 + done as u64) {
            Ok(0) => break,
            Ok(read) => done += read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }

    let read = aligned.get(skipped..done.min(skipped + buffer.len())).unwrap_or_default();
    buffer.get_mut(..read.len()).unwrap_or_default().copy_from_slice(read);
    Ok(read.len())
}
