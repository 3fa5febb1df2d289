//! Rebuilds the groups of a shard from the entries of its log.

use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Bound;

use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{Offset, PartitionId, ProducerId, Timestamp};
use ottla_protocol::messages::{OffsetCommitKey, OffsetCommitValue};
use ottla_protocol::records::TransactionResult;

use super::Groups;
use super::group::Group;
use super::members::ReplayedMembers;
use super::shard::{GroupShard, Prepared};
use crate::context::Context;
use crate::coordinators::group::GroupType;
use crate::coordinators::group::classic::Outcome;
use crate::coordinators::shard::{LogEntry, Pacer};
use crate::interface::event::{Cause, EventKind, PartitionName};
use crate::primitives::time::{Mono, Now};

/// What each pass over a group is charged to the [`Pacer`], where replaying a record costs 1.
const GROUP_ITEMS: usize = 2;

impl GroupShard {
    /// Applies an entry while the shard is loading. A deleted group is dropped at once, because the log can hold far
    /// more deleted groups than live ones.
    pub(super) fn replay_entry(&mut self, entry: LogEntry<GroupRecord>, now: Now) {
        match entry {
            LogEntry::Marker { producer_id, result } => {
                for id in self.end_transaction(producer_id, result, |_, _, _| {}) {
                    self.remove_if_unused(&id);
                }
            }
            LogEntry::Record { record: GroupRecord::OffsetCommit(key, value), offset, transaction } => {
                let is_tombstone = value.is_none();
                self.apply_offset(&key, value, offset, transaction, now);
                if is_tombstone {
                    self.remove_if_unused(&key.group);
                }
            }
            LogEntry::Record { record: GroupRecord::GroupMetadata(key, value), .. } => {
                self.replay_members(key.group, |members| members.classic = value);
            }
            LogEntry::Record { record, .. } => {
                // The other record types are obsolete.
                if let Some(group_type) = GroupType::of_modern_record(&record) {
                    self.replay_members(record.group().to_string(), |members| members.replay(group_type, &record));
                }
            }
        }
    }

    /// Gives the replayed groups their members, and indexes those that only store offsets. Fails if `pacer` postpones
    /// the rest of the work, which the next call continues.
    pub(super) fn prepare_groups(&mut self, pacer: &mut Pacer<Self>, cx: &Context<'_>) -> Result<(), Mono> {
        while !self.replayed.is_empty() {
            pacer.spend(GROUP_ITEMS, cx.now.mono)?;
            if let Some((id, replayed)) = self.replayed.pop_first()
                && let Some(members) = replayed.into_members(&id, cx)
            {
                let (_, group) = self.get_or_create(&id, cx.now);
                group.members = members;
                group.owners = group.members.owners();
                group.remember_listing();

                for (name, partitions) in &group.owners {
                    if let Some((topic, highest)) = cx.image.topics.by_name(name).zip(partitions.keys().max()) {
                        group.offsets.on_assignment_loaded(topic, *highest);
                    }
                }
            }
        }

        let start = self.prepared.last.clone().map_or(Bound::Unbounded, Bound::Excluded);
        for (id, group) in self.groups.range_mut::<Arc<str>, _>((start, Bound::Unbounded)) {
            pacer.spend(GROUP_ITEMS, cx.now.mono)?;
            self.prepared.last = Some(id.clone());
            self.prepared.topics.extend(group.offsets.topic_ids());

            let is_idle = group.members.is_empty() && group.members.next_deadline().is_none();
            if is_idle && !group.offsets.is_empty() && group.memory_bytes(id) == 0 {
                let activity = group.activity(id);
                self.activity.update(id, &mut group.indexed, Some(activity));
                group.offset_bytes = group.offset_memory_bytes(id);
                self.prepared.offset_bytes += group.offset_bytes;
            } else {
                self.prepared.to_start.push(id.clone());
            }
        }

        Ok(())
    }

    fn replay_members(&mut self, id: String, apply: impl FnOnce(&mut ReplayedMembers)) {
        let mut members = self.replayed.remove(&id).unwrap_or_default();
        apply(&mut members);
        if !members.is_empty() {
            self.replayed.insert(id, members);
        }
    }

    fn remove_if_unused(&mut self, id: &str) {
        if self.groups.get(id).is_some_and(Group::is_unused) {
            self.groups.remove(id);
        }
    }

