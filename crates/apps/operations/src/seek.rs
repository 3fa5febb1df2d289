//! Plans to move a group's committed offsets, or a topic's log start offsets, to a position.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use ottla_client::admin::{GroupDescription, GroupType, Metadata, Results};
use ottla_client::{Admin, ErrorCode, IsolationLevel, Offset, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};
use serde::Serialize;

use crate::cleanup_policy::not_trimmable;
use crate::failure::{Error, Failure, Rejection};
use crate::groups::{self, Offsets};
use crate::offsets::{Located, Position};
use crate::positions::{locate_all, require_all};
use crate::records;

/// The pause between attempts to find a group empty.
const REMOVAL_BACKOFF: Duration = Duration::from_millis(25);
/// Exceeds two rounds of the default `group.initial.rebalance.delay.ms`.
const REBALANCE_WAIT: Duration = Duration::from_secs(8);
/// The number of groups whose commits share one timeout.
const GROUPS_PER_CALL: usize = 1_000;

/// The change of one committed offset, or of a share group's start offset.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Seek {
    /// The topic name.
    pub topic: Arc<str>,
    /// The partition index.
    pub partition: i32,
    /// The current committed offset, if there is one.
    pub committed_offset: Option<i64>,
    /// The offset to commit.
    pub new_offset: i64,
    /// The number of records that the group will consume again. Only a shift counts them. Otherwise, this is the number
    /// of offsets, which is an upper bound.
    pub replayed_records: u64,
    /// Like `replayed_records`, for those that the group will never consume. Both are 0 if there is no committed
    /// offset.
    pub skipped_records: u64,
    /// The group's lag afterwards.
    pub lag_records: u64,
    /// Whether the requested offset is outside the log, so that the nearest end is used instead.
    pub is_clamped: bool,
    /// Whether the group is a share group. A seek then also discards the acknowledgements and the delivery counts, so
    /// it is a change even if the offset stays the same.
    #[serde(skip)]
    pub is_share: bool,
}

impl Seek {
    /// Returns the offset to commit, or `None` if the group is already there.
    #[must_use]
    pub fn change(&self) -> Option<(TopicPartition, Offset)> {
        let partition = TopicPartition::new(Arc::clone(&self.topic), self.partition);
        (self.is_share || self.committed_offset != Some(self.new_offset))
            .then_some((partition, Offset::new(self.new_offset)))
    }

    /// Returns the offset that reverts [`Self::change`], or `None` if there is no change or no earlier offset.
    #[must_use]
    pub fn undo(&self) -> Option<(TopicPartition, Offset)> {
        Some((self.change()?.0, Offset::new(self.committed_offset?)))
    }
}

/// Returns the partitions that a seek moves by default: those in which the group has offsets. It skips partitions that
/// no longer exist, because committed offsets can outlive their topic.
#[must_use]
pub fn default_partitions(metadata: &Metadata, offsets: &Offsets) -> Vec<TopicPartition> {
    offsets.partitions().filter(|it| metadata.partition(it).is_some()).cloned().collect()
}

/// Returns the offsets of the group `source`, for a seek that copies them. It may be active.
///
/// # Errors
/// Fails if the group is unknown, or its offsets cannot be read.
pub async fn offsets_to_copy(admin: &Admin, source: &str) -> Result<OrdMap<TopicPartition, Offset>, Error> {
    let group = groups::describe(admin, source).await?;
    let offsets = groups::offsets(admin, source, group.group_type).await?;

    let mut copied = OrdMap::new();
    for partition in default_partitions(&admin.metadata().await?, &offsets) {
        if let Some(offset) = offsets.get(&partition) {
            copied.insert(partition, offset);
        }
    }

    Ok(copied)
}

/// Commits the changes of a plan. Also returns the [formatted](format_offsets) previous offsets of the partitions that
/// were changed, so that the user can undo even a partial change.
async fn commit(admin: &Admin, group: &str, plan: &[Seek]) -> (Results<TopicPartition, ()>, String) {
    commit_each(admin, &[(group, plan)]).await.pop().expect("each plan has an outcome")
}

