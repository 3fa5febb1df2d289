//! A minimal transactional producer for the tests. It uses the protocol from before KIP-890 and writes to partition 0.

use std::time::{SystemTime, UNIX_EPOCH};

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use ottla_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, FindCoordinatorRequest, InitProducerIdRequest,
    RequestBody, ResponseBody,
};
use ottla_protocol::records::{BatchBuilder, NewRecord, ProducerBatch, TransactionResult};

use crate::testkit::{Client, error_codes, produce_request, retry};

/// The version of all requests to the transaction coordinator. It predates KIP-890 in each of those APIs.
const VERSION: i16 = 3;
/// The last Produce version at which the broker does not implicitly add the partition to the transaction.
const PRODUCE_VERSION: i16 = 11;
/// The `key_type` of FindCoordinator for a transactional id.
const TRANSACTION_KEY: i8 = 1;

/// A producer instance with a transactional id. The `client` passed to its methods must be connected to the
/// coordinator.
#[derive(Debug, Clone)]
pub(crate) struct Producer {
    transactional_id: String,
    pub(crate) id: i64,
    pub(crate) epoch: i16,
    next_sequence: i32,
}

impl Producer {
    /// A transaction timeout that no test reaches.
    pub(crate) const LONG_TIMEOUT_MS: i32 = 600_000;

    /// Initializes a transactional id, which fences earlier producers with the same id.
    pub(crate) fn init(client: &mut Client, transactional_id: &str, transaction_timeout_ms: i32) -> Self {
        let transactional_id = transactional_id.to_owned();
        // The first lookup creates the coordinator's topic.
        let coordinator_keys = vec![transactional_id.clone()];
        let find = FindCoordinatorRequest { key_type: TRANSACTION_KEY, coordinator_keys, ..Default::default() };
        send(client, 4, find);
        let request = InitProducerIdRequest {
            transactional_id: Some(transactional_id.clone()),
            transaction_timeout_ms,
            ..Default::default()
        };
        let ResponseBody::InitProducerId(response) = send(client, VERSION, request) else {
            panic!("unexpected response type")
        };
        Self { transactional_id, id: response.producer_id, epoch: response.producer_epoch, next_sequence: 0 }
    }

    pub(crate) fn add_partition(&self, client: &mut Client, topic: &str) {
        let topic = AddPartitionsToTxnTopic { name: topic.to_owned(), partitions: vec![0], ..Default::default() };
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.transactional_id.clone(),
            v3_and_below_producer_id: self.id,
            v3_and_below_producer_epoch: self.epoch,
            v3_and_below_topics: vec![topic],
            ..Default::default()
        };
        send(client, VERSION, request);
    }

    pub(crate) fn add_offsets(&self, client: &mut Client, group: &str) {
        let request = AddOffsetsToTxnRequest {
            transactional_id: self.transactional_id.clone(),
            producer_id: self.id,
            producer_epoch: self.epoch,
            group_id: group.to_owned(),
            ..Default::default()
        };
        send(client, VERSION, request);
    }

    /// Writes one record, without adding the partition to the transaction.
    pub(crate) fn produce(&mut self, client: &mut Client, topic: &str) {
        let id = ProducerId::new(self.id);
        let epoch = ProducerEpoch::new(self.epoch);
        let producer = ProducerBatch { id, epoch, base_sequence: Some(Sequence::new(self.next_sequence)) };
        self.next_sequence += 1;
        let now = i64::try_from(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis()).unwrap();
        let mut builder = BatchBuilder::new().producer(Some(producer)).transactional(true);
        builder.push(&NewRecord { timestamp: Timestamp::new(now), key: None, value: Some(b"value"), headers: &[] });
        let RequestBody::Produce(mut request) = produce_request(topic, -1, builder.build()) else {
            panic!("unexpected request type")
        };
        request.transactional_id = Some(self.transactional_id.clone());
        send(client, PRODUCE_VERSION, request);
    }

    pub(crate) fn end(&self, client: &mut Client, result: TransactionResult) {
        let request = EndTxnRequest {
            transactional_id: self.transactional_id.clone(),
            producer_id: self.id,
            producer_epoch: self.epoch,
            committed: result == TransactionResult::Commit,
            ..Default::default()
        };
        send(client, VERSION, request);
    }
}

/// Sends a request until it succeeds. Panics on an error that a producer does not retry.
fn send(client: &mut Client, version: i16, request: impl Into<RequestBody>) -> ResponseBody {
    let retriable = [
        ErrorCode::CoordinatorLoadInProgress,
        ErrorCode::CoordinatorNotAvailable,
        ErrorCode::NotCoordinator,
        ErrorCode::ConcurrentTransactions,
        ErrorCode::NotLeaderOrFollower,
    ];
    let request = request.into();
    retry(|| {
        let response = client.request(version, &request).unwrap();
        let Some(&code) = error_codes(&response).first() else { return Ok(response) };
        assert!(retriable.iter().any(|it| it.code() == code), "{response:?}");
        Err(format!("{response:?}"))
    })
}
