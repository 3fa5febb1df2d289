//! Tests of DescribeConfigs, IncrementalAlterConfigs, AlterConfigs and ListConfigResources.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::messages::describe_configs_request::{DescribeConfigsRequest, DescribeConfigsResource};
use ottla_protocol::messages::describe_configs_response::{DescribeConfigsResourceResult, DescribeConfigsResult};
use ottla_protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use ottla_protocol::messages::list_config_resources_request::ListConfigResourcesRequest;
use ottla_protocol::messages::{AlterConfigsRequest, ResponseBody, alter_configs_request};
use ottla_storage_api::log::DiskJob;

use super::driver::{Node, encodes};
use super::lifecycle::create;
use crate::metadata::{ConfigResource, MetadataEventKind};

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const LOGGER: i8 = 8;
const METRICS: i8 = 16;
const GROUP: i8 = 32;
const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

type Op<'a> = (i8, &'a str, Option<&'a str>);

fn resource(kind: i8, name: &str, ops: &[Op<'_>]) -> AlterConfigsResource {
    let config = |(op, key, value): &Op<'_>| AlterableConfig {
        name: (*key).into(),
        config_operation: *op,
        value: value.map(String::from),
        ..Default::default()
    };
    AlterConfigsResource {
        resource_type: kind,
        resource_name: name.into(),
        configs: ops.iter().map(config).collect(),
        ..Default::default()
    }
}

fn alter_all(node: &mut Node, resources: Vec<AlterConfigsResource>) -> Vec<i16> {
    match node.request(1, IncrementalAlterConfigsRequest { resources, ..Default::default() }) {
        ResponseBody::IncrementalAlterConfigs(response) => {
            assert!(encodes(&response, 0) && encodes(&response, 1));
            response.responses.iter().map(|response| response.error_code).collect()
        }
        other => panic!("{other:?}"),
    }
}

