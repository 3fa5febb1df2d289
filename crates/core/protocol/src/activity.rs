//! What brokers track for the lag monitor: whether a consumer is fetching, and which groups to measure.

/// A consumer that makes no progress for this long is considered stalled rather than slow.
pub const STALL_THRESHOLD_MS: i64 = 30_000;

/// The client id of a node's lag monitor. Fetches with this id do not count as consumer activity.
pub const LAG_CLIENT_ID: &str = "ottla-lag";

/// A tagged field of ListGroups that only Ottla knows (ADR 0012).
///
/// In a request, it selects the groups that the coordinator monitors. It is empty, or a big-endian `u32` that lowers
/// the limit on groups without members. In the response, it is the number of other groups, as a big-endian `u64`.
pub const MONITORED_GROUPS_TAG: u32 = 20_300;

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
