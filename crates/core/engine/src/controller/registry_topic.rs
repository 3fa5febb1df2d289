//! Protects the schema registry's topic from changes that cannot be undone.
//!
//! If the topic lost records, the registry would reuse their schema ids, and consumers would decode old records with
//! the wrong schemas.

use alloc::format;

use ottla_protocol::ErrorCode;

use super::Controller;
use crate::api::ApiError;
use crate::config::ConfigMap;
use crate::metadata::ConfigResource;

impl Controller {
    /// Rejects `action` with `code` if the registry is enabled and `topic` is its topic. `action` completes the phrase
    /// "you are not allowed to".
    pub(super) fn protect_registry_topic(&self, topic: &str, action: &str, code: ErrorCode) -> Result<(), ApiError> {
        if !self.config.registry.is_enabled || self.config.registry.topic != topic {
            return Ok(());
        }
        let message = format!(
            "Topic {topic} holds the schema registry's schemas, so you are not allowed to {action}. To do so anyway, \
             restart the controllers with --no-registry (ottla.registry.enable=false)."
        );
        Err(ApiError::new(code, message))
    }

    /// Rejects new overrides that would subject the registry's topic to retention. Other changes remain possible, so
    /// that a topic with the wrong policy can be fixed.
    pub(super) fn protect_registry_records(&self, topic: &str, overrides: &ConfigMap) -> Result<(), ApiError> {
        let has_retention = |overrides| self.layers().topic_config(overrides).log.cleanup_policy.delete;
        if topic != self.config.registry.topic
            || !has_retention(overrides)
            || has_retention(self.image.configs.get(&ConfigResource::topic(topic)))
        {
            return Ok(());
        }
        self.protect_registry_topic(topic, "add delete to its cleanup.policy", ErrorCode::InvalidConfig)
    }
}
