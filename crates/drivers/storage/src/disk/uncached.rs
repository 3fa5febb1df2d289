//! Reads a file without the page cache.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "implements the real disk")]

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

/// Direct I/O needs buffers, positions and lengths that are multiples of the device's block size, which is nearly always
/// at most this. Larger reads would make more intact records share the failure of a bad sector.
const USUAL_ALIGNMENT: usize = 4 << 10;
/// The largest block size that Linux supports.
const MAX_ALIGNMENT: usize = 64 << 10;

/// Like [`DiskFile::read_at`](super::DiskFile::read_at), for a file that was opened for direct I/O.
pub(super) fn read_at(file: &File, position: u64, buffer: &mut [u8]) -> io::Result<usize> {
    match read_aligned(file, position, buffer, USUAL_ALIGNMENT) {
        Err(error) if error.kind() == io::ErrorKind::InvalidInput => {
            read_aligned(file, position, buffer, MAX_ALIGNMENT)
        }
        result => result,
    }
}

fn read_aligned(file: &File, position: u64, buffer: &mut [u8], alignment: usize) -> io::Result<usize> {
    let skipped = usize::try_from(position % alignment as u64).map_err(io::Error::other)?;
    let len = (skipped + buffer.len()).next_multiple_of(alignment);
    let mut memory = vec![0; len + alignment];
    let padding = memory.as_ptr().addr().wrapping_neg() % alignment;
    let aligned = memory.get_mut(padding..padding + len).expect("the padding is less than the alignment");
    let mut done = 0;

    // Only the end of the file makes a read end between two blocks.
    while let Some(rest) = aligned.get_mut(done..).filter(|rest| !rest.is_empty() && done.is_multiple_of(alignment)) {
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
