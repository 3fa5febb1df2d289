use alloc::vec;
use alloc::vec::Vec;

use ottla_access::acl::{Operation, PatternType, Permission, ResourceType};
use ottla_extension::activity::LAG_CLIENT_ID;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::create_acls_request::AclCreation;
use ottla_protocol::messages::fetch_request::ForgottenTopic;
use ottla_protocol::messages::{CreateAclsRequest, FetchRequest};
use ottla_storage_api::log::{DiskJob, StorageErrorKind};

use super::driver::{TestNode, batch, values};
use super::{bytes, fetch, fetched, partitions, produce};
use crate::config::STANDARD_AUTHORIZER;
use crate::interface::effect::Effect;
use crate::interface::input::{ConnectionId, Input};

fn with_records(partitions: i32, values: &[&str]) -> TestNode {
    let mut m = TestNode::new();
    m.create_topic("orders", partitions, &[]);
    for value in values {
        m.request(9, produce(-1, "orders", vec![(0, batch(&[value], None))]));
    }
    m
}

#[test]
fn reads_from_the_batch_that_holds_the_offset() {
    let mut m = with_records(1, &["a", "b", "c"]);
    let response = fetched(m.request(12, fetch(0, 1, "orders", &[(0, 1)])));
    let data = partitions(&response)[0];
    assert_eq!((data.error_code, data.high_watermark, data.last_stable_offset, data.log_start_offset), (0, 3, 3, 0));
    assert_eq!(values(bytes(data)), [(1, "b".into()), (2, "c".into())]);
    assert_eq!(data.aborted_transactions, None, "read_uncommitted");
    let mut committed = fetch(0, 1, "orders", &[(0, 1)]);
    committed.isolation_level = 1;
    let response = fetched(m.request(12, committed));
    assert_eq!(partitions(&response)[0].aborted_transactions, Some(vec![]));
}

#[test]
fn the_lag_monitor_is_not_reported_as_a_consumer() {
    for (client_id, is_reported) in [("billing", true), (LAG_CLIENT_ID, false)] {
        let mut m = with_records(1, &["a"]);
        m.client_id = client_id;
        m.request(12, fetch(0, 1, "orders", &[(0, 0)]));
        assert_eq!(m.events.iter().any(|event| event.kind.name() == "fetch.response"), is_reported);
    }
}

#[test]
fn offset_outside_the_log_is_out_of_range() {
    let mut m = with_records(1, &["a"]);
    for (offset, code) in [(-1, ErrorCode::OffsetOutOfRange), (2, ErrorCode::OffsetOutOfRange), (1, ErrorCode::None)] {
        let response = fetched(m.request(12, fetch(0, 1, "orders", &[(0, offset)])));
        let data = partitions(&response)[0];
        assert_eq!(data.error_code, code.code(), "at {offset}");
        assert_eq!(data.high_watermark, if code == ErrorCode::None { 1 } else { -1 });
        assert!(bytes(data).is_empty());
    }
}

#[test]
fn waits_for_records_without_polling() {
    let mut m = with_records(1, &[]);
    let idle = m.node.next_deadline();
    let id = m.send(12, fetch(500, 1, "orders", &[(0, 0)]));
    assert!(m.take_response(id).is_none());
    let reads = |m: &TestNode| m.seen.iter().filter(|effect| matches!(effect, Effect::Disk(DiskJob::Read(..)))).count();
    assert_eq!(reads(&m), 0, "there is nothing to read");
    m.request(9, produce(1, "orders", vec![(0, batch(&["a"], None))]));
    let response = fetched(m.response(id));
    assert_eq!(values(bytes(partitions(&response)[0])), [(0, "a".into())]);
    assert_eq!(reads(&m), 1);
    assert_eq!(m.node.next_deadline(), idle, "the fetch timer is cancelled");
}

#[test]
fn fetch_returns_empty_after_max_wait() {
    let mut m = with_records(1, &[]);
    let id = m.send(12, fetch(500, 1, "orders", &[(0, 0)]));
    m.advance(499);
    assert!(m.take_response(id).is_none());
    m.advance(2);
    let response = fetched(m.response(id));
    assert!(bytes(partitions(&response)[0]).is_empty());
}

#[test]
fn waits_for_min_bytes_over_all_partitions() {
    let mut m = with_records(2, &["a"]);
    let one = batch(&["a"], None).len();
    let want = i32::try_from(one * 3).unwrap();
    let id = m.send(12, fetch(60_000, want, "orders", &[(0, 0), (1, 0)]));
    assert!(m.take_response(id).is_none(), "one batch is less than min_bytes");
    m.request(9, produce(1, "orders", vec![(1, batch(&["b"], None))]));
    assert!(m.take_response(id).is_none(), "two batches are less than min_bytes");
    m.request(9, produce(1, "orders", vec![(1, batch(&["c"], None))]));
    let response = fetched(m.response(id));
    let sizes: Vec<_> = partitions(&response).iter().map(|data| bytes(data).len()).collect();
    assert_eq!(sizes, [one, 2 * one]);
}

