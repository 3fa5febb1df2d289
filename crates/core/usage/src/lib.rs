//! What each client of a cluster does: its topics, rates, settings and errors (ADR 0035).
//!
//! A broker shows its [`Tracker`] every request and response, so clients need no change. A reader collects one
//! [`Report`] per broker, and [merges](merge()) their clients. These are facts: `ottla-health` judges them.
//!
//! The crate has no I/O or timers. Its memory is bounded, whatever names clients choose.
//!
//! # Modules
//!
//! - `tracker` has the clients of one broker. `request`, `activity` and `topics` are what it counts, and `logins` has
//!   the failed ones.
//! - `catalog` compares a client with the present topics.
//! - `merge` combines the reports of all brokers.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod activity;
mod catalog;
mod logins;
mod merge;
mod rate;
mod recent;
mod request;
#[cfg(test)]
mod tests;
mod tools;
mod topics;
mod tracker;

pub use activity::{Rejection, is_rejection};
pub use catalog::Catalog;
pub use logins::FailedLogins;
pub use merge::merge;
use ottla_extension::clients as report;
pub use report::{Client, ClientError, ConsumedTopic, FailedLogin, ProducedTopic, Query, Report, Subscription};
pub use request::{MAX_NAME_BYTES, Outcome, RequestSummary, TopicKey, shorten};
pub use tools::is_tool;
pub use tracker::{Sender, Snapshot, Tracker, TrackerStats};
