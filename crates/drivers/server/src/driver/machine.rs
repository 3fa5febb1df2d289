//! The state machine that the driver steps.

use ottla_engine::group::{GroupReport, MonitoredGroups};
use ottla_engine::memory::BudgetReport;
use ottla_engine::metadata::Image;
use ottla_engine::node::{ClusterHealth, MetadataStatus, Node, RemoteStatus, ReplicaReport, TransactionReport};
use ottla_engine::share::SharePartitionStatus;
use ottla_engine::{Effects, Input, Mono, Now, Observer};
use ottla_extension::activity::Fetching;
use ottla_extension::problem::NodeProblem;
use ottla_protocol::ids::LogId;

/// A state machine that turns inputs into effects: the engine's node in production, a script in tests.
pub trait StateMachine: Send {
    /// Applies the inputs in order, appending effects to `effects` and reporting events to `observer`.
    fn step_all(
        &mut self,
        now: Now,
        inputs: &mut dyn Iterator<Item = Input>,
        effects: &mut Effects,
        observer: &mut dyn Observer,
    );

    /// Returns the time at which the next [`Input::Tick`] is needed, or `None` if no tick is needed.
    fn next_deadline(&self) -> Option<Mono>;

    /// Returns the committed metadata image.
    fn image(&self) -> Option<&Image> {
        None
    }

    /// Describes at most `max` of the node's replicas, in the order of their log ids, starting after `after`.
    fn replicas(&self, _after: Option<LogId>, _max: usize) -> Vec<ReplicaReport> {
        Vec::new()
    }

    /// Returns how far the node has followed the metadata log.
    fn metadata_status(&self) -> MetadataStatus {
        MetadataStatus::default()
    }

    /// Returns the status of the memory budgets.
    fn budgets(&self) -> Vec<BudgetReport> {
        Vec::new()
    }

    /// Returns the status of the node's transactions.
    fn transactions(&self) -> TransactionReport {
        TransactionReport::default()
    }

    /// Returns the status of tiered storage and backups.
    fn remote_storage(&self) -> RemoteStatus {
        RemoteStatus::default()
    }

    /// Whether the node is a broker that is starting, fenced or shutting down.
    fn is_inactive_broker(&self) -> bool {
        false
    }

    /// Lists at most `max` of the node's problems, starting with those of the quorum.
    fn problems(&self, _max: usize, _now: Mono) -> Vec<NodeProblem> {
        Vec::new()
    }

    /// Returns the cluster's health, or `None` if the node is not the active controller.
    fn cluster_health(&self) -> Option<ClusterHealth> {
        None
    }

    /// Returns the share-partitions that the node has loaded.
    fn share_partitions(&self, _now: Mono) -> Vec<SharePartitionStatus> {
        Vec::new()
    }

    /// Selects the groups to monitor among those that the node coordinates.
    fn monitored_groups(&self) -> MonitoredGroups {
        MonitoredGroups::default()
    }

    /// Returns a group, or `None` if the node is not its coordinator.
    fn group(&self, _id: &str) -> Option<GroupReport> {
        None
    }

    /// Returns whether a member's client has recently fetched records from a partition.
    fn fetching(&self, _log: LogId, _client_id: &str, _host: &str, _now: Mono) -> Fetching {
        Fetching::Unknown
    }
}

impl StateMachine for Node {
    fn step_all(
        &mut self,
        now: Now,
        inputs: &mut dyn Iterator<Item = Input>,
        effects: &mut Effects,
        observer: &mut dyn Observer,
    ) {
        Self::step_all(self, now, inputs, effects, observer);
    }

    fn next_deadline(&self) -> Option<Mono> {
        Self::next_deadline(self)
    }

    fn image(&self) -> Option<&Image> {
        Some(Self::image(self))
    }

    fn replicas(&self, after: Option<LogId>, max: usize) -> Vec<ReplicaReport> {
        Self::replicas(self, after).take(max).collect()
    }

    fn metadata_status(&self) -> MetadataStatus {
        Self::metadata_status(self)
    }

    fn budgets(&self) -> Vec<BudgetReport> {
        Self::budgets(self).collect()
    }

    fn transactions(&self) -> TransactionReport {
        Self::transactions(self)
    }

    fn remote_storage(&self) -> RemoteStatus {
        Self::remote_storage(self)
    }

    fn is_inactive_broker(&self) -> bool {
        Self::is_inactive_broker(self)
    }

    fn problems(&self, max: usize, now: Mono) -> Vec<NodeProblem> {
        Self::problems(self).chain(self.mirrors(now)).take(max).collect()
    }

    fn cluster_health(&self) -> Option<ClusterHealth> {
        Self::cluster_health(self)
    }

    fn share_partitions(&self, now: Mono) -> Vec<SharePartitionStatus> {
        Self::share_partitions(self, now)
    }

    fn monitored_groups(&self) -> MonitoredGroups {
        Self::monitored_groups(self)
    }

    fn group(&self, id: &str) -> Option<GroupReport> {
        Self::group(self, id)
    }

    fn fetching(&self, log: LogId, client_id: &str, host: &str, now: Mono) -> Fetching {
        Self::fetch_activity(self, log, client_id, host, now)
    }
}
