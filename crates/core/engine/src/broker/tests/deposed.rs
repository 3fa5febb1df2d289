//! A broker that may have a successor confirms nothing from its own state alone (ADR 0031).

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Offset, PartitionId};
use ottla_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use ottla_protocol::messages::{
    AddPartitionsToTxnRequest, InitProducerIdRequest, OffsetCommitRequest, OffsetDeleteRequest, RequestBody,
    ResponseBody,
};
use ottla_storage_api::log::DiskReport;

use super::{Fixture, fetch_as, fetch_with_log_start};
use crate::calls::persister::StateOperation;
use crate::calls::persister::messages::StateApi;
use crate::controller::tests::cluster::Cluster;
use crate::interface::input::Input;
use crate::metadata::{OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC};

/// Makes node 1 the coordinator of an internal topic. Also returns the first of the two partitions of `orders`.
fn coordinator_of(topic: &str) -> (Cluster, LogId) {
    let mut cluster = Cluster::new(&[2]);
    let topic_id = cluster.create("orders", &[&[1, 2], &[1, 2]]);
    cluster.create(topic, &[&[1]]);
    (cluster, LogId { topic_id, partition: PartitionId::new(0) })
}

/// Asks the controller to move node 1's partitions, and keeps the result from the node.
fn begin_handover(cluster: &mut Cluster) {
    cluster.node.holds_flushes = true;
    cluster.node.step(Input::Stop);
}

/// Checks a request that changes nothing. It needs a committed write during a handover, and none before.
fn assert_needs_write_during_handover(mut cluster: Cluster, version: i16, request: RequestBody) {
    cluster.node.holds_appends = true;
    let expected = cluster.node.request(version, request.clone());
    begin_handover(&mut cluster);
    let id = cluster.node.send(version, request);
    assert_eq!(cluster.node.take_response(id), None);
    cluster.node.release_appends();
    assert_eq!(cluster.node.take_response(id), Some(expected));
}

#[test]
fn deleting_an_absent_offset_needs_a_write() {
    let (mut cluster, _) = coordinator_of(OFFSETS_TOPIC);
    let partitions = vec![OffsetCommitRequestPartition { partition_index: 1, ..Default::default() }];
    let topics = vec![OffsetCommitRequestTopic { name: "orders".into(), partitions, ..Default::default() }];
    cluster.node.request(8, OffsetCommitRequest { group_id: "readers".into(), topics, ..Default::default() });
    let partitions = vec![OffsetDeleteRequestPartition::default()];
    let topics = vec![OffsetDeleteRequestTopic { name: "orders".into(), partitions, ..Default::default() }];
    let request = OffsetDeleteRequest { group_id: "readers".into(), topics, ..Default::default() };
    assert_needs_write_during_handover(cluster, 0, request.into());
}

#[test]
fn repeating_a_change_of_share_state_needs_a_write() {
    for operation in [StateOperation::Initialize { state_epoch: 1, start_offset: None }, StateOperation::Delete] {
        let (mut cluster, log) = coordinator_of(SHARE_STATE_TOPIC);
        let request = StateApi::of(&operation).request("readers", &[(log, &operation)]);
        cluster.node.request(0, request.clone());
        assert_needs_write_during_handover(cluster, 0, request);
    }
}

#[test]
fn confirming_that_a_transaction_includes_a_partition_needs_a_write() {
    let (mut cluster, _) = coordinator_of(TRANSACTION_TOPIC);
    let transactional_id = Some("payments".into());
    let init = InitProducerIdRequest { transactional_id, transaction_timeout_ms: 10_000, ..Default::default() };
    let producer = cluster.node.call(4, init);
    let topic = AddPartitionsToTxnTopic { name: "orders".into(), partitions: vec![0], ..Default::default() };
    let request = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: "payments".into(),
        v3_and_below_producer_id: producer.producer_id,
        v3_and_below_producer_epoch: producer.producer_epoch,
        v3_and_below_topics: vec![topic],
        ..Default::default()
    };
    cluster.node.request(3, request.clone());
    assert_needs_write_during_handover(cluster, 3, request.into());
}

#[test]
fn delete_records_does_not_rely_on_a_high_watermark_that_may_be_outdated() {
    let mut f = Fixture::new(&[1, 2]);
    fetch_as(&mut f.cluster, 2, f.log.topic_id, 10);
    f.delete_up_to(10);
    f.report(DiskReport::LogStartAdvanced(f.log, Ok(Offset::new(10))));
    fetch_with_log_start(&mut f.cluster, 2, f.log.topic_id, 10..10);
    begin_handover(&mut f.cluster);
    for (offset, expected) in
        [(10, ErrorCode::None), (11, ErrorCode::NotLeaderOrFollower), (-1, ErrorCode::NotLeaderOrFollower)]
    {
        let id = f.delete_up_to(offset);
        let Some(ResponseBody::DeleteRecords(response)) = f.cluster.node.take_response(id) else { panic!() };
        assert_eq!(response.topics[0].partitions[0].error_code, expected.code(), "{offset}");
    }
}
