//! What each client of a cluster does: its topics, rates, settings and errors (ADR 0035).
//!
//! A broker shows its [`Tracker`] every request and response, so clients need no change. A reader collects one
//! [`Report`] per broker, and [merges](merge()) their clients.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod activity;
mod findings;
mod merge;
mod rate;
mod recent;
mod request;
#[cfg(test)]
mod tests;
mod topics;
mod tracker;

pub use activity::{Rejection, Viewer};
pub use merge::merge;
use ottla_protocol::extension::clients as report;
pub use report::{Client, ClientError, ClientFinding, ConsumedTopic, ProducedTopic, Query, Report};
pub use request::{MAX_NAME_BYTES, Outcome, RequestSummary, TopicKey, shorten};
pub use tracker::{Sender, Snapshot, Tracker, TrackerStats};
