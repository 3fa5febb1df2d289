//! Warns when the cluster has had no active controller for a while, and reports when a controller is active again.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::{Io, Node};
use crate::metadata::MetadataEventKind;
use crate::primitives::time::Mono;

/// How long the quorum may be leaderless before a warning. This is longer than a normal election takes.
const WARN_AFTER_MS: i64 = 5000;

/// Tracks how long this node has seen no quorum leader.
#[derive(Debug, Default)]
pub(super) struct Leaderless {
    since: Option<Mono>,
    is_reported: bool,
}

impl Leaderless {
    /// Returns whether the node has seen no leader for longer than an election takes.
    pub(super) const fn is_overdue(&self) -> bool {
        self.is_reported
    }

    /// Returns when [`Node::check_missing_controller`] is next due.
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        if self.is_reported { None } else { self.since.map(|since| since.plus_ms(WARN_AFTER_MS)) }
    }
}

impl Node {
    pub(super) fn check_missing_controller(&mut self, io: &mut Io<'_>) {
        let node = self.config.node_id;
        if self.controller.is_some() || self.raft.has_leader_contact() {
            self.leaderless.since = None;
            if core::mem::take(&mut self.leaderless.is_reported) {
                self.report(MetadataEventKind::ControllerFound { node }, io);
            }
            return;
        }

        if self.broker.is_stopping() {
            // No warning is reported during shutdown. Clear the deadline, or it would stay due forever.
            self.leaderless.since = None;
            return;
        }

        let since = *self.leaderless.since.get_or_insert(io.now.mono);
        if !self.leaderless.is_reported && since.plus_ms(WARN_AFTER_MS) <= io.now.mono {
            self.leaderless.is_reported = true;
            let voters: Vec<String> = self.raft.voter_ids().map(|id| id.to_string()).collect();
            self.report(MetadataEventKind::ControllerMissing { node, voters: voters.join(", ") }, io);
        }
    }
}
