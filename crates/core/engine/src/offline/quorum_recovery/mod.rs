//! Decides whether a quorum that has lost its majority may be recovered from one node's log, and how (ADR 0041).
//!
//! A driver reads the [`Survivor`] from a node's files, asks its [`peers`](Survivor::peers) for their state, and gets a
//! [`Plan`] or a [`Refusal`]. The plan has the files to write.

mod plan;
mod refusal;
mod survivor;
#[cfg(test)]
mod tests;

pub use self::plan::{PeerState, Plan};
pub use self::refusal::Refusal;
pub use self::survivor::{Peer, Survivor};
pub use crate::quorum::raft::build_status_request;