fn alter(node: &mut Node, kind: i8, name: &str, ops: &[Op<'_>]) -> i16 {
    alter_all(node, vec![resource(kind, name, ops)])[0]
}

fn overrides(node: &Node, topic: &str) -> Vec<(String, String)> {
    let configs = node.image().configs.get(&ConfigResource::topic(topic));
    configs.iter().map(|(key, value)| (key.clone(), value.clone())).collect()
}

fn describe(node: &mut Node, kind: i8, name: &str, keys: Option<&[&str]>) -> DescribeConfigsResult {
    let requested = DescribeConfigsResource {
        resource_type: kind,
        resource_name: name.into(),
        configuration_keys: keys.map(|keys| keys.iter().map(|key| String::from(*key)).collect()),
        ..Default::default()
    };
    let request = DescribeConfigsRequest {
        resources: vec![requested],
        include_synonyms: true,
        include_documentation: true,
        ..Default::default()
    };
    match node.request(4, request) {
        ResponseBody::DescribeConfigs(response) => {
            assert!((1..=4).all(|version| encodes(&response, version)));
            response.results.into_iter().next().unwrap()
        }
        other => panic!("{other:?}"),
    }
}

fn describe_key(node: &mut Node, kind: i8, name: &str, key: &str) -> DescribeConfigsResourceResult {
    let result = describe(node, kind, name, Some(&[key]));
    assert_eq!((result.error_code, result.configs.len()), (0, 1), "{result:?}");
    result.configs.into_iter().next().unwrap()
}

#[test]
fn incremental_alter_rejects_invalid_requests_like_kafka() {
    let mut node = Node::new();
    node.request(7, create("t", 1));
    assert_eq!(alter(&mut node, BROKER, "", &[(SET, "ottla.auto.replication.enable", Some("false"))]), 0);
    let long = "x".repeat(40_000);
    let rows: Vec<(i8, &str, Vec<Op<'_>>, i16)> = vec![
        (TOPIC, "none", vec![(SET, "retention.ms", Some("1"))], 3),
        (TOPIC, "b/d", vec![(SET, "retention.ms", Some("1"))], 17),
        (TOPIC, "", vec![(SET, "retention.ms", Some("1"))], 42),
        (TOPIC, "t", vec![(SET, "no.such.key", Some("1"))], 40),
        (TOPIC, "t", vec![(SET, "retention.ms", Some("soon"))], 40),
        (TOPIC, "t", vec![(SET, "retention.ms", None)], 42),
        (TOPIC, "t", vec![(SET, "retention.ms", Some(&long))], 40),
        (TOPIC, "t", vec![(9, "retention.ms", Some("1"))], 42),
        (TOPIC, "t", vec![(APPEND, "retention.ms", Some("1"))], 40),
        (TOPIC, "t", vec![(SUBTRACT, "retention.ms", Some("1"))], 40),
        (TOPIC, "t", vec![(APPEND, "cleanup.policy", None)], 42),
        (TOPIC, "t", vec![(APPEND, "cleanup.policy", Some("compacted"))], 40),
        (TOPIC, "t", vec![(SET, "cleanup.policy", Some("compact,x"))], 40),
        (TOPIC, "t", vec![(SET, "retention.ms", Some("1")), (DELETE, "retention.ms", None)], 42),
        (TOPIC, "t", vec![(SET, "retention.ms", Some("1")), (SET, "no.such.key", Some("1"))], 40),
        (BROKER, "7", vec![(SET, "log.retention.ms", Some("1"))], 42),
        (BROKER, "x", vec![(SET, "log.retention.ms", Some("1"))], 42),
        (BROKER, "1", vec![(SET, "num.partitions", Some("3"))], 42),
        (BROKER, "", vec![(SET, "listeners", Some("A://:1"))], 42),
        (BROKER, "", vec![(SET, "no.such.key", Some("1"))], 40),
        (BROKER, "", vec![(SET, "listener.name.plaintext.ssl.keystore.location", Some("a"))], 42),
        (BROKER, "1", vec![(SET, "ssl.keystore.location", Some("a"))], 42),
        (BROKER, "1", vec![(SET, "listener.name.other.ssl.keystore.location", Some("a"))], 42),
        (BROKER, "1", vec![(SET, "listener.name.plaintext.ssl.keystore.location", Some("unusable"))], 42),
        (BROKER, "1", vec![(SET, "listener.name.plaintext.sasl.oauthbearer.jwks.endpoint.url", Some("file:/a"))], 42),
        (BROKER, "1", vec![(SET, "config.providers", Some("file"))], 42),
        (BROKER, "", vec![(SET, "log.cleaner.threads", Some("two"))], 42),
        (BROKER, "1", vec![(SET, "leader.replication.throttled.rate", Some("-1"))], 42),
        (BROKER, "1", vec![(SET, "min.insync.replicas", Some("1"))], 40),
        (BROKER, "", vec![(DELETE, "min.insync.replicas", None)], 40),
        (TOPIC, "t", vec![(SET, "leader.replication.throttled.replicas", Some("*,0:1"))], 40),
        (BROKER, "", vec![(SET, "log.retention.ms", Some("soon"))], 42),
        (LOGGER, "1", vec![(SET, "kafka", Some("INFO"))], 40),
        (METRICS, "", vec![(SET, "interval.ms", Some("1000"))], 42),
        (METRICS, "m", vec![(SET, "interval.ms", Some("99"))], 42),
        (METRICS, "m", vec![(SET, "interval.ms", Some("soon"))], 40),
        (METRICS, "m", vec![(SET, "no.such.key", Some("1"))], 42),
        (METRICS, "m", vec![(SET, "match", Some("client=a"))], 40),
        (METRICS, "m", vec![(SET, "match", Some("client_id=["))], 40),
        (METRICS, "m", vec![(SET, "match", Some("client_id=[Unicode is not supported"))], 40),
        (GROUP, "g", vec![(SET, "consumer.session.timeout.ms", Some("70000"))], 40),
        (GROUP, "g", vec![(SET, "share.record.lock.duration.ms", Some("70000"))], 40),
        (GROUP, "g", vec![(SET, "share.auto.offset.reset", Some("by_duration:1h"))], 40),
        (GROUP, "g", vec![(SET, "errors.deadletterqueue.topic.name", Some("__jobs"))], 40),
        (GROUP, "g", vec![(SET, "share.session.timeout.ms", Some("70000"))], 40),
        (GROUP, "g", vec![(SET, "no.such.key", Some("1"))], 40),
        (99, "t", vec![], 42),
    ];
    let before = node.disk.end();
    for (kind, name, ops, code) in rows {
        assert_eq!(alter(&mut node, kind, name, &ops), code, "{kind} {name} {ops:?}");
    }
    let twice = vec![resource(TOPIC, "t", &[]), resource(TOPIC, "t", &[])];
    assert_eq!(alter_all(&mut node, twice), [42, 42]);
    assert_eq!(node.disk.end(), before, "nothing was written");
}

#[test]
fn incremental_alter_changes_single_keys_and_emits_events() {
    let mut node = Node::new();
    node.request(7, create("t", 1));
    let id = node.image().topics.by_name("t").unwrap().id;
    node.jobs.clear();
    assert_eq!(alter(&mut node, TOPIC, "t", &[(SET, "retention.ms", Some("7")), (SET, "segment.ms", Some("9"))]), 0);
    let [DiskJob::Configure(_, settings)] = &node.jobs[..] else { panic!("{:?}", node.jobs) };
    assert_eq!((settings.retention_ms, node.topic_config(id).log.retention_ms), (Some(7), Some(7)));
    let end = node.disk.end();
    assert_eq!(alter(&mut node, TOPIC, "t", &[(SET, "retention.ms", Some("7"))]), 0);
    assert_eq!(node.disk.end(), end, "setting the same value writes no record");
    assert_eq!(alter(&mut node, TOPIC, "t", &[(DELETE, "retention.ms", None), (DELETE, "flush.ms", None)]), 0);
    assert_eq!(overrides(&node, "t"), [("segment.ms".into(), "9".into())]);
    let MetadataEventKind::ConfigChanged { resource, key, old, new } = &node.events.last().unwrap().kind else {
        panic!()
    };
    assert_eq!(
        (resource.as_str(), key.as_str(), old.as_deref(), new.as_deref()),
        ("TOPIC t", "retention.ms", Some("7"), None)
    );
}

#[test]
fn replication_throttles_are_stored_and_described() {
    let mut node = Node::new();
    node.request(7, create("t", 2));
    let replicas = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];
    for (key, value) in replicas.into_iter().zip(["0:1,1:1", "*"]) {
        assert_eq!(alter(&mut node, TOPIC, "t", &[(SET, key, Some(value))]), 0);
        assert_eq!(describe_key(&mut node, TOPIC, "t", key).value.as_deref(), Some(value));
    }
    let rates = [
        "leader.replication.throttled.rate",
        "follower.replication.throttled.rate",
        "replica.alter.log.dirs.io.max.bytes.per.second",
    ];
    for (key, broker) in rates.into_iter().flat_map(|key| [(key, "1"), (key, "")]) {
        assert_eq!(alter(&mut node, BROKER, broker, &[(SET, key, Some("1000"))]), 0, "{key}");
        assert_eq!(describe_key(&mut node, BROKER, broker, key).value.as_deref(), Some("1000"));
        assert_eq!(alter(&mut node, BROKER, broker, &[(DELETE, key, None)]), 0, "{key}");
        assert_eq!(describe(&mut node, BROKER, broker, Some(&[key])).configs, [], "{key} is not set");
    }
}

