//! The topic that receives the records. `--create` creates it only after the input has been checked.

use ottla_client::ErrorCode;
use ottla_client::admin::{CreatedTopic, NewTopic};
use ottla_operations::changes::TopicCreation;
use ottla_operations::plan::Approved;
use ottla_operations::shell::Command;

use crate::context::Context;
use crate::error::{Error, Exit, Result};
use crate::topic;
use crate::units::plural;

#[derive(Debug)]
pub(super) enum Destination {
    Existing {
        partition_count: usize,
    },
    Missing {
        /// What the cluster would give a new topic.
        defaults: CreatedTopic,
        /// The highest partition that the input has named so far.
        last_partition: i32,
    },
}

impl Destination {
    /// Changes nothing. Fails if the topic neither exists nor can be created.
    pub(super) async fn find(name: &str, may_create: bool, cx: &Context) -> Result<Self> {
        match Self::existing(name, cx).await {
            Err(error) if error.exit() == Exit::NotFound && !may_create => {
                let create = cx.command_line(&Command::new("topic create").arg(name));
                return Err(error.hint(format!("add --create, or run `{create}`")));
            }
            Err(error) if error.exit() == Exit::NotFound => {}
            found => return found,
        }

        match unless_exists(name, cx.admin().await?.validate_topic(NewTopic::new(name)).await)? {
            Some(defaults) => Ok(Self::Missing { defaults, last_partition: 0 }),
            None => Self::existing(name, cx).await,
        }
    }

    /// Creates a missing topic, with more partitions than the default if the input needs them.
    pub(super) async fn create(&mut self, name: &str, cx: &Context) -> Result<()> {
        let Self::Missing { defaults, last_partition } = self else { return Ok(()) };

        let mut topic = NewTopic::new(name);
        if *last_partition >= defaults.partitions.unwrap_or(1) {
            topic = topic.partitions(last_partition.saturating_add(1));
        }

        let plan = Approved::without_review(TopicCreation::new(topic));
        let created = unless_exists(name, plan.apply(&cx.admin().await?).await)?;
        let partition_count = topic::find(cx, name).await?.partitions.len();
        if created.is_some() {
            cx.note(format!("Created topic \"{name}\" with {}.", plural(partition_count, "partition")));
        }

        *self = Self::Existing { partition_count };
        Ok(())
    }

    async fn existing(name: &str, cx: &Context) -> Result<Self> {
        Ok(Self::Existing { partition_count: topic::find(cx, name).await?.partitions.len() })
    }
}

/// Returns `None` if another client has created the topic in the meantime.
fn unless_exists(name: &str, result: ottla_client::Result<CreatedTopic>) -> Result<Option<CreatedTopic>> {
    match result {
        Ok(created) => Ok(Some(created)),
        Err(error) if error.code() == Some(ErrorCode::TopicAlreadyExists) => Ok(None),
        Err(error) => Err(Error::from(error).context(format!("cannot create topic \"{name}\""))),
    }
}
