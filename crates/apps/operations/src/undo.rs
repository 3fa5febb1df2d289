//! Whether and how the deletion of a topic can be undone (ADR 0037).

use std::time::Duration;

use ottla_client::{Admin, ErrorCode, Result};
use ottla_collections::OrdMap;
use ottla_extension::hidden::is_restore_of;
use ottla_protocol::ids::TopicId;

use crate::backup::{DeletedTopic, backup_status};
use crate::shell::Command;
use crate::units::format_duration;

/// What the backup does for a topic that is deleted now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Undo {
    /// It keeps the topic for this many ms.
    Possible(u64),
    /// It keeps the topic once it no longer fails.
    Delayed,
    /// There is no backup.
    Impossible,
    /// Its status cannot be read, for this reason.
    Unknown(String),
}

impl Undo {
    /// Reads the status of the backup.
    pub async fn read(admin: &Admin) -> Self {
        match backup_status(admin).await {
            Ok(Some(status)) if status.retention_ms == 0 => Self::Impossible,
            Ok(Some(status)) if status.is_failing => Self::Delayed,
            Ok(Some(status)) => Self::Possible(status.retention_ms),
            Ok(None) => Self::Impossible,
            Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => Self::Impossible,
            Err(error) => Self::Unknown(error.to_string()),
        }
    }

    /// Returns the sentence that a user reads before confirming the deletion.
    #[must_use]
    pub fn describe(&self) -> String {
        match self {
            Self::Possible(ms) => {
                format!("The backup can undo this for {}.", format_duration(Duration::from_millis(*ms)))
            }
            Self::Delayed => {
                "The backup is failing, so this may not be undone in full until it works again.".to_owned()
            }
            Self::Impossible => "There is no backup that keeps deleted topics, so this cannot be undone.".to_owned(),
            Self::Unknown(reason) => format!("Only a backup can undo this, and its status cannot be read: {reason}."),
        }
    }
}

/// Removes the topics that a restore has brought back. The backup keeps those until they expire.
///
/// # Errors
/// The cluster's topics cannot be read.
pub async fn without_restored(admin: &Admin, mut deleted: Vec<DeletedTopic>) -> Result<Vec<DeletedTopic>> {
    if deleted.is_empty() {
        return Ok(deleted);
    }

    let metadata = admin.metadata().await?;
    let current = OrdMap::from_iter(metadata.topics.iter().filter_map(|topic| Some((&*topic.name, topic.id?))));
    deleted.retain(|topic| match (current.get(&*topic.name), TopicId::parse(&topic.id)) {
        (Some(current), Some(deleted)) => !is_restore_of(*current, deleted),
        _ => true,
    });
    Ok(deleted)
}

/// Returns the command that brings a deleted topic back, even if a client has re-created it. It lacks the flags that
/// select the cluster.
#[must_use]
pub fn undo_command(topic: &str, id: &str) -> Command {
    Command::new("restore").option("--topic", topic).option("--topic-id", id).flag("--replace")
}
