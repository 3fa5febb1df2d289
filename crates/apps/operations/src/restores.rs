//! Topics that `ottla restore --topic` or a mirror has not finished, which the metadata omits (ADR 0028).

use ottla_client::admin::ConfigResource;
use ottla_client::{Admin, ErrorCode, Result};
use ottla_config::topic::restore::RESTORE_ID;

/// Explains why a topic that has a [`restore_id`] exists but is not listed.
pub const HIDDEN_TOPIC_HINT: &str =
    "it is hidden until its restore or its mirror is finished; see `ottla cluster health`";

/// Returns a topic's `ottla.restore.id`, which is the only client id that can see the topic. Returns `None` if the
/// topic does not exist or is not being restored.
///
/// # Errors
/// The topic's configs cannot be read.
pub async fn restore_id(admin: &Admin, topic: &str) -> Result<Option<String>> {
    let mut results = admin.describe_configs([ConfigResource::Topic(topic.into())]).await;
    match results.pop_first().map(|(_, result)| result) {
        Some(Ok(entries)) => Ok(entries.into_iter().find(|it| it.name == RESTORE_ID).and_then(|it| it.value)),
        Some(Err(error)) if error.code() != Some(ErrorCode::UnknownTopicOrPartition) => Err(error),
        Some(Err(_)) | None => Ok(None),
    }
}
