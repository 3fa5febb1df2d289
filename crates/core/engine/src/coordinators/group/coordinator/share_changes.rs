//! Carries out the changes that share groups make to their state at the share coordinators.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, TopicId};

use super::completion::{Completion, Purpose};
use super::{GroupCoordinator, Groups, Shared};
use crate::calls::persister::{Persister, SharePartitionKey, StateOperation, StateRequester};
use crate::context::Context;
use crate::coordinators::group::modern::{Environment, Outcome};
use crate::coordinators::group::share::StateOperations;
use crate::interface::event::Cause;

/// The changes in progress, and the work for the persister.
#[derive(Debug, Default)]
pub(super) struct ShareChanges {
    pending: OrdMap<u64, PendingChange>,
    last_number: u64,
    pub(super) unsubmitted: Vec<(StateRequester, SharePartitionKey, StateOperation)>,
    /// The changes whose shard was unloaded.
    cancelled: Vec<u64>,
}

impl ShareChanges {
    pub(super) fn has_unsubmitted(&self) -> bool {
        !self.unsubmitted.is_empty() || !self.cancelled.is_empty()
    }
}

#[derive(Debug)]
struct PendingChange {
    shard: LogId,
    group: Arc<str>,
    purpose: Purpose,
    /// The operations, until the record of the group's intent is committed.
    operations: StateOperations,
    remaining: usize,
    /// The result of each topic so far.
    results: OrdMap<TopicId, Result<(), ErrorCode>>,
}

impl GroupCoordinator {
    /// Passes the queued operations to the persister.
    pub(crate) fn submit_to(&mut self, persister: &mut Persister) {
        let changes = &mut self.shared.share_changes;
        for (requester, key, operation) in changes.unsubmitted.drain(..) {
            persister.submit(requester, key, operation);
        }

        // A retried deletion could otherwise remove the state that the next coordinator has initialized.
        for number in changes.cancelled.drain(..) {
            persister.cancel(StateRequester::Group(number));
        }
    }

    /// Handles the result of one operation of a change.
    pub(crate) fn on_state_changed(
        &mut self,
        number: u64,
        log: LogId,
        result: Result<(), ErrorCode>,
        cx: &mut Context<'_>,
    ) {
        let Some(change) = self.shared.share_changes.pending.get_mut(&number) else { return };
        match (result, &change.purpose) {
            // A newer state exists, which a deleted group with the same id has left. The group adopts it.
            (Ok(()), _) | (Err(ErrorCode::FencedStateEpoch), Purpose::Subscription(_)) => {}
            (Err(ErrorCode::UnknownTopicOrPartition), Purpose::DeleteOffsets(..) | Purpose::DeleteGroup(..)) => {}
            (Err(_), _) => drop(change.results.insert(log.topic_id, result)),
        }

        change.remaining -= 1;
        if change.remaining == 0 {
            let shard = change.shard;
            self.execute_on(shard, cx, |groups, cx| groups.end_change(number, cx))
                .expect("a shard's changes are cancelled when it stops serving");
        }
    }
}

impl Groups<'_> {
    /// Writes the records in `out`, with which a share group has begun a change, and then sends its operations.
    pub(super) fn start_change(
        &mut self,
        id: &Arc<str>,
        out: Outcome,
        operations: StateOperations,
        purpose: Purpose,
        cx: &mut Context<'_>,
    ) {
        self.apply_modern_outcome(id, out, Cause::Request(purpose.request()), cx);

        let changes = &mut self.shared.share_changes;
        let results = operations.iter().map(|(log, _)| (log.topic_id, Ok(()))).collect();
        let shard = self.log;
        let group = id.clone();
        let remaining = operations.len();
        changes.last_number += 1;

        let number = changes.last_number;
        changes.pending.insert(number, PendingChange { shard, group, purpose, operations, remaining, results });
        self.after_pending_writes(Completion::ShareChange(number), cx);
    }

    /// Called when the records of a change's intent are committed, or have failed.
    pub(super) fn on_intent_written(&mut self, number: u64, result: Result<(), ErrorCode>, cx: &mut Context<'_>) {
        let changes = &mut self.shared.share_changes;
        let Some(change) = changes.pending.get_mut(&number) else { return };
        if let Err(code) = result {
            let change = changes.pending.remove(&number).expect("the change was just found");
            if let Some((_, group)) = self.share_group_mut(&change.group) {
                group.transient.pending = None;
            }
            return self.shared.fail_change(change.purpose, code, cx);
        }

        let operations = change.operations.drain(..).map(|(log, operation)| {
            (StateRequester::Group(number), SharePartitionKey { group: change.group.clone(), log }, operation)
        });
        changes.unsubmitted.extend(operations);
    }

    fn end_change(&mut self, number: u64, cx: &mut Context<'_>) {
        let change = self.shared.share_changes.pending.remove(&number).expect("the caller has found the change");
        let PendingChange { group: id, purpose, results, .. } = change;
        let (_, group) = self.share_group_mut(&id).expect("a group is not deleted during a change");
        let mut out = Outcome::default();
        Environment::of(cx).enter(&id, |cx| group.end_change(&results, cx, &mut out));

        let error_code = |topic: TopicId| results.get(&topic).and_then(|result| result.err()).map(ErrorCode::code);
        let cause = Cause::Request(purpose.request());
        let mut deletion = None;
        match purpose {
            Purpose::Subscription(_) => {}
            Purpose::AlterOffsets(request, mut response) => {
                for topic in &mut response.responses {
                    let code = error_code(topic.topic_id).unwrap_or(0);
                    topic.partitions.iter_mut().filter(|it| it.error_code == 0).for_each(|it| it.error_code = code);
                }
                out.reply(request, *response);
            }
            Purpose::DeleteOffsets(request, mut response) => {
                response
                    .responses
                    .iter_mut()
                    .for_each(|it| it.error_code = error_code(it.topic_id).unwrap_or(it.error_code));
                out.reply(request, *response);
            }
            Purpose::DeleteGroup(request, index) => deletion = Some((request, index)),
        }

        self.apply_modern_outcome(&id, out, cause, cx);
        if let Some((request, index)) = deletion {
            let result = results.into_values().collect::<Result<(), _>>();
            if let Err(code) = result.and_then(|()| self.delete_group(request, index, &id, cx)) {
                self.shared.on_group_deleted(request, index, code, cx);
            }
        }
    }

    /// Fails the changes of a shard that stops serving.
    pub(super) fn cancel_changes(&mut self, cx: &mut Context<'_>) {
        let pending = self.shared.share_changes.pending.iter();
        let numbers: Vec<u64> = pending.filter(|(_, it)| it.shard == self.log).map(|(number, _)| *number).collect();
        for number in numbers {
            let changes = &mut self.shared.share_changes;
            changes.cancelled.push(number);
            let change = changes.pending.remove(&number).expect("the change was just found");
            self.shared.fail_change(change.purpose, ErrorCode::NotCoordinator, cx);
        }
    }
}

impl Shared {
    fn fail_change(&mut self, purpose: Purpose, code: ErrorCode, cx: &mut Context<'_>) {
        let (request, response) = match purpose {
            Purpose::Subscription(_) => return,
            Purpose::DeleteGroup(request, index) => return self.on_group_deleted(request, index, code, cx),
            Purpose::AlterOffsets(request, response) => (request, (*response).into()),
            Purpose::DeleteOffsets(request, response) => (request, (*response).into()),
        };
        cx.respond(request, super::modern::error_response(&response, code).expect("both APIs have an error response"));
    }
}
