mod restrictions;
mod security;

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_collections::OrdSet;

use super::*;
use ottla_storage_api::log::{AgeBasis, FlushScope, LogConfig};

fn properties(pairs: &[(&str, &str)]) -> Properties {
    pairs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect()
}

fn every_key() -> Vec<&'static ConfigKey> {
    broker::keys().chain(topic::KEYS).chain(topic::EXTENSIONS).chain(GROUP).chain(CLIENT_METRICS).collect()
}

#[test]
fn an_assignor_can_be_named_by_its_class() {
    let names = "org.apache.kafka.coordinator.group.assignor.RangeAssignor,uniform";
    let config = crate::metadata::tests::driver::config(&[("group.consumer.assignors", names)]);
    assert_eq!(Vec::from_iter(config.groups.consumer.assignors.iter().map(|it| it.name())), ["range", "uniform"]);
}

#[test]
fn names_and_patterns_are_checked_as_their_users_read_them() {
    let is_valid = |name, value| every_key().iter().find(|key| key.name == name).unwrap().check(value).is_ok();

    let names = ["", "dlq.jobs", "dlq.failed jobs", "__jobs"];
    assert_eq!(names.map(|name| is_valid("errors.deadletterqueue.topic.name", name)), [true, true, false, false]);
    assert!(is_valid("match", "client_id=a=b"));
}

#[test]
fn every_key_has_a_valid_default_and_a_description() {
    for key in every_key() {
        if let Some(default) = key.default {
            assert!(key.check_supported(default).is_ok(), "{}: {default}", key.name);
        }
        assert!(key.doc.ends_with('.') && !key.doc.contains("\n"), "{}", key.name);
    }
}

#[test]
fn broker_property_names_are_unique_and_topic_configs_are_sorted_by_name() {
    let names: Vec<_> = broker::keys().map(|key| key.name).collect();
    assert_eq!(names.iter().collect::<OrdSet<_>>().len(), names.len());
    assert!(topic::KEYS.is_sorted_by(|a, b| a.name < b.name));
    assert!(topic::KEYS.iter().all(|key| topic::find(key.name) == Some(key)));
}

#[test]
fn an_explicit_check_interval_for_producer_ids_shortens_the_retention_interval() {
    let interval_ms = |for_producers: &[(&str, &str)]| {
        let pairs = [&[("log.retention.check.interval.ms", "3600000")], for_producers].concat();
        NodeConfig::from_properties(properties(&pairs)).unwrap().log_retention_check_interval_ms
    };
    assert_eq!(interval_ms(&[]), 3_600_000);
    assert_eq!(interval_ms(&[("producer.id.expiration.check.interval.ms", "500")]), 500);
    assert_eq!(interval_ms(&[("producer.id.expiration.check.interval.ms", "7200000")]), 3_600_000);
}

#[test]
fn every_synonym_is_a_broker_property() {
    for key in topic::KEYS.iter().chain(GROUP) {
        for synonym in key.synonyms {
            assert!(broker::find(synonym.name).is_some(), "{} -> {}", key.name, synonym.name);
        }
    }
}

#[test]
fn topic_without_overrides_uses_log_defaults() {
    let none = ConfigMap::new();
    let layers = Layers { broker: &none, cluster: &none, properties: &none };
    let config = layers.topic_config(&none);
    let expected = LogConfig {
        retention_ms: Some(604_800_000),
        age_basis: AgeBasis::Arrival,
        flush_scope: FlushScope::Everything,
        ..LogConfig::default()
    };
    assert_eq!(*config.log, expected);
    assert_eq!(config.min_insync_replicas, 1.into());
    assert!(!config.unclean_leader_election_enable);
    assert_eq!(config.max_decompressed_message_bytes, 2_147_483_639);
}

