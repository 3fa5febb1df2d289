//! The events of a move between log directories (ADR 0022).

use alloc::string::String;

use super::Level;
use super::field::FieldValue;

/// A step of a replica's move to another log directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MoveChange {
    /// The move has started, or has started again after a restart (`replica.move.started`).
    Started,
    /// The move waits until the log has been repaired (`replica.move.paused`).
    Paused {
        /// What keeps the log from being copied.
        reason: String,
    },
    /// The replica is in the new log directory (`replica.move.completed`).
    Completed,
    /// A client has requested another log directory (`replica.move.cancelled`).
    Cancelled,
    /// The move was given up, and the replica stays in its log directory (`replica.move.failed`).
    Failed {
        /// The error.
        reason: String,
    },
}

impl MoveChange {
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::Started => "replica.move.started",
            Self::Paused { .. } => "replica.move.paused",
            Self::Completed => "replica.move.completed",
            Self::Cancelled => "replica.move.cancelled",
            Self::Failed { .. } => "replica.move.failed",
        }
    }

    pub(super) const fn level(&self) -> Level {
        match self {
            Self::Failed { .. } => Level::Alarm,
            Self::Started | Self::Paused { .. } | Self::Completed | Self::Cancelled => Level::Notice,
        }
    }

    pub(super) fn fields(&self, visit: &mut dyn FnMut(&'static str, FieldValue<'_>)) {
        match self {
            Self::Started | Self::Completed | Self::Cancelled => {}
            Self::Paused { reason } | Self::Failed { reason } => visit("reason", FieldValue::Text(reason)),
        }
    }
}
