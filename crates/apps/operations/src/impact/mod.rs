//! How much data a destructive change deletes, and which consumer groups it affects.
//!
//! The counts are upper bounds, because they count offsets, which include compacted records and transaction markers.

mod restore_points;
mod retention;
mod space;

use std::cmp::Reverse;
use std::time::Duration;

use ottla_client::admin::{ConfigResource, GroupDescription, Metadata, OffsetSpec};
use ottla_client::{Admin, ErrorCode, IsolationLevel, Offset, Result, TopicPartition};
use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_config::{Cost, cost};
use schemars::JsonSchema;
use serde::Serialize;

use self::retention::Sizes;
use self::space::DeletedBytes;
pub use self::space::FreedSpace;
use crate::backup::backup_status;
use crate::configs::{ConfigChange, TIERING};
use crate::diagnostics::tiered_sizes;
use crate::groups::Offsets;
use crate::hold::Holders;
use crate::offsets::{self, Position, locate};
use crate::seek::{Trim, plan_trim};
use crate::text::{abbreviate, format_count, plural};
use crate::topics::{is_tiered, partition_sizes};
use crate::undo::Undo;
use crate::units::{format_bytes, format_duration};
use crate::{DETAIL_TIMEOUT, groups, now_ms};

const UNKNOWN_SPACE: &str = "A leader does not report how much space this frees. Apache Kafka frees only whole \
    segments (segment.bytes), so that can be none.";

/// The effect of a destructive change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Impact {
    /// What is deleted, in full sentences.
    pub summary: Vec<String>,
    /// The affected groups among those that the user may describe, active ones first.
    pub groups: Vec<AffectedGroup>,
    /// Whether `groups` is the result of a search for all groups that lose records. Otherwise it says nothing.
    pub has_checked_groups: bool,
    /// What could not be counted, and why.
    pub warnings: Vec<String>,
    /// The space that a trim frees, if it is known. The summary includes it.
    #[serde(skip)]
    pub freed: Option<FreedSpace>,
}

/// A group that loses records.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct AffectedGroup {
    /// The group id.
    pub group: String,
    /// The number of its members.
    pub member_count: usize,
    /// The number of offsets that may be deleted before the group has consumed them.
    pub unread_records: u64,
}

impl Impact {
    /// Measures the deletion of whole topics. It affects every group that consumes them.
    ///
    /// # Errors
    /// Fails if no broker returns the metadata.
    pub async fn of_deletion(admin: &Admin, topics: &[&str]) -> Result<Self> {
        let metadata = admin.metadata().await?;
        let all = admin.metadata_with_hidden_topics().await?;
        let admin = &admin.limited_to(DETAIL_TIMEOUT);
        let mut impact = Self::default();

        let hidden =
            Vec::from_iter(topics.iter().filter(|name| all.topic(name).is_some() && metadata.topic(name).is_none()));
        if !hidden.is_empty() {
            let names = abbreviate(&hidden);
            impact.say(format!("This deletes all records that are hidden in {names}. No backup can undo that."));
            if hidden.len() == topics.len() {
                return Ok(impact);
            }
        }

        let topics = topics.iter().filter_map(|name| metadata.topic(name));
        let partitions = Vec::from_iter(topics.flat_map(|topic| topic.topic_partitions()));
        let plan = impact.plan(admin, &metadata, &partitions, Position::Latest).await;

        let sizes = read_sizes(admin, &partitions).await;
        impact.summarize("This deletes", &plan, plan.iter().map(|it| sizes.get(&it.topic_partition()).copied()));
        impact.summary.push(Undo::read(admin).await.describe());
        impact.add_groups(admin, &partitions, &plan).await;
        Ok(impact)
    }

    /// Measures a trim. It affects the groups that have not consumed the deleted records.
    pub async fn of_trim(admin: &Admin, plan: &[Trim]) -> Self {
        let admin = &admin.limited_to(DETAIL_TIMEOUT);
        let mut impact = Self::default();
        let bytes = DeletedBytes::read(admin, plan).await;
        impact.summarize("This deletes", plan, plan.iter().map(|it| bytes.total(it)));

        if plan.iter().any(|trim| trim.deleted_records > 0) {
            impact.freed = bytes.freed(admin, plan).await;
            impact.say(impact.freed.map_or_else(|| UNKNOWN_SPACE.to_owned(), FreedSpace::describe));
        }

        impact.add_lagging_groups(admin, plan).await;
        impact
    }

