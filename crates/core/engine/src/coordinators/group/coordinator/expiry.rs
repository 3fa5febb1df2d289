//! Removes expired offsets, and groups that have neither members nor offsets (ADR 0013).
//!
//! An offset is *due* once Apache Kafka would expire it (KIP-211). Unless `offsets.retention.minutes` is set, a due
//! offset stays for as long as its group can resume from it. A group's due offsets expire together, because a group
//! that had lost only some would look intact, and skip records in those partitions.
//!
//! A check first visits all groups, and asks the leaders which records the partitions of due offsets have. Once all
//! have answered, it decides about the groups that it has found.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::{Bound, Range};

use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::memory::Usage;

use super::Groups;
use super::backlogs::Purpose;
use super::checks::ExpiryCheck;
use super::group::Group;
use super::shard::Timer;
use crate::context::Context;
use crate::coordinators::group::offsets::DueOffset;
use crate::coordinators::group::share::Share;
use crate::interface::event::{Cause, EventKind, GroupChange, OffsetExpiryReason, UnreadExpiry};
use crate::metadata::{Image, topic_config};
use crate::primitives::time::Mono;

/// The most topics that an event names.
const MAX_REPORTED_TOPICS: usize = 10;

/// Where a due offset is in its partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Position {
    /// The topic's retention waits for the group.
    Held,
    /// At a retained record, or right after the last one.
    AtRecords,
    /// At the end of a partition without records. The group has missed nothing.
    AtEmptyEnd,
    /// Retention has overtaken the offset, or the partition has never had it.
    OutOfRange,
}

/// How much the node needs the memory of due offsets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Pressure {
    None,
    /// The node reclaims state, but nothing that a topic's config asks it to keep.
    Moderate,
    /// Clients will soon be rejected.
    High,
}

impl Groups<'_> {
    pub(super) fn schedule_expiry(&mut self, cx: &Context<'_>) {
        let interval_ms = cx.config.groups.offsets_retention_check_interval_ms;
        self.timers.set(Timer::ExpireOffsets, cx.now.mono.plus_ms(interval_ms));
    }

    /// Starts a check, or continues the one in progress.
    pub(super) fn expire_offsets(&mut self, cx: &mut Context<'_>) {
        let mut check = self.state.expiry.take().unwrap_or_default();
        let mut progress = self.find_candidates(&mut check, cx);
        if progress.is_ok() && check.awaited.is_empty() {
            progress = self.expire_candidates(&mut check, cx);
            if progress.is_ok() {
                return self.schedule_expiry(cx);
            }
        }

        if let Err(retry_at) = progress {
            self.timers.set(Timer::ExpireOffsets, retry_at);
        }
        self.state.expiry = Some(check);
    }

    /// Handles a leader's answer, which is `None` after a failure.
    pub(super) fn on_retained_offsets(&mut self, log: LogId, offsets: Option<Range<Offset>>, cx: &Context<'_>) {
        // The answer may be for a check from before the shard was reloaded.
        let Some(check) = &mut self.state.expiry else { return };
        if check.awaited.remove(&log) {
            check.retained.insert(log, offsets);
            if check.awaited.is_empty() {
                self.timers.set(Timer::ExpireOffsets, cx.now.mono);
            }
        }
    }

    /// Fails if the pacer postpones the remaining groups.
    fn find_candidates(&mut self, check: &mut ExpiryCheck, cx: &Context<'_>) -> Result<(), Mono> {
        while !check.has_visited_all {
            let start = check.last.clone().map_or(Bound::Unbounded, Bound::Excluded);
            let Some((id, group)) = self.state.groups.range::<Arc<str>, _>((start, Bound::Unbounded)).next() else {
                check.has_visited_all = true;
                break;
            };
            self.pacer.spend(1 + group.offset_count(), cx.now.mono)?;
            check.last = Some(id.clone());

            let Some(due) = group.due_offsets(cx) else { continue };
            if !due.is_empty() || group.is_left_over(&due) {
                check.candidates.push(id.clone());
            }

            for offset in due {
                if let Some(log) = log_of(&offset, cx.image)
                    && !check.retained.contains_key(&log)
                    && check.awaited.insert(log)
                {
                    self.shared.query_backlog(Purpose::Expiry { shard: self.log }, log, offset.topic);
                }
            }
        }

        Ok(())
    }

    /// Fails if the pacer postpones the remaining groups.
    fn expire_candidates(&mut self, check: &mut ExpiryCheck, cx: &mut Context<'_>) -> Result<(), Mono> {
        while let Some(id) = check.candidates.last().cloned() {
            let offsets = self.state.groups.get(&id).map_or(0, Group::offset_count);
            self.pacer.spend(1 + offsets, cx.now.mono)?;
            check.candidates.pop();
            self.expire_group(&id, check, cx);
        }

        Ok(())
    }

    fn expire_group(&mut self, id: &Arc<str>, check: &mut ExpiryCheck, cx: &mut Context<'_>) {
        let pressure = Pressure::of(self.shared.offset_memory.usage(cx));

        // The group may have changed while the leaders were asked.
        let Some(group) = self.state.groups.get_mut(id) else { return };
        let Some(due) = group.due_offsets(cx) else { return };

        if !due.is_empty() {
            let Some(positions) = check.locate_all(id, &due, cx) else { return };
            let has_fixed_term = cx.config.groups.is_offsets_retention_set || due.iter().all(|it| it.has_expiry_time);
            let Some(reason) = reason_to_expire(&positions, has_fixed_term, pressure) else { return };

            if let Some(unread) = check.unread(&due, reason, cx.image) {
                let change = GroupChange::OffsetsExpired(unread.into());
                cx.events.report(Cause::Timer, || EventKind::Group { group: id.clone(), change });
            }
        }

        let mut records: Vec<GroupRecord> = due.iter().map(|offset| offset.tombstone(id)).collect();
        if group.is_left_over(&due) {
            records.extend(group.members.delete(id));
        }
        if !records.is_empty() {
            self.write(id, records, None, Cause::Node, cx);
        }
    }
}

