//! Rebuilds the groups of a shard from the entries of its log.

use alloc::boxed::Box;
use alloc::string::ToString as _;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{Offset, PartitionId, ProducerId};
use ottla_protocol::messages::{GroupMetadataValue, OffsetCommitKey, OffsetCommitValue};
use ottla_protocol::records::TransactionResult;

use super::Groups;
use super::members::{Members, group_context, settings};
use super::shard::GroupShard;
use crate::context::Context;
use crate::coordinator::LogEntry;
use crate::event::{Cause, EventKind, PartitionName};
use crate::group::classic::{ClassicGroup, Outcome};
use crate::group::consumer::ConsumerGroup;
use crate::time::Now;

/// The members of a group after the records replayed so far.
#[derive(Debug, Default)]
pub(super) struct ReplayedMembers {
    classic: Option<GroupMetadataValue>,
    consumer: Option<Box<ConsumerGroup>>,
}

impl ReplayedMembers {
    /// Returns `None` if the group was deleted.
    fn into_members(self, id: &str, cx: &Context<'_>) -> Option<Members> {
        if let Some(mut group) = self.consumer.filter(|group| !group.is_dead()) {
            group.on_loaded(&group_context(cx, &settings(cx, id)));
            return Some(Members::Consumer(group));
        }
        Some(Members::Classic(Box::new(ClassicGroup::load(id.to_string(), self.classic?, cx.now))))
    }
}

impl GroupShard {
    #[expect(clippy::wildcard_enum_match_arm, reason = "all other records belong to consumer groups")]
    pub(super) fn replay_entry(&mut self, entry: LogEntry<GroupRecord>, now: Now) {
        match entry {
            LogEntry::Marker { producer_id, result } => drop(self.end_transaction(producer_id, result, |_, _, _| {})),
            LogEntry::Record { record, offset, transaction } => match record {
                GroupRecord::OffsetCommit(key, value) => self.apply_offset(&key, value, offset, transaction, now),
                GroupRecord::GroupMetadata(key, value) => self.replayed.entry(key.group).or_default().classic = value,
                record => {
                    let members = self.replayed.entry(record.group().to_string()).or_default();
                    let new = || Box::new(ConsumerGroup::new(record.group().to_string()));
                    members.consumer.get_or_insert_with(new).replay(&record);
                }
            },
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
        for (id, replayed) in core::mem::take(&mut self.state.replayed) {
            if let Some(members) = replayed.into_members(&id, cx) {
                let (_, group) = self.state.get_or_create(&id, cx.now);
                group.members = members;
                group.owners = group.members.owners();
                group.remember_listing();
            }
        }
        for id in self.state.groups.keys().cloned().collect::<Vec<_>>() {
            let mut out = Outcome::default();
            if let Some(Members::Classic(group)) = self.state.groups.get_mut(&id).map(|group| &mut group.members) {
                group.on_loaded(&cx.config.groups.classic, cx.now, &mut out);
            }
            self.apply_outcome(&id, out, Cause::Node, cx);
        }
        let (partition, groups) = (self.log.partition, self.state.groups.len());
        self.remove_orphaned_offsets(cx);
        self.schedule_expiry(cx);
        cx.events.report(Cause::Node, || EventKind::GroupsLoaded { partition, groups, took_us });
    }
}
