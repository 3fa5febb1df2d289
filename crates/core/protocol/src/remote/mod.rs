//! Tiered storage (KIP-405): the segments in remote storage, the records that describe them, and the jobs that the core
//! issues for them. As with [`log`](crate::log), a driver passes these plain values between the core and the storage.

mod job;
mod lineage;
mod record;
mod segment;

pub use job::{BackupMark, LogBackup, LogMark, MetadataBackup, RemoteJob, RemoteOutcome, RemoteReport};
pub use lineage::{Lineage, Link};
pub use record::{REMOTE_LOG_METADATA_TOPIC, RemoteRecord, metadata_partition};
pub use segment::{RemoteSegment, SegmentState};
