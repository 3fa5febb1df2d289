//! Measures and explains consumer lag from outside the cluster.
//!
//! The rules are those of a node's own lag monitor ([`ottla_lag`]), with two differences. They arise because this
//! monitor is a client and starts without any history:
//!
//! - No Kafka API shows whether a member fetches, so this monitor reports `stalled` where a node would report
//!   `not_fetching` or `not_committing`.
//! - One measurement cannot tell whether an active consumer catches up, falls behind or hangs. Such a partition has no
//!   verdict until the [`LagMonitor`] sees one of three things: two commits, 30 s without a commit, or zero lag.

mod explain;
mod history;
mod monitor;
mod report;
mod scans;

pub use ottla_lag::{STALL_THRESHOLD_MS, Trend, Verdict};

pub use self::explain::{Explanation, Finding, explain};
pub use self::history::{GroupHistory, History, LagSample, MembershipChange};
pub use self::monitor::{LagMonitor, identify_transactions};
pub use self::report::{GroupLag, Member, Owner, PartitionLag, Rates};