#[test]
fn highest_precedence_layer_wins_and_units_are_converted() {
    let none = ConfigMap::new();
    let hours = properties(&[("log.retention.hours", "2"), ("log.roll.hours", "3")]);
    let minutes = properties(&[("log.retention.hours", "2"), ("log.retention.minutes", "7")]);
    let dynamic = properties(&[("log.retention.ms", "60000")]);
    let own = properties(&[("retention.ms", "-1")]);
    let retention = |broker: &ConfigMap, properties: &ConfigMap, overrides: &ConfigMap| {
        Layers { broker, cluster: &none, properties }.topic_config(overrides).log.retention_ms
    };
    assert_eq!(retention(&none, &hours, &none), Some(7_200_000));
    assert_eq!(retention(&none, &minutes, &none), Some(420_000));
    assert_eq!(retention(&dynamic, &minutes, &none), Some(60_000));
    assert_eq!(retention(&dynamic, &minutes, &own), None);
    let layers = Layers { broker: &none, cluster: &none, properties: &hours };
    assert_eq!(layers.topic_config(&none).log.segment_ms, 10_800_000);
    for name in ["log.retention.ms", "log.retention.minutes", "log.retention.hours"] {
        for forever in ["-1", "-2"] {
            assert_eq!(retention(&none, &properties(&[(name, forever)]), &none), None, "{name}={forever}");
        }
    }
}

#[test]
fn topics_inherit_every_number_that_a_broker_property_accepts() {
    let none = ConfigMap::new();
    let mut ignored = Vec::new();
    for key in topic::KEYS {
        for property in key.synonyms.iter().filter_map(|synonym| broker::find(synonym.name)) {
            for value in ["-2", "-1", "0", "1", "2147483647"].into_iter().filter(|it| property.check(it).is_ok()) {
                let layers =
                    Layers { broker: &none, cluster: &none, properties: &properties(&[(property.name, value)]) };
                let source = layers.effective(key, Some((&none, Source::Default))).map(|(_, source)| source);
                ignored.extend((source != Some(Source::StaticBroker)).then_some((property.name, value)));
            }
        }
    }
    assert_eq!(ignored, []);
}

#[test]
fn duplicate_cleanup_policies_are_deduplicated() {
    let key = topic::find("cleanup.policy").unwrap();
    assert_eq!(key.check("compact, delete,compact").map(|value| format_value(key, &value)).unwrap(), "compact,delete");
}

#[test]
fn max_compaction_lag_caps_segment_ms_of_compacted_topic() {
    let none = ConfigMap::new();
    let layers = Layers { broker: &none, cluster: &none, properties: &none };
    let segment_ms = |policy| {
        let own = properties(&[("cleanup.policy", policy), ("max.compaction.lag.ms", "1000")]);
        layers.topic_config(&own).log.segment_ms
    };
    assert_eq!((segment_ms("compact"), segment_ms("delete")), (1000, 604_800_000));
}

#[test]
fn invalid_value_errors_state_what_is_expected() {
    let error_for = |name: &str, value: &str| topic::check(name, value).unwrap_err();
    assert_eq!(
        error_for("segment.bytes", "14"),
        "Invalid value 14 for configuration segment.bytes: Value must be at least 1048576"
    );
    assert_eq!(
        error_for("retention.ms", "soon"),
        "Invalid value soon for configuration retention.ms: Value must be a 64-bit integer"
    );
    assert_eq!(
        error_for("compression.gzip.level", "0"),
        "Invalid value 0 for configuration compression.gzip.level: Value must be from 1 to 9, or -1"
    );
    assert_eq!(error_for("no.such.thing", "1"), "Unknown topic config name: no.such.thing");
    assert!(error_for("cleanup.policy", "delete,compacted").contains("a list of compact, delete"));
    assert!(error_for("preallocate", "yes").contains("true or false"));
    assert!(error_for("segment.bytes", "4294967296").contains("32-bit"));
    assert!(error_for("retention.ms", &"1".repeat(40_000)).contains("longer than 32767 bytes"));
}

#[test]
fn cleanup_policies_and_booleans_are_accepted_as_in_kafka() {
    for (name, value) in [
        ("cleanup.policy", "compact"),
        ("cleanup.policy", "compact,delete"),
        ("cleanup.policy", ""),
        ("remote.storage.enable", "FALSE"),
    ] {
        assert_eq!(topic::check(name, value), Ok(()), "{name}={value}");
    }
}

