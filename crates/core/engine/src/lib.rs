//! The deterministic core of Ottla. It has no I/O, clock or threads, and derives all random values from a seed.
//!
//! A driver feeds [`Input`]s to a [`Node`] and executes the [`Effect`]s that it returns. The same inputs always produce
//! the same effects.
//!
//! The metadata image changes only by replaying metadata records, and a write is complete only when the driver reports
//! it.
//!
//! # Modules
//!
//! From top to bottom. `cargo xtask check imports` reads this list, and fails if a module imports one above it.
//!
//! - `offline` has the tools for a stopped node. They build the snapshot that recovers a lost quorum (ADR 0041), and
//!   the first snapshot of a cluster that is restored from a backup (ADR 0026).
//! - `node` is the entry point of every request. It authorizes requests, routes inputs, and passes requests and
//!   responses between the roles.
//! - `broker` is the broker role. It registers, applies committed metadata to its replicas and fetches from leaders. It
//!   also schedules compaction, the scrubber, repairs, moves between log directories and the work on remote storage,
//!   and detects stalls (ADR 0032). Each of these is a component that owns its state, and only the router connects
//!   them.
//! - `controller` manages topics, brokers, configs, ACLs, users and quotas. It runs unclean recovery (ADR 0009) and
//!   self-healing (ADR 0034). It is active only while this node leads the quorum.
//! - `coordinators` has the group, transaction and share coordinators, and the runtime that they share (ADR 0013).
//! - `partitions` serves the requests on partition logs: produce, fetch (ADR 0016), queries, and share-partitions (ADR
//!   0023).
//! - `calls` sends requests to the leaders of partitions, and has the clients of the coordinators.
//! - `replica` is one partition replica: its offsets, acknowledgements, flushes and high watermark. A leader tracks the
//!   ISR, and a follower truncates and appends (ADR 0030, ADR 0031).
//! - `describe` has the handlers that only read the metadata image.
//! - `context` is what every handler receives: the time, timers, in-flight requests and effects.
//! - `budget` decides whether a client may add state to the memory pool (ADR 0033).
//! - `quorum` is a member of the KRaft quorum, and builds the metadata image from committed records.
//! - `api` has one descriptor per API: its listeners, route, cost, quota, permissions, splitting and error response.
//! - `metadata` is the metadata image, with the configs and features that follow from it.
//! - `interface` is what the engine exchanges with its driver: inputs, effects, requests to other nodes, and events.
//!   It also has the requests to the controller.
//! - `config` validates the properties that `ottla-config` defines, and resolves them into typed settings.
//! - `primitives` has small types and algorithms without Kafka state.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod api;
mod broker;
pub mod budget;
mod calls;
pub mod config;
mod context;
mod controller;
mod coordinators;
mod describe;
mod interface;
pub mod metadata;
pub mod node;
mod offline;
mod partitions;
mod primitives;
mod quorum;
mod replica;

pub use coordinators::group;
pub use interface::effect::{self, Effect, Effects};
pub use interface::event::{self, Event, EventKind, Observer};
pub use interface::input::{self, Input};
pub use interface::{memory, peer};
pub use node::{Node, NodeSetup};
pub use offline::{quorum_recovery, restore};
pub use partitions::share;
pub use primitives::snapshot_id::SnapshotId;
pub use primitives::time::{self, Mono, Now};
pub use primitives::{backoff, coverage, log_limiter};
pub use quorum::publisher::{check_metadata_version, check_takeover};
pub use quorum::raft;