    /// Measures config changes of a topic, or of a broker or the cluster with the topics that inherit them. Returns
    /// `None` unless a change [is destructive](ConfigChange::is_destructive).
    ///
    /// # Errors
    /// Fails if no broker returns the metadata.
    pub async fn of_configs(
        admin: &Admin,
        resource: &ConfigResource,
        changes: &[ConfigChange],
    ) -> Result<Option<Self>> {
        if !changes.iter().any(ConfigChange::is_destructive) {
            return Ok(None);
        }

        let mut impact = Self::default();
        if changes.iter().any(is_counted) {
            impact = Self::of_cleanup(admin, resource, changes).await?;
        }

        for change in changes {
            if let Some(operation) = change.bypassed_operation() {
                impact
                    .say(format!("{} is the state of {operation}. A change by hand bypasses its checks.", change.name));
            }

            if let Some(risk) = change.cost().risk()
                && !is_counted(change)
            {
                impact.say(risk.consequence.to_owned());
                impact.has_checked_groups &= !change.cost().risks_records();
            }
        }

        if changes.iter().any(|change| matches!(change.cost(), Cost::RestorePoints(_))) {
            impact.add_restore_points(admin, changes).await;
        }
        Ok(Some(impact))
    }

    /// Counts the records that retention, compaction and the end of tiering delete.
    async fn of_cleanup(admin: &Admin, resource: &ConfigResource, changes: &[ConfigChange]) -> Result<Self> {
        let metadata = admin.metadata().await?;
        let admin = &admin.limited_to(DETAIL_TIMEOUT);
        let mut impact = Self::default();
        let policies = retention::changed_policies(admin, &metadata, resource, changes, &mut impact.warnings).await;
        let sizes = read_sizes(admin, &Vec::from_iter(policies.values().flatten().cloned())).await;

        let mut expired = Vec::new();
        let mut expired_bytes = Vec::new();
        let mut compacted = Vec::new();
        let mut at_risk = Vec::new();
        let mut held_records = 0_u64;
        let mut ages_ms = Vec::new();
        for (policy, partitions) in &policies {
            let plan = impact.plan(admin, &metadata, partitions, policy.first_retained()).await;
            if policy.retention.max_bytes.is_some() && partitions.iter().any(|it| !sizes.contains_key(it)) {
                impact.warnings.push("retention.bytes is not counted where the size is unknown".to_owned());
            }

            if policy.starts_compacting {
                compacted.extend(plan.iter().map(|it| it.kept_records));
            }

            let holders = match &policy.retention.hold {
                Some(hold) => Holders::read(admin, hold, &mut impact.warnings).await,
                None => Holders::default(),
            };
            let aged = Vec::from_iter(plan.iter().map(|trim| keeping_held(trim, &holders)));
            let bytes = DeletedBytes::read(admin, &aged).await;
            if aged.iter().any(|trim| trim.deleted_records > 0) {
                ages_ms.extend(policy.retention.max_age_ms);
            }

            for (trim, aged) in plan.into_iter().zip(&aged) {
                let unheld = policy.limit_size(trim, &sizes);
                let trim = keeping_held(&unheld, &holders);
                held_records = held_records.saturating_add(unheld.deleted_records - trim.deleted_records);

                let excess_bytes = if trim.deleted_records > 0 { policy.excess_bytes(&trim, &sizes) } else { None };
                expired_bytes.push(bytes.total(aged).max(excess_bytes));

                // Compaction may remove any record that a group has not read yet.
                at_risk.push(if policy.starts_compacting { whole_log(&trim) } else { trim.clone() });
                expired.push(trim);
            }
        }

        let untiered = if let ConfigResource::Topic(name) = resource
            && changes.iter().any(|change| change.cost() == cost::TIERING)
        {
            metadata.topic(name)
        } else {
            None
        };

        if let Some(topic) = untiered {
            let plan = impact.plan_local_start(admin, &metadata, &Vec::from_iter(topic.topic_partitions())).await;
            impact.summarize("Turning tiering off deletes", &plan, [None].into_iter());
            at_risk.extend(plan);
        }

        if untiered.is_none() || !policies.is_empty() {
            let subject = if ages_ms.is_empty() { "Retention will now delete" } else { "Retention will delete" };
            impact.summarize(subject, &expired, expired_bytes.into_iter());
        }

        // The counts go by the timestamps, which can be much earlier than the arrivals.
        for age in ages_ms.into_iter().map(|ms| format_duration(Duration::from_millis(ms))) {
            impact.say(format!("A segment goes {age} after its last record has arrived."));
        }

        if held_records > 0 {
            let records = plural(held_records, "unread record");
            impact.say(format!(
                "The hold keeps up to {records} beyond the retention, until its groups have read them or a disk fills."
            ));
        }

        if !compacted.is_empty() {
            let records = plural(compacted.into_iter().fold(0, u64::saturating_add), "record");
            impact.summary.push(format!("Of up to {records}, compaction will keep only the last one of each key."));
        }

        impact.add_lagging_groups(admin, &at_risk).await;
        Ok(impact)
    }

