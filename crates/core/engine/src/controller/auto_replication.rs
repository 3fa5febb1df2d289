//! Raises the replication factor of the coordinators' topics and of `_schemas` as brokers join.
//!
//! A cluster's first node creates these topics with a single replica. Without expansion, all groups, transactions
//! and schemas would depend on that node permanently. (Apache Kafka instead delays creating a topic until there are
//! enough brokers for its replication factor.)
//!
//! An operator's choice of fewer replicas always wins, and disables that topic's expansion. The setting is stored in
//! the cluster's dynamic configuration, so later controllers do not change the topic either. A move to other brokers is
//! no such choice: `cluster heal`, `broker remove` and other tools move these topics with all the rest.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::extension::status::BrokerStatus;
use ottla_protocol::ids::{NodeId, PartitionId};

use super::Controller;
use super::leadership::Excluded;
use super::partition_change::Preference;
use super::reassignments::reassigned;
use crate::config::{ConfigValue, RegistryConfig, SCHEMAS_AUTO_REPLICATION, broker};
use crate::metadata::{ConfigResource, CoordinatorTopic, Partition};

/// A topic that the controller expands.
struct SystemTopic {
    name: String,
    /// The property that enables expansion.
    property: &'static str,
    /// The replication factor once there are enough brokers.
    replication_factor: i16,
}

impl Controller {
    /// Disables a topic's automatic expansion, because an operator has assigned its replicas.
    pub(super) fn on_explicit_assignment(&mut self, topic: &str) {
        if let Some(topic) = self.expanding_topics().into_iter().find(|system| system.name == topic) {
            self.set_config(ConfigResource::cluster(), topic.property, Some("false".into()));
        }
    }

    /// Disables a topic's automatic expansion if it would undo an operator's change of a partition's target replicas.
    pub(super) fn on_explicit_reassignment(&mut self, topic: &str, before: &[NodeId], after: &[NodeId]) {
        let is_limit = after.len() < before.len() || after == before;
        if !is_limit {
            return;
        }

        let would_expand = |system: &SystemTopic| after.len() < usize::try_from(system.replication_factor).unwrap_or(1);
        if self.expanding_topics().iter().any(|system| system.name == topic && would_expand(system)) {
            self.on_explicit_assignment(topic);
        }
    }

    /// Adds replicas up to the configured replication factor or the number of active brokers, whichever is smaller.
    pub(super) fn expand_system_topics(&mut self) {
        for topic in self.expanding_topics() {
            self.expand(&topic);
        }
    }

    /// Expands a topic that has just been created. The broker that chose its replication factor may not have known of
    /// all active brokers yet.
    pub(super) fn expand_new_topic(&mut self, name: &str) {
        let is_system = name == self.config.registry.topic || CoordinatorTopic::ALL.iter().any(|it| it.name() == name);
        if is_system && let Some(topic) = self.expanding_topics().iter().find(|topic| topic.name == name) {
            self.expand(topic);
        }
    }

    /// Returns the topics for which expansion is enabled, whether or not they exist.
    fn expanding_topics(&self) -> Vec<SystemTopic> {
        let coordinators = CoordinatorTopic::ALL.map(|kind| SystemTopic {
            name: kind.name().into(),
            property: kind.auto_replication_property(),
            replication_factor: kind.definition(&self.config).replication_factor,
        });

        let schemas = self.config.registry.is_enabled.then(|| SystemTopic {
            name: self.config.registry.topic.clone(),
            property: SCHEMAS_AUTO_REPLICATION,
            replication_factor: RegistryConfig::REPLICATION_FACTOR,
        });

        let is_enabled = |topic: &SystemTopic| {
            let key = broker::find(topic.property).expect("the key is in the table of broker properties");
            matches!(self.layers().effective(key, None), Some((ConfigValue::Boolean(true), _)))
        };
        coordinators.into_iter().chain(schemas).filter(is_enabled).collect()
    }

    fn expand(&mut self, system: &SystemTopic) {
        let Some(topic) = self.image.topics.by_name(&system.name).cloned() else { return };
        let target_count = usize::try_from(system.replication_factor).unwrap_or(1);

        // Nothing would repeat the expansion when a broker's maintenance ends.
        let is_open = |node: &NodeId| BrokerStatus { is_in_maintenance: false, ..self.status(*node) }.is_last_resort();
        let brokers: Vec<NodeId> = self.image.brokers.keys().copied().filter(is_open).collect();
        let target_count = target_count.min(brokers.len());
        let mut load = self.log_dir_load();

        let config = self.election_config(&topic, &mut None);
        let mut changes = Vec::new();
        for (id, partition) in topic.iter().filter(|(_, partition)| partition.removing.is_empty()) {
            if partition.replicas.len() >= target_count {
                continue;
            }

            let replicas = self.expanded_replicas(id, partition, &brokers, target_count);
            let next = reassigned(partition, replicas, &mut load);
            changes.extend(self.plan_change(&topic, id, next, config, Preference::Leader, Excluded::default()));
        }

        self.emit_all(changes);
    }

    /// Returns a partition's replicas, with enough of `brokers` added to reach `target_count`.
    fn expanded_replicas(
        &self,
        id: PartitionId,
        partition: &Partition,
        brokers: &[NodeId],
        target_count: usize,
    ) -> Vec<NodeId> {
        let mut replicas = partition.replicas.clone();
        while replicas.len() < target_count {
            let Some(next) = self.next_replica(&replicas, brokers, id.get().unsigned_abs()) else { break };
            replicas.push(next);
        }

        // Rotate the preferred leader, so that every broker coordinates some groups or transactional ids after a leader
        // rebalance.
        let rotation = usize::try_from(id.get()).unwrap_or(0) % replicas.len();
        replicas.sort_unstable();
        replicas.rotate_left(rotation);
        replicas
    }

    /// Picks a broker for an additional replica, preferring a rack that the partition does not use yet.
    fn next_replica(&self, replicas: &[NodeId], brokers: &[NodeId], rotation: u32) -> Option<NodeId> {
        let rack = |node: &NodeId| self.image.brokers.get(node).and_then(|broker| broker.rack.as_ref());
        let free: Vec<NodeId> = brokers.iter().copied().filter(|node| !replicas.contains(node)).collect();
        let is_in_unused_rack = |node: &&NodeId| !replicas.iter().any(|replica| rack(replica) == rack(node));
        let in_other_racks: Vec<NodeId> = free.iter().filter(is_in_unused_rack).copied().collect();

        let candidates = if in_other_racks.is_empty() { free } else { in_other_racks };
        let rotation = usize::try_from(rotation).unwrap_or(0).checked_rem(candidates.len())?;
        candidates.get(rotation).copied()
    }
}
