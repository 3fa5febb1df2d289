//! Copies topics from any Kafka cluster into Ottla, with their offsets (ADR 0042).
//!
//! The source sees a consumer. The destination sees a restore, whose topics stay hidden until they are promoted. The
//! functions here are `async`, but perform no I/O: they use the admin clients of an [`Environment`], which is
//! tokio in `ottla mirror`, and a virtual clock in the simulator.
//!
//! # Modules
//!
//! - `plan`, `run`, `inspect`, `verify`, `moves`, `promote` and `delete` are the commands.
//! - `copier` is the loop that `run` and `promote` share. It converts `batches`, and follows `configs` and `groups`.
//!   `seal` ends its work. `homes` finds the groups that have moved, and `reserved` has the names that must not.
//! - `settings` selects what to copy. `state` is what a mirror remembers, `state_topic` stores that in a hidden topic,
//!   and `status` summarizes it.
//! - `client` is the admin client of one side, `metadata` has lookups in its view, and `log` decodes a partition for comparisons.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod batches;
mod client;
mod configs;
mod continuity;
mod copier;
mod delete;
mod environment;
mod error;
mod groups;
mod homes;
mod inspect;
mod listing;
mod log;
mod metadata;
mod moves;
mod plan;
mod promote;
mod reserved;
mod run;
mod seal;
mod settings;
mod source_view;
mod state;
mod state_topic;
mod status;
mod verify;

pub use delete::{delete, hidden_topics};
pub use environment::{Endpoint, Environment, Event};
pub use error::{Error, Result, Side};
pub use inspect::{list, status};
pub use moves::{GroupMove, apply_move, plan_move};
pub use ottla_client_core::Now;
pub use plan::{Plan, PlannedTopic, Verdict, plan};
pub use promote::{Promotion, Standstill, await_standstill, force_promotion, promote};
pub use run::run;
pub use settings::{Settings, check_name};
pub use state::{Failure, Phase};
pub use status::{GroupStatus, Problem, Status, TopicStatus};
pub use verify::{Comparison, Difference, verify};
