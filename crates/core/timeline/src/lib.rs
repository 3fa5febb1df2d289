//! What has happened in a cluster, and why (ADR 0035).
//!
//! Each node keeps the notable events of its engine as [`Record`]s in a bounded [`History`]. A reader collects the
//! records of all brokers, and [`Timeline::build`] links them to their causes and folds them into incidents.
//!
//! The explorer uses the same ids, levels and names of events.
//!
//! # Modules
//!
//! - `history` has the records of one node.
//! - `causes` links them. A cause that is not known is marked as a guess.
//! - `planned` recognizes an operator's work, such as maintenance, in the changes of configs.
//! - `incident` folds them, `sentences` describes them, and `timeline` is the result.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod causes;
mod history;
mod incident;
mod index;
mod planned;
mod sentences;
#[cfg(test)]
mod tests;
mod timeline;

pub use history::History;
pub use incident::{EventCause, Incident, TimelineEvent};
pub use ottla_extension::event::{Category, Id, Level, Name, Part, Query, Record, RecordKey, Requester, Trigger};
pub use timeline::{Gap, Timeline};