#[test]
fn records_appended_during_the_read_are_not_missed() {
    let mut m = with_records(1, &["a"]);
    let want = i32::try_from(batch(&["a"], None).len() * 2).unwrap();
    m.hold(|effect| matches!(effect, Effect::Disk(DiskJob::Read(..))));
    let id = m.send(12, fetch(60_000, want, "orders", &[(0, 0)]));
    m.request(9, produce(1, "orders", vec![(0, batch(&["b"], None))]));
    m.release();
    let response = fetched(m.response(id));
    assert_eq!(values(bytes(partitions(&response)[0])), [(0, "a".into()), (1, "b".into())]);
}

#[test]
fn only_the_first_batch_may_exceed_the_limits() {
    let mut m = with_records(2, &["a long value that takes more than the limit"]);
    m.request(9, produce(1, "orders", vec![(1, batch(&["another long value that takes more"], None))]));
    let mut request = fetch(0, 1, "orders", &[(0, 0), (1, 0)]);
    request.max_bytes = 10;
    let response = fetched(m.request(12, request.clone()));
    let sizes: Vec<_> = partitions(&response).iter().map(|data| bytes(data).is_empty()).collect();
    assert_eq!(sizes, [false, true]);
    request.topics[0].partitions.reverse();
    let response = fetched(m.request(12, request));
    assert_eq!(values(bytes(partitions(&response)[0])).len(), 1, "partitions are served in request order");
}

#[test]
fn unflushed_records_are_not_visible() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[("flush.messages", "1")]);
    m.hold(|effect| matches!(effect, Effect::Disk(DiskJob::Flush(..))));
    m.send(9, produce(1, "orders", vec![(0, batch(&["a"], None))]));
    let response = fetched(m.request(12, fetch(0, 1, "orders", &[(0, 0)])));
    let data = partitions(&response)[0];
    assert_eq!((data.error_code, data.high_watermark, bytes(data).len()), (0, 0, 0));
    let waiting = m.send(12, fetch(60_000, 1, "orders", &[(0, 0)]));
    m.release();
    let response = fetched(m.response(waiting));
    assert_eq!(values(bytes(partitions(&response)[0])), [(0, "a".into())]);
}

#[test]
fn fetch_with_the_wrong_leader_epoch_is_rejected() {
    let mut m = with_records(1, &["a"]);
    let epoch = m.leader_epoch("orders", 0).get();
    for (current, code) in [
        (epoch, ErrorCode::None),
        (epoch + 1, ErrorCode::UnknownLeaderEpoch),
        (epoch - 1, if epoch > 0 { ErrorCode::FencedLeaderEpoch } else { ErrorCode::None }),
    ] {
        let mut request = fetch(0, 1, "orders", &[(0, 0)]);
        request.topics[0].partitions[0].current_leader_epoch = current;
        let response = fetched(m.request(12, request));
        assert_eq!(partitions(&response)[0].error_code, code.code());
    }
}

#[test]
fn topic_ids_are_used_from_version_13() {
    let mut m = with_records(1, &["a"]);
    let mut request = fetch(0, 1, "", &[(0, 0)]);
    request.topics[0].topic_id = m.log_id("orders", 0).topic_id;
    let response = fetched(m.request(17, request.clone()));
    assert_eq!(response.responses[0].topic_id, request.topics[0].topic_id);
    assert_eq!(values(bytes(partitions(&response)[0])).len(), 1);
    request.topics[0].topic_id = Uuid::from_u128(99);
    let response = fetched(m.request(17, request));
    assert_eq!(partitions(&response)[0].error_code, ErrorCode::UnknownTopicId.code());
}

#[test]
fn topic_deletion_completes_parked_fetches() {
    let mut m = with_records(1, &[]);
    let id = m.send(12, fetch(60_000, 1, "orders", &[(0, 0)]));
    m.delete_topic("orders");
    let response = fetched(m.response(id));
    assert_eq!(partitions(&response)[0].error_code, ErrorCode::UnknownTopicOrPartition.code());
}

#[test]
fn corrupt_read_returns_error_and_keeps_partition_online() {
    let mut m = with_records(1, &["a"]);
    let log = m.log_id("orders", 0);
    m.disk.broken.push((log, StorageErrorKind::Corrupt));
    let response = fetched(m.request(12, fetch(0, 1, "orders", &[(0, 0)])));
    assert_eq!(partitions(&response)[0].error_code, ErrorCode::KafkaStorageError.code());
    m.disk.broken.clear();
    let response = fetched(m.request(12, fetch(0, 1, "orders", &[(0, 0)])));
    assert_eq!(partitions(&response)[0].error_code, 0);
}