#[test]
fn internal_segment_bytes_overrides_segment_bytes() {
    let mut node = Node::new();
    node.request(7, create("t", 1));
    assert_eq!(alter(&mut node, TOPIC, "t", &[(SET, "internal.segment.bytes", Some("200"))]), 0);
    assert_eq!(node.topic_config(node.image().topics.by_name("t").unwrap().id).log.segment_bytes, 200);
    assert!(describe(&mut node, TOPIC, "t", None).configs.iter().any(|it| it.name == "internal.segment.bytes"));
}

#[test]
fn client_metrics_subscriptions_are_stored_and_listed() {
    let mut node = Node::new();
    let matched = "client_id=a.*,client_software_version=(?!3)\\p{L}+";
    let requested = [("interval.ms", "10000"), ("match", matched), ("metrics", "org.apache.kafka.,x")];
    let set = requested.map(|(key, value)| (SET, key, Some(value)));
    assert_eq!(alter(&mut node, METRICS, "m", &set), 0);
    let described = describe(&mut node, METRICS, "m", None).configs;
    let stored: Vec<_> = described.iter().map(|c| (c.name.as_str(), c.value.as_deref().unwrap())).collect();
    assert_eq!(stored, requested);
    let listed = node.call(0, ListConfigResourcesRequest::default());
    assert_eq!(listed.config_resources.iter().map(|r| r.resource_name.as_str()).collect::<Vec<_>>(), ["m"]);
    assert_eq!(alter(&mut node, METRICS, "m", &requested.map(|(key, _)| (DELETE, key, None))), 0);
    let listed = node.call(0, ListConfigResourcesRequest::default());
    assert!(listed.config_resources.is_empty());
}

