//! The interface types between the core and the storage layer.
//!
//! The core (`engine`) decides offsets, epochs and sizes, and `storage` performs the I/O. Neither crate depends on the
//! other: a driver passes these plain values between them. Only producer state and leader epochs are shared instead of
//! passed by value. The storage updates them and the core reads them ([`DerivedState`]).

mod config;
mod damage;
mod deleted;
mod derived;
mod disk;
mod epochs;
mod forecast;
mod job;
mod metadata_damage;
mod moves;
mod producers;
mod retention;
mod startup_scan;
mod strays;
mod tiering;

pub use config::{CleanupPolicy, FlushScope, LogConfig, Tiering};
pub use damage::{DamagedRange, LogDamage, LogRepair, LogScrub, ScrubReport};
pub use deleted::{DeletedLog, DeletedPartition, DeletedTopic};
pub use derived::{DerivedState, DerivedStateWriter};
pub use disk::{DiskJob, DiskReport, SnapshotBytes, Ticket};
pub use epochs::{EpochCache, OffsetAndEpoch};
pub use forecast::{ForecastQuery, RemoteExtent};
pub use job::{
    AbortedTransaction, AppendReport, CleanReport, CleanerStats, FlushReport, LOST_DIRECTORY, LogClean, LogDirUsage,
    LogOpen, LogRead, LogSearch, LogState, LogWrite, OffsetQuery, PendingBatch, ReadSlice, RemovalReason,
    RemovedSegments, RetentionLimits, RetentionReport, StorageError, StorageErrorKind, TimestampAndOffset,
    Verification,
};
pub use metadata_damage::{MetadataDamage, MetadataFile, MetadataLoss, MetadataRebuild};
pub use moves::{LogMove, MoveProgress, MoveReport, MoveStep, ScannedFuture};
pub use producers::{
    AppendedBatch, NUM_BATCHES_TO_RETAIN, ProducerError, ProducerExpiration, ProducerState, ProducerTable,
    SequenceCheck,
};
pub use retention::{AgeBasis, DeletionCause, bytes_until_excess, retained_until};
pub use startup_scan::{ScannedLog, StartupScan, StoredMetadata};
pub use strays::{StrayId, StrayLog, StrayPart};
pub use tiering::{LogPrefix, LogRestart, Upload, UploadBacklog, UploadQuery};
