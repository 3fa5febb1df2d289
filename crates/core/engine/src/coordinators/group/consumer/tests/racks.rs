//! Rack-aware assignment, including rack changes.

use alloc::string::ToString;
use alloc::vec;

use super::super::*;
use super::harness::{Harness, Owned, join, owned};

fn join_in(harness: &mut Harness, member_id: &str, rack: &str) {
    let mut request = join(member_id, &["a"]);
    request.rack_id = Some(rack.to_string());
    assert_eq!(harness.send(1, &request).error_code, 0);
}

/// Sends a heartbeat that reports a new rack.
fn change_rack(harness: &mut Harness, member_id: &str, rack: &str) {
    let epoch = harness.group.durable.members[member_id].current.epoch;
    let mut request = super::harness::heartbeat(member_id, epoch, None);
    request.rack_id = Some(rack.to_string());
    assert_eq!(harness.send(1, &request).error_code, 0);
}

/// Returns a member's target assignment, after letting the coordinator update it.
fn target(harness: &mut Harness, member_id: &str) -> Owned {
    harness.advance(1_000);
    let epoch = harness.group.durable.members[member_id].current.epoch;
    assert_eq!(harness.heartbeat(member_id, epoch, None).error_code, 0);
    let group = harness.describe();
    let member = group.members.iter().find(|member| member.member_id == member_id).unwrap();
    let topics = &member.target_assignment.topic_partitions;
    topics.iter().map(|topic| (topic.topic_name.clone(), topic.partitions.iter().copied().collect())).collect()
}

/// Sets up one broker and one member in each of two racks. Rack `x` hosts the even partitions and rack `y` the odd
/// ones.
fn harness() -> Harness {
    let mut harness = Harness::new(&[]);
    harness.racks = vec!["x", "y"];
    harness.set_topics(&[("a", 6)]);
    join_in(&mut harness, "m1", "x");
    join_in(&mut harness, "m2", "y");
    harness
}

#[test]
fn members_get_rack_local_partitions() {
    let mut harness = harness();
    assert_eq!(target(&mut harness, "m1"), owned(&[("a", &[0, 2, 4])]));
    assert_eq!(target(&mut harness, "m2"), owned(&[("a", &[1, 3, 5])]));
}

#[test]
fn member_rack_change_triggers_reassignment() {
    let mut harness = harness();
    target(&mut harness, "m1");
    change_rack(&mut harness, "m1", "y");
    assert_eq!(target(&mut harness, "m1"), owned(&[("a", &[0, 2, 4])]), "non-local partitions are still assigned");
    harness.changes();
    change_rack(&mut harness, "m2", "x");
    assert_eq!(harness.changes()[0], Change::EpochBumped { epoch: 5, trigger: Trigger::RackChanged });
    assert_eq!(target(&mut harness, "m1"), owned(&[("a", &[1, 3, 5])]));
    assert_eq!(target(&mut harness, "m2"), owned(&[("a", &[0, 2, 4])]));
}

#[test]
fn broker_rack_change_triggers_reassignment() {
    let mut harness = harness();
    target(&mut harness, "m1");
    harness.changes();
    harness.racks = vec!["y", "x"];
    harness.set_topics(&[("a", 6)]);
    assert_eq!(target(&mut harness, "m1"), owned(&[("a", &[1, 3, 5])]));
    assert_eq!(harness.changes()[0], Change::EpochBumped { epoch: 4, trigger: Trigger::TopicsChanged });
}

#[test]
fn irrelevant_rack_change_does_not_bump_the_epoch() {
    let mut harness = Harness::new(&[]);
    harness.racks = vec!["x"];
    harness.set_topics(&[("a", 6)]);
    join_in(&mut harness, "m1", "x");
    join_in(&mut harness, "m2", "elsewhere");
    target(&mut harness, "m1");
    harness.changes();
    change_rack(&mut harness, "m2", "x");
    change_rack(&mut harness, "m1", "elsewhere");
    assert_eq!(harness.changes(), []);
}