#[test]
fn cluster_min_insync_replicas_overrides_static_config() {
    let mut node = Node::with(&[("min.insync.replicas", "2")]);
    node.request(7, create("t", 1));
    let entry = describe_key(&mut node, TOPIC, "t", "min.insync.replicas");
    assert_eq!((entry.value.as_deref(), entry.config_source), (Some("2"), 3));
    assert_eq!(alter(&mut node, BROKER, "", &[(SET, "min.insync.replicas", Some("1"))]), 0);
    assert_eq!(describe_key(&mut node, TOPIC, "t", "min.insync.replicas").value.as_deref(), Some("1"));
    let warnings = |node: &Node| {
        let reported = node.events.iter().map(|event| &event.kind);
        reported.filter(|kind| matches!(kind, MetadataEventKind::ConfigOverridden { .. })).count()
    };
    assert_eq!(warnings(&node), 0);
    node.crash(true);
    assert_eq!(warnings(&node), 1, "a restart warns that the static value is overridden");
}

#[test]
fn dynamic_broker_configs_apply_without_restart() {
    let mut node = Node::with(&[("log.cleaner.threads", "3")]);
    assert_eq!(node.settings().log_cleaner_threads, 3);
    assert_eq!(node.settings().groups.consumer.common.assignment_interval_ms, None);
    let requested = [
        (SET, "log.cleaner.backoff.ms", Some("7")),
        (SET, "log.cleaner.dedupe.buffer.size", Some("5000000")),
        (SET, "log.cleaner.threads", Some("2")),
        (SET, "producer.id.expiration.ms", Some("9")),
        (SET, "group.consumer.assignment.interval.ms", Some("11")),
    ];
    assert_eq!(alter(&mut node, BROKER, "", &requested), 0);
    assert_eq!(alter(&mut node, BROKER, "1", &[(SET, "log.cleaner.backoff.ms", Some("8"))]), 0);
    let config = node.settings();
    assert_eq!(
        (config.log_cleaner_backoff_ms, config.memory.dedupe_buffer_bytes, config.log_cleaner_threads),
        (8, 5_000_000, 2)
    );
    assert_eq!((config.producer_id_expiration_ms, config.groups.consumer.common.assignment_interval_ms), (9, Some(11)));
}

#[test]
fn lists_are_appended_to_and_subtracted_from() {
    let mut node = Node::new();
    node.request(7, create("t", 1));
    assert_eq!(alter(&mut node, TOPIC, "t", &[(SUBTRACT, "cleanup.policy", Some("delete"))]), 0);
    assert_eq!(overrides(&node, "t"), [("cleanup.policy".into(), String::new())]);
    assert_eq!(alter(&mut node, TOPIC, "t", &[(APPEND, "cleanup.policy", Some("delete,delete"))]), 0);
    assert_eq!(overrides(&node, "t"), [("cleanup.policy".into(), "delete".into())]);
}

#[test]
fn resources_in_one_request_fail_independently() {
    let mut node = Node::new();
    node.request(7, create("a", 1));
    node.request(7, create("b", 1));
    let codes = alter_all(
        &mut node,
        vec![
            resource(TOPIC, "a", &[(SET, "retention.ms", Some("1"))]),
            resource(TOPIC, "b", &[(SET, "retention.ms", Some("1")), (SET, "segment.ms", Some("-5"))]),
        ],
    );
    assert_eq!(codes, [0, 40]);
    assert_eq!((overrides(&node, "a").len(), overrides(&node, "b").len()), (1, 0));
}

#[test]
fn validate_only_changes_nothing() {
    let mut node = Node::new();
    node.request(7, create("t", 1));
    let resources = vec![resource(TOPIC, "t", &[(SET, "retention.ms", Some("1"))])];
    node.request(1, IncrementalAlterConfigsRequest { resources, validate_only: true, ..Default::default() });
    assert!(overrides(&node, "t").is_empty());
}

