//! Guards `ottla.restore.id`: a topic can get it only when it is created, and loses it only on purpose (ADR 0028).

use alloc::format;
use alloc::string::ToString as _;

use ottla_protocol::ErrorCode;

use super::Controller;
use crate::api::ApiError;
use crate::config::ConfigMap;
use crate::config::topic::restore::{RESTORE_ID, RESTORE_ID_PREFIX};
use crate::metadata::InternalTopic;

impl Controller {
    /// Checks the restore id of a new topic, if it has one.
    pub(super) fn check_new_restore(&self, topic: &str, overrides: &ConfigMap) -> Result<(), ApiError> {
        let Some(id) = overrides.get(RESTORE_ID) else { return Ok(()) };
        if !id.starts_with(RESTORE_ID_PREFIX) {
            let message = format!("Only `ottla restore --topic` sets {RESTORE_ID}. Create the topic without it.");
            return Err(ApiError::new(ErrorCode::InvalidConfig, message));
        }
        if InternalTopic::by_name(topic, &self.config).is_some() {
            let message = format!("Topic {topic} is internal, so it can only be restored with the whole cluster.");
            return Err(ApiError::new(ErrorCode::InvalidTopicException, message));
        }
        Ok(())
    }

    /// Removes the restore id from a topic's new overrides if it has been set to the topic's id, and rejects any other
    /// change to it. Configs are addressed by name, so a plain removal could publish another attempt's topic.
    pub(super) fn apply_restore_change(&self, topic: &str, overrides: &mut ConfigMap) -> Result<(), ApiError> {
        let new = overrides.get(RESTORE_ID).map(|id| id.as_str());
        if new == self.image.configs.restore_id(topic) {
            return Ok(());
        }
        let topic_id = self.image.topics.by_name(topic).map(|topic| topic.id.to_string());
        if new != topic_id.as_deref() {
            let message = format!(
                "Only the restore that has created topic {topic} changes {RESTORE_ID}. If it was interrupted, run \
                 `ottla restore --topic` again, or delete the topic."
            );
            return Err(ApiError::new(ErrorCode::InvalidConfig, message));
        }
        overrides.remove(RESTORE_ID);
        Ok(())
    }
}
