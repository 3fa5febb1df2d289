//! Limits partitions, configs, ACLs, credentials and quotas to what fits into the nodes' memory (ADR 0033).

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::MetadataRecord;

use super::Controller;
use crate::api::ApiError;
use crate::budget::{Budgets, Growth, PartitionFootprint, config_usage};
use crate::config::ConfigMap;
use crate::interface::memory::Usage;
use crate::metadata::{ConfigResource, InternalTopic, MetadataCause};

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
        self.admit_configs(ConfigResource::topic(topic).bytes_with(overrides), cause)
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
        let growth_on = |(node, memory_bytes): (NodeId, u64)| {
            let replicas = new_replicas.get(&node).copied().unwrap_or(0);
            let added = PartitionFootprint { topics, partitions: assignment.len(), replicas };
            let usage = PartitionFootprint::of(node, &self.image).usage(&self.config.memory.for_broker(memory_bytes));
            (usage, added.bytes())
        };
        let brokers = self.image.brokers.iter().filter_map(|(node, broker)| Some((*node, broker.memory_bytes()?)));
        let nodes = brokers.chain([(self.config.node_id, self.config.memory.max_bytes)]);
        let permille = |(usage, bytes): &(Usage, u64)| (usage.used_bytes + bytes) * 1000 / usage.max_bytes.max(1);
        let (usage, bytes) = nodes.map(growth_on).max_by_key(permille).expect("the controller is one of the nodes");
        self.admit(usage, bytes, cause)
    }

    /// Admits the ACLs, credentials or quotas that `records` add.
    pub(super) fn admit_security_records(
        &mut self,
        records: &[MetadataRecord],
        cause: &MetadataCause,
    ) -> Result<(), ApiError> {
        let bytes = records.iter().map(|record| self.image.security.size_change(record).growth_bytes()).sum();
        self.admit_configs(bytes, cause)
    }

    pub(super) fn admit_configs(&mut self, bytes: u64, cause: &MetadataCause) -> Result<(), ApiError> {
        let memory = self.config.memory.within(self.image.smallest_broker_memory());
        self.admit(config_usage(&self.image, &memory), bytes, cause)
    }

    fn admit(&mut self, usage: Usage, bytes: u64, cause: &MetadataCause) -> Result<(), ApiError> {
        let MetadataCause::Request(caller) = cause else { return Ok(()) };
        let result = self.budgets.get_mut(usage.kind).admit(usage, Growth::New(bytes), caller.as_ref().into());
        result.map_err(|error| ApiError::new(ErrorCode::PolicyViolation, error.message()))
    }
}
