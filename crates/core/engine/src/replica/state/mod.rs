//! The parts of a replica's state. Each one keeps its own invariants behind private fields.
//!
//! None of them knows [`Replica`](super::Replica), or emits an effect or an event. The replica's handlers connect them.

pub(super) mod acks;
pub(super) mod availability;
pub(super) mod bounds;
pub(super) mod flusher;
pub(super) mod leadership;
mod recent;
pub(super) mod role;
pub(super) mod tail;
pub(super) mod tier;
mod unwritten;
pub(super) mod verifications;
pub(super) mod watermarks;
