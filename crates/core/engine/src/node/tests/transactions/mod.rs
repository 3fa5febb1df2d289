//! Node-level tests of transactions, and the producer that drives them.

mod coordinator;
mod losses;
mod offsets;
mod recovery;
mod writes;

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use ottla_protocol::messages::{
    AddPartitionsToTxnRequest, DescribeTransactionsRequest, EndTxnRequest, FindCoordinatorRequest,
    InitProducerIdRequest, ProduceRequest, ResponseBody,
};
use ottla_protocol::records::{BatchBuilder, BatchView, ControlType, NewRecord, ProducerBatch};
use ottla_storage_api::log::DiskJob;

use super::driver::TestNode;
use super::groups::code;
use super::{fetch, fetched, partitions, produce, produced};
use crate::interface::effect::Effect;

const ID: &str = "payments";
const TIMEOUT_MS: i32 = 10_000;

fn test_node(properties: &[(&str, &str)]) -> TestNode {
    let always = [
        ("offsets.topic.num.partitions", "1"),
        ("transaction.state.log.num.partitions", "1"),
        ("group.initial.rebalance.delay.ms", "0"),
    ];
    let mut m = TestNode::with(&[&always, properties].concat());
    m.create_topic("orders", 2, &[]);
    for key_type in [0, 1] {
        m.request(4, FindCoordinatorRequest { key_type, coordinator_keys: vec![ID.into()], ..Default::default() });
    }
    m
}

/// The transaction protocol of a producer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Protocol {
    Original,
    Kip890,
}

const PROTOCOLS: [Protocol; 2] = [Protocol::Original, Protocol::Kip890];

/// A transactional producer for the topic `orders`.
#[derive(Debug, Clone, Copy)]
struct Producer {
    protocol: Protocol,
    id: i64,
    epoch: i16,
    sequences: [i32; 2],
}

fn init_request(own: Option<&Producer>) -> InitProducerIdRequest {
    let (producer_id, producer_epoch) = own.map_or((-1, -1), |it| (it.id, it.epoch));
    let transactional_id = Some(ID.into());
    InitProducerIdRequest {
        transactional_id,
        transaction_timeout_ms: TIMEOUT_MS,
        producer_id,
        producer_epoch,
        ..Default::default()
    }
}

/// Returns the id and epoch in an InitProducerId or EndTxn response.
#[expect(clippy::wildcard_enum_match_arm, reason = "any other response fails the test")]
fn outcome(body: ResponseBody) -> Result<(i64, i16), ErrorCode> {
    let (error_code, id, epoch) = match body {
        ResponseBody::InitProducerId(it) => (it.error_code, it.producer_id, it.producer_epoch),
        ResponseBody::EndTxn(it) => (it.error_code, it.producer_id, it.producer_epoch),
        other => panic!("{other:?}"),
    };
    if error_code == 0 { Ok((id, epoch)) } else { Err(code(error_code)) }
}

impl Producer {
    fn init(m: &mut TestNode, protocol: Protocol) -> Self {
        let (id, epoch) = outcome(m.request(5, init_request(None))).unwrap();
        Self { protocol, id, epoch, sequences: [0; 2] }
    }

