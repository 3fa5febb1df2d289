//! Partition logs in Apache Kafka's on-disk formats.
//!
//! - [`Disk`] abstracts all file access. [`RealDisk`] uses the operating system. [`MemDisk`] is an in-memory disk that
//!   simulates lost and torn writes, fsyncs that falsely report success, I/O errors and full disks. A seed determines
//!   which faults occur.
//! - `Log` is one partition's log: segments and indexes, appends, reads, recovery and retention.
//! - [`LogManager`] manages all logs of a node across its log directories, and executes the engine's disk jobs.
//! - [`remote`] executes the engine's jobs for tiered storage and backups, on any [`Bucket`](remote::Bucket).
//!
//! Apart from [`RealDisk`], the crate uses no clock, threads or randomness; `clippy.toml` enforces this. Time is passed
//! in as an argument. All methods take `&self`. The caller serializes the appends to each log, while reads and flushes
//! may run concurrently.

pub mod coverage;
pub mod damage;
mod dirty;
mod disk;
mod error;
mod files;
mod gaps;
mod index;
mod journal;
mod lazy_file;
mod log;
mod manager;
mod open_files;
pub mod remote;
mod segment;
mod segment_memory;
mod slice;
pub mod stopped;
mod verified_ranges;

#[cfg(unix)]
pub use disk::RealDisk;
pub use disk::{
    CrashKind, Descriptor, Disk, DiskFile, DiskLock, DiskSpace, Entry, FaultPlan, FileMode, Job, MemDisk, Operation,
};
pub use journal::JournalConfig;
pub use manager::{LogDirOwner, LogManager, LogManagerConfig, StartError, StrayUsage, inspect_takeover, log_dir_owner};
pub use open_files::{FileLimits, FileStats, OpenFiles};
pub use segment_memory::SegmentStats;
pub use slice::FileSlice;
