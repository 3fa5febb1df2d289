//! Limits partitions, configs, ACLs, credentials and quotas to what fits into the nodes' memory (ADR 0033).

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::MetadataRecord;
use ottla_storage_api::memory::{StateKind, Usage};

use super::Controller;
use crate::api::ApiError;
use crate::budget::{Budgets, Growth, PartitionFootprint, config_bytes};
use crate::config::ConfigMap;
use crate::metadata::{Broker, ConfigResource, InternalTopic, MetadataCause, ResourceType};

/// The largest change of a topic's configs that counts as [`Growth::Administrative`].
const MAX_ADMINISTRATIVE_BYTES: u64 = 8192;

impl Controller {
    pub(crate) const fn budgets(&self) -> &Budgets {
        &self.budgets
    }

    /// Admits a client's new topic, with its partitions and its configs. Internal topics always fit.
    pub(super) fn admit_topic(
        &mut self,
        topic: &str,
        assignment: &[Vec<NodeId>],
        overrides: &ConfigMap,
        cause: &MetadataCause,
    ) -> Result<(), ApiError> {
        if InternalTopic::by_name(topic, &self.config).is_some() {
            return Ok(());
        }

        self.admit_partitions(topic, assignment, cause)?;
        self.admit_configs(Growth::New(ConfigResource::topic(topic).bytes_with(overrides)), cause)
    }

    /// Admits a client's new partitions of `topic`, given the replicas of each.
    ///
    /// Every node holds their metadata, and each broker holds its replicas. The node that would be fullest decides.
    pub(super) fn admit_partitions(
        &mut self,
        topic: &str,
        assignment: &[Vec<NodeId>],
        cause: &MetadataCause,
    ) -> Result<(), ApiError> {
        let mut new_replicas = OrdMap::<NodeId, usize>::new();
        for node in assignment.iter().flatten() {
            *new_replicas.entry(*node).or_default() += 1;
        }
        let topics = usize::from(self.image.topics.by_name(topic).is_none());

        let mut fullest: Option<(Usage, u64)> = None;
        for node in self.nodes_with_known_memory() {
            let replicas = new_replicas.get(&node).copied().unwrap_or(0);
            let bytes = PartitionFootprint { topics, partitions: assignment.len(), replicas }.initial_bytes();
            let usage = self.usage_on(node, StateKind::Partitions);
            if fullest.is_none_or(|(other, other_bytes)| usage.with(bytes).is_tighter_than(other.with(other_bytes))) {
                fullest = Some((usage, bytes));
            }
        }

        let (usage, bytes) = fullest.expect("the controller is one of the nodes");
        self.admit(usage, Growth::New(bytes), cause)
    }

    /// Admits the ACLs, credentials or quotas that `records` add.
    pub(super) fn admit_security_records(
        &mut self,
        records: &[MetadataRecord],
        cause: &MetadataCause,
    ) -> Result<(), ApiError> {
        let bytes = records.iter().map(|record| self.image.security.size_change(record).growth_bytes()).sum();
        self.admit_configs(Growth::Administrative(bytes), cause)
    }

    /// Admits a change that makes the configs of `resource` take `bytes` more.
    pub(super) fn admit_config_change(
        &mut self,
        resource: &ConfigResource,
        bytes: u64,
        cause: &MetadataCause,
    ) -> Result<(), ApiError> {
        match resource.kind {
            // Broker configs are few, and an operator needs them to enlarge the pool.
            ResourceType::Broker | ResourceType::BrokerLogger => Ok(()),
            ResourceType::Topic if bytes <= MAX_ADMINISTRATIVE_BYTES => {
                self.admit_configs(Growth::Administrative(bytes), cause)
            }
            // A client can configure any number of groups and subscriptions.
            ResourceType::Topic | ResourceType::Group | ResourceType::ClientMetrics => {
                self.admit_configs(Growth::New(bytes), cause)
            }
        }
    }

    fn admit_configs(&mut self, growth: Growth, cause: &MetadataCause) -> Result<(), ApiError> {
        let usages = self.nodes_with_known_memory().map(|node| self.usage_on(node, StateKind::Configs));
        let fullest = usages.reduce(|fullest, usage| if usage.is_tighter_than(fullest) { usage } else { fullest });
        self.admit(fullest.expect("the controller is one of the nodes"), growth, cause)
    }

    fn admit(&mut self, usage: Usage, growth: Growth, cause: &MetadataCause) -> Result<(), ApiError> {
        let MetadataCause::Request(caller) = cause else { return Ok(()) };
        let result = self.budgets.get_mut(usage.kind).admit(usage, growth, caller.as_ref().into());
        result.map_err(|error| ApiError::new(ErrorCode::PolicyViolation, error.message()))
    }

    /// Returns this node, and the brokers that have registered their memory.
    fn nodes_with_known_memory(&self) -> impl Iterator<Item = NodeId> {
        let brokers = self.image.brokers.iter().filter(|(_, broker)| broker.memory_bytes().is_some());
        brokers.map(|(node, _)| *node).chain([self.config.node_id])
    }

    /// Returns the usage of partitions or of configs in the pool of `node`. Of a broker's other state, the controller
    /// knows what its last heartbeat said.
    fn usage_on(&self, node: NodeId, kind: StateKind) -> Usage {
        let mut limits = self.budgets.pool.limits();
        let mut other_bytes = self.budgets.bytes_besides_metadata();
        if node != self.config.node_id
            && let Some(memory_bytes) = self.image.brokers.get(&node).and_then(Broker::memory_bytes)
        {
            limits = limits.with_memory(memory_bytes);
            other_bytes = self.histories.get(&node).map_or(0, |history| history.state_bytes);
        }

        let partition_bytes = PartitionFootprint::of(node, &self.image).bytes();
        let config_bytes = config_bytes(&self.image);
        let used_bytes = if kind == StateKind::Partitions { partition_bytes } else { config_bytes };
        limits.usage(kind, used_bytes, partition_bytes + config_bytes + other_bytes)
    }
}
