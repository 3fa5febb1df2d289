//! How sentences name nodes, replicas and causes.

use std::fmt;

use ottla_client_core::TopicPartition;
use ottla_protocol::ids::NodeId;

use crate::component::Component;
use crate::subject::Subject;

/// One broker's replica of a partition.
pub(crate) struct Replica {
    pub(crate) name: TopicPartition,
    pub(crate) node: NodeId,
}

impl Replica {
    pub(super) fn subject(&self) -> Subject {
        Subject::replica(&self.name, self.node)
    }

    pub(super) fn component(&self) -> Component {
        Component::Replica(self.name.clone(), self.node)
    }
}

impl fmt::Display for Replica {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.subject().fmt(f)
    }
}

/// Returns a node's description of a cause without its final period, if it has one, so that a sentence can end with it.
pub(super) fn clause(reason: &str) -> &str {
    reason.trim_end_matches('.')
}

/// Such as `broker 1`, or `brokers 1, 2 and 3`.
pub(super) fn name_nodes(noun: &str, nodes: &[NodeId]) -> String {
    match nodes {
        [] => format!("its {noun}s"),
        [only] => format!("{noun} {only}"),
        [others @ .., last] => {
            let others = Vec::from_iter(others.iter().map(NodeId::to_string));
            format!("{noun}s {} and {last}", others.join(", "))
        }
    }
}
