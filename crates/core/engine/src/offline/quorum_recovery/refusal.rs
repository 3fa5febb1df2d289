//! The reasons not to recover the quorum.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt;

use ottla_protocol::ids::NodeId;

/// Why the quorum must not be recovered from a node. The message says what to do instead.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refusal {
    /// The node has no metadata.
    EmptyLog,
    /// The node's metadata cannot be used, for this reason.
    Unusable(String),
    /// The voters come from the configuration.
    StaticQuorum,
    /// This node is in contact with an active controller.
    HasController(NodeId),
    /// These voters are running, and are a majority.
    HasMajority(Vec<NodeId>),
    /// This voter is running, but does not describe its log.
    UnknownLog(NodeId),
    /// This voter has a log that is more up to date.
    VoterAhead(NodeId),
    /// This node, which is no voter, has a log that is more up to date.
    ObserverAhead(NodeId),
    /// This node was declared lost, but is the survivor, or responds and has its data.
    NotLost(NodeId),
    /// This node was declared lost, but is not in the cluster.
    UnknownNode(NodeId),
    /// These voters do not respond, and not all of them were declared lost.
    Undeclared(Vec<NodeId>),
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::EmptyLog => write!(f, "this node has no metadata. Run the command on a node that has kept its disk"),
            Self::Unusable(reason) => write!(f, "this node's metadata cannot be used: {reason}. Try another node"),
            Self::StaticQuorum => write!(
                f,
                "the quorum is static, and recovers by itself. Start every voter with its previous id and address, and \
                 the lost ones with empty data directories"
            ),
            Self::HasController(node) => write!(
                f,
                "the quorum is alive: node {node} has had an active controller within the last seconds. See `ottla \
                 cluster quorum`"
            ),
            Self::HasMajority(voters) => write!(
                f,
                "the voters {} have their logs, and are a majority. Start them, and check the links between them",
                join(voters)
            ),
            Self::UnknownLog(node) => write!(
                f,
                "voter {node} is running, but does not describe its log. If it runs Apache Kafka, start Ottla on its \
                 data directory instead"
            ),
            Self::VoterAhead(node) => {
                write!(f, "voter {node} has more recent metadata. Start this node, and run the command on node {node}")
            }
            Self::ObserverAhead(node) => write!(
                f,
                "node {node} has more recent metadata. Stop it, copy its __cluster_metadata-0 in place of this node's, \
                 and run the command again"
            ),
            Self::NotLost(node) => write!(f, "node {node} still has its data. Remove it from --lost"),
            Self::UnknownNode(node) => write!(f, "node {node} is not in the cluster. Remove it from --lost"),
            Self::Undeclared(voters) => write!(
                f,
                "some voters do not respond, or have lost their logs. Start those that still have their disks. If all \
                 of them are lost for good, pass --lost {}",
                join(voters)
            ),
        }
    }
}

impl core::error::Error for Refusal {}

fn join(nodes: &[NodeId]) -> String {
    Vec::from_iter(nodes.iter().map(NodeId::to_string)).join(",")
}
