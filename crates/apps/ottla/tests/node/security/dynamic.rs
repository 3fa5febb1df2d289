//! TLS, SASL and the connection limits change at runtime.

use std::fs;

use ottla_protocol::messages::IncrementalAlterConfigsRequest;
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_tls::generate::Authority;

use super::cluster::{CLEAR, CLIENT, CONTROLLER, MUTUAL, Secured, TlsClient};
use super::credentials::{der, issue, key_store, password};
use super::login::{PLAIN, REJECTED};
use crate::testkit::{call, wait_until};

const CLIENT_STORE: &str = "listener.name.client.ssl.keystore.location";
const CLEAR_USERS: &str = "listener.name.clear.plain.sasl.jaas.config";

/// Sets or deletes a config of the first node. Returns the error message.
fn alter(cluster: &Secured, name: &str, value: Option<&str>) -> Result<(), String> {
    alter_through(cluster.admin(), name, value)
}

fn alter_through(mut admin: TlsClient, name: &str, value: Option<&str>) -> Result<(), String> {
    let config_operation = value.is_none().into();
    let value = value.map(str::to_owned);
    let configs = vec![AlterableConfig { name: name.to_owned(), config_operation, value, ..Default::default() }];
    let resource = AlterConfigsResource { resource_type: 4, resource_name: "1".into(), configs, ..Default::default() };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() };
    let response = call!(admin, IncrementalAlterConfigs, 1, request).responses.remove(0);
    if response.error_code == 0 { Ok(()) } else { Err(response.error_message.unwrap()) }
}

fn write(cluster: &Secured, name: &str, content: &str) -> String {
    cluster.replace(name, content);
    cluster.dir.join(name)
}

#[test]
fn only_a_compatible_keystore_is_accepted_and_it_outlasts_a_restart() {
    let mut cluster = Secured::start(&[]);
    let original = cluster.served_certificate();
    let renewed = issue(&cluster.authority, "node");
    let foreign = issue(&Authority::new("Another authority").unwrap(), "node");
    for (name, content, reason) in [
        (CLIENT_STORE, "not a keystore".to_owned(), "ssl.keystore"),
        (CLIENT_STORE, key_store(&issue(&cluster.authority, "admin")), "ssl.allow.dn.changes"),
        ("listener.name.mutual.ssl.keystore.location", key_store(&foreign), "add a new CA to every truststore first"),
    ] {
        let path = write(&cluster, "rejected.pem", &content);
        for listener in [MUTUAL, CONTROLLER] {
            let error = alter_through(cluster.certified(0, listener, "admin"), name, Some(&path)).unwrap_err();
            assert!(error.contains(reason), "{error}");
        }
    }
    let path = write(&cluster, "renewed.pem", &key_store(&renewed));
    alter(&cluster, CLIENT_STORE, Some(&path)).unwrap();
    wait_until(|| cluster.served_certificate() == der(&renewed));

    cluster.respawn(&["--set=ottla.ssl.reload.interval.ms=100"]);
    cluster.wait_until_ready();
    assert_eq!(cluster.served_certificate(), der(&renewed));
    let cache = cluster.dir.join("data/ottla.overrides");
    let damage = || fs::write(&cache, "damaged").unwrap();
    damage();
    wait_until(|| fs::read_to_string(&cache).unwrap().contains(CLIENT_STORE));

    // The metadata log has the overrides too.
    cluster.process.stop();
    damage();
    cluster.respawn(&[]);
    cluster.wait_until_ready();
    assert_eq!(cluster.served_certificate(), der(&renewed));

    fs::remove_file(path).unwrap();
    cluster.respawn(&["--set=ottla.dynamic.security.enable=false"]);
    cluster.wait_until_ready();
    assert_eq!(cluster.served_certificate(), original);
    cluster.respawn(&[]);
    cluster.process.lines.expect("set ottla.dynamic.security.enable=false");
    assert!(!cluster.process.wait().success());
}

