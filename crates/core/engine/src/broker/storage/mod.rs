//! The components that maintain the logs, on this broker's disks and in remote storage.

pub(super) mod cleaner;
pub(super) mod holds;
pub(super) mod log_dirs;
pub(super) mod logs;
pub(super) mod moves;
pub(super) mod remote;
pub(super) mod repairs;
pub(super) mod retention;
pub(super) mod scrubber;
pub(super) mod strays;
pub(super) mod tiered;
