//! The broker's coordinators, and the events of replicas that all of them receive.
//!
//! To add a coordinator, give it a field in [`Coordinators`] and list that field in `each!`.

mod producer_ids;

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_extension::positions::{PositionQuery, Positions};
use ottla_extension::tags::{POSITION_QUERY_TAG, POSITIONS_TAG};
use ottla_protocol::ids::LogId;
use ottla_protocol::messages::ReadShareGroupStateSummaryResponse;
use ottla_storage_api::log::StorageError;

use crate::api::{Api as _, ShareStateBody, TransactionBody};
use crate::broker::shared::Shared;
use crate::context::Context;
use crate::coordinators::group::coordinator::GroupCoordinator;
use crate::coordinators::share_state::ShareCoordinator;
use crate::coordinators::survey::Survey;
use crate::coordinators::transaction::TransactionCoordinator;
use crate::interface::input::{Request, RequestId};
use crate::primitives::time::Mono;
use crate::replica::{Acked, AppendError, Proposer, Replicas};

pub(crate) use producer_ids::request_producer_ids;

/// Evaluates `$body` for every coordinator, and returns the results as an array. The coordinators have different types,
/// and a trait object would add dynamic dispatch to every step.
macro_rules! each {
    ($coordinators:expr, |$it:ident| $body:expr) => {
        each!([groups, transactions, share_state], $coordinators, $it, $body)
    };
    ([$($field:ident),+], $coordinators:expr, $it:ident, $body:expr) => {
        [$({
            let Coordinators { $field: $it, .. } = $coordinators;
            $body
        }),+]
    };
}

#[derive(Debug)]
pub(crate) struct Coordinators {
    pub(crate) groups: GroupCoordinator,
    pub(crate) transactions: TransactionCoordinator,
    pub(crate) share_state: ShareCoordinator,
    /// The InitProducerId requests without a transactional id that wait for a block of ids.
    awaiting_producer_id: VecDeque<RequestId>,
}

impl Coordinators {
    pub(crate) fn new(seed: u128) -> Self {
        let groups = GroupCoordinator::new(seed);
        let transactions = TransactionCoordinator::new();
        Self { groups, transactions, share_state: ShareCoordinator::new(), awaiting_producer_id: VecDeque::new() }
    }

    pub(crate) fn serve_transaction(
        &mut self,
        request: &Request,
        body: TransactionBody,
        shared: &Shared,
        cx: &mut Context<'_>,
    ) {
        match body {
            TransactionBody::InitProducerId(body) => self.init_producer_id(request, &body, shared, cx),
            TransactionBody::AddPartitionsToTxn(body) => self.transactions.add_partitions(request, body, cx),
            TransactionBody::AddOffsetsToTxn(body) => self.transactions.add_offsets(request, &body, cx),
            TransactionBody::EndTxn(body) => self.transactions.end_transaction(request, &body, cx),
            TransactionBody::DescribeTransactions(body) => {
                cx.respond(request.id, self.transactions.describe(body, cx.image).into());
            }
            TransactionBody::ListTransactions(body) => {
                let result = self.transactions.list(&body, cx.now.wall);
                let response = result.unwrap_or_else(|code| body.error_response(request.version, &code.into()));
                cx.respond(request.id, response.into());
            }
        }
    }

    pub(crate) fn serve_share_state(&mut self, request: RequestId, body: ShareStateBody, cx: &mut Context<'_>) {
        if let ShareStateBody::ReadShareGroupStateSummary(carrier) = &body
            && let Some(query) = POSITION_QUERY_TAG.read(&carrier.unknown_tagged_fields)
        {
            let positions = self.positions(query, cx).unwrap_or_default();
            let mut response = ReadShareGroupStateSummaryResponse::default();
            POSITIONS_TAG.write(&positions, &mut response.unknown_tagged_fields);
            return cx.respond(request, response.into());
        }

        self.share_state.handle(request, body, cx);
    }

    /// Answers for as many shards as one step allows, or returns `None` if this node's view may be outdated.
    fn positions(&mut self, query: PositionQuery, cx: &mut Context<'_>) -> Option<Positions> {
        // A successor may have a group that has gone back to older records (ADR 0031).
        if cx.may_be_fenced {
            return None;
        }

        let PositionQuery { mut shards, topics } = query;
        let mut survey = Survey::new(&topics, cx.image)?;
        shards.retain(|&shard| {
            self.groups.survey(shard, &mut survey, cx) || self.share_state.survey(shard, &mut survey, cx)
        });
        Some(survey.finish(shards))
    }

    /// Drops a request whose client has disconnected.
    pub(crate) fn forget_request(&mut self, request: RequestId, cx: &mut Context<'_>) {
        self.groups.cancel_request(request, cx);
        self.awaiting_producer_id.retain(|waiting| *waiting != request);
    }

    pub(crate) fn has_queued_work(&self) -> bool {
        each!(self, |it| it.has_queued_work()) != [false; _]
    }

    /// Sends the queued markers and appends the queued records, starting with the transaction coordinator's.
    pub(crate) fn flush(&mut self, replicas: &mut Replicas, cx: &mut Context<'_>) {
        self.transactions.reclaim_ids(cx);
        self.transactions.send_queued_markers(cx);
        self.groups.send_backlog_queries(cx);

        // Only for the order: flushing a coordinator again does nothing.
        self.transactions.flush(replicas, cx);
        each!(self, |it| it.flush(replicas, cx));

        for (log, to) in self.share_state.take_prunable() {
            if let Some(replica) = replicas.get_mut(log) {
                replica.propose_log_start(Proposer::Pruning, to, cx.effects);
            }
        }
    }

    pub(crate) fn on_append_complete(
        &mut self,
        log: LogId,
        batch: u64,
        result: &Result<Acked, AppendError>,
        cx: &mut Context<'_>,
    ) {
        each!(self, |it| it.on_append_complete(log, batch, result, cx));
    }

    /// Must be called when a partition comes online, goes offline, changes leader or is deleted.
    pub(crate) fn on_partition_changed(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        each!(self, |it| it.on_partition_changed(log, replicas, cx));
    }

    /// Must be called when a partition's high watermark advances or its log is truncated.
    pub(crate) fn continue_loading(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        each!(self, |it| it.continue_loading(log, replicas, cx));
    }

    /// Returns the logs for which a coordinator waits for a read.
    pub(crate) fn logs_being_read(&self) -> impl Iterator<Item = LogId> {
        self.groups
            .logs_being_read()
            .chain(self.transactions.logs_being_read())
            .chain(self.share_state.logs_being_read())
    }

    pub(crate) fn on_records_loaded(
        &mut self,
        log: LogId,
        result: &Result<Bytes, StorageError>,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        each!(self, |it| it.on_records_loaded(log, result, replicas, cx));
    }

    /// Must be called when a log no longer has known damage.
    pub(crate) fn retry_loading(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        each!(self, |it| it.retry_loading(log, replicas, cx));
    }

    pub(crate) fn failed_shards(&self) -> impl Iterator<Item = (LogId, &str)> {
        each!(self, |it| it.failed_shards().collect::<Vec<_>>()).into_iter().flatten()
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        each!(self, |it| it.next_deadline()).into_iter().fold(None, Mono::earliest)
    }

    pub(crate) fn tick(&mut self, replicas: &Replicas, cx: &mut Context<'_>) {
        each!(self, |it| it.tick(replicas, cx));
    }

    pub(crate) fn stop(&mut self, cx: &mut Context<'_>) {
        each!(self, |it| it.stop(cx));
    }
}
