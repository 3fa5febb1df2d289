//! The APIs for transactions (KIP-98).

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::ProducerIdAndEpoch;
use ottla_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use ottla_protocol::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopicResult,
};
use ottla_protocol::messages::describe_transactions_response::TransactionState;
use ottla_protocol::messages::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use ottla_protocol::messages::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use ottla_protocol::messages::{
    AddPartitionsToTxnRequest, DescribeTransactionsRequest, InitProducerIdRequest, InitProducerIdResponse,
    ListTransactionsRequest, TxnOffsetCommitRequest, WriteTxnMarkersRequest,
};

use crate::api::lists::{append_topics, by_item, by_partition, limit_occurrences, nested};
use crate::api::parts::Plan;
use crate::api::{Api, ApiError, Size};

/// The first AddPartitionsToTxn version that can carry several transactions. Only brokers send this version and later
/// ones (KIP-890).
pub(crate) const FIRST_BATCHED_ADD_PARTITIONS: i16 = 4;

/// The maximum number of times that one response describes the same transactional id. Kafka has no such limit.
const MAX_DESCRIPTIONS_PER_ID: usize = 2;

small_apis! {
    AddOffsetsToTxnRequest,
    EndTxnRequest,
}

impl Api for InitProducerIdRequest {
    const SIZE: Size<Self> = Size::Small;

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        init_producer_id_response(Err(error.code))
    }
}

pub(crate) fn init_producer_id_response(result: Result<ProducerIdAndEpoch, ErrorCode>) -> InitProducerIdResponse {
    let (producer_id, producer_epoch) = result.map_or((-1, -1), |it| (it.id.get(), it.epoch.get()));
    let error_code = result.err().unwrap_or(ErrorCode::None).code();
    InitProducerIdResponse { error_code, producer_id, producer_epoch, ..Default::default() }
}

impl Api for AddPartitionsToTxnRequest {
    const SIZE: Size<Self> = Size::Atomic {
        cost: |request| {
            let cost = |topics: &[AddPartitionsToTxnTopic]| nested(topics.iter().map(|topic| topic.partitions.len()));
            cost(&request.v3_and_below_topics) + nested(request.transactions.iter().map(|it| cost(&it.topics)))
        },
    };

    fn error_response(&self, version: i16, error: &ApiError) -> Self::Response {
        if version >= FIRST_BATCHED_ADD_PARTITIONS {
            return Self::Response { error_code: error.code.code(), ..Default::default() };
        }
        let results_by_topic_v3_and_below = add_partitions_results(&self.v3_and_below_topics, |_, _| error.code);
        Self::Response { results_by_topic_v3_and_below, ..Default::default() }
    }
}

/// Builds the results for one transaction, calling `code` with each topic and partition.
pub(crate) fn add_partitions_results(
    topics: &[AddPartitionsToTxnTopic],
    code: impl Fn(&str, i32) -> ErrorCode,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let results = topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|index| AddPartitionsToTxnPartitionResult {
            partition_index: *index,
            partition_error_code: code(&topic.name, *index).code(),
            ..Default::default()
        });
        let results_by_partition = partitions.collect();
        AddPartitionsToTxnTopicResult { name: topic.name.clone(), results_by_partition, ..Default::default() }
    });
    results.collect()
}

impl Api for TxnOffsetCommitRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| nested(request.topics.iter().map(|topic| topic.partitions.len())),
        split: |request, _| {
            let parts = by_partition(request, |it| &mut it.topics, |topic| &mut topic.partitions);
            Plan::serve(parts, |whole, part, continues| {
                append_topics(&mut whole.topics, part.topics, continues, |topic| &mut topic.partitions);
            })
        },
    };

    fn error_response(&self, version: i16, error: &ApiError) -> Self::Response {
        let error_code = txn_offset_commit_error(error.code, version).code();
        let failed =
            |partition_index| TxnOffsetCommitResponsePartition { partition_index, error_code, ..Default::default() };
        let topics = self.topics.iter().map(|topic| TxnOffsetCommitResponseTopic {
            name: topic.name.clone(),
            topic_id: topic.topic_id,
            partitions: topic.partitions.iter().map(|it| failed(it.partition_index)).collect(),
            ..Default::default()
        });
        Self::Response { topics: topics.collect(), ..Default::default() }
    }
}

/// Translates an error code so that a client of this TxnOffsetCommit version can handle it.
#[expect(clippy::wildcard_enum_match_arm, reason = "all other errors are passed through")]
pub(crate) const fn txn_offset_commit_error(code: ErrorCode, version: i16) -> ErrorCode {
    match code {
        // Clients before version 2 treat a loading coordinator as a fatal error (KAFKA-7296).
        ErrorCode::CoordinatorLoadInProgress | ErrorCode::ConcurrentTransactions if version < 2 => {
            ErrorCode::CoordinatorNotAvailable
        }
        ErrorCode::ConcurrentTransactions => ErrorCode::CoordinatorLoadInProgress,
        // Clients expect these two codes only from version 6 on (KIP-1319).
        ErrorCode::StaleMemberEpoch | ErrorCode::GroupIdNotFound if version < 6 => ErrorCode::IllegalGeneration,
        code => code,
    }
}

impl Api for WriteTxnMarkersRequest {
    const SIZE: Size<Self> = Size::Atomic {
        cost: |request| {
            nested(request.markers.iter().map(|it| nested(it.topics.iter().map(|topic| topic.partition_indexes.len()))))
        },
    };

    /// Apache Kafka sends all its queued markers in one request and cannot handle a rejection, so the limit is far
    /// above any realistic backlog.
    const STEP_LIMIT: usize = 200_000;

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let failed = |partition_index: &i32| WritableTxnMarkerPartitionResult {
            partition_index: *partition_index,
            error_code: error.code.code(),
            ..Default::default()
        };

        let markers = self.markers.iter().map(|marker| {
            let topics = marker.topics.iter().map(|topic| WritableTxnMarkerTopicResult {
                name: topic.name.clone(),
                partitions: topic.partition_indexes.iter().map(failed).collect(),
                ..Default::default()
            });
            WritableTxnMarkerResult { producer_id: marker.producer_id, topics: topics.collect(), ..Default::default() }
        });
        Self::Response { markers: markers.collect(), ..Default::default() }
    }
}

impl Api for DescribeTransactionsRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| request.transactional_ids.len(),
        split: |request, _| {
            let parts = by_item(request, |it| &mut it.transactional_ids, |_| 1);
            Plan::serve(parts, |whole, part, _| whole.transaction_states.extend(part.transaction_states))
        },
    };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let states = self.transactional_ids.iter().map(|id| TransactionState {
            transactional_id: id.clone(),
            error_code: error.code.code(),
            ..Default::default()
        });
        Self::Response { transaction_states: states.collect(), ..Default::default() }
    }

    fn normalize(&mut self) {
        limit_occurrences(MAX_DESCRIPTIONS_PER_ID, &mut self.transactional_ids);
    }
}

impl Api for ListTransactionsRequest {
    const SIZE: Size<Self> =
        Size::Atomic { cost: |request| request.state_filters.len() + request.producer_id_filters.len() };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: error.code.code(), ..Default::default() }
    }
}
