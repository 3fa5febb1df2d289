//! Replication tests. Node 1 runs the engine, and the test simulates the other brokers.

mod arrival;
mod coordinator_loading;
mod damage;
mod deposed;
mod early_followers;
mod full_followers;
mod health;
mod idle_followers;
mod list_offsets;
mod log_start;
mod omissions;
mod probes;
mod read_ahead;
mod reassignments;
mod stalled_partitions;
mod strays;
mod throttles;

use alloc::boxed::Box;
use alloc::vec;
use core::ops::Range;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, NodeId, Offset, PartitionId, Timestamp, TopicId};
use ottla_protocol::messages::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use ottla_protocol::messages::describe_producers_request::{DescribeProducersRequest, TopicRequest};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use ottla_protocol::messages::fetch_response::{EpochEndOffset, FetchableTopicResponse, PartitionData};
use ottla_protocol::messages::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{
    BrokerHeartbeatRequest, BrokerRegistrationRequest, FetchRequest, FetchResponse, ListOffsetsResponse,
    ProduceRequest, RequestBody, ResponseBody, broker_registration_request,
};
use ottla_protocol::records::{BatchBuilder, NewRecord, Records};
use ottla_storage_api::log::{DiskJob, DiskReport, LogState, ReadSlice, StorageError, StorageErrorKind};

use crate::controller::tests::cluster::{Cluster, create_topics_request};
use crate::interface::input::{Input, RequestId};
use crate::interface::peer::Call;
use crate::metadata::tests::driver::Disk;

/// Node 1 with one replica of `orders`, whose log end offset is 10.
struct Fixture {
    cluster: Cluster,
    log: LogId,
}

impl Fixture {
    /// Creates the partition with all `replicas` in the ISR. The first one is the leader.
    fn new(replicas: &[i32]) -> Self {
        let mut this = Self::unopened(replicas, &[]);
        this.opened();
        this
    }

    /// Like `new`, but does not report that the log is open.
    fn unopened(replicas: &[i32], properties: &[(&str, &str)]) -> Self {
        let mut cluster = Cluster::with(&[], properties);
        for id in replicas.iter().copied().filter(|id| *id != 1) {
            let listener = broker_registration_request::Listener {
                name: "PLAINTEXT".into(),
                host: "other".into(),
                port: 9092,
                ..Default::default()
            };
            let incarnation = id.unsigned_abs().into();
            cluster.register(BrokerRegistrationRequest {
                listeners: vec![listener],
                ..Cluster::registration(id, incarnation)
            });
            cluster.send_heartbeat(id);
        }
        cluster.node.holds_logs = true;
        cluster.node.send(7, create_topics_request("orders", &[replicas]));
        let topic_id = cluster.node.image().topics.by_name("orders").unwrap().id;
        Self { cluster, log: LogId { topic_id, partition: PartitionId::new(0) } }
    }

    fn report(&mut self, report: DiskReport) {
        self.cluster.node.step(Input::Disk(report));
    }

    fn opened(&mut self) {
        let state = LogState { log_end_offset: Offset::new(10), ..Disk::default().state() };
        self.report(DiskReport::Opened(self.log, Ok(state.into())));
    }

    /// Takes the node's most recent request to another node.
    fn call(&mut self) -> Call {
        self.cluster.node.calls.pop().expect("the node has sent a request")
    }

    fn respond(&mut self, call: &Call, body: impl Into<ResponseBody>) {
        self.cluster.node.step(Input::peer_response(call.id, Box::new(body.into())));
    }

    fn respond_to_fetch(&mut self, call: &Call, data: PartitionData) {
        assert!(matches!(call.body, RequestBody::Fetch(_)), "{call:?}");
        let topic =
            FetchableTopicResponse { topic_id: self.log.topic_id, partitions: vec![data], ..Default::default() };
        self.respond(call, FetchResponse { session_id: 7, responses: vec![topic], ..Default::default() });
    }

