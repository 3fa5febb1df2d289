//! Queues the records of groups, and handles the results of those writes.

use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{Offset, PartitionId};
use ottla_protocol::messages::OffsetDeleteResponse;

use super::completion::Completion;
use super::group::Group;
use super::members::Members;
use super::modern::error_response;
use super::shard::GroupShard;
use super::{Groups, transactions};
use crate::context::Context;
use crate::coordinators::group::GroupType;
use crate::coordinators::group::classic::Outcome;
use crate::coordinators::shard::{LogEntry, Write};
use crate::interface::effect::Response;
use crate::interface::event::{Cause, EventKind, PartitionName};

impl Group {
    /// Returns the group's counter of pending records of the same kind as `record`. Returns `None` for a classic
    /// group's metadata record, because a classic group tracks its own writes.
    fn pending_records(&mut self, record: &GroupRecord) -> Option<&mut u32> {
        if matches!(record, GroupRecord::OffsetCommit(..)) {
            Some(&mut self.pending_commits)
        } else {
            GroupType::of_modern_record(record).map(|_| &mut self.uncommitted_changes)
        }
    }
}

impl Groups<'_> {
    /// Queues a write of one group's records.
    pub(super) fn write(
        &mut self,
        id: &str,
        records: Vec<GroupRecord>,
        completion: Option<Completion>,
        cause: Cause,
        cx: &Context<'_>,
    ) {
        self.queue(id, Write::new(records, completion, cause), cx);
    }

    pub(super) fn queue(&mut self, id: &str, write: Write<GroupShard>, cx: &Context<'_>) {
        let (id, group) = self.state.get_or_create(id, cx.now);
        for record in &write.records {
            if let Some(count) = group.pending_records(record) {
                *count += 1;
            }
        }

        // Index a new group at once, because it may always have another commit in flight.
        if group.indexed.is_none() && !group.is_unused() {
            self.reschedule(&id);
        }
        self.writes.push(write, cx.now.mono);
    }

    /// Runs `completion` once all writes that are pending now have finished.
    pub(super) fn after_pending_writes(&mut self, completion: Completion, cx: &Context<'_>) {
        self.writes.push(Write::new(Vec::new(), Some(completion), Cause::Node), cx.now.mono);
    }

    pub(super) fn commit_entry(&mut self, entry: LogEntry<GroupRecord>, cause: Cause, cx: &mut Context<'_>) {
        let now = cx.now;
        let mut report = |group: &Arc<str>, part, offset| {
            cx.events.report(cause, || EventKind::OffsetCommitted { group: group.clone(), part, offset });
        };
        match entry {
            LogEntry::Marker { producer_id, result } => {
                self.state.end_transaction(producer_id, result, report).iter().for_each(|id| self.reschedule(id));
            }
            LogEntry::Record { record, offset, transaction } => {
                let Some((id, is_last)) = self.count_finished(&record) else { return };
                if let GroupRecord::OffsetCommit(key, value) = record {
                    if transaction.is_none()
                        && let Some(value) = &value
                    {
                        let topic = key.topic.as_str().into();
                        let partition = PartitionId::new(key.partition);
                        report(&id, PartitionName { topic, partition }, Offset::new(value.offset));
                    }

                    self.state.apply_offset(&key, value, offset, transaction, now);
                } else if is_last && let Some(group) = self.state.groups.get_mut(&id) {
                    // A committed tombstone resets a classic group, unless a member has joined during the write.
                    if let (GroupRecord::GroupMetadata(_, None), Some(classic)) = (record, group.members.classic_mut())
                    {
                        classic.record_deleted();
                    }

                    // Replace a deleted modern group with an empty classic group. If an offset commit is queued
                    // behind the tombstones, its offset then goes into a classic group, as it would in a log replay.
                    if group.existing_members().is_none() {
                        group.members = Members::empty(&id, now);
                    }
                    group.remember_listing();
                    self.watch_dead_letters(&id, cx);
                }

                if is_last {
                    self.reschedule(&id);
                }
            }
        }
    }

    pub(super) fn discard(&mut self, record: &GroupRecord) {
        let Some((id, _)) = self.count_finished(record) else { return };
        if GroupType::of_modern_record(record).is_some() {
            // Reload to roll back: the modern group has already applied this record, so its state is ahead of the
            // log.
            self.writes.request_reload();
        }

        self.reschedule(&id);
    }

    /// Counts a record as no longer pending. Returns its group's id, and whether the group has no more pending records
    /// of that kind. Returns `None` if the group is gone.
    fn count_finished(&mut self, record: &GroupRecord) -> Option<(Arc<str>, bool)> {
        let (id, group) = self.state.groups.get_key_value_mut(record.group())?;
        let remaining = group.pending_records(record).map_or(0, |count| {
            *count -= 1;
            *count
        });
        Some((id.clone(), remaining == 0))
    }

    pub(super) fn complete(&mut self, completion: Completion, result: Result<(), ErrorCode>, cx: &mut Context<'_>) {
        match completion {
            Completion::OffsetCommit(request, response) => {
                cx.complete_with(request, move || Response::Body(Box::new(response.build(result).into())));
            }
            Completion::TxnOffsetCommit(request, version, response) => {
                cx.respond(request, transactions::to_response(response.build(result), version).into());
            }
            Completion::Marker(slot) => self.shared.marker_results.push((slot, result)),
            Completion::OffsetDelete(request, response) => {
                let failed = |code: ErrorCode| OffsetDeleteResponse { error_code: code.code(), ..Default::default() };
                cx.respond(request, result.map_or_else(failed, |()| *response).into());
            }
            Completion::DeleteGroup(request, index, code) => {
                self.shared.on_group_deleted(request, index, result.err().unwrap_or(code), cx);
            }
            Completion::ShareChange(number) => self.on_intent_written(number, result, cx),
            Completion::Read(request) => self.shared.on_read_confirmed(request, result, cx),
            Completion::Responses(responses) => {
                for (request, body) in responses {
                    cx.respond(request, result.err().and_then(|code| error_response(&body, code)).unwrap_or(body));
                }
            }
            Completion::Classic(id, token) => {
                if let Some(group) = self.state.classic_mut(&id) {
                    let mut out = Outcome::default();
                    group.on_write_complete(token, result, cx.now, &mut out);
                    self.apply_outcome(&id, out, if result.is_ok() { Cause::Node } else { Cause::Storage }, cx);
                }
            }
        }
    }
}
