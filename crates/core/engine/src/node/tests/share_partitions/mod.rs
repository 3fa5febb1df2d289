//! Node-level tests of the share-partition leader, and the member that drives them.

mod dead_letters;
mod defaults;
mod delivery;
mod model;
mod persistence;
mod sessions;

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_extension::problem::NodeProblem;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_protocol::messages::share_fetch_request::{AcknowledgementBatch, FetchPartition, FetchTopic};
use ottla_protocol::messages::{
    DeleteRecordsRequest, FindCoordinatorRequest, ResponseBody, ShareFetchRequest, ShareFetchResponse,
};
use ottla_storage_api::log::DiskJob;

use super::driver::{TestNode, batch, values};
use super::groups::code;
use super::share_state::GROUP;
use super::{produce, produced, share_state};
use crate::calls::persister::StateOperation;
use crate::interface::effect::Effect;
use crate::interface::input::{ConnectionId, Input, RequestId};
use crate::metadata::tests::driver::alter_config_request;
use crate::partitions::share::SharePartitionStatus;

const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;
const RENEW: i8 = 4;
const LOCK_MS: u64 = 30_000;

/// A first offset, a last offset, and an acknowledge type.
type Ack = (i64, i64, i8);
/// A first offset, a last offset, and a delivery count.
type Acquired = (i64, i64, i16);

/// Like [`start_with_defaults`], but as in Apache Kafka, without a backoff and without a default dead-letter topic.
fn start(properties: &[(&str, &str)], group_configs: &[(&str, &str)]) -> (TestNode, LogId) {
    let properties = [&[("errors.deadletterqueue.auto.create.topics.enable", "false")], properties].concat();
    start_with_defaults(&properties, &[&[("share.release.backoff.mode", "off")], group_configs].concat())
}

/// Starts a node with the topic `jobs`, whose partitions the group consumes from offset 0.
fn start_with_defaults(properties: &[(&str, &str)], group_configs: &[(&str, &str)]) -> (TestNode, LogId) {
    let mut m = TestNode::with(&[&[("share.coordinator.state.topic.num.partitions", "1")], properties].concat());
    m.create_topic("jobs", 2, &[]);
    let log = m.log_id("jobs", 0);
    let coordinator_keys = vec![format!("{GROUP}:{}:0", log.topic_id)];
    m.request(6, FindCoordinatorRequest { key_type: 2, coordinator_keys, ..Default::default() });
    for log in [log, m.log_id("jobs", 1)] {
        initialize(&mut m, log, 1, 0);
    }
    group_configs.iter().for_each(|(name, value)| configure(&mut m, name, value));
    (m, log)
}

fn initialize(m: &mut TestNode, log: LogId, state_epoch: i32, start_offset: i64) {
    let start_offset = Offset::from_wire(start_offset);
    share_state::run(m, log, StateOperation::Initialize { state_epoch, start_offset }).unwrap();
}

fn configure(m: &mut TestNode, name: &str, value: &str) {
    let response = m.call(1, alter_config_request(32, GROUP, name, Some(value)));
    assert_eq!(response.responses[0].error_code, 0, "{:?}", response.responses[0].error_message);
}

/// Appends a batch to `jobs`. The value of each record is its offset.
fn append(m: &mut TestNode, partition: i32, records: i64) {
    let first = m.log("jobs", partition).end().get();
    let texts: Vec<String> = (first..first + records).map(|offset| format!("{offset}")).collect();
    let bytes = batch(&texts.iter().map(String::as_str).collect::<Vec<_>>(), None);
    assert_eq!(produced(m.request(9, produce(1, "jobs", vec![(partition, bytes)])))[0].error_code, 0);
}

fn delete_records(m: &mut TestNode, offset: i64) {
    let partitions = vec![DeleteRecordsPartition { offset, ..Default::default() }];
    let topics = vec![DeleteRecordsTopic { name: "jobs".into(), partitions, ..Default::default() }];
    m.request(2, DeleteRecordsRequest { topics, timeout_ms: 1000, ..Default::default() });
}

fn is_append(job: &Effect) -> bool {
    matches!(job, Effect::Disk(DiskJob::Append(_)))
}

fn status(m: &TestNode) -> SharePartitionStatus {
    m.node.share_partitions(m.now().mono).remove(0)
}

/// Returns the start offset and the number of finished records after it, as the share coordinator has them.
fn stored(m: &mut TestNode, log: LogId) -> (i64, i32) {
    let state = share_state::run(m, log, StateOperation::ReadSummary).unwrap();
    (state.start_offset.map_or(-1, Offset::get), state.delivery_complete_count)
}

/// A member with a connection of its own. Its requests are copies of `template`.
struct Member {
    connection: ConnectionId,
    log: LogId,
    template: ShareFetchRequest,
}