    /// Responds with the leader's log end offset or log start offset.
    fn respond_to_list_offsets(&mut self, call: &Call, offset: i64) {
        assert!(matches!(call.body, RequestBody::ListOffsets(_)), "{call:?}");
        let partitions = vec![ListOffsetsPartitionResponse { offset, ..Default::default() }];
        let topics = vec![ListOffsetsTopicResponse { name: "orders".into(), partitions, ..Default::default() }];
        self.respond(call, ListOffsetsResponse { topics, ..Default::default() });
    }

    /// Sends a DeleteRecords request for the records below `offset`.
    fn delete_up_to(&mut self, offset: i64) -> RequestId {
        let partitions = vec![DeleteRecordsPartition { offset, ..Default::default() }];
        let topics = vec![DeleteRecordsTopic { name: "orders".into(), partitions, ..Default::default() }];
        self.cluster.node.send(2, DeleteRecordsRequest { topics, timeout_ms: 1000, ..Default::default() })
    }

    /// Returns the low watermark of a DeleteRecords response, or `None` if the request is still pending.
    fn low_watermark(&mut self, id: RequestId) -> Option<i64> {
        let ResponseBody::DeleteRecords(response) = self.cluster.node.take_response(id)? else { panic!() };
        Some(response.topics[0].partitions[0].low_watermark)
    }

    /// Fences a broker, which removes it from the ISR and moves its leadership.
    fn fence(&mut self, broker: i32) {
        self.cluster.heartbeat(broker, |it| it.want_fence = true);
    }

    /// Returns whether a matching disk job was issued since the last call.
    fn has_job(&mut self, job: impl Fn(&DiskJob) -> bool) -> bool {
        core::mem::take(&mut self.cluster.node.jobs).iter().any(job)
    }
}

fn partition_data(high_watermark: i64, log_start_offset: i64) -> PartitionData {
    PartitionData { high_watermark, log_start_offset, ..Default::default() }
}

/// Appends one record to partition 0 of `orders`, without waiting for its commit.
fn produce(cluster: &mut Cluster) {
    cluster.node.send(9, produce_request(0));
}

fn produce_request(acks: i16) -> ProduceRequest {
    let mut batch = BatchBuilder::new();
    batch.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: None, headers: &[] });
    let records = Some(Records::Memory(batch.build()));
    let partition_data = vec![PartitionProduceData { records, ..Default::default() }];
    let topic_data = vec![TopicProduceData { name: "orders".into(), partition_data, ..Default::default() }];
    ProduceRequest { acks, timeout_ms: 1000, topic_data, ..Default::default() }
}

/// Builds a Fetch request from `broker`, whose log holds the offsets in `log`. The request has no wait time and no
/// session.
fn follower_request(cluster: &Cluster, broker: i32, topic_id: TopicId, log: Range<i64>) -> FetchRequest {
    let replica_epoch = cluster.brokers[&broker].epoch;
    let replica_state = ReplicaState { replica_id: broker, replica_epoch, ..Default::default() };
    let partition = FetchPartition {
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        fetch_offset: log.end,
        log_start_offset: log.start,
        ..Default::default()
    };
    let topics = vec![FetchTopic { topic_id, partitions: vec![partition], ..Default::default() }];
    FetchRequest { replica_state, session_epoch: -1, topics, ..Default::default() }
}

/// Fetches as a follower whose log holds `0..fetch_offset`.
fn fetch_as(cluster: &mut Cluster, broker: i32, topic_id: TopicId, fetch_offset: i64) {
    fetch_with_log_start(cluster, broker, topic_id, 0..fetch_offset);
}

/// Fetches as a follower whose log holds the offsets in `log`.
fn fetch_with_log_start(cluster: &mut Cluster, broker: i32, topic_id: TopicId, log: Range<i64>) {
    let request = follower_request(cluster, broker, topic_id, log);
    cluster.node.request(17, request);
}

#[test]
fn fetch_response_is_applied_after_log_start_offset_advances() {
    let mut f = Fixture::new(&[2, 1]);
    let call = f.call();
    f.respond_to_fetch(&call, partition_data(5, 0));
    let call = f.call();
    f.report(DiskReport::LogStartAdvanced(f.log, Ok(Offset::new(3))));
    f.respond_to_fetch(&call, partition_data(10, 0));
    let committed = Offset::new(10);
    assert!(f.has_job(|job| matches!(job, DiskJob::UpdateHighWatermark(_, to) if *to == committed)));
}