/// Like [`commit`], for the plans of distinct groups. Returns the outcomes in the same order.
pub(crate) async fn commit_each(
    admin: &Admin,
    plans: &[(&str, &[Seek])],
) -> Vec<(Results<TopicPartition, ()>, String)> {
    let mut outcomes = Vec::new();
    for plans in plans.chunks(GROUPS_PER_CALL) {
        let mut commits = BTreeMap::new();
        let mut committed = OrdMap::new();
        for &(group, plan) in plans {
            let changes = BTreeMap::from_iter(plan.iter().filter_map(Seek::change));
            if plan.iter().any(|it| it.is_share) {
                committed.insert(group.to_owned(), admin.alter_share_group_offsets(group, changes).await);
            } else {
                commits.insert(group.to_owned(), changes);
            }
        }
        committed.extend(admin.alter_offsets_of_groups(commits).await);

        for &(group, plan) in plans {
            let results = committed.remove(group).expect("each group has one plan");
            let is_changed = |partition: &TopicPartition| matches!(results.get(partition), Some(Ok(())));
            let undo = format_offsets(plan.iter().filter_map(Seek::undo).filter(|(it, _)| is_changed(it)));
            outcomes.push((results, undo));
        }
    }
    outcomes
}

/// Like [`commit`], for a group with members. Only an empty group accepts the commit, so this removes the members, and
/// does so again if one joins first. Those that are running then rejoin at the new offsets.
///
/// # Errors
/// Fails if the group cannot be described, or a member cannot be removed.
pub(crate) async fn commit_removing_members(
    admin: &Admin,
    id: &str,
    plan: &[Seek],
) -> Result<(Results<TopicPartition, ()>, String), Error> {
    let deadline = Instant::now() + Duration::from_millis(admin.config().default_api_timeout_ms.into());
    let mut forced_removal_at = Instant::now();
    loop {
        let group = groups::describe(admin, id).await?;

        // A member that waits for a classic rebalance rejoins at once, and a new rebalance of an empty group is
        // delayed. So let it finish, unless it may be waiting for a member that was killed.
        let is_rebalancing = matches!(&*group.state, "PreparingRebalance" | "CompletingRebalance");
        if !is_rebalancing || Instant::now() >= forced_removal_at {
            remove_members(admin, id, &group).await?;
            forced_removal_at = Instant::now() + REBALANCE_WAIT;
        }

        let (results, undo) = commit(admin, id, plan).await;
        let has_rejoined = results.values().any(|result| result.as_ref().is_err_and(is_group_active));
        if !has_rejoined || Instant::now() >= deadline {
            return Ok((results, undo));
        }
        tokio::time::sleep(REMOVAL_BACKOFF).await;
    }
}

async fn remove_members(admin: &Admin, id: &str, group: &GroupDescription) -> Result<(), Error> {
    let removals = group.members.iter().map(|member| admin.remove_group_member(id, group, &member.id));
    for error in join_all(removals).await.into_iter().filter_map(Result::err) {
        if error.code() != Some(ErrorCode::UnknownMemberId) && !error.is_retriable() {
            return Err(error.into());
        }
    }
    Ok(())
}

/// Returns whether a commit has failed because the group has members.
#[must_use]
pub fn is_group_active(error: &ottla_client::Error) -> bool {
    matches!(error.code(), Some(ErrorCode::UnknownMemberId | ErrorCode::RebalanceInProgress | ErrorCode::NonEmptyGroup))
}

/// Formats offsets as the argument of `ottla group seek --offsets`: `orders-0=42,orders-1=17`.
pub fn format_offsets(offsets: impl IntoIterator<Item = (TopicPartition, Offset)>) -> String {
    Vec::from_iter(offsets.into_iter().map(|(partition, offset)| format!("{partition}={offset}"))).join(",")
}

/// The deletion of one partition's oldest records.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Trim {
    /// The topic name.
    pub topic: Arc<str>,
    /// The partition index.
    pub partition: i32,
    /// The current log start offset.
    pub log_start_offset: i64,
    /// The first offset to keep.
    pub new_log_start_offset: i64,
    /// The number of offsets that are deleted.
    pub deleted_records: u64,
    /// The number of offsets that are kept.
    pub kept_records: u64,
}

impl Trim {
    /// Returns the partition.
    #[must_use]
    pub fn topic_partition(&self) -> TopicPartition {
        TopicPartition::new(Arc::clone(&self.topic), self.partition)
    }
}