    async fn add_restore_points(&mut self, admin: &Admin, changes: &[ConfigChange]) {
        match backup_status(&admin.limited_to(DETAIL_TIMEOUT)).await {
            Ok(Some(backup)) => {
                for sentence in changes.iter().filter_map(|change| restore_points::describe(change, &backup, now_ms()))
                {
                    self.say(sentence);
                }
            }
            Ok(None) => self.say("Backups are off, so no restore point is lost until they are turned on.".to_owned()),
            // Apache Kafka makes no backups.
            Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => {}
            Err(error) => self.warnings.push(format!("cannot tell which restore points are lost: {error}")),
        }
    }

    /// Adds a sentence to the summary, unless another change has the same effect.
    fn say(&mut self, sentence: String) {
        if !self.summary.contains(&sentence) {
            self.summary.push(sentence);
        }
    }

    /// Finds the groups that consume these partitions.
    pub(crate) async fn consumers(admin: &Admin, partitions: &[TopicPartition]) -> Self {
        let mut impact = Self::default();
        impact.add_groups(&admin.limited_to(DETAIL_TIMEOUT), partitions, &[]).await;
        impact
    }

    /// Plans to trim the partitions at a position within their logs, and warns about those that it cannot read.
    async fn plan(
        &mut self,
        admin: &Admin,
        metadata: &Metadata,
        partitions: &[TopicPartition],
        position: Position,
    ) -> Vec<Trim> {
        let is_online =
            |name: &&TopicPartition| metadata.partition(name).is_some_and(|partition| partition.leader.is_some());
        let located = locate(admin, &Vec::from_iter(partitions.iter().filter(is_online).cloned()), position).await;
        let why = located.values().find_map(|it| Some(it.as_ref().err()?.to_string()));

        let located = OrdMap::from_iter(located.into_iter().filter_map(|(name, it)| Some((name, it.ok()?))));
        let missing = Vec::from_iter(partitions.iter().filter(|it| !located.contains_key(it)));
        if !missing.is_empty() {
            let why = why.unwrap_or_else(|| "no leader".to_owned());
            self.warnings.push(format!("the counts omit {}: {why}", abbreviate(&missing)));
        }

        plan_trim(&located).expect("the start, the end and a time are within the log")
    }

    /// Plans to delete the records that are only remote. If a leader does not say which those are, all count.
    async fn plan_local_start(
        &mut self,
        admin: &Admin,
        metadata: &Metadata,
        partitions: &[TopicPartition],
    ) -> Vec<Trim> {
        let starts = offsets::list(admin, partitions, OffsetSpec::EarliestLocal, IsolationLevel::ReadUncommitted).await;
        let mut plan = self.plan(admin, metadata, partitions, Position::Latest).await;
        for trim in &mut plan {
            let Some(Ok(Some(start))) = starts.get(&trim.topic_partition()) else { continue };
            trim.kept_records = Offset::new(trim.new_log_start_offset).distance_from(*start).min(trim.deleted_records);
            trim.deleted_records -= trim.kept_records;
            trim.new_log_start_offset = trim.log_start_offset.saturating_add_unsigned(trim.deleted_records);
        }

        plan
    }