/// A late response from the previous leader must not truncate the log. The new leader may already have added this
/// replica to the ISR, so a truncation could remove committed records.
#[test]
fn response_from_previous_leader_does_not_truncate() {
    let mut f = Fixture::new(&[2, 3, 1]);
    let call = f.call();
    f.respond_to_fetch(
        &call,
        PartitionData { error_code: ErrorCode::OffsetOutOfRange.code(), ..partition_data(-1, -1) },
    );
    let call = f.call();
    f.fence(2);
    assert_eq!(f.cluster.state("orders", 0).0, Some(3));
    f.respond_to_list_offsets(&call, 4);
    assert!(!f.has_job(|job| matches!(job, DiskJob::Truncate(..))));
}

#[test]
fn truncation_is_retried_after_disk_full() {
    let mut f = Fixture::new(&[2, 1]);
    let diverging_epoch = EpochEndOffset { epoch: 0, end_offset: 4, ..Default::default() };
    let call = f.call();
    f.respond_to_fetch(&call, PartitionData { diverging_epoch, ..partition_data(4, 0) });
    assert!(f.has_job(|job| matches!(job, DiskJob::Truncate(_, to) if to.get() == 4)));
    let error = StorageError { kind: StorageErrorKind::Full, log_dir: None, detail: "the disk is full".into() };
    f.report(DiskReport::Opened(f.log, Err(error)));
    f.cluster.node.advance_with_ticks(6000);
    assert!(f.has_job(|job| matches!(job, DiskJob::Open(..))), "the job is retried");
    f.opened();
    assert!(matches!(f.call().body, RequestBody::Fetch(_)));
}

/// The leader cannot track the follower's progress until the follower fetches with the new epoch. So the fetch with the
/// old epoch must fail immediately instead of being parked.
#[test]
fn fetch_is_fenced_if_leader_epoch_changes_during_its_disk_read() {
    let mut f = Fixture::new(&[1, 2, 3]);
    let replica_epoch = f.cluster.brokers[&2].epoch;
    let replica_state = ReplicaState { replica_id: 2, replica_epoch, ..Default::default() };
    let partition = FetchPartition {
        current_leader_epoch: 0,
        last_fetched_epoch: -1,
        partition_max_bytes: 5000,
        ..Default::default()
    };
    let topics = vec![FetchTopic { topic_id: f.log.topic_id, partitions: vec![partition], ..Default::default() }];
    let max_wait_ms = 500;
    let min_bytes = 5000;
    let max_bytes = 5000;
    let request = FetchRequest {
        replica_state,
        max_wait_ms,
        min_bytes,
        max_bytes,
        session_epoch: -1,
        topics,
        ..Default::default()
    };
    let id = f.cluster.node.send(17, request);
    let Some(DiskJob::Read(ticket, ..)) = f.cluster.node.jobs.pop() else { panic!("the log has records") };
    assert_eq!(f.cluster.reassign("orders", Some(vec![1, 2])), 0);
    let records = Records::Memory(Bytes::from_static(b"batch"));
    let read = ReadSlice::new(records, Offset::new(1), None);
    f.report(DiskReport::Read(ticket, vec![Ok(read)]));
    let Some(ResponseBody::Fetch(response)) = f.cluster.node.take_response(id) else {
        panic!("the fetch must not be parked")
    };
    assert_eq!(response.responses[0].partitions[0].error_code, ErrorCode::FencedLeaderEpoch.code());
}

/// As a follower, the replica starts to advance its log start offset. It becomes leader before that disk job completes.
/// The job's result must not complete a DeleteRecords request for a higher offset.
#[test]
fn delete_records_waits_for_the_requested_log_start_offset() {
    let mut f = Fixture::new(&[2, 1]);
    let call = f.call();
    f.respond_to_fetch(&call, partition_data(10, 3));
    f.fence(2);
    assert_eq!(f.cluster.state("orders", 0).0, Some(1));
    let id = f.delete_up_to(5);
    f.report(DiskReport::LogStartAdvanced(f.log, Ok(Offset::new(3))));
    assert!(f.cluster.node.take_response(id).is_none(), "the log start offset is only 3");
    f.report(DiskReport::LogStartAdvanced(f.log, Ok(Offset::new(5))));
    assert_eq!(f.low_watermark(id), Some(5));
}