/// Deletes the records of a plan, and returns the outcome for each partition that has any to delete.
pub(crate) async fn trim(admin: &Admin, plan: &[Trim]) -> OrdMap<TopicPartition, Result<(), Error>> {
    let trims = plan.iter().filter(|it| it.deleted_records > 0);
    let offsets = Vec::from_iter(trims.map(|it| (it.topic_partition(), Offset::new(it.new_log_start_offset))));

    let explain = |error: ottla_client::Error| match error.code() {
        Some(ErrorCode::PolicyViolation) => not_trimmable().into(),
        _ => error.into(),
    };
    admin.delete_records(offsets).await.into_iter().map(|(name, it)| (name, it.map(drop).map_err(explain))).collect()
}

/// A trim position is beyond the end of the log. This is probably a mistake, and would delete every record.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("offset {offset} is beyond the end of {partition} (end offset {end})")]
pub struct BeyondEnd {
    partition: TopicPartition,
    offset: Offset,
    /// The high watermark.
    end: Offset,
}

/// The partitions in which a seek moves one group.
#[derive(Debug, Clone)]
pub struct Selection {
    /// The group id.
    pub group: String,
    /// The type of the group.
    pub group_type: GroupType,
    /// The group's current offsets.
    pub offsets: Offsets,
    /// The partitions, which must exist.
    pub partitions: Vec<TopicPartition>,
}

/// Where a seek moves groups to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Destination {
    /// The same position in each partition. A shift counts committed records, from each group's own offset.
    Position(Position),
    /// An offset for each of the selected partitions.
    Offsets(OrdMap<TopicPartition, Offset>),
}

/// Returns a plan for each selection. The logs are looked up once, so groups that share a partition get the same
/// offset.
///
/// # Errors
/// Fails if the destination [cannot be found](locate_all), or if a shift has no committed offset to start from.
pub(crate) async fn plan_seeks(
    admin: &Admin,
    selections: &[Selection],
    destination: &Destination,
) -> Result<Vec<Vec<Seek>>, Error> {
    let partitions: OrdSet<_> = selections.iter().flat_map(|it| &it.partitions).cloned().collect();
    let partitions = Vec::from_iter(partitions);
    let shared_position = match destination {
        Destination::Position(Position::Shift(_)) | Destination::Offsets(_) => Position::Latest,
        Destination::Position(position) => *position,
    };

    let mut shared = Box::pin(locate_all(admin, &partitions, shared_position)).await?;
    if let Destination::Offsets(offsets) = destination {
        for (partition, located) in &mut shared {
            *located = located.at(offsets[partition]);
        }
    }

    let mut plans = Vec::new();
    for selection in selections {
        let mut targets = OrdMap::new();
        for partition in &selection.partitions {
            targets.insert(partition.clone(), shared[partition]);
        }

        if let Destination::Position(Position::Shift(count)) = destination {
            targets = Box::pin(shift_from_committed(admin, selection, targets, *count)).await?;
        }
        plans.push(plan_seek(&targets, selection.group_type, &selection.offsets));
    }
    Ok(plans)
}

async fn shift_from_committed(
    admin: &Admin,
    selection: &Selection,
    logs: OrdMap<TopicPartition, Located>,
    count: i64,
) -> Result<OrdMap<TopicPartition, Located>, Error> {
    let mut origins = OrdMap::new();
    for (partition, log) in logs {
        let Some(committed) = selection.offsets.get(&partition) else {
            let rejection = Rejection::new(Failure::Conflict, "cannot seek by a number of records")
                .why(format!("group \"{}\" has no committed offset for {partition}", selection.group));
            return Err(rejection.hint("name an offset or a time instead, or only the other partitions").into());
        };
        origins.insert(partition, Ok(log.at(committed)));
    }
    require_all(records::shift(admin, origins, count, IsolationLevel::ReadCommitted).await)
}

fn plan_seek(targets: &OrdMap<TopicPartition, Located>, group_type: GroupType, offsets: &Offsets) -> Vec<Seek> {
    let seek = |(partition, target): (&TopicPartition, &Located)| {
        let committed = offsets.get(partition);
        let new = target.clamp(target.offset);

        // Clamp the committed offset to the log, so that deleted records do not count as replayed or skipped.
        // A share group has also finished records after its start offset, so count the change of its lag.
        let share_lag = offsets.share.get(partition).and_then(|it| it.ok()?.lag);
        let end = target.bounds.high_watermark.get();
        let position = share_lag.map(|lag| Offset::new(end.saturating_sub_unsigned(lag))).or(committed);
        let old = position.map_or(new, |offset| target.clamp(offset));

        let records_in = |distance: u64| match target.counted_records {
            Some(counted) if share_lag.is_none() => counted.min(distance),
            Some(_) | None => distance,
        };
        Seek {
            topic: Arc::clone(&partition.topic),
            partition: partition.partition.get(),
            committed_offset: committed.map(Offset::get),
            new_offset: new.get(),
            replayed_records: records_in(old.distance_from(new)),
            skipped_records: records_in(new.distance_from(old)),
            lag_records: target.bounds.high_watermark.distance_from(new),
            is_clamped: new != target.offset,
            is_share: group_type == GroupType::Share,
        }
    };
    targets.iter().map(seek).collect()
}

