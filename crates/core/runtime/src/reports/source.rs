//! What a driver supplies for the reports.

use std::sync::Arc;

use ottla_access::acl::{Acls, Authorizer};
use ottla_engine::effect::Denial;
use ottla_engine::group::GroupReport;
use ottla_engine::node::RemoteStatus;
use ottla_engine::share::SharePartitionStatus;
use ottla_extension::access::DeniedAction;
use ottla_extension::problem::NodeProblem;
use ottla_extension::traffic::ThroughputSample;
use ottla_extension::{clients, event};

/// The facts about one node: its engine's state, and what only its driver keeps. No method considers who the reader is.
pub trait ReportSource {
    /// Returns `None` if the node has no authorizer.
    fn authorizer(&self) -> Option<&Authorizer>;

    /// Returns the committed ACLs, or `None` while the node is not ready, because they may be incomplete then.
    fn acls(&self) -> Option<Arc<Acls>>;

    /// Records that a report was denied.
    fn audit(&self, denial: &Denial);

    /// See [`Node::group`](ottla_engine::Node::group).
    fn group(&self, id: &str) -> Option<GroupReport>;

    /// See [`Node::share_partitions`](ottla_engine::Node::share_partitions).
    fn share_partitions(&self) -> Vec<SharePartitionStatus>;

    /// See [`Node::remote_storage`](ottla_engine::Node::remote_storage).
    fn remote_storage(&self) -> RemoteStatus;

    /// Returns the problems of the engine and of the driver.
    fn problems(&self) -> Vec<NodeProblem>;

    /// Returns the recent denials, newest first.
    fn denials(&self) -> Vec<DeniedAction>;

    /// Returns the rates of the last hour, oldest first.
    fn traffic(&self) -> Vec<ThroughputSample>;

    /// Returns all clients, or `None` if the node does not track them. May block.
    fn clients(&self) -> Option<clients::Report>;

    /// Returns whether the node keeps a history of events.
    fn keeps_events(&self) -> bool;

    /// Returns the events that the incidents of `query` may need. May block.
    fn events(&self, query: &event::Query) -> Vec<event::Record>;

    /// Adds the copy of another node's event to the history. May block.
    fn store_event(&self, event: &event::Record);
}
