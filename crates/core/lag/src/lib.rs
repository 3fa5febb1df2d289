//! Consumer lag: how far behind a group is on a partition, whether it is catching up, and if not, why.
//!
//! A group's offsets are on its coordinator and the log end offsets are on the partition leaders, so no single broker
//! has all the inputs. A [`Collection`] gathers them with standard Kafka requests, which a driver sends (ADR 0012). The
//! [`Collector`] keeps what later collections need. Every number that could not be measured is `None`, never 0.
//!
//! # Modules
//!
//! - `collector` takes a measurement through its `steps`, with one `query` per broker. It does not retry.
//! - `measurement` is the result, and its redaction.
//! - `tracker` derives lag from successive measurements, and `commits` their trends.
//! - `verdict` is the diagnosis, and `crash_loop` its rule for consumers that keep restarting.
#![no_std]
#![forbid(unsafe_code)]
#![warn(missing_docs)]

extern crate alloc;

mod budget;
mod cluster;
mod collector;
mod commits;
mod crash_loop;
mod group;
mod history;
mod measurement;
mod partition;
mod query;
mod share;
mod steps;
#[cfg(test)]
mod tests;
mod topic;
mod tracker;
mod verdict;

pub use budget::estimated_bytes;
pub use cluster::Cluster;
pub use collector::{Collection, Collector, Progress};
pub use commits::{Advance, Trend};
pub use group::{Group, GroupLag, Offsets};
pub use measurement::{Measurement, redact};
pub use ottla_client_core::Now;
pub use ottla_extension::share::{DeliveredRecord, Delivery, Holder};
pub use partition::{BlockingTransaction, LogBounds, OPEN_TRANSACTION_STATES, PartitionLag, TransactionStatus};
pub use query::{Call, Reply};
pub use share::ShareLag;
pub use steps::markers::ScanPolicy;
pub use topic::{Leader, Topic};
pub use verdict::Verdict;
