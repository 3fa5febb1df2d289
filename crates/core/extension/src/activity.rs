//! What brokers track for the lag monitor: whether a consumer is fetching, and which groups to measure.

/// A consumer that makes no progress for this long is considered stalled rather than slow.
pub const STALL_THRESHOLD_MS: i64 = 30_000;

/// The client id of a node's lag monitor. Fetches with this id do not count as consumer activity.
pub const LAG_CLIENT_ID: &str = "ottla-lag";

/// Whether a consumer has received records from a partition in the last 30 s.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fetching {
    /// The consumer has received records.
    Yes,
    /// The consumer has not received records.
    No,
    /// The consumer may be fetching from another broker, whose fetch activity no Kafka API exposes.
    Unknown,
}
