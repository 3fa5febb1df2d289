//! A share group without configs drops no record.

use ottla_access::acl::{Operation, PatternType, Permission, ResourceType};
use ottla_extension::share::progress_group;
use ottla_protocol::messages::create_acls_request::AclCreation;
use ottla_protocol::messages::describe_configs_request::DescribeConfigsResource;
use ottla_protocol::messages::{CreateAclsRequest, DescribeConfigsRequest, ShareGroupHeartbeatRequest};
use ottla_protocol::records::BatchView;

use super::*;
use crate::node::tests::groups::{code_of, commit_of};

const TOPIC: &str = "errors.deadletterqueue.topic.name";
const ALLOWED: (&str, &str) = ("errors.deadletterqueue.group.enable", "true");

fn config(m: &mut TestNode, resource_type: i8, resource: &str, name: &str) -> String {
    let configuration_keys = Some(vec![name.into()]);
    let resource = DescribeConfigsResource {
        resource_type,
        resource_name: resource.into(),
        configuration_keys,
        ..Default::default()
    };
    let mut response = m.call(4, DescribeConfigsRequest { resources: vec![resource], ..Default::default() });
    response.results.remove(0).configs.remove(0).value.unwrap()
}

fn topic_of(m: &mut TestNode, group: &str) -> String {
    config(m, 32, group, TOPIC)
}

/// Returns the value of each dead letter of the group.
fn copies(m: &mut TestNode) -> Vec<Option<Vec<u8>>> {
    let topic = topic_of(m, GROUP);
    let records = m.log(&topic, 0).log.iter().flat_map(|it| BatchView::parse(it).unwrap().records().unwrap());
    records.map(|record| record.unwrap().value.map(Vec::from)).collect()
}

fn reject_one(m: &mut TestNode, log: LogId) {
    let offset = m.log("jobs", 0).end().get();
    append(m, 0, 1);
    let mut member = Member::new(offset.unsigned_abs(), log);
    member.fetch(m);
    assert_eq!(member.ack(m, &[(offset, offset, REJECT)]), ErrorCode::None);
    m.advance(6000);
}

fn waiting(m: &TestNode) -> Option<u64> {
    m.node.problems().find_map(|it| if let NodeProblem::DeadLettersWaiting(it) = it { Some(it.records) } else { None })
}

#[test]
fn a_failing_record_waits_longer_each_time_and_becomes_a_dead_letter() {
    let (mut m, log) = start_with_defaults(&[], &[]);
    append(&mut m, 0, 1);
    let mut member = Member::new(1, log);
    for (delivery, backoff_ms) in (1..).zip([2000, 4000, 8000, 16_000]) {
        assert_eq!(member.fetch(&mut m), [(0, 0, delivery)]);
        member.ack(&mut m, &[(0, 0, RELEASE)]);
        m.advance(backoff_ms * 3 / 4);
        assert_eq!(member.fetch(&mut m), []);
        m.advance(backoff_ms / 2);
    }

    assert_eq!(member.fetch(&mut m), [(0, 0, 5)]);
    member.ack(&mut m, &[(0, 0, RELEASE)]);
    m.advance(1000);
    assert_eq!((copies(&mut m), stored(&mut m, log)), (vec![Some(b"0".into())], (1, 0)));
    assert_eq!(config(&mut m, 2, &format!("dlq.{GROUP}"), "ottla.retention.hold.groups"), progress_group(GROUP));
}

#[test]
fn dead_letters_are_reported_until_a_redrive_has_passed_them() {
    let (mut m, log) = start_with_defaults(&[("offsets.topic.num.partitions", "3")], &[]);
    m.request(4, FindCoordinatorRequest { coordinator_keys: vec![GROUP.into()], ..Default::default() });
    let join = ShareGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: "worker".into(),
        subscribed_topic_names: Some(vec!["other".into()]),
        ..Default::default()
    };
    assert_eq!(m.call(1, join).error_code, 0);

    (0..2).for_each(|_| reject_one(&mut m, log));
    assert_eq!(waiting(&m), Some(2));
    m.restart();
    m.advance(1000);
    assert_eq!(waiting(&m), Some(2));

    for (handled, left) in [(1, Some(1)), (2, None)] {
        let mut commit = commit_of(&progress_group(GROUP), handled);
        commit.topics[0].name = topic_of(&mut m, GROUP);
        assert_eq!(code_of(&m.request(8, commit)), ErrorCode::None);
        m.advance(6000);
        assert_eq!(waiting(&m), left);
    }
}

