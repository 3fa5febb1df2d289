//! Fault injection for the in-memory disk.

use std::io;
use std::path::Path;

/// A kind of disk operation, used to select the operations that fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Operation {
    /// Reading data, a file length, a modification time or a directory listing.
    Read,
    /// Opening a file.
    Open,
    /// Creating a file or directory.
    Create,
    /// Writing data or setting a file length.
    Write,
    /// Syncing a file.
    Sync,
    /// Syncing a directory.
    SyncDir,
    /// Renaming a file or directory.
    Rename,
    /// Removing a file or directory.
    Remove,
}

impl Operation {
    const fn is_mutation(self) -> bool {
        !matches!(self, Self::Read | Self::Open)
    }
}

/// The kind of crash, which determines the data that is lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CrashKind {
    /// A process crash. All written data survives.
    Process,
    /// A power loss. Synced data survives, and so does an arbitrary subset of the unsynced data.
    Power {
        /// If `true`, any subset of a directory's unsynced changes may survive. Otherwise the changes survive in order,
        /// up to a random point.
        reorders_dir_entries: bool,
    },
}

/// The faults to inject into a disk. The default injects none.
#[derive(Debug, Clone, Default)]
pub struct FaultPlan {
    /// The disk's capacity. `None` means unlimited.
    pub capacity_bytes: Option<u64>,
    /// Probability, in parts per million, that a sync reports success without persisting anything.
    pub lying_syncs_ppm: u32,
    /// Restricts `lying_syncs_ppm` to syncs that match one of these (operation, path substring) pairs. If the list is
    /// empty, any sync may be affected.
    pub lying: Vec<(Operation, String)>,
    /// Exempts the syncs that match one of these pairs from `lying`.
    pub truthful: Vec<(Operation, String)>,
    /// Probability, in parts per million, that an operation fails with an I/O error.
    pub errors_ppm: u32,
    /// Operations that match one of these (operation, path substring) pairs fail with an I/O error.
    pub failing: Vec<(Operation, String)>,
    /// Operations that match one of these (operation, path substring) pairs fail with `StorageFull`.
    pub full: Vec<(Operation, String)>,
    /// Simulates the moment of a crash: the nth mutation from now fails, and so does every later operation. If that
    /// mutation is a write, it may be applied partially.
    pub stop_after: Option<u64>,
}

/// Applies a [`FaultPlan`] to each operation.
#[derive(Debug)]
pub(super) struct FaultInjector {
    pub(super) plan: FaultPlan,
    pub(super) rng: Rng,
    pub(super) mutations: u64,
}

/// A write that failed after `written` bytes were applied.
pub(super) struct TornWrite {
    pub(super) written: usize,
    pub(super) error: io::Error,
}

impl FaultInjector {
    pub(super) fn new(seed: u64) -> Self {
        Self { plan: FaultPlan::default(), rng: Rng::new(seed), mutations: 0 }
    }

    pub(super) fn check(&mut self, operation: Operation, path: &Path) -> io::Result<()> {
        if self.count_down_to_stop(operation) {
            return Err(io::Error::other("the disk has stopped"));
        }

        if operation.is_mutation() {
            self.mutations += 1;
        }

        if self.fails(operation, path) {
            return Err(io::Error::other("input/output error"));
        }
        if is_planned(&self.plan.full, operation, path) {
            return Err(io::ErrorKind::StorageFull.into());
        }

        Ok(())
    }

    pub(super) fn check_write(&mut self, path: &Path, len: usize) -> Result<(), TornWrite> {
        let was_running = self.plan.stop_after != Some(0);
        let result = self.check(Operation::Write, path);
        result.map_err(|error| {
            // A write that fails or is interrupted by the crash may be applied partially.
            let written = if was_running || self.rng.chance(500_000) { self.rng.below(len as u64 + 1) } else { 0 };
            let written = if self.plan.stop_after == Some(0) && !was_running { 0 } else { written };
            TornWrite { written: usize::try_from(written).unwrap_or(len), error }
        })
    }

    /// Returns whether this sync should report success without persisting anything.
    pub(super) fn lies(&mut self, operation: Operation, path: &Path) -> bool {
        self.plan.lying_syncs_ppm > 0
            && (self.plan.lying.is_empty() || is_planned(&self.plan.lying, operation, path))
            && !is_planned(&self.plan.truthful, operation, path)
            && self.rng.chance(self.plan.lying_syncs_ppm)
    }

    /// Returns whether the [`FaultPlan::stop_after`] countdown has expired.
    pub(super) fn is_stopped(&self) -> bool {
        self.plan.stop_after == Some(0)
    }

    fn count_down_to_stop(&mut self, operation: Operation) -> bool {
        match &mut self.plan.stop_after {
            None => false,
            Some(0) => true,
            Some(remaining) if operation.is_mutation() => {
                *remaining -= 1;
                *remaining == 0
            }
            Some(_) => false,
        }
    }

    fn fails(&mut self, operation: Operation, path: &Path) -> bool {
        if self.plan.errors_ppm > 0 && self.rng.chance(self.plan.errors_ppm) {
            return true;
        }
        is_planned(&self.plan.failing, operation, path)
    }
}

fn is_planned(planned: &[(Operation, String)], operation: Operation, path: &Path) -> bool {
    planned.iter().any(|(candidate, part)| *candidate == operation && path.to_string_lossy().contains(part.as_str()))
}

/// A seeded SplitMix64 generator that decides which faults occur and what a crash loses.
#[derive(Debug, Clone)]
pub(super) struct Rng(u64);

impl Rng {
    pub(super) const fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub(super) fn next(&mut self) -> u64 {
        ottla_random::split_mix(&mut self.0)
    }

    /// Returns a number in `[0, bound)`, or 0 if `bound` is 0.
    pub(super) fn below(&mut self, bound: u64) -> u64 {
        if bound == 0 { 0 } else { self.next() % bound }
    }

    pub(super) fn chance(&mut self, ppm: u32) -> bool {
        self.below(1_000_000) < u64::from(ppm)
    }
}
