//! Removes what the console's sample traffic leaves in a cluster.

use std::time::{Duration, Instant};

use ottla_client::admin::{Results, TopicDescription};
use ottla_client::{Admin, ErrorCode};
use ottla_health::own::SAMPLE_PREFIX;

use super::topics::require_same_topics;
use crate::failure::Error;
use crate::plan::{Approved, ChangePlan, Facts};
use crate::{groups, sample};

/// How long the removal waits for the groups to become empty. A group that its members have left while it was forming
/// stays active until that rebalance times out.
const EMPTY_GROUP_TIMEOUT: Duration = Duration::from_secs(15);
const EMPTY_GROUP_INTERVAL: Duration = Duration::from_millis(250);

/// Deletes the sample's topic and groups.
#[derive(Debug)]
pub struct SampleRemoval {
    /// The topic, if it exists.
    pub topic: Option<TopicDescription>,
}

impl ChangePlan for SampleRemoval {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), Error> {
        require_same_topics(admin, self.topic.as_slice(), facts).await?;
        Ok(())
    }
}

impl Approved<SampleRemoval> {
    /// Deletes the topic, and returns the outcome for each group.
    ///
    /// A consumer cannot leave while it is joining, without a login, or after its process has ended, so this removes
    /// the sample's remaining members.
    ///
    /// # Errors
    /// Fails if the topic cannot be deleted, or the groups cannot be described.
    pub async fn apply(self, admin: &Admin) -> Result<Results<String, ()>, Error> {
        // The topic goes first, because that stops the clients if another console runs them.
        if let Some(topic) = &self.topic
            && let Err(error) = admin.delete_topic(&topic.name).await
            && error.code() != Some(ErrorCode::UnknownTopicOrPartition)
        {
            return Err(error.into());
        }

        let deadline = Instant::now() + EMPTY_GROUP_TIMEOUT;
        loop {
            remove_members(admin).await?;
            let deleted = groups::delete(admin, sample::groups(SAMPLE_PREFIX)).await;
            let has_members = deleted
                .values()
                .any(|it| it.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::NonEmptyGroup)));
            if !has_members || Instant::now() >= deadline {
                return Ok(deleted);
            }
            tokio::time::sleep(EMPTY_GROUP_INTERVAL).await;
        }
    }
}

/// Ignores the failures, because the deletion reports whatever remains.
async fn remove_members(admin: &Admin) -> Result<(), Error> {
    for (id, group) in groups::describe_each(admin, sample::groups(SAMPLE_PREFIX)).await? {
        let Ok(group) = group else { continue };
        for member in &group.members {
            if member.client_id.starts_with(SAMPLE_PREFIX) {
                let _ = admin.remove_group_member(&id, &group, &member.id).await;
            }
        }
    }
    Ok(())
}
