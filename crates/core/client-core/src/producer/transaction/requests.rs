//! Chooses the transaction protocol, builds its requests and extracts the results from their responses.

use alloc::string::String;

use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::ids::{LeaderEpoch, ProducerEpoch, ProducerId, TopicId};
use ottla_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use ottla_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use ottla_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, ApiKey, EndTxnRequest, InitProducerIdRequest, ResponseBody,
    TxnOffsetCommitRequest,
};

use crate::error::INCOMPLETE_RESPONSE;
use crate::group::{GroupMetadata, PartitionOffset};
use crate::network::{Call, Network, Peer};
use crate::producer::config::ProducerConfig;
use crate::producer::event::TransactionProtocol;
use crate::producer::idempotence::ProducerIdAndEpoch;
use crate::topic::{TopicPartition, by_topic};

/// The last versions that a client of the original protocol may send. A broker infers the protocol from the version
/// (KIP-890).
const LAST_ORIGINAL_VERSIONS: [(ApiKey, i16); 3] =
    [(ApiKey::Produce, 11), (ApiKey::TxnOffsetCommit, 4), (ApiKey::EndTxn, 4)];
/// Later versions of AddPartitionsToTxn are for brokers only.
const LAST_ADD_PARTITIONS_VERSION: i16 = 3;

impl TransactionProtocol {
    /// Returns the latest protocol that the cluster has enabled and the configuration allows.
    pub(super) fn negotiate<T>(network: &Network<T>, coordinator: Peer, config: &ProducerConfig) -> Self {
        let is_enabled = config.enable_transaction_v2 && network.feature_level(coordinator, "transaction.version") >= 2;
        let has_versions =
            LAST_ORIGINAL_VERSIONS.iter().all(|(api, last)| network.supports(coordinator, *api, last + 1));
        if is_enabled && has_versions { Self::V2 } else { Self::Original }
    }

    /// Limits a call to the versions of this protocol.
    pub(super) fn limit(self, call: Call) -> Call {
        if call.api == ApiKey::AddPartitionsToTxn {
            return call.at_most(LAST_ADD_PARTITIONS_VERSION);
        }
        let last = LAST_ORIGINAL_VERSIONS.iter().find(|(api, _)| self == Self::Original && *api == call.api);
        last.map_or(call, |(_, version)| call.at_most(*version))
    }
}

/// The fields that identify the producer in every request.
pub(super) struct Sender {
    transactional_id: String,
    producer_id: i64,
    producer_epoch: i16,
}

impl Sender {
    pub(super) fn new(transactional_id: &str, identity: Option<ProducerIdAndEpoch>) -> Self {
        let (producer_id, producer_epoch) = identity.map_or((-1, -1), |(id, epoch)| (id.get(), epoch.get()));
        Self { transactional_id: transactional_id.into(), producer_id, producer_epoch }
    }

    /// Builds an InitProducerId request. If it carries a producer id, the coordinator bumps the epoch only if the
    /// producer has not been fenced (KIP-360).
    pub(super) fn init_producer_id(self, timeout_ms: u32) -> InitProducerIdRequest {
        InitProducerIdRequest {
            transactional_id: Some(self.transactional_id),
            transaction_timeout_ms: timeout_ms.cast_signed(),
            producer_id: self.producer_id,
            producer_epoch: self.producer_epoch,
            ..Default::default()
        }
    }

    pub(super) fn add_partitions(self, partitions: &[TopicPartition]) -> AddPartitionsToTxnRequest {
        let entries = partitions.iter().map(|it| (it, TopicId::ZERO, it.index()));
        let topic = |name, _, partitions| AddPartitionsToTxnTopic { name, partitions, ..Default::default() };
        AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.transactional_id,
            v3_and_below_producer_id: self.producer_id,
            v3_and_below_producer_epoch: self.producer_epoch,
            v3_and_below_topics: by_topic(entries, topic),
            ..Default::default()
        }
    }

    pub(super) fn add_offsets(self, group: &GroupMetadata) -> AddOffsetsToTxnRequest {
        let Self { transactional_id, producer_id, producer_epoch } = self;
        let group_id = group.group_id.clone();
        AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id, ..Default::default() }
    }

    pub(super) fn commit_offsets(self, offsets: &[PartitionOffset], group: &GroupMetadata) -> TxnOffsetCommitRequest {
        let entries = offsets.iter().map(|commit| {
            let entry = TxnOffsetCommitRequestPartition {
                partition_index: commit.partition.index(),
                committed_offset: commit.offset.get(),
                committed_leader_epoch: commit.leader_epoch.map_or(-1, LeaderEpoch::get),
                ..Default::default()
            };
            (&commit.partition, commit.topic_id.unwrap_or_default(), entry)
        });

        let topic = |name, topic_id, partitions| TxnOffsetCommitRequestTopic {
            name,
            topic_id,
            partitions,
            ..Default::default()
        };

        let member = group.member.as_ref();
        TxnOffsetCommitRequest {
            transactional_id: self.transactional_id,
            group_id: group.group_id.clone(),
            producer_id: self.producer_id,
            producer_epoch: self.producer_epoch,
            generation_id_or_member_epoch: member.map_or(-1, |it| it.generation),
            member_id: member.map(|it| it.member_id.clone()).unwrap_or_default(),
            group_instance_id: member.and_then(|it| it.instance_id.clone()),
            topics: by_topic(entries, topic),
            ..Default::default()
        }
    }

    pub(super) fn end(self, committed: bool) -> EndTxnRequest {
        let Self { transactional_id, producer_id, producer_epoch } = self;
        EndTxnRequest { transactional_id, producer_id, producer_epoch, committed, ..Default::default() }
    }
}

/// Returns the response's error or, on success, the producer id and epoch if the response contains them.
#[allow(clippy::wildcard_enum_match_arm, reason = "a response always matches the API of its request")]
pub(super) fn result_of(body: &ResponseBody) -> Result<Option<ProducerIdAndEpoch>, ErrorCode> {
    let identity = |id, epoch| (id >= 0).then(|| (ProducerId::new(id), ProducerEpoch::new(epoch)));
    match body {
        ResponseBody::InitProducerId(response) => {
            check(response.error_code).map(|()| identity(response.producer_id, response.producer_epoch))
        }
        ResponseBody::EndTxn(response) => {
            check(response.error_code).map(|()| identity(response.producer_id, response.producer_epoch))
        }
        ResponseBody::AddOffsetsToTxn(it) => check(it.error_code).map(|()| None),
        ResponseBody::AddPartitionsToTxn(response) => {
            let partitions =
                response.results_by_topic_v3_and_below.iter().flat_map(|topic| &topic.results_by_partition);
            check_all(partitions.map(|partition| partition.partition_error_code)).map(|()| None)
        }
        ResponseBody::TxnOffsetCommit(response) => {
            check_all(response.topics.iter().flat_map(|topic| &topic.partitions).map(|partition| partition.error_code))
                .map(|()| None)
        }
        _ => Err(INCOMPLETE_RESPONSE),
    }
}

/// Returns the most significant of the partitions' errors. `OPERATION_NOT_ATTEMPTED` only says that another partition
/// has failed.
fn check_all(codes: impl Iterator<Item = i16>) -> Result<(), ErrorCode> {
    let errors = codes.filter_map(|code| check(code).err());
    errors.min_by_key(|error| (*error == ErrorCode::OperationNotAttempted, error.is_retriable())).map_or(Ok(()), Err)
}
