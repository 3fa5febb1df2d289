//! The defaults that differ from those of Apache Kafka (ADR 0052).

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_config::defaults::DIFFERENCES;
use ottla_extension::problem::NodeProblem;
use ottla_protocol::messages::describe_configs_request::DescribeConfigsResource;
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::{DescribeConfigsRequest, MetadataRecord, MetadataRequest};

use super::driver::{TestNode, batch};
use super::produce;
use crate::config::{Source, broker, topic};
use crate::metadata::{Image, layers};

const KAFKA: (&str, &str) = ("ottla.defaults", "kafka");
const STORE: (&str, &str) = ("ottla.remote.storage.url", "/store");
const INTERVAL: &str = "ottla.backup.interval.ms";
const TIERED: (&str, &str) = ("remote.storage.enable", "true");
const HOUR_MS: i64 = 3_600_000;

/// Returns the value and the source of a broker property, of a config of the topic `orders`, or of a group config.
fn describe(m: &mut TestNode, name: &str) -> (String, i8) {
    let (resource_type, resource_name) = match (broker::find(name), topic::find(name)) {
        (Some(_), _) => (4, "1"),
        (None, Some(_)) => (2, "orders"),
        (None, None) => (32, "workers"),
    };
    let resource = DescribeConfigsResource {
        resource_type,
        resource_name: resource_name.into(),
        configuration_keys: Some(vec![name.into()]),
        ..Default::default()
    };

    let mut response = m.call(4, DescribeConfigsRequest { resources: vec![resource], ..Default::default() });
    let entry = response.results.remove(0).configs.remove(0);
    (entry.value.unwrap(), entry.config_source)
}

fn restart_with(m: &mut TestNode, properties: &[(&str, &str)]) {
    m.config = crate::metadata::tests::driver::config(properties);
    m.restart();
}

#[test]
fn one_property_gives_every_default_of_kafka() {
    let mut m = TestNode::with(&[KAFKA, STORE]);
    m.create_topic("orders", 1, &[]);
    for difference in DIFFERENCES {
        assert_eq!(describe(&mut m, difference.key.name).0, difference.kafka, "{}", difference.key.name);
        assert!(difference.derived.is_some() || difference.key.default != Some(difference.kafka));
    }

    assert_eq!(describe(&mut m, "ottla.flush.before.ack").1, Source::Default as i8);
    assert_eq!(m.config.groups.consumer.common.assignment_interval_ms, Some(1000));
    assert!(m.config.groups.is_offsets_retention_set);
}

#[test]
fn a_value_that_is_set_wins_over_kafkas_defaults() {
    let mut m = TestNode::with(&[KAFKA, ("ottla.flush.before.ack", "true"), ("ottla.auto.replication.enable", "true")]);
    m.configure_brokers("ottla.stall.failover.enable", "true");

    for name in ["ottla.flush.before.ack", "ottla.auto.replication.enable", "ottla.stall.failover.enable"] {
        assert_eq!(describe(&mut m, name).0, "true", "{name}");
    }
}

#[test]
fn a_start_reports_each_property_that_the_cluster_overrides() {
    let mut m = TestNode::new();
    m.configure_brokers("log.retention.ms", "3600000");
    m.configure_brokers("log.cleaner.threads", "2");

    let mut overridden = |properties: &[(&str, &str)]| {
        restart_with(&mut m, properties);
        Vec::from_iter(layers(m.node.image(), &m.config).overridden().into_iter().map(|it| it.key))
    };

    assert_eq!(
        overridden(&[("log.retention.hours", "1"), ("log.cleaner.threads", " 2"), ("num.partitions", "2")]),
        [""; 0]
    );
    assert_eq!(overridden(&[KAFKA]), ["ottla.auto.replication.enable"]);
    for property in [
        ("ottla.auto.replication.enable", "false"),
        ("min.insync.replicas", "2"),
        ("log.retention.hours", "2"),
        ("log.cleaner.threads", "3"),
    ] {
        assert_eq!(overridden(&[property]), [property.0]);
    }
}

/// Names the topic as a producer does, and returns whether it then exists.
fn is_auto_created(m: &mut TestNode, name: &str) -> bool {
    let topics = Some(vec![MetadataRequestTopic { name: Some(name.into()), ..Default::default() }]);
    let response = m.call(12, MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() });
    response.topics[0].error_code == 0
}

#[test]
fn a_deleted_topic_does_not_come_back_by_itself_for_an_hour() {
    let mut m = TestNode::new();
    m.create_topic("customers", 3, &[("cleanup.policy", "compact")]);
    m.delete_topic("customers");
    assert!(!is_auto_created(&mut m, "customers"));

    m.restart();
    m.clock_step_ms = HOUR_MS - 60_000;
    assert!(!is_auto_created(&mut m, "customers"));
    m.clock_step_ms = HOUR_MS;
    assert!(is_auto_created(&mut m, "customers"));
}

