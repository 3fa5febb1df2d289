//! Limits partitions, configs, ACLs, credentials and quotas to what fits into the nodes' memory (ADR 0033).

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::MetadataRecord;

use super::Controller;
use crate::api::ApiError;
use crate::budget::{Budgets, Growth, PartitionFootprint, config_usage};
use crate::interface::memory::Usage;
use crate::metadata::{InternalTopic, MetadataCause};

impl Controller {
    pub(crate) const fn budgets(&self) -> &Budgets {
        &self.budgets
    }

    /// Admits a client's new partitions of `topic`, given the replicas of each. Internal topics always fit.
    ///
    /// Brokers do not register their memory. A controller that is also a broker assumes that the others have as much as
    /// it has. A dedicated controller may be much smaller than the brokers, so it counts only the metadata.
    pub(super) fn admit_partitions(
        &mut self,
        topic: &str,
        assignment: &[Vec<NodeId>],
        cause: &MetadataCause,
    ) -> Result<(), ApiError> {
        if InternalTopic::by_name(topic, &self.config).is_some() {
            return Ok(());
        }
        let mut new_replicas = OrdMap::<NodeId, usize>::new();
        if self.config.is_broker {
            for node in assignment.iter().flatten() {
                *new_replicas.entry(*node).or_default() += 1;
            }
        }
        let fullest =
            new_replicas.into_iter().max_by_key(|(node, new)| self.image.topics.replica_count_on(*node) + new);
        let (node, replicas) = fullest.unwrap_or((self.config.node_id, 0));
        let topics = usize::from(self.image.topics.by_name(topic).is_none());
        let added = PartitionFootprint { topics, partitions: assignment.len(), replicas };
        let usage = PartitionFootprint::of(node, &self.image).usage(&self.config.memory);
        self.admit(usage, added.bytes(), cause)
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
        self.admit(config_usage(&self.image, &self.config.memory), bytes, cause)
    }

    fn admit(&mut self, usage: Usage, bytes: u64, cause: &MetadataCause) -> Result<(), ApiError> {
        let MetadataCause::Request(caller) = cause else { return Ok(()) };
        let result = self.budgets.get_mut(usage.kind).admit(usage, Growth::New(bytes), caller.as_ref().into());
        result.map_err(|error| ApiError::new(ErrorCode::PolicyViolation, error.message()))
    }
}
