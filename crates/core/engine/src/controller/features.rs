//! Finalization of the cluster's feature levels (KIP-584).

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_protocol::messages::{FeatureLevelRecord, MetadataRecord};

use super::Controller;
use super::auto_replication::ClusterAge;
use crate::config::{ConfigMap, Layers, MIN_INSYNC_REPLICAS, broker, format_value};
use crate::metadata::{ConfigResource, ELR_VERSION, FEATURES, KRAFT_VERSION, ResourceType};

impl Controller {
    /// Writes a new cluster's first records: the bootstrap metadata from formatting if present, otherwise the latest
    /// level of every feature. The bootstrap metadata is either in `from_file`, or already in the image.
    pub(crate) fn bootstrap(&mut self, from_file: Vec<MetadataRecord>) {
        if !from_file.is_empty() {
            for record in from_file {
                self.emit(record);
            }
        } else if self.image.features.is_empty() {
            for feature in FEATURES.iter().filter(|feature| feature.name != KRAFT_VERSION) {
                let name = feature.name.to_string();
                self.emit(FeatureLevelRecord { name, feature_level: feature.max, ..Default::default() });
            }
        } else {
            for record in self.image.to_records() {
                self.emit_without_replay(record);
            }
        }

        self.initialize_auto_replication(ClusterAge::New);
        self.ensure_cluster_min_insync_replicas();
    }

    /// Returns whether ELR is enabled. If so, all brokers must use the same `min.insync.replicas`, because the
    /// controller relies on that value to maintain the ELR.
    pub(super) fn has_eligible_leader_replicas(&self) -> bool {
        self.image.feature_level(ELR_VERSION) > 0
    }

    /// With ELR enabled, makes `min.insync.replicas` the same on all brokers, as Apache Kafka does. Removes the
    /// broker-level overrides. If there is no cluster-level value yet, copies it from `server.properties`, unless
    /// the value is [automatic](super::auto_replication).
    pub(super) fn ensure_cluster_min_insync_replicas(&mut self) {
        if !self.has_eligible_leader_replicas() {
            return;
        }

        if !self.layers().has_auto_replication() {
            self.copy_min_insync_replicas();
        }

        let is_broker = |resource: &ConfigResource| resource.kind == ResourceType::Broker && !resource.name.is_empty();
        let overrides =
            self.image.configs.iter().filter(|(it, values)| is_broker(it) && values.contains_key(MIN_INSYNC_REPLICAS));
        for broker in overrides.map(|(resource, _)| resource.clone()).collect::<Vec<_>>() {
            self.set_config(broker, MIN_INSYNC_REPLICAS, None);
        }
    }

    /// Makes this node's `min.insync.replicas` the cluster-level value, unless there is one.
    pub(super) fn copy_min_insync_replicas(&mut self) {
        if !self.image.configs.get(&ConfigResource::cluster()).contains_key(MIN_INSYNC_REPLICAS) {
            let key = broker::find(MIN_INSYNC_REPLICAS).expect("the key is in the table of broker properties");
            let none = ConfigMap::new();
            let configured = Layers { broker: &none, cluster: &none, properties: &self.config.properties };
            let value = configured.effective(key, None).map(|(value, _)| format_value(key, &value));
            self.set_config(ConfigResource::cluster(), MIN_INSYNC_REPLICAS, value);
        }
    }
}