impl Member {
    fn new(number: u64, log: LogId) -> Self {
        let template = ShareFetchRequest {
            group_id: Some(GROUP.into()),
            member_id: Some(format!("member-{number}")),
            min_bytes: 1,
            max_records: 500,
            batch_size: 500,
            ..Default::default()
        };
        Self { connection: ConnectionId(100 + number), log, template }
    }

    /// Makes the member acquire at most `records` records at a time.
    fn limited(mut self, records: i32) -> Self {
        self.template.max_records = records;
        self.template.share_acquire_mode = 1;
        self
    }

    fn request(&mut self, acks: &[Ack]) -> ShareFetchRequest {
        let batch = |(first_offset, last_offset, kind): &Ack| AcknowledgementBatch {
            first_offset: *first_offset,
            last_offset: *last_offset,
            acknowledge_types: vec![*kind],
            ..Default::default()
        };
        let partition_index = self.log.partition.get();
        let acknowledgement_batches = acks.iter().map(batch).collect();
        let partitions = vec![FetchPartition { partition_index, acknowledgement_batches, ..Default::default() }];
        let mut request = self.template.clone();
        request.topics.push(FetchTopic { topic_id: self.log.topic_id, partitions, ..Default::default() });
        self.template.share_session_epoch += 1;
        request
    }

    fn send(&self, m: &mut TestNode, request: ShareFetchRequest) -> RequestId {
        let id = m.send_on(self.connection, 2, request);
        m.run();
        id
    }

    /// Sends a request that waits for records.
    fn wait(&mut self, m: &mut TestNode, acks: &[Ack]) -> RequestId {
        let request = ShareFetchRequest { max_wait_ms: 100_000, ..self.request(acks) };
        self.send(m, request)
    }

    fn fetch(&mut self, m: &mut TestNode) -> Vec<Acquired> {
        let request = self.request(&[]);
        let id = self.send(m, request);
        acquired(m, id)
    }

    /// Sends acknowledgements in a request that fetches nothing.
    fn begin_ack(&mut self, m: &mut TestNode, acks: &[Ack]) -> RequestId {
        let is_renew_ack = acks.iter().any(|ack| ack.2 == RENEW);
        let request =
            ShareFetchRequest { max_records: 0, max_bytes: 0, min_bytes: 0, is_renew_ack, ..self.request(acks) };
        self.send(m, request)
    }

    fn ack(&mut self, m: &mut TestNode, acks: &[Ack]) -> ErrorCode {
        let id = self.begin_ack(m, acks);
        ack_result(m, id)
    }

    fn disconnect(&mut self, m: &mut TestNode) {
        m.step(Input::ConnectionClosed(self.connection));
        m.run();
        self.template.share_session_epoch = 0;
    }
}

fn response(m: &mut TestNode, id: RequestId) -> ShareFetchResponse {
    let ResponseBody::ShareFetch(response) = m.response(id) else { panic!("the API has changed") };
    response
}

fn ack_result(m: &mut TestNode, id: RequestId) -> ErrorCode {
    code(response(m, id).responses[0].partitions[0].acknowledge_error_code)
}

/// Takes a successful response, and checks that it has the record of each acquired offset (KAFKA-19808).
fn acquired(m: &mut TestNode, id: RequestId) -> Vec<Acquired> {
    let response = response(m, id);
    assert_eq!(code(response.error_code), ErrorCode::None);
    let mut all = Vec::new();
    for data in response.responses.iter().flat_map(|topic| &topic.partitions) {
        assert_eq!((code(data.error_code), code(data.acknowledge_error_code)), (ErrorCode::None, ErrorCode::None));
        let records = values(data.records.as_ref().unwrap().in_memory().unwrap());
        for range in &data.acquired_records {
            assert!((range.first_offset..=range.last_offset).all(|it| records.contains(&(it, format!("{it}")))));
            all.push((range.first_offset, range.last_offset, range.delivery_count));
        }
    }
    all
}

#[test]
fn missing_state_is_a_problem_until_it_is_created_or_its_members_leave() {
    let (mut m, log) = start(&[], &[]);
    let is_reported = |m: &TestNode| m.node.problems().any(|it| matches!(it, NodeProblem::ShareStateMissing(_)));
    share_state::run(&mut m, log, StateOperation::Delete).unwrap();
    for leaves in [true, false] {
        let mut member = Member::new(1, log);
        for _ in 0..3 {
            let id = member.wait(&mut m, &[]);
            let error = response(&mut m, id).responses[0].partitions[0].error_code;
            assert_eq!((code(error), is_reported(&m)), (ErrorCode::UnknownServerError, true));
        }
        assert_eq!(m.take_events().iter().filter(|name| **name == "share.state.failed").count(), 1);
        if leaves {
            member.disconnect(&mut m);
        } else {
            initialize(&mut m, log, 2, 0);
            member.fetch(&mut m);
        }
        assert!(!is_reported(&m));
    }
}