/// Plans to delete the records before the located positions.
///
/// # Errors
/// Fails if a position is beyond the end of its partition.
pub fn plan_trim(targets: &OrdMap<TopicPartition, Located>) -> Result<Vec<Trim>, BeyondEnd> {
    let trim = |(partition, target): (&TopicPartition, &Located)| {
        let start = target.bounds.log_start_offset;
        let end = target.bounds.high_watermark;
        let offset = target.offset.max(start);
        if offset > end {
            return Err(BeyondEnd { partition: partition.clone(), offset, end });
        }

        Ok(Trim {
            topic: Arc::clone(&partition.topic),
            partition: partition.partition.get(),
            log_start_offset: start.get(),
            new_log_start_offset: offset.get(),
            deleted_records: offset.distance_from(start),
            kept_records: end.distance_from(offset),
        })
    };
    targets.iter().map(trim).collect()
}

#[cfg(test)]
mod tests {
    use ottla_client::admin::ShareOffset;

    use super::*;

    /// An offset in a partition with the offsets from 10 to 100.
    fn target(offset: i64, counted_records: Option<u64>) -> OrdMap<TopicPartition, Located> {
        [(TopicPartition::new("t", 0), Located { counted_records, ..Located::new(10, 100, offset) })].into()
    }

    /// Returns the new offset, the replayed and the skipped records, and whether the offset is clamped.
    fn seek(committed: Option<i64>, offset: i64, counted_records: Option<u64>) -> (i64, u64, u64, bool) {
        let committed = committed.map(|offset| (TopicPartition::new("t", 0), Offset::new(offset)));
        let offsets = Offsets { committed: committed.into_iter().collect(), ..Offsets::default() };
        let seek = plan_seek(&target(offset, counted_records), GroupType::Consumer, &offsets).remove(0);
        (seek.new_offset, seek.replayed_records, seek.skipped_records, seek.is_clamped)
    }

    #[test]
    fn seek_stays_within_the_log() {
        assert_eq!(seek(Some(50), 10, None), (10, 40, 0, false));
        assert_eq!(seek(Some(50), 100, None), (100, 0, 50, false));
        assert_eq!(seek(Some(50), i64::MAX, None), (100, 0, 50, true));
        assert_eq!(seek(Some(50), 3, None), (10, 40, 0, true));
    }

    #[test]
    fn seek_counts_only_records_that_exist() {
        assert_eq!(seek(Some(2), 15, None), (15, 0, 5, false));
        assert_eq!(seek(Some(500), 90, None), (90, 10, 0, false));
        assert_eq!(seek(None, 20, None), (20, 0, 0, false));
        assert_eq!(seek(Some(50), 54, Some(2)), (54, 0, 2, false));
        assert_eq!(seek(Some(50), 46, Some(2)), (46, 2, 0, false));
    }

    #[test]
    fn a_share_group_replays_its_finished_records_when_it_seeks_to_its_start_offset() {
        let offset = ShareOffset { start_offset: Some(Offset::new(10)), lag: Some(5) };
        let offsets = Offsets { share: [(TopicPartition::new("t", 0), Ok(offset))].into(), ..Offsets::default() };
        let seek = plan_seek(&target(10, None), GroupType::Share, &offsets).remove(0);
        assert_eq!((seek.replayed_records, seek.change().is_some()), (85, true));
    }

    #[test]
    fn trim_clamps_to_the_log_start_but_rejects_an_offset_beyond_the_end() {
        let trim = |offset| plan_trim(&target(offset, None)).map(|it| (it[0].deleted_records, it[0].kept_records));
        assert_eq!([70, -400, 100].map(trim), [Ok((60, 30)), Ok((0, 90)), Ok((90, 0))]);
        assert!(trim(101).is_err());
    }
}
