//! Tests of client configuration.

use ottla_client_core::{ConsumerConfig, ProducerConfig};

#[test]
fn invalid_setting_is_rejected_with_a_message() {
    for (key, value, message) in [
        ("acks", "2", r#"acks must be one of 0, 1, all, not "2"."#),
        ("linger.ms", "2147483648", r#"linger.ms must be an integer from 0 to 2147483647, not "2147483648"."#),
        ("request.timeout.ms", "0", r#"request.timeout.ms must be an integer from 1 to 2147483647, not "0"."#),
        (
            "bootstrap.servers",
            "a:65536",
            r#"bootstrap.servers must be a comma-separated list of host:port, not "a:65536"."#,
        ),
        ("group.id", "g", r#"Unknown client setting "group.id"."#),
    ] {
        let mut config = ProducerConfig::default();
        assert_eq!(config.set(key, value).unwrap_err().to_string(), message);
        assert_eq!(config, ProducerConfig::default());
    }
    assert!(ProducerConfig { max_in_flight: 0, ..Default::default() }.validate().is_err());
    assert!(ConsumerConfig { session_timeout_ms: 3_000, ..Default::default() }.validate().is_err());
}

#[test]
fn conflicting_settings_disable_idempotence_unless_explicitly_enabled() {
    for (key, value) in [("acks", "1"), ("retries", "0"), ("max.in.flight.requests.per.connection", "6")] {
        let mut config = ProducerConfig::default();
        assert!(config.is_idempotent());
        config.set(key, value).unwrap();
        assert_eq!((config.entries()["enable.idempotence"].as_str(), config.validate()), ("false", Ok(())));
        config.set("enable.idempotence", "true").unwrap();
        assert!(config.validate().unwrap_err().to_string().contains(key));
    }
}

#[test]
fn entries_round_trip_through_set() {
    let mut config = ConsumerConfig::default();
    let mut copy = ConsumerConfig::default();
    for (key, value) in [("bootstrap.servers", "[::1]:1, b:2"), ("client.rack", "a"), ("group.protocol", "CONSUMER")] {
        config.set(key, value).unwrap();
    }
    config.entries().iter().for_each(|(key, value)| copy.set(key, value).unwrap());
    assert_eq!(copy, config);
    assert_eq!(copy.client.bootstrap_servers[0].host, "::1");
}

#[test]
fn a_transactional_producer_must_be_idempotent() {
    for (key, value) in [("acks", "1"), ("enable.idempotence", "false")] {
        let mut config = ProducerConfig { transactional_id: Some("id".into()), ..Default::default() };
        assert_eq!(config.validate(), Ok(()));
        config.set(key, value).unwrap();
        assert!(config.validate().is_err(), "{key}");
    }
}
