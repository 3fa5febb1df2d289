//! Tells whether a topic's `cleanup.policy` lets a tombstone, a trim or retention delete anything.

use std::time::Duration;

use ottla_client::admin::{ConfigEntry, ConfigResource};
use ottla_client::{Admin, ErrorCode};
use ottla_config::topic;
use ottla_config::topic::hold::HOLD_GROUPS;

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

/// Returns the age beyond which a new record's own timestamp lets retention delete it at the next check. Returns `None`
/// if a topic with these `configs` keeps a record whatever its timestamp is.
#[must_use]
pub fn max_timestamp_age(configs: &[ConfigEntry]) -> Option<Duration> {
    let value = |name: &str| configs.iter().find(|entry| entry.name == name)?.value.as_deref();

    // `*` holds nothing in a topic that no group reads.
    let is_held = value(HOLD_GROUPS).is_some_and(|groups| !matches!(groups.trim(), "" | "*"));
    if is_held
        || !value(topic::CLEANUP_POLICY.name)?.contains("delete")
        || value(topic::MESSAGE_TIMESTAMP_TYPE.name)? != "CreateTime"
    {
        return None;
    }

    // -1 stands for no limit, and does not parse.
    value(topic::RETENTION_MS.name)?.parse().ok().map(Duration::from_millis)
}

/// Returns `None` if the topic's configs cannot be read. That is no error, because neither producing nor trimming needs
/// permission for it.
pub async fn read_configs(admin: &Admin, topic: &str) -> Option<Vec<ConfigEntry>> {
    let resource = ConfigResource::Topic(topic.into());
    let described = admin.limited_to(DETAIL_TIMEOUT).describe_configs([resource]).await;
    described.into_values().next()?.ok()
}

async fn read_policy(admin: &Admin, topic: &str) -> Option<String> {
    read_configs(admin, topic).await?.into_iter().find(|entry| entry.name == topic::CLEANUP_POLICY.name)?.value
}
