//! The events of a move between log directories (ADR 0022).

use alloc::string::String;

use ottla_extension::event::names::*;

use super::level::Level::{Alarm, Notice};
use super::table::events;

events! {
    /// A step of a replica's move to another log directory.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum MoveChange;

    /// The move has started, or has started again after a restart.
    Started => Notice, REPLICA_MOVE_STARTED, {};

    /// The move waits until the log has been repaired. `reason` is what keeps the log from being copied.
    Paused { reason: String } => Notice, REPLICA_MOVE_PAUSED, { reason };

    /// The replica is in the new log directory.
    Completed => Notice, REPLICA_MOVE_COMPLETED, {};

    /// A client has requested another log directory.
    Cancelled => Notice, REPLICA_MOVE_CANCELLED, {};

    /// The move was given up, and the replica stays in its log directory.
    Failed { reason: String } => Alarm, REPLICA_MOVE_FAILED, { reason };
}
