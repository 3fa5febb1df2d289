//! Which offsets of an inactive group expire, and when.

use alloc::format;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_protocol::messages::{ConsumerGroupHeartbeatRequest, DeleteRecordsRequest, FindCoordinatorRequest};
use ottla_storage_api::log::StorageErrorKind;

use super::consumer_groups::join_heartbeat_request;
use super::driver::{TestNode, batch};
use super::groups::{code_of, commit, commit_of, committed};
use super::produce;
use crate::interface::event::{EventKind, GroupChange, OffsetExpiryReason};

const MINUTE_MS: u64 = 60_000;
const FIXED_TERM: (&str, &str) = ("offsets.retention.minutes", "60");
const HOLD: &str = "ottla.retention.hold.groups";

/// Starts a node on which `orders-0` has ten records.
fn start(properties: &[(&str, &str)]) -> TestNode {
    let mut m = TestNode::with(&[&[("offsets.topic.num.partitions", "1")], properties].concat());
    m.create_topic("orders", 2, &[]);
    m.request(9, produce(1, "orders", vec![(0, batch(&["x"; 10], None))]));
    m.request(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    m
}

/// Makes all offsets older than the default retention, and runs a check.
fn pass_a_week(m: &mut TestNode) {
    m.clock_step_ms += 8 * 24 * 60 * 60_000;
    m.advance(11 * MINUTE_MS);
}

fn trim(m: &mut TestNode, offset: i64) {
    let partitions = vec![DeleteRecordsPartition { offset, ..Default::default() }];
    let topics = vec![DeleteRecordsTopic { name: "orders".into(), partitions, ..Default::default() }];
    m.request(2, DeleteRecordsRequest { topics, timeout_ms: 1000, ..Default::default() });
}

fn commit_in_partition_1(m: &mut TestNode, group: &str, offset: i64) {
    let mut request = commit_of(group, offset);
    request.topics[0].partitions[0].partition_index = 1;
    assert_eq!(code_of(&m.request(8, request)), ErrorCode::None);
}

/// Takes the number of unread records and the reason of each expiry event.
fn expiries(m: &mut TestNode) -> Vec<(u64, OffsetExpiryReason)> {
    let mut found = Vec::new();
    for event in core::mem::take(&mut m.events) {
        if let EventKind::Group { change: GroupChange::OffsetsExpired(unread), .. } = event.kind {
            assert_eq!(unread.topics, ["orders".into()]);
            found.push((unread.records, unread.reason));
        }
    }
    found
}

#[test]
fn offsets_stay_until_retention_has_overtaken_the_group() {
    let mut m = start(&[]);
    for (group, offset) in [("behind", 3), ("caught-up", 10)] {
        commit(&mut m, group, offset);
        commit_in_partition_1(&mut m, group, 0);
    }

    trim(&mut m, 3);
    pass_a_week(&mut m);
    assert_eq!([committed(&mut m, "behind"), committed(&mut m, "caught-up")], [Ok(3), Ok(10)]);
    assert_eq!(expiries(&mut m), []);

    trim(&mut m, 10);
    m.advance(11 * MINUTE_MS);
    assert_eq!([committed(&mut m, "behind"), committed(&mut m, "caught-up")], [Ok(-1), Ok(10)]);
    assert_eq!(expiries(&mut m), [(7, OffsetExpiryReason::OutOfRange)]);
}

#[test]
fn one_offset_with_records_keeps_the_others_of_its_group() {
    let mut m = start(&[]);
    m.request(9, produce(1, "orders", vec![(1, batch(&["y"], None))]));
    commit(&mut m, "readers", 3);
    commit_in_partition_1(&mut m, "readers", 0);

    trim(&mut m, 5);
    pass_a_week(&mut m);
    assert_eq!(committed(&mut m, "readers"), Ok(3));
}

#[test]
fn a_fixed_term_expires_a_backlog_with_one_event_unless_the_topic_holds_it() {
    let mut m = start(&[FIXED_TERM]);
    m.configure_topic("orders", HOLD, "held");
    m.request(9, produce(1, "orders", vec![(1, batch(&["y"], None))]));
    for (group, offsets) in [("behind", [3, 0]), ("caught-up", [10, 1]), ("held", [3, 0])] {
        commit(&mut m, group, offsets[0]);
        commit_in_partition_1(&mut m, group, offsets[1]);
    }

    m.advance(71 * MINUTE_MS);
    assert_eq!(["behind", "caught-up", "held"].map(|group| committed(&mut m, group)), [Ok(-1), Ok(-1), Ok(3)]);
    assert_eq!(expiries(&mut m), [(8, OffsetExpiryReason::Retention)]);
}

#[test]
fn an_offset_stays_while_its_partition_is_unavailable() {
    let mut m = start(&[]);
    commit(&mut m, "readers", 3);
    trim(&mut m, 5);

    m.disk.broken.push((m.log_id("orders", 0), StorageErrorKind::Corrupt));
    m.restart();
    pass_a_week(&mut m);
    assert_eq!(committed(&mut m, "readers"), Ok(3));
}

#[test]
fn memory_pressure_expires_only_the_offsets_that_are_due() {
    let mut m = start(&[("ottla.state.memory.max.bytes", "4000000")]);
    let mut abandoned = 0;
    while commit(&mut m, &format!("abandoned-{abandoned}"), 3) == ErrorCode::None {
        abandoned += 1;
    }

    m.advance(11 * MINUTE_MS);
    assert_eq!(expiries(&mut m), []);

    pass_a_week(&mut m);
    let expired = expiries(&mut m);
    assert!(expired.len() > abandoned / 3, "{} of {abandoned}", expired.len());
    assert!(expired.iter().all(|expiry| *expiry == (7, OffsetExpiryReason::Memory)));
    assert_eq!(commit(&mut m, "new", 3), ErrorCode::None);
}

#[test]
fn the_term_of_a_consumer_group_starts_when_its_last_member_leaves_even_across_a_restart() {
    let mut m = start(&[FIXED_TERM]);
    commit(&mut m, "readers", 3);
    m.advance(55 * MINUTE_MS);
    assert_eq!(m.call(1, join_heartbeat_request("a")).error_code, 0);
    let leave = ConsumerGroupHeartbeatRequest { member_epoch: -1, ..join_heartbeat_request("a") };
    assert_eq!(m.call(1, leave).error_code, 0);

    m.advance(30 * MINUTE_MS);
    // A restart resets the test's clock.
    m.clock_step_ms += 85 * 60_000;
    m.restart();
    m.advance(25 * MINUTE_MS);
    assert_eq!(committed(&mut m, "readers"), Ok(3));
    m.advance(16 * MINUTE_MS);
    assert_eq!(committed(&mut m, "readers"), Ok(-1));
}
