//! Lets the replication of a cluster follow its size (ADR 0045).
//!
//! A topic that is created on a small cluster has few replicas, and would depend on its first node permanently. So the
//! [balancer](super::balancer) adds replicas as brokers join. This module decides how many a partition wants. The
//! internal topics always grow, and the others do with [`AUTO_REPLICATION`]. A partition whose replication factor
//! someone has chosen never does.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_config::balancer::AUTO_REPLICATION;
use ottla_config::replication::SAFE_REPLICAS;
use ottla_protocol::ids::NodeId;

use super::Controller;
use crate::config::{ConfigValue, MIN_INSYNC_REPLICAS, RegistryConfig, SCHEMAS_AUTO_REPLICATION, broker};
use crate::metadata::{ConfigResource, CoordinatorTopic, Partition};

/// Whether a controller is writing the first records of its cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ClusterAge {
    New,
    Existing,
}

/// The replication factors that the topics grow to. 0 means that a topic does not grow.
#[derive(Debug)]
pub(super) struct Growth {
    internal_topics: Vec<(String, usize)>,
    other_topics: usize,
}

impl Growth {
    /// Returns the number of replicas that a partition should grow to, or 0.
    pub(super) fn wanted_replicas(&self, topic: &str, partition: &Partition) -> usize {
        if partition.has_chosen_factor {
            return 0;
        }

        let internal = self.internal_topics.iter().find(|(name, _)| name == topic);
        internal.map_or(self.other_topics, |(_, factor)| *factor)
    }
}

impl Controller {
    /// Gives the cluster its [`AUTO_REPLICATION`], unless it has one. An existing cluster would start to move data, so
    /// it gets the config only from `server.properties`.
    pub(super) fn initialize_auto_replication(&mut self, age: ClusterAge) {
        let layers = self.layers();
        let is_enabled = match layers.own_auto_replication() {
            _ if layers.cluster.contains_key(AUTO_REPLICATION) => return,
            Some(is_enabled) => is_enabled,
            None if age == ClusterAge::New => true,
            None => return,
        };

        self.set_config(ConfigResource::cluster(), AUTO_REPLICATION, Some(is_enabled.to_string()));
        self.apply_auto_replication();
        self.apply_election_config(None);
    }

    /// Adjusts the cluster-wide `min.insync.replicas` after [`AUTO_REPLICATION`] has changed.
    pub(super) fn apply_auto_replication(&mut self) {
        let layers = self.layers();
        if !layers.has_auto_replication() {
            return self.ensure_cluster_min_insync_replicas();
        }

        // Apache Kafka and earlier versions write this value although nobody has chosen it.
        if layers.cluster.get(MIN_INSYNC_REPLICAS).is_some_and(|value| value.trim() == "1") {
            self.set_config(ConfigResource::cluster(), MIN_INSYNC_REPLICAS, None);
        }
        if self.config.properties.contains_key(MIN_INSYNC_REPLICAS) {
            self.copy_min_insync_replicas();
        }
    }

    /// Returns the replication factor of a new topic for which nobody has chosen one. Brokers that are down count, so
    /// that the topic does not accept writes that only one of three brokers has.
    pub(super) fn automatic_replication_factor(&self) -> i16 {
        let brokers = self.placement_candidates().len();
        i16::try_from(brokers.clamp(1, SAFE_REPLICAS)).expect("the factor is small")
    }

    pub(super) fn growth(&self) -> Growth {
        let factor_if = |property: &str, factor: i16| {
            let key = broker::find(property).expect("the key is in the table of broker properties");
            let is_enabled = matches!(self.layers().effective(key, None), Some((ConfigValue::Boolean(true), _)));
            if is_enabled { usize::try_from(factor).unwrap_or(0) } else { 0 }
        };

        let mut internal_topics = Vec::new();
        for topic in CoordinatorTopic::ALL {
            let factor = topic.definition(&self.config).replication_factor;
            internal_topics.push((topic.name().into(), factor_if(topic.auto_replication_property(), factor)));
        }
        if self.config.registry.is_enabled {
            let factor = factor_if(SCHEMAS_AUTO_REPLICATION, RegistryConfig::REPLICATION_FACTOR);
            internal_topics.push((self.config.registry.topic.clone(), factor));
        }

        let other_topics = match self.config.default_replication_factor {
            _ if !self.layers().has_auto_replication() => 0,
            Some(factor) => usize::try_from(factor).unwrap_or(0),
            None => SAFE_REPLICAS,
        };
        Growth { internal_topics, other_topics }
    }

    /// Returns whether a partition wants a replica that a broker could take now.
    pub(super) fn is_growth_due(&self) -> bool {
        let open = Vec::from_iter(self.image.brokers.keys().copied().filter(|id| self.status(*id).is_last_resort()));
        if open.len() < 2 {
            return false;
        }

        let growth = self.growth();
        self.image.topics.iter().any(|topic| {
            topic
                .partitions
                .iter()
                .any(|partition| can_grow(partition, growth.wanted_replicas(&topic.name, partition), &open))
        })
    }

    /// Lets the balancer look at a new topic if it lacks replicas. The broker that has requested an internal topic may
    /// not have known of all brokers yet.
    pub(super) fn grow_new_topic(&mut self, name: &str) {
        let topic = self.image.topics.by_name(name).expect("the topic has just been created");
        let partition = &topic.partitions[0];
        if partition.replicas.len() >= self.image.brokers.len() {
            return;
        }

        if partition.replicas.len() < self.growth().wanted_replicas(name, partition) {
            self.balancer.check_growth();
        }
    }
}

fn can_grow(partition: &Partition, wanted_replicas: usize, open: &[NodeId]) -> bool {
    let replicas = partition.replicas.len().saturating_sub(partition.removing.len());
    replicas < wanted_replicas && open.iter().any(|node| !partition.replicas.contains(node))
}