    /// Applies an offset record at log offset `offset`. If the record is part of a transaction, the consumer offset
    /// stays pending until the transaction's marker is applied.
    pub(super) fn apply_offset(
        &mut self,
        key: &OffsetCommitKey,
        value: Option<OffsetCommitValue>,
        offset: Offset,
        transaction: Option<ProducerId>,
        now: Now,
    ) {
        let (id, group) = self.get_or_create(&key.group, now);
        if let Some(value) = &value {
            group.last_commit_at = Timestamp::new(value.commit_timestamp);
        }

        match (value, transaction) {
            (Some(value), Some(producer_id)) => {
                group.offsets.replay_pending(producer_id, key, value, offset);
                self.transactions.entry(producer_id).or_default().insert(id);
            }
            (value, _) => group.offsets.replay(key, value, offset),
        }
    }

    /// Commits or drops the pending offsets of a producer, and returns the affected groups. Calls `on_commit` for each
    /// offset that takes effect.
    pub(super) fn end_transaction(
        &mut self,
        producer_id: ProducerId,
        result: TransactionResult,
        mut on_commit: impl FnMut(&Arc<str>, PartitionName, Offset),
    ) -> Vec<Arc<str>> {
        let ids: Vec<_> = self.transactions.remove(&producer_id).into_iter().flatten().collect();
        for id in &ids {
            let Some(group) = self.groups.get_mut(id) else { continue };
            let report = |topic: &Arc<str>, partition: PartitionId, offset| {
                on_commit(id, PartitionName { topic: topic.clone(), partition }, offset);
            };
            group.offsets.end_transaction(producer_id, result, report);
        }

        ids
    }
}

impl Groups<'_> {
    /// Starts the replayed groups.
    pub(super) fn activate(&mut self, took_us: u64, cx: &mut Context<'_>) {
        let Prepared { to_start, offset_bytes, topics, .. } = core::mem::take(&mut self.state.prepared);
        self.shared.offset_memory.charge(self.log, &mut 0, offset_bytes);

        for id in to_start {
            let mut out = Outcome::default();
            if let Some(group) = self.state.classic_mut(&id) {
                group.on_loaded(&cx.config.groups.classic, cx.now, &mut out);
            }
            self.apply_outcome(&id, out, Cause::Node, cx);
            self.watch_dead_letters(&id, cx);
        }

        let partition = self.log.partition;
        let groups = self.state.groups.len();
        self.remove_orphaned_offsets(&topics, cx);
        self.schedule_expiry(cx);
        cx.events.report(Cause::Node, || EventKind::GroupsLoaded { partition, groups, took_us });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Now = Now { mono: Mono::from_micros(0), wall: Timestamp::new(0) };

    /// Returns records of one group, each with its tombstone.
    fn records() -> [[GroupRecord; 2]; 5] {
        fn pair<K: Default, V: Default>(record: fn(K, Option<V>) -> GroupRecord) -> [GroupRecord; 2] {
            [Some(V::default()), None].map(|value| record(K::default(), value))
        }
        [
            pair(GroupRecord::OffsetCommit),
            pair(GroupRecord::GroupMetadata),
            pair(GroupRecord::ConsumerGroupMetadata),
            pair(GroupRecord::ConsumerGroupMember),
            pair(GroupRecord::RegularExpression),
        ]
    }

    /// Replays an entry, and returns whether the shard then holds any state for a group.
    fn holds_group_after(shard: &mut GroupShard, entry: LogEntry<GroupRecord>) -> bool {
        shard.replay_entry(entry, NOW);
        !shard.groups.is_empty() || !shard.replayed.is_empty()
    }

    fn entry(record: &GroupRecord, transaction: Option<ProducerId>) -> LogEntry<GroupRecord> {
        LogEntry::Record { record: record.clone(), offset: Offset::ZERO, transaction }
    }

    #[test]
    fn group_is_held_only_while_one_of_its_records_is_in_effect() {
        for [record, its_tombstone] in records() {
            for [_, tombstone] in records() {
                let shard = &mut GroupShard::default();
                assert!(!holds_group_after(shard, entry(&tombstone, None)), "{tombstone:?}");
                assert!(holds_group_after(shard, entry(&record, None)), "{record:?}");
                assert_eq!(holds_group_after(shard, entry(&tombstone, None)), tombstone != its_tombstone);
                assert!(!holds_group_after(shard, entry(&its_tombstone, None)), "{record:?}");
            }
        }
    }

    #[test]
    fn aborted_offsets_leave_no_group_behind() {
        let [[offset, _], ..] = records();
        let producer_id = ProducerId::new(1);
        for (result, is_held) in [(TransactionResult::Commit, true), (TransactionResult::Abort, false)] {
            let shard = &mut GroupShard::default();
            assert!(holds_group_after(shard, entry(&offset, Some(producer_id))));
            assert_eq!(holds_group_after(shard, LogEntry::Marker { producer_id, result }), is_held);
        }
    }
}
