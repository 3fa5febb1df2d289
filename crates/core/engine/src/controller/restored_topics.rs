//! Guards `ottla.restore.id`: a topic can get it only when it is created, and loses it only on purpose (ADR 0028).

use alloc::format;
use alloc::string::{String, ToString as _};

use ottla_extension::hidden::{RESTORE_ID_PREFIX, restored_topic_id};
use ottla_extension::mirror::Access;
use ottla_extension::tags::{DELETED_TOPIC_ID_TAG, FIRST_EPOCH_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, TopicId};
use ottla_protocol::messages::create_topics_request::CreatableTopic;

use super::Controller;
use crate::api::ApiError;
use crate::config::ConfigMap;
use crate::config::topic::restore::{MIRROR_ACCESS, MIRROR_GENERATION, MIRROR_SOURCE_TOPICS, RESTORE_ID};
use crate::metadata::InternalTopic;

/// Leaves room for the elections and restores that follow.
const MAX_FIRST_EPOCH: i32 = 1 << 30;

/// Returns the leader epoch with which a new topic's partitions start. Only a restore can choose it.
pub(super) fn first_leader_epoch(topic: &CreatableTopic, overrides: &ConfigMap) -> Result<LeaderEpoch, ApiError> {
    if !overrides.contains_key(RESTORE_ID) {
        return Ok(LeaderEpoch::new(0));
    }

    match FIRST_EPOCH_TAG.try_read(&topic.unknown_tagged_fields) {
        Ok(None) => Ok(LeaderEpoch::new(0)),
        Ok(Some(epoch)) if epoch.get() <= MAX_FIRST_EPOCH => Ok(epoch),
        Ok(Some(_)) | Err(_) => {
            Err(ApiError::new(ErrorCode::InvalidRequest, "The first leader epoch is out of range."))
        }
    }
}

/// Returns the id of a new topic. It is `random`, unless the topic is a restore that undoes a deletion.
pub(super) fn new_topic_id(random: TopicId, topic: &CreatableTopic, overrides: &ConfigMap) -> TopicId {
    match DELETED_TOPIC_ID_TAG.read(&topic.unknown_tagged_fields) {
        Some(deleted) if overrides.contains_key(RESTORE_ID) => restored_topic_id(random, deleted),
        Some(_) | None => random,
    }
}

/// Rejects a change that lowers or removes a mirror's generation. A late request would let a fenced process write again.
pub(super) fn check_generation(current: &ConfigMap, new: &ConfigMap) -> Result<(), ApiError> {
    let generation = |overrides: &ConfigMap| overrides.get(MIRROR_GENERATION)?.trim().parse::<i64>().ok();
    if generation(new) < generation(current) {
        return Err(ApiError::new(ErrorCode::InvalidConfig, format!("{MIRROR_GENERATION} can only increase.")));
    }
    Ok(())
}

/// Keeps the configs of a mirror to its unpublished topics, and a failed copy from becoming readable again. A late
/// request must not undo either.
pub(super) fn limit_mirror_configs(current: &ConfigMap, new: &mut ConfigMap) {
    if !new.contains_key(RESTORE_ID) {
        new.remove(MIRROR_ACCESS);
        new.remove(MIRROR_SOURCE_TOPICS);
    } else if Access::of_config(current.get(MIRROR_ACCESS).map(String::as_str)) == Access::Failed {
        new.insert(MIRROR_ACCESS.into(), Access::Failed.name().into());
    }
}

impl Controller {
    /// Checks the restore id of a new topic, if it has one.
    pub(super) fn check_new_restore(&self, topic: &str, overrides: &ConfigMap) -> Result<(), ApiError> {
        let Some(id) = overrides.get(RESTORE_ID) else { return Ok(()) };
        if !id.starts_with(RESTORE_ID_PREFIX) {
            let message = format!("Only a restore or a mirror sets {RESTORE_ID}. Create the topic without it.");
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
                "Only the restore or the mirror that has created topic {topic} changes {RESTORE_ID}. If it was \
                 interrupted, run its command again, or delete the topic."
            );
            return Err(ApiError::new(ErrorCode::InvalidConfig, message));
        }

        overrides.remove(RESTORE_ID);
        Ok(())
    }
}
