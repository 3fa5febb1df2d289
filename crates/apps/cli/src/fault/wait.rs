//! The states of a group that a test can wait for. Each is both a command and a body of `POST /wait`.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use clap::Subcommand;
use futures_util::FutureExt as _;
use ottla_client::admin::{GroupDescription, GroupType, MemberDescription, Metadata, OffsetSpec};
use ottla_client::{Admin, Offset, TopicPartition};
use ottla_collections::OrdSet;
use ottla_operations::records::next_record_offset;
use ottla_protocol::ids::TopicId;
use serde::{Deserialize, Serialize};

use super::members::{STABLE, describe, offsets};
use super::partitions::{POLL_INTERVAL, list_offsets};
use crate::error::{Error, Result};
use crate::own_cluster::OwnCluster;
use crate::units::plural;

const DEFAULT_TIMEOUT_MS: u32 = 30_000;
/// The first check gets at least this long, so that a short timeout asks for the current state.
const FIRST_CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// What the nodes have seen of the consumers' fetches, which no Kafka API reports.
pub trait Fetches: Sync {
    /// Receives the client ids of a stable group by member id. If the group has changed, only later fetches count.
    fn on_stable(&self, group: &str, members: BTreeMap<String, String>);

    /// Counts the open consumers with this client id that have fetched from a partition.
    fn fetchers(&self, client_id: &str, topic: TopicId, partition: i32) -> usize;

    /// Returns whether such a consumer has not fetched from the partition since it got OFFSET_OUT_OF_RANGE.
    fn is_out_of_range(&self, client_id: &str, topic: TopicId, partition: i32) -> bool;
}

/// A state of a group.
#[derive(Debug, Subcommand, Serialize, Deserialize)]
#[serde(tag = "until", rename_all = "snake_case", deny_unknown_fields)]
pub enum Condition {
    /// Wait until a group has its partitions, and will receive the next record.
    #[command(name = "wait-assigned")]
    Assigned {
        /// The group.
        group: String,
        /// Also wait for at least this many members.
        #[arg(long, value_name = "N")]
        members: Option<usize>,
        /// Fail after this many ms [default: 30000].
        #[arg(long, value_name = "MS")]
        timeout_ms: Option<u32>,
    },
    /// Wait until a group has committed or acknowledged all records.
    #[command(name = "wait-caught-up")]
    CaughtUp {
        /// The group.
        group: String,
        /// Only those of this topic.
        #[arg(long)]
        topic: Option<String>,
        /// Fail after this many ms [default: 30000].
        #[arg(long, value_name = "MS")]
        timeout_ms: Option<u32>,
    },
}

/// A group at one moment.
struct Snapshot<'a> {
    admin: &'a Admin,
    id: &'a str,
    group: GroupDescription,
    offsets: BTreeMap<TopicPartition, Offset>,
    metadata: Metadata,
}

impl Condition {
    /// Waits until the condition holds, and returns a sentence that says so.
    ///
    /// # Errors
    /// Says what was still missing at the timeout.
    pub async fn wait(&self, cluster: OwnCluster<'_>, fetches: &dyn Fetches) -> Result<String, String> {
        let timeout = self.timeout();
        let deadline = tokio::time::Instant::now() + timeout;
        let admin = cluster.admin().await.map_err(|error| error.to_string())?;

        let mut check_deadline = deadline.max(tokio::time::Instant::now() + FIRST_CHECK_TIMEOUT);
        let mut missing = "the cluster does not respond".to_owned();
        loop {
            let check = self.check(&admin, cluster.client_id, fetches).boxed();
            match tokio::time::timeout_at(check_deadline, check).await {
                Ok(Ok(message)) => return Ok(message),
                Ok(Err(error)) => missing = error.to_string(),
                Err(_) => return Err(format!("after {} ms, {missing}", timeout.as_millis())),
            }

            check_deadline = deadline;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    pub(super) fn timeout(&self) -> Duration {
        let (Self::Assigned { timeout_ms, .. } | Self::CaughtUp { timeout_ms, .. }) = self;
        Duration::from_millis(timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS).into())
    }

    async fn check(&self, admin: &Admin, own_client_id: &str, fetches: &dyn Fetches) -> Result<String> {
        let (Self::Assigned { group: id, .. } | Self::CaughtUp { group: id, .. }) = self;
        let group = describe(admin, id).await?;
        if group.members.iter().any(|it| group.state != STABLE || it.client_id == own_client_id) {
            return Err(Error::usage(format!("the group {id} is rebalancing; do its consumers poll?")));
        }

        let offsets = offsets(admin, id, group.group_type).await?;
        let snapshot = Snapshot { admin, id, group, offsets, metadata: admin.metadata().await? };
        match self {
            Self::Assigned { members, .. } => snapshot.check_assigned(members.unwrap_or(1), fetches).await,
            Self::CaughtUp { topic, .. } => snapshot.check_caught_up(topic.as_deref()).await,
        }
    }
}

impl Snapshot<'_> {
    async fn check_assigned(&self, members: usize, fetches: &dyn Fetches) -> Result<String> {
        let Self { id, group, metadata, .. } = self;
        if group.members.len() < members {
            return Err(Error::usage(format!("the group {id} has {} of {members} members", group.members.len())));
        }

        fetches.on_stable(id, group.members.iter().map(|it| (it.id.clone(), it.client_id.clone())).collect());

        let partitions = self.remaining(&self.subscription()).await?;
        let mut all_members = Vec::new();
        for (partition, _, is_committed) in &partitions {
            let is_owner = |it: &&MemberDescription| it.assignment.iter().flatten().any(|own| own == partition);
            let owner = group.members.iter().find(is_owner);
            let client_id = &owner.ok_or_else(|| Error::usage(format!("no member of {id} has {partition}")))?.client_id;
            let topic = metadata.topic(&partition.topic).and_then(|it| it.id).unwrap_or_default();
            if *is_committed && !fetches.is_out_of_range(client_id, topic, partition.partition.get()) {
                continue;
            }

            // A consumer that has yet to look up the latest offset would miss the next record.
            let fetchers = fetches.fetchers(client_id, topic, partition.partition.get());
            if fetchers == 0 || group.group_type == GroupType::Share {
                return Err(Error::usage(format!("{client_id} has not fetched from {partition}; does it poll?")));
            }

            if all_members.is_empty() {
                all_members = self.fetching_members().await?;
            }

            // A Fetch names no group, so all owners with this client id must have fetched.
            let owners = all_members.iter().filter(is_owner).filter(|it| it.client_id == *client_id).count();
            if fetchers < owners {
                return Err(Error::usage(format!(
                    "{owners} groups read {partition} with the client id {client_id}, and not all have fetched; \
                     give each its own client.id"
                )));
            }
        }

        Ok(format!("The group {id} has {}.", plural(partitions.len(), "partition")))
    }

