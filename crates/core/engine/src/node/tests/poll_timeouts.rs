//! Consumers that exceed `max.poll.interval.ms`, and departures that must not be mistaken for that.

use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::messages::leave_group_request::MemberIdentity;
use ottla_protocol::messages::{ConsumerGroupHeartbeatRequest, FindCoordinatorRequest, LeaveGroupRequest};

use super::consumer_groups::join_heartbeat_request;
use super::driver::{TestNode, origin};
use super::groups::{heartbeat, stable_single_member};
use crate::interface::event::Level;
use crate::interface::input::Input;

const JAVA_REASON: &str = "consumer poll timeout has expired.";

fn test_node() -> TestNode {
    let mut m = TestNode::with(&[("offsets.topic.num.partitions", "1"), ("group.initial.rebalance.delay.ms", "0")]);
    m.create_topic("orders", 2, &[]);
    m.call(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    m
}

/// Joins with a `max.poll.interval.ms` of 10 s, and leaves after `stay_ms`.
fn join_and_leave(m: &mut TestNode, stay_ms: u64, reason: Option<&str>) {
    let (member_id, generation) = stable_single_member(m);
    m.advance(stay_ms / 2);
    heartbeat(m, &member_id, generation);
    m.advance(stay_ms / 2);
    let members = vec![MemberIdentity { member_id, reason: reason.map(Into::into), ..Default::default() }];
    let response = m.call(5, LeaveGroupRequest { group_id: "readers".into(), members, ..Default::default() });
    assert_eq!(response.members[0].error_code, 0);
}

/// Returns the trigger, the interval and `is_guess` of each rebalance that has a poll timeout.
fn timeouts(m: &TestNode) -> Vec<(&'static str, i32, bool)> {
    let mut found = Vec::new();
    for rebalance in m.node.group("readers").unwrap().rebalances {
        if let Some(timeout) = rebalance.poll_timeout {
            found.push((rebalance.trigger, timeout.max_poll_interval_ms, timeout.is_guess));
        }
    }
    found
}

fn levels(m: &TestNode) -> Vec<Level> {
    m.events.iter().filter(|it| it.kind.name() == "consumer.stalled").map(|it| it.kind.level()).collect()
}

#[test]
fn stated_timeout_is_reported_every_time_and_is_an_alarm_once_a_minute() {
    let mut m = test_node();
    for absence_ms in [1000, 60_000, 0] {
        join_and_leave(&mut m, 10_000, Some(JAVA_REASON));
        m.advance(absence_ms);
    }
    assert_eq!(timeouts(&m), [("member_left", 10_000, false); 3]);
    assert_eq!(levels(&m), [Level::Alarm, Level::Info, Level::Alarm]);
}

#[test]
fn timeout_is_guessed_only_if_nothing_else_explains_the_departure() {
    let cases = [
        ("stall", 10_000, None),
        ("restart", 10_000, None),
        ("short stay", 5000, None),
        ("other reason", 10_000, Some("the consumer unsubscribed from all topics")),
    ];
    for (case, stay_ms, reason) in cases {
        let mut m = test_node();
        join_and_leave(&mut m, stay_ms, reason);
        if case == "restart" {
            m.step(Input::ConnectionClosed(origin().connection));
        }
        m.advance(1000);
        stable_single_member(&mut m);
        let count = usize::from(case == "stall");
        assert_eq!(timeouts(&m), vec![("member_left", 10_000, true); count], "{case}");
        assert_eq!(levels(&m).len(), count, "{case}");
    }
}

#[test]
fn timeout_is_guessed_in_the_consumer_protocol_even_after_the_session_has_expired() {
    let cases = [(30_000, true, Some("member_left")), (50_000, true, Some("session_expired")), (50_000, false, None)];
    for (silence_ms, sends_leave, trigger) in cases {
        let mut m = test_node();
        m.call(1, join_heartbeat_request("slow"));
        m.advance(silence_ms);
        if sends_leave {
            m.call(1, ConsumerGroupHeartbeatRequest { member_epoch: -1, ..join_heartbeat_request("slow") });
        }
        assert!(timeouts(&m).is_empty());
        m.call(1, join_heartbeat_request("slow"));
        assert_eq!(timeouts(&m), Vec::from_iter(trigger.map(|it| (it, 30_000, true))));
    }
}

#[test]
fn long_reason_is_truncated() {
    let mut m = test_node();
    join_and_leave(&mut m, 2, Some(&"é".repeat(1000)));
    assert_eq!(m.node.group("readers").unwrap().rebalances[1].leave_reason, Some("é".repeat(255)));
}