#[test]
fn delete_records_times_out_if_the_leader_itself_was_slow() {
    let mut f = Fixture::new(&[1, 2]);
    fetch_as(&mut f.cluster, 2, f.log.topic_id, 10);
    let id = f.delete_up_to(5);
    f.cluster.node.advance(1000);
    f.report(DiskReport::LogStartAdvanced(f.log, Ok(Offset::new(5))));
    assert_eq!(f.low_watermark(id), Some(-1));
}

#[test]
fn delete_records_does_not_wait_for_fenced_follower() {
    let mut f = Fixture::new(&[1, 2]);
    fetch_as(&mut f.cluster, 2, f.log.topic_id, 10);
    let id = f.delete_up_to(5);
    f.report(DiskReport::LogStartAdvanced(f.log, Ok(Offset::new(5))));
    assert_eq!(f.low_watermark(id), None, "broker 2 still has the records");
    f.fence(2);
    assert_eq!(f.low_watermark(id), Some(5));
}

#[test]
fn delete_records_is_not_confirmed_while_an_eligible_leader_replica_has_the_records() {
    let mut f = Fixture::unopened(&[1, 2], &[("min.insync.replicas", "2")]);
    f.opened();
    fetch_as(&mut f.cluster, 2, f.log.topic_id, 10);
    let waiting = f.delete_up_to(5);
    f.report(DiskReport::LogStartAdvanced(f.log, Ok(Offset::new(5))));
    f.fence(2);
    assert!(f.cluster.partition("orders", 0).eligible_leader_replicas.contains(&NodeId::new(2)));
    let repeated = f.delete_up_to(5);
    f.cluster.node.advance(1000);
    assert_eq!([waiting, repeated].map(|id| f.low_watermark(id)), [Some(-1); 2]);
}

#[test]
fn follower_that_delete_records_does_not_wait_for_serves_no_consumer() {
    for (replicas, want_shut_down, expected) in
        [([2, 1], false, ErrorCode::None), ([1, 2], true, ErrorCode::NotLeaderOrFollower)]
    {
        let mut f = Fixture::new(&replicas);
        let broker_epoch = f.cluster.node.broker_epoch().unwrap().get();
        f.cluster.request(BrokerHeartbeatRequest { broker_id: 1, broker_epoch, want_shut_down, ..Default::default() });
        assert_eq!(f.cluster.state("orders", 0).0, Some(2));
        let fetch = follower_request(&f.cluster, 2, f.log.topic_id, 0..0);
        let fetch = FetchRequest { replica_state: ReplicaState::default(), ..fetch };
        let ResponseBody::Fetch(response) = f.cluster.node.request(17, fetch) else { panic!() };
        assert_eq!(response.responses[0].partitions[0].error_code, expected.code());
    }
}

/// The reassignment adds a second replica without changing the leader or the leader epoch.
#[test]
fn replica_added_by_reassignment_leaves_isr_when_it_lags() {
    let mut cluster = Cluster::with(&[2], &[]);
    let topic_id = cluster.create("orders", &[&[1]]);
    assert_eq!(cluster.reassign("orders", Some(vec![1, 2])), 0);
    fetch_as(&mut cluster, 2, topic_id, 0);
    assert_eq!(cluster.state("orders", 0).1, [1, 2]);
    produce(&mut cluster);
    for _ in 0..20 {
        cluster.node.advance_with_ticks(3000);
        cluster.send_heartbeat(2);
    }
    assert_eq!(cluster.state("orders", 0).1, [1]);
}

