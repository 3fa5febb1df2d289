//! Moves and deletes the offsets of groups.

use ottla_client::admin::{GroupDescription, GroupType, OffsetSpec, Results, TopicDescription};
use ottla_client::{Admin, IsolationLevel, Offset, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};

use super::topics::require_same_topics;
use crate::failure::Error;
use crate::groups::{self, Offsets};
use crate::offsets;
use crate::plan::{Approved, ChangePlan, Facts};
use crate::seek::{Destination, Seek, Selection, commit_each, commit_removing_members, plan_seeks};

/// Moves groups to fixed offsets, so that they do not skip the records that are written later.
#[derive(Debug)]
pub struct OffsetReset {
    /// The groups, in the order of their selections.
    pub groups: Vec<GroupSeeks>,
    /// Whether the members are removed first. Otherwise, the brokers reject the reset of a group that has any.
    pub removes_members: bool,
    topics: Vec<TopicDescription>,
}

/// Where one group moves.
#[derive(Debug)]
pub struct GroupSeeks {
    /// The group id.
    pub group: String,
    /// One seek for each selected partition.
    pub seeks: Vec<Seek>,
    group_type: GroupType,
}

impl OffsetReset {
    /// Looks up the offsets of `destination`.
    ///
    /// # Errors
    /// Fails if the destination cannot be found, or if a shift has no committed offset to start from.
    pub async fn plan(admin: &Admin, selections: Vec<Selection>, destination: &Destination) -> Result<Self, Error> {
        let mut topics = admin.metadata().await?.topics;
        let names = OrdSet::from_iter(selections.iter().flat_map(|it| &it.partitions).map(|it| it.topic.clone()));
        topics.retain(|topic| names.contains(&topic.name));

        let seeks = Box::pin(plan_seeks(admin, &selections, destination)).await?;
        let mut groups = Vec::new();
        for (Selection { group, group_type, .. }, seeks) in selections.into_iter().zip(seeks) {
            groups.push(GroupSeeks { group, seeks, group_type });
        }
        Ok(Self { groups, removes_members: false, topics })
    }

    /// A consumer whose offset is before the start of the log follows `auto.offset.reset`, which may skip everything.
    async fn require_retained(&self, admin: &Admin, facts: &mut Facts) -> Result<(), Error> {
        let targets = Vec::from_iter(self.groups.iter().flat_map(|it| &it.seeks).filter_map(Seek::change));
        let partitions = Vec::from_iter(OrdSet::from_iter(targets.iter().map(|(partition, _)| partition.clone())));
        let starts = offsets::list(admin, &partitions, OffsetSpec::Earliest, IsolationLevel::ReadUncommitted).await;

        for (partition, offset) in targets {
            let start = starts.get(&partition).cloned().transpose()?.flatten();
            let is_retained = start.is_none_or(|start| start <= offset);
            facts.require(is_retained, || format!("offset {offset} of {partition} has been deleted"));
        }
        Ok(())
    }
}

impl ChangePlan for OffsetReset {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), Error> {
        require_same_topics(admin, &self.topics, facts).await?;
        self.require_retained(admin, facts).await?;

        // The members keep committing until they are removed.
        if self.removes_members {
            return Ok(());
        }

        let types = self.groups.iter().map(|it| (it.group.clone(), it.group_type)).collect();
        let mut current = groups::offsets_of_each(admin, types).await;
        for GroupSeeks { group, seeks, .. } in &self.groups {
            let offsets = current.remove(group).transpose()?.unwrap_or_default();
            let is_same = seeks.iter().all(|seek| {
                let partition = TopicPartition::new(seek.topic.clone(), seek.partition);
                offsets.get(&partition).map(Offset::get) == seek.committed_offset
            });
            facts.require(is_same, || offsets_have_changed(group));
        }
        Ok(())
    }
}

impl Approved<OffsetReset> {
    /// Commits the offsets. A failure does not stop the other groups.
    ///
    /// Returns for each group the outcome of each partition, and the [previous offsets](crate::seek::format_offsets) of
    /// those that have changed, so that the user can undo even a partial reset.
    pub async fn apply(&self, admin: &Admin) -> Vec<Result<(Results<TopicPartition, ()>, String), Error>> {
        if !self.removes_members {
            let plans = Vec::from_iter(self.groups.iter().map(|it| (it.group.as_str(), it.seeks.as_slice())));
            return commit_each(admin, &plans).await.into_iter().map(Ok).collect();
        }

        let mut outcomes = Vec::new();
        for GroupSeeks { group, seeks, .. } in &self.groups {
            outcomes.push(commit_removing_members(admin, group, seeks).await);
        }
        outcomes
    }
}

/// Deletes groups. The brokers reject that for a group with members.
#[derive(Debug)]
pub struct GroupDeletion {
    /// The offsets that each group loses.
    pub offsets: Results<String, Offsets>,
    groups: Vec<(String, GroupType)>,
}

impl GroupDeletion {
    /// Reads the offsets of groups that the caller has just described.
    pub async fn plan(admin: &Admin, groups: Vec<(String, GroupType)>) -> Self {
        Self { offsets: groups::offsets_of_each(admin, groups.clone()).await, groups }
    }
}

impl ChangePlan for GroupDeletion {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), Error> {
        for (group, current) in groups::offsets_of_each(admin, self.groups.clone()).await {
            if let Some(Ok(planned)) = self.offsets.get(&group) {
                facts.require(positions(planned) == positions(&current?), || offsets_have_changed(&group));
            }
        }
        Ok(())
    }
}

impl Approved<GroupDeletion> {
    /// Deletes the groups.
    pub async fn apply(self, admin: &Admin) -> Results<String, ()> {
        let ids = self.0.groups.into_iter().map(|(id, _)| id).collect();
        groups::delete(admin, ids).await
    }
}

/// Deletes a group's offsets in some partitions. A share group loses its state in their whole topics.
#[derive(Debug)]
pub struct OffsetDeletion {
    /// The group id.
    pub id: String,
    /// The group.
    pub group: GroupDescription,
    /// The offsets that it loses.
    pub offsets: OrdMap<TopicPartition, Option<Offset>>,
}

impl ChangePlan for OffsetDeletion {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<(), Error> {
        let current = groups::offsets(admin, &self.id, self.group.group_type).await?;
        let is_same = self.offsets.iter().all(|(partition, offset)| current.get(partition) == *offset);
        facts.require(is_same, || offsets_have_changed(&self.id));
        Ok(())
    }
}

impl Approved<OffsetDeletion> {
    /// Deletes the offsets.
    ///
    /// # Errors
    /// Fails if a member subscribes to one of the topics, or if a share group has members.
    pub async fn apply(self, admin: &Admin) -> ottla_client::Result<()> {
        let Self(OffsetDeletion { id, group, offsets }) = self;
        groups::delete_offsets(admin, &id, &group, offsets.into_keys().collect()).await
    }
}

fn positions(offsets: &Offsets) -> OrdMap<TopicPartition, Option<Offset>> {
    offsets.partitions().map(|partition| (partition.clone(), offsets.get(partition))).collect()
}

fn offsets_have_changed(group: &str) -> String {
    format!("the offsets of group {group} have changed")
}
