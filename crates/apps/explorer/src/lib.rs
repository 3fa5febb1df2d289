//! Interactive simulated clusters: play, step, rewind, inject faults and trace causes.
//!
//! The real engine and the real clients run in a [`ManualSimulation`](ottla_sim::simulation::ManualSimulation).
//! Everything they do is recorded as events, and the state on screen is derived from those events, so rewinding only
//! reads the recording.
//!
//! | module, top down | responsibility |
//! |---|---|
//! | [`Session`] | handles the web UI's JSON requests |
//! | [`Player`] | moves forward and backward through one run |
//! | `simulation` | drives the cluster and its clients, and executes commands |
//! | `scenario_runner` | starts each scenario step when its trigger fires, and checks expectations |
//! | `observer` | turns node activity into events, and detects lost records |
//! | `recording` | stores the events with their causes and digests |
//! | `projection` | folds events into a state |
//! | [`contract`] | the types shared by these modules and the web UI |
//!
//! The crate uses no clock, threads or files, so it also runs in a browser.
#![forbid(unsafe_code)]
#![allow(clippy::wildcard_enum_match_arm, reason = "each module handles only a few event kinds")]

pub mod contract;
mod observer;
mod player;
mod projection;
mod recording;
mod scenario_runner;
pub mod scenarios;
mod session;
mod simulation;
#[cfg(test)]
mod tests;

pub use player::{Move, Player};
pub use session::Session;

/// The version recorded in saved runs. Digests may differ between versions.
pub const ENGINE: &str = env!("CARGO_PKG_VERSION");