#[test]
fn re_added_replica_opens_a_new_log_after_the_old_one_is_deleted() {
    let mut cluster = Cluster::new(&[2, 3]);
    let log = LogId { topic_id: cluster.create("orders", &[&[2, 3]]), partition: PartitionId::new(0) };
    cluster.node.holds_logs = true;
    cluster.node.holds_deletions = true;
    for replicas in [Some(vec![2, 3, 1]), None, Some(vec![2, 3, 1])] {
        assert_eq!(cluster.reassign("orders", replicas), 0);
    }
    let mut f = Fixture { cluster, log };
    f.opened();
    f.cluster.node.jobs.clear();
    f.report(DiskReport::Deleted(log, Ok(())));
    assert!(f.has_job(|job| matches!(job, DiskJob::Open(open) if open.log == log)));
}

#[test]
fn request_in_progress_does_not_report_a_reassigned_partition_as_unknown() {
    let mut cluster = Cluster::new(&[2]);
    cluster.create("orders", &[&[1, 2]]);
    let id = cluster.node.send(9, produce_request(-1));
    assert_eq!(cluster.reassign("orders", Some(vec![2])), 0);
    let ResponseBody::Produce(response) = cluster.node.take_response(id).unwrap() else { panic!() };
    assert_eq!(response.responses[0].partition_responses[0].error_code, ErrorCode::NotLeaderOrFollower.code());
}

fn consumer_fetch_error(cluster: &mut Cluster, current_leader_epoch: i32, fetch_offset: i64) -> i16 {
    let partition = FetchPartition { current_leader_epoch, fetch_offset, ..Default::default() };
    let topics = vec![FetchTopic { topic: "orders".into(), partitions: vec![partition], ..Default::default() }];
    let request = FetchRequest { session_epoch: -1, topics, ..Default::default() };
    cluster.node.call(11, request).responses[0].partitions[0].error_code
}

#[test]
fn follower_reports_a_deleted_offset_only_to_a_consumer_that_knows_the_leader() {
    let mut f = Fixture::new(&[2, 1]);
    let fetch = f.call();
    f.respond_to_fetch(&fetch, partition_data(10, 5));
    f.report(DiskReport::LogStartAdvanced(f.log, Ok(Offset::new(5))));
    assert_eq!(consumer_fetch_error(&mut f.cluster, 0, 3), ErrorCode::OffsetOutOfRange.code());
    assert_eq!(consumer_fetch_error(&mut f.cluster, -1, 3), ErrorCode::NotLeaderOrFollower.code());
}

#[test]
fn follower_describes_its_producers() {
    let topic = TopicRequest { name: "orders".into(), partition_indexes: vec![0], ..Default::default() };
    let request = DescribeProducersRequest { topics: vec![topic], ..Default::default() };
    assert_eq!(Fixture::new(&[2, 1]).cluster.node.call(0, request).topics[0].partitions[0].error_code, 0);
}

#[test]
fn out_of_sync_follower_serves_no_consumer_and_does_not_make_it_reset_its_position() {
    let fetch = |cluster: &mut Cluster| [0, 15].map(|offset| consumer_fetch_error(cluster, -1, offset));
    assert_eq!(fetch(&mut Fixture::new(&[2, 1]).cluster), [0, ErrorCode::OffsetOutOfRange.code()]);
    let mut cluster = Cluster::new(&[2, 3]);
    cluster.create("orders", &[&[2, 3]]);
    assert_eq!(cluster.reassign("orders", Some(vec![2, 3, 1])), 0);
    assert_eq!(fetch(&mut cluster), [ErrorCode::NotLeaderOrFollower.code(); 2]);
}

#[test]
fn follower_in_controlled_shutdown_stops_fetching_once_it_has_left_the_isr() {
    let mut f = Fixture::new(&[2, 1]);
    let fetch = f.call();
    f.cluster.node.step(Input::Stop);
    assert_eq!(f.cluster.state("orders", 0).1, [2]);
    assert!(f.cluster.node.image().is_unfenced(NodeId::new(1)), "the controlled shutdown is still in progress");
    f.respond_to_fetch(&fetch, partition_data(10, 0));
    assert!(f.cluster.node.calls.is_empty(), "{:?}", f.cluster.node.calls);
}
