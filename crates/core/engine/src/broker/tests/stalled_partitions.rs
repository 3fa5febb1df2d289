//! Tests that a partition with a pending disk job does not delay fetching other partitions from the same leader.

use alloc::vec::Vec;

use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::{FetchRequest, FetchResponse, RequestBody};
use ottla_protocol::records::{BatchBuilder, NewRecord, Records};

use super::{Fixture, partition_data};
use crate::controller::tests::cluster::create_topics_request;
use crate::interface::peer::Call;

/// Node 1 follows broker 2 for two topics. An append to `orders` is pending.
fn with_pending_append() -> Fixture {
    let mut f = Fixture::new(&[2, 1]);
    f.cluster.node.holds_logs = false;
    f.cluster.node.send(7, create_topics_request("other", &[&[2, 1]]));
    let call = f.call();
    f.respond_to_fetch(&call, partition_data(10, 0));
    let call = f.call();
    let mut batch = BatchBuilder::new().base_offset(Offset::new(10)).leader_epoch(LeaderEpoch::new(0));
    batch.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: None, headers: &[] });
    f.cluster.node.holds_appends = true;
    f.respond_to_fetch(&call, PartitionData { records: Some(Records::Memory(batch.build())), ..partition_data(10, 0) });
    f
}

fn request(call: &Call) -> &FetchRequest {
    let RequestBody::Fetch(request) = &call.body else { panic!("not a fetch: {call:?}") };
    request
}

fn fetch_offsets(call: &Call) -> Vec<i64> {
    request(call).topics.iter().flat_map(|topic| &topic.partitions).map(|it| it.fetch_offset).collect()
}

#[test]
fn short_disk_job_does_not_change_the_fetch_session() {
    let mut f = with_pending_append();
    f.cluster.node.advance_with_ticks(5);
    assert!(f.cluster.node.calls.is_empty());
    f.cluster.node.release_appends();
    let call = f.call();
    assert_eq!(fetch_offsets(&call), [11]);
    assert_eq!((request(&call).forgotten_topics_data.len(), request(&call).max_wait_ms), (0, 500));
}

#[test]
fn a_stalled_partition_leaves_the_session_and_returns_with_its_new_offset() {
    let mut f = with_pending_append();
    let no_changes = FetchResponse { session_id: 7, ..Default::default() };
    f.cluster.node.advance_with_ticks(50);
    let call = f.call();
    let forgotten: Vec<_> = request(&call).forgotten_topics_data.iter().map(|topic| topic.topic_id).collect();
    assert_eq!(forgotten, [f.log.topic_id], "otherwise the leader would send the same records again");
    assert!(
        request(&call).max_wait_ms < 10,
        "the long poll must be short, because the partition can rejoin only after the response"
    );

    f.cluster.node.advance_with_ticks(800);
    f.respond(&call, no_changes.clone());
    let call = f.call();
    assert!((100..500).contains(&request(&call).max_wait_ms), "a long stall is polled less often");

    f.cluster.node.release_appends();
    f.respond(&call, no_changes);
    let call = f.call();
    assert_eq!((fetch_offsets(&call), request(&call).max_wait_ms), (Vec::from([11]), 500));
}
