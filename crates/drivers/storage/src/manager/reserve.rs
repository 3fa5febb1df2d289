//! `ottla.reserve`: preallocated space that lets a node start, change metadata, delete data and serve groups on a full
//! disk.
//!
//! When such a write finds the disk full, the file shrinks step by step until the write fits. Partition data must not
//! take the released space. So from the first disk-full error, the reserve is *short*: appends to partitions are
//! rejected until the file has its whole size again and one more step is free.
//!
//! The file consists of a part for metadata and one for groups. Any job shrinks it from the top, so metadata can use
//! both parts, and groups can use only theirs.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use parking_lot::Mutex;

use crate::error::is_disk_full;
use crate::{Disk, FileMode};

pub(super) const NAME: &str = "ottla.reserve";
/// The part for metadata is released in this many steps, because another process may take whatever is released.
const STEPS: u64 = 8;
/// Each part takes at most this fraction of its volume.
const VOLUME_DIVISOR: u64 = 16;
/// The part for groups is this many times that for metadata, if the volume is large enough.
const GROUP_FACTOR: u64 = 3;
/// Appends leave this fraction of the part for groups to compaction.
const COMPACTION_DIVISOR: u64 = 8;
/// Groups write little at a time, but all the time. So their steps start at this size, and double while a job fails.
const FIRST_GROUP_STEP_BYTES: u64 = 16 << 10;
/// The file is allocated in pieces of this size, because btrfs frees an allocation only as a whole.
const PIECE_BYTES: u64 = 256 << 10;

/// How much of the reserve a job may use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Share {
    /// For jobs that free space, and for the metadata changes that lead to them.
    All,
    /// For jobs that may need much space, and without which the operator can still delete data.
    Half,
    /// For compacting the logs of groups.
    GroupCompaction,
    /// For creating and appending to the logs of groups.
    Groups,
}

/// The reserve of one log directory. The default has no size and is never short.
#[derive(Debug, Default)]
pub(super) struct Reserve {
    log_dir: PathBuf,
    /// The size of both parts.
    size_bytes: u64,
    metadata_bytes: u64,
    /// The length of the file.
    held_bytes: Mutex<u64>,
    is_short: AtomicBool,
    /// The number of running jobs that may need what has been released.
    borrowers: AtomicUsize,
}

impl Reserve {
    /// Opens or creates the reserve, and grows it if there is space. `max_bytes` limits the part for metadata. Nothing
    /// is flushed, because the next start repeats whatever a crash undoes.
    pub(super) fn open(disk: &dyn Disk, log_dir: &Path, max_bytes: u64) -> io::Result<Self> {
        if max_bytes == 0 {
            return Ok(Self::default());
        }

        let max_part_bytes = disk.space(log_dir)?.total_bytes / VOLUME_DIVISOR;
        let metadata_bytes = max_bytes.min(max_part_bytes);
        let size_bytes = metadata_bytes + max_bytes.saturating_mul(GROUP_FACTOR).min(max_part_bytes);

        let held_bytes = Mutex::new(disk.file_len(&log_dir.join(NAME)).unwrap_or(0));
        let reserve = Self {
            log_dir: log_dir.to_owned(),
            size_bytes,
            metadata_bytes,
            held_bytes,
            is_short: AtomicBool::new(true),
            borrowers: AtomicUsize::new(0),
        };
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
        self.size_bytes.saturating_sub(held_bytes) + self.metadata_bytes / STEPS
    }

    /// Returns the size of the part for groups.
    pub(super) const fn group_bytes(&self) -> u64 {
        self.size_bytes - self.metadata_bytes
    }

    /// Returns the size below which a job with `share` may not shrink the file.
    const fn kept_bytes(&self, share: Share) -> u64 {
        match share {
            Share::All => 0,
            Share::Half => self.metadata_bytes / 2,
            Share::GroupCompaction => self.metadata_bytes,
            Share::Groups => self.metadata_bytes + self.group_bytes() / COMPACTION_DIVISOR,
        }
    }

    /// Returns how much of the free space was released for jobs with a larger share than `share`.
    pub(super) fn lent_bytes(&self, share: Share) -> u64 {
        if self.is_short() { self.kept_bytes(share).saturating_sub(*self.held_bytes.lock()) } else { 0 }
    }

    /// Frees one step. Returns `false` if `share` is used up or the file cannot shrink.
    pub(super) fn release(&self, disk: &dyn Disk, share: Share) -> bool {
        self.release_for_retry(disk, share, 0)
    }

    /// Like [`Self::release`], for a job that has already had this many `retries`.
    pub(super) fn release_for_retry(&self, disk: &dyn Disk, share: Share, retries: u32) -> bool {
        let mut held_bytes = self.held_bytes.lock();
        self.mark_short();

        let mut step_bytes = self.metadata_bytes.div_ceil(STEPS);
        if matches!(share, Share::Groups | Share::GroupCompaction) {
            step_bytes = step_bytes.min(FIRST_GROUP_STEP_BYTES.saturating_mul(2_u64.saturating_pow(retries)));
        }

        let next = held_bytes.saturating_sub(step_bytes).max(self.kept_bytes(share));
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

        if self.grow(disk, &mut held_bytes, self.size_bytes)? {
            self.is_short.store(false, Ordering::Release);
        }
        Ok(())
    }

    /// Runs a job that may release space, and keeps [`Self::take_back`] from undoing that meanwhile.
    pub(super) fn lend<T>(&self, job: impl FnOnce() -> T) -> T {
        self.borrowers.fetch_add(1, Ordering::AcqRel);
        let result = job();
        self.borrowers.fetch_sub(1, Ordering::AcqRel);
        result
    }

    /// Moves the free space into a short reserve, before another process takes it.
    pub(super) fn take_back(&self, disk: &dyn Disk) -> io::Result<()> {
        if !self.is_short() {
            return Ok(());
        }

        let mut held_bytes = self.held_bytes.lock();
        if self.borrowers.load(Ordering::Acquire) > 0 {
            return Ok(());
        }

        let len_bytes = held_bytes.saturating_add(disk.space(&self.log_dir)?.usable_bytes).min(self.size_bytes);
        if len_bytes > *held_bytes {
            self.grow(disk, &mut held_bytes, len_bytes)?;
        }
        Ok(())
    }

    /// Returns `false` if the disk is too full for that length.
    fn grow(&self, disk: &dyn Disk, held_bytes: &mut u64, len_bytes: u64) -> io::Result<bool> {
        let grown = disk.open(&self.log_dir.join(NAME), FileMode::Create).and_then(|file| {
            let ends =
                (*held_bytes / PIECE_BYTES + 1..len_bytes.div_ceil(PIECE_BYTES)).map(|count| count * PIECE_BYTES);
            let allocated =
                ends.chain([len_bytes]).try_for_each(|end| file.reserve(end).and_then(|()| file.set_len(end)));

            // A quota may allow only part of the allocation. Give that part back.
            allocated.inspect_err(|_| drop(file.set_len(*held_bytes)))
        });

        match grown {
            Ok(()) => {
                *held_bytes = len_bytes;
                Ok(true)
            }
            Err(error) if is_disk_full(&error) => Ok(false),
            Err(error) => Err(error),
        }
    }
}
