//! Tiered storage (KIP-405): the segments in remote storage, the records that describe them, and the jobs that the core
//! issues for them. As with [`log`](crate::log), a driver passes these plain values between the core and the storage.

mod backup;
mod history;
mod job;
mod lineage;
mod record;
mod segment;
mod undo;

pub use backup::{
    BackupJob, BackupProgress, BackupRequests, BackupRound, BackupStep, BackupSummary, BackupTime, Laggard, LogBackup,
    MAX_HEARTBEAT_INTERVAL_MS, MetadataBackup,
};
pub use history::HistoryId;
pub use job::{RemoteJob, RemoteOutcome, RemoteReport, SegmentDeletion};
pub use lineage::{Lineage, Link};
pub use record::{REMOTE_LOG_METADATA_TOPIC, RemoteRecord, is_writer_client_id, metadata_partition};
pub use segment::{RemoteSegment, SegmentState};
pub use undo::{Completeness, DeletedLogBackup, LastTransaction, LocalLog, RestorableTopic};
