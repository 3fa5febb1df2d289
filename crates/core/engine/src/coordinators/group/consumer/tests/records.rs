//! Rebuilding a group from its records.

use alloc::string::ToString;

use ottla_protocol::messages::{
    ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue, ConsumerGroupMetadataKey,
    ConsumerGroupMetadataValue, ConsumerGroupPartitionMetadataKey, ConsumerGroupPartitionMetadataValue,
};

use super::super::*;
use super::harness::{Harness, join, owned};
use crate::coordinators::group::modern::State;

/// Rebuilds the group from `records`, as another coordinator would.
pub(super) fn rebuilt(records: &[GroupRecord]) -> ConsumerGroup {
    let mut group = ConsumerGroup::new("g".to_string());
    for record in records {
        let (key, value) = record.to_key_value().unwrap();
        group.replay(&GroupRecord::from_key_value(key, value).unwrap().unwrap());
    }
    group
}

#[test]
fn loaded_group_resumes_reconciliation() {
    let mut harness = Harness::new(&[("a", 2)]);
    harness.join("m1", &["a"]);
    harness.advance(1_000);
    harness.join("m2", &["a"]);
    harness.heartbeat("m1", 2, None);
    let records = harness.records();
    let group = rebuilt(&records);
    assert_eq!(group.durable, harness.group.durable);
    harness.ms += 3_600_000;
    harness.load(group);
    harness.advance(44_999);
    assert_eq!(harness.group.len(), 2);
    assert_eq!(harness.heartbeat("m2", 3, None).member_epoch, 3);
    assert_eq!(harness.heartbeat("m1", 2, Some(&owned(&[]))).member_epoch, 3);
    harness.advance(15_001);
    assert_eq!(harness.group.len(), 2, "m1 revoked its partitions in time");
}

#[test]
fn deleted_group_is_dead() {
    let mut harness = Harness::new(&[("a", 2)]);
    let mut request = join("m1", &["a"]);
    request.subscribed_topic_regex = Some("a.*".to_string());
    harness.send(1, &request);
    harness.heartbeat("m1", -1, None);
    let mut out = Outcome::default();
    harness.group.delete(&mut out);
    assert!(harness.group.is_dead());
    assert_eq!(harness.group.state(), State::Dead);
    let mut records = harness.records();
    records.append(&mut out.records);
    assert_eq!(rebuilt(&records).durable, DurableState::default());
}

#[test]
fn replay_ignores_records_that_do_not_apply_to_the_group() {
    let mut harness = Harness::new(&[("a", 2)]);
    harness.join("m1", &["a"]);
    let before = harness.group.durable.clone();
    let other = ConsumerGroupMetadataKey { group_id: "other".to_string(), ..Default::default() };
    let value = ConsumerGroupMetadataValue { epoch: 10, ..Default::default() };
    harness.group.replay(&GroupRecord::ConsumerGroupMetadata(other, Some(value)));
    let key = ConsumerGroupPartitionMetadataKey { group_id: "g".to_string(), ..Default::default() };
    let value = ConsumerGroupPartitionMetadataValue::default();
    harness.group.replay(&GroupRecord::ConsumerGroupPartitionMetadata(key.clone(), Some(value)));
    harness.group.replay(&GroupRecord::ConsumerGroupPartitionMetadata(key, None));
    let key = ConsumerGroupCurrentMemberAssignmentKey {
        group_id: "g".to_string(),
        member_id: "gone".to_string(),
        ..Default::default()
    };
    harness.group.replay(&GroupRecord::CurrentAssignment(key, None));
    assert_eq!(harness.group.durable, before);
}

#[test]
fn member_in_unknown_state_is_fenced() {
    let mut harness = Harness::new(&[("a", 2)]);
    harness.join("m1", &["a"]);
    let key = ConsumerGroupCurrentMemberAssignmentKey {
        group_id: "g".to_string(),
        member_id: "m1".to_string(),
        ..Default::default()
    };
    let value = ConsumerGroupCurrentMemberAssignmentValue { member_epoch: 2, state: 9, ..Default::default() };
    harness.group.replay(&GroupRecord::CurrentAssignment(key, Some(value)));
    assert_eq!(harness.heartbeat_error("m1", 2), ottla_protocol::ErrorCode::FencedMemberEpoch);
    let response = harness.join("m1", &["a"]);
    assert_eq!(harness.assigned(&response), Some(owned(&[("a", &[0, 1])])));
}