#[test]
fn disconnect_cancels_parked_fetch() {
    let mut m = with_records(1, &[]);
    let idle = m.idle_deadline();
    let id = m.send_on(ConnectionId(9), 12, fetch(500, 1, "orders", &[(0, 0)]));
    assert_ne!(m.node.next_deadline(), idle);
    m.step(Input::Disconnected(vec![id]));
    assert_eq!(m.node.next_deadline(), idle);
    m.request(9, produce(1, "orders", vec![(0, batch(&["a"], None))]));
    assert!(m.take_response(id).is_none());
}

fn in_session(id: i32, epoch: i32, request: FetchRequest) -> FetchRequest {
    FetchRequest { session_id: id, session_epoch: epoch, ..request }
}

#[test]
fn incremental_fetch_returns_only_changes() {
    let mut m = with_records(3, &["a"]);
    let first = fetched(m.request(12, in_session(0, 0, fetch(0, 1, "orders", &[(0, 0), (1, 0), (2, 0)]))));
    assert_eq!(partitions(&first).len(), 3, "the first response includes every partition");
    let id = first.session_id;
    assert!(id > 0);
    let nothing = FetchRequest { topics: vec![], ..fetch(0, 1, "orders", &[]) };
    let second = fetched(m.request(12, in_session(id, 1, fetch(0, 1, "orders", &[(0, 1)]))));
    assert_eq!((second.session_id, partitions(&second).len()), (id, 0), "nothing has changed");
    m.request(9, produce(1, "orders", vec![(2, batch(&["b"], None))]));
    let third = fetched(m.request(12, in_session(id, 2, nothing.clone())));
    assert_eq!(partitions(&third).iter().map(|data| data.partition_index).collect::<Vec<_>>(), [2]);
    let forgotten = FetchRequest {
        forgotten_topics_data: vec![ForgottenTopic {
            topic: "orders".into(),
            partitions: vec![2],
            ..Default::default()
        }],
        ..nothing
    };
    m.request(9, produce(1, "orders", vec![(1, batch(&["c"], None)), (2, batch(&["d"], None))]));
    let fourth = fetched(m.request(12, in_session(id, 3, forgotten)));
    assert_eq!(partitions(&fourth).iter().map(|data| data.partition_index).collect::<Vec<_>>(), [1]);
}

/// Opens a fetch session on the two empty partitions of `orders`, which become idle in the session. Returns the
/// session's first incremental request.
fn idle_session(m: &mut TestNode, max_wait_ms: i32, min_bytes: i32) -> FetchRequest {
    let id = fetched(m.request(12, in_session(0, 0, fetch(0, 1, "orders", &[(0, 0), (1, 0)])))).session_id;
    in_session(id, 1, FetchRequest { topics: vec![], ..fetch(max_wait_ms, min_bytes, "orders", &[]) })
}

#[test]
fn writes_to_idle_partitions_count_towards_min_bytes() {
    let mut m = with_records(2, &[]);
    let one = batch(&["a"], None).len();
    let request = idle_session(&mut m, 60_000, i32::try_from(2 * one).unwrap());
    let id = m.send(12, request);
    m.request(9, produce(1, "orders", vec![(1, batch(&["a"], None))]));
    assert!(m.take_response(id).is_none(), "one batch is less than min_bytes");
    m.request(9, produce(1, "orders", vec![(0, batch(&["b"], None))]));
    let response = fetched(m.response(id));
    assert_eq!(partitions(&response).iter().map(|data| bytes(data).len()).collect::<Vec<_>>(), [one, one]);
}

#[test]
fn write_to_an_idle_partition_during_a_read_is_not_missed() {
    let mut m = with_records(2, &[]);
    let request = idle_session(&mut m, 60_000, i32::try_from(2 * batch(&["a"], None).len()).unwrap());
    m.request(9, produce(1, "orders", vec![(0, batch(&["a"], None))]));
    m.hold(|effect| matches!(effect, Effect::Disk(DiskJob::Read(..))));
    let id = m.send(12, request);
    m.request(9, produce(1, "orders", vec![(1, batch(&["b"], None))]));
    m.release();
    assert_eq!(partitions(&fetched(m.response(id))).len(), 2);
}

#[test]
fn deletion_of_an_idle_partition_completes_the_parked_fetch() {
    let mut m = with_records(2, &[]);
    let request = idle_session(&mut m, 60_000, 1);
    let id = m.send(12, request);
    m.delete_topic("orders");
    assert_eq!(partitions(&fetched(m.response(id)))[0].error_code, ErrorCode::UnknownTopicOrPartition.code());
}