#[test]
fn properties_are_validated_individually() {
    let report = check_properties(&properties(&[
        ("num.partitons", "3"),
        ("num.partitions", "0"),
        ("transaction.two.phase.commit.enable", "true"),
        ("authorizer.class.name", STANDARD_AUTHORIZER),
        ("num.io.threads", "16"),
        ("log.dir.failure.timeout.ms", "1000"),
        ("principal.builder.class", "com.example.Builder"),
    ]));
    let keys = |errors: &[ConfigError]| errors.iter().map(|error| error.key.clone()).collect::<Vec<_>>();
    assert_eq!(keys(&report.errors), ["num.partitions", "principal.builder.class"]);
    assert_eq!(
        keys(&report.warnings),
        ["log.dir.failure.timeout.ms", "num.partitons", "transaction.two.phase.commit.enable"]
    );
}

#[test]
fn default_node_listens_on_localhost_9092() {
    let node = NodeConfig::default();
    assert_eq!(node.node_id.get(), 1);
    assert_eq!(node.listeners.len(), 1);
    assert_eq!((node.listeners[0].name.as_str(), node.listeners[0].port), ("PLAINTEXT", 9092));
    assert_eq!(node.listeners[0].host, "localhost");
    assert_eq!(node.http_listener, Some(("localhost".to_owned(), 9080)));
    assert_eq!(node.memory.frame_bytes, 104_857_600);
    assert_eq!(node.connections_max_idle_ms, Some(600_000));
    assert_eq!(node.metadata_log.max_record_bytes_between_snapshots, 20_971_520);
    assert_eq!(node.log_dirs, ["/tmp/kafka-logs"]);
}

#[test]
fn kafka_sample_server_properties_are_accepted() {
    let node = NodeConfig::from_properties(properties(&[
        ("process.roles", "broker,controller"),
        ("node.id", "7"),
        ("controller.quorum.bootstrap.servers", "localhost:9093"),
        ("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"),
        ("inter.broker.listener.name", "PLAINTEXT"),
        ("advertised.listeners", "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093"),
        ("controller.listener.names", "CONTROLLER"),
        (
            "listener.security.protocol.map",
            "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL",
        ),
        ("num.network.threads", "3"),
        ("log.dirs", "/tmp/kraft-combined-logs, /var/more"),
        ("num.partitions", "1"),
        ("offsets.topic.replication.factor", "1"),
        ("log.retention.hours", "168"),
    ]))
    .unwrap();
    assert_eq!(node.node_id.get(), 7);
    assert_eq!(node.listeners.iter().map(|listener| listener.is_controller).collect::<Vec<_>>(), [false, true]);
    assert_eq!(node.listeners[0].advertised, Some(("localhost".to_owned(), 9092)));
    assert_eq!(node.log_dirs, ["/tmp/kraft-combined-logs", "/var/more"]);
    assert_eq!(node.metadata_log_dir, "/tmp/kraft-combined-logs");
}

#[test]
fn advertised_listeners_make_default_listener_bind_all_interfaces() {
    let pairs = [("advertised.listeners", "PLAINTEXT://kafka.example:9099")];
    let node = NodeConfig::from_properties(properties(&pairs)).unwrap();
    assert_eq!(node.listeners[0].to_string(), "PLAINTEXT://:9092");
    assert_eq!(node.properties["listeners"], "PLAINTEXT://:9092", "DescribeConfigs reports the effective default");
    assert_eq!(node.listeners[0].endpoint(), ("kafka.example".to_owned(), 9099));
    for (host, endpoint) in [("", "localhost"), ("0.0.0.0", "localhost"), ("[::]", "localhost"), ("[::1]", "::1")] {
        let text = format!("PLAINTEXT://{host}:1");
        let node = NodeConfig::from_properties(properties(&[("listeners", &text)])).unwrap();
        assert_eq!(node.listeners[0].endpoint(), (endpoint.to_owned(), 1));
        assert_eq!(node.listeners[0].to_string(), text);
    }
}

#[test]
fn extreme_values_are_clamped_or_replaced_by_the_default() {
    let node = |name, value| NodeConfig::from_properties(properties(&[(name, value)])).unwrap();
    assert_eq!(node("default.replication.factor", "40000").default_replication_factor, Some(i16::MAX));
    for unlimited in ["0", "-1"] {
        let limit = node("queued.max.request.bytes", unlimited).memory.requests_bytes;
        assert_eq!(limit, NodeConfig::default().memory.requests_bytes);
    }
}

