//! Restores a cluster from its backup into the log directories of a node that has not started yet (ADR 0026).
//!
//! This crate connects the engine's rules for the metadata with the storage's logs and backups. It has no runtime,
//! clock or files of its own, so the simulator runs the same restores as `ottla restore`.
//!
//! It never changes the backup that it restores.
//!
//! # Modules
//!
//! - `store` lists, chooses and deletes backups.
//! - `plan` reads a restore point, and `run` writes the logs and the metadata of a node from it.
//! - `retention` finds the records that would expire at once.
//! - `topic` restores one topic into a running cluster, through an admin client (ADR 0028).

mod error;
mod plan;
mod records;
mod retention;
mod run;
mod store;
pub mod topic;

pub use ottla_storage::remote::{
    At, Backup, Deletion, Loss, PartitionPlan, RestorePoint, RestoredLog, SelectError, Verification,
};

pub use self::error::RestoreError;
pub use self::plan::Restore;
pub use self::retention::ExpiredTopic;
pub use self::run::{Host, RestoreOptions};
pub use self::store::{Listing, check_source_is_gone, choose, delete, list};

/// The number of partitions that are planned or restored at a time.
const CONCURRENT_PARTITIONS: usize = 16;