#[test]
fn legacy_alter_configs_replaces_all_overrides() {
    let mut node = Node::new();
    node.request(7, create("t", 1));
    alter(&mut node, TOPIC, "t", &[(SET, "retention.ms", Some("7")), (SET, "segment.ms", Some("9"))]);
    let config = alter_configs_request::AlterableConfig {
        name: "segment.ms".into(),
        value: Some("11".into()),
        ..Default::default()
    };
    let resource = alter_configs_request::AlterConfigsResource {
        resource_type: TOPIC,
        resource_name: "t".into(),
        configs: vec![config],
        ..Default::default()
    };
    let request = AlterConfigsRequest { resources: vec![resource], ..Default::default() };
    let response = node.call(2, request);
    assert_eq!(response.responses[0].error_code, 0);
    assert_eq!(overrides(&node, "t"), [("segment.ms".into(), "11".into())]);
}

#[test]
fn dynamic_broker_config_sets_topic_default() {
    let mut node = Node::with(&[("log.retention.hours", "2")]);
    node.request(7, create("t", 1));
    let id = node.image().topics.by_name("t").unwrap().id;
    let retention = |node: &Node| node.topic_config(id).log.retention_ms;
    assert_eq!(retention(&node), Some(7_200_000));
    node.jobs.clear();
    assert_eq!(alter(&mut node, BROKER, "", &[(SET, "log.retention.ms", Some("5000"))]), 0);
    assert!(matches!(&node.jobs[..], [DiskJob::Configure(_, settings)] if settings.retention_ms == Some(5000)));
    assert_eq!(retention(&node), Some(5000));
    assert_eq!(alter(&mut node, BROKER, "1", &[(SET, "log.retention.ms", Some("4000"))]), 0);
    assert_eq!(retention(&node), Some(4000));
    let entry = describe_key(&mut node, TOPIC, "t", "retention.ms");
    let layers: Vec<_> =
        entry.synonyms.iter().map(|s| (s.name.as_str(), s.value.as_deref().unwrap(), s.source)).collect();
    assert_eq!(
        layers,
        [("log.retention.ms", "4000", 2), ("log.retention.ms", "5000", 3), ("log.retention.hours", "2", 4),]
    );
    assert_eq!((entry.value.as_deref(), entry.config_source, entry.read_only), (Some("4000"), 2, false));
    node.crash(true);
    assert_eq!(retention(&node), Some(4000));
}

#[test]
fn registry_topic_is_protected_only_while_the_registry_is_enabled() {
    let invalid_config = ottla_protocol::ErrorCode::InvalidConfig.code();
    for (is_enabled, expected) in [("true", invalid_config), ("false", 0)] {
        let mut node = Node::with(&[("ottla.registry.enable", is_enabled)]);
        node.request(7, create("_schemas", 1));
        assert_eq!(alter(&mut node, TOPIC, "_schemas", &[(SET, "retention.ms", Some("-1"))]), 0);
        for (operation, value) in [(SET, Some("delete")), (APPEND, Some("delete")), (DELETE, None)] {
            assert_eq!(alter(&mut node, TOPIC, "_schemas", &[(SET, "cleanup.policy", Some("compact"))]), 0);
            assert_eq!(alter(&mut node, TOPIC, "_schemas", &[(operation, "cleanup.policy", value)]), expected);
        }
    }
}

#[test]
fn describe_configs_returns_topic_broker_and_default_configs() {
    let mut node = Node::new();
    node.request(7, create("t", 1));
    let topic = describe(&mut node, TOPIC, "t", None);
    assert_eq!(topic.configs.len(), crate::config::topic::KEYS.len() - 1, "all but internal.segment.bytes");
    let policy = describe_key(&mut node, TOPIC, "t", "cleanup.policy");
    let layers: Vec<_> =
        policy.synonyms.iter().map(|s| (s.name.as_str(), s.value.as_deref().unwrap(), s.source)).collect();
    assert_eq!(layers, [("log.cleanup.policy", "delete", 5)]);
    let broker = describe(&mut node, BROKER, "1", None);
    assert!(broker.configs.len() > 200);
    let partitions = describe_key(&mut node, BROKER, "1", "num.partitions");
    assert_eq!((partitions.value.as_deref(), partitions.read_only, partitions.config_source), (Some("1"), true, 5));
    assert_eq!(partitions.config_type, 3);
    assert!(partitions.documentation.is_some());
    alter(&mut node, BROKER, "", &[(SET, "log.retention.ms", Some("5000"))]);
    let defaults = describe(&mut node, BROKER, "", None).configs;
    let defaults: Vec<_> = defaults.iter().map(|config| (config.name.as_str(), config.config_source)).collect();
    assert_eq!(defaults, [("log.retention.ms", 3), ("ottla.auto.replication.enable", 3)]);
    assert!(!describe(&mut node, GROUP, "g", None).configs.is_empty());
    assert_eq!(describe(&mut node, METRICS, "m", None).configs.len(), 3);
    for (kind, name, code) in [
        (TOPIC, "none", 3),
        (TOPIC, "b/d", 17),
        (BROKER, "7", 42),
        (LOGGER, "7", 42),
        (LOGGER, "1", 0),
        (99, "x", 42),
        (GROUP, "", 42),
    ] {
        assert_eq!(describe(&mut node, kind, name, None).error_code, code, "{kind} {name}");
    }
}