#[test]
fn passwords_come_from_providers_and_limits_apply_at_once() {
    let cluster = Secured::start(&[
        "--set=config.providers=file",
        "--set=config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider",
    ]);
    let placeholder = |key| format!("${{file:{}:{key}}}", write(&cluster, "secrets", "alice=hunter2"));
    let module = "org.apache.kafka.common.security.plain.PlainLoginModule";
    let users = |key| format!(r#"{module} required user_alice="{}";"#, placeholder(key));
    let log_in = |password: &str| cluster.connect_in_clear(CLEAR).log_in(PLAIN, "alice", password).map(drop);
    assert!(alter(&cluster, CLEAR_USERS, Some(&users("absent"))).is_err());
    alter(&cluster, CLEAR_USERS, Some(&users("alice"))).unwrap();
    wait_until(|| log_in("hunter2").is_ok());
    assert_eq!(log_in(&placeholder("alice")), Err(REJECTED));
    let error = alter(&cluster, CLIENT_STORE, Some(&placeholder("alice"))).unwrap_err();
    let logged = cluster.process.lines.expect("ssl.keystore.location");
    assert!(!format!("{error} {logged}").contains("hunter2"), "{error} {logged}");
    alter(&cluster, CLEAR_USERS, None).unwrap();
    wait_until(|| log_in("hunter2").is_err());

    let is_served = || {
        let mut client = cluster.connect_in_clear(CLEAR);
        client.log_in(PLAIN, "admin", &password("admin")).is_ok() && client.metadata().is_ok()
    };
    for (limit, expected) in [(Some("0"), false), (None, true)] {
        alter(&cluster, "listener.name.clear.max.connections", limit).unwrap();
        wait_until(|| is_served() == expected);
    }
}

#[test]
fn a_change_that_would_lock_the_nodes_out_is_rejected() {
    let module = "org.apache.kafka.common.security.plain.PlainLoginModule";
    let login = |accepted| format!(r#"{module} required username="node" password="a" user_node="{accepted}";"#);
    let cluster = Secured::start(&[
        "--set=inter.broker.listener.name=CLEAR",
        "--set=sasl.mechanism.inter.broker.protocol=PLAIN",
        &format!("--set={CLEAR_USERS}={}", login("a")),
    ]);
    let error = alter(&cluster, CLEAR_USERS, Some(&login("b"))).unwrap_err();
    assert!(error.contains("nodes could not log in"), "{error}");
    alter(&cluster, CLEAR_USERS, Some(&login("a").replace(';', r#" user_alice="b";"#))).unwrap();
}

#[test]
fn a_login_change_is_rejected_only_if_its_requester_could_not_undo_it() {
    let module = "org.apache.kafka.common.security.plain.PlainLoginModule";
    let cluster = Secured::start(&[]);
    let with_plain = || {
        let mut client = cluster.connect();
        client.log_in(PLAIN, "admin", &password("admin")).unwrap();
        client
    };

    let client_changes = [
        ("listener.name.client.sasl.enabled.mechanisms", "OAUTHBEARER".to_owned()),
        ("listener.name.client.plain.sasl.jaas.config", format!(r#"{module} required user_admin="";"#)),
        ("listener.name.client.connections.max.reauth.ms", "1".to_owned()),
        ("listener.name.client.ssl.client.auth", "required".to_owned()),
        ("listener.name.client.max.connections", "0".to_owned()),
    ];
    for (name, value) in &client_changes {
        assert_locks_out(with_plain(), name, value);
    }
    assert_locks_out(cluster.admin(), "listener.name.mutual.ssl.client.auth", "none");
    for rules in ["RULE:^CN=node$/node/", "RULE:^CN=node$/node/,RULE:^.*$/guest/"] {
        assert_locks_out(cluster.admin(), "listener.name.mutual.ssl.principal.mapping.rules", rules);
    }

    // An operator on another listener can undo them.
    for (name, value) in &client_changes {
        alter(&cluster, name, Some(value)).unwrap();
    }
}

#[test]
fn a_truststore_must_keep_the_certificate_of_its_requester() {
    let cluster = Secured::start(&["--set=listener.name.client.ssl.client.auth=requested"]);
    let certified = || {
        let mut client = cluster.certified(0, CLIENT, "admin");
        client.log_in(PLAIN, "admin", &password("admin")).unwrap();
        client
    };
    let name = "listener.name.client.ssl.truststore.location";
    let foreign = Authority::new("Another authority").unwrap();
    let both = format!("{}{}", foreign.certificate_pem(), cluster.authority.certificate_pem());

    assert_locks_out(certified(), name, &write(&cluster, "foreign.pem", foreign.certificate_pem()));
    alter_through(certified(), name, Some(&write(&cluster, "both.pem", &both))).unwrap();
    alter_through(certified(), "listener.name.client.ssl.client.auth", Some("required")).unwrap();
}

#[track_caller]
fn assert_locks_out(requester: TlsClient, name: &str, value: &str) {
    let error = alter_through(requester, name, Some(value)).expect_err(name);
    assert!(error.contains("could not connect again"), "{name}: {error}");
}
