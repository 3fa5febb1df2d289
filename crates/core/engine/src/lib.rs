//! The deterministic core of Ottla. It has no I/O, clock or threads, and derives all random values from a seed.
//!
//! A driver feeds [`Input`]s to a [`Node`] and executes the [`Effect`]s that it returns. The same inputs always produce
//! the same effects.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod api;
mod broker;
pub mod budget;
pub mod config;
mod context;
mod controller;
mod coordinators;
mod describe;
mod interface;
pub mod metadata;
pub mod node;
mod partitions;
mod primitives;
mod quorum;
pub mod quorum_recovery;
mod replica;
pub mod restore;

pub use coordinators::group;
pub use interface::effect::{self, Effect, Effects};
pub use interface::event::{self, Event, EventKind, Observer};
pub use interface::input::{self, Input};
pub use interface::{memory, peer};
pub use node::{Node, NodeSetup};
pub use partitions::share;
pub use primitives::coverage;
pub use primitives::snapshot_id::SnapshotId;
pub use primitives::time::{self, Mono, Now};
pub use quorum::publisher::{check_metadata_version, check_takeover};
pub use quorum::raft;
