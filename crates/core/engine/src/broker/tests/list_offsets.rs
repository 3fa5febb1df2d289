//! ListOffsets on a follower, and on a leader whose high watermark has not caught up (KIP-207).

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::{FetchRequest, ListOffsetsRequest, ResponseBody};
use ottla_storage_api::log::{DiskJob, DiskReport, LogSearch, Ticket, TimestampAndOffset};

use super::Fixture;
use crate::interface::input::RequestId;

/// Sends follower 2's fetch, which moves the high watermark to `fetch_offset`.
fn fetch(f: &mut Fixture, fetch_offset: i64) {
    let replica_state =
        ReplicaState { replica_id: 2, replica_epoch: f.cluster.brokers[&2].epoch, ..Default::default() };
    let partition = FetchPartition { current_leader_epoch: -1, fetch_offset, ..Default::default() };
    let topics = vec![FetchTopic { topic_id: f.log.topic_id, partitions: vec![partition], ..Default::default() }];
    f.cluster.node.send(17, FetchRequest { replica_state, topics, ..Default::default() });
}

/// Sends a request for a timestamp, and takes its disk job.
pub(super) fn start_lookup(f: &mut Fixture) -> (RequestId, Ticket, LogSearch) {
    let partitions = vec![ListOffsetsPartition { timestamp: 1000, current_leader_epoch: -1, ..Default::default() }];
    let topics = vec![ListOffsetsTopic { name: "orders".into(), partitions, ..Default::default() }];
    let id = f.cluster.node.send(7, ListOffsetsRequest { replica_id: -1, topics, ..Default::default() });
    let Some(DiskJob::FindOffset(ticket, search)) = f.cluster.node.jobs.pop() else { panic!("no lookup on disk") };
    (id, ticket, search)
}

/// Looks up a timestamp, with `found` as the result of the disk lookup. Returns the response's error code and offset.
fn look_up(f: &mut Fixture, found: Option<i64>) -> (i16, i64) {
    let (id, ticket, _) = start_lookup(f);
    let found = found.map(|offset| TimestampAndOffset {
        timestamp: Timestamp::new(1000),
        offset: Offset::new(offset),
        leader_epoch: LeaderEpoch::new(0),
    });
    f.report(DiskReport::OffsetFound(ticket, Ok(found)));
    let Some(ResponseBody::ListOffsets(response)) = f.cluster.node.take_response(id) else { panic!("no response") };
    let partition = &response.topics[0].partitions[0];
    (partition.error_code, partition.offset)
}

#[test]
fn lookup_without_a_committed_match_is_retriable_until_the_high_watermark_catches_up() {
    let mut f = Fixture::new(&[1, 2]);
    let not_available = (ErrorCode::OffsetNotAvailable.code(), -1);
    fetch(&mut f, 5);
    assert_eq!(look_up(&mut f, Some(4)), (0, 4));
    assert_eq!(look_up(&mut f, Some(5)), not_available);
    assert_eq!(look_up(&mut f, None), not_available);

    fetch(&mut f, 10);
    assert_eq!(look_up(&mut f, Some(5)), (0, 5));
    assert_eq!(look_up(&mut f, None), (0, -1));
}

#[test]
fn only_a_debugging_tool_may_query_a_follower() {
    let mut f = Fixture::new(&[2, 1]);
    let not_leader = (ErrorCode::NotLeaderOrFollower.code(), -1);
    for (replica_id, expected) in [(-2, (0, 10)), (-1, not_leader), (2, not_leader)] {
        let partitions = vec![ListOffsetsPartition { timestamp: -1, current_leader_epoch: -1, ..Default::default() }];
        let topics = vec![ListOffsetsTopic { name: "orders".into(), partitions, ..Default::default() }];
        let request = ListOffsetsRequest { replica_id, topics, ..Default::default() };
        let response = f.cluster.node.call(7, request);
        let partition = &response.topics[0].partitions[0];
        assert_eq!((partition.error_code, partition.offset), expected);
    }
}
