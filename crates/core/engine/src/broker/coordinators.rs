//! Connects the group and transaction coordinators to the broker's replicas and to each other.

use ottla_protocol::log::LogId;
use ottla_protocol::messages::ResponseBody;

use super::Broker;
use crate::api::{Api as _, TransactionBody};
use crate::context::Context;
use crate::input::Request;
use crate::peer::CallId;
use crate::verifier::Requester;

impl Broker {
    pub(super) fn serve_transaction(&mut self, request: &Request, body: TransactionBody, cx: &mut Context<'_>) {
        match body {
            TransactionBody::InitProducerId(body) => self.init_producer_id(request, &body, cx),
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

    /// Does the work that was queued during this step: sends verifications and markers, and appends the coordinators'
    /// records. Requests that this node sends to itself can queue more work, so the caller repeats this call until no
    /// work is left.
    pub(crate) fn flush_coordinators(&mut self, cx: &mut Context<'_>) {
        while let Some((requester, verdicts)) = self.verifier.poll(cx) {
            match requester {
                Requester::Produce(id) => {
                    self.produces.on_verified(id, verdicts, &mut self.replicas, &mut self.verifier, cx);
                }
                Requester::TxnOffsetCommit(id) => self.groups.on_verified(id, verdicts, &mut self.replicas, cx),
            }
        }
        self.transactions.send_queued_markers(cx);
        self.transactions.flush(&mut self.replicas, cx);
        self.groups.flush(&mut self.replicas, cx);
        for (slot, result) in self.groups.take_marker_results() {
            self.on_marker_written(slot, result, cx);
        }
        if self.transactions.shared.producer_ids.take_need() {
            self.request_producer_ids();
        }
    }

    /// Handles a transaction coordinator's response to a verification, or the request's failure (`None`).
    pub(crate) fn on_verification_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        self.verifier.on_response(call, body, cx);
    }

    /// Handles a leader's response to markers, or the request's failure (`None`).
    pub(crate) fn on_markers_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        self.transactions.on_markers_response(call, body, cx);
    }

    /// Must be called when a partition comes online, goes offline, changes leader or is deleted.
    pub(super) fn update_shard(&mut self, log: LogId, cx: &mut Context<'_>) {
        self.groups.on_partition_changed(log, &self.replicas, cx);
        self.transactions.on_partition_changed(log, &self.replicas, cx);
    }

    /// Must be called when a partition's high watermark advances or its log is truncated.
    pub(super) fn continue_loading_shard(&mut self, log: LogId, cx: &mut Context<'_>) {
        self.groups.continue_loading(log, &self.replicas, cx);
        self.transactions.continue_loading(log, &self.replicas, cx);
    }

    pub(super) fn stop_coordinators(&mut self, cx: &mut Context<'_>) {
        self.verifier.stop();
        self.groups.stop(cx);
        self.transactions.stop(cx);
    }
}
