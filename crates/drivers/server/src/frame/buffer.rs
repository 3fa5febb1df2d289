//! The read buffer for a partially received frame.
//!
//! A small frame uses a heap buffer that doubles as bytes arrive. For a large frame, doubling would repeatedly copy the
//! data on a thread that also serves other connections, so the frame is moved once into its own anonymous mapping. The
//! OS allocates pages as they are written, so a frame that merely declares 100 MiB uses address space but no memory. A
//! page fault costs several times more than filling the page. To cause fewer faults, a very large frame uses huge pages
//! after its first 8 MiB.
//!
//! Many heap buffers that grow at once occupy three to four times their bytes, because of their spare capacity and the
//! holes that they leave. So while the budget is busy, frames of a medium size get mappings too.

use std::ops::Deref;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use memmap2::{MmapMut, MmapOptions};

use crate::host::platform;

/// A frame larger than this threshold gets its own mapping. The frame moves there when its heap buffer would grow
/// beyond half of the threshold.
pub(super) const MMAP_THRESHOLD: usize = 2 * 1024 * 1024;
/// A mapping uses huge pages from this byte offset onward. Huge pages are usually 2 MiB, so a partly filled last page
/// adds at most a quarter to the frame's memory use.
const HUGE_PAGES_FROM: usize = 8 * 1024 * 1024;

/// The bytes received so far, plus spare capacity.
#[derive(Debug)]
pub(super) enum Buffer {
    Heap(BytesMut),
    Pages { map: MmapMut, filled: usize },
}

impl Default for Buffer {
    fn default() -> Self {
        Self::Heap(BytesMut::new())
    }
}

impl Deref for Buffer {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match self {
            Self::Heap(bytes) => bytes,
            Self::Pages { map, filled } => map.get(..*filled).unwrap_or_default(),
        }
    }
}

/// Owns a complete frame's mapping.
struct Mapped {
    map: MmapMut,
    filled: usize,
}

impl AsRef<[u8]> for Mapped {
    fn as_ref(&self) -> &[u8] {
        self.map.get(..self.filled).unwrap_or_default()
    }
}

impl Buffer {
    /// Ensures a capacity of `capacity` bytes, then lets `read` append up to a total length of `upper`. `total` is the
    /// frame's length, or 0 if unknown. The caller must pass the number of bytes read to [`commit`](Self::commit).
    pub(super) fn fill<R>(
        &mut self,
        capacity: usize,
        total: usize,
        upper: usize,
        read: impl FnOnce(&mut dyn BufMut) -> R,
    ) -> R {
        if let Self::Heap(bytes) = self
            && total > MMAP_THRESHOLD
            && capacity > bytes.capacity()
            && capacity > MMAP_THRESHOLD / 2
        {
            self.move_to_pages(total);
        }

        match self {
            Self::Heap(bytes) => {
                let have = bytes.len();
                if bytes.capacity() < capacity || bytes.capacity() == have {
                    bytes.reserve(capacity.max(have + 1) - have);
                }

                let free = bytes.capacity().min(upper).saturating_sub(have);
                read(&mut bytes.limit(free))
            }
            Self::Pages { map, filled } => {
                let end = map.len().min(upper);
                read(&mut map.get_mut(*filled..end).unwrap_or_default())
            }
        }
    }

    /// Moves the start of a frame of `total` bytes into a mapping, unless it already has one.
    pub(super) fn move_to_pages(&mut self, total: usize) {
        if let Self::Heap(bytes) = self
            && bytes.len() < total
            && let Some(pages) = Self::pages(total, bytes)
        {
            *self = pages;
        }
    }

    /// Returns `None` if the mapping fails, in which case the frame stays on the heap.
    fn pages(total: usize, bytes: &[u8]) -> Option<Self> {
        let mut map = MmapOptions::new().len(total).no_reserve_swap().map_anon().ok()?;
        platform::advise_huge_pages(&map, HUGE_PAGES_FROM);
        map.get_mut(..bytes.len())?.copy_from_slice(bytes);
        Some(Self::Pages { map, filled: bytes.len() })
    }

    /// Records the number of bytes that the last `fill` read.
    pub(super) fn commit(&mut self, bytes: usize) {
        if let Self::Pages { map, filled } = self {
            *filled = (*filled + bytes).min(map.len());
        }
    }

    /// Discards `skip` bytes, then removes and returns the next `size` bytes. They are copied if `size <= copy_out`, so
    /// that a small frame does not keep the whole buffer alive.
    pub(super) fn take(&mut self, skip: usize, size: usize, copy_out: usize) -> Bytes {
        match self {
            Self::Heap(bytes) => {
                bytes.advance(skip);
                if size <= copy_out {
                    let copy = Bytes::copy_from_slice(&bytes[..size]);
                    bytes.advance(size);
                    copy
                } else {
                    bytes.split_to(size).freeze()
                }
            }
            Self::Pages { .. } => match std::mem::take(self) {
                Self::Heap(bytes) => bytes.freeze(),
                // A mapping holds one frame and nothing else.
                Self::Pages { map, filled } => Bytes::from_owner(Mapped { map, filled }).slice(skip..skip + size),
            },
        }
    }
}