#[test]
fn with_acls_a_dead_letter_has_a_copy_unless_a_stranger_could_read_it() {
    use PatternType::{Literal, Prefixed};
    use Permission::{Allow, Deny};

    let own = format!("dlq.{GROUP}");
    for (acls, is_open, has_copy) in [
        (&[][..], "false", true),
        (&[(Allow, Literal, &*own), (Allow, Literal, "*"), (Allow, Prefixed, "jobs")], "false", true),
        (&[(Allow, Prefixed, "dlq.")], "false", false),
        (&[(Allow, Literal, "*"), (Deny, Literal, "jobs")], "false", false),
        (&[(Allow, Literal, "jobs")], "true", false),
    ] {
        let properties = [
            ("authorizer.class.name", crate::config::STANDARD_AUTHORIZER),
            ("super.users", "User:ANONYMOUS"),
            ("allow.everyone.if.no.acl.found", is_open),
        ];
        let (mut m, log) = start_with_defaults(&properties, &[]);
        let creations = acls.iter().map(|(permission, pattern, name)| AclCreation {
            resource_type: ResourceType::Topic.code(),
            resource_name: (*name).into(),
            resource_pattern_type: pattern.code(),
            principal: "User:ann".into(),
            host: "*".into(),
            operation: Operation::Read.code(),
            permission_type: permission.code(),
            ..Default::default()
        });
        m.request(3, CreateAclsRequest { creations: creations.collect(), ..Default::default() });

        reject_one(&mut m, log);
        configure(&mut m, "errors.deadletterqueue.copy.record.enable", "true");
        reject_one(&mut m, log);
        assert_eq!(copies(&mut m), [has_copy.then(|| b"0".into()), Some(b"1".into())], "{acls:?}");
    }
}

#[test]
fn a_new_group_starts_at_the_first_record() {
    let cases = [("ottla", None, 2), ("ottla", Some("latest"), 0), ("kafka", None, 0), ("kafka", Some("earliest"), 2)];
    for (defaults, reset, expected) in cases {
        let configs = Vec::from_iter(reset.map(|reset| ("share.auto.offset.reset", reset)));
        let (mut m, log) = start_with_defaults(&[("ottla.defaults", defaults)], &configs);
        append(&mut m, 0, 2);
        initialize(&mut m, log, 2, -1);

        let delivered: i64 = Member::new(1, log).fetch(&mut m).iter().map(|(first, last, _)| last - first + 1).sum();
        assert_eq!(delivered, expected, "{defaults} {reset:?}");
    }
}

#[test]
fn every_group_has_a_valid_topic_of_its_own() {
    let (mut m, _) = start_with_defaults(&[], &[]);
    let long = "x".repeat(300);
    let groups = ["a.b", "a_b", "a b", "a/b", "ä", &long, &format!("{long}y")];
    for group in groups {
        let topic = topic_of(&mut m, group);
        m.create_topic(&topic, 1, &[ALLOWED]);
        assert_eq!(topic_of(&mut m, group), topic);
    }
    assert_eq!(topic_of(&mut m, "a.b"), "dlq.a.b");
}

#[test]
fn a_topic_that_has_not_opted_in_is_left_alone() {
    let (mut m, log) = start_with_defaults(&[], &[]);
    let plain = format!("dlq.{GROUP}");
    m.create_topic(&plain, 1, &[]);
    reject_one(&mut m, log);
    assert!(m.log(&plain, 0).log.is_empty());

    m.delete_topic(&plain);
    assert_eq!(copies(&mut m).len(), 1);
}

#[test]
fn a_dead_letter_gets_no_further_one_and_a_group_can_opt_out() {
    let opt_outs: [fn(&mut TestNode); 3] = [
        |m| m.configure_topic("jobs", ALLOWED.0, ALLOWED.1),
        |m| configure(m, TOPIC, ""),
        |m| m.configure_brokers("errors.deadletterqueue.auto.create.topics.enable", "false"),
    ];
    for opt_out in opt_outs {
        let (mut m, log) = start_with_defaults(&[], &[]);
        opt_out(&mut m);
        reject_one(&mut m, log);
        assert_eq!((stored(&mut m, log), status(&m).counters.dead_letters), ((1, 0), 0));
    }
}
