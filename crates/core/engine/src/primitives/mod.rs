//! Small types and algorithms without Kafka state.

pub(crate) mod api_error;
pub mod backoff;
pub(crate) mod cluster_clock;
pub mod coverage;
pub(crate) mod deadlines;
pub(crate) mod disk_progress;
pub(crate) mod endpoint;
pub(crate) mod hold_down;
pub(crate) mod id_map;
pub mod log_limiter;
pub(crate) mod random;
pub(crate) mod regex;
pub(crate) mod snapshot_id;
pub mod time;
