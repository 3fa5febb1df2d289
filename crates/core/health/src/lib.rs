//! Decides what is wrong with a cluster and its applications, and what to do about it (ADR 0039).
//!
//! Every display shows the same [`Problem`]s: the commands, the console, the metrics and the alerts. They differ only
//! in where they get the facts. This crate has no I/O.
//!
//! - `findings` defines each kind of problem: its severity, subjects, sentence, remedy and documentation.
//! - [`Kind`] lists them.
//! - [`rules`] turns facts into problems.
//! - [`Health`] groups the problems by their cause, and gives the overall status and its `impact` on applications.
//! - [`own`] tells Ottla's own groups and clients from those of applications.
//! - [`Outage`] decides whether a partition serves clients, and whether the metadata is current.
#![warn(missing_docs)]

mod component;
mod finding;
mod findings;
mod health;
mod impact;
mod kind;
mod outage;
pub mod own;
mod problem;
mod remedy;
pub mod rules;
mod severity;
pub mod snapshot;
mod subject;
#[cfg(test)]
mod tests;

pub use finding::Definition;
pub use findings::access::{access_review, confirm_access_command};
pub use health::{Health, Status, attribute_to_hold, group_by_cause};
pub use kind::{Area, Kind};
pub use outage::{Availability, Outage};
pub use problem::Problem;
pub use remedy::{Remedy, Step};
pub use severity::Severity;
pub use subject::Subject;