    /// Adds the totals to the summary. `sizes` has the bytes that each trim deletes, if they are known.
    fn summarize(&mut self, subject: &str, plan: &[Trim], sizes: impl Iterator<Item = Option<u64>>) {
        let total = |count: fn(&Trim) -> u64| plan.iter().map(count).fold(0, u64::saturating_add);
        let deleted = total(|it| it.deleted_records);
        let kept = total(|it| it.kept_records);
        let size_bytes = crate::total(sizes);
        let size = size_bytes.map(|bytes| format!(" (about {})", format_bytes(bytes))).unwrap_or_default();

        let rest = if self.warnings.is_empty() { "" } else { ", not counting what could not be read" };
        self.summary.push(match (deleted, kept) {
            (0, _) => format!("{subject} no records{rest}."),
            (_, 0) => format!("{subject} all records: up to {}{size}{rest}.", format_count(deleted)),
            _ => format!(
                "{subject} up to {} of {}{size}{rest}.",
                format_count(deleted),
                plural(deleted.saturating_add(kept), "record")
            ),
        });
    }

    async fn add_lagging_groups(&mut self, admin: &Admin, plan: &[Trim]) {
        self.has_checked_groups = true;

        let partitions = Vec::from_iter(plan.iter().filter(|it| it.deleted_records > 0).map(Trim::topic_partition));
        if !partitions.is_empty() {
            self.add_groups(admin, &partitions, plan).await;
            self.groups.retain(|group| group.unread_records > 0);
        }
    }

    /// Adds the groups that have an offset or an assignment in one of `partitions`.
    async fn add_groups(&mut self, admin: &Admin, partitions: &[TopicPartition], plan: &[Trim]) {
        self.has_checked_groups = true;

        let listed = match groups::list(admin).await {
            Ok(listed) => listed,
            Err(error) => return self.warnings.push(format!("cannot list the groups: {error}")),
        };
        self.warnings.extend(listed.warnings.iter().map(|warning| format!("groups may be missing: {warning}")));

        let ids = Vec::from_iter(listed.items.into_iter().filter(|it| it.has_consumer_lag()).map(|it| it.group));
        let described = admin.describe_groups(ids).await;
        let types = described.iter().filter_map(|(id, group)| Some((id.clone(), group.as_ref().ok()?.group_type)));
        let mut offsets = groups::offsets_of_each(admin, types.collect()).await;
        let mut trims = OrdMap::from_iter(partitions.iter().map(|it| (it.clone(), None)));
        trims.extend(plan.iter().map(|it| (it.topic_partition(), Some(it))));

        for (id, group) in described {
            match group.and_then(|group| Ok((group, offsets.remove(&id).transpose()?.unwrap_or_default()))) {
                Ok((group, offsets)) => self.groups.extend(affected(id, &group, &offsets, &trims)),
                Err(error) => self.warnings.push(format!("cannot check group {id}: {error}")),
            }
        }

        self.groups.order_by_key(|group| (group.member_count == 0, Reverse(group.unread_records)));
    }
}

/// Returns whether the records that a change deletes can be counted.
fn is_counted(change: &ConfigChange) -> bool {
    [cost::RETENTION, cost::CLEANUP_POLICY, cost::HOLD, cost::TIERING].contains(&change.cost())
}

/// Ends a trim at the first record that a hold keeps.
fn keeping_held(trim: &Trim, holders: &Holders) -> Trim {
    let Some(first_held) = holders.first_held(&trim.topic_partition()) else { return trim.clone() };
    let deleted_records = first_held.distance_from(Offset::new(trim.log_start_offset)).min(trim.deleted_records);
    Trim {
        new_log_start_offset: trim.log_start_offset.saturating_add_unsigned(deleted_records),
        deleted_records,
        kept_records: trim.kept_records.saturating_add(trim.deleted_records - deleted_records),
        ..trim.clone()
    }
}