    /// Returns the members of all groups that use Fetch. Fails if a group cannot be read, because its fetches would
    /// then count for this group.
    async fn fetching_members(&self) -> Result<Vec<MemberDescription>> {
        let mut ids = Vec::new();
        for listed in self.admin.list_groups().await?.into_values() {
            ids.extend(listed?.into_iter().filter(|it| it.state.as_deref() != Some("Empty")).map(|it| it.id));
        }

        let mut members = Vec::new();
        for (id, group) in self.admin.describe_groups(ids).await {
            let group = group.map_err(|error| Error::from(error).context(format!("cannot describe the group {id}")))?;
            if group.group_type != GroupType::Share {
                members.extend(group.members);
            }
        }

        Ok(members)
    }

    async fn check_caught_up(&self, topic: Option<&str>) -> Result<String> {
        let Self { admin, id, group, .. } = self;
        let topics = match topic {
            Some(topic) => OrdSet::from([topic]),
            None if group.members.is_empty() => self.offsets.keys().map(|it| &*it.topic).collect(),
            None => self.subscription(),
        };

        for (partition, offsets, _) in self.remaining(&topics).await? {
            if offsets.is_empty() {
                continue;
            }

            let next = next_record_offset(admin, &partition, offsets.start.get()).boxed();
            if let Some(offset) =
                next.await.map_err(|error| Error::usage(format!("cannot read {partition}: {error}")))?
            {
                return Err(Error::usage(format!("the group {id} has not committed offset {offset} of {partition}")));
            }
        }

        Ok(format!("The group {id} has caught up."))
    }

    /// Returns the offsets of each partition that the group has yet to commit, and whether they start at its committed
    /// offset. If that is missing or out of range, they are the whole log.
    async fn remaining(&self, topics: &OrdSet<&str>) -> Result<Vec<(TopicPartition, Range<Offset>, bool)>> {
        let partitions = self.partitions(topics)?;
        let starts = list_offsets(self.admin, &partitions, OffsetSpec::Earliest).await?;

        let ends = list_offsets(self.admin, &partitions, OffsetSpec::Latest).await?;
        let mut remaining = Vec::new();
        for ((partition, start), end) in starts.into_iter().zip(ends.into_values()) {
            let mut committed = self.offsets.get(&partition).copied();
            if self.group.group_type == GroupType::Share {
                // A share group continues at the log start offset, whatever its `share.auto.offset.reset` is.
                committed = committed.map(|offset| offset.max(start));
            }

            let valid = committed.filter(|offset| (start..=end).contains(offset));
            remaining.push((partition, valid.unwrap_or(start)..end, valid.is_some()));
        }

        Ok(remaining)
    }

    /// Includes the assigned topics, because a subscription by pattern names none.
    fn subscription(&self) -> OrdSet<&str> {
        let mut topics = OrdSet::new();
        for member in &self.group.members {
            topics.extend(member.subscription.iter().map(|topic| &**topic));
            topics.extend(member.assignment.iter().flatten().map(|it| &*it.topic));
        }
        topics
    }

    /// Fails if there are none, because a wait must not succeed on a misspelled name.
    fn partitions(&self, topics: &OrdSet<&str>) -> Result<Vec<TopicPartition>> {
        let existing = topics.iter().filter_map(|topic| self.metadata.topic(topic));
        let partitions = Vec::from_iter(existing.flat_map(|topic| topic.topic_partitions()));
        match topics.first() {
            None => Err(Error::usage(format!("the group {} has no partitions", self.id))),
            Some(topic) if partitions.is_empty() => Err(Error::usage(format!("the topic {topic} does not exist"))),
            Some(_) => Ok(partitions),
        }
    }
}
