//! Regular expression subscriptions.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};

use super::super::*;
use super::harness::{self, Harness, join, owned};

fn with_pattern(mut request: ConsumerGroupHeartbeatRequest, pattern: &str) -> ConsumerGroupHeartbeatRequest {
    request.subscribed_topic_regex = Some(pattern.to_string());
    request
}

fn joined(harness: &mut Harness, member_id: &str, pattern: &str) -> ConsumerGroupHeartbeatResponse {
    harness.send(1, &with_pattern(join(member_id, &[]), pattern))
}

#[test]
fn a_pattern_is_matched_against_whole_names() {
    for (pattern, expected) in [
        ("orders", &["orders"][..]),
        ("orders.*", &["orders", "orders-eu", "orders.us"]),
        (r"orders\.us|clicks", &["clicks", "orders.us"]),
        (r"\w+", &["clicks", "orders"]),
        ("(?i)CLICKS", &["clicks"]),
        ("^orders$", &["orders"]),
        (r"[[:alpha:]]{6}-\D+", &["orders-eu"]),
        (r"\Qorders.us\E", &["orders.us"]),
        (r"(\Qorders.\Eus|\Q)\E|clicks)", &["clicks", "orders.us"]),
        (r"\Qorders", &["orders"]),
        ("none", &[]),
    ] {
        let mut harness = Harness::new(&[("clicks", 1), ("orders", 1), ("orders-eu", 1), ("orders.us", 1)]);
        let response = joined(&mut harness, "m1", pattern);
        let topics: Vec<_> = harness.assigned(&response).unwrap().into_keys().collect();
        assert_eq!(topics, expected, "{pattern}");
        assert!(expected.iter().all(|topic| harness.group.is_subscribed(topic)));
    }
}

#[test]
fn invalid_and_hostile_patterns_are_rejected() {
    let deep = format!("{}a{}", "(".repeat(1_000), ")".repeat(1_000));
    let long = "a|".repeat(500_000);
    let idle = format!("(?:(?:{}).){{60}}", "|".repeat(55));
    for pattern in
        ["(", "a)|(b", r"(a)\1", "(?=a)", "((((a{99}){99}){99}){99}){99}", "(((\\w{999}){999}))", &deep, &long, &idle]
    {
        let mut harness = Harness::new(&[("a", 1)]);
        let response = joined(&mut harness, "m1", pattern);
        assert_eq!(response.error_code, ErrorCode::InvalidRegularExpression.code(), "{pattern}");
        assert!(response.error_message.unwrap().starts_with("SubscribedTopicRegex "));
        assert!(harness.group.is_dead());
    }
}

/// Returns pseudo-random names, which make a lazy DFA add states for almost every byte.
fn random_names() -> Vec<String> {
    let mut state = 1_u32;
    let mut letter = || {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        if state >> 31 == 0 { 'a' } else { 'b' }
    };
    (0..60).map(|_| (0..248).map(|_| letter()).collect()).collect()
}

#[test]
fn expensive_pattern_is_rejected_or_keeps_its_previous_matches() {
    let costly = ".*a.{240}c|orders.*";
    let mut harness = Harness::new(&[("orders", 1)]);
    let response = joined(&mut harness, "m1", costly);
    assert_eq!(response.error_code, 0, "these names are cheap to match");
    let names = random_names();
    let topics = names.iter().map(String::as_str).chain(["orders", "orders-eu"]).map(|name| (name, 1));
    harness.set_topics(&topics.collect::<Vec<_>>());
    let rejected = joined(&mut harness, "m2", ".*a.{240}d");
    assert_eq!(rejected.error_code, ErrorCode::InvalidRegularExpression.code());
    assert!(rejected.error_message.unwrap().contains("too much time"));
    assert_eq!(joined(&mut harness, "m3", ".*[ab]{240}").error_code, 0);

    harness.advance(10_000);
    harness.changes();
    assert_eq!(harness.heartbeat("m1", response.member_epoch, None).error_code, 0);
    let failed = |change: &Change| matches!(change, Change::PatternFailed { reason } if reason.contains(costly));
    assert_eq!(harness.changes().iter().filter(|change| failed(change)).count(), 1);
    assert!(harness.group.is_subscribed("orders") && !harness.group.is_subscribed("orders-eu"));
}

