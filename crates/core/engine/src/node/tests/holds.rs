//! How far a retention job may delete, by the groups that a topic waits for (ADR 0048).

use alloc::vec;

use ottla_config::topic::hold::{HOLD_ACTIVE_MS, HOLD_GROUPS};
use ottla_extension::share::progress_group;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::alter_configs_request::AlterConfigsResource;
use ottla_protocol::messages::{AlterConfigsRequest, ConsumerGroupHeartbeatRequest, OffsetCommitRequest};
use ottla_storage_api::log::DiskJob;

use super::consumer_groups::join_heartbeat_request;
use super::driver::{TestNode, batch};
use super::groups::{code_of, commit, commit_of};
use super::produce;
use crate::interface::effect::Effect;

const DAY_MS: i64 = 86_400_000;
/// The end of each log.
const ALL: i64 = 10;

fn start(properties: &[(&str, &str)], configs: &[(&str, &str)]) -> TestNode {
    let mut m = TestNode::with(&[&[("offsets.topic.num.partitions", "1")], properties].concat());
    m.disk.has_expired_records = true;
    create(&mut m, "orders", configs);

    let coordinator_keys = vec!["readers".into()];
    m.request(4, ottla_protocol::messages::FindCoordinatorRequest { coordinator_keys, ..Default::default() });
    assert_eq!(commit(&mut m, "readers", 3), ErrorCode::None);
    m
}

fn create(m: &mut TestNode, topic: &str, configs: &[(&str, &str)]) {
    m.create_topic(topic, 1, configs);
    m.request(9, produce(1, topic, vec![(0, batch(&["x"; 10], None))]));
}

/// Runs two retention checks, and returns the highest offset up to which the second may delete.
fn deletable_end(m: &mut TestNode, topic: &str) -> i64 {
    m.advance(300_000);
    m.seen.clear();
    m.advance(300_000);

    let wanted = m.log_id(topic, 0);
    let limit = |effect: &Effect| {
        let Effect::Disk(DiskJob::ApplyRetention { log, limits, .. }) = effect else { return None };
        (*log == wanted).then_some(limits.log_start_offset.get())
    };
    m.seen.iter().filter_map(limit).max().unwrap()
}

#[test]
fn retention_waits_for_active_groups_unless_someone_has_chosen_it() {
    let chosen = ("retention.ms", "604800000");
    let cases: [(&[_], &[_], _); 6] = [
        (&[], &[], 3),
        (&[], &[chosen], ALL),
        (&[], &[("retention.bytes", "1000")], ALL),
        (&[], &[chosen, (HOLD_ACTIVE_MS, "3600000")], 3),
        (&[("log.retention.hours", "168")], &[], ALL),
        (&[("ottla.defaults", "kafka")], &[], ALL),
    ];

    for (properties, configs, expected) in cases {
        assert_eq!(deletable_end(&mut start(properties, configs), "orders"), expected, "{properties:?} {configs:?}");
    }
}

#[test]
fn it_stops_waiting_for_a_group_after_thirty_idle_days() {
    let mut m = start(&[], &[]);
    for (days, expected) in [(29, 3), (2, ALL)] {
        m.clock_step_ms += days * DAY_MS;
        assert_eq!(deletable_end(&mut m, "orders"), expected);
    }

    commit(&mut m, "readers", 5);
    assert_eq!(deletable_end(&mut m, "orders"), 5);
}

#[test]
fn a_filling_disk_ends_the_wait_for_active_groups_then_for_listed_ones_and_never_for_a_redrive() {
    let redrive = progress_group("workers");
    let mut m = start(&[], &[(HOLD_GROUPS, &alloc::format!("billing,{redrive}"))]);
    commit(&mut m, "billing", 5);
    commit(&mut m, &redrive, 7);

    for (usable_bytes, expected) in [(301, 3), (299, 5), (99, 7), (301, 3)] {
        m.disk.usable_bytes = Some(usable_bytes);
        assert_eq!(deletable_end(&mut m, "orders"), expected, "with {usable_bytes} bytes");
    }
}

#[test]
fn the_default_hold_asks_nobody_until_records_have_expired() {
    let mut m = start(&[], &[]);
    m.disk.has_expired_records = false;
    assert_eq!(deletable_end(&mut m, "orders"), 0);

    let jobs = m.seen.iter().filter_map(|effect| if let Effect::Disk(job) = effect { Some(job) } else { None });
    assert!(!jobs.clone().any(|job| matches!(job, DiskJob::Forecast(..))));
    assert_eq!(jobs.filter(|job| matches!(job, DiskJob::DescribeLogDirs(_))).count(), 1);
}

#[test]
fn a_hold_covers_the_new_topics_of_a_stopped_groups_pattern_also_after_a_restart() {
    let mut m = start(&[], &[]);
    let subscribed_topic_regex = Some("ord.*".into());
    let join = ConsumerGroupHeartbeatRequest {
        subscribed_topic_names: None,
        subscribed_topic_regex,
        ..join_heartbeat_request("m")
    };
    let epoch = m.call(1, join).member_epoch;

    let request =
        OffsetCommitRequest { member_id: "m".into(), generation_id_or_member_epoch: epoch, ..commit_of("readers", 4) };
    assert_eq!(code_of(&m.request(9, request)), ErrorCode::None);
    let group_id = "readers".into();
    let member_id = "m".into();
    m.call(1, ConsumerGroupHeartbeatRequest { group_id, member_id, member_epoch: -1, ..Default::default() });

    // An operator moves the stopped group.
    assert_eq!(commit(&mut m, "readers", 5), ErrorCode::None);
    m.restart();

    for (topic, expected) in [("orders-2", 0), ("invoices", ALL)] {
        create(&mut m, topic, &[]);
        assert_eq!(deletable_end(&mut m, topic), expected, "{topic}");
    }
}

#[test]
fn alter_configs_keeps_a_hold_that_it_does_not_name() {
    let mut m = start(&[], &[("retention.ms", "1"), (HOLD_GROUPS, "readers")]);
    let resource = AlterConfigsResource { resource_type: 2, resource_name: "orders".into(), ..Default::default() };
    let response = m.call(2, AlterConfigsRequest { resources: vec![resource], ..Default::default() });
    assert_eq!(response.responses[0].error_code, 0);

    m.configure_topic("orders", "retention.ms", "1");
    assert_eq!(deletable_end(&mut m, "orders"), 3);
}