#[test]
fn a_deleted_topic_does_not_fail_the_metadata_of_the_others_for_an_old_client() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    m.create_topic("customers", 1, &[]);
    m.delete_topic("customers");

    let mut codes = |version, names: &[&str]| {
        let topic = |name: &&str| MetadataRequestTopic { name: Some((*name).into()), ..Default::default() };
        let topics = Some(names.iter().map(topic).collect());
        let response =
            m.call(version, MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() });
        Vec::from_iter(response.topics.iter().map(|topic| topic.error_code))
    };

    assert_eq!(codes(6, &["customers", "orders"]), [0]);
    assert_eq!(codes(6, &["customers"]), [3]);
    assert_eq!(codes(12, &["customers", "orders"]), [3, 0]);
}

#[test]
fn a_name_that_would_prevent_the_restore_of_a_deleted_topic_is_reserved_too() {
    let mut m = TestNode::new();
    m.create_topic("eu.orders", 1, &[]);
    m.delete_topic("eu.orders");
    assert!(!is_auto_created(&mut m, "eu_orders"));
}

#[test]
fn a_deleted_name_can_be_created_explicitly() {
    let mut m = TestNode::new();
    for _ in 0..2 {
        m.create_topic("customers", 1, &[]);
        m.delete_topic("customers");
    }
    assert!(!is_auto_created(&mut m, "customers"));
}

#[test]
fn an_automatic_topic_comes_back_unless_someone_has_changed_it() {
    let mut m = TestNode::new();
    for _ in 0..2 {
        assert!(is_auto_created(&mut m, "clicks"));
        m.delete_topic("clicks");
    }

    assert!(is_auto_created(&mut m, "clicks"));
    m.configure_topic("clicks", "cleanup.policy", "compact");
    m.delete_topic("clicks");
    assert!(!is_auto_created(&mut m, "clicks"));
}

#[test]
fn a_deleted_topic_comes_back_in_a_temporary_node_and_with_kafkas_defaults() {
    let mut temporary = TestNode::new();
    temporary.config.is_temporary = true;
    temporary.restart();

    for mut m in [temporary, TestNode::with(&[KAFKA])] {
        m.create_topic("customers", 1, &[]);
        m.delete_topic("customers");
        assert!(is_auto_created(&mut m, "customers"));
    }
}

#[test]
fn a_snapshot_has_the_deleted_names_of_the_last_hour_and_how_each_topic_was_created() {
    let mut m = TestNode::new();
    assert!(is_auto_created(&mut m, "clicks"));
    for (name, at_ms) in [("old", 0), ("recent", HOUR_MS), ("latest", HOUR_MS + 60_000)] {
        m.clock_step_ms = at_ms;
        m.create_topic(name, 1, &[]);
        m.delete_topic(name);
    }

    let mut loaded = Image::default();
    let records = m.node.image().to_records();
    records.iter().for_each(|record| loaded.replay(record).unwrap());

    assert_eq!((&loaded.topics, &loaded.deleted_names), (&m.node.image().topics, &m.node.image().deleted_names));
    assert_eq!(records.iter().filter(|it| matches!(it, MetadataRecord::NoOpRecord(_))).count(), 2);
}

#[test]
fn a_store_turns_backups_on_and_tiering_a_topic_does_not_end_them() {
    let mut m = TestNode::with(&[STORE]);
    assert_eq!(describe(&mut m, INTERVAL), ("300000".into(), Source::Default as i8));

    m.create_topic("events", 1, &[TIERED]);
    m.restart();
    assert_eq!(describe(&mut m, INTERVAL).0, "300000");

    restart_with(&mut m, &[STORE, (INTERVAL, "0")]);
    assert_eq!(describe(&mut m, INTERVAL).0, "0");
    restart_with(&mut m, &[]);
    assert_eq!(describe(&mut m, INTERVAL).0, "0");
}

#[test]
fn a_store_that_tiering_uses_turns_no_backups_on() {
    let mut m = TestNode::with(&[STORE, ("remote.log.storage.system.enable", "true")]);
    assert_eq!(describe(&mut m, INTERVAL).0, "0");

    m.create_topic("events", 1, &[TIERED]);
    restart_with(&mut m, &[STORE]);
    assert_eq!(describe(&mut m, INTERVAL).0, "0");
}

#[test]
fn records_without_a_backup_are_a_problem_until_someone_decides() {
    let lacks_backup = |m: &TestNode| m.node.problems().any(|it| it == NodeProblem::NoBackup { has_store: false });
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    assert!(!lacks_backup(&m));

    m.request(9, produce(-1, "orders", vec![(0, batch(&["a"], None))]));
    assert!(lacks_backup(&m));

    m.configure_brokers(INTERVAL, "0");
    assert!(!lacks_backup(&m));
}
