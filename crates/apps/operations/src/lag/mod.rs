//! Measures and explains consumer lag from outside the cluster.
//!
//! A [`LagClient`] runs the same collector as a node's lag monitor ([`ottla_lag`]). The results differ in two ways,
//! because it is a client and starts without any history:
//!
//! - No Kafka API shows whether a member fetches, so a client reports `stalled` where a node would report
//!   `not_fetching` or `not_committing`.
//! - One measurement cannot tell whether an active consumer catches up, falls behind or hangs. Such a partition has no
//!   verdict until the client sees one of three things: two commits, 30 s without a commit, or zero lag.

mod client;
mod explain;
mod history;

pub use ottla_lag::{Delivery, GroupLag, Holder, PartitionLag, Trend, Verdict};

pub use self::client::LagClient;
pub use self::explain::{Explanation, Finding, Rates, explain, holder_name};
pub use self::history::{GroupHistory, History, LagSample, MembershipChange};
