//! `--replace`: takes a name over from the topic that has it, while clients keep re-creating that topic.

use std::fmt;
use std::io::{Write as _, stdout};
use std::time::Duration;

use anyhow::{anyhow, bail, ensure};
use ottla_client::{Admin, ErrorCode, Result};
use ottla_operations::restores::restore_id;
use ottla_operations::text::plural;
use ottla_operations::topics;
use ottla_operations::undo::Undo;
use ottla_protocol::ids::TopicId;
use ottla_restore::topic::{Definition, describe_if_exists};

/// How often a client may re-create the topic between its deletion and the creation of the hidden one.
const MAX_ATTEMPTS: usize = 20;
const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// The topic that has the target's name.
pub(super) struct Existing<'a> {
    name: &'a str,
    id: TopicId,
    /// `None` if a partition is offline.
    offsets: Option<u64>,
}

impl<'a> Existing<'a> {
    pub(super) async fn find(admin: &Admin, name: &'a str) -> Result<Option<Self>> {
        let Some(topic) = describe_if_exists(admin, name).await? else { return Ok(None) };
        let id = topic.id.ok_or(ErrorCode::UnknownTopicId)?;
        let offsets = topics::describe(admin, None, topic).await.offsets;
        Ok(Some(Self { name, id, offsets }))
    }

    /// Checks that the topic may be deleted. It can receive records at any time, so even an empty one needs a backup.
    pub(super) async fn check(&self, admin: &Admin, is_confirmed: bool) -> anyhow::Result<()> {
        let undo = Undo::read(admin).await;
        ensure!(
            matches!(undo, Undo::Possible(_) | Undo::Delayed),
            "--replace would delete {self}. {} Use --as, or stop its clients and delete it yourself",
            undo.describe()
        );
        ensure!(
            is_confirmed || self.offsets == Some(0),
            "--replace would delete {self}. Its records would not be in the restored topic. {} Pass --yes to confirm, \
             or use --as to keep both topics. If you have already restored this topic, do not repeat that",
            undo.describe()
        );

        Ok(())
    }
}

impl fmt::Display for Existing<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let offsets =
            self.offsets.map_or_else(|| "an unknown number of offsets".to_owned(), |count| plural(count, "offset"));
        write!(f, "the current topic {} ({}), which has {offsets}", self.name, self.id)
    }
}

/// Creates the hidden topic, after deleting any other with its name. Clients can then no longer re-create it.
pub(super) async fn take_name(
    admin: &Admin,
    restorer: &Admin,
    definition: &Definition<'_>,
    is_confirmed: bool,
) -> anyhow::Result<()> {
    let name = definition.name;
    for _ in 0..MAX_ATTEMPTS {
        if let Some(existing) = Existing::find(admin, name).await? {
            existing.check(admin, is_confirmed).await?;
            let deleted = admin.delete_topics_by_id(&[existing.id]).await;
            deleted.map_err(|error| anyhow!("cannot delete {existing}: {error}"))?;
            writeln!(
                stdout(),
                "Deleted {existing}. To get its records, restore it with --topic-id {} --as NEW.",
                existing.id
            )?;
        }

        // If the response was lost, the name is taken by the hidden topic itself.
        if definition.create(restorer).await? || restore_id(admin, name).await?.is_some() {
            return Ok(());
        }
        tokio::time::sleep(RETRY_BACKOFF).await;
    }

    bail!("clients keep re-creating the topic {name}. Stop them, and run the command again")
}

pub(super) fn name_taken(name: &str) -> anyhow::Error {
    anyhow!("the topic {name} exists. Choose another name with --as, or pass --replace to delete it")
}

/// Returns the id of the visible topic with this name.
pub(super) async fn topic_id(admin: &Admin, name: &str) -> Result<Option<TopicId>> {
    Ok(describe_if_exists(admin, name).await?.and_then(|topic| topic.id))
}
