//! Protects the topics that hold the cluster's own state: only their owner removes records from them.
//!
//! A request that names such a topic is rejected if it could lose records. Broker defaults also apply to other topics,
//! so they are accepted, and [`InternalTopic::restrict`] keeps them from having that effect.

use alloc::format;

use ottla_protocol::ErrorCode;
use ottla_storage_api::log::LogConfig;

use super::coordinator_topics::CoordinatorTopic;
use crate::config::{ConfigMap, Layers, NodeConfig, Source, format_value, topic};
use crate::primitives::api_error::ApiError;

/// The name and the value of a topic config.
type Setting = (&'static str, &'static str);

const COMPACT: Setting = (topic::CLEANUP_POLICY.name, "compact");
const DELETE: Setting = (topic::CLEANUP_POLICY.name, "delete");
const NO_TIME_LIMIT: Setting = (topic::RETENTION_MS.name, "-1");
const NO_SIZE_LIMIT: Setting = (topic::RETENTION_BYTES.name, "-1");
const NO_TIERING: Setting = (topic::REMOTE_STORAGE_ENABLE.name, "false");
const FLUSH: Setting = (topic::FLUSH_MESSAGES.name, "1");

/// The lowest batch limit that the brokers' own topics inherit, so that a tiny default stops no commit and no upload.
const MIN_BATCH_LIMIT_BYTES: u32 = 8 << 10;

/// A topic with the cluster's own state. The protocol [marks](super::names::is_internal) only some of them as internal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum InternalTopic {
    Coordinator(CoordinatorTopic),
    /// The schema registry's topic, while the registry is enabled.
    Registry,
}

impl InternalTopic {
    pub(crate) fn by_name(name: &str, config: &NodeConfig) -> Option<Self> {
        if let Some(topic) = CoordinatorTopic::by_name(name) {
            return Some(Self::Coordinator(topic));
        }
        (config.registry.is_enabled && config.registry.topic == name).then_some(Self::Registry)
    }

    /// Turns off whatever would remove records that the owner needs, whichever config layer has asked for it.
    pub(super) fn restrict(self, log: &mut LogConfig, overrides: &ConfigMap) {
        log.cleanup_policy.compact &= self.required_configs().contains(&COMPACT);
        // Brokers load the other topics from their local logs. The registry's may have been tiered before it became
        // internal, and ending that would delete its remote records.
        if self != Self::Registry {
            log.tiering = None;
        }

        if self != Self::Registry && !overrides.contains_key(topic::MAX_MESSAGE_BYTES.name) {
            log.max_message_bytes = log.max_message_bytes.max(MIN_BATCH_LIMIT_BYTES);
        }
    }

    /// Checks a new topic, and adds the required configs that it would not inherit to `overrides`.
    pub(crate) fn prepare_creation(
        self,
        partitions: usize,
        overrides: &mut ConfigMap,
        layers: &Layers<'_>,
    ) -> Result<(), ApiError> {
        if self == Self::Registry && partitions != 1 {
            return Err(self.partition_count_error());
        }

        self.check_configs(&ConfigMap::new(), overrides, layers)?;
        for &(name, value) in self.required_configs() {
            if !is_effective((name, value), overrides, layers) {
                overrides.insert(name.into(), value.into());
            }
        }

        Ok(())
    }

    /// Rejects setting or removing an override if a required config then has another value. Only the changes count, so
    /// that a topic with several wrong configs can be fixed one config at a time.
    pub(crate) fn check_configs(self, old: &ConfigMap, new: &ConfigMap, layers: &Layers<'_>) -> Result<(), ApiError> {
        for &(name, value) in self.required_configs() {
            if old.get(name) != new.get(name) && !is_effective((name, value), new, layers) {
                return Err(self.error(ErrorCode::InvalidConfig, &format!("it must have {name}={value}.")));
            }
        }
        Ok(())
    }

    /// Rejects the topic's deletion with `code`, unless the operator has enabled it.
    pub(crate) fn check_deletion(self, code: ErrorCode, config: &NodeConfig) -> Result<(), ApiError> {
        if config.delete_internal_topic_enable {
            return Ok(());
        }

        let consequence = "it cannot be deleted. To give up its content, restart the controllers with \
                           ottla.delete.internal.topic.enable=true.";
        Err(self.error(code, consequence))
    }

    /// Returns the error for a request to add partitions.
    pub(crate) fn partition_count_error(self) -> ApiError {
        let consequence = match self {
            Self::Coordinator(topic) => &format!(
                "its partition count cannot be changed: it determines which partition stores each entry. Set {} \
                 before the topic is first used.",
                topic.partitions_property()
            ),
            Self::Registry => "it must have exactly one partition.",
        };
        self.error(ErrorCode::InvalidPartitions, consequence)
    }

    /// Returns the error for DeleteRecords. It is Apache Kafka's, where that rejects the request too.
    pub(crate) const fn delete_records_error(self) -> ErrorCode {
        match self {
            Self::Coordinator(_) => ErrorCode::InvalidTopicException,
            Self::Registry => ErrorCode::PolicyViolation,
        }
    }

    const fn required_configs(self) -> &'static [Setting] {
        match self {
            Self::Coordinator(CoordinatorTopic::Offsets | CoordinatorTopic::Transactions) | Self::Registry => {
                &[COMPACT, NO_TIERING]
            }
            Self::Coordinator(CoordinatorTopic::ShareState) => &[DELETE, NO_TIME_LIMIT, NO_SIZE_LIMIT, NO_TIERING],
            Self::Coordinator(CoordinatorTopic::RemoteLog) => {
                &[DELETE, NO_TIME_LIMIT, NO_SIZE_LIMIT, NO_TIERING, FLUSH]
            }
        }
    }

    fn error(self, code: ErrorCode, consequence: &str) -> ApiError {
        let content = match self {
            Self::Coordinator(CoordinatorTopic::Offsets) => "the groups and their offsets",
            Self::Coordinator(CoordinatorTopic::Transactions) => "the state of transactions",
            Self::Coordinator(CoordinatorTopic::ShareState) => "the state of share groups",
            Self::Coordinator(CoordinatorTopic::RemoteLog) => "the list of segments in tiered storage",
            Self::Registry => "the schema registry's schemas",
        };
        ApiError::new(code, format!("This internal topic holds {content}, so {consequence}"))
    }
}

fn is_effective((name, value): Setting, overrides: &ConfigMap, layers: &Layers<'_>) -> bool {
    let key = topic::find(name).expect("the required configs are in the topic config table");
    let effective = layers.effective(key, Some((overrides, Source::DynamicTopic)));
    effective.is_some_and(|(found, _)| format_value(key, &found) == value)
}
