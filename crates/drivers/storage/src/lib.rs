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
//!
//! The files have Kafka's formats, bit for bit. Only producer snapshots have a trailer.
//!
//! # Modules
//!
//! From top to bottom:
//!
//! - `remote` has tiered storage (ADR 0025) and backups (ADR 0026).
//! - `manager` has the log directories: their reserve for metadata, moves between them (ADR 0022), the deleted logs
//!   that are kept for the backup (ADR 0037), and the check before a takeover.
//! - `log` appends, reads, searches, recovers, truncates and compacts one log, and applies retention. Its `bounds`
//!   record what it contains (ADR 0030), its `damage` module scans and repairs it (ADR 0019), and `erase` removes the
//!   bytes of its deleted records (ADR 0049).
//! - `segment`, `index` and `files` are the files of a log. `verified_ranges` lets reads share a verification.
//! - `journal` takes the appends that will be flushed (ADR 0004).
//! - `disk` is the file system, real or simulated (ADR 0002).

pub mod coverage;
mod cut;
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
    CrashKind, Descriptor, Disk, DiskFile, DiskLock, DiskSpace, Entry, EntryNumber, FaultPlan, FileMode, Job, MemDisk,
    Operation,
};
pub use journal::JournalConfig;
pub use manager::{LogDirOwner, LogManager, LogManagerConfig, StartError, StrayUsage, inspect_takeover, log_dir_owner};
pub use open_files::{FileLimits, FileStats, OpenFiles};
pub use segment_memory::SegmentStats;
pub use slice::FileSlice;
