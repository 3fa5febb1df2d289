//! Turns producers' requests into operations, and the results of operations into responses.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::group::coordinator_partition;
use ottla_protocol::ids::{PartitionId, ProducerIdAndEpoch};
use ottla_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTransaction;
use ottla_protocol::messages::add_partitions_to_txn_response::AddPartitionsToTxnResult;
use ottla_protocol::messages::{
    AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, ApiKey,
    EndTxnRequest, EndTxnResponse, InitProducerIdRequest,
};
use ottla_protocol::records::TransactionResult;

use super::operation::{Action, Operation, Reply, ReplyKind};
use super::state::{EPOCH_BUMP_VERSION, Partitions, Transaction};
use super::{Shared, TransactionCoordinator};
use crate::api::{FIRST_BATCHED_ADD_PARTITIONS, add_partitions_results, init_producer_id_response};
use crate::context::Context;
use crate::interface::event::Caller;
use crate::interface::input::Request;
use crate::metadata::{Image, OFFSETS_TOPIC, TopicRef, coordinator_log, is_internal, locate};
use crate::replica::Replicas;

/// The first version of AddPartitionsToTxn and EndTxn in which the producer uses `transaction.version` 2 (KIP-890).
const FIRST_VERSION_WITH_EPOCH_BUMP: i16 = 5;

impl TransactionCoordinator {
    /// Handles an InitProducerId request that has a transactional id.
    pub(crate) fn init_producer_id(
        &mut self,
        request: &Request,
        id: &str,
        body: &InitProducerIdRequest,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let timeout_ms = body.transaction_timeout_ms;
        let own = (body.producer_id != -1).then(|| ProducerIdAndEpoch::new(body.producer_id, body.producer_epoch));

        let is_valid = (1..=cx.config.transactions.max_timeout_ms).contains(&timeout_ms);
        let action = if !is_valid {
            Err(ErrorCode::InvalidTransactionTimeout)
        } else if self.admit_id(request, id, replicas, cx).is_err() {
            Err(ErrorCode::CoordinatorNotAvailable)
        } else {
            Ok(Action::Init { own, timeout_ms })
        };
        self.submit(request, id, action, ReplyKind::InitProducerId, cx);
    }

    pub(crate) fn add_partitions(&mut self, request: &Request, body: AddPartitionsToTxnRequest, cx: &mut Context<'_>) {
        let transactions = if request.version >= FIRST_BATCHED_ADD_PARTITIONS {
            body.transactions
        } else {
            Vec::from([AddPartitionsToTxnTransaction {
                transactional_id: body.v3_and_below_transactional_id,
                producer_id: body.v3_and_below_producer_id,
                producer_epoch: body.v3_and_below_producer_epoch,
                topics: body.v3_and_below_topics,
                ..Default::default()
            }])
        };

        let results = transactions.iter().map(|transaction| AddPartitionsToTxnResult {
            transactional_id: transaction.transactional_id.clone(),
            topic_results: add_partitions_results(&transaction.topics, |topic, partition| {
                check_partition(topic, partition, request.version, cx.image)
            }),
            ..Default::default()
        });

        let results: Vec<_> = results.collect();
        let are_valid: Vec<bool> = results.iter().map(|result| error_codes(result).all(|code| code == 0)).collect();
        let response = AddPartitionsToTxnResponse { results_by_transaction: results, ..Default::default() };
        if let Some(response) = self.shared.additions.insert(request.id, response, transactions.len()) {
            cx.respond(request.id, response.into());
        }

        for (index, (transaction, is_valid)) in transactions.iter().zip(are_valid).enumerate() {
            // If one partition is invalid, none is added.
            let action = if is_valid {
                Ok(addition(transaction, request.version))
            } else {
                Err(ErrorCode::OperationNotAttempted)
            };
            self.submit(request, &transaction.transactional_id, action, ReplyKind::AddPartitions(index), cx);
        }
    }

    pub(crate) fn add_offsets(&mut self, request: &Request, body: &AddOffsetsToTxnRequest, cx: &mut Context<'_>) {
        // `__consumer_offsets` may not exist yet. In that case, use its configured partition count.
        let configured = cx.config.groups.offsets_topic_partitions;
        let partition = coordinator_log(cx.image, OFFSETS_TOPIC, &body.group_id)
            .map_or_else(|| coordinator_partition(&body.group_id, configured), |log| log.partition);
        let producer = ProducerIdAndEpoch::new(body.producer_id, body.producer_epoch);
        let partitions = Partitions::from([(OFFSETS_TOPIC.into(), [partition].into())]);
        let action = Action::AddPartitions { producer, partitions, version: 0 };
        self.submit(request, &body.transactional_id, Ok(action), ReplyKind::AddOffsets, cx);
    }

    pub(crate) fn end_transaction(&mut self, request: &Request, body: &EndTxnRequest, cx: &mut Context<'_>) {
        let action = Action::End {
            producer: ProducerIdAndEpoch::new(body.producer_id, body.producer_epoch),
            result: if body.committed { TransactionResult::Commit } else { TransactionResult::Abort },
            bumps_epoch: request.version >= FIRST_VERSION_WITH_EPOCH_BUMP,
        };
        self.submit(request, &body.transactional_id, Ok(action), ReplyKind::EndTxn, cx);
    }