#[test]
fn pattern_can_list_a_hundred_topics() {
    let names: Vec<_> = (0..1_000).map(|n| format!("{}-orders.{n:03}.{}", n * 7_919 % 997, n * 31 % 101)).collect();
    let mut harness = Harness::new(&names.iter().map(|name| (name.as_str(), 1)).collect::<Vec<_>>());
    let some: Vec<_> = names.iter().step_by(10).map(String::as_str).collect();
    let response = joined(&mut harness, "m1", &some.join("|"));
    assert_eq!(harness.assigned(&response).unwrap().len(), 100);
}

#[test]
fn topic_created_later_is_matched() {
    let mut harness = Harness::new(&[("a1", 1)]);
    joined(&mut harness, "m1", "a.*");
    harness.advance(9_999);
    harness.set_topics(&[("a1", 1), ("a2", 1)]);
    assert_eq!(harness.heartbeat("m1", 2, None).assignment, None, "the refresh interval has not elapsed");
    harness.changes();
    harness.advance(1);
    let response = harness.heartbeat("m1", 2, None);
    assert_eq!(harness.assigned(&response), Some(owned(&[("a1", &[0]), ("a2", &[0])])));
    assert_eq!(harness.changes()[0], Change::EpochBumped { epoch: 3, trigger: Trigger::PatternResolved });
}

/// Matching a pattern can be expensive and blocks other requests, so each heartbeat matches only a few of the group's
/// patterns.
#[test]
fn patterns_are_resolved_incrementally_with_one_epoch_bump() {
    const MEMBERS: usize = 20;
    let mut harness = Harness::new(&[("a", 1)]);
    for n in 0..MEMBERS {
        joined(&mut harness, &format!("m{n}"), &format!("a|b{n}"));
    }
    let heartbeat = |harness: &mut Harness, member_id| {
        let epoch = harness.group.durable.members[member_id].current.epoch;
        assert_eq!(harness.heartbeat(member_id, epoch, None).error_code, 0);
    };
    // The first member's join counts as a refresh of the patterns. Wait until the next refresh is allowed.
    for _ in 0..4 {
        heartbeat(&mut harness, "m0");
        heartbeat(&mut harness, "m1");
        harness.advance(5_000);
    }
    let new: Vec<_> = (0..MEMBERS).map(|n| format!("b{n}")).collect();
    harness.set_topics(&new.iter().map(|name| (name.as_str(), 1)).chain([("a", 1)]).collect::<Vec<_>>());
    harness.changes();
    harness.records();
    let mut found = Vec::new();
    for _ in 0..5 {
        heartbeat(&mut harness, "m0");
        // An immediate second heartbeat resolves no further patterns.
        heartbeat(&mut harness, "m1");
        let records = harness.records();
        found.push(records.iter().filter(|record| matches!(record, GroupRecord::RegularExpression(..))).count());
        let epochs = harness.changes().iter().filter(|it| matches!(it, Change::EpochBumped { .. })).count();
        assert_eq!(epochs, usize::from(found.len() == 3), "{found:?}");
        harness.advance(50);
    }
    assert_eq!(found, [8, 8, 4, 0, 0]);
}

#[test]
fn pattern_combines_with_names_and_empty_pattern_clears_it() {
    let mut harness = Harness::new(&[("a", 1), ("b", 1), ("c", 1)]);
    let response = harness.send(1, &with_pattern(join("m1", &["c"]), "a|b"));
    assert_eq!(harness.assigned(&response).unwrap().len(), 3);
    harness.advance(1_000);
    let response = harness.send(1, &with_pattern(harness::heartbeat("m1", 2, None), ""));
    assert_eq!(harness.assigned(&response), Some(owned(&[("c", &[0])])));
    assert!(!harness.group.is_subscribed("a"));
    let is_tombstone = |record: &GroupRecord| matches!(record, GroupRecord::RegularExpression(_, None));
    assert_eq!(harness.records().iter().filter(|record| is_tombstone(record)).count(), 1);
}

/// When a member changes its pattern, the old pattern's memory does not count as freed, because the new pattern's
/// matches may need much more.
#[test]
fn changed_pattern_counts_as_additional_memory() {
    let mut harness = Harness::new(&[("a", 1)]);
    let epoch = joined(&mut harness, "m1", "a.*").member_epoch;
    let replaced = |pattern| {
        harness.group.durable.members["m1"]
            .replaced_bytes(&with_pattern(harness::heartbeat("m1", epoch, None), pattern))
    };
    assert!(replaced("..*") < replaced("a.*"));
}
