//! What a member of the metadata quorum knows by itself. Without a leader, DescribeQuorum reveals nothing (ADR 0041).

use std::sync::Arc;

use ottla_protocol::ids::{NodeId, Offset};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// One node's replica of the metadata log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MemberStatus {
    /// The path of the log directory that has the metadata log.
    pub log_dir: Arc<str>,
    /// The quorum epoch of the last record.
    pub last_epoch: i32,
    /// The end of the log, exclusive.
    pub end_offset: Offset,
    /// The voters, according to this node.
    pub voters: Vec<NodeId>,
    /// Whether the voters come from the configuration (`kraft.version` 0).
    pub is_static: bool,
    /// Whether this node is one of the voters, has records, and may vote.
    pub can_vote: bool,
    /// Whether this node is the leader, or is fetching from one.
    pub has_leader: bool,
}

impl MemberStatus {
    /// Returns a value that is greater for a log that is more up to date, as in a Raft election.
    #[must_use]
    pub const fn log_end(&self) -> (i32, Offset) {
        (self.last_epoch, self.end_offset)
    }
}