#[test]
fn invalid_node_configs_are_rejected() {
    for (pairs, key) in [
        (&[("listeners", "9092")][..], "listeners"),
        (&[("listeners", "EXTERNAL://:9092")], "listener.security.protocol.map"),
        (&[("listeners", "PLAINTEXT://:1,PLAINTEXT://:2")], "listeners"),
        (&[("listeners", "CONTROLLER://:1")], "listeners"),
        (&[("advertised.listeners", "PLAINTEXT://0.0.0.0:9092")], "advertised.listeners"),
        (&[("advertised.listeners", "OTHER://host:9092")], "advertised.listeners"),
        (&[("process.roles", "controller"), ("listeners", "PLAINTEXT://:1,CONTROLLER://:2")], "listeners"),
        (&[("process.roles", "broker")], "controller.quorum.bootstrap.servers"),
        (&[("process.roles", "broker"), ("controller.quorum.voters", "1@a:1")], "controller.quorum.voters"),
        (&[("process.roles", "broker"), ("controller.quorum.voters", "a:1")], "controller.quorum.voters"),
        (&[("controller.quorum.bootstrap.servers", "a:1,b:1")], "listeners"),
        (&[("controller.quorum.voters", "1@a:1,2@b:1")], "listeners"),
        (&[("controller.quorum.voters", "3@a:1,2@b:1")], "controller.quorum.voters"),
        (
            &[
                ("process.roles", "broker"),
                ("controller.quorum.voters", "2@a:1"),
                ("listeners", "PLAINTEXT://:1,CONTROLLER://:2"),
            ],
            "listeners",
        ),
        (&[("node.id", "1"), ("broker.id", "2")], "broker.id"),
        (&[("ottla.http.allowed.hosts", "a.example:80")], "ottla.http.allowed.hosts"),
        (&[("ottla.http.allowed.hosts", "*.example")], "ottla.http.allowed.hosts"),
        (&[("ottla.http.listener", "nowhere")], "ottla.http.listener"),
        (&[("socket.request.max.bytes", "0")], "socket.request.max.bytes"),
    ] {
        let errors = NodeConfig::from_properties(properties(pairs)).unwrap_err();
        assert_eq!(errors.len(), 1, "{pairs:?}: {errors:?}");
        assert_eq!(errors[0].key, key, "{errors:?}");
    }
    let v6 = NodeConfig::from_properties(properties(&[("listeners", "PLAINTEXT://[::1]:0")])).unwrap();
    assert_eq!((v6.listeners[0].host.as_str(), v6.listeners[0].port), ("::1", 0));
}

#[test]
fn only_unimplemented_replica_selectors_cause_a_warning() {
    let warnings =
        |class: &str| check_properties(&[("replica.selector.class".into(), class.into())].into()).warnings.len();
    assert_eq!(["", value::RACK_AWARE, "com.example.Selector"].map(warnings), [0, 0, 1]);
}

#[test]
fn memory_budgets_follow_the_limit_unless_they_are_set() {
    let budgets_mib = |available_mib: u64, pairs: &[(&str, &str)]| {
        let properties = pairs.iter().map(|(key, value)| ((*key).into(), (*value).into()));
        let mut node = NodeConfig::from_properties(properties.collect()).unwrap();
        node.set_available_memory(available_mib << 20);
        let it = node.memory;
        [it.requests_bytes, it.frame_bytes.into(), it.dedupe_buffer_bytes, it.remote_cache_bytes].map(|it| it >> 20)
    };
    assert_eq!(budgets_mib(65_536, &[]), [256, 100, 128, 256]);
    assert_eq!(budgets_mib(256, &[]), [32, 48, 8, 16]);
    assert_eq!(budgets_mib(65_536, &[("ottla.memory.max.bytes", "268435456")]), [32, 48, 8, 16]);
    assert_eq!(budgets_mib(256, &[("socket.request.max.bytes", "104857600")]), [32, 100, 8, 16]);
}