#[test]
fn sensitive_values_are_never_shown() {
    let mut node = Node::new();
    let result = describe(&mut node, BROKER, "1", None);
    let sensitive: Vec<_> = result.configs.iter().filter(|config| config.is_sensitive).collect();
    assert!(!sensitive.is_empty());
    for config in sensitive {
        assert_eq!(config.value, None);
        assert!(config.synonyms.iter().all(|synonym| synonym.value.is_none()));
    }
}

#[test]
fn resources_are_listed_by_type() {
    let mut node = Node::new();
    node.request(7, create("t", 1));
    let mut list = |version, types: Vec<i8>| match node
        .request(version, ListConfigResourcesRequest { resource_types: types, ..Default::default() })
    {
        ResponseBody::ListConfigResources(response) => {
            assert!(encodes(&response, version));
            let named = response.config_resources.into_iter().map(|r| (r.resource_type, r.resource_name));
            (response.error_code, named.collect::<Vec<_>>())
        }
        other => panic!("{other:?}"),
    };
    assert_eq!(list(0, vec![]), (0, vec![]));
    let all = vec![(TOPIC, "t".into()), (BROKER, "1".into()), (LOGGER, "1".into())];
    assert_eq!(list(1, vec![]), (0, all));
    assert_eq!(list(1, vec![TOPIC, TOPIC]), (0, vec![(TOPIC, "t".into())]));
    assert_eq!(list(1, vec![77]), (35, vec![]));
}

#[test]
fn describe_configs_response_size_is_bounded() {
    let mut node = Node::new();
    let resource = DescribeConfigsResource {
        resource_type: BROKER,
        resource_name: "1".into(),
        configuration_keys: None,
        ..Default::default()
    };
    let request = DescribeConfigsRequest { resources: vec![resource; 2000], ..Default::default() };
    let response = node.call(4, request);
    assert_eq!(response.results.len(), 2000);
    assert!(response.results.iter().map(|result| result.configs.len()).sum::<usize>() < 101_000);
    assert_eq!((response.results[0].error_code, response.results[1999].error_code), (0, 44));
}

#[test]
fn driver_gets_the_connection_overrides_after_each_change_and_restart() {
    const PASSWORD: &str = "listener.name.plaintext.ssl.keystore.password";
    let announced = |node: &Node| node.connection_overrides.clone().map(Vec::from_iter);
    let mut node = Node::new();
    assert_eq!(announced(&node), Some(Vec::new()));
    let defaults = [(SET, "max.connections", Some("9")), (SET, "log.retention.ms", Some("1"))];
    assert_eq!(alter(&mut node, BROKER, "", &defaults), 0);
    assert_eq!(
        alter(&mut node, BROKER, "1", &[(SET, "max.connections", Some("7")), (SET, PASSWORD, Some("hunter2"))]),
        0
    );
    let expected = Some(vec![(PASSWORD.into(), "hunter2".into()), ("max.connections".into(), "7".into())]);
    assert_eq!(announced(&node), expected);
    let described = describe_key(&mut node, BROKER, "1", PASSWORD);
    assert!(described.is_sensitive && !alloc::format!("{described:?} {:?}", node.events).contains("hunter2"));

    node.connection_overrides = None;
    node.crash(false);
    assert_eq!(announced(&node), expected);
    assert_eq!(alter(&mut node, BROKER, "1", &[(DELETE, "max.connections", None), (DELETE, PASSWORD, None)]), 0);
    assert_eq!(announced(&node), Some(vec![("max.connections".into(), "9".into())]));

    let mut node = Node::with(&[("ottla.dynamic.security.enable", "false")]);
    assert_eq!(alter(&mut node, BROKER, "", &defaults), 42);
}