#[test]
fn new_acl_applies_to_idle_and_parked_partitions() {
    let properties = [("authorizer.class.name", STANDARD_AUTHORIZER), ("allow.everyone.if.no.acl.found", "true")];
    let mut m = TestNode::with(&properties);
    m.create_topic("orders", 2, &[]);
    let request = idle_session(&mut m, 500, 1);
    let id = m.send(12, FetchRequest { topics: fetch(0, 1, "orders", &[(0, 0)]).topics, ..request });
    let only_ann = AclCreation {
        resource_type: ResourceType::Topic.code(),
        resource_name: "orders".into(),
        resource_pattern_type: PatternType::Literal.code(),
        principal: "User:ann".into(),
        host: "*".into(),
        operation: Operation::Read.code(),
        permission_type: Permission::Allow.code(),
        ..Default::default()
    };
    m.request(3, CreateAclsRequest { creations: vec![only_ann], ..Default::default() });
    m.advance(501);
    let codes: Vec<_> = partitions(&fetched(m.response(id))).iter().map(|data| data.error_code).collect();
    assert_eq!(codes, [ErrorCode::TopicAuthorizationFailed.code(); 2]);
}

#[test]
fn sessions_validate_epoch_id_and_topic_id_usage() {
    let mut m = with_records(1, &["a"]);
    let id = fetched(m.request(12, in_session(0, 0, fetch(0, 1, "orders", &[(0, 0)])))).session_id;
    let nothing = FetchRequest { topics: vec![], ..fetch(0, 1, "orders", &[]) };
    let code = |m: &mut TestNode, version, id, epoch| {
        let response = fetched(m.request(version, in_session(id, epoch, nothing.clone())));
        assert!(response.error_code == 0 || partitions(&response).is_empty());
        response.error_code
    };
    assert_eq!(code(&mut m, 12, id, 2), ErrorCode::InvalidFetchSessionEpoch.code());
    assert_eq!(code(&mut m, 13, id, 1), ErrorCode::FetchSessionTopicIdError.code());
    assert_eq!(code(&mut m, 12, id.wrapping_add(1).max(1), 1), ErrorCode::FetchSessionIdNotFound.code());
    assert_eq!(code(&mut m, 12, id, 1), 0);
    let closed = fetched(m.request(12, in_session(id, -1, fetch(0, 1, "orders", &[(0, 0)]))));
    assert_eq!((closed.session_id, partitions(&closed).len()), (0, 1));
    assert_eq!(code(&mut m, 12, id, 2), ErrorCode::FetchSessionIdNotFound.code());
}

#[test]
fn only_abandoned_sessions_expire() {
    let mut m = with_records(2, &[]);
    let [abandoned, slow, parked] = [0, 0, i32::MAX].map(|max_wait_ms| idle_session(&mut m, max_wait_ms, 1));
    let parked = m.send(12, parked);
    for epoch in 1..=2 {
        m.advance(9 * 60_000);
        assert_eq!(fetched(m.request(12, in_session(slow.session_id, epoch, slow.clone()))).error_code, 0);
    }
    assert_eq!(fetched(m.request(12, abandoned)).error_code, ErrorCode::FetchSessionIdNotFound.code());
    m.request(9, produce(1, "orders", vec![(1, batch(&["a"], None))]));
    assert_eq!(values(bytes(partitions(&fetched(m.response(parked)))[0])), [(0, "a".into())]);
}

#[test]
fn session_cache_is_bounded() {
    let mut m = TestNode::with(&[("max.incremental.fetch.session.cache.slots", "2")]);
    m.create_topic("orders", 1, &[]);
    let begin =
        |m: &mut TestNode| fetched(m.request(12, in_session(0, 0, fetch(0, 1, "orders", &[(0, 0)])))).session_id;
    assert!(begin(&mut m) > 0);
    assert!(begin(&mut m) > 0);
    assert_eq!(begin(&mut m), 0, "the cache is full, so the fetch is sessionless");
    m.advance(120_001);
    assert!(begin(&mut m) > 0, "an idle session is evicted");
}

#[test]
fn a_consumers_last_fetched_epoch_is_checked_against_the_log() {
    let mut m = with_records(1, &["a", "b"]);
    let out_of_range = ErrorCode::OffsetOutOfRange.code();
    // Each case has a fetch offset, a last fetched epoch and the expected result. That result is the error code, the
    // end offset of the diverging epoch, and whether records are returned.
    for (offset, epoch, expected) in [(1, 0, (0, -1, true)), (1, 7, (out_of_range, -1, false)), (5, 0, (0, 2, false))] {
        let mut request = fetch(500, 1, "orders", &[(0, offset)]);
        request.topics[0].partitions[0].last_fetched_epoch = epoch;
        let response = fetched(m.request(12, request));
        let data = partitions(&response)[0];
        assert_eq!((data.error_code, data.diverging_epoch.end_offset, !bytes(data).is_empty()), expected);
    }
}
