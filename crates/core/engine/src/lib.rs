//! The deterministic core of Ottla. It has no I/O, clock or threads, and derives all random values from a seed.
//!
//! A driver feeds [`Input`]s to a [`Node`] and executes the [`Effect`]s that it returns. The same inputs always produce
//! the same effects.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod api;
mod api_error;
pub mod authorization;
mod broker;
pub mod config;
mod context;
mod controller;
mod coordinator;
mod deadlines;
mod describe;
pub mod effect;
pub mod event;
mod fetch;
pub mod group;
mod id_map;
pub mod input;
mod leader_calls;
pub mod metadata;
pub mod node;
pub mod peer;
mod persister;
pub mod problem;
mod produce;
mod publisher;
mod query;
pub mod raft;
mod random;
mod regex;
mod replica;
pub mod restore;
pub mod share;
mod share_state;
mod snapshot_id;
pub mod time;
mod transaction;
mod verifier;

pub use effect::{Effect, Effects};
pub use event::{Event, EventKind, Observer};
pub use input::Input;
pub use node::{Node, NodeSetup};
pub use publisher::{check_metadata_version, check_takeover};
pub use snapshot_id::SnapshotId;
pub use time::{Mono, Now};