/// Extends a trim to the end of its log.
fn whole_log(trim: &Trim) -> Trim {
    Trim {
        new_log_start_offset: trim.new_log_start_offset.saturating_add_unsigned(trim.kept_records),
        deleted_records: trim.deleted_records.saturating_add(trim.kept_records),
        kept_records: 0,
        ..trim.clone()
    }
}

fn affected(
    id: String,
    group: &GroupDescription,
    offsets: &Offsets,
    trims: &OrdMap<TopicPartition, Option<&Trim>>,
) -> Option<AffectedGroup> {
    // The group may still be at the start of any partition of its topics for which it has no committed offset.
    let assigned = group.members.iter().flat_map(|member| member.assignment.iter().flatten());
    let topics = OrdSet::from_iter(assigned.chain(offsets.partitions()).map(|it| it.topic.clone()));
    let consumed = trims.keys().filter(|it| topics.contains(&it.topic));
    let positions = OrdMap::from_iter(consumed.map(|it| (it, offsets.get(it).unwrap_or(Offset::ZERO))));
    let unread = positions.iter().filter_map(|(partition, position)| {
        let unread = |it: &Trim| Offset::new(it.new_log_start_offset).distance_from(*position).min(it.deleted_records);
        Some(trims.get(*partition)?.map_or(0, unread))
    });

    let unread_records = unread.reduce(u64::saturating_add)?;
    Some(AffectedGroup { group: id, member_count: group.members.len(), unread_records })
}

/// The sizes are optional, because reading them needs DESCRIBE on the cluster.
async fn read_sizes(admin: &Admin, partitions: &[TopicPartition]) -> Sizes {
    let mut sizes = partition_sizes(&admin.describe_log_dirs(Some(partitions)).await);
    let topic_of = |partition: &TopicPartition| ConfigResource::Topic(partition.topic.to_string());
    let topics = OrdSet::from_iter(partitions.iter().map(topic_of));
    let mut tiered = admin.describe_named_configs(Vec::from_iter(topics), &[TIERING.to_owned()]).await;
    tiered.retain(|_, configs| configs.as_ref().is_ok_and(|configs| is_tiered(configs)));

    if !tiered.is_empty() {
        // The disks have only a part of these partitions.
        sizes.retain(|partition, _| !tiered.contains_key(&topic_of(partition)));
        sizes.extend(tiered_sizes(admin).await.into_iter().map(|(partition, it)| (partition, it.total_bytes)));
    }

    sizes
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns what a group without members loses if both partitions of a topic are trimmed from offset 10 to 30.
    fn unread_records(committed: (&str, i64), extend: fn(&Trim) -> Trim) -> Option<u64> {
        let plan = [0, 1].map(|partition| {
            let topic = "t".into();
            let log_start_offset = 10;
            let new_log_start_offset = 30;
            extend(&Trim {
                topic,
                partition,
                log_start_offset,
                new_log_start_offset,
                deleted_records: 20,
                kept_records: 70,
            })
        });
        let trims = plan.iter().map(|it| (it.topic_partition(), Some(it))).collect();
        let committed = [(TopicPartition::new(committed.0, 0), Offset::new(committed.1))].into();
        affected("g".into(), &GroupDescription::default(), &Offsets { committed, ..Offsets::default() }, &trims)
            .map(|it| it.unread_records)
    }

    #[test]
    fn a_group_without_members_also_loses_the_partitions_for_which_it_has_no_offset() {
        assert_eq!([0, 25, 99].map(|offset| unread_records(("t", offset), Trim::clone)), [40, 25, 20].map(Some));
        assert_eq!(unread_records(("other", 0), Trim::clone), None);
    }

    #[test]
    fn compaction_puts_every_unread_record_at_risk() {
        assert_eq!(unread_records(("t", 99), whole_log), Some(1 + 90));
    }
}
