//! A topic that a simulation creates.

use std::sync::Arc;

use ottla_config::topic::hold::{HOLD_ACTIVE_MS, HOLD_GROUPS, Hold};
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};

/// A topic to be created.
#[derive(Debug, Clone)]
pub struct PlannedTopic {
    /// The topic name.
    pub name: Arc<str>,
    /// The number of partitions.
    pub partitions: i32,
    /// The number of replicas per partition.
    pub replication_factor: i16,
    /// The topic-level config overrides.
    pub configs: Vec<(&'static str, String)>,
}

impl PlannedTopic {
    /// Returns whether the topic has `cleanup.policy=compact`.
    #[must_use]
    pub fn is_compacted(&self) -> bool {
        self.configs.iter().any(|(name, value)| *name == "cleanup.policy" && value == "compact")
    }

    /// Returns whether the topic has `remote.storage.enable`.
    pub(crate) fn is_tiered(&self) -> bool {
        self.configs.iter().any(|(name, _)| *name == "remote.storage.enable")
    }

    /// Returns the groups for which retention waits.
    pub(crate) fn hold(&self) -> Option<Hold> {
        let groups = self.configs.iter().find(|(name, _)| *name == HOLD_GROUPS).map_or("", |(_, groups)| groups);
        Hold::parse(groups, self.setting(HOLD_ACTIVE_MS).map_or(0, i64::unsigned_abs))
    }

    /// Returns a numeric config override.
    pub(crate) fn setting(&self, key: &str) -> Option<i64> {
        self.configs.iter().find(|(name, _)| *name == key).and_then(|(_, value)| value.parse().ok())
    }

    /// Returns the topic's entry in a CreateTopics request.
    pub(crate) fn to_wire(&self) -> CreatableTopic {
        let config = |(name, value): &(&str, String)| CreatableTopicConfig {
            name: (*name).to_owned(),
            value: Some(value.clone()),
            ..Default::default()
        };
        CreatableTopic {
            name: self.name.to_string(),
            num_partitions: self.partitions,
            replication_factor: self.replication_factor,
            configs: self.configs.iter().map(config).collect(),
            ..Default::default()
        }
    }
}