    /// Passes a request to the shard of its transactional id, or rejects the request if it is invalid.
    fn submit(
        &mut self,
        request: &Request,
        id: &str,
        action: Result<Action, ErrorCode>,
        kind: ReplyKind,
        cx: &mut Context<'_>,
    ) {
        let reply = Reply { request: request.id, version: request.version, kind };
        let api = match kind {
            ReplyKind::InitProducerId => Some(ApiKey::InitProducerId),
            ReplyKind::AddPartitions(_) if request.version >= FIRST_BATCHED_ADD_PARTITIONS => None,
            ReplyKind::AddPartitions(_) => Some(ApiKey::AddPartitionsToTxn),
            ReplyKind::AddOffsets => Some(ApiKey::AddOffsetsToTxn),
            ReplyKind::EndTxn => Some(ApiKey::EndTxn),
        };

        let client = api.map(|api| Arc::new(Caller { api, ..Caller::from_request(request) }));
        let action = if id.is_empty() && action.as_ref().err() != Some(&ErrorCode::OperationNotAttempted) {
            Err(ErrorCode::InvalidRequest)
        } else {
            action
        };

        let result = action.and_then(|action| {
            self.execute(id, cx, |shard, cx| {
                shard.submit(id, Operation { action, reply, client }, cx);
                if api.is_some()
                    && let Some((id, _)) = shard.state.entries.get_key_value(id)
                {
                    shard.shared.disposable.hold(request.origin.connection, id);
                }
                Ok(())
            })
        });

        if let Err(code) = result {
            self.shared.respond(reply, Err(code), cx);
        }
    }
}

/// Returns the error for a partition that cannot be added to a transaction.
fn check_partition(topic: &str, partition: i32, version: i16, image: &Image) -> ErrorCode {
    if version < FIRST_BATCHED_ADD_PARTITIONS && is_internal(topic) {
        return ErrorCode::TopicAuthorizationFailed;
    }
    locate(image, TopicRef::Name(topic), partition).err().unwrap_or(ErrorCode::None)
}

fn error_codes(result: &AddPartitionsToTxnResult) -> impl Iterator<Item = i16> {
    result.topic_results.iter().flat_map(|topic| &topic.results_by_partition).map(|it| it.partition_error_code)
}

fn addition(transaction: &AddPartitionsToTxnTransaction, request_version: i16) -> Action {
    let producer = ProducerIdAndEpoch::new(transaction.producer_id, transaction.producer_epoch);
    if transaction.verify_only {
        return Action::Verify { producer };
    }

    let mut partitions = Partitions::new();
    for topic in transaction.topics.iter().filter(|topic| !topic.partitions.is_empty()) {
        let ids = topic.partitions.iter().copied().map(PartitionId::new);
        partitions.entry(topic.name.as_str().into()).or_default().extend(ids);
    }

    let version = if request_version >= FIRST_VERSION_WITH_EPOCH_BUMP { EPOCH_BUMP_VERSION } else { 0 };
    Action::AddPartitions { producer, partitions, version }
}

impl Shared {
    /// Sends the result of an operation: either the id and epoch that the producer must use next, or an error.
    pub(super) fn respond(
        &mut self,
        reply: Reply,
        result: Result<ProducerIdAndEpoch, ErrorCode>,
        cx: &mut Context<'_>,
    ) {
        let result = result.map_err(|code| reply.error_code(code));
        let code = result.err().unwrap_or(ErrorCode::None);
        let error_code = code.code();
        let response = match reply.kind {
            ReplyKind::AddPartitions(index) => return self.respond_for_partitions(reply, index, |_, _| code, cx),
            ReplyKind::InitProducerId => init_producer_id_response(result).into(),
            ReplyKind::AddOffsets => AddOffsetsToTxnResponse { error_code, ..Default::default() }.into(),
            ReplyKind::EndTxn => {
                let (producer_id, producer_epoch) = result.map_or((-1, -1), |it| (it.id.get(), it.epoch.get()));
                EndTxnResponse { error_code, producer_id, producer_epoch, ..Default::default() }.into()
            }
        };
        cx.respond(reply.request, response);
    }

    /// Sends the result of an operation that wrote nothing: a retry or a verification.
    pub(super) fn respond_unchanged(&mut self, reply: Reply, current: &Transaction, cx: &mut Context<'_>) {
        let ReplyKind::AddPartitions(index) = reply.kind else { return self.respond(reply, Ok(current.producer), cx) };
        let verify = |topic: &str, partition| {
            if current.includes(topic, partition) { ErrorCode::None } else { ErrorCode::TransactionAbortable }
        };
        self.respond_for_partitions(reply, index, verify, cx);
    }

    /// Sets the error code of each valid partition of one transaction in an AddPartitionsToTxn request. Sends the
    /// response once all transactions in the request have a result.
    fn respond_for_partitions(
        &mut self,
        reply: Reply,
        index: usize,
        code: impl Fn(&str, PartitionId) -> ErrorCode,
        cx: &mut Context<'_>,
    ) {
        let record = |response: &mut AddPartitionsToTxnResponse| {
            for topic in &mut response.results_by_transaction[index].topic_results {
                for result in topic.results_by_partition.iter_mut().filter(|it| it.partition_error_code == 0) {
                    result.partition_error_code = code(&topic.name, PartitionId::new(result.partition_index)).code();
                }
            }
        };

        let Some(mut response) = self.additions.add_result(&reply.request, record) else { return };
        if reply.version < FIRST_BATCHED_ADD_PARTITIONS {
            response.results_by_topic_v3_and_below = response.results_by_transaction.remove(0).topic_results;
        }
        cx.respond(reply.request, response.into());
    }
}
