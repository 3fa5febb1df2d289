//! `ottla.reserve`: preallocated space that lets a node start, change metadata and delete data on a full disk.
//!
//! When such a write finds the disk full, the file shrinks step by step until the write fits. Partition data must not
//! take the released space. So from the first disk-full error, the reserve is *short*: appends to partitions are
//! rejected until the file has its whole size again and one more step is free.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use crate::error::is_disk_full;
use crate::{Disk, FileMode};

pub(super) const NAME: &str = "ottla.reserve";
/// The reserve is released in this many steps, because another process may take whatever is released.
const STEPS: u64 = 8;
/// The reserve takes at most this fraction of its volume.
const VOLUME_DIVISOR: u64 = 16;

/// How much of the reserve a job may use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Share {
    /// For jobs that free space, and for the metadata changes that lead to them.
    All,
    /// For jobs that may need much space, and without which the operator can still delete data.
    Half,
}

/// The reserve of one log directory. The default has no size and is never short.
#[derive(Debug, Default)]
pub(super) struct Reserve {
    log_dir: PathBuf,
    size_bytes: u64,
    /// The length of the file.
    held_bytes: Mutex<u64>,
    is_short: AtomicBool,
}

impl Reserve {
    /// Opens or creates the reserve, and grows it to `max_bytes` if there is space. Nothing is flushed, because the
    /// next start repeats whatever a crash undoes.
    pub(super) fn open(disk: &dyn Disk, log_dir: &Path, max_bytes: u64) -> io::Result<Self> {
        if max_bytes == 0 {
            return Ok(Self::default());
        }

        let size_bytes = max_bytes.min(disk.space(log_dir)?.total_bytes / VOLUME_DIVISOR);
        let held_bytes = Mutex::new(disk.file_len(&log_dir.join(NAME)).unwrap_or(0));
        let reserve = Self { log_dir: log_dir.to_owned(), size_bytes, held_bytes, is_short: AtomicBool::new(true) };
        reserve.replenish(disk)?;
        Ok(reserve)
    }

    pub(super) fn is_short(&self) -> bool {
        self.is_short.load(Ordering::Acquire)
    }

    /// Records that a write has found the disk full.
    pub(super) fn mark_short(&self) {
        self.is_short.store(self.size_bytes > 0, Ordering::Release);
    }

    /// Returns the free space that partition data must leave untouched.
    pub(super) fn shortfall_bytes(&self) -> u64 {
        if self.is_short() { self.needed_bytes(*self.held_bytes.lock()) } else { 0 }
    }

    fn needed_bytes(&self, held_bytes: u64) -> u64 {
        self.size_bytes.saturating_sub(held_bytes) + self.size_bytes / STEPS
    }

    /// Frees one step. Returns `false` if `share` is used up or the file cannot shrink.
    pub(super) fn release(&self, disk: &dyn Disk, share: Share) -> bool {
        let mut held_bytes = self.held_bytes.lock();
        self.mark_short();

        let kept_bytes = if share == Share::Half { self.size_bytes / 2 } else { 0 };
        let next = held_bytes.saturating_sub(self.size_bytes.div_ceil(STEPS)).max(kept_bytes);
        let shrink = || disk.open(&self.log_dir.join(NAME), FileMode::Write)?.set_len(next);
        let is_released = next < *held_bytes && shrink().is_ok();
        if is_released {
            *held_bytes = next;
        }

        is_released
    }

    /// Restores a short reserve if the disk has enough free space.
    pub(super) fn replenish(&self, disk: &dyn Disk) -> io::Result<()> {
        let mut held_bytes = self.held_bytes.lock();
        if !self.is_short() || disk.space(&self.log_dir)?.usable_bytes < self.needed_bytes(*held_bytes) {
            return Ok(());
        }

        let grown = disk.open(&self.log_dir.join(NAME), FileMode::Create).and_then(|file| {
            // A quota may allow only part of the allocation. Give that part back.
            let allocated = file.reserve(self.size_bytes).inspect_err(|_| drop(file.set_len(*held_bytes)));
            allocated.and_then(|()| file.set_len(self.size_bytes))
        });

        match grown {
            Ok(()) => {
                *held_bytes = self.size_bytes;
                self.is_short.store(false, Ordering::Release);
                Ok(())
            }
            Err(error) if is_disk_full(&error) => Ok(()),
            Err(error) => Err(error),
        }
    }
}
