//! Tells whether a topic's `cleanup.policy` lets a tombstone, a trim or retention delete anything.

use ottla_client::admin::ConfigResource;
use ottla_client::{Admin, ErrorCode};
use ottla_config::topic;

use crate::DETAIL_TIMEOUT;
use crate::failure::{Failure, Rejection};

/// Returns a warning if a tombstone deletes nothing from `topic`, because the topic is not compacted.
pub async fn warn_if_not_compacted(admin: &Admin, topic: &str) -> Option<String> {
    let policy = read_policy(admin, topic).await?;
    (!policy.contains("compact")).then(|| {
        format!(
            "topic \"{topic}\" is not compacted, so a tombstone deletes nothing: the key's earlier records stay until \
             retention or a trim deletes them"
        )
    })
}

/// Checks that the brokers will accept a trim of `topic`, so that no plan promises what they reject.
///
/// # Errors
/// The topic is known to be only compacted.
pub async fn check_trimmable(admin: &Admin, topic: &str) -> Result<(), Rejection> {
    let policy = read_policy(admin, topic).await.unwrap_or_default();
    if policy.contains("compact") && !policy.contains("delete") { Err(not_trimmable()) } else { Ok(()) }
}

pub(crate) fn not_trimmable() -> Rejection {
    Rejection::new(Failure::Conflict, "the topic's cleanup.policy does not include \"delete\"")
        .code(ErrorCode::PolicyViolation)
}

/// Returns `None` if the topic's configs cannot be read. That is no error, because neither producing nor trimming needs
/// permission for it.
async fn read_policy(admin: &Admin, topic: &str) -> Option<String> {
    let resource = ConfigResource::Topic(topic.into());
    let described = admin.limited_to(DETAIL_TIMEOUT).describe_configs([resource]).await;

    let entries = described.into_values().next()?.ok()?;
    entries.into_iter().find(|entry| entry.name == topic::CLEANUP_POLICY.name)?.value
}