/// Decides about the due offsets of one group. Returns `None` if they stay.
fn reason_to_expire(positions: &[Position], has_fixed_term: bool, pressure: Pressure) -> Option<OffsetExpiryReason> {
    if positions.contains(&Position::Held) {
        return (pressure == Pressure::High).then_some(OffsetExpiryReason::Memory);
    }

    let is_overtaken = positions.contains(&Position::OutOfRange) && !positions.contains(&Position::AtRecords);
    if has_fixed_term {
        Some(OffsetExpiryReason::Retention)
    } else if is_overtaken {
        Some(OffsetExpiryReason::OutOfRange)
    } else {
        (pressure >= Pressure::Moderate).then_some(OffsetExpiryReason::Memory)
    }
}

impl Pressure {
    const fn of(usage: Usage) -> Self {
        // Within their guarantee, the offsets are not what fills the pool.
        if usage.is_low() || usage.used_bytes <= usage.guaranteed_bytes() {
            Self::None
        } else if usage.is_high() {
            Self::High
        } else {
            Self::Moderate
        }
    }
}

impl ExpiryCheck {
    /// Returns `None` if the position of an offset is unknown.
    fn locate_all(&mut self, group: &str, due: &[DueOffset], cx: &Context<'_>) -> Option<Vec<Position>> {
        due.iter().map(|offset| self.locate(group, offset, cx)).collect()
    }

    fn locate(&mut self, group: &str, due: &DueOffset, cx: &Context<'_>) -> Option<Position> {
        let Some(log) = log_of(due, cx.image) else { return Some(Position::OutOfRange) };
        let retained = self.retained.get(&log)?.clone()?;

        let topic = cx.image.topics.by_id(log.topic_id)?;
        let policy =
            self.policies.entry(topic.id).or_insert_with(|| topic_config(cx.image, cx.config, topic).retention);

        Some(if policy.hold.as_ref().is_some_and(|hold| hold.lists(group)) {
            Position::Held
        } else if !(retained.start..=retained.end).contains(&due.offset) {
            Position::OutOfRange
        } else if retained.is_empty() {
            Position::AtEmptyEnd
        } else {
            Position::AtRecords
        })
    }

    /// Returns `None` if the group has read everything.
    fn unread(&self, due: &[DueOffset], reason: OffsetExpiryReason, image: &Image) -> Option<UnreadExpiry> {
        let mut unread = UnreadExpiry { topics: Vec::new(), records: 0, reason };
        for offset in due {
            let Some(Some(retained)) = log_of(offset, image).and_then(|log| self.retained.get(&log)) else { continue };
            let records = retained.end.distance_from(offset.offset.max(Offset::ZERO));
            unread.records = unread.records.saturating_add(records);

            if records > 0 && unread.topics.len() < MAX_REPORTED_TOPICS && !unread.topics.contains(&offset.topic) {
                unread.topics.push(offset.topic.clone());
            }
        }

        (unread.records > 0).then_some(unread)
    }
}

/// Returns `None` if the offset's partition does not exist.
fn log_of(due: &DueOffset, image: &Image) -> Option<LogId> {
    let topic = image.topics.by_name(&due.topic)?;
    topic.partition(due.partition)?;
    Some(LogId { topic_id: topic.id, partition: due.partition })
}

impl Group {
    /// Returns `None` if nothing of the group may be removed now.
    fn due_offsets(&self, cx: &Context<'_>) -> Option<Vec<DueOffset>> {
        // As in Apache Kafka, a share group keeps its offsets until it is deleted.
        if self.members.get::<Share>().is_some() {
            return None;
        }

        // A pending commit may refresh an offset that looks due, so skip the group until the next check.
        if self.pending_commits > 0 || self.offsets.has_open_transaction() {
            return None;
        }

        let retention_ms = cx.config.groups.offsets_retention_ms;
        let now = cx.checked_now()?.wall;
        Some(self.offsets.due(self.members.retention(), retention_ms, now, self.members.subscription_filter()))
    }

    /// Returns whether only the group's own record remains once `expired` are gone. At generation 0, it has none.
    fn is_left_over(&self, expired: &[DueOffset]) -> bool {
        self.members.is_empty() && self.members.generation() > 0 && expired.len() == self.offset_count()
    }

    fn offset_count(&self) -> usize {
        self.offsets.iter().map(|(_, partitions)| partitions.len()).sum()
    }
}