    fn add_request(&self, topic: &str, partitions: &[i32]) -> AddPartitionsToTxnRequest {
        let topic = AddPartitionsToTxnTopic { name: topic.into(), partitions: partitions.into(), ..Default::default() };
        AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: ID.into(),
            v3_and_below_producer_id: self.id,
            v3_and_below_producer_epoch: self.epoch,
            v3_and_below_topics: vec![topic],
            ..Default::default()
        }
    }

    fn add(&self, m: &mut TestNode, partitions: &[i32]) -> Vec<ErrorCode> {
        added(m.request(3, self.add_request("orders", partitions)))
    }

    fn produce_version(&self) -> i16 {
        if self.protocol == Protocol::Kip890 { 12 } else { 11 }
    }

    /// Builds the request for the partition's next record.
    fn produce_request(&mut self, partition: i32) -> ProduceRequest {
        let sequence = &mut self.sequences[usize::try_from(partition).unwrap()];
        let id = ProducerId::new(self.id);
        let epoch = ProducerEpoch::new(self.epoch);
        let producer = ProducerBatch { id, epoch, base_sequence: Some(Sequence::new(*sequence)) };
        *sequence += 1;
        let mut batch = BatchBuilder::new().producer(Some(producer)).transactional(true);
        let timestamp = Timestamp::new(1_700_000_000_000);
        batch.push(&NewRecord { timestamp, key: None, value: Some(b"value"), headers: &[] });
        ProduceRequest { transactional_id: Some(ID.into()), ..produce(-1, "orders", vec![(partition, batch.build())]) }
    }

    /// Sends a record without adding its partition to the transaction first.
    fn produce(&mut self, m: &mut TestNode, partition: i32) -> ErrorCode {
        let request = self.produce_request(partition);
        produce_code(m.request(self.produce_version(), request))
    }

    /// Writes a record to each partition. With the original protocol, first adds the partitions to the transaction.
    fn write(&mut self, m: &mut TestNode, partitions: &[i32]) {
        if self.protocol == Protocol::Original {
            assert!(self.add(m, partitions).iter().all(|code| *code == ErrorCode::None));
        }
        partitions.iter().for_each(|partition| assert_eq!(self.produce(m, *partition), ErrorCode::None));
    }

    fn end_version(&self) -> i16 {
        if self.protocol == Protocol::Kip890 { 5 } else { 4 }
    }

    fn end_request(&self, committed: bool) -> EndTxnRequest {
        let producer_id = self.id;
        let producer_epoch = self.epoch;
        EndTxnRequest { transactional_id: ID.into(), producer_id, producer_epoch, committed, ..Default::default() }
    }

    fn end(&mut self, m: &mut TestNode, committed: bool) -> Result<(), ErrorCode> {
        let next = outcome(m.request(self.end_version(), self.end_request(committed)))?;
        if self.protocol == Protocol::Kip890 {
            (self.id, self.epoch) = next;
            self.sequences = [0; 2];
        }
        Ok(())
    }
}

fn added(body: ResponseBody) -> Vec<ErrorCode> {
    let ResponseBody::AddPartitionsToTxn(response) = body else { panic!("{body:?}") };
    let results = response.results_by_topic_v3_and_below.iter().flat_map(|topic| &topic.results_by_partition);
    results.map(|result| code(result.partition_error_code)).collect()
}

fn produce_code(body: ResponseBody) -> ErrorCode {
    code(produced(body)[0].error_code)
}

/// Returns the state that DescribeTransactions shows.
fn state(m: &mut TestNode) -> Result<String, ErrorCode> {
    let body = m.request(0, DescribeTransactionsRequest { transactional_ids: vec![ID.into()], ..Default::default() });
    let ResponseBody::DescribeTransactions(mut response) = body else { panic!("{body:?}") };
    let described = response.transaction_states.remove(0);
    if described.error_code == 0 { Ok(described.transaction_state) } else { Err(code(described.error_code)) }
}

/// Describes a partition's log with one letter per batch: `d` for data, `C` for a commit marker and `A` for an abort
/// marker.
fn log(m: &TestNode, topic: &str, partition: i32) -> String {
    let letter = |bytes: &bytes::Bytes| {
        let batch = BatchView::parse(bytes).unwrap();
        if !batch.header().attributes.is_control() {
            return 'd';
        }
        let key = batch.records().unwrap().next().unwrap().unwrap().key.unwrap();
        if ControlType::from_key(key) == Some(ControlType::Commit) { 'C' } else { 'A' }
    };
    m.log(topic, partition).log.iter().map(letter).collect()
}

fn last_stable_offset(m: &mut TestNode, partition: i32) -> i64 {
    partitions(&fetched(m.request(12, fetch(0, 0, "orders", &[(partition, 0)]))))[0].last_stable_offset
}

fn is_marker_append(effect: &Effect) -> bool {
    matches!(effect, Effect::Disk(DiskJob::Append(write)) if write.batches[0].summary.is_control)
}

/// Returns whether an effect appends a coordinator's own records.
fn is_state_append(effect: &Effect) -> bool {
    matches!(effect, Effect::Disk(DiskJob::Append(write)) if write.batches[0].summary.producer.is_none())
}
